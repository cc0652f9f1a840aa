//! Object Lock: asking for it, and reading back what the server has done.

use assent_ledger::ids::Time;
use bytes::Bytes;
use http::Method;
use serde::Deserialize;

use super::{Headers, S3};
use crate::transport::Answer;
use crate::{Result, StorageError, StoredObject, now, time_of};

const MODE: &str = "x-amz-object-lock-mode";
const UNTIL: &str = "x-amz-object-lock-retain-until-date";
const LEGAL_HOLD: &str = "x-amz-object-lock-legal-hold";
const XMLNS: &str = r#"xmlns="http://s3.amazonaws.com/doc/2006-03-01/""#;

/// Who can lift a lock; the stricter mode is the greater.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Mode {
    /// Whoever has `s3:BypassGovernanceRetention`.
    Governance,
    /// Nobody.
    Compliance,
}

impl Mode {
    /// Its name, in lower case.
    pub const fn name(self) -> &'static str {
        match self {
            Mode::Governance => "governance",
            Mode::Compliance => "compliance",
        }
    }

    /// The mode of a name in any case.
    pub fn from_name(name: &str) -> Option<Mode> {
        [Mode::Governance, Mode::Compliance].into_iter().find(|mode| mode.name().eq_ignore_ascii_case(name))
    }
}

/// The lock of a version.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Lock {
    /// Who can lift it.
    pub mode: Mode,
    /// When it ends.
    pub until: Time,
    /// Whether the version stays after that too, until somebody releases it.
    pub legal_hold: bool,
}

impl Lock {
    /// A lock for so many seconds from a time on. It ends at a whole second, since servers keep different fractions.
    pub fn new(mode: Mode, from: Time, seconds: u64) -> Lock {
        let until = from.0.div_ceil(1_000_000).saturating_add(seconds).min(Time::MAX.unix_seconds());
        Lock { mode, until: Time(until * 1_000_000), legal_hold: false }
    }

    /// S3 refuses a date that has passed. An object that is late by its whole class is locked for a day.
    pub(super) fn not_over(self) -> Lock {
        let after = |seconds| Lock::new(self.mode, now(), seconds).until;
        if self.until > after(3_600) { self } else { Lock { until: after(86_400), ..self } }
    }

    pub(super) fn covers(self, wanted: Lock) -> bool {
        self.mode >= wanted.mode && self.until >= wanted.until && self.legal_hold >= wanted.legal_hold
    }

    pub(super) fn headers(self) -> Headers {
        let mut headers = vec![(MODE, self.mode.name().to_uppercase()), (UNTIL, self.date())];
        headers.extend(self.legal_hold.then(|| (LEGAL_HOLD, "ON".to_owned())));
        headers
    }

    fn date(self) -> String {
        self.until.to_string().replace(".000000", "")
    }

    fn of(answer: &Answer) -> Option<Lock> {
        let date = answer.header(UNTIL)?;
        let until = chrono::DateTime::parse_from_rfc3339(date).or_else(|_| chrono::DateTime::parse_from_rfc2822(date));
        let (mode, legal_hold) = (Mode::from_name(answer.header(MODE)?)?, is_held(answer));
        Some(Lock { mode, until: time_of(until.ok()?), legal_hold })
    }
}

fn is_held(answer: &Answer) -> bool {
    answer.header(LEGAL_HOLD) == Some("ON")
}

impl S3 {
    pub(crate) async fn policy(&self) -> Result<String> {
        self.lock_configuration().await.map(|_| "the bucket has Object Lock".to_owned())
    }

    pub(super) async fn lock_configuration(&self) -> Result<Answer> {
        #[derive(Deserialize)]
        #[serde(rename_all = "PascalCase")]
        struct Configuration {
            object_lock_enabled: Option<String>,
        }
        let off = || {
            StorageError::NotLocked(
                "the bucket has no Object Lock; create a bucket with Object Lock enabled".to_owned(),
            )
        };
        let answer = match self.send(Method::GET, "", &[("object-lock", "")], Vec::new(), Bytes::new()).await {
            Err(StorageError::Refused { status: 404 | 501, code }) if code != "NoSuchBucket" => return Err(off()),
            answer => answer?,
        };
        answer.check_clock()?;
        let is_on = answer.xml::<Configuration>()?.object_lock_enabled.as_deref() == Some("Enabled");
        if is_on { Ok(answer) } else { Err(off()) }
    }

