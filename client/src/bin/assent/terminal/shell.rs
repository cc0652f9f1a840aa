//! Words of commands that are printed for the user to paste.

use std::borrow::Cow;

/// A text as one word of a POSIX shell.
pub fn word(text: &str) -> Cow<'_, str> {
    let is_plain = |c: char| c.is_alphanumeric() || "._-/:@+,".contains(c);
    if !text.is_empty() && text.chars().all(is_plain) {
        return text.into();
    }
    format!("'{}'", text.replace('\'', r"'\''")).into()
}

/// A name as an argument that is not read as a flag.
pub fn operand(name: &str) -> String {
    format!("{}{}", if name.starts_with('-') { "-- " } else { "" }, word(name))
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_shell_reads_back_the_text() {
        for text in ["policy.yaml", "", "Ann's $HOME/a b", "#x", "`id`;*"] {
            let script = format!("printf %s {}", super::word(text));
            let printed = std::process::Command::new("sh").args(["-c", &script]).output().unwrap().stdout;
            assert_eq!(printed, text.as_bytes());
        }
    }
}
