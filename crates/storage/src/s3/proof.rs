//! Trying whether a bucket is write-once, on small objects of the trial's own. A refusal proves something only to somebody who may delete.

use std::time::Duration;

use assent_ledger::ids::Time;
use bytes::Bytes;
use http::Method;

use super::{Lock, Mode, S3};
use crate::transport::Answer;
use crate::{PROBES, Result, StorageError, StoredObject, now};

/// How long the trial's objects stay locked.
const LOCKED_SECONDS: u64 = 600;
/// The same for the one that is deleted. Without a date of its own it would get the bucket's default, which may be years.
const BRIEF_SECONDS: u64 = 4;
const FIRST: Bytes = Bytes::from_static(b"a trial of Object Lock by assent doctor\n");
const SECOND: Bytes = Bytes::from_static(b"written over it\n");

/// What a trial came to: a word for the record, and a sentence.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Proof {
    /// The server refused everything that a lock forbids.
    Proven(&'static str, String),
    /// The bucket says that it is write-once, and these credentials cannot try it.
    Configured(&'static str, String),
    /// It is not write-once.
    Failed(&'static str, String),
}

impl S3 {
    /// Tries a lock of this mode. Takes some seconds, and leaves two versions that are locked for minutes.
    pub async fn prove(&self, mode: Mode) -> Result<Proof> {
        let began = match self.lock_configuration().await {
            Err(StorageError::NotLocked(why)) => return Ok(Proof::Failed("no-lock", why)),
            answer => answer?.date(),
        };
        match self.try_lock(mode, began).await {
            Err(StorageError::Refused { status: 403, .. }) => {
                let why = "these credentials may not write, lock and delete versions, so a refusal would prove nothing";
                Ok(Proof::Configured("not-permitted", why.to_owned()))
            }
            proof => proof,
        }
    }

    async fn try_lock(&self, mode: Mode, began: Time) -> Result<Proof> {
        let failed = |word, why: &str| Ok(Proof::Failed(word, why.to_owned()));
        let path = format!("{PROBES}/{}", now().0);
        let brief = Lock::new(mode, began, BRIEF_SECONDS);
        let unlocked = self.write(&format!("{path}-unlocked"), &FIRST, brief.headers()).await?;
        let (short, long) = (Lock::new(mode, began, LOCKED_SECONDS / 2), Lock::new(mode, began, LOCKED_SECONDS));
        let locked = self.write(&path, &FIRST, short.headers()).await?;
        if locked.version.is_none() {
            return failed("no-versions", "the server does not version objects");
        }
        // The credentials may change a date, and delete a version.
        self.retain(&locked, long, Vec::new()).await?;
        tokio::time::sleep(Duration::from_secs(BRIEF_SECONDS + 1)).await;
        self.send_to(Method::DELETE, &unlocked, None, Vec::new()).await?;

        let bypass = (mode == Mode::Compliance).then(|| vec![("x-amz-bypass-governance-retention", "true".to_owned())]);
        for headers in [Vec::new()].into_iter().chain(bypass) {
            if is_done(self.retain(&locked, short, headers.clone()).await)? {
                return failed("shortened", "the server let the date of a locked version be shortened");
            }
            let weaker = Lock { mode: Mode::Governance, ..long };
            if weaker != long && is_done(self.retain(&locked, weaker, headers.clone()).await)? {
                return failed("weakened", "the server let a compliance lock be downgraded to governance mode");
            }
            if is_done(self.send_to(Method::DELETE, &locked, None, headers).await)? {
                return failed("deleted", "the server let a locked version be deleted");
            }
        }
        if self.write(&path, &SECOND, long.headers()).await?.version == locked.version
            || !self.is_whole(&locked).await?
        {
            return failed("overwritten", "the server let a locked version be overwritten");
        }
        let why = format!(
            "in {} mode a locked version could not be deleted, shortened or overwritten, and an unlocked one could be deleted",
            mode.name()
        );
        Ok(Proof::Proven(mode.name(), why))
    }

    async fn is_whole(&self, object: &StoredObject) -> Result<bool> {
        match self.send_to(Method::GET, object, None, Vec::new()).await {
            Err(StorageError::Refused { status: 404, .. }) => Ok(false),
            answer => Ok(answer?.body == FIRST),
        }
    }
}

/// Amazon and Ceph refuse with 403, MinIO with 400. A server that fails has not refused.
fn is_done(answer: Result<Answer>) -> Result<bool> {
    match answer {
        Err(StorageError::Refused { status: 400 | 403, .. }) => Ok(false),
        answer => answer.map(|_| true),
    }
}
