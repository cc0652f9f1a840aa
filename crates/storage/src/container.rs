//! Azure Blob Storage and Google Cloud Storage. The operator sets one retention policy for the whole container, which is checked here.

use bytes::Bytes;
use futures::stream::{BoxStream, StreamExt, TryStreamExt};
use http::Method;
use object_store::azure::{AzureAuthorizer, AzureConfigKey, AzureCredentialProvider, MicrosoftAzureBuilder};
use object_store::client::HttpClient;
use object_store::gcp::{GcpCredentialProvider, GoogleCloudStorageBuilder, GoogleConfigKey};
use object_store::path::Path;
use object_store::{ObjectMeta, ObjectStore, ObjectStoreExt};

use crate::location::endpoint;
use crate::transport::{self, Answer, Connector};
use crate::{Bucket, PROBES, Result, StorageError, StoredObject, join, key, now, time_of};

pub struct Container {
    pub store: Box<dyn ObjectStore>,
    pub prefix: String,
    client: HttpClient,
    /// The container's URL in the API that reports its settings.
    url: String,
    credentials: Credentials,
}

enum Credentials {
    Azure { account: String, provider: AzureCredentialProvider },
    Google(GcpCredentialProvider),
}

impl Container {
    pub fn azure(bucket: &Bucket) -> Result<Container> {
        let builder = MicrosoftAzureBuilder::from_env();
        let account = bucket.option("account").or_else(|| builder.get_config_value(&AzureConfigKey::AccountName));
        let account =
            account.ok_or_else(|| StorageError::Failed("specify the storage account with ?account=".to_owned()))?;
        let server = bucket.option("endpoint").or_else(|| builder.get_config_value(&AzureConfigKey::Endpoint));
        let server = server.unwrap_or_else(|| format!("https://{account}.blob.core.windows.net"));
        let server = endpoint(&server).map_err(StorageError::Failed)?;
        let builder = builder.with_account(&account).with_container_name(&bucket.name).with_endpoint(server.clone());
        let builder = builder.with_http_connector(Connector::default());
        let store =
            builder.with_client_options(transport::options(&server)).with_retry(transport::retries()).build()?;
        Ok(Container {
            credentials: Credentials::Azure { account, provider: store.credentials().clone() },
            url: format!("{server}/{}", bucket.name),
            store: Box::new(store),
            prefix: bucket.prefix.clone(),
            client: Connector::default().client(&server)?,
        })
    }

    pub fn google(bucket: &Bucket) -> Result<Container> {
        Container::google_with(GoogleCloudStorageBuilder::from_env(), bucket)
    }

    fn google_with(builder: GoogleCloudStorageBuilder, bucket: &Bucket) -> Result<Container> {
        // The batch API is a second endpoint, which a configured server need not have.
        let builder = builder.with_disable_bulk_delete(true);
        let server = bucket.option("endpoint").unwrap_or_else(|| "https://storage.googleapis.com".to_owned());
        let server = endpoint(&server).map_err(StorageError::Failed)?;
        let builder = builder.with_bucket_name(&bucket.name).with_http_connector(Connector::default());
        let builder = builder.with_config(GoogleConfigKey::BaseUrl, &server);
        let store = builder
            .with_client_options(transport::options(&server))
            .with_retry(transport::retries())
            .build()
            .map_err(google_error)?;
        Ok(Container {
            credentials: Credentials::Google(store.credentials().clone()),
            url: format!("{server}/storage/v1/b/{}", bucket.name),
            store: Box::new(store),
            prefix: bucket.prefix.clone(),
            client: Connector::default().client(&server)?,
        })
    }

