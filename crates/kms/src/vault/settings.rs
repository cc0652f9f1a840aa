//! The environment variables of Vault's and OpenBao's own clients.

use std::fmt::Display;
use std::path::Path;
use std::time::Duration;

use assent_platform::http::{ClientBuilder, Proxy};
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
}

/// Everything that the environment specifies about requests.
pub struct Settings {
    pub address: Url,
    /// With the certificate authorities and the client certificate.
    pub client: ClientBuilder,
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

struct Environment<'a>(&'a dyn Fn(&str) -> Option<String>);

impl Settings {
    /// `None` if no address is set.
    pub fn read(lookup: &dyn Fn(&str) -> Option<String>) -> Result<Option<Settings>, KmsError> {
        let environment = Environment(lookup);
        let Some(address) = environment.get("AGENT_ADDR").or_else(|| environment.get("ADDR")) else { return Ok(None) };
        let address = http::parse(&address.name, &address.value)?;
        if let Some(wrap) = environment.get("WRAP_TTL") {
            return Err(wrap.invalid("is not supported, because a wrapped response has no key; unset it"));
        }
        if environment.is_true("SRV_LOOKUP")? && address.port().is_none() {
            return Err(KmsError::Failed("VAULT_SRV_LOOKUP is not supported; put the port in VAULT_ADDR".to_owned()));
        }
        let timeout = environment.parse("CLIENT_TIMEOUT", "must be a duration, such as 30 or 1m30s", duration)?;
        let proxy_url = |text: &str| Url::parse(text).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
        let proxy = if environment.get("PROXY_ADDR").is_some() { "PROXY_ADDR" } else { "HTTP_PROXY" };
        let proxy = environment.parse(proxy, "must have the form http://HOST:PORT or https://HOST:PORT", proxy_url)?;
        Ok(Some(Settings {
            address,
            client: environment.with_identity(environment.with_authorities(ClientBuilder::without_timeout())?)?,
            proxy: proxy.map_or_else(|| Proxy::from_variables(lookup), |url| Proxy::fixed(&url)),
            server_name: environment.get("TLS_SERVER_NAME"),
            token: environment.get("TOKEN"),
            headers: environment.headers()?,
            timeout: timeout.filter(|timeout| !timeout.is_zero()).unwrap_or(CALL_MAX),
            retries: environment.parse("MAX_RETRIES", "must be a number", |text| text.parse().ok())?.unwrap_or(0),
            follows_redirect: !environment.is_true("DISABLE_REDIRECTS")?,
            wants_no_verification: environment.is_true("SKIP_VERIFY").unwrap_or(false),
        }))
    }
}

impl Environment<'_> {
    /// OpenBao's spelling wins even if it is blank, as in its own client.
    fn get(&self, suffix: &str) -> Option<Variable> {
        let mut names = ["BAO", "VAULT"].into_iter().map(|prefix| format!("{prefix}_{suffix}"));
        let (value, name) = names.find_map(|name| Some((Zeroizing::new(self.0(&name)?), name)))?;
        Some(Variable { name, value: value.trim().to_owned().into() }).filter(|variable| !variable.value.is_empty())
    }

    fn parse<T>(&self, suffix: &str, rule: &str, parse: impl Fn(&str) -> Option<T>) -> Result<Option<T>, KmsError> {
        self.get(suffix).map(|variable| parse(&variable.value).ok_or_else(|| variable.invalid(rule))).transpose()
    }

    fn is_true(&self, suffix: &str) -> Result<bool, KmsError> {
        let parse = |text: &str| match text.to_ascii_lowercase().as_str() {
            "1" | "t" | "true" => Some(true),
            "0" | "f" | "false" => Some(false),
            _ => None,
        };
        Ok(self.parse(suffix, "must be true or false", parse)? == Some(true))
    }

    fn with_authorities(&self, client: ClientBuilder) -> Result<ClientBuilder, KmsError> {
        if let Some(file) = self.get("CACERT") {
            return http::with_ca(client, Path::new(file.value.as_str()));
        }
        if let Some(pem) = self.get("CACERT_BYTES") {
            return client.ca_pem(pem.value.as_bytes()).map_err(|_| pem.invalid("contains no PEM certificate"));
        }
        let Some(directory) = self.get("CAPATH") else { return Ok(client) };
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
        match (self.get("CLIENT_CERT"), self.get("CLIENT_KEY")) {
            (None, None) => Ok(client),
            (Some(certificate), Some(key)) => {
                let pem = Zeroizing::new([read(&certificate)?.as_slice(), read(&key)?.as_slice()].join(&b'\n'));
                client.identity_pem(&pem).map_err(|error| certificate.invalid(format!("and {}: {error}", key.name)))
            }
            _ => Err(KmsError::Failed("set both VAULT_CLIENT_CERT and VAULT_CLIENT_KEY, or neither".to_owned())),
        }
    }

    fn headers(&self) -> Result<HeaderMap, KmsError> {
        let header = |(name, value): (&String, &Value)| {
            let name = HeaderName::try_from(name).ok().filter(|name| !name.as_str().starts_with("x-vault-"))?;
            Some((name, secret_header(value.as_str()?)?))
        };
        let custom = |text: &str| serde_json::from_str::<Map<_, _>>(text).ok()?.iter().map(header).collect();
        let rule = "must be a JSON object of strings, without X-Vault- headers";
        let mut headers: HeaderMap = self.parse("HEADERS", rule, custom)?.unwrap_or_default();
        headers.insert("x-vault-request", HeaderValue::from_static("true"));
        for (suffix, name) in [("NAMESPACE", "x-vault-namespace"), ("MFA", "x-vault-mfa")] {
            if let Some(value) = self.parse(suffix, "contains a control character", secret_header)? {
                headers.insert(name, value);
            }
        }
        Ok(headers)
    }
}

/// A header's value that logs omit.
pub fn secret_header(text: &str) -> Option<HeaderValue> {
    let mut value = HeaderValue::from_str(text).ok()?;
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
        assert!(!settings.headers.contains_key("x-vault-namespace"));
        assert_eq!(settings.proxy.for_url(&settings.address), Some("http://first.example/"));
    }

    #[test]
    fn a_timeout_is_seconds_or_a_go_duration() {
        let timeout = |text| read(&[("VAULT_CLIENT_TIMEOUT", text)]).ok().map(|settings| settings.timeout.as_millis());
        assert_eq!(["45", "1m30s", "1.5s", "500ms", "0"].map(timeout), [45_000, 90_000, 1_500, 500, 20_000].map(Some));
        assert_eq!(["soon", "1m30", "-5s", "1e99h"].map(timeout), [None; 4]);
    }

    #[test]
    fn a_variable_that_cannot_be_honoured_is_named_without_its_value() {
        for (name, value) in [
            ("VAULT_ADDR", "unix:///run/s3cret.sock"),
            ("VAULT_WRAP_TTL", "5m"),
            ("VAULT_SRV_LOOKUP", "true"),
            ("VAULT_CLIENT_KEY", "s3cret.pem"),
            ("BAO_CACERT_BYTES", "s3cret"),
            ("VAULT_PROXY_ADDR", "socks5://u:s3cret@proxy.example"),
            ("VAULT_HEADERS", r#"{"X-Vault-Token": "s3cret"}"#),
            ("VAULT_DISABLE_REDIRECTS", "maybe"),
        ] {
            let error = read(&[(name, value)]).err().unwrap().to_string();
            assert!(error.contains(name) && !error.contains("s3cret"), "{error}");
        }
    }
}
