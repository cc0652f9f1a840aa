//! Import cycles between the files of a crate. Rust allows them, but the files of a long cycle can only be understood together.

use std::collections::{BTreeMap, BTreeSet};

use crate::files::{Files, ending};

/// The source directories that are checked.
const ROOTS: [&str; 4] = ["client/src/bin/assent/", "console/src/", "gateway/src/", "sdk/rust/src/"];
const CYCLE_FILES_MAX: usize = 4;

/// A module's path from the crate root.
type Module<'a> = Vec<&'a str>;
type Graph<'a> = BTreeMap<Module<'a>, BTreeSet<Module<'a>>>;

pub fn check(files: &Files) -> Vec<String> {
    let mut findings = BTreeSet::new();
    for root in ROOTS {
        let graph = graph(files, root);
        for start in graph.keys() {
            let cycle = reachable(&graph, start).into_iter().filter(|other| reachable(&graph, other).contains(start));
            let names: Vec<String> = cycle.map(|module| format!("crate::{}", module.join("::"))).collect();
            if names.len() > CYCLE_FILES_MAX {
                findings.insert(format!("{root}: import cycle of {} files: {}", names.len(), names.join(", ")));
            }
        }
    }
    findings.into_iter().collect()
}

fn graph<'a>(files: &'a Files, root: &str) -> Graph<'a> {
    let sources = ending(files, &[".rs"]).filter_map(|(path, text)| {
        let names = path.strip_prefix(root)?.strip_suffix(".rs")?.split('/');
        Some((names.filter(|name| !["mod", "main", "lib"].contains(name)).collect(), text))
    });
    let sources: BTreeMap<Module, &str> = sources.collect();
    let imports = |from: &Module<'a>, text: &'a str| {
        paths(text).iter().filter_map(|path| target(&sources, from, path)).filter(|to| to != from).collect()
    };
    sources.iter().map(|(module, text)| (module.clone(), imports(module, text))).collect()
}

/// The paths that a file mentions outside its comments and tests, with `a::{b, c}` expanded.
pub fn paths(text: &str) -> Vec<Vec<&str>> {
    let code = text.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default();
    let pieces = code.lines().flat_map(|line| {
        line.split("//").next().unwrap_or_default().split_inclusive(|c: char| !c.is_alphanumeric() && !"_:".contains(c))
    });
    let (mut paths, mut prefixes) = (Vec::new(), Vec::<Vec<&str>>::new());
    for piece in pieces {
        let word = piece.trim_end_matches(|c: char| !c.is_alphanumeric() && c != '_');
        let mut path = prefixes.last().cloned().unwrap_or_default();
        path.extend(word.split("::").filter(|name| !name.is_empty()));
        if piece.ends_with("::{") {
            prefixes.push(path);
            continue;
        }
        if path.len() > 1 && !word.is_empty() {
            paths.push(path);
        }
        if piece.ends_with('}') {
            prefixes.pop();
        }
    }
    paths
}

/// The file in which a path ends, if that is in this crate.
fn target<'a>(sources: &BTreeMap<Module<'a>, &str>, from: &Module<'a>, path: &[&'a str]) -> Option<Module<'a>> {
    let mut module = from.clone();
    for name in path {
        match *name {
            "crate" => module.clear(),
            "super" => drop(module.pop()?),
            "self" => {}
            child => {
                module.push(child);
                if !sources.contains_key(&module) {
                    module.pop();
                    break;
                }
            }
        }
    }
    Some(module)
}

fn reachable<'g, 'a>(graph: &'g Graph<'a>, start: &Module<'a>) -> BTreeSet<&'g Module<'a>> {
    let (mut seen, mut pending) = (BTreeSet::new(), Vec::from_iter(graph.get(start)));
    while let Some(imports) = pending.pop() {
        pending.extend(imports.iter().filter(|module| seen.insert(*module)).filter_map(|module| graph.get(module)));
    }
    seen
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::files::of;

    fn findings(last: &str) -> Vec<String> {
        check(&of(&[
            ("gateway/src/a.rs", "use crate::{\n    b::{self, B},\n    other,\n};"),
            ("gateway/src/b/mod.rs", "mod c;\nfn f() { c::g() }"),
            ("gateway/src/b/c.rs", "use super::super::d::D;"),
            ("gateway/src/d.rs", "fn f() -> crate::e::E {}"),
            ("gateway/src/e.rs", last),
        ]))
    }

    #[test]
    fn a_cycle_of_five_files_is_reported_once() {
        let expected = "gateway/src/: import cycle of 5 files: crate::a, crate::b, crate::b::c, crate::d, crate::e";
        assert_eq!(findings("use crate::a::A;"), [expected]);
    }

    #[test]
    fn shorter_cycles_comments_and_tests_are_accepted() {
        for last in ["use crate::b::B;", "// crate::a::A", "#[cfg(test)]\nmod tests {\n use crate::a::A;\n}"] {
            assert_eq!(findings(last), [""; 0], "{last}");
        }
    }
}
