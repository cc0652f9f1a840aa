//! Reads and checks the files, without a ledger.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use assent_ledger::ids::TenantId;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer};
use serde_json::Value;

use super::error::{ApplyError, Invalid};
use super::policies::ReadPolicy;
use super::quotas::Quotas;
use super::references::{FindIssuers, IssuerReference};
use super::system::System;
use super::tenants::Tenant;
use crate::text::{decode, paste_hint};

const FILE_BYTES_MAX: u64 = 4 << 20;
/// YAML nodes in a file; more than a file of principals within [`FILE_BYTES_MAX`] has.
const NODES_MAX: usize = 1_000_000;
const EXTENSIONS: [&str; 3] = ["yaml", "yml", "json"];
/// The path that stands for standard input.
const STANDARD_INPUT: &str = "-";
/// Levels of subdirectories that are searched for tenants; links can make them endless.
const DEPTH_MAX: usize = 8;

/// One YAML document.
#[derive(Deserialize)]
#[serde(deny_unknown_fields, bound = "T: Deserialize<'de>, Q: Deserialize<'de>, S: Deserialize<'de>")]
struct Document<T, Q, S> {
    /// The only ledger to which the file applies. A blank value must not count as absent.
    #[serde(default, deserialize_with = "present")]
    origin: Option<String>,
    #[serde(default, deserialize_with = "some")]
    default_quotas: Option<Q>,
    #[serde(default, deserialize_with = "some")]
    system: Option<S>,
    #[serde(default)]
    tenants: BTreeMap<String, Option<T>>,
}

fn present<'de, D: Deserializer<'de>>(value: D) -> Result<Option<String>, D::Error> {
    Ok(Some(Option::deserialize(value)?.unwrap_or_default()))
}

fn some<'de, D: Deserializer<'de>, Q: Deserialize<'de>>(value: D) -> Result<Option<Q>, D::Error> {
    Q::deserialize(value).map(Some)
}

/// The content of all files.
#[derive(Debug)]
pub struct Declaration {
    pub(super) tenants: BTreeMap<String, Tenant>,
    pub(super) default_quotas: Option<Quotas>,
    pub(super) system: Option<System>,
    /// The origins that files require, each with one such file.
    pub(super) origins: BTreeMap<String, PathBuf>,
    pub(super) is_complete: bool,
    /// If the files are complete: the tenants in subdirectories, which are not read, each with its file.
    pub(super) unread_tenants: BTreeMap<String, PathBuf>,
    pub(super) find_issuers: FindIssuers,
}

impl Declaration {
    /// Reads these files and directories; `-` is standard input. `is_complete`: every tenant that they omit will be disabled.
    ///
    /// # Errors
    /// A file is unreadable or invalid.
    pub fn read(paths: &[PathBuf], is_complete: bool, read_policy: ReadPolicy) -> Result<Declaration, ApplyError> {
        read(paths, is_complete, read_policy).map_err(|error| ApplyError::Invalid(error.into()))
    }

    /// Lets a plan refuse a policy that names an issuer which its tenant will not have. `find` returns the references in a policy's source.
    #[must_use]
    pub fn with_issuers_of_policies(mut self, find: fn(&[u8]) -> Option<Vec<IssuerReference>>) -> Declaration {
        self.find_issuers = find;
        self
    }
}

fn read(paths: &[PathBuf], is_complete: bool, read_policy: ReadPolicy) -> Result<Declaration, Invalid> {
    let (mut tenants, mut origins) = (BTreeMap::new(), BTreeMap::new());
    let mut sources: BTreeMap<String, PathBuf> = BTreeMap::new();
    let (mut default_quotas, mut system, mut unread_tenants) = (None, None, BTreeMap::new());
    for path in paths {
        if is_complete {
            find_unread(path, 0, &mut unread_tenants);
        }
        for file in files_of(path)? {
            let place = if file == Path::new(STANDARD_INPUT) {
                "standard input".to_owned()
            } else {
                file.display().to_string()
            };
            let invalid = |cause: Invalid| Invalid::within(place.clone(), cause);
            let directory = file.parent().unwrap_or(Path::new("."));
            let mut documents = parse(&file).map_err(invalid)?;
            if is_complete
                && documents
                    .iter()
                    .all(|one| one.tenants.is_empty() && one.default_quotas.is_none() && one.system.is_none())
            {
                return Err(invalid(Invalid::EmptyFile));
            }
            for declared in documents.iter_mut().filter_map(|document| document.default_quotas.take()) {
                if let Some((_, first)) = default_quotas.replace((declared, file.clone())) {
                    return Err(invalid(Invalid::RepeatedKey("default_quotas", first)));
                }
            }
            for mut declared in documents.iter_mut().filter_map(|document| document.system.take()) {
                let resolved = declared.resolve(directory, read_policy);
                resolved.map_err(|cause| invalid(Invalid::within("system".to_owned(), cause)))?;
                if let Some((_, first)) = system.replace((declared, file.clone())) {
                    return Err(invalid(Invalid::RepeatedKey("system", first)));
                }
            }
            origins.extend(documents.iter().filter_map(|document| Some((document.origin.clone()?, file.clone()))));
            for (name, tenant) in documents.into_iter().flat_map(|document| document.tenants) {
                check_name(&name).map_err(invalid)?;
                if let Some(first) = sources.insert(name.clone(), file.clone()) {
                    return Err(invalid(Invalid::RepeatedTenant(name, first)));
                }
                let mut tenant = tenant.unwrap_or_default();
                let resolved = tenant.resolve(directory, read_policy);
                resolved.map_err(|cause| invalid(Invalid::within(format!("tenant {name}"), cause)))?;
                tenants.insert(name, tenant);
            }
        }
    }
    // With --prune, a wrong path or an empty checkout must not read as "remove everything".
    if tenants.is_empty() && (is_complete || (default_quotas.is_none() && system.is_none())) {
        return Err(Invalid::NoTenant);
    }
    super::credentials::check_token_files(tenants.values().flat_map(Tenant::credentials))?;
    let (default_quotas, system) = (default_quotas.map(|(declared, _)| declared), system.map(|(declared, _)| declared));
    let find_issuers = |_: &[u8]| None;
    Ok(Declaration { tenants, default_quotas, system, origins, is_complete, unread_tenants, find_issuers })
}

