//! Submitting one mail over TLS or STARTTLS. Errors quote only a reply's code, because its text may name a recipient.

use lettre::Address;
use lettre::transport::smtp::Error;
use lettre::transport::smtp::authentication::{Credentials, Mechanism};
use lettre::transport::smtp::client::{AsyncSmtpConnection, Certificate, CertificateStore, TlsParameters};
use lettre::transport::smtp::commands::{self, Data, Rcpt};
use lettre::transport::smtp::extension::ClientId;
use url::Url;
use zeroize::Zeroizing;

use super::limits::ATTEMPT_TIMEOUT;

/// The envelope and the account of an e-mail endpoint.
pub(super) struct Mail {
    pub(super) from: String,
    pub(super) to: Vec<String>,
    /// The user name and the password.
    pub(super) account: Option<(String, Zeroizing<String>)>,
    /// Whether an `smtp://` connection must be upgraded to TLS.
    pub(super) starttls: bool,
}

/// TLS settings that trust only the given certificate authorities, or else the system's.
pub(super) fn tls(url: &Url, ca: Option<&str>) -> Result<TlsParameters, String> {
    let mut builder = TlsParameters::builder(url.host_str().unwrap_or_default().trim_matches(['[', ']']).to_owned());
    if let Some(pem) = ca {
        let roots = Certificate::from_pem(pem.as_bytes()).map_err(|_| "the file contains no PEM certificate")?;
        builder = builder.certificate_store(CertificateStore::None).add_root_certificate(roots);
    }
    builder.build().map_err(|error| error.to_string())
}

/// Submits a message whose lines end with CRLF. Returns the positions of the recipients that the server refused permanently; the others have
/// the message.
pub(super) async fn submit(url: &Url, tls: &TlsParameters, mail: &Mail, message: &str) -> Result<Vec<usize>, String> {
    let (is_tls, hello) = (url.scheme() == "smtps", ClientId::default());
    let server = (tls.domain(), url.port().unwrap_or(if is_tls { 465 } else { 587 }));
    let connection = AsyncSmtpConnection::connect_tokio1(server, None, &hello, is_tls.then(|| tls.clone()), None).await;
    let mut connection = connection.map_err(failure("the connection"))?;
    if mail.starttls && !is_tls {
        connection.starttls(tls.clone(), &hello).await.map_err(failure("STARTTLS"))?;
    }
    if let Some((user, password)) = &mail.account {
        let credentials = Credentials::new(user.clone(), password.to_string());
        let accepted = connection.auth(&[Mechanism::Plain, Mechanism::Login], &credentials).await;
        accepted.map_err(failure("the user name or password"))?;
    }
    let address = |text: &str| text.parse::<Address>().map_err(|error| format!("an address is invalid: {error}"));
    connection
        .command(commands::Mail::new(Some(address(&mail.from)?), Vec::new()))
        .await
        .map_err(failure("the sender"))?;
    let mut refused = Vec::new();
    for (recipient, number) in mail.to.iter().zip(1..) {
        match connection.command(Rcpt::new(address(recipient)?, Vec::new())).await {
            // One person who has left must not silence the others.
            Err(error) if error.is_permanent() && refused.len() + 1 < mail.to.len() => refused.push(number),
            reply => _ = reply.map_err(failure(&format!("recipient {number}")))?,
        }
    }
    connection.command(Data).await.map_err(failure("DATA"))?;
    connection.message(message.as_bytes()).await.map_err(failure("the message"))?;
    // The message is accepted, so neither a failure nor a slow reply may cause another attempt.
    tokio::spawn(tokio::time::timeout(ATTEMPT_TIMEOUT, async move { connection.abort().await }));
    Ok(refused)
}

fn failure(step: &str) -> impl Fn(Error) -> String {
    move |error| match error.status() {
        Some(code) => format!("the mail server refused {step} with code {code}"),
        None if error.is_response() => {
            "the mail server sent no SMTP reply; check the port, and smtp:// or smtps://".to_owned()
        }
        None => format!("the mail server failed at {step}: {error}"),
    }
}
