//! Notices: the entries that people are told about, in a webhook, a chat or the browser. A notice never contains a payload.

use assent_calls::{Body, kind};
use assent_ledger::entry::EntryView;
use assent_ledger::ids::Time;
use assent_ledger::subject::reviewer_of;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::{Deserialize, Serialize};

/// Characters that are encoded in a link. Every character with a meaning in a chat's markup is among them.
const ENCODED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.');

/// The type of a notice, in order of delivery priority. The outbox stores the position, so add types only before `Test`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum NoticeType {
    #[serde(rename = "kill_switch.engaged")]
    KillSwitchEngaged,
    #[serde(rename = "run.quarantined")]
    RunQuarantined,
    /// An endpoint's queue was full.
    #[serde(rename = "notifications.dropped")]
    Dropped,
    #[serde(rename = "approval.requested")]
    ApprovalRequested,
    /// An approver agreed, and the request needs more votes.
    #[serde(rename = "approval.vote_needed")]
    VoteNeeded,
    #[serde(rename = "approval.expiring")]
    ApprovalExpiring,
    #[serde(rename = "approval.ended")]
    ApprovalEnded,
    #[default]
    #[serde(rename = "test")]
    Test,
}

/// One event that people are told about.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Notice {
    /// Derived from the entry's hash, so it is the same on every console and never repeats after a restore.
    pub(crate) id: String,
    pub(crate) kind: NoticeType,
    pub(crate) tenant: String,
    pub(crate) seq: Option<u64>,
    pub(crate) time: Time,
    pub(crate) agent: Option<String>,
    pub(crate) tool: Option<String>,
    pub(crate) run: Option<String>,
    pub(crate) rules: Vec<String>,
    pub(crate) approval: Option<String>,
    pub(crate) expires: Option<Time>,
    /// The policy roles that a request needs, and `reviewer(SUBJECT)` for each automated reviewer.
    pub(crate) roles: Vec<String>,
    /// The number of people who must agree, and of those who have.
    pub(crate) required: Option<u32>,
    pub(crate) votes: Option<u32>,
    /// The automated reviewer whose vote caused the notice.
    pub(crate) automated_vote: Option<String>,
    /// How a request ended: `approved`, `denied`, `expired` or `void`.
    pub(crate) outcome: Option<String>,
    /// The cause of a quarantine.
    pub(crate) trigger: Option<String>,
    /// The kind of thing that a kill switch stops.
    pub(crate) target: Option<String>,
    /// The person who quarantined the run or engaged the kill switch.
    pub(crate) actor: Option<String>,
}

impl Notice {
    fn of(kind: NoticeType, entry: &EntryView<'_>, leaf_hash: &[u8]) -> Notice {
        Notice {
            id: format!("msg_{}", hex::encode(leaf_hash.get(..16).unwrap_or(leaf_hash))),
            kind,
            tenant: entry.tenant.to_owned(),
            seq: Some(entry.seq.0),
            time: entry.time,
            run: entry.run_id.as_deref().map(str::to_owned),
            ..Notice::default()
        }
    }

    /// The id of the notice about the request, if this is a later one about the same request.
    pub(crate) fn request_id(&self) -> Option<&str> {
        let (hash, _) = self.id.strip_prefix("msg_")?.split_once('_').filter(|_| self.approval.is_some())?;
        self.id.get(.."msg_".len() + hash.len())
    }

    /// The roles that a request needs of people.
    pub(crate) fn people_roles(&self) -> Vec<&str> {
        self.roles.iter().map(String::as_str).filter(|role| reviewer_of(role).is_none()).collect()
    }

    /// The automated reviewers that a request needs.
    pub(crate) fn reviewers(&self) -> Vec<&str> {
        self.roles.iter().filter_map(|role| reviewer_of(role)).collect()
    }

