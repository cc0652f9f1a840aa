//! The history of a tenant's policy: who changed which bundle, runtime rules, baseline or setting, and when.

mod change;
mod fold;
mod reader;

pub use change::{Change, ChangeKind, Setting, Version};
pub use fold::{KINDS, PolicyHistory};
pub use reader::{diff_of, read, source};
