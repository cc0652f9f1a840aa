//! Any bytes as a stream of server-sent events: the events are the same however the bytes are split, and writing one again adds no other.
#![no_main]
#![allow(dead_code, reason = "a module of another crate")]

#[path = "../../../gateway/src/mcp/events.rs"]
mod events;

use events::{Event, Events, written};
use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| {
    let Some((size, stream)) = bytes.split_first() else { return };
    let (whole, mut reader) = (Events::default().push(stream), Events::default());
    let split: Vec<Event> = stream.chunks(usize::from(size % 16) + 1).flat_map(|part| reader.push(part)).collect();
    assert_eq!(whole, split);
    for event in whole.into_iter().filter(|event| !event.data.is_empty()) {
        let again = Events::default().push(written(&event.data).as_bytes());
        assert_eq!(again, [Event { data: event.data, ..Event::default() }]);
    }
});
