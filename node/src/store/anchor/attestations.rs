//! Timestamps and witnesses' cosignatures beside the spans.

use assent_ledger::archive::{SpanName, SpanObject};
use assent_ledger::ids::{Time, TreeSize};
use assent_ledger::limits::ATTESTATION_BYTES_MAX;
use assent_ledger::witness::{AttestationKind, AttestationName, FOLDER};
use assent_storage::StoredObject;
use futures::TryStreamExt;

use super::{AnchorError, AnchorTarget, below};

impl AnchorTarget {
    /// Keeps an attestation of an anchored span's checkpoint, under the lock of that checkpoint.
    pub async fn attest(
        &self,
        span: SpanName,
        sealed: Time,
        kind: AttestationKind,
        bytes: Vec<u8>,
    ) -> Result<(), AnchorError> {
        let objects: Vec<SpanObject> = self.objects_of(span).await?.into_keys().collect();
        let path = format!("{}/{FOLDER}/{}", self.prefix, AttestationName::of(span.end, kind, &bytes));
        let sealed = self.lock_start(sealed).await?;
        self.write(&path, bytes.into(), self.shared_lock(&objects, sealed)).await
    }

    /// The attestations of checkpoints from one size to another, both included; without `to`, of the first that has any.
    pub async fn attestations(
        &self,
        from: TreeSize,
        mut to: Option<TreeSize>,
    ) -> Result<Vec<(AttestationName, StoredObject)>, AnchorError> {
        let place = format!("{}/{FOLDER}", self.prefix);
        let (mut objects, mut found) = (self.storage().await?.list(&place, &format!("{:020}", from.0)), Vec::new());
        while let Some(object) = objects.try_next().await? {
            let name = AttestationName::parse(below(&place, &object));
            let Some(name) = name.filter(|_| object.length <= ATTESTATION_BYTES_MAX as u64) else { continue };
            if name.size > *to.get_or_insert(name.size) {
                break;
            }
            found.push((name, object));
        }
        Ok(found)
    }
}
