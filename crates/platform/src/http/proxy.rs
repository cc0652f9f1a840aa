//! The rule for proxies, and the test for loopback.

use std::net::IpAddr;

use hyper_util::client::proxy::matcher::Matcher;
use reqwest::Url;

use super::warning::warn_once;

/// Whether a host, without a port, is `localhost` or a loopback address. An IPv6 address may be in brackets.
pub fn is_loopback_host(host: &str) -> bool {
    let address = host.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')).unwrap_or(host);
    host.eq_ignore_ascii_case("localhost") || address.parse().is_ok_and(|address: IpAddr| address.is_loopback())
}

/// Whether a URL's host is this machine.
pub fn is_loopback(url: &Url) -> bool {
    url.host_str().is_some_and(is_loopback_host)
}

/// Whether secrets may be sent to a URL: it is `https`, or `http` on loopback.
pub fn is_secure(url: &Url) -> bool {
    url.scheme() == "https" || (url.scheme() == "http" && is_loopback(url))
}

/// The choice of a proxy for each request. It has no `Debug`, because a proxy's URL may contain a password.
#[derive(Clone, Default)]
pub struct Proxy {
    http: Option<String>,
    https: Option<String>,
    /// The value of `NO_PROXY`; `None` if nothing is exempt, not even loopback.
    exempt: Option<String>,
}

impl Proxy {
    /// No proxy.
    pub fn none() -> Proxy {
        Proxy::default()
    }

    /// A proxy that a setting names for one destination. It takes every request.
    pub fn fixed(url: &Url) -> Proxy {
        Proxy { http: Some(url.to_string()), https: Some(url.to_string()), exempt: None }
    }

    /// `HTTP_PROXY`, `HTTPS_PROXY` or else `ALL_PROXY`, except for loopback and `NO_PROXY`. Lower-case names come second.
    pub fn from_environment() -> Proxy {
        Proxy::from_variables(|name| std::env::var(name).ok())
    }

    /// Like [`Proxy::from_environment`], with variables from a function.
    pub fn from_variables(lookup: impl Fn(&str) -> Option<String>) -> Proxy {
        let set = |name: &str| lookup(name).filter(|value| !value.is_empty());
        let variable = |name: &str| set(name).or_else(|| set(&name.to_lowercase()));
        let proxy = |name| {
            let (name, value) = [name, "ALL_PROXY"].into_iter().find_map(|name| Some((name, variable(name)?)))?;
            let value = if value.contains("://") { value } else { format!("http://{value}") };
            // A SOCKS proxy is kept, so that requests fail instead of bypassing it.
            let is_known = |url: Url| ["http", "https"].contains(&url.scheme()) || url.scheme().starts_with("socks");
            if !Url::parse(&value).is_ok_and(is_known) {
                warn_once(&format!(
                    "{name} is ignored: it must be an http or https URL, with its password percent-encoded"
                ));
                return None;
            }
            Some(value)
        };
        let exempt = Some(variable("NO_PROXY").unwrap_or_default());
        Proxy { http: proxy("HTTP_PROXY"), https: proxy("HTTPS_PROXY"), exempt }
    }

    /// The URL of the proxy that takes a request, if any.
    pub fn for_url(&self, url: &Url) -> Option<&str> {
        let proxy = if url.scheme() == "https" { self.https.as_deref() } else { self.http.as_deref() }?;
        let is_exempt = self.exempt.as_ref().is_some_and(|list| is_loopback(url) || is_listed(list, url));
        (!is_exempt).then_some(proxy)
    }
}

/// hyper matches domains, addresses and networks. As in Go, an entry may also start with `*.` or end in a port, and `*` includes addresses.
fn is_listed(list: &str, url: &Url) -> bool {
    let port = format!(":{}", url.port_or_known_default().unwrap_or_default());
    let hosts: Vec<&str> =
        list.split(',').map(str::trim).map(|host| host.strip_suffix(&port).unwrap_or(host)).collect();
    let plain: Vec<&str> = hosts.iter().map(|host| host.trim_matches(['*', '[', ']'])).collect();
    let matcher = Matcher::builder().all("http://proxy").no(plain.join(",")).build_lossy();
    hosts.contains(&"*")
        || url.origin().ascii_serialization().parse().is_ok_and(|uri| matcher.intercept(&uri).is_none())
}
