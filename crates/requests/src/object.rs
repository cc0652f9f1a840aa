//! Reading a JSON object member by member, with errors that name the member.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::value::RawValue;

use crate::Malformed;
use crate::field::{shown, wrong};

/// An object's members that were not read yet. A null counts as absent.
pub(crate) struct Object<'a> {
    pub(crate) path: String,
    pub(crate) members: BTreeMap<String, &'a RawValue>,
}

impl<'a> Object<'a> {
    pub(crate) fn parse(path: String, text: &'a str) -> Result<Object<'a>, Malformed> {
        struct Members;
        impl<'a> serde::de::Visitor<'a> for Members {
            type Value = BTreeMap<String, &'a RawValue>;

            fn expecting(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                formatter.write_str("a JSON object")
            }

            fn visit_map<A: serde::de::MapAccess<'a>>(self, mut map: A) -> Result<Self::Value, A::Error> {
                let mut members = BTreeMap::new();
                while let Some((name, value)) = map.next_entry::<String, _>()? {
                    if members.contains_key(&name) {
                        return Err(serde::de::Error::custom(format!("{} appears twice", shown(&name))));
                    }
                    members.insert(name, value);
                }
                Ok(members)
            }
        }
        let mut parser = serde_json::Deserializer::from_str(text);
        let members = serde::Deserializer::deserialize_map(&mut parser, Members);
        let members = members.and_then(|members| parser.end().map(|()| members)).map_err(|error| {
            let name = path.strip_suffix('.').or(path.strip_suffix(": ")).unwrap_or("the envelope");
            let cause: String = error.to_string().chars().take(200).collect();
            Malformed(format!("{name} cannot be read as a JSON object: {cause}"))
        })?;
        Ok(Object { path, members })
    }

    pub(crate) fn raw(&mut self, name: &str) -> Option<&'a str> {
        self.members.remove(name).map(RawValue::get).filter(|text| *text != "null")
    }

    pub(crate) fn wrong(&self, name: &str, text: &str, right: &str) -> Malformed {
        wrong(&format!("{}{name}", self.path), format_args!("is {}", shown(text.trim_matches('"'))), right)
    }

    pub(crate) fn value<T: Deserialize<'a>>(&mut self, name: &str, right: &str) -> Result<Option<T>, Malformed> {
        self.raw(name).map(|text| serde_json::from_str(text).map_err(|_| self.wrong(name, text, right))).transpose()
    }

    pub(crate) fn text(&mut self, name: &str) -> Result<String, Malformed> {
        Ok(self.value(name, "a string")?.unwrap_or_default())
    }

    /// A member that has one possible value.
    pub(crate) fn constant(&mut self, name: &str, right: &str, is_required: bool) -> Result<(), Malformed> {
        match self.text(name)? {
            text if text == right || (text.is_empty() && !is_required) => Ok(()),
            text if text.is_empty() => Err(wrong(&format!("{}{name}", self.path), "is missing", right)),
            text => Err(self.wrong(name, &text, right)),
        }
    }
}
