//! The service that imported tools call, and their credentials. Both come from flags, never from the description.

use std::collections::BTreeSet;

use hyper::header::{HeaderName, HeaderValue};
use toml::Table;

use crate::run::placement::names::{Variables, header_key};
use crate::url_syntax::{self, encode};
use crate::web::service::CREDENTIAL_HEADERS;

/// The flags that every imported tool shares.
#[derive(Debug, clap::Args)]
pub struct Target {
    /// The URL to which each operation's path is appended, such as https://api.example/v1
    #[arg(long, value_name = "URL")]
    #[allow(rustdoc::bare_urls, reason = "a help text")]
    base_url: String,
    /// A header of every request
    #[arg(long, value_name = "NAME=VALUE")]
    header: Vec<String>,
    /// A header whose whole value is in a file. The path is relative to the gateway's configuration
    #[arg(long, value_name = "NAME=FILE")]
    secret_header: Vec<String>,
    /// A query parameter whose value is in a file
    #[arg(long, value_name = "NAME=FILE")]
    secret_query: Vec<String>,
    /// The table under `oauth` in the gateway's configuration whose access tokens are sent
    #[arg(long, value_name = "NAME")]
    oauth: Option<String>,
}

fn pairs(flags: &[String]) -> impl Iterator<Item = (&str, &str)> + Clone {
    flags.iter().filter_map(|flag| flag.split_once('='))
}

impl Target {
    /// Validates the flags. Errors quote no value, since it may be a credential.
    pub fn check(&self) -> Result<(), String> {
        let url = url_syntax::parse(&self.base_url).map_err(|error| format!("--base-url: {error}"))?;
        if url.query().is_some() || url.fragment().is_some() || self.base_url.contains(['{', '}']) {
            return Err("--base-url: the URL must have no query, fragment or braces".to_owned());
        }
        let mut flags = self.header.iter().chain(&self.secret_header).chain(&self.secret_query);
        if !flags.all(|flag| flag.split_once('=').is_some_and(|(name, value)| !name.is_empty() && !value.is_empty())) {
            return Err("--header takes NAME=VALUE, and --secret-header and --secret-query take NAME=FILE".to_owned());
        }
        if pairs(&self.secret_header)
            .any(|(_, file)| ["Bearer ", "Basic "].iter().any(|scheme| file.starts_with(scheme)))
        {
            return Err("--secret-header takes NAME=FILE: put the header's value in a file".to_owned());
        }
        let mut seen: BTreeSet<String> = self.oauth.iter().map(|_| "authorization".to_owned()).collect();
        for (name, value) in pairs(&self.header).chain(pairs(&self.secret_header)) {
            if name.parse::<HeaderName>().is_err() || HeaderValue::from_bytes(value.as_bytes()).is_err() {
                return Err("a header's name or value has an invalid character".to_owned());
            }
            if !seen.insert(header_key(name)) || name.eq_ignore_ascii_case("content-type") {
                return Err(format!("the header {name} is given twice, or comes from the description"));
            }
        }
        let is_secret = |name: &&str| CREDENTIAL_HEADERS.iter().any(|end| header_key(name).ends_with(end));
        match pairs(&self.header).map(|(name, _)| name).find(is_secret) {
            Some(name) => Err(format!("{name} is a credential: put its value in a file, and use --secret-header")),
            None => Ok(()),
        }
    }

    /// Whether the tools send a credential.
    pub const fn has_credentials(&self) -> bool {
        self.oauth.is_some() || !self.secret_header.is_empty() || !self.secret_query.is_empty()
    }

    /// Whether a flag sets a parameter of the description.
    pub fn supplies(&self, location: &str, name: &str) -> bool {
        let mut headers = pairs(&self.header).chain(pairs(&self.secret_header)).map(|(name, _)| header_key(name));
        match location {
            "header" => headers.any(|header| header == header_key(name)),
            "cookie" => headers.any(|header| header == "cookie"),
            _ => pairs(&self.secret_query).any(|(secret, _)| secret == name),
        }
    }

    /// Checks that no server would take a query parameter for a credential.
    pub fn check_query(&self, name: &str) -> Result<(), String> {
        let mut secrets = Variables::default();
        pairs(&self.secret_query).for_each(|(name, _)| secrets.reserve(name, "--secret-query".to_owned()));
        secrets.check(name)
    }

    /// The `http` settings of a tool, without its method and arguments.
    pub fn settings(&self, path: &str, content_type: Option<&str>) -> Result<Table, String> {
        let base = url_syntax::parse(&self.base_url)?;
        let names = pairs(&self.secret_query).map(|(name, _)| encode(name, b""));
        let query: Vec<String> = names.clone().map(|name| format!("{name}={{secret:{name}}}")).collect();
        let mark = if query.is_empty() { "" } else { "?" };
        let url = format!("{}{path}{mark}{}", base.as_str().trim_end_matches('/'), query.join("&"));
        let entry = |(name, value): (&str, &str)| (name.to_ascii_lowercase(), value.into());
        let tables: [(&str, Table); 3] = [
            (
                "headers",
                pairs(&self.header).chain(content_type.map(|value| ("content-type", value))).map(entry).collect(),
            ),
            ("secret_headers", pairs(&self.secret_header).map(entry).collect()),
            ("secrets", names.zip(pairs(&self.secret_query)).map(|(name, (_, file))| (name, file.into())).collect()),
        ];
        let tables = tables.into_iter().filter(|(_, table)| !table.is_empty());
        let texts = [("url", url)].into_iter().chain(self.oauth.clone().map(|name| ("oauth", name)));
        let texts = texts.map(|(key, text)| (key.to_owned(), text.into()));
        Ok(tables.map(|(key, table)| (key.to_owned(), table.into())).chain(texts).collect())
    }
}
