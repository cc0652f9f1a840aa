//! Reading bases, and comparing them with the history before them.

use std::collections::{BTreeMap, BTreeSet};

use assent_ledger::archive::Base;
use assent_ledger::endorse::{EndorsedKey, Keyring};
use assent_ledger::hash::Hash;
use assent_ledger::ids::{Origin, TreeSize};
use assent_ledger::limits::BASE_BYTES_MAX;
use assent_ledger::map::TenantMapLeaf;
use assent_ledger::tree::Frontier;

use crate::VerifyError;
use crate::content::Content;
use crate::expiry::class_end;
use crate::finding::{Finding, Kind};
use crate::layout::{LedgerDir, SpanDir, is_file, read_capped};
use crate::walk::Walker;

/// The checkpoint sizes of the bases that exist.
pub(crate) fn list(ledger: &LedgerDir) -> BTreeSet<TreeSize> {
    let entries = ledger.entries(Base::FOLDER, Base::size_of).into_iter().flatten();
    let sizes = entries.filter_map(|entry| Base::size_of(entry.file_name().to_str()?));
    sizes.filter(|size| is_file(&ledger.at(*size).dir.join(Base::path(*size)))).collect()
}

/// A listed base, or why it is malformed.
pub(crate) fn read(ledger: &LedgerDir, size: TreeSize) -> Result<Result<Base, String>, VerifyError> {
    let path = ledger.at(size).dir.join(Base::path(size));
    Ok(match read_capped(&path, BASE_BYTES_MAX).map_err(|source| VerifyError::Io { path, source })? {
        Some(bytes) => String::from_utf8_lossy(&bytes).parse::<Base>().map_err(|error| error.to_string()),
        None => Err(format!("the base exceeds the limit of {BASE_BYTES_MAX} bytes")),
    })
}

/// The origin that the newest readable base states.
pub(crate) fn origin(ledger: &LedgerDir) -> Option<Origin> {
    list(ledger).into_iter().rev().find_map(|size| Some(read(ledger, size).ok()?.ok()?.genesis.origin))
}

/// Whether `later` has the same genesis and every key of `known`, and undoes no retirement.
pub(crate) fn extends_keys(known: &Keyring, later: &Keyring) -> bool {
    let continues = |old: &EndorsedKey, new: &EndorsedKey| {
        *new == EndorsedKey { to_size: new.to_size, ..old.clone() }
            && old.to_size.is_none_or(|end| new.to_size.is_some_and(|to| to <= end))
    };
    let mut keys = later.keys();
    known.origin() == later.origin()
        && known.created().is_none_or(|created| later.created() == Some(created))
        && known.keys().all(|old| keys.next().is_some_and(|new| continues(old, new)))
}

/// Whether two trees agree on the perfect subtrees that both frontiers contain.
fn share_subtrees(one: &Frontier, other: &Frontier) -> bool {
    let ((size, roots), (other_size, other_roots)) = (one.to_parts(), other.to_parts());
    let differing_bits = u64::BITS - (size.0 ^ other_size.0).leading_zeros();
    let shared = size.0.checked_shr(differing_bits).unwrap_or(0).count_ones() as usize;
    roots.get(..shared) == other_roots.get(..shared)
}

impl Walker<'_> {
    pub(crate) fn base_finding(&self, span: &SpanDir, kind: Kind, detail: impl Into<String>) -> Finding {
        Finding::new(kind, span.start(), detail).at(format!(
            "{}/{}",
            self.ledger.at(span.name.end).prefix,
            Base::path(span.name.end)
        ))
    }

    /// The ends of all chains that the verified spans show.
    fn known_heads(&self) -> BTreeMap<Hash, TenantMapLeaf> {
        let read = self.state.tenants.iter();
        let read = read.map(|(id, tenant)| TenantMapLeaf { id: *id, count: tenant.head.count, last: tenant.head.last });
        self.folded.leaves().chain(read).map(|leaf| (leaf.id, leaf)).collect()
    }

    /// The hash of each tenant's last entry. In layout 1, a view does not show them all.
    pub(crate) fn last_entries(&self) -> Option<BTreeSet<Hash>> {
        (!self.folded.is_empty()).then(|| self.known_heads().into_values().map(|head| head.last).collect())
    }

    /// Whether a later base can belong to the verified history, as far as that shows without the entries between them.
    pub(crate) fn can_lead_to(&self, base: &Base) -> bool {
        let grew = |old: &TenantMapLeaf| base.tenant(&old.id).is_some_and(|new| new == old || new.count > old.count);
        share_subtrees(&self.state.frontier, &base.frontier) && self.known_heads().values().all(grew)
    }

    /// Compares a span's base, if it has one, with the verified history. Call it before the span changes any state.
    pub(crate) fn compare_base(&mut self, span: &SpanDir) -> Result<Option<Finding>, VerifyError> {
        let earlier_keys = self.keyring_before_next.take();
        if !self.bases.contains(&span.name.end) {
            return Ok(None);
        }
        let base = match read(self.ledger, span.name.end)? {
            Ok(base) => base,
            Err(reason) => return Ok(Some(self.base_finding(span, Kind::BaseMismatch, reason))),
        };
        let heads = self.known_heads();
        // In layout 1, a tenant's view does not show the other tenants.
        let knows_all = self.options.tenant.is_none() || !self.folded.is_empty();
        let part = if base.frontier != self.state.frontier || base.last != self.state.head.last {
            "tree"
        } else if heads.values().any(|head| base.tenant(&head.id) != Some(head))
            || (knows_all && heads.len() != base.tenants.len())
        {
            "tenant map"
        } else if base.keyring(self.options.root_key).as_ref() != Ok(earlier_keys.as_ref().unwrap_or(&self.keyring)) {
            "list of keys"
        } else {
            return Ok(None);
        };
        let detail = format!("the base's {part} does not match the entries before its span");
        Ok(Some(self.base_finding(span, Kind::BaseMismatch, detail)))
    }

    /// Notes the first marked span that lacks its base early. Nothing is lost until the spans before it are deleted.
    pub(crate) fn note_missing_base(&mut self, span: &SpanDir, content: &Content) {
        if content.marker.is_none() || span.start() == 0 || self.bases.contains(&span.name.end) {
            return;
        }
        let days = span.packs.map().and_then(|map| map.tenant(&self.system)?.parts).map_or(0, |parts| parts.days);
        let is_first = self.notices.iter().all(|notice| notice.kind != Kind::BaseMissing);
        if is_first && !self.retention.horizon.has_passed(class_end(content.last_time, days)) {
            let detail = "this is the first marked span whose base is missing";
            self.notices.push(self.base_finding(span, Kind::BaseMissing, detail));
        }
    }
}
