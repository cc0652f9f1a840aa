//! libpq's TLS options.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use assent_sdk::settings::read_secret;
use tokio_rustls::rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use tokio_rustls::rustls::client::{verify_server_cert_signed_by_trust_anchor, verify_server_name};
use tokio_rustls::rustls::crypto::{self, WebPkiSupportedAlgorithms, aws_lc_rs};
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};
use tokio_rustls::rustls::server::ParsedCertificate;
use tokio_rustls::rustls::{
    CertificateError, ClientConfig, DigitallySignedStruct, Error, RootCertStore, SignatureScheme,
};
use x509_cert::Certificate;
use x509_cert::der::oid::db::rfc4519::COMMON_NAME;
use x509_cert::der::{Decode, Encode};
use x509_cert::ext::pkix::SubjectAltName;

use crate::tls::{certificates, system_roots};

/// The options of an address that [`Tls`] handles.
pub const TLS_OPTIONS: &[&str] = &["sslmode", "sslrootcert", "sslcert", "sslkey", "sslnegotiation"];

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Mode {
    Disable,
    Allow,
    Prefer,
    Require,
    VerifyCa,
    VerifyFull,
}

/// The encryption of one connection attempt.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Encryption {
    /// No TLS.
    None,
    /// TLS if the server offers it.
    IfOffered,
    /// TLS after asking the server for it.
    Required,
    /// TLS from the first byte.
    Direct,
}

/// The TLS options of an address.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Tls {
    mode: Mode,
    /// The trusted certificates. Without them `verify-full` trusts the system's certificate authorities.
    roots: Option<PathBuf>,
    /// The client's certificate and key.
    identity: Option<(PathBuf, PathBuf)>,
    is_direct: bool,
}

impl Tls {
    /// No TLS.
    pub const DISABLED: Tls = Tls { mode: Mode::Disable, roots: None, identity: None, is_direct: false };

    /// Checks the options. Relative paths start at `directory`.
    pub fn new(options: &BTreeMap<&str, String>, directory: &Path) -> Result<Tls, &'static str> {
        let option = |name: &str| options.get(name).map(String::as_str);
        let path = |name: &str| option(name).map(|path| directory.join(path));
        let trusts_system = option("sslrootcert") == Some("system");
        let mode = match option("sslmode").unwrap_or(if trusts_system { "verify-full" } else { "prefer" }) {
            "disable" => Mode::Disable,
            "allow" => Mode::Allow,
            "prefer" => Mode::Prefer,
            "require" => Mode::Require,
            "verify-ca" => Mode::VerifyCa,
            "verify-full" => Mode::VerifyFull,
            _ => return Err("sslmode must be disable, allow, prefer, require, verify-ca or verify-full"),
        };
        let identity = match (path("sslcert"), path("sslkey")) {
            (Some(certificate), Some(key)) => Some((certificate, key)),
            (None, None) => None,
            _ => return Err("set both sslcert and sslkey, or neither"),
        };
        let is_direct = match option("sslnegotiation") {
            None | Some("postgres") => false,
            Some("direct") if mode >= Mode::Require => true,
            Some(_) => return Err("sslnegotiation must be postgres, or direct with sslmode=require or stricter"),
        };
        let roots = path("sslrootcert").filter(|_| !trusts_system);
        match mode {
            _ if trusts_system && mode != Mode::VerifyFull => Err("sslrootcert=system needs sslmode=verify-full"),
            Mode::VerifyCa if roots.is_none() => Err("sslmode=verify-ca needs sslrootcert"),
            Mode::Disable if roots.is_some() || identity.is_some() => {
                Err("sslrootcert, sslcert and sslkey have no effect with sslmode=disable")
            }
            _ => Ok(Tls { mode, roots, identity, is_direct }),
        }
    }

    /// The encryption of the first attempt, and of a second one if the first is rejected.
    pub fn attempts(&self) -> (Encryption, Option<Encryption>) {
        match self.mode {
            Mode::Disable => (Encryption::None, None),
            Mode::Allow => (Encryption::None, Some(Encryption::Required)),
            // A server that fails a requested verification is not tried again in plaintext.
            Mode::Prefer => (Encryption::IfOffered, self.roots.is_none().then_some(Encryption::None)),
            _ if self.is_direct => (Encryption::Direct, None),
            _ => (Encryption::Required, None),
        }
    }

    /// Reads the files. This happens for every new connection, so that certificates can be rotated.
    pub fn client_config(&self) -> Result<ClientConfig, String> {
        let listed = self.roots.as_deref().map(certificates).transpose()?.unwrap_or_default();
        let trusts_system = self.mode == Mode::VerifyFull && self.roots.is_none();
        let mut roots = if trusts_system { system_roots() } else { RootCertStore::empty() };
        for certificate in &listed {
            roots.add(certificate.clone()).map_err(|error| format!("sslrootcert: {error}"))?;
        }
        let provider = aws_lc_rs::default_provider();
        let verifier = Verifier {
            roots: (trusts_system || self.roots.is_some()).then_some(roots),
            listed,
            checks_name: self.mode == Mode::VerifyFull,
            algorithms: provider.signature_verification_algorithms,
        };
        let builder = ClientConfig::builder_with_provider(Arc::new(provider)).with_safe_default_protocol_versions();
        let builder = builder.map_err(|error| error.to_string())?;
        let builder = builder.dangerous().with_custom_certificate_verifier(Arc::new(verifier));
        let mut config = match &self.identity {
            Some((certificate, key)) => {
                let pem = read_secret(key).map_err(|error| format!("sslkey: {error}"))?;
                let key = PrivateKeyDer::from_pem_slice(&pem).map_err(|_| "sslkey is not an unencrypted PEM key")?;
                let config = builder.with_client_auth_cert(certificates(certificate)?, key);
                config.map_err(|error| format!("sslcert and sslkey: {error}"))?
            }
            None => builder.with_no_client_auth(),
        };
        config.alpn_protocols = vec![b"postgresql".to_vec()];
        Ok(config)
    }
}

