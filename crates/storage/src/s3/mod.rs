//! S3 and what speaks it. `object_store` reads, signs and finds credentials; versions and locks it does not know, so those requests are made here.

mod credentials;
mod lock;
mod proof;
mod purge;
mod settings;
mod signer;
#[cfg(test)]
mod tests;
mod versions;

use std::time::Duration;

use assent_ledger::hash::sha256;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use http::Method;
use md5::{Digest, Md5};
use object_store::PutResult;
use object_store::aws::{AmazonS3, AmazonS3ConfigKey, AwsAuthorizer, Checksum};
use object_store::client::HttpClient;
use object_store::multipart::MultipartStore;
use object_store::signer::{SignedUrlOptions, Signer};

pub use lock::{Lock, Mode};
pub use proof::Proof;
pub use settings::has_credentials;
pub use signer::AwsSigner;

use self::settings::Settings;
use crate::location::endpoint;
use crate::transport::{self, Answer};
use crate::{Bucket, Result, StorageError, StoredObject, join, key};

/// A longer object goes in parts of this size, so that no request takes long and S3's 5 GiB for one are no limit.
const PART_BYTES: usize = 32 << 20;
/// How long a signed URL holds.
const LINK_LIFE: Duration = Duration::from_secs(900);

/// Region prefixes of the AWS partitions that are not under `amazonaws.com`, with their domains.
const PARTITIONS: [(&str, &str); 6] = [
    ("cn-", "amazonaws.com.cn"),
    ("eusc-", "amazonaws.eu"),
    ("us-iso-", "c2s.ic.gov"),
    ("us-isob-", "sc2s.sgov.gov"),
    ("us-isof-", "csp.hci.ic.gov"),
    ("eu-isoe-", "cloud.adc-e.uk"),
];

type Headers = Vec<(&'static str, String)>;

/// A prefix in a bucket.
pub struct S3 {
    pub(crate) store: AmazonS3,
    pub(crate) prefix: String,
    client: HttpClient,
    bucket_url: String,
    region: String,
}

/// The domain of a region's AWS endpoints.
fn domain(region: &str) -> &'static str {
    PARTITIONS.iter().find(|(prefix, _)| region.starts_with(prefix)).map_or("amazonaws.com", |(_, domain)| domain)
}

impl S3 {
    pub(crate) fn open(bucket: &Bucket) -> Result<S3> {
        Self::open_with(&Settings::from_environment(bucket.option("profile"))?, bucket)
    }

    fn open_with(settings: &Settings, bucket: &Bucket) -> Result<S3> {
        let region = bucket.option("region").or_else(|| settings.region()).unwrap_or_else(|| "us-east-1".to_owned());
        let server = bucket.option("endpoint").or_else(|| settings.endpoint("s3"));
        let bucket_url = match (server, &bucket.name) {
            (Some(server), name) => format!("{}/{name}", server.trim_end_matches('/')),
            // Amazon's certificate does not cover a bucket's name with dots.
            (None, name) if name.contains('.') => format!("https://s3.{region}.{}/{name}", domain(&region)),
            (None, name) => format!("https://{name}.s3.{region}.{}", domain(&region)),
        };
        let bucket_url = endpoint(&bucket_url).map_err(StorageError::Failed)?;
        let store = settings
            .builder(&region)?
            .with_bucket_name(&bucket.name)
            // In this style the library takes the endpoint for the bucket's whole URL.
            .with_virtual_hosted_style_request(true)
            .with_config(AmazonS3ConfigKey::S3Endpoint, &bucket_url)
            .with_checksum_algorithm(Checksum::SHA256)
            .with_client_options(transport::options(&bucket_url))
            .build()?;
        Ok(S3 {
            store,
            prefix: bucket.prefix.clone(),
            client: settings.connector().client(&bucket_url)?,
            bucket_url,
            region,
        })
    }

