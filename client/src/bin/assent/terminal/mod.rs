//! Terminal input and output that all commands share: tables, JSON, errors, prompts and time values.

pub mod approvals;
pub mod clock;
pub mod confirm;
pub mod csv;
pub mod decision;
pub mod lists;
pub mod output;
pub mod response;
pub mod shell;
