//! HTTP requests to a receiver. Credentials come from files, which are read again for each request.

use std::path::{Path, PathBuf};

use assent_platform::delivery::{self, Outage};
use assent_platform::http::{ClientBuilder, root_cause};
use assent_sdk::settings::{self, FileVersion};
use reqwest::header::{AUTHORIZATION, HeaderMap, HeaderName, HeaderValue};
use reqwest::{Client, Url};
use zeroize::Zeroizing;

use super::response::Response;
use crate::feed::FeedError;
use crate::feed::limits::{REQUEST_TIMEOUT, RESPONSE_BYTES_MAX};

/// The files with a receiver's credentials and certificate authority.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct ReceiverFiles {
    /// The token.
    pub token: Option<PathBuf>,
    /// Further headers, one `Name: value` per line.
    pub headers: Option<PathBuf>,
    /// The certificate authorities that replace the system's, in PEM.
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
pub fn parse_url(flag: &str, text: &str) -> Result<Url, FeedError> {
    let url = Url::parse(text).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
    let url =
        url.ok_or_else(|| FeedError::Setting(format!("{flag} needs a URL that starts with https:// or http://")))?;
    if !url.username().is_empty() || url.password().is_some() || url.query().is_some() || url.fragment().is_some() {
        return Err(FeedError::Setting(format!(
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
    ) -> Result<Http, FeedError> {
        let ca_version = files.ca.as_deref().map(FileVersion::of);
        let client = client(files.ca.as_deref())?;
        let http = Http { files, scheme, header, client, ca_version };
        http.credentials()?;
        Ok(http)
    }

    /// Posts a JSON body. Any HTTP response is a success.
    pub async fn post(&mut self, url: &Url, body: String) -> Result<Response, Outage> {
        let misconfigured = |error: FeedError| Outage::misconfiguration(error.to_string());
        let ca_version = self.files.ca.as_deref().map(FileVersion::of);
        if ca_version != self.ca_version {
            self.client = client(self.files.ca.as_deref()).map_err(misconfigured)?;
            self.ca_version = ca_version;
        }
        let credentials = self.credentials().map_err(misconfigured)?;
        let mut request = self.client.post(url.clone());
        if let Some((name, value)) = &self.header {
            request = request.header(*name, value);
        }
        let unreachable = |error| Outage::transient(format!("cannot deliver to {url}: {}", root_cause(&error)));
        let sent = delivery::send(request.headers(credentials.clone()), body, RESPONSE_BYTES_MAX);
        let (status, retry_after, body) = sent.await.map_err(unreachable)?;
        let values = credentials.values().filter_map(|value| value.to_str().ok());
        let secrets: Vec<&str> = values.flat_map(str::split_whitespace).filter(|word| *word != self.scheme).collect();
        Ok(Response { retry_after, ..Response::new(status.as_u16(), &body, &secrets) })
    }

    /// The headers that the files specify. Errors never quote their content.
    fn credentials(&self) -> Result<HeaderMap, FeedError> {
        let mut headers = HeaderMap::new();
        if let Some(path) = &self.files.headers {
            for (index, line) in read_secret(path)?.lines().enumerate().filter(|(_, line)| !line.trim().is_empty()) {
                let header = line.split_once(':').and_then(|(name, value)| {
                    Some((HeaderName::from_bytes(name.trim().as_bytes()).ok()?, secret_value(value.trim())?))
                });
                let malformed = || wrong(path, format!("has no `Name: value` in line {}", index + 1));
                let (name, value) = header.ok_or_else(malformed)?;
                headers.try_append(name, value).map_err(|_| wrong(path, "has too many headers"))?;
            }
        }
        if let Some(path) = &self.files.token {
            let text = read_secret(path)?;
            let token = Some(text.trim()).filter(|token| !token.is_empty() && !token.contains(char::is_whitespace));
            let value = token.and_then(|token| secret_value(&Zeroizing::new(format!("{} {token}", self.scheme))));
            let malformed = || wrong(path, "must contain only the token, on one line");
            headers.insert(AUTHORIZATION, value.ok_or_else(malformed)?);
        }
        Ok(headers)
    }
}

fn wrong(path: &Path, problem: impl std::fmt::Display) -> FeedError {
    FeedError::Setting(format!("{} {problem}", path.display()))
}

fn read_secret(path: &Path) -> Result<Zeroizing<String>, FeedError> {
    let bytes = settings::read_secret(path).map_err(|error| FeedError::Setting(error.to_string()))?;
    Ok(Zeroizing::new(String::from_utf8_lossy(&bytes).trim_start_matches('\u{feff}').to_owned()))
}

fn secret_value(text: &str) -> Option<HeaderValue> {
    let mut value = HeaderValue::from_str(text).ok()?;
    value.set_sensitive(true);
    Some(value)
}

fn client(ca: Option<&Path>) -> Result<Client, FeedError> {
    let builder = ClientBuilder::new(REQUEST_TIMEOUT);
    let Some(path) = ca else { return builder.build().map_err(|error| FeedError::Setting(error.to_string())) };
    builder
        .ca_file(path)
        .and_then(|builder| builder.build())
        .map_err(|error| wrong(path, format!("is unusable: {error}")))
}

#[cfg(test)]
mod tests {
    use assent_platform::files;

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
            files::create(&path, text.as_bytes(), files::PRIVATE).unwrap();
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