    pub fn list(&self, folder: &str, from: &str) -> BoxStream<'_, Result<StoredObject>> {
        let folder = Path::from(join(&self.prefix, folder));
        let first = folder.clone().join(from);
        let all = match from {
            "" => self.store.list(Some(&folder)),
            // A server that does not know offsets lists everything.
            _ => {
                let all = self.store.list_with_offset(Some(&folder), &first);
                all.try_filter(move |found| std::future::ready(found.location >= first)).boxed()
            }
        };
        all.map_ok(|found| self.stored(found)).err_into().boxed()
    }

    pub async fn find(&self, path: &str) -> Result<Option<StoredObject>> {
        match self.store.head(&key(&self.prefix, path)?).await {
            Err(object_store::Error::NotFound { .. }) => Ok(None),
            found => Ok(Some(self.stored(found?))),
        }
    }

    fn stored(&self, found: ObjectMeta) -> StoredObject {
        let path = found.location.as_ref().strip_prefix(&join(&self.prefix, "")).unwrap_or_default().to_owned();
        StoredObject {
            path,
            version: found.version,
            length: found.size,
            written: time_of(found.last_modified),
            covered: false,
        }
    }

    pub async fn policy(&self) -> Result<String> {
        let (query, read): (_, fn(&Answer) -> Result<String>) = match &self.credentials {
            Credentials::Azure { .. } => ("?restype=container", azure_policy),
            Credentials::Google(_) => ("?fields=retentionPolicy", google_policy),
        };
        let answer = self.send(Method::GET, query).await?;
        answer.check_clock()?;
        read(&answer)
    }

    pub async fn has_legal_hold(&self, object: &StoredObject) -> Result<bool> {
        if let Credentials::Azure { .. } = self.credentials {
            return azure_hold(&self.send(Method::GET, "?restype=container").await?);
        }
        let name = join(&self.prefix, &object.path).replace('/', "%2F");
        let answer = self.send(Method::GET, &format!("/o/{name}")).await?;
        let metadata: serde_json::Value = serde_json::from_slice(&answer.body).map_err(StorageError::failed)?;
        Ok(["temporaryHold", "eventBasedHold"].iter().any(|name| metadata.get(name).is_some_and(|held| *held == true)))
    }

    /// The feature of the container that prevents permanent deletion, if it has one.
    pub async fn retaining_feature(&self) -> Result<Option<&'static str>> {
        if let Credentials::Google(_) = self.credentials {
            let query = "?fields=retentionPolicy,defaultEventBasedHold,versioning,softDeletePolicy";
            return google_retaining_feature(&self.send(Method::GET, query).await?);
        }
        let is = |answer: &Answer, name, value| answer.header(name).is_some_and(|it| it.eq_ignore_ascii_case(value));
        let properties = self.send(Method::GET, "?restype=container").await?;
        for (header, feature) in [
            ("x-ms-has-immutability-policy", "an immutability policy"),
            ("x-ms-has-legal-hold", "a legal hold"),
            ("x-ms-immutable-storage-with-versioning-enabled", "version-level immutability"),
        ] {
            if is(&properties, header, "true") {
                return Ok(Some(feature));
            }
        }
        // Versioning and soft delete are settings of the account, which a role on the container cannot read.
        let probe = key(&self.prefix, &format!("{PROBES}/erasable-{}", now().0))?;
        let written = self.store.put(&probe, "probe\n".into()).await?;
        let deleted = self.send(Method::DELETE, &format!("/{probe}")).await?;
        let soft_delete = is(&deleted, "x-ms-delete-type-permanent", "false").then_some("soft delete");
        Ok(written.version.map(|_| "versioning").or(soft_delete))
    }

    /// Sends a request without a body; `suffix` follows the container's URL.
    async fn send(&self, method: Method, suffix: &str) -> Result<Answer> {
        let url = format!("{}{suffix}", self.url);
        let build = |headers: &[(&str, String)]| transport::request(method, &url, headers, Bytes::new());
        let request = match &self.credentials {
            Credentials::Azure { account, provider } => {
                let (credential, mut request) = (provider.get_credential().await?, build(&[])?);
                AzureAuthorizer::new(&credential, account).try_authorize(&mut request)?;
                request
            }
            Credentials::Google(provider) => {
                let token = format!("Bearer {}", provider.get_credential().await?.bearer);
                build(&[("authorization", token)])?
            }
        };
        transport::send(&self.client, request).await
    }
}

