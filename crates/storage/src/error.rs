//! Why storage cannot be used.

use std::error::Error;

/// Why storage cannot be used. No text holds a credential.
#[derive(Debug, thiserror::Error)]
pub enum StorageError {
    /// It cannot be reached, or its answer cannot be read.
    #[error("write-once storage: {0}")]
    Failed(String),
    /// It answered with an error.
    #[error("write-once storage returned {status} {code}{}", advice(*status, code))]
    Refused {
        /// HTTP's status.
        status: u16,
        /// The service's own name of the error.
        code: String,
    },
    /// Its clock is not this machine's.
    #[error("the storage's clock is {} s {} this machine's, and it determines when locks expire: check the time servers of both",
        ahead_seconds.abs(), if *ahead_seconds > 0 { "ahead of" } else { "behind" })]
    Clock {
        /// Negative when it is behind.
        ahead_seconds: i64,
    },
    /// It does not protect what is written.
    #[error("the storage is not write-once: {0}")]
    NotLocked(String),
    /// Something else lies where the object belongs.
    #[error("{path} exists with different content and was not overwritten: find out who wrote it")]
    Conflict {
        /// The object.
        path: String,
    },
    /// What was read back is not what was written.
    #[error("{path} was read back with content that differs from what was written")]
    ReadBack {
        /// The object.
        path: String,
    },
}

pub(crate) fn advice(status: u16, code: &str) -> &'static str {
    match (status, code) {
        (_, "ExpiredToken" | "InvalidToken" | "InvalidTokenId" | "InvalidAccessKeyId" | "SignatureDoesNotMatch") => {
            ": the credentials have expired or are wrong; renew them"
        }
        (301, _) | (_, "AuthorizationHeaderMalformed") => ": specify the bucket's region with ?region=",
        (_, "NoSuchBucket" | "ContainerNotFound") => ": create it, or fix the URL",
        (401 | 403, _) => ": the credentials have expired, or lack permission for this operation",
        (429 | 503, _) => ": the service is busy",
        _ => "",
    }
}

impl StorageError {
    /// With the innermost cause, which libraries leave out of their own texts.
    pub(crate) fn failed(error: impl Error) -> StorageError {
        let text = error.to_string();
        let cause = std::iter::successors(error.source(), |cause| (*cause).source()).last().map(ToString::to_string);
        let text = match cause.filter(|cause| !text.contains(cause)) {
            Some(cause) => format!("{text}: {cause}"),
            None => text,
        };
        // S3 repeats a session token in the XML of an error about it.
        StorageError::Failed(text.split_inclusive("</Code>").next().unwrap_or_default().to_owned())
    }
}

impl From<object_store::Error> for StorageError {
    fn from(error: object_store::Error) -> StorageError {
        match error {
            // One of ours, on its way through the library.
            object_store::Error::Generic { store, source } => match source.downcast() {
                Ok(own) => *own,
                Err(source) => StorageError::failed(object_store::Error::Generic { store, source }),
            },
            other => StorageError::failed(other),
        }
    }
}

impl From<std::io::Error> for StorageError {
    fn from(error: std::io::Error) -> StorageError {
        StorageError::failed(error)
    }
}