    /// A headline without any text from an agent.
    pub(crate) fn title(&self) -> &'static str {
        match self.kind {
            NoticeType::ApprovalRequested if self.required == Some(0) => "A call is waiting for an automated review",
            NoticeType::ApprovalRequested => "A call is waiting for approval",
            NoticeType::VoteNeeded => "A call needs another vote",
            NoticeType::ApprovalExpiring => "A request for approval is about to expire",
            NoticeType::ApprovalEnded => "A request for approval has ended",
            NoticeType::RunQuarantined => "A run was quarantined",
            NoticeType::KillSwitchEngaged => "A kill switch was engaged",
            NoticeType::Dropped => "Too many notifications: some were dropped",
            NoticeType::Test => "Test message from the Assent console",
        }
    }

    /// Labelled values. They may come from an agent, and must be shown as plain text.
    pub(crate) fn facts(&self) -> Vec<(&'static str, String)> {
        let whole_tenant = self.target.as_deref() == Some("tenant");
        let facts = [
            ("Stops", whole_tenant.then(|| "every agent of the tenant".to_owned())),
            ("Outcome", self.outcome.clone()),
            ("Votes", self.votes.zip(self.required).map(|(votes, required)| format!("{votes} of {required}"))),
            ("Automated vote by", self.automated_vote.clone()),
            ("Tool", self.tool.clone()),
            ("Agent", self.agent.clone()),
            ("Rule", Some(self.rules.join(", "))),
            ("Role", Some(self.people_roles().join(", "))),
            ("Automated reviewer", Some(self.reviewers().join(", "))),
            ("Cause", self.trigger.clone()),
            ("By", self.actor.clone()),
            ("Run", self.run.clone()),
            ("Tenant", Some(self.tenant.clone())),
            ("Expires", self.expires.map(Time::to_minute)),
        ];
        facts.into_iter().filter_map(|(label, value)| Some((label, value.filter(|text| !text.is_empty())?))).collect()
    }

    /// The page that shows the event, relative to the console's address.
    pub(crate) fn path(&self) -> String {
        let page = match (self.kind, &self.approval, &self.run) {
            (NoticeType::Test, ..) => return "/".to_owned(),
            (_, Some(id), _) => format!("/approvals/{}", utf8_percent_encode(id, ENCODED)),
            // Browsers resolve these path segments, so the pages mark them with a tilde.
            (NoticeType::RunQuarantined, _, Some(id)) if id == "." || id == ".." => format!("/runs/~{id}"),
            (NoticeType::RunQuarantined, _, Some(id)) => format!("/runs/{}", utf8_percent_encode(id, ENCODED)),
            (NoticeType::Dropped, ..) => "/approvals".to_owned(),
            _ => "/runs".to_owned(),
        };
        format!("{page}?tenant={}", utf8_percent_encode(&self.tenant, ENCODED))
    }
}

/// Finds the notices in a sequence of entries.
#[derive(Debug, Default)]
pub(crate) struct NoticeReader {
    /// An approval request whose rules are in the decision that follows it in the same command.
    request: Option<Notice>,
}

impl NoticeReader {
    /// Whether a notice has been started but not returned.
    pub(crate) fn is_inside_notice(&self) -> bool {
        self.request.is_some()
    }

    /// The notice that this entry completes.
    pub(crate) fn read(&mut self, entry: &EntryView<'_>, leaf_hash: &[u8]) -> Option<Notice> {
        // Most entries are decisions that complete no notice, and their bodies are large.
        if entry.kind == kind::DECISION && self.request.is_none() {
            return None;
        }
        let notice = |kind| Notice::of(kind, entry, leaf_hash);
        let actor = entry.actor.as_deref().map(str::to_owned);
        let some = |text: &str| (!text.is_empty()).then(|| text.to_owned());
        match (entry.kind, Body::of(entry).unwrap_or(Body::Other)) {
            (_, Body::ApprovalRequested(request)) => self.request.replace(Notice {
                agent: some(&request.subject),
                tool: some(&request.tool),
                approval: some(&request.approval),
                expires: request.expires,
                required: Some(request.required),
                roles: request.roles,
                ..notice(NoticeType::ApprovalRequested)
            }),
            (_, Body::Decision(decision, _)) => Some(Notice { rules: decision.rules.shown, ..self.request.take()? }),
            (kind::DECISION, _) => self.request.take(),
            (kind::RUN_MODE, Body::Control(mode)) if mode.to == "quarantined" && !mode.shadow => Some(Notice {
                agent: some(&mode.subject),
                rules: some(&mode.rule).into_iter().collect(),
                actor: actor.filter(|_| mode.trigger == "person"),
                trigger: some(&mode.trigger),
                ..notice(NoticeType::RunQuarantined)
            }),
            (kind::KILL_SWITCH_SET, Body::Control(switch)) if switch.engaged => {
                let name_of = |target| some(&switch.name).filter(|_| switch.target == target);
                let (agent, tool, target) = (name_of("agent"), name_of("tool"), some(&switch.target));
                Some(Notice { agent, tool, target, actor, ..notice(NoticeType::KillSwitchEngaged) })
            }
            _ => None,
        }
    }
}
