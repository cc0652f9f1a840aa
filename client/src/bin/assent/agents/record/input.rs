//! Reads events from a file or a pipe: JSON lines, indented objects, or lists of them.

use std::cell::Cell;
use std::io::{self, BufRead, BufReader, Cursor, Read};

use assent_bundles::text::decode;
use serde_json::value::RawValue;
use tokio::sync::mpsc;

/// Longest JSON value, and longest UTF-16 file. JSON lines in UTF-8 have no limit.
const BUFFERED_BYTES_MAX: u64 = 256 << 20;
/// Events that are read ahead of the ledger.
const READ_AHEAD_MAX: usize = 1_000;

/// An event's JSON, or why the input ends here.
pub type Item = Result<Vec<u8>, String>;

/// Reads in its own thread, so that a slow pipe does not delay the events that have arrived.
pub fn spawn(source: impl Read + Send + 'static) -> mpsc::Receiver<Item> {
    let (sender, receiver) = mpsc::channel(READ_AHEAD_MAX);
    std::thread::spawn(move || {
        if let Err(cause) = read(source, |json| sender.blocking_send(Ok(json)).is_ok()) {
            let _ = sender.blocking_send(Err(cause));
        }
    });
    receiver
}

/// Passes each event to `send` until that returns false.
fn read(source: impl Read + 'static, mut send: impl FnMut(Vec<u8>) -> bool) -> Result<(), String> {
    let left = Cell::new(BUFFERED_BYTES_MAX);
    let source = Limited { source: utf8(source).map_err(|error| error.to_string())?, left: &left };
    for value in serde_json::Deserializer::from_reader(BufReader::new(source)).into_iter::<Box<RawValue>>() {
        let value = value
            .map_err(|error| if error.is_io() { error.to_string() } else { format!("not JSON in UTF-8: {error}") })?;
        let items: Vec<&RawValue> = serde_json::from_str(value.get()).unwrap_or_else(|_| vec![&*value]);
        if !items.iter().all(|item| send(item.get().into())) {
            break;
        }
        left.set(BUFFERED_BYTES_MAX);
    }
    Ok(())
}

/// The source in UTF-8, without a byte order mark.
fn utf8(source: impl Read + 'static) -> io::Result<Box<dyn Read>> {
    let mut source = BufReader::new(source);
    match source.fill_buf()? {
        [0xef, 0xbb, 0xbf, ..] => source.consume(3),
        [0xff | 0xfe | 0, ..] | [_, 0, ..] => {
            let mut bytes = Vec::new();
            Limited { source, left: &Cell::new(BUFFERED_BYTES_MAX) }.read_to_end(&mut bytes)?;
            return Ok(Box::new(Cursor::new(decode(&bytes).map_err(io::Error::other)?.0)));
        }
        _ => {}
    }
    Ok(Box::new(source))
}

/// A reader that fails after `left` bytes.
struct Limited<'a, R> {
    source: R,
    left: &'a Cell<u64>,
}

impl<R: Read> Read for Limited<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.source.read(buffer)?;
        let too_long = || io::Error::other("a JSON value or UTF-16 file exceeds 256 MiB; use JSON lines in UTF-8");
        self.left.set(self.left.get().checked_sub(length as u64).ok_or_else(too_long)?);
        Ok(length)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn events(bytes: Vec<u8>) -> Result<Vec<String>, String> {
        let mut found = Vec::new();
        let keep = |json| {
            found.push(String::from_utf8(json).unwrap().split_whitespace().collect());
            true
        };
        read(Cursor::new(bytes), keep).map(|()| found)
    }

    #[test]
    fn a_file_as_editors_save_it_has_the_same_events() {
        let lines = "{\"type\":\"é\"}\r\n\r\n{\"type\":\"b\"}";
        let utf16 = format!("\u{feff}{lines}").encode_utf16().flat_map(u16::to_le_bytes).collect();
        let list = "[\n {\n \"type\": \"é\"\n },\n {\"type\":\"b\"}\n]\n";
        for bytes in [lines.into(), format!("\u{feff}{lines}\n").into(), utf16, list.into()] {
            assert_eq!(events(bytes).unwrap(), [r#"{"type":"é"}"#, r#"{"type":"b"}"#]);
        }
    }

    #[test]
    fn an_error_names_its_line() {
        for bytes in [&b"{}\n\n{\"type\":}"[..], b"{}\n\n{\"type\":\"\xe9\"}"] {
            let error = events(bytes.to_vec()).unwrap_err();
            assert!(error.contains("line 3"), "{error}");
        }
    }
}
