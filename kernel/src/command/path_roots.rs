//! What the enforcement point says about a call: the directory against which it resolves relative paths, and whether it lacks the tool.
//!
//! Each root is an item `path-root /dir` of [`CallContext::fulfils`], the list in which the enforcement point describes itself. No obligation has such a
//! name, and kernel versions before 12 refuse it. Commands, waiting calls and `context` payloads therefore keep their format.
//! A missing tool is another such item, from kernel version 13 on.

use super::call::CallContext;
use super::field::{FieldRule, Name};
use crate::codec::{CodecError, Form, Reader, Writer};
use crate::limits::{PATH_ROOT_BYTES_MAX, PATH_ROOTS_MAX};
use crate::refusal::Refusal;

const PREFIX: &str = "path-root ";
const TOOL_UNAVAILABLE: &str = "tool unavailable";

impl CallContext {
    /// The path roots, in the caller's order.
    pub fn path_roots(&self) -> impl Iterator<Item = &str> {
        self.fulfils.iter().flatten().filter_map(|item| item.strip_prefix(PREFIX))
    }

    /// Adds a path root: an absolute directory without `.` and `..` segments. Needs kernel version 12.
    pub fn add_path_root(&mut self, root: &str) {
        self.fulfils.get_or_insert_default().push([PREFIX, root].concat());
    }

    /// Whether the enforcement point lacks the tool. Such a call is denied, whatever the policy says.
    pub fn is_tool_unavailable(&self) -> bool {
        self.fulfils.iter().flatten().any(|item| item == TOOL_UNAVAILABLE)
    }

    /// States that the enforcement point lacks the tool. Needs kernel version 13.
    pub fn set_tool_unavailable(&mut self) {
        self.fulfils.get_or_insert_default().push(TOOL_UNAVAILABLE.to_owned());
    }
}

/// The form of an item of [`CallContext::fulfils`].
pub(super) struct ObligationOrRoot;

impl Form<String> for ObligationOrRoot {
    fn write(value: &String, w: &mut Writer) {
        Name::write(value, w);
    }

    fn read(r: &mut Reader<'_>, what: &'static str) -> Result<String, CodecError> {
        Name::read(r, what)
    }
}

impl FieldRule<String> for ObligationOrRoot {
    fn check(value: &String, field: &'static str) -> Result<(), Refusal> {
        match value.strip_prefix(PREFIX) {
            None if value == TOOL_UNAVAILABLE => Ok(()),
            None => Name::check(value, field),
            Some(root) if is_root(root) => Ok(()),
            Some(_) => {
                let expected = "absolute directories of at most 1024 bytes, without . or .. segments and without NUL";
                Err(Refusal::Malformed { field: "path_roots", expected })
            }
        }
    }
}

fn is_root(root: &str) -> bool {
    root.starts_with('/')
        && root.len() <= PATH_ROOT_BYTES_MAX
        && !root.contains('\0')
        && root.split('/').all(|segment| !matches!(segment, "." | ".."))
}

pub(super) fn check_root_count(context: &CallContext) -> Result<(), Refusal> {
    if context.path_roots().count() > PATH_ROOTS_MAX {
        return Err(Refusal::Malformed { field: "path_roots", expected: "a list of at most 4" });
    }
    Ok(())
}
