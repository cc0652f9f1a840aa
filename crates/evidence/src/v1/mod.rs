//! Page formats `evidence/1` to `evidence/4`. Frozen: any change to the output invalidates existing directories. `testdata/evidence` pins them.
//!
//! The page runs no script and loads nothing. Its text comes from this module, proven entries and payloads, and the marked statement.

pub mod closing;
mod decisions;
mod events;
pub mod html;
mod json;
mod lifecycle;
mod payloads;
mod people;
mod reasons;
mod signatures;
mod style;
mod summary;
mod totals;

use std::collections::BTreeSet;

use assent_ledger::evidence::PAYLOADS;
use assent_ledger::hash::Hash;

use self::decisions::Decisions;
use self::html::{Facts, block, entry_link, escape, time, value};
use self::payloads::{Payloads, Presence};
use self::people::Voters;
use self::signatures::Signatures;
use crate::error::EvidenceError;
use crate::loss::Loss;
use crate::proven::Proven;
use crate::record::{Record, kind};
use crate::scope::{Completeness, Scope, Selector, Subject};
use crate::statement::{PageFormat, Statement};
use crate::{FILES_MAX, FORMAT_ELEMENT, Page};

pub fn render(proven: &Proven, statement: &Statement, losses: &[Loss]) -> Result<Page, EvidenceError> {
    let selector = &statement.selector;
    let is_v4 = statement.format == PageFormat::EvidenceV4;
    let has_keys = proven.records.iter().any(|record| [kind::SIGNERS, kind::SIGNATURE].contains(&&*record.kind));
    let shows_keys = statement.format == PageFormat::EvidenceV3 || (is_v4 && has_keys);
    let scope = Scope::new(statement, &proven.records, shows_keys)?;
    let signatures =
        if shows_keys { Signatures::verify(proven, &selector.tenant, &scope)? } else { Signatures::default() };
    let shown = scope.timeline.iter().chain(&scope.policies);
    let commitments: BTreeSet<Hash> = shown.flat_map(|record| &record.payloads).map(|p| p.commitment).collect();
    // An absent name is not missing content: the page identifies the voter without it.
    let names: BTreeSet<Hash> =
        scope.names.entries().flat_map(|record| &record.payloads).map(|p| p.commitment).collect();
    if let Some(other) = proven.payloads.keys().find(|it| !commitments.contains(it) && !names.contains(it)) {
        return Err(EvidenceError::file(&format!("{PAYLOADS}/{other}"), "its entry is outside the stated period"));
    }
    let payloads = Payloads::new(proven, &scope.timeline, is_v4);
    let presences = || commitments.iter().map(|commitment| payloads.presence(commitment));
    let mut page = Page {
        html: head(proven, statement),
        entries: scope.timeline.len(),
        withheld: presences().filter(|presence| *presence == Presence::Withheld).count(),
        erased: presences().filter(|presence| matches!(presence, Presence::Erased(_))).count(),
        completeness: if losses.is_empty() { scope.completeness } else { Completeness::Unproven },
        signatures: shows_keys.then(|| signatures.summary.clone()),
        uncompared: signatures.unchecked.clone(),
        altered: signatures.different.clone(),
    };
    let decisions = Decisions::new(statement.format, &scope.timeline);
    page.html.push_str(&summary::html(selector, &scope, &decisions, (&page, &payloads), losses));
    page.html.extend(shows_keys.then(|| signatures.summary_html()));
    page.html.push_str("<h2>What happened</h2>\n");
    if scope.timeline.is_empty() && losses.is_empty() {
        page.html.push_str("<p>The ledger recorded nothing for this tenant in this period.</p>\n");
    }
    let voters = Voters::new(&scope.names, &scope.timeline, &payloads);
    let listed = scope.timeline.iter().take(if is_v4 { FILES_MAX } else { usize::MAX });
    if listed.len() < page.entries {
        page.html.push_str(&format!(
            "<p class=\"box people\"><strong>Only the first {FILES_MAX} of {} entries are shown below.</strong> The summary covers all of \
             them. The directories <kbd>chain</kbd> and <kbd>packs</kbd> contain the others and their content.</p>\n",
            page.entries
        ));
    }
    page.html.extend(listed.map(|it| entry(it, selector, &decisions, &voters, &payloads, &signatures)));
    page.html.extend(shows_keys.then(|| signatures.keys_html(&selector.tenant)));
    page.html.push_str(&policies(&scope, &payloads));
    page.html.push_str(&closing::html(statement, &proven.checkpoint));
    Ok(page)
}

