//! Markdown links to a file or heading that does not exist.

use std::collections::BTreeSet;

use crate::files::{Files, ending, folder, resolve};

pub fn check(files: &Files) -> Vec<String> {
    let mut findings = Vec::new();
    for (path, text) in ending(files, &[".md"]) {
        for (line, target) in links(text) {
            if !target.contains(':') && !exists(files, path, target) {
                findings.push(format!("{path}:{line}: the link to {target} leads nowhere"));
            }
        }
    }
    findings
}

fn exists(files: &Files, page: &str, target: &str) -> bool {
    let (file, fragment) = target.split_once('#').unwrap_or((target, ""));
    let path = if file.is_empty() { Some(page.to_owned()) } else { resolve(folder(page), file) };
    let Some(path) = path else { return false };
    match files.get(&path) {
        Some(text) => fragment.is_empty() || !path.ends_with(".md") || anchors(text).contains(fragment),
        None => files.keys().any(|file| file.strip_prefix(&path).is_some_and(|rest| rest.starts_with('/'))),
    }
}

/// The fragments that GitHub generates for a page's headings. A repeated heading gets `-1`, `-2` and so on.
fn anchors(text: &str) -> BTreeSet<String> {
    let mut anchors = BTreeSet::new();
    let headings =
        prose(text).filter_map(|(line, _)| line.strip_prefix('#')?.trim_start_matches('#').strip_prefix(' '));
    for heading in headings {
        let kept = heading.trim().chars().filter(|c| c.is_alphanumeric() || " -_".contains(*c));
        let slug = kept.collect::<String>().to_lowercase().replace(' ', "-");
        let numbered = (1..=anchors.len()).map(|number| format!("{slug}-{number}"));
        let free = std::iter::once(slug.clone()).chain(numbered).find(|anchor| !anchors.contains(anchor));
        anchors.extend(free);
    }
    anchors
}

/// The lines outside code blocks, with their numbers.
fn prose(text: &str) -> impl Iterator<Item = (&str, usize)> {
    let mut is_code = false;
    text.lines().zip(1..).filter(move |(line, _)| {
        let is_fence = line.trim_start().starts_with("```");
        is_code ^= is_fence;
        !is_code && !is_fence
    })
}

/// The targets of `[text](target)`, with their line numbers.
fn links(text: &str) -> impl Iterator<Item = (usize, &str)> {
    prose(text).flat_map(|(line, at)| {
        line.split("](").skip(1).filter_map(move |rest| Some((at, rest.split([')', ' ']).next()?)))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::files::of;

    #[test]
    fn only_links_to_what_is_missing_are_found() {
        let text = "[a](b.md#c) [d](../README.md), [e](img/)\n[f](https://example.org/gone.md) [g](#here)\n```\n[h](gone.md)\n```\n\
                    [i](b.md) [j](gone.md)\n![k](img/gone.png \"l\")\n[m](../../out.md)\n# Here\n";
        let files = of(&[("docs/a.md", text), ("docs/b.md", "## C"), ("docs/img/c.png", ""), ("README.md", "")]);
        let expected = [(6, "gone.md"), (7, "img/gone.png"), (8, "../../out.md")];
        assert_eq!(
            check(&files),
            expected.map(|(line, to)| format!("docs/a.md:{line}: the link to {to} leads nowhere"))
        );
    }

    #[test]
    fn a_fragment_must_name_a_heading() {
        let page = "# The `run_id`, once\n## Limits\n### Limits\n```sh\n# comment\n```\n";
        let text = "[a](b.md#the-run_id-once) [b](b.md#limits-1) [c](b.rs#L1)\n[d](b.md#limits-2)\n[e](b.md#comment)\n[f](#limits)\n";
        let findings = check(&of(&[("a.md", text), ("b.md", page), ("b.rs", "")]));
        assert_eq!(
            findings.iter().filter_map(|finding| finding.split(':').nth(1)).collect::<Vec<_>>(),
            ["2", "3", "4"]
        );
    }
}
