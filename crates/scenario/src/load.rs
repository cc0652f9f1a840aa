//! Scenario files: YAML, one or several scenarios a file, read strictly.

use std::fs;
use std::path::{Path, PathBuf};

use assent_bundles::BundleSource;
use assent_bundles::text::{NotText, decode, paste_hint};
use serde::Deserialize;

use super::model::Scenario;
use super::{shorthand, unheard};

/// Why a scenario file cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum LoadError {
    /// The file cannot be read.
    #[error("{path} cannot be read: {source}")]
    Unreadable {
        /// The file.
        path: PathBuf,
        /// Why.
        source: std::io::Error,
    },
    /// The file is not what a scenario file is.
    #[error("{path}: {message}")]
    Malformed {
        /// The file.
        path: PathBuf,
        /// What is wrong, with its place.
        message: String,
    },
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct File {
    scenarios: Vec<Scenario>,
}

/// Reads one file; bundles are read from beside it.
pub fn load_file(path: &Path) -> Result<Vec<Scenario>, LoadError> {
    read_file(path, None)
}

/// Reads one file or every file of a folder. Scenarios that name no bundle are about this one.
pub fn load_with(path: &Path, bundle: &[u8]) -> Result<Vec<Scenario>, LoadError> {
    if path.is_dir() { read_folder(path, Some(bundle)) } else { read_file(path, Some(bundle)) }
}

fn read_file(path: &Path, default: Option<&[u8]>) -> Result<Vec<Scenario>, LoadError> {
    let bytes = fs::read(path).map_err(|source| LoadError::Unreadable { path: path.to_owned(), source })?;
    let malformed = |error: NotText| LoadError::Malformed { path: path.to_owned(), message: error.to_string() };
    let (text, _) = decode(&bytes).map_err(malformed)?;
    let folder = path.parent().unwrap_or(Path::new("."));
    load_text(path, &text, |bundle| Ok(BundleSource::read(&folder.join(bundle))?.bytes), default)
}

/// Reads a file's text; `bundle` gives the source of a bundle that a scenario names, `default` is that of all others.
pub(super) fn load_text(
    path: &Path,
    text: &str,
    bundle: impl Fn(&Path) -> std::io::Result<Vec<u8>>,
    default: Option<&[u8]>,
) -> Result<Vec<Scenario>, LoadError> {
    let malformed = |message: String| LoadError::Malformed { path: path.to_owned(), message };
    let mut file: File = serde_saphyr::from_str(text).map_err(|error| {
        let message = error.to_string();
        malformed(format!("{message}{}{}", shorthand::hint(&message), paste_hint(text)))
    })?;
    for scenario in &mut file.scenarios {
        scenario.path = path.to_owned();
        let of_scenario = |what: unheard::FieldError| malformed(format!("`{}`: {what}", scenario.name));
        unheard::beside_steps(scenario).map_err(of_scenario)?;
        if let Some(named) = scenario.bundle.take() {
            let read = bundle(&named);
            scenario.set_source(read.map_err(|source| LoadError::Unreadable { path: named, source })?);
        }
        if let (None, Some(default)) = (scenario.source(), default) {
            scenario.set_source(default.to_vec());
        }
        if scenario.source().is_none() {
            return Err(malformed(format!("`{}` needs `bundle` or `bundle_text`", scenario.name)));
        }
        for (number, step) in scenario.steps.iter().enumerate() {
            let of_step =
                |what: unheard::FieldError| malformed(format!("`{}`, step {}: {what}", scenario.name, number + 1));
            unheard::in_step(scenario, step).map_err(of_step)?;
        }
    }
    Ok(file.scenarios)
}

/// Reads every `.yaml` and `.yml` file of a folder, in order of names.
pub fn load_folder(folder: &Path) -> Result<Vec<Scenario>, LoadError> {
    read_folder(folder, None)
}

fn read_folder(folder: &Path, default: Option<&[u8]>) -> Result<Vec<Scenario>, LoadError> {
    let unreadable = |source| LoadError::Unreadable { path: folder.to_owned(), source };
    let mut files: Vec<PathBuf> = Vec::new();
    for entry in fs::read_dir(folder).map_err(unreadable)? {
        let path = entry.map_err(unreadable)?.path();
        if path.extension().is_some_and(|extension| extension == "yaml" || extension == "yml") {
            files.push(path);
        }
    }
    files.sort();
    let mut scenarios = Vec::new();
    for file in files {
        scenarios.extend(read_file(&file, default)?);
    }
    Ok(scenarios)
}
