//! The page of a folder of evidence: read in a browser without a network, and on paper. It runs no script, and texts of others stay texts.

use std::fmt::Write as _;

use assent_ledger::entry::EntryView;
use assent_ledger::evidence::{Contents, ENTRIES, PAYLOADS};
use assent_ledger::witness;
use assent_sdk::CheckedCheckpoint;
use serde_json::Value;

use super::attested::Attested;
use super::{Opened, Proven, words};
use crate::output::CliError;

/// Longer texts are files beside the page.
const SHOWN_BYTES_MAX: usize = 4_000;

const HEAD: &str = r#"<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
<style>
:root { --ink: #1d2430; --soft: #5b6575; --line: #d9dee6; --good: #1d7a46; --bad: #b3261e; --people: #8a5a00 }
body { margin: 2.5rem auto; max-width: 52rem; padding: 0 1rem; font: 16px/1.5 system-ui, sans-serif; color: var(--ink); background: #fff }
h1 { font-size: 1.6rem; margin-bottom: .2rem } h2 { font-size: 1.15rem; margin-top: 2.2rem } p { margin: .5rem 0 }
dl { display: grid; grid-template-columns: max-content 1fr; gap: .2rem 1.2rem } dt { color: var(--soft) } dd { margin: 0; overflow-wrap: anywhere }
ol { list-style: none; padding: 0; border-left: 2px solid var(--line) }
ol > li { position: relative; padding: 0 0 1.3rem 1.4rem; break-inside: avoid }
ol > li::before { content: ""; position: absolute; left: -7px; top: .45rem; width: 12px; height: 12px; border-radius: 50%; background: var(--soft) }
.good::before { background: var(--good) !important } .bad::before { background: var(--bad) !important } .people::before { background: var(--people) !important }
time, .place { color: var(--soft); font-size: .85rem } .said { font-weight: 600 } h3 { font-size: .85rem; color: var(--soft); margin: .7rem 0 .2rem }
pre { margin: 0; padding: .6rem .8rem; background: #f5f7fa; border-radius: 6px; white-space: pre-wrap; overflow-wrap: anywhere; font-size: .85rem }
.gone { padding: .5rem .8rem; border: 1px dashed var(--line); border-radius: 6px; color: var(--soft); font-size: .9rem }
details { margin-top: .5rem; font-size: .85rem } summary { color: var(--soft); cursor: pointer }
@media print { body { margin: 0; max-width: none } details { display: none } }
</style>
"#;

/// A text of somebody else, as a text.
fn plain(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '&' => out.push_str("&amp;"),
            '<' => out.push_str("&lt;"),
            '>' => out.push_str("&gt;"),
            '"' => out.push_str("&quot;"),
            '\'' => out.push_str("&#39;"),
            '\n' | '\t' => out.push(c),
            c if c.is_control() => out.extend(c.escape_default()),
            // What turns the direction of writing could make a line read as another one.
            '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}' => out.extend(c.escape_unicode()),
            c => out.push(c),
        }
    }
    out
}

/// The page's text.
pub fn write(
    contents: &Contents,
    checkpoint: &CheckedCheckpoint,
    attested: &[Attested],
    entries: &[Proven],
    opened: &Opened,
) -> Result<String, CliError> {
    let mut page = HEAD.to_owned();
    let of = |word: &str| contents.about.iter().find(|(name, _)| name == word).map_or("", |(_, text)| text.as_str());
    let what = ["run", "decision"].into_iter().map(of).find(|text| !text.is_empty());
    let title = plain(&what.map_or_else(|| of("tenant").to_owned(), |what| format!("{what}, {}", of("tenant"))));
    // Writing to a string cannot fail.
    let _ = write!(
        page,
        "<title>Evidence: {title}</title>\n<h1>Evidence: {title}</h1>\n<p>{} entries of the ledger {}. What was decided was on the \
         record before the program could act on it, and whoever had changed any of this since would be found out.</p>\n<h2>What happened</h2>\n<ol>\n",
        entries.len(),
        plain(contents.origin.as_str())
    );
    for entry in entries {
        event(&mut page, entry, opened)?;
    }
    page.push_str("</ol>\n<h2>Who made this, and how</h2>\n<dl>\n");
    for (word, text) in &contents.about {
        let _ = writeln!(page, "<dt>{}<dd>{}", plain(word), plain(text));
    }
    let (verified, nodes) = (&checkpoint.verified, checkpoint.cosigned.valid.len());
    let _ = write!(
        page,
        "<dt>signed by<dd>{}\n</dl>\n<h2>How to check it</h2>\n\
         <p>The ledger is a chain of entries under one fingerprint. This is the one at size {}, signed by {nodes} of its computers:</p>\n<pre>{}</pre>\n\
         <p>Get the ledger's public root key from its operator, by another way than this folder, and run:</p>\n\
         <pre>assent-verify evidence FOLDER --root-key KEY</pre>\n\
         <p>By hand: the file <code>contents</code> lists every file with its SHA-256, as <code>sha256sum</code> prints it. Each file in \
         <code>{ENTRIES}</code> is a proof in the format c2sp.org/tlog-proof, which other programs read, too.</p>\n\
         <p>This shows that the entries are true to the record. It does not show that there are no others: that takes the whole archive.</p>\n",
        contents.signer,
        verified.size(),
        verified.root()
    );
    outsiders(&mut page, checkpoint, attested);
    Ok(page)
}

/// Who else has seen the checkpoint, and when.
fn outsiders(page: &mut String, checkpoint: &CheckedCheckpoint, attested: &[Attested]) {
    page.push_str("<h2>Who else vouches for the time</h2>\n");
    if attested.is_empty() {
        return page
            .push_str("<p>Nobody in this folder: the times above are those of the ledger's own computers.</p>\n");
    }
    page.push_str(
        "<p>Outsiders have signed that this fingerprint, and so every entry above, existed at these times:</p>\n<dl>\n",
    );
    for Attested { name, by, time, .. } in attested {
        let time = time.to_string().replace('T', " ").replace(".000000Z", " UTC");
        let _ = writeln!(page, "<dt>{time}<dd><a href=\"{}/{name}\">{}</a>", witness::FOLDER, plain(by));
    }
    let _ = writeln!(
        page,
        "</dl>\n<p>Get their keys from themselves, and add <code>--witness KEY</code> or <code>--time-authority CERTIFICATE</code> to the \
         command above. A timestamp by hand:</p>\n<pre>openssl ts -verify -in FILE.tsr -CAfile CERTIFICATE -digest {}</pre>",
        checkpoint.verified.checkpoint().digest()
    );
}

/// One entry.
fn event(page: &mut String, entry: &Proven, opened: &Opened) -> Result<(), CliError> {
    let malformed = |e: &dyn std::fmt::Display| CliError::Failed(format!("entry {} is malformed: {e}", entry.seq));
    let view = EntryView::parse(&entry.leaf).map_err(|e| malformed(&e))?;
    let (mood, said) = words::sentence(&view);
    let time = view.time.to_string();
    let shown = time.replace('T', " ");
    let _ = write!(
        page,
        "<li class=\"{}\" id=\"entry-{}\"><time datetime=\"{time}\">{} UTC</time> <span class=\"place\">entry {}</span>\n<div class=\"said\">{}</div>\n",
        mood.class(),
        entry.seq,
        shown.split('.').next().unwrap_or_default(),
        entry.seq,
        plain(&said)
    );
    let reasons = words::reasons(&view);
    if !reasons.is_empty() {
        let _ = writeln!(page, "<div>{}</div>", plain(&reasons));
    }
    for payload in view.payloads() {
        let (commitment, role) = (payload.commitment, words::role(&payload.role));
        if let Some(by) = opened.erased.get(&commitment) {
            let _ = writeln!(
                page,
                "<h3>{}</h3><div class=\"gone\">Erased later, see <a href=\"#entry-{by}\">entry {by}</a>. It had {} bytes; its fingerprint is \
                 {commitment}.</div>",
                role.unwrap_or("Technical detail"),
                payload.length
            );
            continue;
        }
        let Some(role) = role else { continue };
        let _ = write!(page, "<h3>{role}</h3>");
        match opened.shown.get(&commitment) {
            Some((_, bytes)) => content(page, bytes, &commitment.to_string()),
            None => page.push_str("<div class=\"gone\">Not shown: whoever made this folder may not read it.</div>"),
        }
        page.push('\n');
    }
    let whole: Value = serde_json::from_slice(&entry.leaf).map_err(|e| malformed(&e))?;
    let _ = writeln!(
        page,
        "<details><summary>The entry as it is recorded</summary><pre>{}</pre></details>",
        plain(&format!("{whole:#}"))
    );
    Ok(())
}

/// The bytes of a payload, if they are a text that fits here.
fn content(page: &mut String, bytes: &[u8], name: &str) {
    let text = std::str::from_utf8(bytes).ok().map(|text| match serde_json::from_str::<Value>(text) {
        Ok(value @ (Value::Object(_) | Value::Array(_))) => format!("{value:#}"),
        _ => text.to_owned(),
    });
    let _ = match text.filter(|text| text.len() <= SHOWN_BYTES_MAX) {
        Some(text) => write!(page, "<pre>{}</pre>", plain(&text)),
        None => write!(
            page,
            "<div class=\"gone\">{} bytes, in <a href=\"{PAYLOADS}/{name}\">a file of its own</a></div>",
            bytes.len()
        ),
    };
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_of_others_stay_texts() {
        let text = "<script>alert('&\")</script>\u{202e}gnp.exe\u{7}";
        let shown = plain(text);
        assert_eq!(shown, "&lt;script&gt;alert(&#39;&amp;&quot;)&lt;/script&gt;\\u{202e}gnp.exe\\u{7}");
        let mut page = String::new();
        content(&mut page, br#"{"a":"</pre><b>"}"#, "x");
        assert!(!page.contains("</pre><b>") && page.contains("&lt;/pre&gt;&lt;b&gt;"), "{page}");
    }
}
