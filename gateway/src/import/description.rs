//! Reads a description and the files that it refers to, which must be in its directory.

use std::collections::BTreeMap;
use std::io::Read;
use std::path::Path;

use assent_sdk::json;
use cap_std::fs::Dir;
use percent_encoding::percent_decode_str;
use serde_json::Value;

use super::limits::{BYTES_MAX, DEPTH_MAX, FILES_MAX, PATH_BYTES_MAX, REFERENCES_MAX, VALUES_MAX};
use crate::run::content;

/// The files of a description. Each `$ref` in them is rewritten as `INDEX#POINTER`, so a value needs no record of its file.
pub struct Description {
    pub root: Value,
    /// The other files, from index 1. An unreadable one is an error only for the operations that need it.
    others: Vec<Result<Value, String>>,
}

#[derive(Default)]
struct Loader {
    /// Each file's path in the directory, or the reason why a reference is not followed.
    paths: Vec<Result<String, String>>,
    indexes: BTreeMap<Result<String, String>, usize>,
    file_bytes: usize,
    text_bytes: usize,
    values: usize,
}

/// A member of an object, or null.
pub fn member<'a>(value: &'a Value, name: &str) -> &'a Value {
    value.get(name).unwrap_or(&Value::Null)
}

/// The items of a member that is a list.
pub fn list<'a>(value: &'a Value, name: &str) -> &'a [Value] {
    member(value, name).as_array().map_or(&[], Vec::as_slice)
}

/// The members of a member that is an object.
pub fn entries<'a>(value: &'a Value, name: &str) -> impl Iterator<Item = (&'a String, &'a Value)> + use<'a> {
    member(value, name).as_object().into_iter().flatten()
}

/// Text on one line, of at most `chars_max` characters.
pub fn excerpt(text: &str, chars_max: usize) -> String {
    let start: String = text.chars().take(2 * chars_max).collect();
    let words = start.split(|c: char| c.is_whitespace() || c.is_control()).filter(|word| !word.is_empty());
    words.collect::<Vec<_>>().join(" ").chars().take(chars_max).collect()
}

impl Description {
    /// Reads an OpenAPI 3.0 or 3.1 description.
    pub fn read(path: &Path) -> Result<Description, String> {
        let (mut loader, name) = (Loader::default(), path.file_name().unwrap_or_default().to_string_lossy());
        loader.index(Ok(name.to_string()));
        let mut root = loader.parse(&name, std::fs::File::open(path))?;
        check_version(&root)?;
        loader.link(&mut root, &name, 0)?;
        let parent = path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
        // Unlike a comparison of paths, this also confines symbolic links.
        let directory = Dir::open_ambient_dir(parent, cap_std::ambient_authority()).map_err(|e| e.to_string())?;
        let mut others = Vec::new();
        while let Some(path) = loader.paths.get(others.len() + 1).cloned() {
            others.push(path.and_then(|path| {
                let file = directory.metadata(&path).and_then(|metadata| match metadata.is_file() {
                    true => directory.open(&path),
                    false => Err(std::io::Error::other("it is not a regular file")),
                });
                let linked =
                    loader.parse(&path, file).and_then(|mut value| loader.link(&mut value, &path, 0).map(|()| value));
                linked.map_err(|error| format!("cannot read {path}: {error}"))
            }));
            loader.check_size()?;
        }
        Ok(Description { root, others })
    }

    /// The target of a value's `$ref`, if it has one.
    pub fn target(&self, value: &Value) -> Result<Option<&Value>, String> {
        let Some((index, pointer)) = member(value, "$ref").as_str().and_then(|text| text.split_once('#')) else {
            return Ok(None);
        };
        let other = index.parse::<usize>().ok().and_then(|index| self.others.get(index.checked_sub(1)?));
        let file = other.map_or(Ok(&self.root), |file| file.as_ref().map_err(Clone::clone))?;
        file.pointer(pointer).map(Some).ok_or_else(|| format!("the reference #{pointer} has no target"))
    }

    /// The value at the end of a chain of references.
    pub fn resolve<'a>(&'a self, mut value: &'a Value) -> Result<&'a Value, String> {
        for _ in 0..REFERENCES_MAX {
            match self.target(value)? {
                Some(target) => value = target,
                None => return Ok(value),
            }
        }
        Err("its references form a cycle".to_owned())
    }
}

fn check_version(root: &Value) -> Result<(), String> {
    let version = member(root, "openapi");
    let text = version.as_str().map_or_else(|| version.to_string(), str::to_owned);
    match text.split('.').take(2).collect::<Vec<_>>().as_slice() {
        ["3", "0" | "1"] => Ok(()),
        _ if root.get("swagger").is_some() => Err("it is Swagger 2.0: convert it to OpenAPI 3.0 or 3.1".to_owned()),
        _ if version.is_null() => Err("it is not an OpenAPI description: it has no `openapi` member".to_owned()),
        _ => Err(format!("it is OpenAPI {}, and only 3.0 and 3.1 are supported", excerpt(&text, 20))),
    }
}

