//! The entries that have their own inclusion proof: the chain's last entry, and entries outside the chain.

use assent_ledger::evidence::ENTRIES;
use assent_ledger::hash::leaf_hash;

use super::chain::Chain;
use crate::error::EvidenceError;
use crate::record::{Record, kind};

/// Proven entries outside the chain. The maker chose them, so others of their kind may exist.
#[derive(Default)]
pub struct Supporting<'a> {
    /// A retention setting from before the chain.
    pub retention: Option<&'a Record>,
    /// Uploads to the archive.
    pub anchors: Vec<&'a Record>,
    /// Restores of the ledger from a backup.
    pub restores: Vec<&'a Record>,
}

impl<'a> Supporting<'a> {
    /// Classifies the proven entries, after checking that one of them is the chain's last.
    pub fn new(tenant: &str, chain: &Chain, records: &'a [Record]) -> Result<Self, EvidenceError> {
        let (first, last) = chain.first.zip(chain.last).ok_or(EvidenceError::Empty("tenant"))?;
        let path = format!("{ENTRIES}/{}.tlog-proof", last.seq);
        let head = records.iter().find(|record| record.seq == last.seq);
        let head = head.ok_or_else(|| EvidenceError::Missing(format!("{path}, the proof of the last entry,")))?;
        if leaf_hash(&head.leaf) != last.hash {
            return Err(EvidenceError::file(&path, "it proves a different entry than the chain's last"));
        }
        let mut supporting = Supporting::default();
        for record in records.iter().filter(|record| record.seq != last.seq) {
            let is_earlier_setting = record.tenant == tenant && record.seq < first.seq;
            let is_later_system_entry = record.tenant == "-" && record.seq > first.seq;
            match record.kind.as_str() {
                kind::RETENTION if is_earlier_setting && supporting.retention.is_none() => {
                    supporting.retention = Some(record);
                }
                kind::ANCHORED if is_later_system_entry => supporting.anchors.push(record),
                kind::RESTORED if is_later_system_entry => supporting.restores.push(record),
                _ => return Err(EvidenceError::OutOfScope { seq: record.seq, scope: "period" }),
            }
        }
        Ok(supporting)
    }
}