/// `object_store` reads two types of credential file, and reports any other as a syntax error.
fn google_error(error: object_store::Error) -> StorageError {
    if !error.to_string().contains("unknown variant") {
        return error.into();
    }
    StorageError::Failed(
        "the Google credential file must have the type service_account or authorized_user: files for workload identity federation \
         (external_account) and impersonation are not supported; set GOOGLE_APPLICATION_CREDENTIALS to a service account key, or unset it \
         to use the attached service account"
            .to_owned(),
    )
}

fn google_retaining_feature(answer: &Answer) -> Result<Option<&'static str>> {
    let bucket: serde_json::Value = serde_json::from_slice(&answer.body).map_err(StorageError::failed)?;
    let features = [
        ("/retentionPolicy/retentionPeriod", "a retention policy"),
        ("/defaultEventBasedHold", "a default event-based hold"),
        ("/versioning/enabled", "versioning"),
        ("/softDeletePolicy/retentionDurationSeconds", "soft delete"),
    ];
    // Durations are decimal strings.
    let is_on = |value: &serde_json::Value| *value == true || value.as_str().is_some_and(|seconds| seconds != "0");
    Ok(features.into_iter().find(|(field, _)| bucket.pointer(field).is_some_and(is_on)).map(|(_, feature)| feature))
}

/// With version-level immutability, a blob can have a hold that its container does not report.
fn azure_hold(answer: &Answer) -> Result<bool> {
    let flag = |name| answer.header(name).map(|value| !value.eq_ignore_ascii_case("false"));
    let is_per_version = flag("x-ms-immutable-storage-with-versioning-enabled") == Some(true);
    let held = flag("x-ms-has-legal-hold").filter(|_| !is_per_version);
    held.ok_or_else(|| {
        StorageError::Failed("the container does not report whether its blobs have a legal hold".to_owned())
    })
}

/// Only Azure's management API tells a policy's length, and whether it is locked.
fn azure_policy(answer: &Answer) -> Result<String> {
    let has = |name| answer.header(name).is_some_and(|value| value.eq_ignore_ascii_case("true"));
    let wrong = |why: &str| Err(StorageError::NotLocked(why.to_owned()));
    if has("x-ms-immutable-storage-with-versioning-enabled") {
        return wrong("version-level immutability lets blobs be overwritten; use a container-level policy");
    }
    if !has("x-ms-has-immutability-policy") {
        return wrong("the container has no immutability policy; set a time-based one and lock it");
    }
    Ok("the container has an immutability policy".to_owned())
}

fn google_policy(answer: &Answer) -> Result<String> {
    let bucket: serde_json::Value = serde_json::from_slice(&answer.body).map_err(StorageError::failed)?;
    let seconds =
        bucket.pointer("/retentionPolicy/retentionPeriod").and_then(|text| text.as_str()?.parse::<u64>().ok());
    let is_locked = bucket.pointer("/retentionPolicy/isLocked").is_some_and(|locked| *locked == true);
    match seconds {
        Some(seconds) if is_locked => {
            Ok(format!("the bucket has a locked retention policy of {} days", seconds / 86_400))
        }
        Some(_) => Err(StorageError::NotLocked("the bucket's retention policy can be removed; lock it".to_owned())),
        None => Err(StorageError::NotLocked("the bucket has no retention policy; set one and lock it".to_owned())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_google_federation_file_is_refused_by_name() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, r#"{"type": "external_account"}"#).unwrap();
        let builder = GoogleCloudStorageBuilder::new().with_application_credentials(file.path().to_str().unwrap());
        let location: crate::Location = "gs://books".parse().unwrap();
        let error = Container::google_with(builder, location.bucket().unwrap()).err().unwrap().to_string();
        assert!(error.contains("workload identity federation"), "{error}");
    }
}
