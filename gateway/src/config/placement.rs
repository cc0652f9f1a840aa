//! Settings that place an argument of an `http` tool in its request.

use std::collections::BTreeMap;

use serde::{Deserialize, Deserializer, Serialize};

/// The place of one argument. `"query"` is short for `{ in = "query" }`.
#[derive(Debug, Clone, Deserialize, Serialize)]
#[serde(remote = "Self", deny_unknown_fields)]
pub struct ArgumentSettings {
    /// The part of the request.
    #[serde(rename = "in")]
    pub place: Place,
    /// The name in the request. Default: the argument's.
    pub name: Option<String>,
    /// The form of a list or an object.
    pub style: Option<Style>,
    /// For a whole body that is a form: the styles of its fields.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub fields: BTreeMap<String, Style>,
    /// For an object in the style `repeat`: the only members that it may have.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub members: Vec<String>,
}

/// A part of a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Place {
    /// A placeholder of the URL.
    Path,
    /// A query parameter.
    Query,
    /// A header.
    Header,
    /// The whole body.
    Body,
    /// One member of a JSON body, or one field of a form.
    Field,
    /// Only the policy reads the argument.
    None,
}

/// The form of a list or an object in a path, query, header or form.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Style {
    /// `a=1&a=2`, or `x=1&y=2` for an object.
    Repeat,
    /// `1,2`, or `x,1,y,2` for an object.
    Comma,
    /// The same with spaces.
    Space,
    /// The same with `|`.
    Pipe,
    /// `1,2`, or `x=1,y=2` for an object.
    Pairs,
    /// `a[]=1&a[]=2`, or `a[x]=1&a[y]=2` for an object, at any depth.
    Deep,
    /// JSON text.
    Json,
}

impl ArgumentSettings {
    /// A place with the default name and style.
    pub const fn new(place: Place) -> ArgumentSettings {
        ArgumentSettings { place, name: None, style: None, fields: BTreeMap::new(), members: Vec::new() }
    }

    /// The shortest form in a configuration.
    pub fn to_toml(&self) -> Result<toml::Value, toml::ser::Error> {
        let is_plain = self.name.is_none() && self.style.is_none() && self.fields.is_empty();
        if is_plain { toml::Value::try_from(self.place) } else { toml::Value::try_from(self) }
    }
}

impl Serialize for ArgumentSettings {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        ArgumentSettings::serialize(self, serializer)
    }
}

impl<'de> Deserialize<'de> for ArgumentSettings {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let settings = match toml::Value::deserialize(deserializer)? {
            place @ toml::Value::String(_) => Place::deserialize(place).map(ArgumentSettings::new),
            table => ArgumentSettings::deserialize(table),
        };
        settings.map_err(|error| serde::de::Error::custom(error.message()))
    }
}
