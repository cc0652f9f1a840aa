//! The bases of an export: the kernel state from which `assent-verify replay` starts, and the keys of that state in the archive.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use std::path::{Path, PathBuf};

use assent_ledger::base_state::directory;
use assent_ledger::ids::TreeSize;
use assent_platform::files;
use assent_sdk::{ClientError, TenantReader, v1};

use super::errors::failed;

use crate::terminal::output::{CliError, warn};

/// The newest bases whose state is exported: enough for a period of seven days.
const NEWEST_BASES: usize = 8;

/// The bases that a credential can read for one tenant.
pub struct TenantBases {
    tenant: TenantReader,
    bases: Vec<v1::Base>,
}

impl TenantBases {
    /// The list is empty for a role that may not read the state, and with a node that predates bases.
    pub async fn list(tenant: TenantReader, start: u64, with_keys: bool) -> Result<Self, CliError> {
        if !tenant.client.permissions(tenant.deadline()).await?.reads_all_payloads(&tenant.filter.tenant) {
            return Ok(TenantBases { tenant, bases: Vec::new() });
        }
        let mut bases = match tenant.client.bases(&tenant.filter.tenant, with_keys, tenant.deadline()).await {
            Err(ClientError::Refused { code, .. }) if code == "FORBIDDEN" || code.ends_with("UNIMPLEMENTED") => {
                Vec::new()
            }
            bases => bases?,
        };
        bases.retain(|base| base.size > start);
        Ok(TenantBases { tenant, bases })
    }

    fn usable(&self) -> impl DoubleEndedIterator<Item = &v1::Base> {
        self.bases.iter().filter(|base| !base.destroyed)
    }

    /// Writes the parts of a base that are not written yet. Returns false if the archive lacks one.
    async fn write(&self, out: &Path, base: &v1::Base) -> Result<bool, CliError> {
        let TenantReader { client, filter, .. } = &self.tenant;
        for part in &base.parts {
            let id: assent_ledger::hash::Hash = part.id.parse().map_err(|e| failed(out, &e))?;
            let path = out.join(directory(TreeSize(base.size))).join(id.to_string());
            if path.exists() {
                continue;
            }
            match client.base_state(&filter.tenant, base.size, &part.id, || self.tenant.deadline()).await {
                Ok(bytes) => write_private(&path, &bytes).map_err(|e| failed(&path, &e))?,
                Err(ClientError::Refused { code, .. }) if code == "NOT_FOUND" => return Ok(false),
                Err(error) => return Err(error.into()),
            }
        }
        Ok(true)
    }
}

/// The keys of all parts, by their ids.
pub fn keys(tenants: &[TenantBases]) -> BTreeMap<&[u8], &[u8]> {
    let parts = tenants.iter().flat_map(|tenant| &tenant.bases).flat_map(|base| &base.parts);
    parts.map(|part| (part.key_id.as_ref(), part.key.as_ref())).collect()
}

/// Rewrites `bases` with the newest bases and with each tenant's oldest. An unreadable base is only a warning, because a replay may not need it.
pub async fn export(out: &Path, tenants: &[TenantBases]) -> Result<(), CliError> {
    remove_parts(&out.join("bases"))?;
    let (mut sizes, mut failures) = (BTreeSet::new(), BTreeSet::new());
    for tenant in tenants {
        sizes.extend(tenant.usable().rev().take(NEWEST_BASES).map(|base| base.size));
        for base in tenant.usable() {
            if !matches!(tenant.write(out, base).await, Ok(false)) {
                sizes.insert(base.size);
                break;
            }
        }
    }
    for tenant in tenants {
        for base in tenant.usable().filter(|base| sizes.contains(&base.size)) {
            if let Err(error) = tenant.write(out, base).await {
                failures.insert(format!("note: the state of base {} was not exported: {error}", base.size));
            }
        }
    }
    failures.iter().for_each(|failure| warn(failure));
    Ok(())
}

/// Removes the parts of an earlier export, which may hold erased text, including unfinished ones, and no other files.
fn remove_parts(bases: &Path) -> Result<(), CliError> {
    let children = |path: PathBuf| fs::read_dir(path).into_iter().flatten().flatten().map(|entry| entry.path());
    for path in children(bases.to_owned()).flat_map(children) {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        if files::intended_name(&name).unwrap_or(&name).parse::<assent_ledger::hash::Hash>().is_ok() {
            fs::remove_file(&path).map_err(|e| failed(&path, &e))?;
        }
    }
    Ok(())
}

fn write_private(path: &Path, bytes: &[u8]) -> std::io::Result<()> {
    path.parent().map_or(Ok(()), fs::create_dir_all)?;
    files::create(path, bytes, files::PRIVATE)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finished_and_interrupted_parts_are_removed_and_nothing_else() {
        let out = tempfile::tempdir().unwrap();
        let base = out.path().join(directory(TreeSize(1)));
        write_private(&base.join("a".repeat(64)), b"text").unwrap();
        for name in ["b".repeat(64), "notes".to_owned()] {
            std::mem::forget(files::AtomicFile::new(&base.join(name), files::PRIVATE).unwrap());
        }
        remove_parts(&out.path().join("bases")).unwrap();
        let left: Vec<_> = fs::read_dir(base).unwrap().map(|entry| entry.unwrap().file_name()).collect();
        assert!(matches!(&left[..], [name] if name.to_string_lossy().starts_with("notes.")), "{left:?}");
    }
}
