//! The kernel's rules for names, checked before the first request so that a mistake cannot stop a plan halfway.

use std::collections::BTreeSet;

use assent_ledger::subject::as_written;

use super::error::Invalid;

const NAME_BYTES_MAX: usize = 128;
const SUBJECT_BYTES_MAX: usize = 256;
const TEXT_BYTES_MAX: usize = 256;

pub const ADMIN: &str = "tenant-admin";
const ROLES: [&str; 8] = ["agent", "approver", ADMIN, "auditor", "monitor", "recorder", "reporter", "reviewer"];

/// Checks that a tenant can give a role.
pub fn role(text: &str) -> Result<(), Invalid> {
    if ROLES.contains(&text) { Ok(()) } else { Err(Invalid::Role(&ROLES)) }
}

/// Checks the name of a credential, an issuer or an environment.
pub fn name(field: &'static str, text: &str) -> Result<(), Invalid> {
    if is_plain(text, NAME_BYTES_MAX) {
        return Ok(());
    }
    Err(Invalid::Name { field, text: text.chars().take(NAME_BYTES_MAX).collect(), max: NAME_BYTES_MAX })
}

/// Checks a subject or an owner as a provider writes it, and escapes it as the ledger does.
pub fn subject(field: &'static str, text: &mut String) -> Result<(), Invalid> {
    let escaped = as_written(text);
    if !is_plain(&escaped, SUBJECT_BYTES_MAX) {
        return Err(Invalid::Subject {
            field,
            text: text.chars().take(SUBJECT_BYTES_MAX).collect(),
            max: SUBJECT_BYTES_MAX,
        });
    }
    *text = escaped;
    Ok(())
}

fn is_plain(text: &str, max: usize) -> bool {
    (1..=max).contains(&text.len())
        && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"._:/@#-".contains(&byte))
}

/// Checks a term of an issuer, or a display name.
pub fn text(field: &str, text: &str) -> Result<(), Invalid> {
    if (1..=TEXT_BYTES_MAX).contains(&text.len()) && !text.contains(char::is_control) {
        return Ok(());
    }
    Err(Invalid::Text { field: field.to_owned(), max: TEXT_BYTES_MAX })
}

/// Refuses a name that a list has twice.
pub fn distinct<'a>(kind: &'static str, mut names: impl Iterator<Item = &'a str>) -> Result<(), Invalid> {
    let mut seen = BTreeSet::new();
    names.find(|name| !seen.insert(*name)).map_or(Ok(()), |name| Err(Invalid::Repeated { kind, name: name.to_owned() }))
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_limits_are_the_kernels() {
        assert_eq!(super::NAME_BYTES_MAX, assent_kernel::limits::NAME_BYTES_MAX);
        assert_eq!(super::SUBJECT_BYTES_MAX, assent_kernel::limits::SUBJECT_BYTES_MAX);
        assert_eq!(crate::apply::retention::DAYS_MAX, assent_kernel::limits::RETENTION_DAYS_MAX);
        let idle = assent_kernel::limits::RUN_IDLE_SECONDS_MIN..=assent_kernel::limits::RUN_IDLE_SECONDS_MAX;
        assert_eq!(crate::apply::retention::IDLE_SECONDS, idle);
        assert_eq!(crate::apply::issuers::ISSUERS_MAX, assent_kernel::limits::ISSUERS_MAX);
        assert_eq!(crate::apply::issuers::ITEMS_MAX, assent_kernel::limits::ISSUER_ITEMS_MAX);
        assert_eq!(crate::apply::links::SUBJECTS_MAX, assent_kernel::limits::PERSON_SUBJECTS_MAX);
        assert_eq!(crate::apply::policies::ENVIRONMENTS_MAX, assent_kernel::limits::ENVIRONMENTS_MAX);
    }
}
