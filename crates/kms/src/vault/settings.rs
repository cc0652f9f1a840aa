//! The environment variables of Vault's and OpenBao's own clients. An optional one that cannot be honoured is ignored with a warning.

use std::fmt::Display;
use std::path::Path;
use std::time::Duration;

use assent_platform::http::{ClientBuilder, Proxy, warn_once};
use reqwest::Url;
use reqwest::header::{HeaderMap, HeaderName, HeaderValue};
use serde_json::{Map, Value};
use zeroize::Zeroizing;

use crate::limits::CALL_MAX;
use crate::{KmsError, http};

/// A variable that is set.
pub struct Variable {
    pub name: String,
    pub value: Zeroizing<String>,
}

impl Variable {
    /// The error does not repeat the value, which may be a secret.
    pub fn invalid(&self, why: impl Display) -> KmsError {
        KmsError::Failed(format!("{} {why}", self.name))
    }

    fn ignore(&self, why: &str) {
        warn_once(&format!("{} is ignored: {why}", self.name));
    }
}

/// Everything that the environment specifies about requests.
pub struct Settings {
    pub address: Url,
    pub tls: Tls,
    pub proxy: Proxy,
    pub server_name: Option<Variable>,
    pub token: Option<Variable>,
    pub headers: HeaderMap,
    pub timeout: Duration,
    pub retries: u32,
    pub follows_redirect: bool,
    /// Certificates are verified nevertheless; a failure explains that.
    pub wants_no_verification: bool,
}

/// The certificate authorities and the client certificate. Their files are read only for a request that uses TLS.
pub struct Tls {
    ca_file: Option<Variable>,
    ca_pem: Option<Variable>,
    ca_directory: Option<Variable>,
    certificate: Option<Variable>,
    key: Option<Variable>,
}

struct Environment<'a>(&'a dyn Fn(&str) -> Option<String>);

impl Settings {
    /// `None` if no address is set.
    pub fn read(lookup: &dyn Fn(&str) -> Option<String>) -> Result<Option<Settings>, KmsError> {
        let environment = Environment(lookup);
        let Some(address) = environment.address()? else { return Ok(None) };
        if let Some(wrap) = environment.get("WRAP_TTL") {
            wrap.ignore("a wrapped response has no key");
        }
        if environment.is_true("SRV_LOOKUP") && address.port().is_none() {
            warn_once("VAULT_SRV_LOOKUP is ignored: put the host and port in VAULT_ADDR");
        }
        let timeout = environment.parse("CLIENT_TIMEOUT", "it must be a duration, such as 30 or 1m30s", duration);
        let proxy_url = |text: &str| Url::parse(text).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
        let proxy = if environment.get("PROXY_ADDR").is_some() { "PROXY_ADDR" } else { "HTTP_PROXY" };
        let proxy = environment.parse(proxy, "it must have the form http://HOST:PORT or https://HOST:PORT", proxy_url);
        Ok(Some(Settings {
            address,
            tls: Tls {
                ca_file: environment.get("CACERT"),
                ca_pem: environment.get("CACERT_BYTES"),
                ca_directory: environment.get("CAPATH"),
                certificate: environment.get("CLIENT_CERT"),
                key: environment.get("CLIENT_KEY"),
            },
            proxy: proxy.map_or_else(|| Proxy::from_variables(lookup), |url| Proxy::fixed(&url)),
            server_name: environment.get("TLS_SERVER_NAME"),
            token: environment.get("TOKEN"),
            headers: environment.headers()?,
            timeout: timeout.filter(|timeout| !timeout.is_zero()).unwrap_or(CALL_MAX),
            retries: environment.parse("MAX_RETRIES", "it must be a number", |text| text.parse().ok()).unwrap_or(0),
            follows_redirect: !environment.is_true("DISABLE_REDIRECTS"),
            wants_no_verification: environment.is_true("SKIP_VERIFY"),
        }))
    }
}

