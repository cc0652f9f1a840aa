//! A tool's `parts`: the arguments that hold its command line or its paths, and its workspace.

use core::cell::OnceCell;

use super::paths::Places;
use super::{CallParts, Meter, PreparedPart};
use crate::bundle::call::Seen;
use crate::bundle::error::{BundleErrorKind, Diagnostics};
use crate::bundle::fields::{Fields, text};
use crate::bundle::limits::TEMPORARY_DIRECTORIES_MAX;
use crate::bundle::meaning::Meaning;
use crate::bundle::source::Node;
use crate::bundle::spelling::SpellingsBuilder;
use crate::bundle::tool::Tool;
use crate::shell::{self, Access, Part, Workspace, texts};
use crate::value::Value;

/// Where the parts of a tool's calls come from.
#[derive(Debug, Clone)]
pub(in crate::bundle) struct PartSource {
    argument: Box<str>,
    /// What the call does with the paths in the argument; `None` if it is a command line.
    access: Option<Access>,
    workspace: Option<Box<str>>,
}

impl PartSource {
    pub(in crate::bundle) fn read(node: &Node, tool: &Tool, d: &mut Diagnostics) -> Option<PartSource> {
        let fields = Fields::open(node, "parts", &["command", "reads", "writes", "workspace"], &[], d)?;
        let mut argument = |key: &str| {
            let node = fields.get(key)?;
            let name = text(node, key, d)?;
            if tool.requires(name).is_none() {
                let message = format!("`{}` declares no argument `{name}`", tool.name);
                d.error_hint(node.at, BundleErrorKind::UnknownName, message, "declare it in `inputs` or `schema`");
            }
            Some(Box::<str>::from(name))
        };
        let kinds = [("command", None), ("reads", Some(Access::Read)), ("writes", Some(Access::Write))];
        let given: Vec<_> = kinds.into_iter().filter_map(|(key, access)| Some((argument(key)?, access))).collect();
        let workspace = argument("workspace");
        let Ok([(argument, access)]) = <[_; 1]>::try_from(given) else {
            d.error(node.at, BundleErrorKind::MissingKey, "parts must have exactly one of command, reads and writes");
            return None;
        };
        Some(PartSource { argument, access, workspace })
    }

    pub(in crate::bundle) fn add_spellings(&self, builder: &mut SpellingsBuilder) {
        builder.path(&[&self.argument]);
        for workspace in self.workspace.iter() {
            Workspace::MEMBERS.iter().for_each(|member| builder.path(&[&**workspace, member]));
        }
    }

    /// Reads the text as the caller wrote it, because normalization turns some characters into `;` or a backtick, and merges others with `>`.
    pub(super) fn parse(&self, seen: &Seen<'_>, meter: &Meter<'_>) -> CallParts {
        let args = seen.written().args;
        let given = self.workspace.as_ref().and_then(|name| args.get(name)).filter(|value| **value != Value::Null);
        let read =
            given.map(|value| Workspace::read(value).filter(|read| read.temporary.len() <= TEMPORARY_DIRECTORIES_MAX));
        let is_malformed = matches!(read, Some(None));
        let workspace = read.flatten().unwrap_or_else(|| Workspace::new("", ""));
        let (mut parts, steps) = match (args.get(&self.argument), self.access) {
            _ if !meter.spend(given.map_or(0, Value::weight)) => None,
            (Some(Value::String(line)), None) => Some(shell::parts_of_line(line, &workspace)),
            (Some(Value::String(path)), Some(access)) => Some(shell::parts_of_paths(&[path], access, &workspace)),
            (Some(list), Some(access)) => texts(list).map(|paths| shell::parts_of_paths(&paths, access, &workspace)),
            (Some(list), None) => texts(list).map(|words| {
                let quoted: Vec<String> =
                    words.iter().map(|word| format!("'{}'", word.replace('\'', r"'\''"))).collect();
                shell::parts_of_line(&quoted.join(" "), &workspace)
            }),
            (None, _) => None,
        }
        .unwrap_or_else(|| (vec![Part::unparsed()], 0));
        parts.extend(is_malformed.then(Part::unparsed));
        meter.spend(steps);
        let places = Places::of(&workspace);
        CallParts { parts: parts.into_iter().map(|part| prepare(part, &places, meter)).collect(), places }
    }
}

/// The text in the form in which policies compare.
pub(super) fn normal(text: &str) -> String {
    Meaning::Second.text(text).into_owned()
}

fn prepare(mut part: Part, places: &Places, meter: &Meter<'_>) -> PreparedPart {
    let words = part.arguments.iter_mut().chain(part.operands.iter_mut().map(|(word, _)| word));
    let paths = part.paths.iter_mut().map(|path| &mut path.path).chain(&mut part.directories);
    for text in words.chain(paths).chain([&mut part.program, &mut part.written]).filter(|text| !text.is_ascii()) {
        *text = normal(text);
    }
    PreparedPart {
        paths: part.paths.iter().map(|path| places.resolve(path, meter)).collect(),
        folded: part.arguments.iter().map(|word| word.to_lowercase()).collect(),
        value: OnceCell::new(),
        part,
    }
}
