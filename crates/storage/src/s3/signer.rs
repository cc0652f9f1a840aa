//! Signs requests to other AWS services with the credentials that S3 uses.

use bytes::Bytes;
use http::{HeaderMap, Method};
use object_store::aws::AwsAuthorizer;

use super::{S3, domain};
use crate::{Location, Result, StorageError, transport};

/// A Signature Version 4 signer for one service in one region.
pub struct AwsSigner {
    service: &'static str,
    /// `object_store` exposes its credential chain only through a store. No request goes to the bucket.
    s3: S3,
}

impl AwsSigner {
    /// Reads the environment; credentials are fetched when a request is signed.
    pub fn new(service: &'static str, region: &str) -> Result<AwsSigner> {
        let location: Location = format!("s3://{service}?region={region}").parse().map_err(StorageError::Failed)?;
        let bucket = location.bucket().ok_or_else(|| StorageError::Failed(format!("invalid region {region:?}")))?;
        Ok(AwsSigner { service, s3: S3::open(bucket)? })
    }

    /// The service's public URL in the region.
    pub fn endpoint(&self) -> String {
        format!("https://{}.{}.{}", self.service, self.s3.region, domain(&self.s3.region))
    }

    /// All headers of a signed POST request, including the given ones.
    pub async fn sign_post(&self, url: &str, headers: &[(&str, String)], body: &[u8]) -> Result<HeaderMap> {
        let mut request = transport::request(Method::POST, url, headers, Bytes::copy_from_slice(body))?;
        let credential = self.s3.store.credentials().get_credential().await?;
        AwsAuthorizer::new(&credential, self.service, &self.s3.region).try_authorize(&mut request, None)?;
        Ok(request.into_parts().0.headers)
    }
}