impl Environment<'_> {
    /// OpenBao's spelling wins, unless it is blank.
    fn get(&self, suffix: &str) -> Option<Variable> {
        ["BAO", "VAULT"].into_iter().find_map(|prefix| {
            let name = format!("{prefix}_{suffix}");
            let value = Zeroizing::new(Zeroizing::new(self.0(&name)?).trim().to_owned());
            (!value.is_empty()).then_some(Variable { name, value })
        })
    }

    fn parse<T>(&self, suffix: &str, rule: &str, parse: impl Fn(&str) -> Option<T>) -> Option<T> {
        let variable = self.get(suffix)?;
        let parsed = parse(&variable.value);
        if parsed.is_none() {
            variable.ignore(rule);
        }
        parsed
    }

    fn is_true(&self, suffix: &str) -> bool {
        let parse = |text: &str| match text.to_ascii_lowercase().as_str() {
            "1" | "t" | "true" => Some(true),
            "0" | "f" | "false" => Some(false),
            _ => None,
        };
        self.parse(suffix, "it must be true or false", parse) == Some(true)
    }

    /// The agent's address if it is usable, or else the server's.
    fn address(&self) -> Result<Option<Url>, KmsError> {
        let parse = |variable: &Variable| http::parse(&variable.name, &variable.value);
        match (self.get("AGENT_ADDR"), self.get("ADDR")) {
            (Some(agent), Some(server)) => match parse(&agent) {
                Ok(url) => {
                    warn_once(&format!("requests go to {}, not to {}; unset one of them", agent.name, server.name));
                    Ok(Some(url))
                }
                Err(error) => {
                    warn_once(&format!("{error}; {} is used instead", server.name));
                    parse(&server).map(Some)
                }
            },
            (agent, server) => agent.or(server).as_ref().map(parse).transpose(),
        }
    }

    fn headers(&self) -> Result<HeaderMap, KmsError> {
        let header = |(name, value): (&String, &Value)| {
            let name = HeaderName::try_from(name).ok().filter(|name| !name.as_str().starts_with("x-vault-"))?;
            Some((name, secret_header(value.as_str()?)?))
        };
        let custom = |text: &str| serde_json::from_str::<Map<_, _>>(text).ok()?.iter().map(header).collect();
        let rule = "it must be a JSON object of strings, without X-Vault- headers";
        let mut headers: HeaderMap = self.parse("HEADERS", rule, custom).unwrap_or_default();
        headers.insert("x-vault-request", HeaderValue::from_static("true"));
        if let Some(value) = self.parse("MFA", "it contains a control character", secret_header) {
            headers.insert("x-vault-mfa", value);
        }
        // Ignoring the namespace would select another key.
        if let Some(namespace) = self.get("NAMESPACE") {
            let value =
                secret_header(&namespace.value).ok_or_else(|| namespace.invalid("contains a control character"))?;
            headers.insert("x-vault-namespace", value);
        }
        Ok(headers)
    }
}

impl Tls {
    /// An unusable client certificate is only a warning, because the server may not ask for one.
    pub fn client(&self) -> Result<ClientBuilder, KmsError> {
        let client = self.with_authorities(ClientBuilder::without_timeout())?;
        Ok(self.with_identity(client.clone()).unwrap_or_else(|error| {
            warn_once(&format!("no client certificate is presented to Vault: {error}"));
            client
        }))
    }

    fn with_authorities(&self, client: ClientBuilder) -> Result<ClientBuilder, KmsError> {
        if let Some(file) = &self.ca_file {
            return http::with_ca(client, Path::new(file.value.as_str()));
        }
        if let Some(pem) = &self.ca_pem {
            return client.ca_pem(pem.value.as_bytes()).map_err(|_| pem.invalid("contains no PEM certificate"));
        }
        let Some(directory) = &self.ca_directory else { return Ok(client) };
        let files = files_below(Path::new(directory.value.as_str()));
        let files = files.map_err(|error| directory.invalid(format!("cannot be read: {error}")))?;
        if files.is_empty() {
            return Err(directory.invalid("contains no certificate"));
        }
        files.iter().try_fold(client, |client, file| http::with_ca(client, file))
    }

    fn with_identity(&self, client: ClientBuilder) -> Result<ClientBuilder, KmsError> {
        let read = |file: &Variable| {
            let bytes = std::fs::read(file.value.as_str()).map(Zeroizing::new);
            bytes.map_err(|error| file.invalid(format!("cannot be read: {error}")))
        };
        match (&self.certificate, &self.key) {
            (None, None) => Ok(client),
            (Some(certificate), Some(key)) => {
                let pem = Zeroizing::new([read(certificate)?.as_slice(), read(key)?.as_slice()].join(&b'\n'));
                client.identity_pem(&pem).map_err(|error| certificate.invalid(format!("and {}: {error}", key.name)))
            }
            _ => Err(KmsError::Failed("set both VAULT_CLIENT_CERT and VAULT_CLIENT_KEY, or neither".to_owned())),
        }
    }
}

/// A header's value that logs omit.
pub fn secret_header(text: &str) -> Option<HeaderValue> {
    let mut value = HeaderValue::from_bytes(text.as_bytes()).ok()?;
    value.set_sensitive(true);
    Some(value)
}

