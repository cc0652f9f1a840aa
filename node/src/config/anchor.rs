//! The table `[anchor]`: where sealed spans go, how they are locked there, and which outsiders attest them.

use std::path::{Path, PathBuf};

use assent_kernel::limits::RETENTION_DAYS_MAX;
use assent_ledger::ids::Time;
use assent_ledger::note::NoteKey;
use assent_ledger::witness::witness_key;
use assent_storage::{Location, Lock, Mode, Service};
use assent_timestamp::Authority;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer};

/// The write-once storage that all nodes share.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Anchor {
    /// A local directory; empty where there is a `url`.
    pub directory: PathBuf,
    /// A bucket or a directory.
    pub url: Option<Location>,
    /// How S3 locks. It has no default, since nobody can take a lock back.
    pub lock: Option<LockSettings>,
    /// The signed retention class of tenants without one; 0 never expires. Default: `lock.days`, or else 0.
    pub retain_days: Option<u32>,
    /// Who cosigns checkpoints from outside. Default: nobody.
    pub witness: Vec<Witness>,
    /// Who stamps checkpoints with the time. Default: nobody.
    pub time_authority: Vec<TimeAuthority>,
    /// Least seconds between two checkpoints that they are asked about. Default 60.
    pub attest_seconds: u32,
}

impl Default for Anchor {
    fn default() -> Self {
        let (directory, witness, time_authority) = Default::default();
        Anchor { directory, url: None, lock: None, retain_days: None, witness, time_authority, attest_seconds: 60 }
    }
}

/// The locks of objects in S3.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LockSettings {
    /// The mode of every retention class but those in `governance_classes`.
    pub mode: LockMode,
    /// Days of retention class 0: of the ledger's own entries, and of tenants without a class.
    #[serde(default)]
    pub days: u32,
    /// Retention classes, in days, that are locked in governance mode. Default: none.
    #[serde(default)]
    pub governance_classes: Vec<u32>,
    /// Whether new objects get a legal hold, too. Default: no.
    #[serde(default)]
    pub legal_hold: bool,
}

/// `compliance`, `governance`, or `none` for a bucket that need not be write-once.
#[derive(Debug, Clone, Copy, Deserialize)]
#[serde(try_from = "String")]
pub struct LockMode(pub Option<Mode>);

impl TryFrom<String> for LockMode {
    type Error = &'static str;

    fn try_from(name: String) -> Result<LockMode, Self::Error> {
        match Mode::from_name(&name) {
            None if !name.eq_ignore_ascii_case("none") => Err("expected compliance, governance or none"),
            mode => Ok(LockMode(mode)),
        }
    }
}

impl LockSettings {
    /// The lock of a retention class from a time on.
    pub fn of_class(&self, class: u32, from: Time) -> Option<Lock> {
        let (mode, days) = (self.mode.0?, if class == 0 { self.days } else { class });
        // The pack of the default duration also holds the tenants without a class, whose lock must not get weaker.
        let is_listed = |class| self.governance_classes.contains(&class);
        let mode = if is_listed(if class == self.days { 0 } else { class }) { Mode::Governance } else { mode };
        Some(Lock { legal_hold: self.legal_hold, ..Lock::new(mode, from, u64::from(days) * 86_400) })
    }

    /// The lock of what tenants of these classes all need for their proofs: it lasts as long as the longest of theirs.
    pub fn shared(&self, classes: impl Iterator<Item = u32>, from: Time) -> Option<Lock> {
        let locks = classes.chain([0]).filter_map(|class| self.of_class(class, from));
        locks.reduce(|a, b| Lock { mode: a.mode.max(b.mode), until: a.until.max(b.until), ..a })
    }
}

/// A witness that speaks c2sp.org/tlog-witness.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Witness {
    /// Its submission prefix.
    #[serde(deserialize_with = "web_address")]
    pub url: reqwest::Url,
    /// Its verifier key.
    #[serde(deserialize_with = "verifier_key")]
    pub key: NoteKey,
}

/// A time-stamping authority that speaks RFC 3161.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TimeAuthority {
    /// Where requests go.
    #[serde(deserialize_with = "web_address")]
    pub url: reqwest::Url,
    /// Its root certificate, or its own.
    pub certificate: PathBuf,
}

impl TimeAuthority {
    /// Reads the certificate.
    pub fn trusted(&self) -> Result<Authority, String> {
        let bytes = std::fs::read(&self.certificate).map_err(|error| error.to_string());
        let read = bytes
            .and_then(|bytes| Authority::parse(&bytes).ok_or_else(|| "the file contains no certificate".to_owned()));
        read.map_err(|error| format!("anchor.time_authority: {}: {error}", self.certificate.display()))
    }
}

fn web_address<'de, D: Deserializer<'de>>(from: D) -> Result<reqwest::Url, D::Error> {
    let url = reqwest::Url::parse(&String::deserialize(from)?).ok();
    url.filter(|url| matches!(url.scheme(), "http" | "https"))
        .ok_or_else(|| D::Error::custom("expected https://HOST/PATH"))
}

