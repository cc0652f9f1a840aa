//! Reads a command line, strictly: unknown options, missing values and single options that are repeated are refused.

use std::path::PathBuf;

use crate::args::UsageError;

/// The options of a command.
pub struct Known {
    /// Those with a value.
    pub single: &'static [&'static str],
    /// Those with a value that may be repeated.
    pub repeated: &'static [&'static str],
    /// Those without a value.
    pub flags: &'static [&'static str],
}

impl Known {
    fn has(&self, option: &str) -> bool {
        [self.single, self.repeated, self.flags].iter().any(|options| options.contains(&option))
    }
}

/// What was given.
#[derive(Default)]
pub struct Words {
    dir: Option<String>,
    values: Vec<(&'static str, String)>,
    flags: Vec<&'static str>,
}

impl Words {
    /// Reads what follows a command; `None` when help was asked for.
    pub fn read(known: &Known, arguments: impl IntoIterator<Item = String>) -> Result<Option<Words>, UsageError> {
        Words::read_any(&[known], arguments)
    }

    /// The same with the options of several tables.
    pub fn read_any(
        known: &[&Known],
        arguments: impl IntoIterator<Item = String>,
    ) -> Result<Option<Words>, UsageError> {
        let mut arguments = arguments.into_iter();
        let mut words = Words::default();
        while let Some(argument) = arguments.next() {
            let (name, inline) = match argument.split_once('=') {
                Some((name, value)) if name.starts_with("--") => (name.to_owned(), Some(value.to_owned())),
                _ => (argument, None),
            };
            // `--from` is the former spelling of `--since`.
            let name =
                if name == "--from" && known.iter().any(|it| it.has("--since")) { "--since".to_owned() } else { name };
            let named = |options: fn(&Known) -> &'static [&'static str]| {
                known.iter().flat_map(|it| options(it)).copied().find(|option| *option == name)
            };
            if matches!(name.as_str(), "--help" | "-h") && inline.is_none() {
                return Ok(None);
            }
            if let Some(flag) = named(|it| it.flags).filter(|_| inline.is_none()) {
                if words.has(flag) {
                    return Err(UsageError::Twice(name));
                }
                words.flags.push(flag);
                continue;
            }
            if !name.starts_with('-') {
                if words.dir.replace(name).is_some() {
                    return Err(UsageError::Directory);
                }
                continue;
            }
            let single = named(|it| it.single);
            let option = single.or_else(|| named(|it| it.repeated)).ok_or_else(|| UsageError::Unknown(name.clone()))?;
            let value = inline.or_else(|| arguments.next()).filter(|value| !value.is_empty());
            let value = value.ok_or_else(|| UsageError::Value(name.clone()))?;
            if single.is_some() && words.get(option).is_some() {
                return Err(UsageError::Twice(name));
            }
            words.values.push((option, value));
        }
        Ok(Some(words))
    }

    /// The first given option that none of these tables has.
    pub fn other_than(&self, known: &[&Known]) -> Option<&'static str> {
        let mut given = self.values.iter().map(|(name, _)| *name).chain(self.flags.iter().copied());
        given.find(|option| !known.iter().any(|it| it.has(option)))
    }

    /// The one directory.
    pub fn dir(&self) -> Result<&str, UsageError> {
        self.dir.as_deref().ok_or(UsageError::Directory)
    }

    /// The value of an option.
    pub fn get(&self, option: &str) -> Option<&str> {
        self.values.iter().find(|(name, _)| *name == option).map(|(_, value)| value.as_str())
    }

    /// The files that a repeated option names.
    pub fn files(&self, option: &str) -> Vec<PathBuf> {
        self.values.iter().filter(|(name, _)| *name == option).map(|(_, value)| value.into()).collect()
    }

    /// Whether an option without a value is there.
    pub fn has(&self, flag: &str) -> bool {
        self.flags.contains(&flag)
    }
}
