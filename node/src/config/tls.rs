//! Mutual TLS: loading certificates, renewing them while the node runs, and reading the peer's SPIFFE id.

use std::path::{Path, PathBuf};
use std::sync::{Arc, PoisonError, RwLock};
use std::time::SystemTime;

use assent_ledger::ids::Time;
use assent_proto::certificate::{Standing, Validity};
use tokio_rustls::rustls::crypto::aws_lc_rs;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use tokio_rustls::rustls::server::WebPkiClientVerifier;
use tokio_rustls::rustls::server::danger::ClientCertVerifier;
use tokio_rustls::rustls::{self, CertificateError, RootCertStore, ServerConfig};
use tonic::transport::{Certificate, ClientTlsConfig, Identity};
use webpki::EndEntityCert;
use zeroize::Zeroizing;

use crate::config::Tls;

/// What a listener of gRPC speaks.
pub const GRPC: &[&str] = &["h2"];
/// What a listener of HTTP/JSON speaks, the preferred first.
pub const HTTPS: &[&str] = &["h2", "http/1.1"];

/// Why certificates cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    /// A PEM file cannot be read.
    #[error("cannot read {path}: {source}")]
    Read {
        /// The file.
        path: PathBuf,
        /// The cause.
        source: std::io::Error,
    },
    /// A PEM file does not hold what it should.
    #[error("{what}: {message}; check the files in [tls]")]
    Content {
        /// The key of the configuration.
        what: &'static str,
        /// What is wrong.
        message: String,
    },
}

/// A node's certificates as they are now. Clones share them, and see it when they are renewed.
#[derive(Clone)]
pub struct TlsMaterial {
    files: Tls,
    loaded: Arc<RwLock<Arc<Loaded>>>,
}

/// The contents of the PEM files.
#[derive(PartialEq, Eq)]
struct Pem {
    ca: Vec<u8>,
    cert: Vec<u8>,
    key: Zeroizing<Vec<u8>>,
}

/// What was made of them.
struct Loaded {
    pem: Pem,
    grpc: Arc<ServerConfig>,
    https: Arc<ServerConfig>,
    /// HTTPS for callers without a certificate.
    open: Arc<ServerConfig>,
    client: ClientTlsConfig,
    own: CertificateDer<'static>,
    validity: Option<Validity>,
    /// Why this node's own authority would refuse it, but for the time.
    refused: Option<String>,
    renewals: u64,
}

impl TlsMaterial {
    /// Loads the files that a configuration names.
    pub fn load(files: &Tls) -> Result<Self, TlsError> {
        let loaded = Loaded::new(Pem::read(files)?, 0)?;
        Ok(TlsMaterial { files: files.clone(), loaded: Arc::new(RwLock::new(Arc::new(loaded))) })
    }