/// Links to directories, which Kubernetes puts into a mounted secret, are skipped.
fn files_below(directory: &Path) -> std::io::Result<Vec<std::path::PathBuf>> {
    let mut files = Vec::new();
    for entry in std::fs::read_dir(directory)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            files.extend(files_below(&entry.path())?);
        } else if entry.path().is_file() {
            files.push(entry.path());
        }
    }
    Ok(files)
}

/// Seconds, or a duration as Go writes it.
fn duration(text: &str) -> Option<Duration> {
    const UNITS: [(&str, f64); 7] =
        [("ns", 1e-9), ("us", 1e-6), ("ms", 1e-3), ("s", 1.0), ("m", 60.0), ("h", 3600.0), ("d", 86_400.0)];
    if let Ok(seconds) = text.parse() {
        return Some(Duration::from_secs(seconds));
    }
    let (mut rest, mut seconds) = (text, 0.0);
    while !rest.is_empty() {
        let (number, tail) = rest.split_at(rest.find(char::is_alphabetic)?);
        let (tail, factor) = UNITS.iter().find_map(|(unit, factor)| Some((tail.strip_prefix(unit)?, factor)))?;
        (rest, seconds) = (tail, seconds + number.parse::<f64>().ok()? * factor);
    }
    Duration::try_from_secs_f64(seconds).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(variables: &[(&str, &str)]) -> Result<Settings, KmsError> {
        let all = [variables, &[("VAULT_ADDR", "https://vault.example")]].concat();
        Settings::read(&|name| all.iter().find(|set| set.0 == name).map(|set| set.1.to_owned())).map(Option::unwrap)
    }

    #[test]
    fn variables_take_precedence_as_in_the_clients_of_vault_and_openbao() {
        let settings = read(&[
            ("VAULT_AGENT_ADDR", "https://agent.example\n"),
            ("VAULT_TOKEN", "vault"),
            ("BAO_TOKEN", "bao"),
            ("VAULT_NAMESPACE", "team"),
            ("BAO_NAMESPACE", ""),
            ("VAULT_PROXY_ADDR", "http://first.example"),
            ("VAULT_HTTP_PROXY", "http://second.example"),
            ("HTTPS_PROXY", "http://third.example"),
            ("NO_PROXY", "*"),
        ])
        .unwrap();
        assert_eq!(settings.address.as_str(), "https://agent.example/");
        assert_eq!(settings.token.unwrap().value.as_str(), "bao");
        assert_eq!(settings.headers["x-vault-namespace"], "team");
        assert_eq!(settings.proxy.for_url(&settings.address), Some("http://first.example/"));
    }

    #[test]
    fn a_timeout_is_seconds_or_a_go_duration() {
        let timeout = |text| read(&[("VAULT_CLIENT_TIMEOUT", text)]).ok().map(|settings| settings.timeout.as_millis());
        assert_eq!(["45", "1m30s", "1.5s", "500ms", "0"].map(timeout), [45_000, 90_000, 1_500, 500, 20_000].map(Some));
        assert_eq!(["soon", "1m30", "-5s", "1e99h"].map(timeout), [Some(20_000); 4]);
    }

    #[test]
    fn a_blank_or_unusable_optional_variable_changes_nothing() {
        for variable in [
            ("BAO_ADDR", ""),
            ("BAO_TOKEN", " "),
            ("VAULT_AGENT_ADDR", "unix:///run/agent.sock"),
            ("VAULT_WRAP_TTL", "5m"),
            ("VAULT_SRV_LOOKUP", "true"),
            ("VAULT_CLIENT_KEY", "key.pem"),
            ("VAULT_PROXY_ADDR", "socks5://proxy.example"),
            ("VAULT_HEADERS", r#"{"X-Vault-Token": "other"}"#),
            ("VAULT_DISABLE_REDIRECTS", "maybe"),
        ] {
            let settings = read(&[variable, ("VAULT_TOKEN", "token")]).unwrap();
            assert_eq!(settings.address.as_str(), "https://vault.example/");
            assert_eq!(settings.token.unwrap().value.as_str(), "token");
            assert_eq!((settings.proxy.for_url(&settings.address), settings.headers.len()), (None, 1));
            assert!(settings.tls.client().is_ok(), "{variable:?}");
        }
    }

    #[test]
    fn a_variable_that_cannot_be_ignored_is_named_without_its_value() {
        for (name, value) in [
            ("VAULT_ADDR", "unix:///run/s3cret.sock"),
            ("BAO_CACERT_BYTES", "s3cret"),
            ("VAULT_NAMESPACE", "s3cret\na"),
        ] {
            let error = read(&[(name, value)]).and_then(|settings| settings.tls.client()).err().unwrap().to_string();
            assert!(error.contains(name) && !error.contains("s3cret"), "{error}");
        }
    }
}
