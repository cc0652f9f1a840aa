//! A call's arguments and result, as far as the credential may read them.

use std::borrow::Cow;
use std::collections::BTreeMap;

use assent_calls::{CallRecord, PayloadRef};
use assent_ledger::hash::Hash;
use assent_sdk::{ClientError, Permissions, VerifiedPayload, v1};
use futures::{StreamExt, TryStreamExt};
use serde_json::Value;
use serde_json::value::RawValue;

use super::history::{History, parse};
use super::limits::PAYLOAD_REQUESTS_MAX;
use crate::terminal::output::CliError;

/// The role of the arguments that a rule or an approver substituted.
pub const REPLACEMENT: &str = "replacement";

/// The content of a payload.
pub enum Content {
    /// The call has no payload of the role.
    Absent,
    /// It was erased, or the credential may not read it.
    Unreadable,
    /// Its bytes.
    Bytes(Vec<u8>),
}

impl Content {
    /// The content as one line of JSON: the recorded value with all its digits, a string if it is not JSON, or null.
    pub fn to_json(&self) -> String {
        let Content::Bytes(_) = self else { return Value::Null.to_string() };
        let text = self.text();
        match serde_json::from_str::<Value>(&text) {
            // In JSON these characters occur only between tokens.
            Ok(_) => text.trim().replace(['\n', '\r', '\t'], " "),
            Err(_) => Value::from(text).to_string(),
        }
    }

    /// The same as [`Self::text`], but only if the content was read.
    pub fn recorded_text(&self) -> Option<Cow<'_, str>> {
        matches!(self, Content::Bytes(_)).then(|| self.text())
    }

    /// The content for people, exactly as it was recorded, with U+FFFD for bytes that are not UTF-8.
    pub fn text(&self) -> Cow<'_, str> {
        match self {
            Content::Absent => "".into(),
            Content::Unreadable => "(erased, or not readable with this credential)".into(),
            Content::Bytes(bytes) => String::from_utf8_lossy(bytes),
        }
    }
}

/// A JSON object with contents as further members. They are not parsed into values, which would round long numbers. `texts` are
/// always strings or null.
pub fn with_contents(
    object: &Value,
    contents: &[(&str, &Content)],
    texts: &[(&str, &Content)],
) -> Result<String, CliError> {
    let build = || {
        let mut members: BTreeMap<String, Box<RawValue>> = serde_json::from_str(&object.to_string())?;
        for (name, content) in contents {
            members.insert((*name).to_owned(), RawValue::from_string(content.to_json())?);
        }
        for (name, content) in texts {
            members.insert((*name).to_owned(), serde_json::value::to_raw_value(&content.recorded_text())?);
        }
        serde_json::to_string(&members)
    };
    build().map_err(|error| CliError::Failed(format!("cannot write a call as JSON: {error}")))
}

