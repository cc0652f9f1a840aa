//! What it costs to read a pattern, before it is read: classes are built range by range, and where case is ignored each of their characters
//! is looked up.

use regex_syntax::ast::{Ast, ClassSetItem, ClassUnicode, ClassUnicodeKind, Flag, Visitor};

/// What a pattern's classes take.
#[derive(Debug, Default)]
pub(super) struct Width {
    /// Classes that stand for many ranges: `\w`, `\p{Greek}` and their like.
    pub(super) classes: u64,
    /// Characters of all classes within brackets, each as often as it is folded when case is ignored: once for every bracket around it.
    pub(super) characters: u64,
    /// Whether it has a class that is folded but not counted in `characters`: `\p` outside brackets, or a negated ASCII class.
    pub(super) has_uncounted_class: bool,
    /// Whether any part sets the flag `i`, also where `(?x)` hides that from a search of the text.
    pub(super) ignores_case: bool,
    /// Classes written with `\p`.
    properties: u64,
    /// Folded characters that `characters` omits. Recorded decisions depend on that count, so it cannot be corrected.
    more_characters: u64,
    depth: u64,
}

/// More characters than the largest named class has, but for those that are negated.
const NAMED_CHARACTERS: u64 = 1 << 18;
/// All characters there are.
const ALL_CHARACTERS: u64 = 0x11_0000;
/// The cost of building a class, in folded characters.
const CLASS_COST: u64 = 1 << 10;
/// The same for the slowest Unicode property.
const PROPERTY_COST: u64 = 1 << 14;

impl Width {
    /// The cost of building the classes, in folded characters.
    pub(super) const fn cost(&self) -> u64 {
        let folded = if self.ignores_case { self.characters + self.more_characters } else { 0 };
        self.classes * CLASS_COST + self.properties * PROPERTY_COST + folded
    }

    fn add_property(&mut self, class: &ClassUnicode) {
        // Letters and numbers are the usual properties. Others can include unassigned characters.
        let is_small = match &class.kind {
            ClassUnicodeKind::OneLetter(name) => matches!(name, 'L' | 'N'),
            ClassUnicodeKind::Named(name) => name.starts_with(['L', 'N']),
            ClassUnicodeKind::NamedValue { .. } => false,
        };
        self.properties += 1;
        self.add_more(if is_small && !class.negated { NAMED_CHARACTERS } else { ALL_CHARACTERS });
    }

    const fn add_more(&mut self, characters: u64) {
        self.more_characters += characters * (self.depth + 1);
    }

    fn add(&mut self, characters: u64) {
        self.characters = self.characters.saturating_add(characters.saturating_mul(self.depth.saturating_add(1)));
    }
}

impl Visitor for Width {
    type Output = Width;
    type Err = core::convert::Infallible;

    fn finish(self) -> Result<Width, Self::Err> {
        Ok(self)
    }

    fn visit_pre(&mut self, ast: &Ast) -> Result<(), Self::Err> {
        if matches!(ast, Ast::ClassPerl(_) | Ast::ClassUnicode(_)) {
            self.classes = self.classes.saturating_add(1);
        }
        if let Ast::ClassUnicode(class) = ast {
            self.has_uncounted_class = true;
            self.add_property(class);
        }
        let flags = match ast {
            Ast::Flags(set) => Some(&set.flags),
            Ast::Group(group) => group.flags(),
            _ => None,
        };
        self.ignores_case |= flags.and_then(|flags| flags.flag_state(Flag::CaseInsensitive)) == Some(true);
        Ok(())
    }

    fn visit_class_set_item_pre(&mut self, item: &ClassSetItem) -> Result<(), Self::Err> {
        match item {
            ClassSetItem::Unicode(class) => self.add_property(class),
            ClassSetItem::Perl(class) if class.negated => self.add_more(ALL_CHARACTERS),
            ClassSetItem::Ascii(class) if class.negated => self.add_more(ALL_CHARACTERS),
            _ => {}
        }
        match item {
            ClassSetItem::Range(range) => {
                let (first, last) = (u64::from(u32::from(range.start.c)), u64::from(u32::from(range.end.c)));
                self.add(last.saturating_sub(first).saturating_add(1));
            }
            ClassSetItem::Perl(_) | ClassSetItem::Unicode(_) => {
                self.classes = self.classes.saturating_add(1);
                self.add(NAMED_CHARACTERS);
            }
            ClassSetItem::Ascii(class) => {
                self.has_uncounted_class |= class.negated;
                self.add(128);
            }
            ClassSetItem::Literal(_) => self.add(1),
            ClassSetItem::Bracketed(inner) => {
                self.add(if inner.negated { ALL_CHARACTERS } else { 0 });
                self.depth = self.depth.saturating_add(1);
            }
            ClassSetItem::Empty(_) | ClassSetItem::Union(_) => {}
        }
        Ok(())
    }

    fn visit_class_set_item_post(&mut self, item: &ClassSetItem) -> Result<(), Self::Err> {
        if matches!(item, ClassSetItem::Bracketed(_)) {
            self.depth = self.depth.saturating_sub(1);
        }
        Ok(())
    }
}