fn verifier_key<'de, D: Deserializer<'de>>(from: D) -> Result<NoteKey, D::Error> {
    witness_key(&String::deserialize(from)?).ok_or_else(|| D::Error::custom("expected a verifier key: NAME+ID+KEY"))
}

impl Anchor {
    /// Where the storage is.
    pub fn location(&self) -> Location {
        self.url.clone().unwrap_or_else(|| Location::Folder(self.directory.clone()))
    }

    /// The default retention class, which the leader records.
    pub fn default_days(&self) -> u32 {
        self.retain_days.unwrap_or_else(|| self.locked_days())
    }

    fn locked_days(&self) -> u32 {
        self.lock.as_ref().filter(|lock| lock.mode.0.is_some()).map_or(0, |lock| lock.days)
    }

    /// Whether anybody is asked to attest.
    pub fn is_attested(&self) -> bool {
        !self.witness.is_empty() || !self.time_authority.is_empty()
    }

    fn has_directory(&self) -> bool {
        !self.directory.as_os_str().is_empty()
    }

    pub(super) fn resolve(&mut self, folder: &Path) {
        if self.has_directory() {
            self.directory = folder.join(&self.directory);
        }
        for authority in &mut self.time_authority {
            authority.certificate = folder.join(&authority.certificate);
        }
    }

    /// The key that is wrong, and why.
    pub(super) fn check(&self) -> Result<(), (&'static str, String)> {
        let wrong = |key, message: &str| Err((key, message.to_owned()));
        if self.has_directory() == self.url.is_some() {
            return wrong("anchor", "set either directory or url");
        }
        if self.directory.to_string_lossy().contains("://") {
            return wrong("anchor.directory", "this is a URL; set it as anchor.url");
        }
        if self.attest_seconds == 0 {
            return wrong("anchor.attest_seconds", "must be at least 1");
        }
        if self.retain_days.is_some_and(|days| days > RETENTION_DAYS_MAX) {
            return wrong("anchor.retain_days", &format!("must be at most {RETENTION_DAYS_MAX}"));
        }
        if self.retain_days.is_some_and(|days| days > 0 && ![0, days].contains(&self.locked_days())) {
            return wrong(
                "anchor.retain_days",
                "differs from anchor.lock.days; remove it, or set 0 so that entries never expire",
            );
        }
        let is_s3 = self.location().bucket().is_some_and(|bucket| bucket.service == Service::S3);
        match &self.lock {
            None if is_s3 => {
                wrong("anchor.lock", r#"specify how objects are locked: { mode = "compliance", days = 365 }"#)
            }
            Some(lock) if lock.mode.0.is_none() && lock.legal_hold => wrong("anchor.lock.legal_hold", "needs a mode"),
            None | Some(LockSettings { mode: LockMode(None), .. }) => Ok(()),
            Some(_) if !is_s3 => {
                wrong("anchor.lock", "only S3 locks individual objects; set a retention policy on the storage instead")
            }
            Some(lock) if (1..=RETENTION_DAYS_MAX).contains(&lock.days) => Ok(()),
            Some(_) => wrong("anchor.lock.days", &format!("must be 1 to {RETENTION_DAYS_MAX}")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lock_is_never_assumed_and_never_ignored() {
        for (text, wrong) in [
            ("", Some("anchor")),
            ("directory = 'a'\nurl = 'file:///a'", Some("anchor")),
            ("directory = 's3://b'", Some("anchor.directory")),
            ("url = 's3://b'", Some("anchor.lock")),
            ("url = 's3://b'\nlock.mode = 'compliance'", Some("anchor.lock.days")),
            ("url = 'gs://b'\nlock = { mode = 'compliance', days = 1 }", Some("anchor.lock")),
            ("url = 's3://b'\nlock = { mode = 'COMPLIANCE', days = 1 }", None),
            ("url = 's3://b'\nlock.mode = 'none'", None),
            ("url = 'az://b'", None),
        ] {
            assert_eq!(toml::from_str::<Anchor>(text).unwrap().check().err().map(|(key, _)| key), wrong, "{text}");
        }
    }

    #[test]
    fn what_all_tenants_need_is_locked_as_long_and_as_strictly_as_any_of_them() {
        let settings: LockSettings =
            toml::from_str("mode = 'compliance'\ndays = 10\ngovernance_classes = [30]").unwrap();
        let lock = |mode, days: u64| Some(Lock::new(mode, Time(0), days * 86_400));
        assert_eq!(settings.of_class(30, Time(0)), lock(Mode::Governance, 30));
        assert_eq!(settings.shared([2, 30].into_iter(), Time(0)), lock(Mode::Compliance, 30));
        assert_eq!(settings.shared([2].into_iter(), Time(0)), lock(Mode::Compliance, 10));
    }
}