/// Collects the tenants that files below the subdirectories of `directory` declare. Most such files are policies, so errors are ignored.
fn find_unread(directory: &Path, depth: usize, found: &mut BTreeMap<String, PathBuf>) {
    for path in visible_entries(directory).unwrap_or_default() {
        if path.is_dir() && depth < DEPTH_MAX {
            find_unread(&path, depth + 1, found);
        } else if depth > 0 && is_document(&path) {
            let documents: Vec<Value> = text_of(&path).and_then(|text| deserialize(&text)).unwrap_or_default();
            let tenants = documents.iter().filter_map(|document| document.get("tenants")?.as_object());
            found.extend(tenants.flat_map(|tenants| tenants.keys()).map(|name| (name.clone(), path.clone())));
        }
    }
}

fn check_name(name: &str) -> Result<(), Invalid> {
    match TenantId::new(name) {
        Ok(tenant) if tenant.is_system() => Err(Invalid::SystemTenant),
        Ok(_) => Ok(()),
        Err(_) => Err(Invalid::TenantName(name.to_owned())),
    }
}

/// The file itself, or the visible YAML and JSON files of a directory. Subdirectories are left for policies.
fn files_of(path: &Path) -> Result<Vec<PathBuf>, Invalid> {
    if path == Path::new(STANDARD_INPUT) || !path.is_dir() {
        return Ok(vec![path.to_owned()]);
    }
    let mut files = visible_entries(path).map_err(|error| Invalid::Unreadable(path.display().to_string(), error))?;
    files.retain(|file| is_document(file));
    if files.is_empty() {
        return Err(Invalid::EmptyDirectory(path.to_owned()));
    }
    Ok(files)
}

fn visible_entries(directory: &Path) -> io::Result<Vec<PathBuf>> {
    let mut paths: Vec<PathBuf> = fs::read_dir(directory)?.map(|entry| Ok(entry?.path())).collect::<io::Result<_>>()?;
    paths.retain(|path| !path.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(b".")));
    paths.sort();
    Ok(paths)
}

fn is_document(path: &Path) -> bool {
    let extension = path.extension().unwrap_or_default();
    !path.is_dir() && EXTENSIONS.iter().any(|known| extension.eq_ignore_ascii_case(known))
}

fn text_of(file: &Path) -> Result<String, Invalid> {
    let mut bytes = Vec::new();
    let mut limited = |source: &mut dyn Read| source.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes);
    let read = match file == Path::new(STANDARD_INPUT) {
        true => limited(&mut io::stdin()),
        false => File::open(file).and_then(|mut file| limited(&mut file)),
    };
    if read.map_err(|error| Invalid::Unreadable("the file".to_owned(), error))? as u64 > FILE_BYTES_MAX {
        return Err(Invalid::TooLarge { mebibytes: FILE_BYTES_MAX >> 20 });
    }
    Ok(decode(&bytes)?.0)
}

fn parse(file: &Path) -> Result<Vec<Document<Tenant, Quotas, System>>, Invalid> {
    let text = text_of(file)?;
    let documents = deserialize(&text)?;
    for Document::<Value, Value, Value> { origin, default_quotas, system, tenants } in deserialize(&text)? {
        if origin.as_deref() == Some("") {
            return Err(Invalid::BlankOrigin);
        }
        let values = tenants.into_iter().map(|(name, tenant)| (format!("tenants.{name}"), tenant));
        let mut values = values.chain([("default_quotas".to_owned(), default_quotas), ("system".to_owned(), system)]);
        if let Some(path) = values.find_map(|(key, value)| Some(format!("{key}{}", blank(&value?)?))) {
            return Err(Invalid::Blank(path));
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

fn deserialize<T: DeserializeOwned>(text: &str) -> Result<Vec<T>, Invalid> {
    let options = serde_saphyr::options! {
        strict_booleans: true,
        with_snippet: false,
        budget: serde_saphyr::budget! { max_nodes: NODES_MAX },
    };
    serde_saphyr::from_multiple_with_options(text, options).map_err(|error| {
        let is_policy =
            ["tools:", "rules:", "preset:"].iter().any(|key| text.lines().any(|line| line.starts_with(key)));
        let hint = if is_policy { "\nnote: this looks like a policy; keep policies in a subdirectory" } else { "" };
        // The parser's advice is for programmers.
        let error = error.to_string().replace(", set DuplicateKeyPolicy in Options if acceptable", "");
        Invalid::Syntax(format!("{error}{hint}{}", paste_hint(text)))
    })
}