/// Verifies as much of a server's certificate as libpq does.
#[derive(Debug)]
struct Verifier {
    /// Without roots any certificate is accepted.
    roots: Option<RootCertStore>,
    /// The certificates in `sslrootcert`.
    listed: Vec<CertificateDer<'static>>,
    checks_name: bool,
    algorithms: WebPkiSupportedAlgorithms,
}

fn decode(certificate: &CertificateDer<'_>) -> Result<Certificate, Error> {
    Certificate::from_der(certificate).map_err(|_| CertificateError::BadEncoding.into())
}

/// Whether a certificate without alternative names has the host as its common name, as those made by PostgreSQL's manual do.
fn has_common_name(certificate: &Certificate, host: &str) -> bool {
    let certificate = certificate.tbs_certificate();
    let name = certificate.subject().iter().find(|attribute| attribute.oid == COMMON_NAME);
    matches!(certificate.get_extension::<SubjectAltName>(), Ok(None))
        && name.is_some_and(|name| name.value.value().eq_ignore_ascii_case(host.as_bytes()))
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        host: &ServerName<'_>,
        _: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let Some(roots) = &self.roots else { return Ok(ServerCertVerified::assertion()) };
        let parsed = ParsedCertificate::try_from(certificate);
        if self.listed.contains(certificate) {
            // A self-signed certificate is usually marked as a CA, which path validation does not accept of a server.
            let validity = *decode(certificate)?.tbs_certificate().validity();
            if now.as_secs() < validity.not_before.to_unix_duration().as_secs() {
                return Err(CertificateError::NotValidYet.into());
            }
            if now.as_secs() > validity.not_after.to_unix_duration().as_secs() {
                return Err(CertificateError::Expired.into());
            }
        } else {
            let parsed = parsed.as_ref().map_err(Error::clone)?;
            verify_server_cert_signed_by_trust_anchor(parsed, roots, intermediates, now, self.algorithms.all)?;
        }
        let is_named = || decode(certificate).is_ok_and(|certificate| has_common_name(&certificate, &host.to_str()));
        if self.checks_name && (self.listed.is_empty() || !is_named()) {
            verify_server_name(&parsed?, host)?;
        }
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        crypto::verify_tls12_signature(message, certificate, signature, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        if ParsedCertificate::try_from(certificate).is_ok() {
            return crypto::verify_tls13_signature(message, certificate, signature, &self.algorithms);
        }
        // rustls does not parse X.509 version 1, which `openssl x509 -req` produces.
        let key = decode(certificate)?.tbs_certificate().subject_public_key_info().to_der();
        let key = key.map_err(|_| CertificateError::BadEncoding)?;
        crypto::verify_tls13_signature_with_raw_key(message, &key.into(), signature, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }
}
