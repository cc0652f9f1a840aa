//! Signs requests to other AWS services with the credentials that S3 uses.

use assent_platform::http::ClientBuilder;
use bytes::Bytes;
use http::{HeaderMap, Method};
use object_store::aws::{AwsAuthorizer, AwsCredentialProvider};

use super::domain;
use super::settings::Settings;
use crate::{Result, StorageError, is_plain, transport};

/// A Signature Version 4 signer for one service in one region.
pub struct AwsSigner {
    service: &'static str,
    region: String,
    endpoint: String,
    settings: Settings,
    credentials: AwsCredentialProvider,
}

impl AwsSigner {
    /// Reads the environment; credentials are fetched when a request is signed.
    pub fn new(service: &'static str, region: &str) -> Result<AwsSigner> {
        if !is_plain(region) {
            return Err(StorageError::Failed(format!("invalid region {region:?}")));
        }
        let settings = Settings::from_environment(None)?;
        let endpoint =
            settings.endpoint(service).unwrap_or_else(|| format!("https://{service}.{region}.{}", domain(region)));
        // `object_store` exposes its credential chain only through a store. No request goes to the bucket.
        let credentials = settings.builder(region)?.with_bucket_name(service).build()?.credentials().clone();
        Ok(AwsSigner { service, region: region.to_owned(), endpoint, settings, credentials })
    }

    /// The service's configured URL, or else its public one in the region.
    pub fn endpoint(&self) -> String {
        self.endpoint.clone()
    }

    /// Gives a client the service's certificate authorities: `AWS_CA_BUNDLE` replaces the system's, and a profile's `ca_bundle` adds to them.
    pub fn with_authorities(&self, client: ClientBuilder) -> Result<ClientBuilder> {
        let Some(file) = self.settings.variable("AWS_CA_BUNDLE") else {
            return Ok(self.settings.add_ca_bundle(client));
        };
        client.ca_file(file.as_ref()).map_err(|error| StorageError::Failed(format!("CA certificate {file}: {error}")))
    }

    /// All headers of a signed POST request, including the given ones.
    pub async fn sign_post(&self, url: &str, headers: &[(&str, String)], body: &[u8]) -> Result<HeaderMap> {
        let mut request = transport::request(Method::POST, url, headers, Bytes::copy_from_slice(body))?;
        let credential = self.credentials.get_credential().await?;
        AwsAuthorizer::new(&credential, self.service, &self.region).try_authorize(&mut request, None)?;
        Ok(request.into_parts().0.headers)
    }
}
