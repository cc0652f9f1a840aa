//! Searches a tenant's payloads in one pass, and selects the matches with their related payloads.

use std::collections::{BTreeMap, BTreeSet};

use assent_calls::{CallRecord, CallTracker, PayloadRef, TextSearch, kind};
use assent_ledger::entry::EntryView;
use assent_ledger::ids::Time;
use assent_sdk::TenantReader;
use serde::Deserialize;

use super::end_user::{Attribution, Collector, EndUserData, EndUserOptions};
use super::findings::{Finding, Findings, Reason};
use super::limits::{EXAMPLES_MAX, FINDINGS_MAX};
use super::{ErasureError, permanent, reader};

/// The role of a policy's source. Nodes keep a copy in their state, so erasing it would only hide the policy's history.
const POLICY_ROLE: &str = "bundle";

/// The payloads to select with one that contains a text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Scope {
    /// No others.
    Payload,
    /// All of the same call: arguments, results, votes and retries.
    Call,
    /// All of the same run, and of runs whose id contains the text.
    Run,
}

/// The fields of a body that name a tool, a call, an erased payload or a memory access.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Body {
    approval: Option<serde_json::Value>,
    decision_id: String,
    entry: String,
    key: Option<serde_json::Value>,
    op: String,
    tool: String,
}

impl Body {
    fn of(entry: &EntryView<'_>) -> Body {
        serde_json::from_str(entry.body).unwrap_or_default()
    }
}

/// A salted key is in a payload, and any other in the body.
fn writes_hashed_key(entry: &EntryView<'_>, contents: &[Option<Vec<u8>>]) -> bool {
    let Some(body) = (entry.kind == kind::MEMORY_ACCESS).then(|| Body::of(entry)).filter(|body| body.op == "write")
    else {
        return false;
    };
    let salted = entry.payloads().zip(contents).filter(|(payload, _)| payload.role == "key");
    let keys = salted.filter_map(|(_, content)| content.as_deref());
    keys.chain(body.key.as_ref().and_then(|key| Some(key.as_str()?.as_bytes()))).any(TextSearch::is_hashed_key)
}

/// Searches a tenant's entries since a time. `is_partial_match` also matches a text inside longer words and numbers.
pub async fn search(
    tenant: &TenantReader,
    texts: &TextSearch,
    scope: Scope,
    is_partial_match: bool,
    since: Option<Time>,
) -> Result<Findings, ErasureError> {
    let (mut search, period) = (Search::new(texts, scope, is_partial_match, since), tenant.during(since, None));
    reader::for_each(&period, u64::MAX, |entry, contents| search.examine(entry, contents, None).map(drop)).await?;
    for run in std::mem::take(&mut search.runs).iter().map(|id| period.in_run(id)) {
        reader::for_each(&run, search.findings.last_seq, |entry, contents| {
            search.select(search.readable(entry, contents), Reason::SameRun)
        })
        .await?;
    }
    Ok(search.finish())
}

/// Reads everything about one end user since a time. A call is included if it was decided at or after that time.
///
/// It selects calls as [`search`] does. An erasure may also take what only mentions the person, but that can be another person's data, so
/// here an entry matches only if it names exactly this end user.
pub async fn end_user_data(
    tenant: &TenantReader,
    end_user: &str,
    options: EndUserOptions,
    since: Option<Time>,
) -> Result<EndUserData, ErasureError> {
    let (texts, period) = (TextSearch::new(&[end_user])?, tenant.during(since, None));
    let (mut search, mut collector) = (Search::new(&texts, Scope::Call, false, since), Collector::new(end_user));
    reader::for_each(&period, u64::MAX, |entry, contents| {
        let attribution = collector.attribute(entry, contents);
        match search.examine(entry, contents, Some(attribution.is_some()))? {
            _ if attribution == Some(Attribution::KeyMatch) && !options.with_key_matches => collector.leave_out(entry),
            Examined { is_selected: true, call, .. } => collector.include(entry, contents, call),
            Examined { has_text: true, .. } => collector.leave_out(entry),
            Examined { .. } => {}
        }
        Ok(())
    })
    .await?;
    for id in collector.own_runs() {
        let is_included = options.with_runs && names_no_other_user(tenant, &id, &mut collector).await?;
        reader::for_each(&period.in_run(&id), search.findings.last_seq, |entry, contents| {
            match (contents.is_empty(), is_included) {
                (true, _) => {}
                (false, true) => collector.include(entry, contents, None),
                (false, false) => collector.leave_out(entry),
            }
            Ok(())
        })
        .await?;
    }
    Ok(collector.finish(&search.finish()))
}

