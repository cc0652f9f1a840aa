//! HTTP requests to a receiver. Credentials come from files, which are read again for each request.

use std::error::Error;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use assent_sdk::settings::{self, FileVersion};
use reqwest::header::{AUTHORIZATION, CONTENT_TYPE, HeaderMap, HeaderName, HeaderValue, RETRY_AFTER};
use reqwest::{Certificate, Client, Url, redirect};
use zeroize::Zeroizing;

use super::response::{Response, retry_after};
use crate::auditors::feed::failure::{Outage, Peer};
use crate::auditors::feed::limits::{REQUEST_TIMEOUT, RESPONSE_BYTES_MAX};
use crate::terminal::output::CliError;

/// The files with a receiver's credentials and certificate authority.
#[derive(Debug, Default)]
pub struct ReceiverFiles {
    pub token: Option<PathBuf>,
    pub headers: Option<PathBuf>,
    pub ca: Option<PathBuf>,
}

/// An HTTP client for one receiver.
pub struct Http {
    files: ReceiverFiles,
    /// The word before the token in `Authorization`.
    scheme: &'static str,
    /// A further header, which is not secret.
    header: Option<(&'static str, String)>,
    client: Client,
    /// The version of the CA file that `client` trusts.
    ca_version: Option<FileVersion>,
}

/// Parses a receiver's URL. The error does not quote it, because it may contain a secret.
pub fn parse_url(flag: &str, text: &str) -> Result<Url, CliError> {
    let url = Url::parse(text).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
    let url = url.ok_or_else(|| CliError::Usage(format!("{flag} needs a URL that starts with https:// or http://")))?;
    if !url.username().is_empty() || url.password().is_some() || url.query().is_some() || url.fragment().is_some() {
        return Err(CliError::Usage(format!(
            "the URL of {flag} must have no user, password, query or fragment; give credentials with --receiver-token-file \
             or --receiver-headers-file"
        )));
    }
    Ok(url)
}

impl Http {
    /// A client whose files are valid now.
    pub fn new(
        files: ReceiverFiles,
        scheme: &'static str,
        header: Option<(&'static str, String)>,
    ) -> Result<Http, CliError> {
        let ca_version = files.ca.as_deref().map(FileVersion::of);
        let client = client(files.ca.as_deref()).map_err(CliError::Usage)?;
        let http = Http { files, scheme, header, client, ca_version };
        http.credentials().map_err(CliError::Usage)?;
        Ok(http)
    }

    /// Posts a JSON body. Any HTTP response is a success.
    pub async fn post(&mut self, url: &Url, body: String) -> Result<Response, Outage> {
        let misconfigured = |message| Outage::misconfiguration(Peer::Receiver, message);
        let ca_version = self.files.ca.as_deref().map(FileVersion::of);
        if ca_version != self.ca_version {
            self.client = client(self.files.ca.as_deref()).map_err(misconfigured)?;
            self.ca_version = ca_version;
        }
        let credentials = self.credentials().map_err(misconfigured)?;
        let mut request = self.client.post(url.clone()).header(CONTENT_TYPE, "application/json");
        if let Some((name, value)) = &self.header {
            request = request.header(*name, value);
        }
        let unreachable = |error: reqwest::Error| {
            Outage::transient(Peer::Receiver, format!("cannot deliver to {url}: {}", root_cause(&error)))
        };
        let mut response = request.headers(credentials.clone()).body(body).send().await.map_err(unreachable)?;
        let mut body = Vec::new();
        while body.len() < RESPONSE_BYTES_MAX
            && let Some(chunk) = response.chunk().await.map_err(unreachable)?
        {
            body.extend_from_slice(&chunk);
        }
        let values = credentials.values().filter_map(|value| value.to_str().ok());
        let secrets: Vec<&str> = values.flat_map(str::split_whitespace).filter(|word| *word != self.scheme).collect();
        let pause = response.headers().get(RETRY_AFTER).and_then(|value| value.to_str().ok());
        let retry_after = retry_after(pause.unwrap_or_default(), SystemTime::now());
        Ok(Response { retry_after, ..Response::new(response.status().as_u16(), &body, &secrets) })
    }

    /// The headers that the files specify. Errors never quote their content.
    fn credentials(&self) -> Result<HeaderMap, String> {
        let mut headers = HeaderMap::new();
        if let Some(path) = &self.files.headers {
            for (index, line) in read_secret(path)?.lines().enumerate().filter(|(_, line)| !line.trim().is_empty()) {
                let header = line.split_once(':').and_then(|(name, value)| {
                    Some((HeaderName::from_bytes(name.trim().as_bytes()).ok()?, secret_value(value.trim())?))
                });
                let malformed = || format!("line {} of {} is not of the form `Name: value`", index + 1, path.display());
                let (name, value) = header.ok_or_else(malformed)?;
                headers.try_append(name, value).map_err(|_| format!("{} has too many headers", path.display()))?;
            }
        }
        if let Some(path) = &self.files.token {
            let text = read_secret(path)?;
            let token = Some(text.trim()).filter(|token| !token.is_empty() && !token.contains(char::is_whitespace));
            let value = token.and_then(|token| secret_value(&Zeroizing::new(format!("{} {token}", self.scheme))));
            let malformed = || format!("{} must contain only the token, on one line", path.display());
            headers.insert(AUTHORIZATION, value.ok_or_else(malformed)?);
        }
        Ok(headers)
    }
}

fn read_secret(path: &Path) -> Result<Zeroizing<String>, String> {
    let bytes = settings::read_secret(path).map_err(|error| error.to_string())?;
    Ok(Zeroizing::new(String::from_utf8_lossy(&bytes).trim_start_matches('\u{feff}').to_owned()))
}

fn secret_value(text: &str) -> Option<HeaderValue> {
    let mut value = HeaderValue::from_str(text).ok().filter(|_| text.is_ascii())?;
    value.set_sensitive(true);
    Some(value)
}

fn client(ca: Option<&Path>) -> Result<Client, String> {
    // A redirect would take the credentials and the events to another address.
    let mut builder = Client::builder().redirect(redirect::Policy::none()).timeout(REQUEST_TIMEOUT);
    if let Some(path) = ca {
        let pem = settings::read(path).map_err(|error| error.to_string())?;
        let certificates = Certificate::from_pem_bundle(&pem).ok().filter(|found| !found.is_empty());
        builder =
            builder.tls_certs_only(certificates.ok_or_else(|| format!("{} has no PEM certificate", path.display()))?);
    }
    builder.build().map_err(|error| format!("cannot set up TLS for the receiver: {}", root_cause(&error)))
}

fn root_cause(error: &(dyn Error + 'static)) -> String {
    error.source().map_or_else(|| error.to_string(), root_cause)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_with_a_secret_is_refused_without_quoting_it() {
        for url in ["https://u:s3cret@siem", "https://s3cret@siem", "https://siem?token=s3cret", "s3cret:8088"] {
            assert!(!parse_url("--hec", url).unwrap_err().to_string().contains("s3cret"));
        }
        assert!(parse_url("--hec", "https://siem:8088/prefix").is_ok());
    }

    #[test]
    fn credential_files_become_headers_and_are_never_quoted() {
        let directory = tempfile::tempdir().unwrap();
        let file = |name: &str, text: &str| {
            let path = directory.path().join(name);
            crate::files::write_secret(&path, text.as_bytes()).unwrap();
            Some(path)
        };
        let http = |token, headers| Http::new(ReceiverFiles { token, headers, ca: None }, "Splunk", None);
        let headers =
            http(file("a", "\u{feff}s3cret\r\n"), file("b", "\nApi-Key: k:1\r\n")).unwrap().credentials().unwrap();
        assert_eq!([&headers["authorization"], &headers["api-key"]], ["Splunk s3cret", "k:1"]);
        for result in
            [http(file("c", "s3cret\nX: y"), None), http(file("d", ""), None), http(None, file("e", "s3cret"))]
        {
            assert!(!result.err().unwrap().to_string().contains("s3cret"));
        }
    }
}
