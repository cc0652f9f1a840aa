//! The text that a program prints for `--version`.

/// The version, with the commit if the build knows it: `0.2.0 (1c39dfa9)`.
///
/// Release builds set `ASSENT_COMMIT`. This is a macro so that only the calling crate depends on that variable.
#[macro_export]
macro_rules! version {
    () => {
        $crate::version::describe(option_env!("ASSENT_COMMIT").or_else($crate::version::installed_commit))
    };
}

/// The version and the commit. The text is leaked, because clap needs a static string.
pub fn describe(commit: Option<&str>) -> &'static str {
    const VERSION: &str = env!("CARGO_PKG_VERSION");
    match commit {
        Some(commit) => format!("{VERSION} ({commit})").leak(),
        None => VERSION,
    }
}

/// The commit of a build by `cargo install --git`.
pub fn installed_commit() -> Option<&'static str> {
    commit_in(env!("CARGO_MANIFEST_DIR"))
}

/// Cargo checks a git URL out into `git/checkouts/REPOSITORY/COMMIT`.
fn commit_in(directory: &str) -> Option<&str> {
    let (_, checkout) = directory.rsplit_once("/git/checkouts/")?;
    checkout.split('/').nth(1).filter(|name| name.len() >= 7 && name.bytes().all(|byte| byte.is_ascii_hexdigit()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_checkout_by_cargo_names_a_commit() {
        assert_eq!(commit_in("/home/a/.cargo/git/checkouts/assent-9f2c/1c39dfa/crates/platform"), Some("1c39dfa"));
        assert_eq!(commit_in("/home/a/git/checkouts/work/assent/crates/platform"), None);
        assert_eq!(commit_in("/home/a/assent/crates/platform"), None);
    }

    #[test]
    fn the_commit_follows_the_version() {
        assert_eq!(describe(Some("1c39dfa9")), format!("{} (1c39dfa9)", describe(None)));
    }
}
