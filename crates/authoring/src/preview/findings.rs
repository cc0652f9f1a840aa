//! Counts and groups the differences that a simulation finds.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use assent_kernel::event::PolicyDecision;
use assent_kernel::reason::ReasonCode;
use assent_kernel::replay::Recorded;
use assent_kernel::verdict::Verdict;
use assent_ledger::hash::Hash;
use assent_ledger::ids::Time;

use super::draft_state::DraftCall;
use super::report::{Caveat, ChangeKind, Example, Group, Preview, Reason};
use crate::limits::{EXAMPLES_MAX, GROUP_TOOLS_MAX, GROUPS_MAX, PREVIEW_CALLS_MAX};
use crate::outline::Outline;

/// The kinds of [`Caveat`], in the order in which they are reported.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Limitation {
    CallLimit,
    Erased,
    BaselineDecided,
    LayerErased,
    FactsUnknown,
    BudgetUnknown,
    Unsupported,
    AfterGap,
    BaselineHidden,
    EarlierRun,
    RunMode,
    EarlierBundle,
    OtherRequests,
    GroupLimit,
}

impl Limitation {
    /// Its code, and its text with `{}` in place of the counted calls or requests.
    const fn wording(self) -> (&'static str, &'static str) {
        match self {
            Limitation::CallLimit => {
                ("call_limit", "The preview stopped after {}. Choose a shorter period to see the newest calls.")
            }
            Limitation::Erased => {
                ("erased", "Not judged: {} whose arguments, or a result that loop detection needs, were erased.")
            }
            Limitation::BaselineDecided => (
                "baseline_decided",
                "Not judged: {} that the operator's baseline denied, escalated or may have replaced. The draft cannot override the baseline.",
            ),
            Limitation::LayerErased => ("layer_erased", "Not judged: {} under runtime rules whose source was erased."),
            Limitation::FactsUnknown => (
                "facts_unknown",
                "Not judged: {} that may need a fact which the record lacks. The run began before the draft collected the fact, content was erased, or a call did not run.",
            ),
            Limitation::BudgetUnknown => {
                ("budget_unknown", "Not judged: {} that may have exceeded a budget whose charges were erased.")
            }
            Limitation::Unsupported => ("unsupported", "Not judged: {} that this release cannot evaluate."),
            Limitation::AfterGap => (
                "after_gap",
                "Uncertain: {} after a call of the same run that was not judged. The draft's budgets, sums and sequences do not include that call.",
            ),
            Limitation::BaselineHidden => (
                "baseline_hidden",
                "Uncertain: the operator's baseline may still stop {} that the draft relaxes. Only a ledger-wide auditor can preview with the baseline.",
            ),
            Limitation::EarlierRun => (
                "earlier_run",
                "Uncertain: {} in runs that began before the period. The draft's new budgets, sums and sequences, and loop detection, count from the start of the period.",
            ),
            Limitation::RunMode => (
                "run_mode",
                "The changes include {} denied only because the draft would have restricted or quarantined a run earlier. The preview assumes that no person lifts that.",
            ),
            Limitation::EarlierBundle => (
                "earlier_bundle",
                "The changes include {} decided by a bundle that has since been replaced, so the active bundle may differ in the same way.",
            ),
            Limitation::OtherRequests => (
                "other_requests",
                "Not evaluated: {} for memory, messages or leases. They keep their recorded results.",
            ),
            Limitation::GroupLimit => {
                ("group_limit", "The totals include {} in groups beyond the {groups} largest, which are not listed.")
            }
        }
    }

    fn caveat(self, count: u64) -> Caveat {
        let (code, text) = self.wording();
        let shown = if self == Limitation::CallLimit { PREVIEW_CALLS_MAX } else { count };
        let noun = if self == Limitation::OtherRequests { "request" } else { "call" };
        let counted = format!("{shown} {noun}{}", if shown == 1 { "" } else { "s" });
        Caveat { code, count, text: text.replace("{}", &counted).replace("{groups}", &GROUPS_MAX.to_string()) }
    }
}

/// The new result, the recorded verdict, whether the change is only observed, the rules and the reasons.
type Cause = (ChangeKind, Verdict, bool, Vec<String>, Vec<ReasonCode>);

/// The results so far.
#[derive(Default)]
pub(super) struct Findings {
    /// The calls of the period.
    pub(super) calls: u64,
    /// The calls that were not judged.
    pub(super) not_judged: u64,
    /// The ids of the draft's rules that allow. They are not the cause of any other verdict.
    allowing: BTreeSet<String>,
    groups: BTreeMap<Cause, Group>,
    limitations: BTreeMap<Limitation, u64>,
    /// The changed calls by the bundle that decided them.
    changed_under: BTreeMap<Hash, u64>,
}

