//! The seal leaf against what the archive shows, the tenant map, and the tenants' paths in it.

use assent_ledger::archive::{Layout, MapPathFile, SpanObject};
use assent_ledger::chain::TenantHead;
use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, TreeSize};
use assent_ledger::manifest::Manifest;
use assent_ledger::map::{TenantMap, TenantMapLeaf};

use crate::content::{Content, State};
use crate::finding::{Finding, Kind};
use crate::layout::{SpanDir, read_capped};
use crate::terminal::counted;

/// Longest map path file, in bytes: six lines and at most 64 hashes.
const MAP_BYTES_MAX: usize = 8192;

/// Reads a tenant's map path file; `None` when it is missing or malformed.
pub(crate) fn read_map(span: &SpanDir, id: &Hash) -> Option<MapPathFile> {
    let bytes = read_capped(&span.path(&SpanObject::TenantMap(*id)), MAP_BYTES_MAX).ok()??;
    MapPathFile::parse(&bytes).ok()
}

/// Checks the fields of the seal. `root` is that of the tree before the seal leaf.
pub fn check(
    span: &SpanDir,
    content: &Content,
    state: &State,
    system: &Hash,
    root: &Hash,
    manifest: &Manifest,
    partial: bool,
) -> Option<Finding> {
    let seq = span.end() - 1;
    let path = span.shown(&SpanObject::TenantBundle(*system));
    let wrong = |kind, detail: String| Some(Finding::new(kind, seq, detail).at(path.clone()));
    let Some(seal) = &content.seal else {
        return wrong(Kind::SealMismatch, "the span does not end in a seal".to_owned());
    };
    if seal.size != TreeSize(seq) || seal.span_start != Seq(span.start()) {
        let detail = format!("the seal describes the span from {} to {}", seal.span_start, seal.size);
        return wrong(Kind::SealMismatch, detail);
    }
    // A span of version 1 lies in the second layout when the first has no room for its tenants.
    if Layout::of_kernel(seal.kernel_version) > span.layout {
        let (version, folder) = (seal.kernel_version, Layout::Packed.folder());
        let detail = format!("the seal states kernel version {version}, whose spans are stored under {folder}");
        return wrong(Kind::SealMismatch, detail);
    }
    if seal.root != *root {
        return wrong(Kind::SealMismatch, "the seal's root does not match the entries before it".to_owned());
    }
    if seal.reason != manifest.reason {
        let detail = format!("the seal's reason is {}, but the manifest's is {}", seal.reason, manifest.reason);
        return wrong(Kind::SealMismatch, detail);
    }
    let from_entries = !partial && span.layout == Layout::PerTenant;
    if from_entries && tenant_map(content, state, system) != Some(seal.tenant_map_root) {
        return wrong(Kind::TenantMapMismatch, "the tenants' entries do not match the sealed tenant map".to_owned());
    }
    None
}

/// The tenant map as of just before the seal leaf.
fn tenant_map(content: &Content, state: &State, system: &Hash) -> Option<Hash> {
    let mut map = TenantMap::new();
    let before = |id: &Hash| if id == system { content.system_before_seal } else { None };
    for (id, tenant) in &state.tenants {
        if !content.heads.contains_key(id) {
            map.insert(TenantMapLeaf { id: *id, count: tenant.head.count, last: tenant.head.last }).ok()?;
        }
    }
    for (id, tenant) in &content.heads {
        let head = before(id).unwrap_or(tenant.head);
        if head.count > 0 {
            map.insert(TenantMapLeaf { id: *id, count: head.count, last: head.last }).ok()?;
        }
    }
    Some(map.root())
}