    /// A URL that reads this version for a while, and only with this header `Range` if there is one.
    pub async fn link(&self, object: &StoredObject, range: Option<&str>) -> Result<String> {
        let mut options =
            SignedUrlOptions::new().with_query(object.version.iter().map(|id| ("versionId", id.as_str())));
        if let Some(range) = range {
            options = options.with_signed_header(http::header::RANGE, range.parse().map_err(StorageError::failed)?);
        }
        let path = key(&self.prefix, &object.path)?;
        Ok(self.store.signed_url_opts(Method::GET, &path, LINK_LIFE, &options).await?.into())
    }

    /// `None` when the name is taken.
    pub(crate) async fn create(&self, path: &str, bytes: &Bytes, lock: Option<Lock>) -> Result<Option<StoredObject>> {
        let mut headers = lock.map(|lock| lock.not_over().headers()).unwrap_or_default();
        if bytes.len() > PART_BYTES {
            return Ok(Some(StoredObject::new(path, self.write_parts(path, bytes, headers).await?.version, bytes)));
        }
        headers.push(("if-none-match", "*".to_owned()));
        match self.write(path, bytes, headers).await {
            Err(StorageError::Refused { status: 412, .. }) => Ok(None),
            made => made.map(Some),
        }
    }

    async fn write(&self, path: &str, bytes: &Bytes, mut headers: Headers) -> Result<StoredObject> {
        headers.push(("x-amz-checksum-sha256", STANDARD.encode(sha256(&[bytes]).0)));
        let answer = self.send(Method::PUT, &join(&self.prefix, path), &[], headers, bytes.clone()).await?;
        Ok(StoredObject::new(path, answer.header("x-amz-version-id").and_then(versions::id), bytes))
    }

    /// A multipart upload. The lock `headers` go with its first request: without them the object would get the bucket's default retention,
    /// whose mode some servers refuse to change.
    async fn write_parts(&self, path: &str, bytes: &Bytes, mut headers: Headers) -> Result<PutResult> {
        #[derive(serde::Deserialize)]
        struct Upload {
            #[serde(rename = "UploadId")]
            id: String,
        }
        let place = key(&self.prefix, path)?;
        headers.extend([("x-amz-checksum-algorithm", "SHA256".to_owned()), ("content-length", "0".to_owned())]);
        let Upload { id } =
            self.send(Method::POST, place.as_ref(), &[("uploads", "")], headers, Bytes::new()).await?.xml()?;
        let mut parts = Vec::new();
        for (index, part) in bytes.chunks(PART_BYTES).enumerate() {
            match self.store.put_part(&place, &id, index, bytes.slice_ref(part).into()).await {
                Ok(part) => parts.push(part),
                Err(error) => {
                    // Parts that stay cost money, and are no object.
                    let _ = self.store.abort_multipart(&place, &id).await;
                    return Err(error.into());
                }
            }
        }
        Ok(self.store.complete_multipart(&place, &id, parts).await?)
    }

    /// A request about one version, or about a `resource` of it with its XML.
    async fn send_to(
        &self,
        method: Method,
        object: &StoredObject,
        resource: Option<(&str, String)>,
        headers: Headers,
    ) -> Result<Answer> {
        let (resource, body) = resource.unzip();
        let version = object.version.as_deref().map(|id| ("versionId", id));
        let query: Vec<_> = resource.map(|name| (name, "")).into_iter().chain(version).collect();
        self.send(method, &join(&self.prefix, &object.path), &query, headers, body.unwrap_or_default().into()).await
    }

    async fn send(
        &self,
        method: Method,
        key: &str,
        query: &[(&str, &str)],
        mut headers: Headers,
        body: Bytes,
    ) -> Result<Answer> {
        let query =
            url::form_urlencoded::Serializer::new(String::new()).extend_pairs(query).finish().replace('+', "%20");
        let url = format!("{}/{key}{}{query}", self.bucket_url, if query.is_empty() { "" } else { "?" });
        if method == Method::PUT || !body.is_empty() {
            // Object Lock and DeleteObjects demand a checksum, and this is the one that every server knows.
            headers.push(("content-md5", STANDARD.encode(Md5::digest(&body))));
        }
        let mut request = transport::request(method, &url, &headers, body)?;
        let credential = self.store.credentials().get_credential().await?;
        AwsAuthorizer::new(&credential, "s3", &self.region).try_authorize(&mut request, None)?;
        transport::send(&self.client, request).await
    }
}