impl Loader {
    fn index(&mut self, path: Result<String, String>) -> usize {
        *self.indexes.entry(path).or_insert_with_key(|path| {
            self.paths.push(path.clone());
            self.paths.len() - 1
        })
    }

    fn check_size(&self) -> Result<(), String> {
        if self.file_bytes.max(self.text_bytes) > BYTES_MAX || self.values > VALUES_MAX || self.paths.len() > FILES_MAX
        {
            let mebibytes = BYTES_MAX >> 20;
            return Err(format!("the description exceeds {mebibytes} MiB, {VALUES_MAX} values or {FILES_MAX} files"));
        }
        Ok(())
    }

    fn parse(&mut self, name: &str, file: std::io::Result<impl Read>) -> Result<Value, String> {
        let mut bytes = Vec::new();
        let read = file.and_then(|file| file.take(BYTES_MAX as u64 + 1).read_to_end(&mut bytes));
        self.file_bytes += read.map_err(|error| error.to_string())?;
        self.check_size()?;
        let text = content::decode(&bytes, None).filter(|text| !text.contains('\0'));
        let text = text.ok_or("it is neither UTF-8 nor UTF-16 with a byte order mark; save it as UTF-8")?;
        let text = text.trim_start_matches('\u{feff}');
        if name.to_ascii_lowercase().ends_with(".json") || json::is_valid(text) {
            json::check_duplicates(text).map_err(|error| error.to_string())?;
            // Counted first, because a tree takes many times the memory of its text.
            let values = json::tokens(text).filter(|token| token.kind != json::TokenKind::Close).count();
            if values > 2 * VALUES_MAX {
                self.values += values;
                self.check_size()?;
            }
            return serde_json::from_str(text).map_err(|error| error.to_string());
        }
        let options = serde_saphyr::options! {
            strict_booleans: true,
            with_snippet: false,
            non_finite_float_policy: serde_saphyr::options::NonFiniteFloatPolicy::AsString,
            budget: serde_saphyr::budget! {
                max_nodes: VALUES_MAX,
                max_events: 2 * VALUES_MAX,
                max_depth: DEPTH_MAX,
                max_total_scalar_bytes: BYTES_MAX,
                enforce_alias_anchor_ratio: false,
            },
        };
        serde_saphyr::from_str_with_options(text, options).map_err(|error| {
            // What the parser expanded before it failed is unknown, and many such files must not add up.
            self.values += VALUES_MAX / 16;
            // The parser's advice is for programmers.
            excerpt(&error.to_string().replace(", set DuplicateKeyPolicy in Options if acceptable", ""), 300)
        })
    }

    /// Measures a value of the file `path`, and rewrites its references.
    fn link(&mut self, value: &mut Value, path: &str, depth: usize) -> Result<(), String> {
        self.values += 1;
        self.check_size()?;
        match value {
            _ if depth > DEPTH_MAX => return Err(format!("it nests more than {DEPTH_MAX} levels deep")),
            Value::String(text) => self.text_bytes += text.len(),
            Value::Array(items) => items.iter_mut().try_for_each(|item| self.link(item, path, depth + 1))?,
            Value::Object(members) => {
                for (name, value) in members {
                    self.text_bytes += name.len();
                    self.link(value, path, depth + 1)?;
                    if let ("$ref", Value::String(reference)) = (name.as_str(), value) {
                        let (file, pointer) = reference.split_once('#').unwrap_or((reference, ""));
                        *reference = match reference.len() > PATH_BYTES_MAX {
                            true => format!("{}#", self.index(Err("a reference is too long".to_owned()))),
                            false => format!("{}#{}", self.index(locate(path, file)), decoded(pointer)),
                        };
                    }
                }
            }
            // JSON and YAML writers disagree about `1.0`.
            Value::Number(number) if number.is_f64() => {
                if let Some(integer) = json::as_integer(&number.to_string()).and_then(|text| text.parse::<i64>().ok()) {
                    *number = integer.into();
                }
            }
            _ => {}
        }
        Ok(())
    }
}

fn decoded(text: &str) -> String {
    percent_decode_str(text).decode_utf8_lossy().into_owned()
}

/// The path of the file that a reference in the file `from` names.
fn locate(from: &str, reference: &str) -> Result<String, String> {
    if reference.is_empty() {
        return Ok(from.to_owned());
    }
    let outside = || format!("the reference {reference} is outside the description's directory");
    let (file, mut steps) = (decoded(reference), from.split('/').collect::<Vec<_>>());
    if file.starts_with('/') || reference.split('/').next().is_some_and(|first| first.contains(':')) {
        return Err(outside());
    }
    steps.pop();
    for step in file.split('/') {
        match step {
            "" | "." => {}
            ".." => drop(steps.pop().ok_or_else(outside)?),
            _ => steps.push(step),
        }
    }
    // The directory may also hold tokens and keys.
    if ![".json", ".yaml", ".yml"].iter().any(|ending| file.to_ascii_lowercase().ends_with(ending)) {
        return Err(format!("the reference {reference} is not a .json, .yaml or .yml file"));
    }
    Ok(steps.join("/"))
}
