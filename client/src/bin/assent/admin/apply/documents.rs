//! Reads and checks the files, without a ledger.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};

use assent_bundles::text::{decode, paste_hint};
use assent_ledger::ids::TenantId;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer};
use serde_json::Value;

use super::tenants::Tenant;
use crate::terminal::output::CliError;

const FILE_BYTES_MAX: u64 = 4 << 20;
/// YAML nodes in a file; more than a file of principals within [`FILE_BYTES_MAX`] has.
const NODES_MAX: usize = 1_000_000;
const EXTENSIONS: [&str; 3] = ["yaml", "yml", "json"];

/// One YAML document.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Document<T> {
    /// The only ledger to which the file applies. A blank value must not count as absent.
    #[serde(default, deserialize_with = "present")]
    origin: Option<String>,
    tenants: BTreeMap<String, Option<T>>,
}

fn present<'de, D: Deserializer<'de>>(value: D) -> Result<Option<String>, D::Error> {
    Ok(Some(Option::deserialize(value)?.unwrap_or_default()))
}

/// The content of all files.
pub struct Declaration {
    pub tenants: BTreeMap<String, Tenant>,
    /// The origins that files require, each with one such file.
    pub origins: BTreeMap<String, PathBuf>,
}

/// Reads these files and directories. `is_complete`: every tenant that they omit will be disabled.
pub fn read(paths: &[PathBuf], is_complete: bool) -> Result<Declaration, CliError> {
    let (mut tenants, mut origins) = (BTreeMap::new(), BTreeMap::new());
    let mut sources: BTreeMap<String, PathBuf> = BTreeMap::new();
    for path in paths {
        for file in files_of(path)? {
            let invalid = |cause: String| CliError::Usage(format!("{}: {cause}", file.display()));
            let documents = parse(&file).map_err(invalid)?;
            if is_complete && documents.iter().all(|document| document.tenants.is_empty()) {
                return Err(invalid("the file declares no tenant; if that is intended, delete it".to_owned()));
            }
            origins.extend(documents.iter().filter_map(|document| Some((document.origin.clone()?, file.clone()))));
            for (name, tenant) in documents.into_iter().flat_map(|document| document.tenants) {
                check_name(&name).map_err(invalid)?;
                if let Some(first) = sources.insert(name.clone(), file.clone()) {
                    return Err(invalid(format!("tenant {name} is also declared in {}", first.display())));
                }
                let mut tenant = tenant.unwrap_or_default();
                let directory = file.parent().unwrap_or(Path::new("."));
                tenant.resolve(directory).map_err(|cause| invalid(format!("tenant {name}: {cause}")))?;
                tenants.insert(name, tenant);
            }
        }
    }
    // With --prune, a wrong path or an empty checkout must not read as "remove everything".
    if tenants.is_empty() {
        return Err(CliError::Usage("the files declare no tenant".to_owned()));
    }
    super::credentials::check_token_files(tenants.values().flat_map(Tenant::credentials)).map_err(CliError::Usage)?;
    Ok(Declaration { tenants, origins })
}

fn check_name(name: &str) -> Result<(), String> {
    match TenantId::new(name) {
        Ok(tenant) if tenant.is_system() => Err("the system tenant - cannot be declared".to_owned()),
        Ok(_) => Ok(()),
        Err(_) => Err(format!("tenant {name:?} must have 1 to 64 lower-case letters, digits or . _ -")),
    }
}

/// The file itself, or the visible YAML and JSON files of a directory. Subdirectories are left for policies.
fn files_of(path: &Path) -> Result<Vec<PathBuf>, CliError> {
    if !path.is_dir() {
        return Ok(vec![path.to_owned()]);
    }
    let entries = fs::read_dir(path).and_then(|entries| entries.map(|entry| Ok(entry?.path())).collect());
    let mut files: Vec<PathBuf> =
        entries.map_err(|error| CliError::Usage(format!("cannot read {}: {error}", path.display())))?;
    files.retain(|file| {
        let is_hidden = file.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b"."));
        let extension = file.extension().unwrap_or_default();
        !is_hidden && !file.is_dir() && EXTENSIONS.iter().any(|known| extension.eq_ignore_ascii_case(known))
    });
    if files.is_empty() {
        return Err(CliError::Usage(format!("{} has no .yaml, .yml or .json file", path.display())));
    }
    files.sort();
    Ok(files)
}

fn parse(file: &Path) -> Result<Vec<Document<Tenant>>, String> {
    let mut bytes = Vec::new();
    let read = File::open(file).and_then(|file| file.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes));
    if read.map_err(|error| format!("cannot read the file: {error}"))? as u64 > FILE_BYTES_MAX {
        return Err(format!("the file is larger than {} MiB", FILE_BYTES_MAX >> 20));
    }
    let (text, _) = decode(&bytes).map_err(|error| error.to_string())?;
    let documents = deserialize(&text)?;
    for Document::<Value> { origin, tenants } in deserialize(&text)? {
        if origin.as_deref() == Some("") {
            return Err("origin has no value; set one, or remove the key".to_owned());
        }
        if let Some(path) =
            tenants.iter().find_map(|(name, tenant)| Some(format!("{name}{}", blank(tenant.as_ref()?)?)))
        {
            return Err(format!("tenants.{path} has no value; set one, write [] or {{}} for none, or remove the key"));
        }
    }
    Ok(documents)
}

/// The path to a key without a value, as an unset template variable leaves it. Read as omitted, it would drop a restriction.
fn blank(value: &Value) -> Option<String> {
    match value {
        Value::Null => Some(String::new()),
        Value::Array(items) => items.iter().enumerate().find_map(|(i, item)| Some(format!("[{i}]{}", blank(item)?))),
        Value::Object(members) => members.iter().find_map(|(key, item)| Some(format!(".{key}{}", blank(item)?))),
        _ => None,
    }
}

fn deserialize<T: DeserializeOwned>(text: &str) -> Result<Vec<Document<T>>, String> {
    let options = serde_saphyr::options! {
        strict_booleans: true,
        with_snippet: false,
        budget: serde_saphyr::budget! { max_nodes: NODES_MAX },
    };
    serde_saphyr::from_multiple_with_options(text, options).map_err(|error| {
        let is_policy =
            ["tools:", "rules:", "preset:"].iter().any(|key| text.lines().any(|line| line.starts_with(key)));
        let hint = if is_policy { "\nnote: this looks like a policy; keep policies in a subdirectory" } else { "" };
        format!("{error}{hint}{}", paste_hint(text))
    })
}
