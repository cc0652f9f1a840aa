//! The console's TLS certificate, which is read again when its files change.

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use assent_sdk::settings::{self, FileVersion};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::ServerConfig;
use tokio_rustls::rustls::crypto::aws_lc_rs;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::rustls::server::{ClientHello, ResolvesServerCert};
use tokio_rustls::rustls::sign::CertifiedKey;

use crate::error::StartError;

#[derive(Debug)]
struct Certificate {
    chain: PathBuf,
    key: PathBuf,
    current: Mutex<([FileVersion; 2], Arc<CertifiedKey>)>,
}

impl ResolvesServerCert for Certificate {
    fn resolve(&self, _: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let versions = [FileVersion::of(&self.chain), FileVersion::of(&self.key)];
        let mut current = self.current.lock().unwrap_or_else(PoisonError::into_inner);
        if std::mem::replace(&mut current.0, versions) != versions {
            match read(&self.chain, &self.key) {
                Ok(renewed) => current.1 = renewed,
                Err(error) => tracing::warn!(%error, "the changed certificate is not usable; keeping the previous one"),
            }
        }
        Some(current.1.clone())
    }
}

fn read(chain: &Path, key: &Path) -> Result<Arc<CertifiedKey>, StartError> {
    let certificates: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(&settings::read(chain)?).collect();
    let certificates = certificates.map_err(|error| StartError::at(chain, error))?;
    let private = PrivateKeyDer::from_pem_slice(&settings::read_secret(key)?);
    let private = private.map_err(|_| StartError::at(key, "contains no PEM private key"))?;
    let pair = CertifiedKey::from_der(certificates, private, &aws_lc_rs::default_provider());
    pair.map(Arc::new).map_err(|error| StartError::at(chain, error))
}

/// Accepts TLS connections with the certificate in these files.
pub fn acceptor(chain: &Path, key: &Path) -> Result<TlsAcceptor, StartError> {
    let current = Mutex::new(([FileVersion::of(chain), FileVersion::of(key)], read(chain, key)?));
    let certificate = Certificate { chain: chain.to_owned(), key: key.to_owned(), current };
    let tls = ServerConfig::builder_with_provider(Arc::new(aws_lc_rs::default_provider()));
    let tls = tls.with_safe_default_protocol_versions().map_err(|error| StartError(error.to_string()))?;
    Ok(TlsAcceptor::from(Arc::new(tls.with_no_client_auth().with_cert_resolver(Arc::new(certificate)))))
}