    fn now(&self) -> Arc<Loaded> {
        self.loaded.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Reads the files again and says whether they were renewed. Files that do not fit each other may be half written: until they do, what was
    /// loaded before goes on.
    pub fn renew(&self) -> Result<bool, TlsError> {
        let (pem, before) = (Pem::read(&self.files)?, self.now());
        if pem == before.pem {
            return Ok(false);
        }
        let loaded = Arc::new(Loaded::new(pem, before.renewals + 1)?);
        *self.loaded.write().unwrap_or_else(PoisonError::into_inner) = loaded;
        Ok(true)
    }

    /// How often they were renewed: a connection that was made before has the old ones.
    pub fn renewals(&self) -> u64 {
        self.now().renewals
    }

    /// For a listener of these protocols ([`GRPC`] or [`HTTPS`]), as it is now: a client certificate of the authority is required.
    pub fn listener(&self, protocols: &[&str]) -> Arc<ServerConfig> {
        let loaded = self.now();
        if protocols == GRPC { loaded.grpc.clone() } else { loaded.https.clone() }
    }

    /// For a listener of HTTP/JSON or gRPC that also takes callers without a certificate: their token says who they are.
    pub fn open_listener(&self) -> Arc<ServerConfig> {
        self.now().open.clone()
    }

    /// For a connection to another node.
    pub fn client(&self) -> ClientTlsConfig {
        self.now().client.clone()
    }

    /// When the node's certificate ends, in seconds since 1970.
    pub fn ends(&self) -> Option<u64> {
        self.now().validity.map(|validity| validity.until)
    }

    /// What is wrong with the node's certificate or soon will be.
    pub fn trouble(&self) -> Option<String> {
        let trouble = self.now().validity?.trouble(SystemTime::now(), date)?;
        Some(format!("the node's certificate {trouble}"))
    }

    /// Whether the node's certificate holds now.
    pub fn is_valid_now(&self) -> bool {
        let standing = self.now().validity.map(|validity| validity.standing(SystemTime::now()));
        !matches!(standing, Some(Standing::Expired | Standing::TooEarly))
    }

    /// The SPIFFE ids of the node's certificate.
    pub fn own_spiffe_ids(&self) -> Vec<String> {
        spiffe_ids(&self.now().own)
    }

    /// Whether the node's certificate is good for a host.
    pub fn is_for(&self, host: &ServerName<'_>) -> bool {
        let loaded = self.now();
        EndEntityCert::try_from(&loaded.own).is_ok_and(|own| own.verify_is_valid_for_subject_name(host).is_ok())
    }

    /// Why this node's own authority does not vouch for the certificate, apart from its dates: the other nodes have the same authority and refuse it.
    pub fn refused(&self) -> Option<String> {
        self.now().refused.clone()
    }
}

impl Pem {
    fn read(files: &Tls) -> Result<Pem, TlsError> {
        Ok(Pem { ca: read(&files.ca)?, cert: read(&files.cert)?, key: Zeroizing::new(read(&files.key)?) })
    }
}

impl Loaded {
    fn new(pem: Pem, renewals: u64) -> Result<Loaded, TlsError> {
        let wrong =
            |what: &'static str, error: &dyn std::fmt::Display| TlsError::Content { what, message: error.to_string() };
        let mut roots = RootCertStore::empty();
        for certificate in CertificateDer::pem_slice_iter(&pem.ca) {
            let certificate = certificate.map_err(|e| wrong("tls.ca", &e))?;
            roots.add(certificate).map_err(|e| wrong("tls.ca", &e))?;
        }
        let provider = Arc::new(aws_lc_rs::default_provider());
        let verifier = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), provider.clone());
        let optional = verifier.clone().allow_unauthenticated().build().map_err(|e| wrong("tls.ca", &e))?;
        let verifier = verifier.build().map_err(|e| wrong("tls.ca", &e))?;
        let chain: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(&pem.cert).collect();
        let chain = chain.map_err(|e| wrong("tls.cert", &e))?;
        let Some((own, above)) = chain.split_first() else {
            return Err(wrong("tls.cert", &"the file contains no certificate"));
        };
        let (own, validity, refused) = (own.clone(), Validity::of(own), refusal(verifier.as_ref(), own, above));
        let key = PrivateKeyDer::from_pem_slice(&pem.key).map_err(|e| wrong("tls.key", &e))?;
        let listener = |verifier, protocols: &[&str]| {
            let config = ServerConfig::builder_with_provider(provider.clone());
            let config = config.with_safe_default_protocol_versions().map_err(|e| wrong("tls", &e))?;
            let config = config.with_client_cert_verifier(verifier).with_single_cert(chain.clone(), key.clone_key());
            let mut config = config.map_err(|e| wrong("tls.key", &e))?;
            config.alpn_protocols = protocols.iter().map(|name| name.as_bytes().to_vec()).collect();
            Ok(Arc::new(config))
        };
        let (grpc, https, open) =
            (listener(verifier.clone(), GRPC)?, listener(verifier, HTTPS)?, listener(optional, HTTPS)?);
        let identity = Identity::from_pem(&pem.cert, &*pem.key);
        let client = ClientTlsConfig::new().ca_certificate(Certificate::from_pem(&pem.ca)).identity(identity);
        Ok(Loaded { pem, grpc, https, open, client, own, validity, refused, renewals })
    }
}

