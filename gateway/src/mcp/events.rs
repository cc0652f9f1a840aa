//! Server-sent events, as far as the Model Context Protocol uses them.

use std::borrow::Cow;
use std::time::Duration;

/// One event.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Event {
    /// Its message; empty for what only keeps the connection alive.
    pub data: String,
    /// From where the stream can go on.
    pub id: Option<String>,
    /// When to ask for the rest of a stream that ends.
    pub retry: Option<Duration>,
    /// Whether it had bytes that are not UTF-8.
    pub is_malformed: bool,
    /// Whether its data is the URL for messages, with which a server of HTTP+SSE begins.
    pub is_endpoint: bool,
}

/// Takes events out of the bytes of a stream.
#[derive(Debug, Default)]
pub struct Events {
    line: Vec<u8>,
    event: Event,
    after_return: bool,
    has_begun: bool,
}

impl Events {
    /// Takes in more of the stream; gives the events that are whole. Lines end with a line feed, a carriage return, or both.
    pub fn push(&mut self, bytes: &[u8]) -> Vec<Event> {
        let mut whole = Vec::new();
        for byte in bytes {
            let after_return = std::mem::replace(&mut self.after_return, *byte == b'\r');
            match byte {
                b'\n' if after_return => {}
                b'\n' | b'\r' => whole.extend(self.end_line()),
                _ => self.line.push(*byte),
            }
        }
        whole
    }

    /// How many bytes wait for the rest of their event.
    pub const fn waiting(&self) -> usize {
        self.line.len().saturating_add(self.event.data.len())
    }

    fn end_line(&mut self) -> Option<Event> {
        let (line, is_first) = (std::mem::take(&mut self.line), !std::mem::replace(&mut self.has_begun, true));
        if line.is_empty() {
            let event = std::mem::take(&mut self.event);
            return (event != Event::default()).then_some(event);
        }
        let line = String::from_utf8_lossy(&line);
        self.event.is_malformed |= matches!(line, Cow::Owned(_));
        // A stream may begin with a byte order mark.
        let line = line.strip_prefix('\u{feff}').filter(|_| is_first).unwrap_or(&line);
        let (name, value) = line.split_once(':').unwrap_or((line, ""));
        let value = value.strip_prefix(' ').unwrap_or(value);
        match name {
            // A comment.
            "" => return Some(Event::default()),
            "data" => {
                if !self.event.data.is_empty() {
                    self.event.data.push('\n');
                }
                self.event.data.push_str(value);
            }
            "event" => self.event.is_endpoint = value == "endpoint",
            "id" => self.event.id = Some(value.to_owned()),
            "retry" => self.event.retry = value.parse().ok().map(Duration::from_millis),
            _ => {}
        }
        None
    }
}

/// A message as an event. It has no id: what was missed of a call is not to be had without the gateway.
pub fn written(message: &str) -> String {
    let lines: String = message.split(['\n', '\r']).map(|line| format!("data: {line}\n")).collect();
    format!("event: message\n{lines}\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn events_are_the_same_however_their_bytes_come() {
        let stream = "\u{feff}retry: 50\r\nid: 7\r\ndata:\r\n\r\n: still here\n\nevent: message\ndata: {\"a\":\ndata: \"é\"}\n\ndata: rest";
        let event = |data: &str| Event { data: data.to_owned(), ..Event::default() };
        let first = Event { id: Some("7".to_owned()), retry: Some(Duration::from_millis(50)), ..Event::default() };
        let expected = [first, event(""), event("{\"a\":\n\"é\"}")];
        for size in [1, 2, 3, 1000] {
            let mut events = Events::default();
            let found: Vec<Event> = stream.as_bytes().chunks(size).flat_map(|part| events.push(part)).collect();
            assert_eq!(found, expected);
            assert_eq!(events.waiting(), "data: rest".len());
        }
        assert_eq!(Events::default().push(written("{\"a\":\n1}").as_bytes()), [event("{\"a\":\n1}")]);
    }
}
