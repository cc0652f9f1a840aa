//! Writing an entry: the fields in their sorted order, after the checks that the reader makes too.

use super::{
    ACTOR, CONTENT_TYPE, ENTRY_VERSION, EVENT_ID, Entry, EntryError, KIND, PayloadCommitment, ROLE, RUN_ID, TRACE_ID,
    TextRule, check_payload_length,
};
use crate::hash::{Hash, hex_into};
use crate::ids::Time;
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

impl Entry {
    /// The leaf's bytes. Whatever this returns, [`Entry::parse`] reads back as the same entry.
    pub fn encode(&self) -> Result<Vec<u8>, EntryError> {
        self.body.as_map().ok_or(EntryError::BadBody)?;
        Ok(self.write(|out| self.body.write_nested(out, 1))?.bytes)
    }
}

impl Entry<Borrowed<'_>> {
    /// The leaf, for links that are not known yet.
    pub fn draft(&self) -> Result<DraftLeaf, EntryError> {
        if !self.body.is_object() {
            return Err(EntryError::BadBody);
        }
        self.write(|out| self.body.write_nested(out, 1))
    }
}

impl<B> Entry<B> {
    fn write(&self, body: impl FnOnce(&mut Vec<u8>) -> Result<(), JsonError>) -> Result<DraftLeaf, EntryError> {
        self.check()?;
        let mut out = Vec::with_capacity(USUAL_LEAF_BYTES);
        out.push(b'{');
        write_key("@v", &mut out);
        write_string(ENTRY_VERSION, &mut out);
        optional("actor", self.actor.as_deref(), &mut out);
        next_key("body", &mut out);
        body(&mut out)?;
        text("event_id", &self.event_id, &mut out);
        hex("nonce", &self.nonce, &mut out);
        text("origin", self.origin.as_str(), &mut out);
        self.write_payloads(&mut out);
        hex("prev", &self.prev.0, &mut out);
        let prev_at = out.len() - DIGEST_BYTES;
        optional("run_id", self.run_id.as_deref(), &mut out);
        decimal("seq", self.seq.0, &mut out);
        text("tenant", self.tenant.as_str(), &mut out);
        text("time", &self.time.to_string(), &mut out);
        hex("tprev", &self.tprev.0, &mut out);
        let tprev_at = out.len() - DIGEST_BYTES;
        optional("trace_id", self.trace_id.as_deref(), &mut out);
        decimal("tseq", self.tseq.0, &mut out);
        text("type", &self.kind, &mut out);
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
        KIND.check(&self.kind)?;
        EVENT_ID.check(&self.event_id)?;
        check_optional(&RUN_ID, self.run_id.as_deref())?;
        check_optional(&TRACE_ID, self.trace_id.as_deref())?;
        check_optional(&ACTOR, self.actor.as_deref())?;
        if self.payloads.len() > PAYLOADS_PER_ENTRY_MAX {
            return Err(EntryError::TooManyPayloads);
        }
        for payload in &self.payloads {
            CONTENT_TYPE.check(&payload.content_type)?;
            ROLE.check(&payload.role)?;
            check_payload_length(payload.length)?;
        }
        Ok(())
    }

    fn write_payloads(&self, out: &mut Vec<u8>) {
        for (i, payload) in self.payloads.iter().enumerate() {
            if i == 0 {
                next_key("payloads", out);
                out.push(b'[');
            } else {
                out.push(b',');
            }
            payload.write(out);
        }
        if !self.payloads.is_empty() {
            out.push(b']');
        }
    }
}

impl PayloadCommitment {
    fn write(&self, out: &mut Vec<u8>) {
        out.push(b'{');
        write_key("commitment", out);
        quoted_hex(&self.commitment.0, out);
        text("content_type", &self.content_type, out);
        decimal("length", self.length, out);
        text("role", &self.role, out);
        out.push(b'}');
    }
}

fn check_optional(rule: &TextRule, text: Option<&str>) -> Result<(), EntryError> {
    text.map_or(Ok(()), |text| rule.check(text))
}
