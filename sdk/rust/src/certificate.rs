//! Certificates that keep a client and a node apart. That is said at once: trying again does not help.

use std::error::Error;
use std::io;
use std::sync::OnceLock;
use std::time::SystemTime;

use assent_ledger::ids::Time;
use assent_proto::certificate::{Standing, Validity};
use tokio_rustls::rustls::{self, CertificateError};

/// A time in seconds since 1970 as people read it.
pub fn date(seconds: u64) -> String {
    Time(seconds.saturating_mul(1_000_000)).to_minute()
}

/// The client's own certificate.
pub(crate) struct OwnCertificate {
    validity: Option<Validity>,
    pub(crate) is_absent: bool,
    /// Where it was read from, if that is known.
    file: OnceLock<String>,
}

impl OwnCertificate {
    pub(crate) fn of(pem: &[u8]) -> Self {
        OwnCertificate { validity: Validity::of_pem(pem), is_absent: pem.is_empty(), file: OnceLock::new() }
    }

    /// Says from which file it is; the first name stays.
    pub(crate) fn name(&self, file: String) {
        let _ = self.file.set(file);
    }

    /// Why it is not good now, by this machine's clock.
    pub(crate) fn fault(&self) -> Option<String> {
        if self.is_absent {
            let advice = "configure cert and key, or ask the operator to set listen.client_certificates = false";
            return Some(format!("the node does not answer a client without a certificate; {advice}"));
        }
        let (validity, now) = (self.validity?, SystemTime::now());
        if matches!(validity.standing(now), Standing::Good | Standing::EndsSoon) {
            return None;
        }
        let name = self.file.get().map_or("the client's certificate", String::as_str);
        Some(format!("{name} {}", validity.trouble(now, date)?))
    }
}

/// Why TLS itself gave a connection up, if it did.
fn tls_error<'a>(error: &'a (dyn Error + 'static)) -> Option<&'a rustls::Error> {
    let mut cause = Some(error);
    while let Some(error) = cause {
        // What an I/O error was made of does not count as its cause.
        let inner = error.downcast_ref::<io::Error>().and_then(io::Error::get_ref);
        let found = error.downcast_ref::<rustls::Error>().or_else(|| inner?.downcast_ref());
        if found.is_some() {
            return found;
        }
        cause = error.source();
    }
    None
}

/// Which of the two certificates keeps client and node apart, if one does.
pub(crate) fn fault(own: &OwnCertificate, error: &(dyn Error + 'static)) -> Option<String> {
    let refused = match tls_error(error)? {
        rustls::Error::InvalidCertificate(refused) => refused,
        _ => return own.fault(),
    };
    Some(match refused {
        CertificateError::ExpiredContext { not_after, .. } => {
            format!("the node's certificate expired on {}", date(not_after.as_secs()))
        }
        CertificateError::NotValidYetContext { not_before, .. } => {
            format!("the node's certificate is not valid before {}", date(not_before.as_secs()))
        }
        other => format!("the node's certificate is not accepted: {other}"),
    })
}
