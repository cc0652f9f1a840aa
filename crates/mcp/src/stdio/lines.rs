//! Streams of lines. Each has a dedicated thread, since a read or write may block forever.

use std::io::{self, BufRead, BufReader, Read, Write};

use tokio::sync::{mpsc, oneshot};

use crate::SALVAGED_BYTES;

/// Longest line, in bytes.
pub const LINE_BYTES_MAX: usize = 64 << 20;
/// Lines that wait in front of a reader or writer. Each may be as long as the limit.
const LINES_AHEAD: usize = 2;
/// Bytes of an oversized line that are read at a time.
const SKIPPED_BYTES: usize = 64 << 10;

/// Lines as they arrive, with their line endings.
pub type Lines = mpsc::Receiver<Result<Vec<u8>, TooLong>>;
/// The destination of lines; the stream is closed when the last sender is dropped.
pub type Sink = mpsc::Sender<Vec<u8>>;

/// The two ends of a line that was skipped.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("it is longer than {LINE_BYTES_MAX} bytes")]
pub struct TooLong {
    /// Its first bytes.
    pub head: Vec<u8>,
    /// Its last bytes.
    pub tail: Vec<u8>,
}

/// Reads lines until the stream ends.
pub fn lines(from: impl Read + Send + 'static, whose: &'static str, log: fn(&str)) -> Lines {
    let (sender, receiver) = mpsc::channel(LINES_AHEAD);
    std::thread::spawn(move || {
        let mut from = BufReader::with_capacity(SKIPPED_BYTES, from);
        loop {
            match read_line(&mut from) {
                Ok(Ok(line)) if line.is_empty() => return,
                Ok(line) => {
                    if sender.blocking_send(line).is_err() {
                        return;
                    }
                }
                Err(error) => return log(&format!("cannot read from the {whose}: {error}")),
            }
        }
    });
    receiver
}

fn read_line(from: &mut impl BufRead) -> io::Result<Result<Vec<u8>, TooLong>> {
    let mut read = |line: &mut Vec<u8>, most: usize| {
        let count = from.by_ref().take(most as u64).read_until(b'\n', line)?;
        Ok::<_, io::Error>(count < most || line.ends_with(b"\n"))
    };
    let mut line = Vec::new();
    if read(&mut line, LINE_BYTES_MAX)? {
        return Ok(Ok(line));
    }
    let head = line.get(..SALVAGED_BYTES).unwrap_or_default().to_vec();
    loop {
        line = line.split_off(line.len().saturating_sub(SALVAGED_BYTES));
        if read(&mut line, SKIPPED_BYTES)? {
            return Ok(Err(TooLong { head, tail: line }));
        }
    }
}

/// Writes what is sent. The receiver completes when everything is written, or when the reader has gone.
pub fn sink(mut to: impl Write + Send + 'static) -> (Sink, oneshot::Receiver<()>) {
    let (sender, mut receiver) = mpsc::channel::<Vec<u8>>(LINES_AHEAD);
    let (done, is_done) = oneshot::channel();
    std::thread::spawn(move || {
        while let Some(line) = receiver.blocking_recv() {
            if to.write_all(&line).and_then(|()| to.flush()).is_err() {
                break;
            }
        }
        drop(to);
        let _ = done.send(());
    });
    (sender, is_done)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn lines_keep_their_bytes() {
        let bytes: &[u8] = b"a\r\n\n\xff\nlast";
        let mut lines = lines(bytes, "client", |_| ());
        let mut all = Vec::new();
        while let Some(line) = lines.recv().await {
            all.push(line.unwrap());
        }
        assert_eq!(all, [&b"a\r\n"[..], b"\n", b"\xff\n", b"last"]);
    }

    #[tokio::test]
    async fn an_oversized_line_is_skipped_and_the_next_is_read() {
        let long = b"head".chain(io::repeat(b'x').take(2 * LINE_BYTES_MAX as u64)).chain(&b"tail\nnext\n"[..]);
        let mut lines = lines(long, "client", |_| ());
        let skipped = lines.recv().await.unwrap().unwrap_err();
        assert!(skipped.head.starts_with(b"headx") && skipped.tail.ends_with(b"xtail\n"));
        assert_eq!(lines.recv().await.unwrap().unwrap(), b"next\n");
    }
}