/// Examines the whole run, also before the period. An expired entry may have named any end user.
async fn names_no_other_user(
    tenant: &TenantReader,
    id: &str,
    collector: &mut Collector<'_>,
) -> Result<bool, ErasureError> {
    let run = tenant.in_run(id);
    reader::for_each(&run, u64::MAX, |entry, contents| {
        collector.attribute(entry, contents);
        Ok(())
    })
    .await?;
    let mut listing = run.entries().await?;
    while listing.next().await?.is_some() {}
    Ok(listing.first_expired().is_none() && collector.is_own_run(id))
}

/// The result for one entry.
struct Examined {
    has_text: bool,
    /// Whether it is a match, or continues a call that has one.
    is_selected: bool,
    /// The id of its call.
    call: Option<u64>,
}

struct Search<'a> {
    texts: &'a TextSearch,
    scope: Scope,
    is_partial_match: bool,
    findings: Findings,
    first_seq: Option<u64>,
    calls: Calls,
    /// The runs to select entirely.
    runs: BTreeSet<String>,
    /// The number of readable payloads in each run.
    run_payloads: BTreeMap<String, u64>,
}

#[derive(Default)]
struct Calls {
    tracker: CallTracker,
    /// The payloads so far of the open calls without a match, by the calls' ids.
    unmatched: BTreeMap<u64, Vec<Finding>>,
    /// The ids of the open calls with a match.
    matched: BTreeSet<u64>,
    /// The decision and approval ids of all calls with a match: a late vote or outcome belongs to a closed call.
    matched_links: BTreeSet<String>,
}