fn head(proven: &Proven, statement: &Statement) -> String {
    let Selector { tenant, subject, .. } = &statement.selector;
    let (noun, id) = match subject {
        Subject::Period => ("tenant", tenant),
        Subject::Run(id) => ("run", id),
        Subject::Decision(id) => ("decision", id),
    };
    format!(
        "<!doctype html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n{FORMAT_ELEMENT} content=\"assent {}\">\n\
         <meta name=\"viewport\" content=\"width=device-width\">\n\
         <meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; style-src 'unsafe-inline'\">\n\
         <title>Evidence for {noun} {}</title>\n<style>{}</style>\n<h1>Evidence for {noun} {}</h1>\n\
         <p class=\"lead\">An extract from the ledger {} for tenant {}. It shows what AI agents asked to do, what was decided, and what \
         was reported afterwards. Anyone can edit a web page, so <a href=\"#verify\">verify this one</a> before you rely on it.</p>\n",
        statement.format.name(),
        escape(id),
        style::STYLE,
        value(id),
        value(proven.checkpoint.origin.as_str()),
        value(tenant),
    )
}

fn entry(
    record: &Record,
    selector: &Selector,
    decisions: &Decisions<'_>,
    voters: &Voters,
    payloads: &Payloads<'_>,
    signatures: &Signatures,
) -> String {
    let mut facts = Facts::default();
    let (class, mut sentence) = match signatures.headline(record) {
        Some(sentence) => (events::PEOPLE, sentence),
        None if decisions.states.is_some() => lifecycle::describe(record, decisions, voters, &mut facts),
        None => events::describe(record, decisions, &mut facts),
    };
    signatures.add_facts(record, &mut facts);
    if let Some(next) = decisions.superseded.get(&record.seq) {
        sentence.push_str(&format!(
            " This decision was superseded by {}, which is about the same call.",
            entry_link(*next)
        ));
    }
    let run = record.run.as_ref().filter(|run| !matches!(&selector.subject, Subject::Run(id) if id == *run));
    let late = if selector.is_late(record) { " (after the period)" } else { "" };
    let leaf = String::from_utf8_lossy(&record.leaf);
    format!(
        "<article class=\"{class}\" id=\"entry-{seq}\">\n<header>\n<p class=\"when\">Entry {seq} &middot; {}{late}{}</p>\n<h3>{sentence}</h3>\n\
         {}</header>\n{}<details><summary>The entry as recorded</summary>\n{}</details>\n</article>\n",
        time(record.time),
        run.map(|run| format!(" &middot; run {}", value(run))).unwrap_or_default(),
        facts.html(),
        payloads.html(record),
        block(&json::indented(&leaf).unwrap_or_else(|| escape(&leaf))),
        seq = record.seq,
    )
}

/// The bundles that made the timeline's decisions.
fn policies(scope: &Scope<'_>, payloads: &Payloads<'_>) -> String {
    let decisions = scope.timeline.iter().filter(|record| record.kind == kind::DECISION);
    let mut seen = BTreeSet::new();
    let mut out = String::new();
    for bundle in decisions.filter_map(|record| record.hash("bundle")).filter(|bundle| seen.insert(*bundle)) {
        let (mut facts, mut source, fingerprint) = (Facts::default(), String::new(), bundle.to_string());
        facts.add("Fingerprint", value(&fingerprint));
        for record in scope.policies.iter().filter(|record| record.hash("bundle") == Some(bundle)) {
            let by = record.actor.as_ref().map(|actor| format!(" by {}", value(actor))).unwrap_or_default();
            let event = format!("{}{by} (entry {})", time(record.time), record.seq);
            if record.kind == kind::ACTIVATED {
                facts.add("Activated", format!("{event} in environment {}", value(record.text("environment"))));
            } else {
                facts.add("Submitted", event);
                source.push_str(&payloads.html(record));
            }
        }
        facts.add("Text of the policy", if source.is_empty() { "Not included" } else { "" });
        out.push_str(&format!(
            "<article id=\"policy-{bundle}\">\n<header>\n<h3>Policy version {}</h3>\n{}</header>\n{source}</article>\n",
            value(events::short_version(&fingerprint)),
            facts.html()
        ));
    }
    if out.is_empty() { out } else { format!("<h2>Policy versions that decided</h2>\n{out}") }
}
