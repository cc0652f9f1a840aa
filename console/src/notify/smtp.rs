//! Submitting one mail (RFC 6409) over TLS or STARTTLS, with AUTH PLAIN or LOGIN. Errors quote only a reply's code, because its text may name
//! a recipient.

use std::net::IpAddr;
use std::sync::Arc;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::crypto::aws_lc_rs;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName};
use tokio_rustls::rustls::{ClientConfig, RootCertStore};
use url::Url;
use zeroize::Zeroizing;

use super::limits::SMTP_REPLY_BYTES_MAX;

/// The envelope and the account of an e-mail endpoint.
pub(super) struct Mail {
    pub(super) from: String,
    pub(super) to: Vec<String>,
    /// The user name and the password.
    pub(super) account: Option<(String, Zeroizing<String>)>,
    /// Whether an `smtp://` connection must be upgraded to TLS.
    pub(super) starttls: bool,
}

/// A TLS client that trusts only the given certificate authorities, or else the system's.
pub(super) fn connector(ca: Option<&str>) -> Result<TlsConnector, String> {
    let mut roots = RootCertStore::empty();
    let (added, _) = roots.add_parsable_certificates(match ca {
        Some(pem) => CertificateDer::pem_slice_iter(pem.as_bytes()).flatten().collect(),
        None => rustls_native_certs::load_native_certs().certs,
    });
    if ca.is_some() && added == 0 {
        return Err("the file contains no PEM certificate".to_owned());
    }
    let config = ClientConfig::builder_with_provider(Arc::new(aws_lc_rs::default_provider()));
    let config = config.with_safe_default_protocol_versions().map_err(|error| error.to_string())?;
    Ok(Arc::new(config.with_root_certificates(roots).with_no_client_auth()).into())
}

/// Submits a message whose lines end with CRLF and do not begin with a dot. Returns the positions of the recipients that the server refused
/// permanently; the others have the message.
pub(super) async fn submit(url: &Url, tls: &TlsConnector, mail: &Mail, message: &str) -> Result<Vec<usize>, String> {
    let (host, is_tls) = (url.host_str().unwrap_or_default().trim_matches(['[', ']']), url.scheme() == "smtps");
    let name = ServerName::try_from(host.to_owned()).map_err(|_| "the mail server's host name is invalid")?;
    let unreachable = |error| format!("cannot connect to the mail server: {error}");
    let mut socket =
        TcpStream::connect((host, url.port().unwrap_or(if is_tls { 465 } else { 587 }))).await.map_err(unreachable)?;
    let hello = match socket.local_addr().map_err(unreachable)?.ip() {
        IpAddr::V4(address) => format!("EHLO [{address}]"),
        IpAddr::V6(address) => format!("EHLO [IPv6:{address}]"),
    };
    if !is_tls {
        // Its buffer is dropped before the handshake, so nothing that was sent in the clear counts afterwards.
        let mut plain = Dialogue(BufReader::new(&mut socket));
        plain.reply().await?.require("the connection", 220)?;
        if !mail.starttls {
            return plain.deliver(&hello, mail, message).await;
        }
        plain.command(&hello).await?.require("EHLO", 250)?;
        plain.command("STARTTLS").await?.require("STARTTLS", 220)?;
    }
    let stream =
        tls.connect(name, socket).await.map_err(|error| format!("TLS with the mail server failed: {error}"))?;
    let mut secure = Dialogue(BufReader::new(stream));
    if is_tls {
        secure.reply().await?.require("the connection", 220)?;
    }
    secure.deliver(&hello, mail, message).await
}

struct Reply {
    code: u16,
    /// In upper case, without their codes.
    lines: Vec<String>,
}

impl Reply {
    fn require(self, step: &str, code: u16) -> Result<Reply, String> {
        if self.code == code {
            Ok(self)
        } else {
            Err(format!("the mail server refused {step} with code {}", self.code))
        }
    }
}

struct Dialogue<S>(BufReader<S>);

fn broken(error: std::io::Error) -> String {
    format!("the connection to the mail server failed: {error}")
}

impl<S: AsyncRead + AsyncWrite + Unpin> Dialogue<S> {
    async fn reply(&mut self) -> Result<Reply, String> {
        let (mut source, mut lines) = ((&mut self.0).take(SMTP_REPLY_BYTES_MAX), Vec::new());
        loop {
            let mut bytes = Vec::new();
            source.read_until(b'\n', &mut bytes).await.map_err(broken)?;
            let line = String::from_utf8_lossy(&bytes);
            let code = line.get(..3).filter(|_| line.ends_with('\n')).and_then(|code| code.parse().ok());
            let code = code.ok_or("the mail server sent no SMTP reply; check the port, and smtp:// or smtps://")?;
            lines.push(line.get(4..).unwrap_or_default().trim().to_ascii_uppercase());
            if line.get(3..4) != Some("-") {
                return Ok(Reply { code, lines });
            }
        }
    }

    async fn command(&mut self, line: &str) -> Result<Reply, String> {
        self.0.write_all(Zeroizing::new([line, "\r\n"].concat()).as_bytes()).await.map_err(broken)?;
        self.0.flush().await.map_err(broken)?;
        self.reply().await
    }

    async fn authenticate(&mut self, extensions: &[String], user: &str, password: &str) -> Result<(), String> {
        let lists = extensions.iter().filter_map(|line| line.strip_prefix("AUTH"));
        let mechanisms: Vec<&str> = lists.flat_map(|list| list.split([' ', '='])).collect();
        let responses = if mechanisms.contains(&"PLAIN") {
            self.command("AUTH PLAIN").await?.require("AUTH", 334)?;
            Zeroizing::new(format!("\0{user}\0{password}"))
        } else if mechanisms.contains(&"LOGIN") {
            self.command("AUTH LOGIN").await?.require("AUTH", 334)?;
            self.command(&STANDARD.encode(user)).await?.require("the user name", 334)?;
            Zeroizing::new(password.to_owned())
        } else {
            return Err("the mail server offers neither AUTH PLAIN nor AUTH LOGIN".to_owned());
        };
        self.command(&Zeroizing::new(STANDARD.encode(&responses)))
            .await?
            .require("the user name or password", 235)
            .map(drop)
    }

    async fn deliver(&mut self, hello: &str, mail: &Mail, message: &str) -> Result<Vec<usize>, String> {
        let extensions = self.command(hello).await?.require("EHLO", 250)?.lines;
        if let Some((user, password)) = &mail.account {
            self.authenticate(&extensions, user, password).await?;
        }
        self.command(&format!("MAIL FROM:<{}>", mail.from)).await?.require("the sender", 250)?;
        let mut refused = Vec::new();
        for (recipient, number) in mail.to.iter().zip(1..) {
            match self.command(&format!("RCPT TO:<{recipient}>")).await?.code {
                250 | 251 => {}
                // One person who has left must not silence the others.
                500.. if refused.len() + 1 < mail.to.len() => refused.push(number),
                code => return Err(format!("the mail server refused recipient {number} with code {code}")),
            }
        }
        self.command("DATA").await?.require("DATA", 354)?;
        self.command(&format!("{message}.")).await?.require("the message", 250)?;
        // The message is accepted, so neither a failure nor a slow reply may cause another attempt.
        let _ = self.0.write_all(b"QUIT\r\n").await;
        let _ = self.0.shutdown().await;
        Ok(refused)
    }
}
