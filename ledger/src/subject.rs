//! Subjects as identity providers write them, and as entries hold them.

use core::fmt::Write as _;

fn is_plain(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || b"._:/@-".contains(&byte)
}

/// A claim in the alphabet of subjects: `#` and each byte outside of it become `#` and two hex digits. Different claims stay different.
pub fn escaped(claim: &str) -> String {
    let mut subject = String::with_capacity(claim.len());
    for byte in claim.bytes() {
        if is_plain(byte) {
            subject.push(char::from(byte));
        } else {
            let _ = write!(subject, "#{byte:02X}");
        }
    }
    subject
}

/// The claim that [`escaped`] turns into a subject, if there is one.
pub fn unescaped(subject: &str) -> Option<String> {
    let mut parts = subject.split('#');
    let mut bytes = parts.next()?.as_bytes().to_vec();
    for part in parts {
        let (digits, rest) = part.split_at_checked(2)?;
        bytes.push(u8::from_str_radix(digits, 16).ok()?);
        bytes.extend(rest.as_bytes());
    }
    String::from_utf8(bytes).ok().filter(|claim| escaped(claim) == subject)
}

/// The subject for a name that somebody has typed. An address or a name such as `auth0|1` is escaped if it needs to be; any other text stays as it is.
pub fn as_written(name: &str) -> String {
    let is_subject = name.bytes().all(|byte| is_plain(byte) || byte == b'#');
    let is_name = name.contains(['@', '|'])
        && !name.contains(|c: char| c.is_whitespace() || c.is_control() || "*,;<>\"".contains(c));
    if is_name && !is_subject { escaped(name) } else { name.to_owned() }
}

/// The approval role that only the automated reviewer with this subject holds. A policy cannot write it as a role's name.
pub fn reviewer_role(subject: &str) -> String {
    format!("reviewer({subject})")
}

/// The subject in a [`reviewer_role`].
pub fn reviewer_of(role: &str) -> Option<&str> {
    role.strip_prefix("reviewer(")?.strip_suffix(')')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_typed_name_gets_the_subject_of_its_claim() {
        for name in ["o'brien+x@corp.example", "staff:auth0|1", "jörg@corp.example"] {
            assert_eq!(as_written(name), escaped(name));
            assert_eq!(as_written(&escaped(name)), escaped(name));
            assert_eq!(unescaped(&escaped(name)).as_deref(), Some(name));
        }
        for text in ["kim#EXT#@corp.example", "two words@corp.example", "a@corp.example,b@corp.example", "läuft"] {
            assert_eq!(as_written(text), text);
        }
        assert_eq!(["kim#EXT#@corp.example", "#41", "a#", "#+1"].map(unescaped), [None, None, None, None]);
    }
}
