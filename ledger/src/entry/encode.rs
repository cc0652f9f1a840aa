//! Writing an entry: the fields in their sorted order, after the checks that the reader makes too.

use std::borrow::Cow;

use super::{
    ACTOR, CONTENT_TYPE, ENTRY_VERSION, EVENT_ID, Entry, EntryError, KIND, PayloadView, ROLE, RUN_ID, TRACE_ID,
    TextRule, check_payload_length,
};
use crate::hash::{Hash, hex_into};
use crate::ids::{Origin, Seq, TenantId, TenantSeq, Time};
use crate::json::field::{decimal, hex, next_key, optional, quoted_hex, text};
use crate::json::{Borrowed, JsonError, write_key, write_string};
use crate::limits::{LEAF_BYTES_MAX, PAYLOADS_PER_ENTRY_MAX};

/// What most leaves fit into, in bytes.
const USUAL_LEAF_BYTES: usize = 1536;
/// A digest's digits and the quote behind them.
const DIGEST_BYTES: usize = 65;

/// A leaf of its final length. Digests that are not known yet are filled in later, which cannot fail.
#[derive(Debug, Clone)]
pub struct DraftLeaf {
    bytes: Vec<u8>,
    prev_at: usize,
    tprev_at: usize,
}

impl DraftLeaf {
    /// Sets the first field of this name that holds a digest of zeros.
    pub fn fill(&mut self, field: &str, digest: &Hash) {
        let blank = format!("\"{field}\":\"{}\"", Hash::default());
        if let Some(at) = self.bytes.windows(blank.len()).position(|bytes| bytes == blank.as_bytes()) {
            self.set(at + blank.len() - DIGEST_BYTES, digest);
        }
    }

    /// The leaf behind these entries of the ledger and of its tenant.
    pub fn link(mut self, prev: &Hash, tprev: &Hash) -> Vec<u8> {
        self.set(self.prev_at, prev);
        self.set(self.tprev_at, tprev);
        self.bytes
    }

    fn set(&mut self, at: usize, digest: &Hash) {
        hex_into(&digest.0, self.bytes.split_at_mut(at).1);
    }
}

/// The fields around an entry's body, as in [`Entry`] but borrowed. Links and payloads come apart.
#[derive(Debug, Clone, Copy)]
#[expect(missing_docs, reason = "`Entry` explains each field")]
pub struct Envelope<'a> {
    pub origin: &'a Origin,
    pub seq: Seq,
    pub time: Time,
    pub nonce: [u8; 16],
    pub tenant: &'a TenantId,
    pub tseq: TenantSeq,
    pub kind: &'a str,
    pub event_id: &'a str,
    pub run_id: Option<&'a str>,
    pub trace_id: Option<&'a str>,
    pub actor: Option<&'a str>,
}

/// An entry's payloads, which are checked first and written later.
pub trait PayloadViews<'a>: ExactSizeIterator<Item = PayloadView<'a>> + Clone {}

impl<'a, I: ExactSizeIterator<Item = PayloadView<'a>> + Clone> PayloadViews<'a> for I {}

impl Entry {
    /// The leaf's bytes. Whatever this returns, [`Entry::parse`] reads back as the same entry.
    pub fn encode(&self) -> Result<Vec<u8>, EntryError> {
        self.body.as_map().ok_or(EntryError::BadBody)?;
        let envelope = Envelope {
            origin: &self.origin,
            seq: self.seq,
            time: self.time,
            nonce: self.nonce,
            tenant: &self.tenant,
            tseq: self.tseq,
            kind: &self.kind,
            event_id: &self.event_id,
            run_id: self.run_id.as_deref(),
            trace_id: self.trace_id.as_deref(),
            actor: self.actor.as_deref(),
        };
        let payloads = self.payloads.iter().map(|payload| PayloadView {
            commitment: payload.commitment,
            content_type: Cow::Borrowed(&payload.content_type),
            length: payload.length,
            role: Cow::Borrowed(&payload.role),
        });
        Ok(envelope.write(|out| self.body.write_nested(out, 1), payloads)?.link(&self.prev, &self.tprev))
    }
}

