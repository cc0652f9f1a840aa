//! The byte stream beneath the client library: TLS negotiation, and a limit on the length of the server's messages.
//!
//! The library buffers each message whole, and a row or an error can have a gigabyte. Its only hook into the stream is the TLS connector, so it
//! is always told to use direct TLS, and [`Connector`] negotiates the real encryption, or none.

use std::cell::Cell;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::task::{Context, Poll, ready};

use futures::future::BoxFuture;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, ReadBuf};
use tokio_postgres::tls::{ChannelBinding, MakeTlsConnect, TlsConnect, TlsStream};
use tokio_postgres_rustls::MakeRustlsConnect;
use tokio_rustls::rustls::ClientConfig;

use super::tls::Encryption;
use crate::run::sql::limits::MESSAGE_SLACK_BYTES;

/// The protocol's `SSLRequest`: its length and its code.
const SSL_REQUEST: [u8; 8] = [0, 0, 0, 8, 0x04, 0xd2, 0x16, 0x2f];

/// The longest message that a connection accepts.
#[derive(Default)]
pub struct MessageLimit {
    output_bytes: AtomicUsize,
    is_exceeded: AtomicBool,
}

impl MessageLimit {
    /// Admits every row that can be part of an output of this size.
    pub fn set_for_output(&self, output_bytes: usize) {
        self.output_bytes.store(output_bytes, Ordering::SeqCst);
    }

    /// Whether a longer message has ended the connection.
    pub fn is_exceeded(&self) -> bool {
        self.is_exceeded.load(Ordering::SeqCst)
    }
}

/// Sets up the stream of one connection and of its cancel requests.
#[derive(Clone)]
pub struct Connector {
    encryption: Encryption,
    tls: MakeRustlsConnect,
    host: String,
    limit: Arc<MessageLimit>,
    progress: Arc<TlsProgress>,
}

#[derive(Default)]
struct TlsProgress {
    has_started: AtomicBool,
    has_failed: AtomicBool,
}

impl Connector {
    /// A connector for one attempt.
    pub fn new(encryption: Encryption, tls: ClientConfig) -> Connector {
        let tls = MakeRustlsConnect::new(tls);
        Connector { encryption, tls, host: String::new(), limit: Arc::default(), progress: Arc::default() }
    }

    /// The limit of its streams.
    pub fn limit(&self) -> Arc<MessageLimit> {
        self.limit.clone()
    }

    /// Whether a failed attempt could succeed with other encryption. `is_rejected` tells whether `pg_hba.conf` rejected it.
    pub fn is_worth_retrying(&self, other: Encryption, is_rejected: bool) -> bool {
        let differs = self.progress.has_started.load(Ordering::SeqCst) == (other == Encryption::None);
        differs && (is_rejected || self.progress.has_failed.load(Ordering::SeqCst))
    }

    async fn negotiate<S: Io + 'static>(mut self, mut socket: S) -> io::Result<Stream> {
        let uses_tls = match self.encryption {
            Encryption::None => false,
            Encryption::Direct => true,
            Encryption::IfOffered | Encryption::Required => {
                socket.write_all(&SSL_REQUEST).await?;
                match socket.read_u8().await? {
                    b'S' => true,
                    b'N' if self.encryption == Encryption::IfOffered => false,
                    b'N' => return Err(io::Error::other("the server does not offer TLS")),
                    _ => return Err(io::Error::other("the server sent an invalid response to the TLS request")),
                }
            }
        };
        if !uses_tls {
            return Ok(self.stream(Box::new(socket), None));
        }
        self.progress.has_started.store(true, Ordering::SeqCst);
        let tls = MakeTlsConnect::<S>::make_tls_connect(&mut self.tls, &self.host).map_err(io::Error::other)?;
        let io = tls.connect(socket).await.map_err(|error| {
            self.progress.has_failed.store(true, Ordering::SeqCst);
            io::Error::other(format!("TLS handshake: {error}"))
        })?;
        let binding = io.channel_binding();
        Ok(self.stream(Box::new(io), Some(binding)))
    }

    fn stream(self, io: Box<dyn Io>, binding: Option<ChannelBinding>) -> Stream {
        Stream { io, binding: Cell::new(binding), framing: Framing::default(), limit: self.limit }
    }
}

impl<S: Io + 'static> MakeTlsConnect<S> for Connector {
    type Stream = Stream;
    type TlsConnect = Connector;
    type Error = io::Error;

    fn make_tls_connect(&mut self, host: &str) -> io::Result<Connector> {
        Ok(Connector { host: host.to_owned(), ..self.clone() })
    }
}

impl<S: Io + 'static> TlsConnect<S> for Connector {
    type Stream = Stream;
    type Error = io::Error;
    type Future = BoxFuture<'static, io::Result<Stream>>;

    fn connect(self, socket: S) -> Self::Future {
        Box::pin(self.negotiate(socket))
    }
}

/// A socket, encrypted or not.
pub trait Io: AsyncRead + AsyncWrite + Send + Unpin {}
impl<T: AsyncRead + AsyncWrite + Send + Unpin> Io for T {}

/// The position in the server's messages. Each has a tag byte and a 32-bit length that counts itself.
#[derive(Default)]
struct Framing {
    header: Vec<u8>,
    body_left: usize,
}

impl Framing {
    /// Follows the next bytes, and returns the length of the longest body that they announce.
    fn advance(&mut self, mut bytes: &[u8]) -> usize {
        let mut longest = 0;
        loop {
            let skipped = self.body_left.min(bytes.len());
            self.body_left -= skipped;
            let Some([byte, rest @ ..]) = bytes.get(skipped..) else { return longest };
            self.header.push(*byte);
            bytes = rest;
            if let [_, a, b, c, d] = *self.header {
                self.body_left = (u32::from_be_bytes([a, b, c, d]) as usize).saturating_sub(4);
                self.header.clear();
                longest = longest.max(self.body_left);
            }
        }
    }
}

/// A stream that fails as soon as the server announces a message beyond the limit.
pub struct Stream {
    io: Box<dyn Io>,
    /// It cannot be cloned, and authentication needs it once.
    binding: Cell<Option<ChannelBinding>>,
    framing: Framing,
    limit: Arc<MessageLimit>,
}

impl TlsStream for Stream {
    fn channel_binding(&self) -> ChannelBinding {
        self.binding.take().unwrap_or_else(ChannelBinding::none)
    }
}

impl AsyncRead for Stream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        if self.limit.is_exceeded() {
            return Poll::Ready(Err(io::Error::other("the server sent a message that exceeds output_bytes")));
        }
        let before = buffer.filled().len();
        ready!(Pin::new(&mut self.io).poll_read(context, buffer))?;
        let longest = self.framing.advance(buffer.filled().get(before..).unwrap_or_default());
        // The messages before the long one are still delivered; the next read fails.
        if longest.saturating_sub(MESSAGE_SLACK_BYTES) > self.limit.output_bytes.load(Ordering::SeqCst) {
            self.limit.is_exceeded.store(true, Ordering::SeqCst);
        }
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Stream {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.io).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_shutdown(context)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lengths_are_found_however_the_bytes_are_split() {
        let bytes = b"Z\0\0\0\x05I1\0\0\0\x04D\0\0\0\x09\xff\xff\xff\xff\xffE\0\x01\0\x04";
        for size in 1..=bytes.len() {
            let mut framing = Framing::default();
            assert_eq!(bytes.chunks(size).map(|chunk| framing.advance(chunk)).max(), Some(65_536));
        }
    }
}
