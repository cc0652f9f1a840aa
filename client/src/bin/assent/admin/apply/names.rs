//! The kernel's rules for names, checked before the first request so that a mistake cannot stop a plan halfway.

use std::collections::BTreeSet;

const NAME_BYTES_MAX: usize = 128;
const SUBJECT_BYTES_MAX: usize = 256;

pub const ADMIN: &str = "tenant-admin";
const ROLES: [&str; 6] = ["agent", "approver", ADMIN, "auditor", "monitor", "reporter"];

/// Checks that a tenant can give a role.
pub fn role(text: &str) -> Result<(), String> {
    if ROLES.contains(&text) { Ok(()) } else { Err(format!("role must be one of {}", ROLES.join(", "))) }
}

/// Checks the name of a credential, an issuer or an environment.
pub fn name(field: &str, text: &str) -> Result<(), String> {
    check(field, text, NAME_BYTES_MAX)
}

/// Checks a subject or an owner.
pub fn subject(field: &str, text: &str) -> Result<(), String> {
    check(field, text, SUBJECT_BYTES_MAX)
}

fn check(field: &str, text: &str, max: usize) -> Result<(), String> {
    let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"._:/@#-".contains(&byte);
    if (1..=max).contains(&text.len()) && text.bytes().all(is_plain) {
        return Ok(());
    }
    let shown: String = text.chars().take(max).collect();
    Err(format!("{field} {shown:?} must have 1 to {max} letters, digits or . _ : / @ # -"))
}

/// Refuses a name that a list has twice.
pub fn distinct<'a>(kind: &str, mut names: impl Iterator<Item = &'a str>) -> Result<(), String> {
    let mut seen = BTreeSet::new();
    names.find(|name| !seen.insert(*name)).map_or(Ok(()), |name| Err(format!("{kind} {name} is listed twice")))
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_limits_are_the_kernels() {
        assert_eq!(super::NAME_BYTES_MAX, assent_kernel::limits::NAME_BYTES_MAX);
        assert_eq!(super::SUBJECT_BYTES_MAX, assent_kernel::limits::SUBJECT_BYTES_MAX);
        assert_eq!(crate::admin::apply::retention::DAYS_MAX, assent_kernel::limits::RETENTION_DAYS_MAX);
        let idle = assent_kernel::limits::RUN_IDLE_SECONDS_MIN..=assent_kernel::limits::RUN_IDLE_SECONDS_MAX;
        assert_eq!(crate::admin::retention::IDLE_SECONDS, idle);
        assert_eq!(crate::admin::apply::issuers::ISSUERS_MAX, assent_kernel::limits::ISSUERS_MAX);
        assert_eq!(crate::admin::apply::issuers::ITEMS_MAX, assent_kernel::limits::ISSUER_ITEMS_MAX);
        assert_eq!(crate::admin::apply::policies::ENVIRONMENTS_MAX, assent_kernel::limits::ENVIRONMENTS_MAX);
    }
}
