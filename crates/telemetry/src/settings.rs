//! The section `[telemetry]` of a configuration.

use std::path::{Path, PathBuf};
use std::time::Duration;

use serde::Deserialize;
use tonic::transport::{Certificate, Channel, ClientTlsConfig, Endpoint};

/// Longest time for one message to the collector.
const EXPORT_MAX: Duration = Duration::from_secs(5);
const CONNECT_MAX: Duration = Duration::from_secs(2);

/// Where spans go, and of which calls.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Settings {
    /// The collector's URL for OTLP over gRPC. Default: there are no traces.
    pub otlp: Option<String>,
    /// PEM file of the authority that the collector's certificate is from, for `https`.
    pub ca: Option<PathBuf>,
    /// The share of the traces that begin here. Whoever sends a trace along has decided already. Default: 0.01.
    pub sample: f64,
}

impl Default for Settings {
    fn default() -> Self {
        Settings { otlp: None, ca: None, sample: 0.01 }
    }
}

/// A setting that cannot be used.
#[derive(Debug, thiserror::Error)]
#[error("{key}: {message}")]
pub struct SettingsError {
    /// The key, with its section.
    pub key: &'static str,
    /// What is wrong and what would be right.
    pub message: String,
}

const fn wrong(key: &'static str, message: String) -> SettingsError {
    SettingsError { key, message }
}

impl Settings {
    /// Makes a relative path one below the configuration's folder.
    pub fn resolve(&mut self, folder: &Path) {
        self.ca = self.ca.take().map(|ca| folder.join(ca));
    }

    /// Looks at the values; nothing is read or connected to.
    pub fn check(&self) -> Result<(), SettingsError> {
        if !(0.0..=1.0).contains(&self.sample) {
            return Err(wrong("telemetry.sample", format!("is {}; it must be a fraction from 0 to 1", self.sample)));
        }
        self.endpoint().map(drop)
    }

    fn endpoint(&self) -> Result<Option<Endpoint>, SettingsError> {
        const OTLP: &str = "telemetry.otlp";
        let Some(url) = &self.otlp else { return Ok(None) };
        let shape = || wrong(OTLP, format!("{url:?} is not a collector URL, such as http://127.0.0.1:4317"));
        let endpoint = Endpoint::from_shared(url.clone()).map_err(|_| shape())?;
        let (scheme, path) = (endpoint.uri().scheme_str(), endpoint.uri().path());
        if !path.trim_matches('/').is_empty() {
            let message = format!("{url:?} has a path, as for OTLP over HTTP; give the port for gRPC, usually 4317");
            return Err(wrong(OTLP, message));
        }
        match (scheme, &self.ca) {
            (Some("http"), None) | (Some("https"), Some(_)) => Ok(Some(endpoint)),
            (Some("https"), None) => Err(wrong(
                "telemetry.ca",
                "is missing; specify the CA that issued the collector's certificate".to_owned(),
            )),
            (Some("http"), Some(_)) => {
                Err(wrong("telemetry.ca", "is set, but telemetry.otlp is not encrypted; use https".to_owned()))
            }
            _ => Err(shape()),
        }
    }

    /// A connection that is made when there is something to send.
    pub(crate) fn channel(&self) -> Result<Option<Channel>, SettingsError> {
        let Some(mut endpoint) = self.endpoint()? else { return Ok(None) };
        if let Some(ca) = &self.ca {
            let failed = |e: &dyn core::fmt::Display| wrong("telemetry.ca", format!("{}: {e}", ca.display()));
            let pem = std::fs::read(ca).map_err(|e| failed(&e))?;
            let tls = ClientTlsConfig::new().ca_certificate(Certificate::from_pem(pem));
            endpoint = endpoint.tls_config(tls).map_err(|e| failed(&e))?;
        }
        Ok(Some(endpoint.connect_timeout(CONNECT_MAX).timeout(EXPORT_MAX).connect_lazy()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(otlp: &str, ca: Option<&str>, sample: f64) -> Result<(), SettingsError> {
        Settings { otlp: Some(otlp.to_owned()), ca: ca.map(PathBuf::from), sample }.check()
    }

    #[test]
    fn a_wrong_setting_is_named() {
        Settings::default().check().unwrap();
        of("http://127.0.0.1:4317", None, 0.0).unwrap();
        of("https://collector.example:4317/", Some("ca.pem"), 1.0).unwrap();
        for (otlp, ca, sample, key) in [
            ("127.0.0.1:4317", None, 0.5, "telemetry.otlp"),
            ("ftp://127.0.0.1:4317", None, 0.5, "telemetry.otlp"),
            ("http://127.0.0.1:4318/v1/traces", None, 0.5, "telemetry.otlp"),
            ("a b", None, 0.5, "telemetry.otlp"),
            ("https://127.0.0.1:4317", None, 0.5, "telemetry.ca"),
            ("http://127.0.0.1:4317", Some("ca.pem"), 0.5, "telemetry.ca"),
            ("http://127.0.0.1:4317", None, 1.5, "telemetry.sample"),
            ("http://127.0.0.1:4317", None, f64::NAN, "telemetry.sample"),
        ] {
            assert_eq!(of(otlp, ca, sample).unwrap_err().key, key, "{otlp} {ca:?} {sample}");
        }
    }
}