impl<'a> Search<'a> {
    fn new(texts: &'a TextSearch, scope: Scope, is_partial_match: bool, since: Option<Time>) -> Search<'a> {
        let findings = Findings { since, ..Findings::default() };
        Search {
            texts,
            scope,
            is_partial_match,
            findings,
            first_seq: None,
            calls: Calls::default(),
            runs: BTreeSet::new(),
            run_payloads: BTreeMap::new(),
        }
    }

    /// `is_match` replaces the texts as the test of whether the entry is a match.
    fn examine(
        &mut self,
        entry: &EntryView<'_>,
        contents: &[Option<Vec<u8>>],
        is_match: Option<bool>,
    ) -> Result<Examined, ErasureError> {
        self.count(entry, contents);
        let payloads = self.readable(entry, contents);
        for finding in &payloads {
            if self.scope == Scope::Call && !finding.run_id.is_empty() {
                *self.run_payloads.entry(finding.run_id.clone()).or_default() += 1;
            }
            if finding.occurrence.is_some() && !self.is_match(finding) {
                self.findings.partial += 1;
                let examples = &mut self.findings.partial_examples;
                examples.extend((examples.len() < EXAMPLES_MAX).then(|| finding.clone()));
            }
        }
        let mut fields = permanent::matching_fields(entry, self.texts, self.is_partial_match);
        for field in fields.keys() {
            self.findings.permanent.entry(field.clone()).or_insert((0, entry.seq.0)).0 += 1;
        }
        fields.retain(|_, is_whole| *is_whole || self.is_partial_match);
        // A memory value that is stored under a person's name is about that person, and so is an event by or on them.
        let names: &[&str] =
            if entry.kind == kind::APPLICATION_EVENT { &["body.actor", "body.target"] } else { &["body.key"] };
        let has_text =
            names.iter().any(|name| fields.contains_key(*name)) || payloads.iter().any(|it| self.is_match(it));
        let has_match = is_match.unwrap_or(has_text);
        self.findings.hashed_keys += u64::from(!has_match && writes_hashed_key(entry, contents));
        match self.scope {
            Scope::Payload => {
                self.select(payloads.into_iter().filter(|finding| self.is_match(finding)).collect(), Reason::Match)?;
                return Ok(Examined { has_text, is_selected: has_match, call: None });
            }
            Scope::Run if has_match || fields.contains_key("run_id") => {
                self.runs.extend(entry.run_id.as_deref().map(str::to_owned))
            }
            Scope::Run | Scope::Call => {}
        }
        let changed = self.calls.tracker.apply(entry)?;
        // The reason for a kill switch does not belong to the calls that it voids.
        let is_own = |_: &&CallRecord| !matches!(assent_calls::Body::of(entry), Ok(assent_calls::Body::Control(_)));
        let call = changed.iter().find(|call| call.last_seq == entry.seq.0).filter(is_own);
        let is_related = match call {
            Some(call) => self.calls.matched.contains(&call.id),
            None => !has_match && !payloads.is_empty() && self.continues_matched_call(entry),
        };
        match call {
            Some(call) => self.add_to_call(call, payloads, has_match)?,
            None if has_match => self.select(payloads, Reason::SameEntry)?,
            None if is_related => self.select(payloads, Reason::SameCall)?,
            None => {}
        }
        for closed in changed.iter().filter(|call| call.is_closed) {
            self.calls.unmatched.remove(&closed.id);
            self.calls.matched.remove(&closed.id);
        }
        Ok(Examined { has_text, is_selected: has_match || is_related, call: call.map(|call| call.id) })
    }

    /// Counts an entry's payloads, and searches those that are never selected.
    fn count(&mut self, entry: &EntryView<'_>, contents: &[Option<Vec<u8>>]) {
        let first_seq = *self.first_seq.get_or_insert(entry.seq.0);
        self.findings.last_seq = entry.seq.0;
        if entry.kind == kind::PAYLOAD_ERASED && Body::of(entry).entry.parse().is_ok_and(|seq: u64| seq >= first_seq) {
            self.findings.erased += 1;
        }
        for (payload, content) in entry.payloads().zip(contents) {
            let Some(content) = content else {
                self.findings.unopened += 1;
                continue;
            };
            self.findings.searched += 1;
            if payload.role == POLICY_ROLE {
                let files = assent_bundles::diff::files(content);
                let mut found = files.values().filter_map(|text| self.texts.find(text.as_bytes()));
                let has_text = found.any(|found| found.is_whole || self.is_partial_match);
                self.findings.policies.extend(has_text.then_some(entry.seq.0));
            }
        }
    }

    /// The payloads of an entry that can be erased.
    fn readable(&self, entry: &EntryView<'_>, contents: &[Option<Vec<u8>>]) -> Vec<Finding> {
        let payloads = PayloadRef::of(entry);
        let is_redacted = payloads.iter().any(|payload| payload.role == "output_redacted");
        let tool = if payloads.is_empty() { String::new() } else { Body::of(entry).tool };
        let findings = payloads.into_iter().zip(contents).filter_map(|(payload, content)| {
            let mut occurrence = self.texts.find(content.as_ref().filter(|_| payload.role != POLICY_ROLE)?);
            // An agent with a shell can run this command, and must not read what the policy redacted.
            if let Some(found) = occurrence.as_mut().filter(|_| is_redacted && payload.role == "output") {
                found.excerpt = "(in the result before redaction)".to_owned();
            }
            let run_id = entry.run_id.as_deref().unwrap_or_default().to_owned();
            Some(Finding {
                payload,
                time: entry.time,
                kind: entry.kind.to_owned(),
                tool: tool.clone(),
                run_id,
                occurrence,
            })
        });
        findings.collect()
    }

    fn is_match(&self, finding: &Finding) -> bool {
        finding.occurrence.as_ref().is_some_and(|found| found.is_whole || self.is_partial_match)
    }

    fn add_to_call(&mut self, call: &CallRecord, payloads: Vec<Finding>, has_match: bool) -> Result<(), ErasureError> {
        if !has_match && !self.calls.matched.contains(&call.id) {
            self.calls.unmatched.entry(call.id).or_default().extend(payloads);
            return Ok(());
        }
        self.calls.matched.insert(call.id);
        let approvals = call.approvals.iter().map(|approval| &approval.id);
        self.calls.matched_links.extend(approvals.chain([&call.decision_id]).cloned());
        let earlier = self.calls.unmatched.remove(&call.id).unwrap_or_default();
        self.select([earlier, payloads].concat(), Reason::SameCall)
    }

    fn continues_matched_call(&self, entry: &EntryView<'_>) -> bool {
        let Body { approval, decision_id, .. } = Body::of(entry);
        let approval = approval.as_ref().and_then(|id| id.as_str());
        approval.into_iter().chain([decision_id.as_str()]).any(|link| self.calls.matched_links.contains(link))
    }

    /// Selects payloads; `related` is the reason for those without a match.
    fn select(&mut self, payloads: Vec<Finding>, related: Reason) -> Result<(), ErasureError> {
        for finding in payloads {
            let reason = if self.is_match(&finding) { Reason::Match } else { related };
            let key = (finding.payload.seq, finding.payload.commitment);
            self.findings.selected.entry(key).or_insert((reason, finding));
        }
        if self.findings.selected.len() > FINDINGS_MAX {
            return Err(ErasureError::TooMany);
        }
        Ok(())
    }

    fn finish(self) -> Findings {
        let mut findings = self.findings;
        let selected = &findings.selected;
        let partial =
            selected.values().filter(|(reason, found)| *reason != Reason::Match && found.occurrence.is_some());
        findings.partial = findings.partial.saturating_sub(partial.count() as u64);
        findings
            .partial_examples
            .retain(|found| !selected.contains_key(&(found.payload.seq, found.payload.commitment)));
        let runs: Vec<&String> =
            selected.values().map(|(_, found)| &found.run_id).filter(|run| !run.is_empty()).collect();
        let all: u64 = BTreeSet::from_iter(&runs).into_iter().filter_map(|run| self.run_payloads.get(*run)).sum();
        findings.in_same_runs = all.saturating_sub(runs.len() as u64);
        // An erasure during the search can follow the reading of its payload.
        findings.erased = findings.erased.min(findings.unopened);
        findings
    }
}

#[cfg(test)]
mod tests {
    use assent_ledger::entry::{Entry, PayloadCommitment};
    use assent_ledger::hash::{Hash, sha256};
    use assent_ledger::ids::{Seq, TenantId, TenantSeq};
    use assent_ledger::json::Value;