/// Checks one tenant's path file against the sealed map root and against the entries that are there.
pub fn check_map(span: &SpanDir, content: &Content, state: &State, system: &Hash, id: &Hash) -> Option<Finding> {
    let seq = span.end() - 1;
    let path = span.shown(&SpanObject::TenantMap(*id));
    let finding = |kind, seq, detail: String| Some(Finding::new(kind, seq, detail).at(path.clone()).of(*id));
    let seal = content.seal.as_ref()?;
    let Some(file) = read_map(span, id) else {
        return finding(Kind::ObjectAltered, span.start(), "the tenant map path is malformed".to_owned());
    };
    if let Err(error) = file.verify(id, &seal.tenant_map_root) {
        return finding(Kind::TenantMapMismatch, seq, error.to_string());
    }
    against_entries(span, content, state, system, id, Some(TenantHead { count: file.count, last: file.last }))
}

/// Folds a packed span's map into what the maps before it made, checks the root, and the lines of those who concern us against the entries.
pub fn fold(
    span: &SpanDir,
    content: &Content,
    state: &State,
    system: &Hash,
    folded: &mut TenantMap,
    concerned: impl Fn(&Hash) -> bool,
) -> Option<Finding> {
    let path = span.shown(&SpanObject::Map);
    let (map, seal) = (span.packs.map()?, content.seal.as_ref()?);
    let names_all = folded.is_empty() && span.start() > 0;
    if let Some(line) = map.tenants().iter().find(|line| line.parts.is_none() && !names_all) {
        let detail = "the span's map lists a tenant that has no entry in the span";
        return Some(Finding::new(Kind::ObjectAltered, span.start(), detail).at(path).of(line.id));
    }
    map.fold_into(folded);
    if folded.root() != seal.tenant_map_root {
        let detail = "the spans' maps do not match the sealed tenant map";
        return Some(Finding::new(Kind::TenantMapMismatch, span.end() - 1, detail).at(path));
    }
    // Behind a span of version 1, which mostly tells each tenant's place with the tenant, a map names them all.
    if Layout::of_kernel(seal.kernel_version) == Layout::PerTenant {
        *folded = TenantMap::new();
    }
    let mut lines = map.tenants().iter().filter(|line| concerned(&line.id));
    lines.find_map(|line| against_entries(span, content, state, system, &line.id, line.head))
}

/// What is sealed of a tenant against its entries that are there; `None` is a tenant without an entry before the seal's leaf.
fn against_entries(
    span: &SpanDir,
    content: &Content,
    state: &State,
    system: &Hash,
    id: &Hash,
    stated: Option<TenantHead>,
) -> Option<Finding> {
    let head = content.heads.get(id).or_else(|| state.tenants.get(id)).map(|t| t.head);
    let head = if id == system { content.system_before_seal } else { head };
    let head = head.filter(|head| head.count > 0);
    if stated == head {
        return None;
    }
    let (sealed, count) = (stated.map_or(0, |h| h.count), head.map_or(0, |h| h.count));
    if let Some(stated) = stated.filter(|_| sealed > count) {
        let exact = content.leaves.iter().position(|l| *l == stated.last).filter(|_| sealed == count + 1);
        let first = exact.map_or(span.start(), |i| span.start().saturating_add(i as u64));
        let detail = format!(
            "the sealed tenant map counts {} of the tenant, but the archive has {count}",
            counted(sealed, "entry")
        );
        let there = span.has(&SpanObject::TenantBundle(*id));
        let kind = if there { Kind::TenantEntryWithheld } else { Kind::TenantBundleWithheld };
        let found = Finding::new(kind, first, detail).at(span.shown(&SpanObject::TenantBundle(*id))).of(*id);
        return Some(if exact.is_some() { found } else { found.until(span.end()) });
    }
    let map = if span.layout == Layout::Packed { SpanObject::Map } else { SpanObject::TenantMap(*id) };
    let detail = format!("the sealed tenant map counts {}, but the archive has {count}", counted(sealed, "entry"));
    Some(Finding::new(Kind::TenantMapMismatch, span.end() - 1, detail).at(span.shown(&map)).of(*id))
}
