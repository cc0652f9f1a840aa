//! The gateway's TLS certificate, which is read again when its files change.

use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};

use assent_sdk::settings::FileVersion;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::ServerConfig;
use tokio_rustls::rustls::crypto::aws_lc_rs;
use tokio_rustls::rustls::pki_types::PrivateKeyDer;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::server::{ClientHello, ResolvesServerCert};
use tokio_rustls::rustls::sign::CertifiedKey;

use crate::config::Config;
use crate::error::GatewayError;
use crate::secrets::{Secret, Secrets};
use crate::tls::certificates;

struct Files {
    chain: PathBuf,
    key: Secret,
}

struct Reloading {
    files: Files,
    current: Mutex<([FileVersion; 2], Arc<CertifiedKey>)>,
}

impl std::fmt::Debug for Reloading {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.files.chain.fmt(f)
    }
}

impl Files {
    fn versions(&self) -> [FileVersion; 2] {
        [FileVersion::of(&self.chain), FileVersion::of(self.key.path())]
    }

    fn read(&self) -> Result<Arc<CertifiedKey>, String> {
        let chain = certificates(&self.chain)?;
        let key = PrivateKeyDer::from_pem_slice(self.key.read()?.as_bytes());
        let key = key.map_err(|_| format!("{} has no PEM private key", self.key.path().display()))?;
        CertifiedKey::from_der(chain, key, &aws_lc_rs::default_provider())
            .map(Arc::new)
            .map_err(|error| error.to_string())
    }
}

impl ResolvesServerCert for Reloading {
    fn resolve(&self, _: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let (versions, mut current) =
            (self.files.versions(), self.current.lock().unwrap_or_else(PoisonError::into_inner));
        if current.0 != versions {
            current.0 = versions;
            match self.files.read() {
                Ok(renewed) => current.1 = renewed,
                // Normal between the replacement of the chain and that of its key.
                Err(error) => {
                    tracing::warn!(error, "the changed certificate is not usable; the previous one stays in use")
                }
            }
        }
        Some(current.1.clone())
    }
}

/// Accepts TLS connections with the configured certificate, if there is one.
pub fn acceptor(config: &Config, secrets: &Secrets) -> Result<Option<TlsAcceptor>, GatewayError> {
    let Some(paths) = &config.tls else { return Ok(None) };
    let files = Files { chain: config.path(&paths.cert), key: secrets.open(config.path(&paths.key))? };
    let current = Mutex::new((files.versions(), files.read().map_err(GatewayError)?));
    let tls = ServerConfig::builder_with_provider(Arc::new(aws_lc_rs::default_provider()));
    let tls = tls.with_safe_default_protocol_versions().map_err(|error| GatewayError(error.to_string()))?;
    let mut tls = tls.with_no_client_auth().with_cert_resolver(Arc::new(Reloading { files, current }));
    tls.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
    Ok(Some(TlsAcceptor::from(Arc::new(tls))))
}