impl Findings {
    /// No results yet for the draft with this source.
    pub(super) fn new(draft: &[u8]) -> Findings {
        let allowing = Outline::of(draft).rules.into_iter().filter(|rule| rule.decision == "allow");
        Findings { allowing: allowing.map(|rule| rule.id).collect(), ..Findings::default() }
    }

    /// Counts one call or request that a limitation concerns.
    pub(super) fn note(&mut self, limitation: Limitation) {
        *self.limitations.entry(limitation).or_default() += 1;
    }

    /// Records the difference between two decisions of a call, if there is one.
    pub(super) fn compare(&mut self, recorded: &Recorded, was: &PolicyDecision, call: &DraftCall) {
        let now = &call.decision;
        let enforced = was.effective != now.effective;
        let (from, to) = if enforced { (was.effective, now.effective) } else { (was.verdict, now.verdict) };
        if from == to {
            return;
        }
        let kind = match to {
            Verdict::Deny => ChangeKind::NewlyDenied,
            Verdict::Allow => ChangeKind::NewlyAllowed,
            Verdict::Escalate => ChangeKind::NewlyWaiting,
            Verdict::Compute => ChangeKind::NewlyReplaced,
        };
        let mut codes = now.codes.clone();
        codes.retain(|code| !code.is_allow());
        if codes.iter().any(|code| matches!(code, ReasonCode::RunRestricted | ReasonCode::RunQuarantined)) {
            self.note(Limitation::RunMode);
        }
        if let Some(bundle) = was.bundle {
            *self.changed_under.entry(bundle).or_default() += 1;
        }
        let mut rules = call.rules();
        rules.retain(|rule| to == Verdict::Allow || !self.allowing.contains(rule));
        let reasons = codes.iter().map(|code| Reason { code: code.name(), text: code.description() }).collect();
        let group = self.groups.entry((kind, from, !enforced, rules.clone(), codes)).or_insert_with(|| Group {
            kind,
            was: from.name(),
            enforced,
            rules,
            reasons,
            calls: 0,
            tools: Vec::new(),
            more_tools: false,
            examples: Vec::new(),
        });
        add(group, recorded, was);
    }

    /// The result. `active` is the bundle that was active at the end of the period.
    pub(super) fn into_preview(mut self, draft: Hash, (since, until): (Time, Time), active: Option<Hash>) -> Preview {
        let mut groups: Vec<Group> = self.groups.into_values().collect();
        let total = |kind| groups.iter().filter(|group| group.kind == kind).map(|group| group.calls).sum::<u64>();
        let [newly_denied, newly_allowed, newly_waiting, newly_replaced] =
            [ChangeKind::NewlyDenied, ChangeKind::NewlyAllowed, ChangeKind::NewlyWaiting, ChangeKind::NewlyReplaced]
                .map(total);
        groups.sort_by_key(|group| Reverse(group.calls));
        let unlisted = groups.drain(groups.len().min(GROUPS_MAX)..).map(|group| group.calls).sum();
        groups.sort_by_key(|group| group.kind);
        self.changed_under.retain(|bundle, _| Some(*bundle) != active);
        self.limitations.insert(Limitation::EarlierBundle, self.changed_under.values().sum());
        self.limitations.insert(Limitation::GroupLimit, unlisted);
        let limitations = self.limitations.into_iter().filter(|(_, count)| *count > 0);
        Preview {
            bundle: draft.to_string(),
            since: since.to_string(),
            until: until.to_string(),
            calls: self.calls,
            changed: newly_denied + newly_allowed + newly_waiting + newly_replaced,
            not_judged: self.not_judged,
            newly_denied,
            newly_allowed,
            newly_waiting,
            newly_replaced,
            groups,
            caveats: limitations.map(|(limitation, count)| limitation.caveat(count)).collect(),
        }
    }
}

fn add(group: &mut Group, recorded: &Recorded, decision: &PolicyDecision) {
    let (entry, tool) = (&recorded.entry, &decision.tool);
    group.calls += 1;
    if !group.tools.contains(tool) {
        if group.tools.len() < GROUP_TOOLS_MAX {
            group.tools.push(tool.clone());
        } else {
            group.more_tools = true;
        }
    }
    let example = Example {
        seq: entry.seq.0,
        time: entry.time.to_string(),
        subject: decision.subject.clone(),
        run_id: entry.run_id.clone(),
        tool: tool.clone(),
    };
    group.examples.insert(0, example);
    group.examples.truncate(EXAMPLES_MAX);
}
