//! The layers of the node, whose imports point down, and the number of entries at the top of the largest source directories.

use std::collections::BTreeSet;

use crate::cycles::paths;
use crate::files::{Files, ending};

const NODE: &str = "node/src/";
/// The node's directories, lowest first. Each may import only from itself and from earlier ones, so they form no cycle.
const LAYERS: [&str; 12] = [
    "support",
    "config",
    "store",
    "consensus",
    "seal",
    "membership",
    "lifecycle",
    "backup",
    "health",
    "node",
    "api",
    "host",
];
/// The entries that may import from every layer.
const ABOVE_ALL: [&str; 3] = ["compat/", "lib.rs", "main.rs"];
/// The one import that may point up: it keeps a released path within a layer working.
const RELEASED_PATHS: &str = "pub use crate::compat::in_";
/// Rewrites globs and aliases as paths that end in `self`, so that those of the crate's root are found.
const WHOLE_MODULE: [(&str, &str); 7] = [
    ("extern crate self", "crate"),
    ("::*", "::self"),
    ("*,", "self,"),
    ("*}", "self}"),
    // A cast or a qualified path is no alias.
    (" as crate::", " crate::"),
    (" as super::", " super::"),
    (" as ", "::self::"),
];
const ENTRIES_MAX: [(&str, usize); 2] = [(NODE, 15), ("client/src/bin/assent/", 20)];

pub fn check(files: &Files) -> Vec<String> {
    let mut findings = BTreeSet::new();
    for (path, text) in ending(files, &[".rs"]) {
        if let Some(file) = path.strip_prefix(NODE).filter(|file| !ABOVE_ALL.iter().any(|top| file.starts_with(top))) {
            findings.extend(violations(file, text).into_iter().map(|violation| format!("{path}: {violation}")));
        }
    }
    for (root, max) in ENTRIES_MAX {
        let entries: BTreeSet<_> = files.keys().filter_map(|path| path.strip_prefix(root)?.split('/').next()).collect();
        if entries.len() > max {
            findings.insert(format!("{root}: {} entries, but at most {max} are allowed", entries.len()));
        }
    }
    findings.into_iter().collect()
}

fn violations(file: &str, text: &str) -> Vec<String> {
    let module: Vec<&str> = file.trim_end_matches(".rs").split('/').filter(|name| *name != "mod").collect();
    let own = module.first().copied().unwrap_or_default();
    let rank = |name: &str| LAYERS.iter().position(|layer| *layer == name);
    let Some(own_rank) = rank(own) else { return vec!["is in none of the layers in xtask/src/layers.rs".to_owned()] };
    let code: String = text.split_inclusive('\n').filter(|line| !line.starts_with(RELEASED_PATHS)).collect();
    let code = WHOLE_MODULE.iter().fold(code, |code, (from, to)| code.replace(from, to));
    let violation = |path: &Vec<&str>| {
        let top = top_level_name(path, module.len())?;
        match rank(top) {
            Some(rank) => (rank > own_rank).then(|| format!("`{own}` imports from `{top}`, which is a higher layer")),
            None if top == "self" => {
                Some("a glob or alias of the crate's root hides the layers that it uses".to_owned())
            }
            None => Some(format!("`crate::{top}` is no layer; use the item's current path")),
        }
    };
    paths(&code).iter().filter_map(violation).collect()
}

/// The first name after the crate's root, if the path leads through the root from a module at this depth.
fn top_level_name<'a>(path: &[&'a str], depth: usize) -> Option<&'a str> {
    match path {
        ["crate", name, ..] => Some(name),
        _ => path.get(depth).copied().filter(|_| path.iter().take(depth).all(|name| *name == "super")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::files::of;

    fn in_store(text: &str) -> Vec<String> {
        check(&of(&[("node/src/store/read.rs", text)]))
    }

    #[test]
    fn an_upward_import_is_found_in_every_spelling() {
        for text in [
            "use crate::node::Node;",
            "use crate::{\n    config,\n    node::{self, Node},\n};",
            "use super::super::node::Node;",
            "fn f(node: &crate::node::Node) {}",
            "fn f() { <T as crate::node::Task>::run() }",
        ] {
            let expected = "node/src/store/read.rs: `store` imports from `node`, which is a higher layer";
            assert_eq!(in_store(text), [expected], "{text}");
        }
    }

    #[test]
    fn a_released_path_is_no_way_around_the_layers() {
        for text in ["use crate::raft::RaftHandle;", "use crate::compat::in_sealer::run;"] {
            assert!(in_store(text).concat().contains("is no layer"), "{text}");
        }
        assert!(check(&of(&[("node/src/new.rs", "")])).concat().contains("is in none of the layers"));
    }

    #[test]
    fn a_glob_or_alias_of_the_root_is_refused() {
        for text in [
            "use crate::*;",
            "use crate::{config, *};",
            "use super::super::*;",
            "use crate as root;",
            "use crate::{self as root};",
            "use super::super as root;",
            "extern crate self as root;",
        ] {
            assert!(in_store(text).concat().contains("glob or alias"), "{text}");
        }
        assert!(check(&of(&[("node/src/store/mod.rs", "use super::*;")])).concat().contains("glob or alias"));
        assert_eq!(in_store("use super::*;\nuse super as store;\nuse crate::{config as c, support::*};"), [""; 0]);
    }

    #[test]
    fn downward_imports_comments_tests_and_re_exports_of_released_paths_are_accepted() {
        for text in [
            "use crate::{config::Config, store::Store};",
            "use super::node::Node;",
            "// crate::node::Node",
            "#[cfg(test)]\nmod tests {\n use crate::host::dev;\n}",
            "pub use crate::compat::in_store::*;",
        ] {
            assert_eq!(in_store(text), [""; 0], "{text}");
        }
    }

    #[test]
    fn a_directory_counts_as_one_entry_and_one_too_many_is_reported() {
        for (root, max) in ENTRIES_MAX {
            let files = |count: usize| -> Files {
                (0..count).flat_map(|n| ["a", "b"].map(|name| (format!("{root}{n}/{name}"), String::new()))).collect()
            };
            assert_eq!(check(&files(max)), [""; 0]);
            assert_eq!(check(&files(max + 1)), [format!("{root}: {} entries, but at most {max} are allowed", max + 1)]);
        }
    }
}
