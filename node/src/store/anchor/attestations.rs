//! Timestamps and witnesses' cosignatures beside the spans.

use assent_ledger::archive::{SpanName, SpanObject};
use assent_ledger::ids::{Time, TreeSize};
use assent_ledger::limits::ATTESTATION_BYTES_MAX;
use assent_ledger::witness::{AttestationKind, AttestationName, FOLDER};
use assent_storage::StoredObject;

use super::{AnchorError, AnchorTarget};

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
        let path = format!("{FOLDER}/{}", AttestationName::of(span.end, kind, &bytes));
        let path = self.locate(span.end, &path).await?;
        let sealed = self.lock_start(sealed).await?;
        self.write(&path, bytes.into(), self.shared_lock(&objects, sealed)).await
    }

    /// The attestations of checkpoints from one size to another, both included; without `to`, of the first that has any.
    pub async fn attestations(
        &self,
        from: TreeSize,
        mut to: Option<TreeSize>,
    ) -> Result<Vec<(AttestationName, StoredObject)>, AnchorError> {
        let parse = |path: &str| AttestationName::parse(path).map(|name| (name.size, name));
        let mut found = Vec::new();
        let add = |name: AttestationName, object: StoredObject| {
            if object.length > ATTESTATION_BYTES_MAX as u64 {
                return true;
            }
            let is_wanted = name.size <= *to.get_or_insert(name.size);
            found.extend(is_wanted.then_some((name, object)));
            is_wanted
        };
        self.walk(FOLDER, from.0, parse, add).await?;
        Ok(found)
    }
}
