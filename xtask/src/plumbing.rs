//! Refuses a second copy of the plumbing that `assent-platform` provides.

use crate::files::{Files, ending};

/// Paths whose files are not checked. A build script would compile the platform a second time.
const EXEMPT: [&str; 2] = ["xtask/", "node/build.rs"];

/// The text that shows a copy, and what to use instead.
const COPIES: [(&[&str], &str); 5] = [
    (&["reqwest::Client::new", "reqwest::Client::default"], "http::ClientBuilder"),
    (&["reqwest::ClientBuilder", "reqwest::get", "reqwest::blocking", "ReqwestConnector"], "http::ClientBuilder"),
    (&["fs::rename(", ".persist(", ".persist_noclobber("], "files"),
    (&["get(RETRY_AFTER", "get(header::RETRY_AFTER", "get(\"retry-after\""], "http::retry_after"),
    (&["# TYPE ", "# HELP ", "encoding::text::encode"], "metrics"),
];
/// Other clients have these names too, so they count only in a file that mentions reqwest.
const IMPORTED: [&str; 4] = ["Client::builder", "Client::new()", "Client::default()", "ClientBuilder::new()"];

fn is_home(path: &str, item: &str) -> bool {
    let module = item.split("::").next().unwrap_or(item);
    path.strip_prefix("crates/platform/src/").is_some_and(|rest| rest.split(['/', '.']).next() == Some(module))
}

pub fn check(files: &Files) -> Vec<String> {
    let is_product = |path: &str| !path.contains("tests") && !EXEMPT.iter().any(|exempt| path.starts_with(exempt));
    let mut findings = Vec::new();
    for (path, text) in ending(files, &[".rs"]).filter(|(path, _)| is_product(path)) {
        let imported = text.to_lowercase().contains("reqwest").then_some((&IMPORTED[..], "http::ClientBuilder"));
        for (line, number) in text.lines().take_while(|line| *line != "mod tests {").zip(1..) {
            let mut copies = COPIES.into_iter().chain(imported).filter(|(_, home)| !is_home(path, home));
            if let Some((_, home)) = copies.find(|(signs, _)| signs.iter().any(|sign| line.contains(sign))) {
                findings.push(format!("{path}:{number}: use assent_platform::{home}"));
            }
        }
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_its_home_and_tests_have_a_piece_of_plumbing() {
        let source = "use reqwest::Client;\nClient::builder();\nClient::new();\nClientBuilder::new(TIMEOUT);\n\
            fs::rename(a, b);\nfiles::rename(a, b);\nheaders.get(RETRY_AFTER);\n\"# TYPE up gauge\";\n";
        let paths = ["node/src/a.rs", "node/tests/it/a.rs", "crates/platform/src/http/mod.rs"];
        let findings = check(&crate::files::of(&paths.map(|path| (path, source))));
        let places: Vec<_> = findings.iter().filter_map(|finding| finding.split(": ").next()).collect();
        let in_platform = [5, 8].map(|line| format!("crates/platform/src/http/mod.rs:{line}"));
        let in_node = [2, 3, 5, 7, 8].map(|line| format!("node/src/a.rs:{line}"));
        assert_eq!(places, [&in_platform[..], &in_node].concat());
    }
}