    use super::*;

    fn event(seq: u64, (field, text): (&str, &str), payloads: &[(&str, &str)]) -> Vec<u8> {
        let payload = |(role, content): &(&str, &str)| PayloadCommitment {
            commitment: sha256(&[content.as_bytes()]),
            content_type: "text/plain".to_owned(),
            length: content.len() as u64,
            role: (*role).to_owned(),
        };
        let entry = Entry {
            origin: "assent.test/search".parse().unwrap(),
            seq: Seq(seq),
            time: Time(seq),
            nonce: [0; 16],
            tenant: TenantId::new("acme").unwrap(),
            tseq: TenantSeq(seq),
            prev: Hash::default(),
            tprev: Hash::default(),
            kind: kind::APPLICATION_EVENT.into(),
            event_id: format!("event-{seq}"),
            run_id: None,
            trace_id: None,
            actor: None,
            body: Value::map([("type", Value::str("login"))]).with(field, text),
            payloads: payloads.iter().map(payload).collect(),
        };
        entry.encode().unwrap()
    }

    #[test]
    fn application_events_are_found_and_only_the_end_users_own_are_attributed() {
        let (texts, mut collector) = (TextSearch::new(&["kim"]).unwrap(), Collector::new("kim"));
        let (mut search, mut named) = (Search::new(&texts, Scope::Call, false, None), Vec::new());
        let events: [(_, &[_]); 6] = [
            (("actor", "app"), &[("data", "{}"), ("end_user", "kim")]),
            (("target", "kim"), &[("data", "{}")]),
            (("actor", "kim"), &[("data", "{}")]),
            (("target", "kim"), &[("data", "{}"), ("end_user", "ben")]),
            (("actor", "app"), &[("data", "about Kim")]),
            (("actor", "app"), &[("data", "{}"), ("end_user", "ben")]),
        ];
        for ((field, payloads), seq) in events.into_iter().zip(1..) {
            let leaf = event(seq, field, payloads);
            let entry = EntryView::parse(&leaf).unwrap();
            let contents: Vec<_> = payloads.iter().map(|(_, content)| Some(content.as_bytes().to_vec())).collect();
            search.examine(&entry, &contents, None).unwrap();
            named.extend(collector.attribute(&entry, &contents).map(|attribution| (seq, attribution)));
        }
        let findings = search.finish();
        assert_eq!(findings.selected.keys().map(|(seq, _)| *seq).collect::<Vec<_>>(), [1, 1, 2, 3, 4, 4, 5]);
        assert_eq!(findings.permanent, [("body.actor".to_owned(), (1, 3)), ("body.target".to_owned(), (2, 2))].into());
        assert_eq!(named, [(1, Attribution::Named), (2, Attribution::KeyMatch)]);
    }
}