    /// Reads a version's lock back, and says when it ends. A weaker one is raised first: the server dropped it, or the object was written under other settings.
    pub(crate) async fn ensure_locked(&self, object: &StoredObject, wanted: Lock) -> Result<Time> {
        let found = self.lock_of(object).await?;
        if let Some(found) = found.filter(|found| found.covers(wanted)) {
            return Ok(found.until);
        }
        let found = found.unwrap_or(wanted);
        let raised = Lock { mode: found.mode.max(wanted.mode), until: found.until.max(wanted.until), ..wanted };
        self.retain(object, raised.not_over(), Vec::new()).await?;
        if wanted.legal_hold {
            self.hold(object, true).await?;
        }
        let found = self.lock_of(object).await?.filter(|found| found.covers(wanted));
        found.map(|found| found.until).ok_or_else(|| {
            let path = &object.path;
            StorageError::NotLocked(format!(
                "{path} reads back without its lock, or the credentials lack s3:GetObjectRetention"
            ))
        })
    }

    /// Sets or releases a version's legal hold, and reads it back.
    pub async fn hold(&self, object: &StoredObject, held: bool) -> Result<()> {
        let xml = format!("<LegalHold {XMLNS}><Status>{}</Status></LegalHold>", if held { "ON" } else { "OFF" });
        self.send_to(Method::PUT, object, Some(("legal-hold", xml)), Vec::new()).await?;
        if is_held(&self.send_to(Method::HEAD, object, None, Vec::new()).await?) == held {
            return Ok(());
        }
        let path = &object.path;
        Err(StorageError::Failed(format!(
            "the legal hold of {path} has not changed, or the credentials lack s3:GetObjectLegalHold"
        )))
    }

    /// HEAD would not do: without `s3:GetObjectLegalHold` it succeeds and omits the hold.
    pub(crate) async fn has_legal_hold(&self, object: &StoredObject) -> Result<bool> {
        #[derive(Deserialize)]
        #[serde(rename_all = "PascalCase")]
        struct LegalHold {
            status: String,
        }
        match self.send_to(Method::GET, object, Some(("legal-hold", String::new())), Vec::new()).await {
            Ok(answer) => Ok(answer.xml::<LegalHold>()?.status != "OFF"),
            // The version never had a hold; the second code is Ceph's.
            Err(StorageError::Refused { code, .. })
                if code == "NoSuchObjectLockConfiguration" || code == "ObjectLockConfigurationNotFoundError" =>
            {
                Ok(false)
            }
            // A bucket without Object Lock has no holds.
            Err(error @ StorageError::Refused { status: 400 | 501, .. }) => match self.lock_configuration().await {
                Err(StorageError::NotLocked(_)) => Ok(false),
                _ => Err(error),
            },
            Err(error) => Err(error),
        }
    }

    pub(super) async fn lock_of(&self, object: &StoredObject) -> Result<Option<Lock>> {
        let answer = self.send_to(Method::HEAD, object, None, Vec::new()).await?;
        Ok(Lock::of(&answer).filter(|_| object.version.is_some()))
    }

    pub(super) async fn retain(&self, object: &StoredObject, lock: Lock, headers: Headers) -> Result<Answer> {
        let (mode, date) = (lock.mode.name().to_uppercase(), lock.date());
        let xml =
            format!("<Retention {XMLNS}><Mode>{mode}</Mode><RetainUntilDate>{date}</RetainUntilDate></Retention>");
        self.send_to(Method::PUT, object, Some(("retention", xml)), headers).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_retry_asks_for_the_same_date_unless_that_has_passed() {
        let late = Lock::new(Mode::Compliance, Time(1), 86_400);
        assert_eq!(late.date(), "1970-01-02T00:00:01Z");
        assert!(late.not_over().until > now() && late.not_over().covers(late));
        let timely = Lock::new(Mode::Compliance, Time(now().0 - 60_000_000), 86_400);
        assert_eq!(timely.not_over(), timely);
    }
}
