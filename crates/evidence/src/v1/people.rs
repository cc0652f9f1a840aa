//! The additions of `evidence/4` about who votes: display names, automated reviewers, void votes, and changes to people and owners.

use std::collections::BTreeMap;

use assent_calls::Validity;

use super::html::{Facts, entry_link, time, value, values};
use super::payloads::{Payloads, Presence};
use crate::names::VoterNames;
use crate::record::{Record, kind};

/// The voters of a page, in HTML.
pub struct Voters {
    /// The name and its source, by the position of the vote. Erased and withheld names are absent.
    names: BTreeMap<u64, (String, String)>,
}

impl Voters {
    pub fn new(names: &VoterNames<'_>, timeline: &[&Record], payloads: &Payloads<'_>) -> Voters {
        let name = |vote: &&Record| {
            let named = names.of(vote)?;
            let payload = named.payloads.iter().find(|payload| payload.role == "name")?;
            let Presence::Included(bytes) = payloads.presence(&payload.commitment) else { return None };
            let subject = Some(named.text("subject")).filter(|subject| *subject != vote.text("approver"));
            let linked = subject.map(|subject| format!(" for {}, which was linked to the voter", value(subject)));
            let source = format!(
                "Recorded at {} (entry {}){}. A name is a label; only the subject identifies the voter",
                time(named.time),
                named.seq,
                linked.unwrap_or_default()
            );
            Some((vote.seq, (value(str::from_utf8(bytes).ok()?), source)))
        };
        Voters { names: timeline.iter().filter_map(name).collect() }
    }

    /// The subject of a sentence about a vote.
    pub fn label(&self, vote: &Record) -> String {
        let title = if vote.is_automated() { "The automated reviewer " } else { "" };
        let name = self.names.get(&vote.seq).map(|(name, _)| format!(" ({name})")).unwrap_or_default();
        format!("{title}{}{name}", value(vote.text("approver")))
    }

    pub fn add_facts(&self, vote: &Record, facts: &mut Facts) {
        if vote.is_automated() {
            facts.add("Automated", "A program cast this vote. It never counts as a person&#39;s approval");
        }
        if let Some((_, source)) = self.names.get(&vote.seq) {
            facts.add("Voter&#39;s name", source);
        }
    }
}

/// The addition to the sentence about a vote that stopped counting, or may have, by an entry.
pub fn discard(&(validity, seq): &(Validity, u64)) -> String {
    let entry = entry_link(seq);
    if validity == Validity::Void {
        format!(" <strong>This vote was void by {entry}.</strong>")
    } else {
        format!(" <strong>This vote may be void:</strong> in {entry}, the ledger did not count all earlier approvals.")
    }
}

/// The sentence about a change to a person or an owner, a request that needs an automated reviewer, or a grant that lost votes.
pub fn sentence(record: &Record) -> Option<String> {
    let field = |name: &str| value(record.text(name));
    Some(match record.kind.as_str() {
        kind::APPROVAL_REQUESTED if record.reviewers().next().is_some() => {
            let people = match record.number("required") {
                0 => "no person".to_owned(),
                1 => "one person".to_owned(),
                required => format!("{required} people"),
            };
            let (tool, subject, reviewers) = (field("tool"), field("subject"), values(record.reviewers()));
            format!(
                "The use of {tool} by {subject} required automated review by {reviewers}, and approval by {people}."
            )
        }
        kind::APPROVAL_VOID if record.text("reason") == "votes" => {
            format!("Approval {} became void, because the votes that still counted did not suffice.", field("approval"))
        }
        kind::PERSON_LINKED => format!("{} and {} were linked as one person.", field("subject"), field("other")),
        kind::PERSON_UNLINKED => format!("{} was unlinked from its person&#39;s other subjects.", field("subject")),
        kind::PERSON_ROLES_ENDED => format!("{} lost a role at the issuer {}.", field("subject"), field("issuer")),
        kind::PERSON_NAMED => format!("A display name was recorded for {}.", field("subject")),
        kind::PRINCIPAL_OWNER_SET if record.text("owner").is_empty() => {
            format!("The owner of {} was removed.", field("subject"))
        }
        kind::PRINCIPAL_OWNER_SET => format!("{} became the owner of {}.", field("owner"), field("subject")),
        kind::PRINCIPAL_DISABLED => format!("The person or agent {} was disabled.", field("subject")),
        kind::PRINCIPAL_ENABLED => format!("The person or agent {} was enabled.", field("subject")),
        _ => return None,
    })
}