/// Why a certificate would be refused, but for the time: that changes.
fn refusal(
    verifier: &dyn ClientCertVerifier,
    own: &CertificateDer<'_>,
    above: &[CertificateDer<'_>],
) -> Option<String> {
    match verifier.verify_client_cert(own, above, UnixTime::now()) {
        Ok(_) => None,
        Err(rustls::Error::InvalidCertificate(
            CertificateError::ExpiredContext { .. } | CertificateError::NotValidYetContext { .. },
        )) => None,
        Err(error) => Some(refused_certificate(&error).unwrap_or_else(|| error.to_string())),
    }
}

fn read(path: &Path) -> Result<Vec<u8>, TlsError> {
    std::fs::read(path).map_err(|source| TlsError::Read { path: path.to_owned(), source })
}

/// A time in seconds since 1970 as people read it.
pub fn date(seconds: u64) -> String {
    Time(seconds.saturating_mul(1_000_000)).to_minute()
}

/// What is wrong with the peer's certificate, if that is why the connection failed.
pub fn refused_certificate(error: &rustls::Error) -> Option<String> {
    let rustls::Error::InvalidCertificate(error) = error else { return None };
    Some(match error {
        CertificateError::ExpiredContext { not_after, .. } => {
            format!("its certificate expired on {}", date(not_after.as_secs()))
        }
        CertificateError::NotValidYetContext { not_before, .. } => {
            format!("its certificate is not valid before {}", date(not_before.as_secs()))
        }
        CertificateError::UnknownIssuer => "its certificate is not signed by the CA in tls.ca".to_owned(),
        other => format!("its certificate is not accepted: {other}"),
    })
}

/// The SPIFFE ids (URI names) in a DER certificate.
pub fn spiffe_ids(der: &[u8]) -> Vec<String> {
    let der = CertificateDer::from(der);
    let Ok(certificate) = EndEntityCert::try_from(&der) else { return Vec::new() };
    certificate.valid_uri_names().filter(|uri| uri.starts_with("spiffe://")).map(str::to_owned).collect()
}

/// The URI under which a node's certificate names it.
pub fn node_spiffe_id(name: &str) -> String {
    format!("spiffe://assent/node/{name}")
}

#[cfg(test)]
mod tests {
    use super::*;
    use rcgen::{CertificateParams, KeyPair, date_time_ymd};

    /// One certificate that signs itself, good until a year.
    fn write(files: &Tls, year: i32) {
        let mut params = CertificateParams::new(vec!["localhost".to_owned()]).unwrap();
        params.not_after = date_time_ymd(year, 1, 1);
        let key = KeyPair::generate().unwrap();
        let pem = params.self_signed(&key).unwrap().pem();
        std::fs::write(&files.ca, &pem).unwrap();
        std::fs::write(&files.cert, &pem).unwrap();
        std::fs::write(&files.key, key.serialize_pem()).unwrap();
    }

    #[test]
    fn renewed_files_are_used_once_they_fit_each_other() {
        let folder = tempfile::tempdir().unwrap();
        let file = |name: &str| folder.path().join(name);
        let files = Tls { ca: file("ca.pem"), cert: file("n.pem"), key: file("n.key") };
        write(&files, 2020);
        let tls = TlsMaterial::load(&files).unwrap();
        assert!(tls.trouble().unwrap().contains("expired on 2020-01-01 00:00 UTC") && !tls.is_valid_now());
        assert!(!tls.renew().unwrap(), "nothing has changed");
        let (before, old_key) = (tls.listener(GRPC), std::fs::read(&files.key).unwrap());
        write(&files, 2095);
        let new_key = std::fs::read(&files.key).unwrap();
        std::fs::write(&files.key, old_key).unwrap();
        assert!(tls.renew().is_err(), "the key is not there yet");
        assert!(Arc::ptr_eq(&before, &tls.listener(GRPC)) && tls.renewals() == 0);
        std::fs::write(&files.key, new_key).unwrap();
        assert!(tls.renew().unwrap() && tls.is_valid_now() && tls.trouble().is_none());
        assert!(!Arc::ptr_eq(&before, &tls.listener(GRPC)) && tls.renewals() == 1);
    }
}
