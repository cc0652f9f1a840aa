//! One write to the socket for all that a connection has to say at a time. HTTP/2 flushes behind each frame of data, so that a short answer
//! would take two TLS records, two system calls and two packets.

use std::future::{Future, poll_fn};
use std::io::{self, IoSlice};
use std::pin::{Pin, pin};
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll};

use tokio::io::{AsyncRead, AsyncWrite, BufWriter, ReadBuf};

/// A connection that holds short writes back. Whoever writes to it must run in [`Outbox::sending`].
pub(super) struct Outbox<Io>(Arc<Mutex<BufWriter<Io>>>);

impl<Io: AsyncWrite + Unpin> Outbox<Io> {
    /// Two handles: one to read and write with, one to send.
    pub(super) fn new(io: Io) -> [Self; 2] {
        let shared = Arc::new(Mutex::new(BufWriter::new(io)));
        [Outbox(shared.clone()), Outbox(shared)]
    }

    /// Runs `work`, and sends what it has written whenever it waits. Fails when the connection is broken.
    ///
    /// Work that ends must shut the connection down first, as hyper does: otherwise only what the socket takes at once is sent.
    pub(super) async fn sending<T>(&self, work: impl Future<Output = T>) -> io::Result<T> {
        let mut work = pin!(work);
        poll_fn(|cx| match (work.as_mut().poll(cx), self.with(|io| io.poll_flush(cx))) {
            (Poll::Pending, Poll::Ready(Err(broken))) => Poll::Ready(Err(broken)),
            (done, _) => done.map(Ok),
        })
        .await
    }

    /// Both handles belong to one task, so that nobody waits for this lock.
    fn with<T>(&self, use_it: impl FnOnce(Pin<&mut BufWriter<Io>>) -> T) -> T {
        use_it(Pin::new(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner)))
    }
}

impl<Io: AsyncRead + AsyncWrite + Unpin> AsyncRead for Outbox<Io> {
    fn poll_read(self: Pin<&mut Self>, cx: &mut Context<'_>, into: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        self.with(|io| io.poll_read(cx, into))
    }
}

impl<Io: AsyncWrite + Unpin> AsyncWrite for Outbox<Io> {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.with(|io| io.poll_write(cx, bytes))
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        parts: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.with(|io| io.poll_write_vectored(cx, parts))
    }

    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    /// Sends what is held back first.
    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.with(|io| io.poll_shutdown(cx))
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;
    use tokio::io::{AsyncReadExt, AsyncWriteExt, duplex};

    use super::*;

    #[tokio::test]
    async fn what_was_flushed_leaves_together_when_the_writer_waits() {
        let (near, mut far) = duplex(100);
        let [mut io, outbox] = Outbox::new(near);
        let mut arrived = [0; 100];
        let work = async {
            for frame in ["head ", "data ", "trailers"] {
                io.write_all(frame.as_bytes()).await.unwrap();
                io.flush().await.unwrap();
            }
            assert!(far.read(&mut arrived).now_or_never().is_none(), "nothing has left yet");
            far.read(&mut arrived).await.unwrap()
        };
        let length = outbox.sending(work).await.unwrap();
        assert_eq!(&arrived[..length], b"head data trailers");
    }

    #[tokio::test]
    async fn a_slow_reader_gets_every_byte_in_order() {
        let (near, mut far) = duplex(7);
        let [mut io, outbox] = Outbox::new(near);
        let frames = [10, 9_000, 1, 40_000, 500].map(|length: usize| (0..length).map(|n| n as u8).collect::<Vec<_>>());
        let all = frames.concat();
        let reader = tokio::spawn(async move {
            let mut arrived = vec![0; all.len()];
            far.read_exact(&mut arrived).await.unwrap();
            arrived == all
        });
        let work = async {
            for frame in &frames {
                io.write_all(frame).await.unwrap();
            }
            reader.await.unwrap()
        };
        assert!(outbox.sending(work).await.unwrap());
    }

    #[tokio::test]
    async fn a_broken_connection_ends_the_work() {
        let [mut io, outbox] = Outbox::new(duplex(100).0);
        let work = async {
            io.write_all(b"an answer").await.unwrap();
            std::future::pending::<()>().await;
        };
        assert_eq!(outbox.sending(work).await.unwrap_err().kind(), io::ErrorKind::BrokenPipe);
    }
}