impl Envelope<'_> {
    /// The leaf, for links that are not known yet.
    pub fn draft<'a>(&self, body: &Borrowed<'_>, payloads: impl PayloadViews<'a>) -> Result<DraftLeaf, EntryError> {
        if !body.is_object() {
            return Err(EntryError::BadBody);
        }
        self.write(|out| body.write_nested(out, 1), payloads)
    }

    fn write<'a>(
        &self,
        body: impl FnOnce(&mut Vec<u8>) -> Result<(), JsonError>,
        payloads: impl PayloadViews<'a>,
    ) -> Result<DraftLeaf, EntryError> {
        self.check()?;
        check_payloads(payloads.clone())?;
        let mut out = Vec::with_capacity(USUAL_LEAF_BYTES);
        out.push(b'{');
        write_key("@v", &mut out);
        write_string(ENTRY_VERSION, &mut out);
        optional("actor", self.actor, &mut out);
        next_key("body", &mut out);
        body(&mut out)?;
        text("event_id", self.event_id, &mut out);
        hex("nonce", &self.nonce, &mut out);
        text("origin", self.origin.as_str(), &mut out);
        write_payloads(payloads, &mut out);
        let prev_at = blank_link("prev", &mut out);
        optional("run_id", self.run_id, &mut out);
        decimal("seq", self.seq.0, &mut out);
        text("tenant", self.tenant.as_str(), &mut out);
        next_key("time", &mut out);
        out.push(b'"');
        out.extend_from_slice(&self.time.text());
        out.push(b'"');
        let tprev_at = blank_link("tprev", &mut out);
        optional("trace_id", self.trace_id, &mut out);
        decimal("tseq", self.tseq.0, &mut out);
        text("type", self.kind, &mut out);
        out.push(b'}');
        if out.len() > LEAF_BYTES_MAX {
            return Err(EntryError::TooLong { got: out.len() });
        }
        Ok(DraftLeaf { bytes: out, prev_at, tprev_at })
    }

    fn check(&self) -> Result<(), EntryError> {
        if self.time > Time::MAX {
            return Err(EntryError::BadTime);
        }
        KIND.check(self.kind)?;
        EVENT_ID.check(self.event_id)?;
        check_optional(&RUN_ID, self.run_id)?;
        check_optional(&TRACE_ID, self.trace_id)?;
        check_optional(&ACTOR, self.actor)
    }
}

/// Writes a digest of zeros, and gives where its digits begin.
fn blank_link(key: &str, out: &mut Vec<u8>) -> usize {
    next_key(key, out);
    out.push(b'"');
    out.extend_from_slice(&[b'0'; DIGEST_BYTES - 1]);
    out.push(b'"');
    out.len() - DIGEST_BYTES
}

fn check_payloads<'a>(mut payloads: impl PayloadViews<'a>) -> Result<(), EntryError> {
    if payloads.len() > PAYLOADS_PER_ENTRY_MAX {
        return Err(EntryError::TooManyPayloads);
    }
    payloads.try_for_each(|payload| {
        CONTENT_TYPE.check(&payload.content_type)?;
        ROLE.check(&payload.role)?;
        check_payload_length(payload.length)
    })
}

fn write_payloads<'a>(payloads: impl PayloadViews<'a>, out: &mut Vec<u8>) {
    if payloads.len() == 0 {
        return;
    }
    next_key("payloads", out);
    for (i, payload) in payloads.enumerate() {
        out.extend_from_slice(if i == 0 { b"[{" } else { b",{" });
        write_key("commitment", out);
        quoted_hex(&payload.commitment.0, out);
        text("content_type", &payload.content_type, out);
        decimal("length", payload.length, out);
        text("role", &payload.role, out);
        out.push(b'}');
    }
    out.push(b']');
}

fn check_optional(rule: &TextRule, text: Option<&str>) -> Result<(), EntryError> {
    text.map_or(Ok(()), |text| rule.check(text))
}
