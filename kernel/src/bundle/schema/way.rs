//! The position of a value within a call's arguments.

/// The way to a member or element, which becomes a text only where something does not fit.
#[derive(Clone, Copy)]
pub(super) enum Way<'a> {
    Root,
    Member(&'a Way<'a>, &'a str),
    Element(&'a Way<'a>, usize),
}

impl Way<'_> {
    /// The argument's name, then steps after slashes.
    pub(super) fn text(self) -> String {
        let (mut path, step) = match self {
            Way::Root => return String::new(),
            Way::Member(above, name) => (above.text(), name.to_owned()),
            Way::Element(above, index) => (above.text(), index.to_string()),
        };
        if !path.is_empty() {
            path.push('/');
        }
        path.push_str(&step);
        path
    }
}
