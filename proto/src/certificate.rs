//! When a certificate holds: both ends of a connection want to know before the other one refuses it.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use rustls_pki_types::pem::PemObject;
use rustls_pki_types::{CertificateDer, UnixTime};
use webpki::{EndEntityCert, Error, KeyUsage};

/// No certificate is valid any more in the year 10000: its digits end before that.
const YEAR_10000: u64 = 253_402_300_800;
/// So long before its end a certificate is worth a word, unless it is a short one altogether.
const SOON_SECONDS: u64 = 14 * 86_400;

/// From when until when a certificate holds, in seconds since 1970.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Validity {
    /// The first second.
    pub from: u64,
    /// The last one.
    pub until: u64,
}

/// How a certificate stands at some time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Standing {
    /// It holds.
    Good,
    /// It ends soon: less than a fifth of its life is left, and less than two weeks.
    EndsSoon,
    /// It ended.
    Expired,
    /// It does not hold yet.
    TooEarly,
}

impl Validity {
    /// Of the first certificate in a PEM text; `None` when there is none.
    pub fn of_pem(pem: &[u8]) -> Option<Validity> {
        Validity::of(&CertificateDer::from_pem_slice(pem).ok()?)
    }

    /// Of a certificate.
    pub fn of(der: &CertificateDer<'_>) -> Option<Validity> {
        let certificate = EndEntityCert::try_from(der).ok()?;
        // Whoever asks for a time outside the limits is told the limit.
        let refused_at = |seconds| {
            let time = UnixTime::since_unix_epoch(Duration::from_secs(seconds));
            certificate.verify_for_usage(&[], &[], &[], time, KeyUsage::client_auth(), None, None).err()
        };
        let from = match refused_at(0) {
            Some(Error::CertNotValidYet { not_before, .. }) => not_before.as_secs(),
            _ => 0,
        };
        match refused_at(YEAR_10000) {
            Some(Error::CertExpired { not_after, .. }) => Some(Validity { from, until: not_after.as_secs() }),
            _ => None,
        }
    }

    /// How it stands now.
    pub fn standing(&self, now: SystemTime) -> Standing {
        let now = now.duration_since(UNIX_EPOCH).map_or(0, |since| since.as_secs());
        let soon = SOON_SECONDS.min(self.until.saturating_sub(self.from) / 5);
        match self.until.checked_sub(now) {
            _ if now < self.from => Standing::TooEarly,
            None => Standing::Expired,
            Some(left) if left < soon => Standing::EndsSoon,
            Some(_) => Standing::Good,
        }
    }

    /// What is wrong or soon will be, to follow the certificate's name; `date` writes a time. Nothing for a good one.
    pub fn trouble(&self, now: SystemTime, date: impl Fn(u64) -> String) -> Option<String> {
        match self.standing(now) {
            Standing::Good => None,
            Standing::EndsSoon => Some(format!("expires on {}; renew it", date(self.until))),
            Standing::Expired => Some(format!("expired on {}; renew it", date(self.until))),
            Standing::TooEarly => Some(format!("is not valid before {}; check this machine's clock", date(self.from))),
        }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used, reason = "tests")]
    use super::*;

    #[test]
    fn a_certificate_says_from_when_until_when_it_holds() {
        let mut params = rcgen::CertificateParams::new(vec!["localhost".to_owned()]).unwrap();
        params.not_before = rcgen::date_time_ymd(2026, 1, 1);
        params.not_after = rcgen::date_time_ymd(2026, 12, 16);
        let certificate = params.self_signed(&rcgen::KeyPair::generate().unwrap()).unwrap();
        let validity = Validity::of_pem(certificate.pem().as_bytes()).unwrap();
        assert_eq!(validity, Validity { from: 1_767_225_600, until: 1_797_379_200 });
        let at = |seconds| validity.standing(UNIX_EPOCH + Duration::from_secs(seconds));
        assert_eq!(at(1_767_225_599), Standing::TooEarly);
        assert_eq!(at(1_767_225_600), Standing::Good);
        assert_eq!(at(1_797_379_200 - 13 * 86_400), Standing::EndsSoon);
        assert_eq!(at(1_797_379_201), Standing::Expired);
        assert_eq!(Validity::of_pem(b"no certificate"), None);
    }

    #[test]
    fn a_short_certificate_is_not_always_about_to_end() {
        let hour = Validity { from: 0, until: 3600 };
        let at = |seconds| hour.standing(UNIX_EPOCH + Duration::from_secs(seconds));
        assert_eq!((at(1800), at(3000)), (Standing::Good, Standing::EndsSoon));
    }
}
