//! Permanent deletion. In a versioned bucket, deleting or replacing an object keeps its content as a noncurrent version.

use bytes::Bytes;
use http::Method;
use quick_xml::escape::escape;
use serde::Deserialize;

use super::S3;
use super::versions::Version;
use crate::{Result, StorageError, join};

/// Most objects in a DeleteObjects request.
const DELETIONS_MAX: usize = 1000;

/// The response of GetBucketVersioning or GetObjectLockConfiguration.
#[derive(Default, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Settings {
    /// Absent only if versioning was never enabled.
    status: Option<String>,
    mfa_delete: Option<String>,
    object_lock_enabled: Option<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct DeleteResult {
    #[serde(default)]
    error: Vec<DeleteError>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct DeleteError {
    code: String,
}

impl S3 {
    /// The feature of the bucket that prevents permanent deletion, if it has one.
    pub(crate) async fn retaining_feature(&self) -> Result<Option<&'static str>> {
        if self.settings("object-lock").await?.object_lock_enabled.as_deref() == Some("Enabled") {
            return Ok(Some("Object Lock"));
        }
        Ok((self.settings("versioning").await?.mfa_delete.as_deref() == Some("Enabled")).then_some("MFA delete"))
    }

    async fn settings(&self, resource: &str) -> Result<Settings> {
        match self.send(Method::GET, "", &[(resource, "")], Vec::new(), Bytes::new()).await {
            Err(StorageError::Refused { status: 404 | 501, code }) if code != "NoSuchBucket" => Ok(Settings::default()),
            response => response?.xml(),
        }
    }

    /// Deletes the noncurrent versions and delete markers below a directory.
    pub(crate) async fn purge(&self, directory: &str, progress: &(dyn Fn() + Sync)) -> Result<()> {
        if self.settings("versioning").await?.status.is_none() {
            return Ok(());
        }
        let start = join(&self.prefix, &join(directory, ""));
        let (mut position, mut markers) = (Default::default(), Vec::new());
        let mut next = Some(self.page(&start, &position).await?);
        while let Some(mut page) = next.take() {
            if let Some(end) = page.continuation(&position)? {
                position = end;
                // Fetched first, because a listing cannot continue from a version that has been deleted.
                next = Some(self.page(&start, &position).await?);
            }
            markers.append(&mut page.delete_marker);
            // The last name may have older versions on the next page, which would become current without their marker.
            let last = page.version.iter().chain(&markers).map(|it| &it.key).max().filter(|_| next.is_some()).cloned();
            let finished: Vec<_> = markers.extract_if(.., |marker| Some(&marker.key) != last.as_ref()).collect();
            page.version.retain(|version| !version.is_latest);
            self.delete_versions(&page.version).await?;
            self.delete_versions(&finished).await?;
            progress();
        }
        Ok(())
    }

    async fn delete_versions(&self, versions: &[Version]) -> Result<()> {
        for batch in versions.chunks(DELETIONS_MAX) {
            let objects: String = batch.iter().map(Version::xml).collect();
            let body = format!("<Delete><Quiet>true</Quiet>{objects}</Delete>");
            let result: DeleteResult =
                self.send(Method::POST, "", &[("delete", "")], Vec::new(), body.into()).await?.xml()?;
            // The status is 200 even if every deletion failed.
            if let Some(error) = result.error.iter().find(|it| !matches!(&*it.code, "NoSuchKey" | "NoSuchVersion")) {
                return Err(StorageError::Failed(format!(
                    "cannot delete an old version ({:.80}); a versioned bucket needs s3:DeleteObjectVersion",
                    error.code
                )));
            }
        }
        Ok(())
    }
}

impl Version {
    fn xml(&self) -> String {
        format!("<Object><Key>{}</Key><VersionId>{}</VersionId></Object>", escape(&self.key), escape(&self.version_id))
    }
}
