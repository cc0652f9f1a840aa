//! The addresses under which the console answers. Any other `Host` is refused, which defeats DNS rebinding.

use std::net::SocketAddr;
use std::str::FromStr;

use assent_platform::http::is_loopback;
use url::Url;

use crate::error::StartError;

/// The address at which people reach the console: a scheme, a host, a port and a path.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PublicUrl {
    origin: String,
    base: String,
}

impl FromStr for PublicUrl {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let url = Url::parse(text).map_err(|_| "give a URL such as https://assent.example.com")?;
        let origin = url.origin().ascii_serialization();
        if url.as_str().strip_prefix(&origin) != Some(url.path()) {
            return Err("give only scheme, host, port and path, such as https://example.com/assent");
        }
        let base = url.path().strip_suffix('/').unwrap_or(url.path()).to_owned();
        // The path goes into markup and a cookie unescaped.
        let is_plain =
            |part: &str| !part.is_empty() && part.bytes().all(|b| b.is_ascii_alphanumeric() || b"-._~".contains(&b));
        if !base.split('/').skip(1).all(is_plain) {
            return Err("the parts of the path may contain only letters, digits and - . _ ~");
        }
        match url.scheme() {
            "https" => Ok(PublicUrl { origin, base }),
            "http" if is_loopback(&url) => Ok(PublicUrl { origin, base }),
            _ => Err("use https: people send their tokens to this address"),
        }
    }
}

/// The web origin of one request, as browsers write it in `Origin`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WebOrigin(String);

impl WebOrigin {
    /// The origin as text.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Whether the browser uses TLS.
    pub fn is_secure(&self) -> bool {
        self.0.starts_with("https:")
    }

    /// The port, unless it is the scheme's default.
    pub fn port(&self) -> Option<u16> {
        self.0.rsplit_once(':')?.1.parse().ok()
    }
}

/// The console's addresses.
#[derive(Debug, Clone)]
pub struct Site {
    public: WebOrigin,
    url: String,
    base: String,
    serves_tls: bool,
}

impl Site {
    /// The site of a console that listens on `address`.
    pub fn new(address: SocketAddr, public: Option<&PublicUrl>, serves_tls: bool) -> Result<Site, StartError> {
        let base = public.map(|url| url.base.clone()).unwrap_or_default();
        let public = match public {
            Some(url) => url.origin.clone(),
            None if address.ip().is_loopback() => format!("{}://{address}", scheme(serves_tls)),
            None => {
                return Err(StartError(format!(
                    "{address} is reachable from other machines; give the https address that people use as --public-url"
                )));
            }
        };
        Ok(Site { url: format!("{public}{base}"), base, public: WebOrigin(public), serves_tls })
    }

    /// The public address, without a trailing slash.
    pub fn public_url(&self) -> &str {
        &self.url
    }

    /// The path of the public address: empty, or one such as `/assent`.
    pub fn base(&self) -> &str {
        &self.base
    }

    /// Whether a proxy terminates TLS in front of the console.
    pub fn is_behind_proxy(&self) -> bool {
        self.public.is_secure() && !self.serves_tls
    }

    /// The origin of a request with this `Host`, if it is the public one or a loopback name. Loopback may have any port, for tunnels.
    pub fn origin_of(&self, host: &str) -> Option<WebOrigin> {
        if !host.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-_:[]".contains(&byte)) {
            return None;
        }
        let parse = |is_secure| Url::parse(&format!("{}://{host}", scheme(is_secure))).ok();
        let origin = |url: Url| WebOrigin(url.origin().ascii_serialization());
        let public = parse(self.public.is_secure()).map(origin).filter(|origin| *origin == self.public);
        public.or_else(|| parse(self.serves_tls).filter(is_loopback).map(origin))
    }
}

const fn scheme(is_secure: bool) -> &'static str {
    if is_secure { "https" } else { "http" }
}
