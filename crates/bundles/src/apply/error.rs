//! The errors of reading, planning and applying a declaration.

use std::io;
use std::path::PathBuf;

use assent_sdk::ClientError;
use assent_sdk::settings::SettingsError;

use crate::text::NotText;

type Cause = Box<dyn std::error::Error + Send + Sync>;

/// The reason why files cannot be read, compared with a ledger or applied.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ApplyError {
    /// A request to the ledger failed.
    #[error(transparent)]
    Client(#[from] ClientError),
    /// The files are unreadable or invalid. Nothing was sent.
    #[error(transparent)]
    Invalid(Cause),
    /// A file is for another ledger.
    #[error("{} is for the ledger {required}, not {origin}; nothing was changed", .file.display())]
    OtherLedger {
        /// The file.
        file: PathBuf,
        /// The origin that it requires.
        required: String,
        /// The ledger's origin.
        origin: String,
    },
    /// A token file or its directory cannot be created.
    #[error("cannot create {}: {}", .0.display(), .1)]
    CreateToken(PathBuf, #[source] io::Error),
    /// A token file cannot be read.
    #[error(transparent)]
    ReadToken(SettingsError),
    /// A token file does not have this many suitable characters.
    #[error("{} must be one line of at least {} visible ASCII characters, without CR", .0.display(), .1)]
    WeakToken(PathBuf, usize),
}

impl ApplyError {
    /// Whether the user has to correct the files before anything is sent.
    pub const fn is_usage(&self) -> bool {
        matches!(self, Self::Invalid(_))
    }

    /// Whether the ledger answered and refused the request.
    pub const fn is_refusal(&self) -> bool {
        matches!(self, Self::Client(ClientError::Refused { .. }))
    }
}

/// A mistake in the files.
#[derive(Debug, thiserror::Error)]
pub enum Invalid {
    #[error("{place}: {cause}")]
    Within { place: String, cause: Cause },
    #[error("cannot read {0}: {1}")]
    Unreadable(String, #[source] io::Error),
    #[error("{} has no .yaml, .yml or .json file", .0.display())]
    EmptyDirectory(PathBuf),
    #[error("the file is larger than {mebibytes} MiB")]
    TooLarge { mebibytes: u64 },
    #[error(transparent)]
    Encoding(#[from] NotText),
    /// The parser's message, with hints.
    #[error("{0}")]
    Syntax(String),
    #[error("origin has no value; set one, or remove the key")]
    BlankOrigin,
    #[error("{0} has no value; set one, write [] or {{}} for an empty list or map, or remove the key")]
    Blank(String),
    #[error("the files declare no tenant")]
    NoTenant,
    #[error("the file declares no tenant; if that is intended, delete it")]
    EmptyFile,
    #[error("tenant {} is also declared in {}", .0, .1.display())]
    RepeatedTenant(String, PathBuf),
    #[error("the system tenant - is declared with the top-level keys system and default_quotas")]
    SystemTenant,
    #[error("tenant {0:?} must have 1 to 64 lower-case letters, digits or . _ -")]
    TenantName(String),
    #[error("{field} {text:?} must have 1 to {max} letters, digits or . _ : / @ # -")]
    Name { field: &'static str, text: String, max: usize },
    #[error(
        "{field} {text:?} must be an address, or have only letters, digits or . _ : / @ # -; at most {max} bytes once escaped"
    )]
    Subject { field: &'static str, text: String, max: usize },
    #[error("expires must be an RFC 3339 time or a date, such as 2030-01-31")]
    Expiry,
    #[error("{kind} {name} is listed twice")]
    Repeated { kind: &'static str, name: String },
    #[error("role must be one of {}", .0.join(", "))]
    Role(&'static [&'static str]),
    #[error("write token_file with / and without ~")]
    TokenPath,
    #[error("two credentials have the token_file {}", .0.display())]
    SharedTokenFile(PathBuf),
    #[error("retention_days must be at most {0}")]
    RetentionDays(u32),
    #[error("unknown quota {:?}; expected one of {}", .0, assent_sdk::quota::NAMES.join(", "))]
    Quota(String),
    #[error("{} is also declared in {}", .0, .1.display())]
    RepeatedKey(&'static str, PathBuf),
    #[error("url must begin with https://, http:// or spiffe://")]
    IssuerUrl,
    #[error("{field} must have 1 to {max} bytes, without control characters")]
    Text { field: String, max: usize },
    #[error("{0} needs at least one pattern")]
    NoPattern(String),
    #[error("{field}: {pattern:?} may have a * only at its end")]
    Wildcard { field: String, pattern: String },
    #[error("roles must not be empty, and each list has at most {0} items")]
    ListLength(usize),
    #[error("previous_urls has at most {0} items")]
    PreviousUrls(usize),
    #[error("{field} must be 1 to {max}")]
    Range { field: &'static str, max: u32 },
}

impl Invalid {
    /// A mistake in a file or a resource.
    pub fn within(place: String, cause: impl Into<Cause>) -> Invalid {
        Invalid::Within { place, cause: cause.into() }
    }
}