impl History<'_> {
    /// The call's newest payload of a role.
    pub(super) async fn content(&self, call: &CallRecord, role: &str) -> Result<Content, CliError> {
        self.read(call, call.payload(role)).await
    }

    /// One payload of each call, in order.
    pub(super) async fn of_each(
        &self,
        calls: &[CallRecord],
        payload: impl Fn(&CallRecord) -> Option<&PayloadRef>,
    ) -> Result<Vec<Content>, CliError> {
        self.contents(calls.iter().map(|call| (call, payload(call))).collect()).await
    }

    pub(super) async fn contents(
        &self,
        wanted: Vec<(&CallRecord, Option<&PayloadRef>)>,
    ) -> Result<Vec<Content>, CliError> {
        // Batches are for admins and auditors; an agent reads its own payloads one by one.
        if wanted.iter().filter(|(_, payload)| payload.is_some()).count() > PAYLOAD_REQUESTS_MAX
            && let permissions = self.permissions().await?
            && wanted.iter().all(|(call, _)| permissions.reads_all_payloads(&call.tenant))
        {
            match self.read_batches(&wanted).await {
                Err(CliError::Client(ClientError::Refused { .. })) => {}
                result => return result,
            }
        }
        let reads = futures::stream::iter(wanted).map(|(call, payload)| self.read(call, payload));
        reads.buffered(PAYLOAD_REQUESTS_MAX).try_collect().await
    }

    pub(super) async fn read(&self, call: &CallRecord, payload: Option<&PayloadRef>) -> Result<Content, CliError> {
        let Some(payload) = payload else { return Ok(Content::Absent) };
        let permissions = self.permissions().await?;
        if permissions.has_role("approver") && call.votes().any(|vote| vote.counted) {
            return self.read_as_voter(call, payload).await;
        }
        let is_author = call.votes().any(|vote| vote.seq == payload.seq && permissions.is_subject(&vote.approver));
        if !is_author && !permissions.has_role("agent") && !permissions.reads_all_payloads(&call.tenant) {
            return Ok(Content::Unreadable);
        }
        let found =
            self.client.reader(&call.tenant, self.context.deadline()).payload(payload.seq, &payload.commitment).await?;
        Ok(found.map_or(Content::Unreadable, |found| Content::Bytes(found.content)))
    }

    async fn permissions(&self) -> Result<&Permissions, ClientError> {
        self.permissions.get_or_try_init(|| self.client.permissions(self.context.deadline())).await
    }

    /// Tries the caller's own vote, then one of each voter, because the node knows which subjects are linked to the caller.
    async fn read_as_voter(&self, call: &CallRecord, payload: &PayloadRef) -> Result<Content, CliError> {
        let Some(payload) = self.voted_version(call, payload).await? else { return Ok(Content::Unreadable) };
        let permissions = self.permissions().await?;
        let votes: BTreeMap<&str, u64> =
            call.votes().filter(|vote| vote.counted).map(|vote| (vote.approver.as_str(), vote.seq)).collect();
        let own = votes.iter().filter(|(voter, _)| permissions.is_subject(voter));
        for &vote_seq in own.chain(&votes).map(|(_, seq)| seq) {
            let (tenant, commitment) = (call.tenant.clone(), payload.commitment.0.to_vec().into());
            let request = v1::PayloadRequest { tenant, seq: payload.seq, commitment, vote_seq, ..Default::default() };
            match self.client.payload(request, self.context.deadline()).await {
                Ok(found) => return Ok(Content::Bytes(VerifiedPayload::new(&payload.commitment, &found)?.content)),
                Err(ClientError::Refused { .. }) => {}
                Err(error) => return Err(error.into()),
            }
        }
        Ok(Content::Unreadable)
    }

    /// The version of a payload that approvers saw. The decision that starts a call has its own copies of the arguments, which a vote
    /// does not open.
    async fn voted_version(&self, call: &CallRecord, payload: &PayloadRef) -> Result<Option<PayloadRef>, CliError> {
        match payload.role.as_str() {
            REPLACEMENT => {
                let cast = call.votes().filter(|vote| vote.counted).flat_map(|vote| &vote.payloads);
                Ok(cast.filter(|known| known.role == "modified").max_by_key(|known| known.seq).cloned())
            }
            "input" if payload.seq != call.id => {
                let first = self.entries().starting_at(call.id).first().await?;
                let Some(first) = first.filter(|first| first.seq == call.id) else { return Ok(None) };
                let payloads = PayloadRef::of(&parse(&first)?);
                Ok(payloads.into_iter().find(|known| known.role == payload.role))
            }
            _ => Ok(Some(payload.clone())),
        }
    }

    async fn read_batches(&self, wanted: &[(&CallRecord, Option<&PayloadRef>)]) -> Result<Vec<Content>, CliError> {
        let (mut by_tenant, mut read) = (BTreeMap::<&str, Vec<Hash>>::new(), BTreeMap::new());
        for (call, payload) in wanted {
            by_tenant.entry(&call.tenant).or_default().extend(payload.map(|payload| payload.commitment));
        }
        for (tenant, commitments) in by_tenant {
            let contents = self.client.verified_payloads(tenant, &commitments, self.context.deadline()).await?;
            read.extend(commitments.into_iter().zip(contents).filter_map(|(hash, found)| Some((hash, found?.content))));
        }
        let contents = wanted.iter().map(|(_, payload)| match payload {
            Some(payload) => read.remove(&payload.commitment).map_or(Content::Unreadable, Content::Bytes),
            None => Content::Absent,
        });
        Ok(contents.collect())
    }
}
