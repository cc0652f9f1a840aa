//! Refuses a second HTTP client builder: every client starts from `assent_platform::http::ClientBuilder`.

use crate::files::{Files, ending};

const HOME: &str = "crates/platform/src/http/";

/// The ways to build a client with reqwest's own defaults.
const QUALIFIED: &str = "reqwest::Client::new reqwest::Client::default reqwest::ClientBuilder reqwest::get \
    reqwest::blocking Client::builder ReqwestConnector";
/// Our own clients have these names too, but their constructors take arguments.
const IMPORTED: [&str; 3] = ["Client::new()", "Client::default()", "ClientBuilder::new()"];

pub fn check(files: &Files) -> Vec<String> {
    let is_product = |path: &str| !path.contains("tests") && !path.starts_with(HOME) && !path.starts_with("xtask/");
    let uses_reqwest = |text: &str| text.to_lowercase().contains("reqwest");
    let mut findings = Vec::new();
    for (path, text) in ending(files, &[".rs"]).filter(|(path, text)| is_product(path) && uses_reqwest(text)) {
        for (line, number) in text.lines().take_while(|line| *line != "mod tests {").zip(1..) {
            if QUALIFIED.split(' ').chain(IMPORTED).any(|way| line.contains(way)) {
                findings.push(format!("{path}:{number}: build HTTP clients with assent_platform::http::ClientBuilder"));
            }
        }
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_platform_and_tests_build_a_client_of_reqwest() {
        let source = "use reqwest::Client;\nClient::builder();\nClient::new();\nClientBuilder::new(TIMEOUT);\n";
        let paths = ["node/src/a.rs", "node/tests/it/a.rs", "crates/platform/src/http/mod.rs"];
        let findings = check(&crate::files::of(&paths.map(|path| (path, source))));
        let places: Vec<_> = findings.iter().filter_map(|finding| finding.split(": ").next()).collect();
        assert_eq!(places, ["node/src/a.rs:2", "node/src/a.rs:3"]);
    }
}
