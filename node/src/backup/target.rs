//! A node's access to its configured backup storage.

use assent_storage::Location;
use tokio::time::Instant;

use super::limits::BUCKET_POLICY_EVERY;
use super::medium::Medium;
use super::vault::Vault;
use super::{BackupError, BackupStatus};
use crate::config::Config;
use crate::config::storage_key::StorageKey;

/// The configured storage, as one task uses it.
pub struct Target {
    location: Location,
    /// A bucket stays open, for its connections and credentials.
    bucket: Option<Medium>,
    /// When the bucket's settings were last found to allow erasure.
    accepted: Option<Instant>,
}

impl Target {
    /// Opens nothing yet.
    pub const fn new(location: Location) -> Self {
        Target { location, bucket: None, accepted: None }
    }

    /// Whether the storage is a bucket, whose requests are billed.
    pub fn is_bucket(&self) -> bool {
        self.location.bucket().is_some()
    }

    /// Opens a lineage's backup for writing. A directory is opened each time, because its path may lead to another mount by now.
    pub async fn open(
        &mut self,
        config: &Config,
        status: &BackupStatus,
        key: &StorageKey,
        lineage: u32,
    ) -> Result<Vault, BackupError> {
        let medium = match &self.bucket {
            Some(bucket) => bucket.clone(),
            None => Medium::open(&self.location, status.pending()).await?,
        };
        self.bucket = self.is_bucket().then(|| medium.clone());
        // Object Lock can be enabled on an existing bucket.
        if self.accepted.is_none_or(|at| at.elapsed() >= BUCKET_POLICY_EVERY) {
            medium.check_policy().await?;
            self.accepted = Some(Instant::now());
        }
        Ok(Vault::new(medium, &config.origin, lineage, key))
    }
}
