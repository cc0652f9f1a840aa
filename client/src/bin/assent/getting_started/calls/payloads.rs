//! A call's arguments and result, as far as the credential may read them.

use std::borrow::Cow;
use std::collections::BTreeMap;

use assent_calls::{CallRecord, PayloadRef};
use assent_ledger::hash::Hash;
use assent_sdk::ClientError;
use futures::{StreamExt, TryStreamExt};
use serde_json::Value;
use serde_json::value::RawValue;

use super::history::History;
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
        if wanted.iter().filter(|(_, payload)| payload.is_some()).count() > PAYLOAD_REQUESTS_MAX {
            match self.read_batches(&wanted).await {
                // Batches are for admins and auditors; an agent reads its own payloads one by one.
                Err(CliError::Client(ClientError::Refused { .. })) => {}
                result => return result,
            }
        }
        let reads = futures::stream::iter(wanted).map(|(call, payload)| self.read(call, payload));
        reads.buffered(PAYLOAD_REQUESTS_MAX).try_collect().await
    }

    pub(super) async fn read(&self, call: &CallRecord, payload: Option<&PayloadRef>) -> Result<Content, CliError> {
        let Some(payload) = payload else { return Ok(Content::Absent) };
        let found =
            self.client.reader(&call.tenant, self.context.deadline()).payload(payload.seq, &payload.commitment).await?;
        Ok(found.map_or(Content::Unreadable, |found| Content::Bytes(found.content)))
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
