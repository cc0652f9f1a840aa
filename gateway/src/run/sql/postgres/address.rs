//! A database address in one of libpq's two forms: a URL, or `keyword=value` pairs.

use std::error::Error as _;
use std::path::{Path, PathBuf};

use percent_encoding::percent_decode_str;
use tokio_postgres::Config;
use tokio_postgres::config::{Host, SslMode, SslNegotiation, TargetSessionAttrs};

use super::tls::{TLS_OPTIONS, Tls};

const NOT_AN_ADDRESS: &str = "this is not a database address such as postgresql://user:password@host/name";

/// A server, a database and the credentials for it.
#[derive(Clone, PartialEq, Eq)]
pub struct Address {
    /// The options that the client library handles.
    pub config: Config,
    /// The TLS options, of which the library knows too few.
    pub tls: Tls,
    /// The server's socket, if the host is a directory.
    pub unix_socket: Option<PathBuf>,
}

/// An option's name, its decoded value, and the text of both as it was written.
type Pair<'a> = (&'a str, String, &'a str);

impl Address {
    /// Parses an address. Relative paths start at `directory`. No error quotes the text, which contains the password.
    pub fn parse(text: &str, directory: &Path) -> Result<Address, String> {
        let is_url = text.starts_with("postgres://") || text.starts_with("postgresql://");
        let parts = if is_url { split_url(text) } else { split_pairs(text).map(|pairs| ("", pairs)) };
        let (start, pairs) = parts.ok_or(NOT_AN_ADDRESS)?;
        if !pairs.iter().all(|(name, ..)| name.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'_')) {
            return Err(NOT_AN_ADDRESS.to_owned());
        }
        let (tls, others): (Vec<_>, Vec<_>) = pairs.into_iter().partition(|(name, ..)| TLS_OPTIONS.contains(name));
        let others: Vec<&str> = others.iter().map(|(.., written)| *written).collect();
        let rest = if is_url { format!("{start}?{}", others.join("&")) } else { others.join(" ") };
        let mut config: Config = rest.parse().map_err(|error: tokio_postgres::Error| {
            match error.source().map(ToString::to_string).unwrap_or_default() {
                cause if cause.starts_with("unknown option") => cause.replace("unknown", "unsupported"),
                cause if cause.starts_with("invalid value for option") => cause,
                _ => NOT_AN_ADDRESS.to_owned(),
            }
        })?;
        // See `stream.rs`. The library calls a connector only for a host with a name.
        config.ssl_mode(SslMode::Require).ssl_negotiation(SslNegotiation::Direct);
        if config.get_hosts().is_empty() {
            for address in config.get_hostaddrs().to_vec() {
                config.host(address.to_string());
            }
        }
        let unix_socket = unix_socket(&config)?;
        let tls = Tls::new(&tls.into_iter().map(|(name, value, _)| (name, value)).collect(), directory)?;
        // Like libpq: a Unix socket is never encrypted.
        Ok(Address { config, tls: if unix_socket.is_some() { Tls::DISABLED } else { tls }, unix_socket })
    }

    /// The database's name in labels.
    pub fn database(&self) -> &str {
        self.config.get_dbname().unwrap_or("postgres")
    }
}

fn unix_socket(config: &Config) -> Result<Option<PathBuf>, String> {
    let is_simple = config.get_hostaddrs().is_empty() && config.get_target_session_attrs() == TargetSessionAttrs::Any;
    match config.get_hosts() {
        [] => Err("the address has no host".to_owned()),
        [Host::Unix(directory)] if is_simple => {
            Ok(Some(directory.join(format!(".s.PGSQL.{}", config.get_ports().first().unwrap_or(&5432)))))
        }
        hosts if hosts.iter().all(|host| matches!(host, Host::Tcp(_))) => Ok(None),
        _ => Err("a Unix socket cannot be combined with other hosts, hostaddr or target_session_attrs".to_owned()),
    }
}

/// The part of a URL before its query, and the query's options.
fn split_url(url: &str) -> Option<(&str, Vec<Pair<'_>>)> {
    // As in the library, the credentials end at the first `@` and may contain a `?`.
    let credentials = url.find('@').unwrap_or(0);
    let Some(mark) = url.get(credentials..)?.find('?') else { return Some((url, Vec::new())) };
    let (start, query) = url.split_at_checked(credentials + mark)?;
    let pairs = query.get(1..)?.split('&').filter(|pair| !pair.is_empty()).map(|pair| {
        let (name, value) = pair.split_once('=')?;
        Some((name, percent_decode_str(value).decode_utf8().ok()?.into_owned(), pair))
    });
    Some((start, pairs.collect::<Option<_>>()?))
}

fn split_pairs(mut text: &str) -> Option<Vec<Pair<'_>>> {
    let mut pairs = Vec::new();
    while !text.is_empty() {
        let (name, rest) = text.split_once('=')?;
        let (mut chars, mut value) = (rest.trim_start().chars(), String::new());
        let is_quoted = chars.as_str().starts_with('\'');
        if is_quoted {
            chars.next();
        }
        loop {
            match chars.next() {
                Some('\\') => value.extend(chars.next()),
                Some('\'') if is_quoted => break,
                Some(c) if is_quoted || !c.is_whitespace() => value.push(c),
                None if is_quoted => return None,
                _ => break,
            }
        }
        pairs.push((name.trim_end(), value, text.strip_suffix(chars.as_str())?));
        text = chars.as_str().trim_start();
    }
    Some(pairs)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(text: &str) -> Result<Address, String> {
        Address::parse(text, Path::new("/etc/gateway"))
    }

    #[test]
    fn both_forms_mean_the_same() {
        let url = "postgresql://ann:a?b%20'c@db.test:6432/shop?sslmode=verify-ca&connect_timeout=3&sslrootcert=my%20ca";
        let pairs = r"host=db.test port = 6432 sslrootcert='/etc/gateway/my ca' user=ann password='a?b \'c'
            dbname=shop sslmode=verify-ca connect_timeout=3";
        assert!(parse(url).unwrap() == parse(pairs).unwrap());
        let socket = parse("postgres:///shop?host=/sockets&port=7").unwrap().unix_socket;
        assert_eq!(socket, Some("/sockets/.s.PGSQL.7".into()));
    }

    #[test]
    fn errors_name_the_option_and_never_the_password() {
        for (options, expected) in [
            ("sslcrl=x", "unsupported option `sslcrl`"),
            ("sslmode=sure", "sslmode must be"),
            ("connect_timeout=soon", "`connect_timeout`"),
            ("sslmode=verify-ca", "needs sslrootcert"),
            ("sslmode=require&sslrootcert=system", "needs sslmode=verify-full"),
            ("sslmode=disable&sslrootcert=ca", "sslmode=disable"),
            ("sslcert=me", "sslkey"),
            ("sslnegotiation=direct", "sslnegotiation"),
        ] {
            let error = parse(&format!("postgresql://ann:hunter2@db.test/shop?{options}")).err().unwrap();
            assert!(error.contains(expected) && !error.contains("hunter2"), "{error}");
        }
        for text in ["mysql://ann:hunter2@db.test/shop?a=b", "hunter2", "password='hunter2"] {
            assert_eq!(parse(text).err().unwrap(), NOT_AN_ADDRESS);
        }
    }
}
