//! W3C Trace Context: the header `traceparent`.

use core::fmt;

use tonic::codegen::http::HeaderMap;

/// The header, and the key of metadata and of `params._meta`.
pub const TRACEPARENT: &str = "traceparent";

const SAMPLED: u8 = 0b01;
/// The flags that are known: sampled, and that the trace id is random.
const KNOWN: u8 = 0b11;

/// A span of a trace, as those below it need to know it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TraceContext {
    pub(crate) trace_id: [u8; 16],
    pub(crate) span_id: [u8; 8],
    pub(crate) flags: u8,
}

impl TraceContext {
    /// Bytes of [`TraceContext::to_bytes`].
    pub const BYTES: usize = 24;

    pub(crate) const fn sampled(trace_id: [u8; 16], span_id: [u8; 8]) -> Self {
        TraceContext { trace_id, span_id, flags: SAMPLED }
    }

    /// Reads a `traceparent`; nothing when it is none.
    pub fn parse(text: &str) -> Option<Self> {
        let mut parts = text.trim_ascii().splitn(5, '-');
        let [version] = number(parts.next()?)?;
        let (trace_id, span_id, [flags]) = (number(parts.next()?)?, number(parts.next()?)?, number(parts.next()?)?);
        // What later versions add stands behind these four. 255 is no version.
        let is_read = version != 0xff && (version != 0 || parts.next().is_none());
        let has_ids = trace_id != [0; 16] && span_id != [0; 8];
        (is_read && has_ids).then_some(TraceContext { trace_id, span_id, flags: flags & KNOWN })
    }

    /// The context that a request comes with; nothing when it has none, or several.
    pub fn of(headers: &HeaderMap) -> Option<Self> {
        let mut values = headers.get_all(TRACEPARENT).iter();
        let text = values.next()?.to_str().ok()?;
        TraceContext::parse(text).filter(|_| values.next().is_none())
    }

    /// Whether spans of this trace are kept.
    pub const fn is_sampled(&self) -> bool {
        self.flags & SAMPLED != 0
    }

    /// The trace's id: 32 lower-case hexadecimal digits.
    pub fn trace_id(&self) -> String {
        hex::encode(self.trace_id)
    }

    /// Trace id and span id of a sampled context.
    pub fn to_bytes(&self) -> [u8; Self::BYTES] {
        let mut bytes = [0; Self::BYTES];
        let (trace_id, span_id) = bytes.split_at_mut(self.trace_id.len());
        trace_id.copy_from_slice(&self.trace_id);
        span_id.copy_from_slice(&self.span_id);
        bytes
    }

    /// Reads what [`TraceContext::to_bytes`] wrote.
    pub fn from_bytes(bytes: &[u8]) -> Option<Self> {
        let (trace_id, span_id) = bytes.split_first_chunk()?;
        Some(TraceContext::sampled(*trace_id, span_id.try_into().ok()?))
    }
}

impl fmt::Display for TraceContext {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "00-{}-{}-{:02x}", hex::encode(self.trace_id), hex::encode(self.span_id), self.flags)
    }
}

/// Lower-case hexadecimal digits, as many as there have to be.
fn number<const N: usize>(text: &str) -> Option<[u8; N]> {
    let mut bytes = [0; N];
    let is_lower = !text.bytes().any(|byte| byte.is_ascii_uppercase());
    (is_lower && hex::decode_to_slice(text, &mut bytes).is_ok()).then_some(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    const PARENT: &str = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";

    #[test]
    fn a_context_is_written_as_it_was_read() {
        let context = TraceContext::parse(PARENT).unwrap();
        assert_eq!((context.to_string().as_str(), context.is_sampled()), (PARENT, true));
        assert_eq!(context.trace_id(), "4bf92f3577b34da6a3ce929d0e0e4736");
        assert_eq!(TraceContext::from_bytes(&context.to_bytes()), Some(context));
        assert_eq!(TraceContext::from_bytes(&[1; 23]), None);
        assert!(!TraceContext::parse(&PARENT.replace("-01", "-02")).unwrap().is_sampled());
    }

    #[test]
    fn a_request_has_one_context_or_none() {
        let mut headers = HeaderMap::new();
        assert_eq!(TraceContext::of(&headers), None);
        headers.append(TRACEPARENT, PARENT.parse().unwrap());
        assert_eq!(TraceContext::of(&headers), TraceContext::parse(PARENT));
        headers.append(TRACEPARENT, PARENT.parse().unwrap());
        assert_eq!(TraceContext::of(&headers), None);
    }

    #[test]
    fn later_versions_may_say_more() {
        let later = format!("cc{}-what-comes", PARENT.trim_start_matches("00"));
        assert_eq!(TraceContext::parse(&later), TraceContext::parse(PARENT));
    }

    #[test]
    fn what_is_no_context_is_none() {
        let of = |from: &str, to: &str| PARENT.replacen(from, to, 1);
        for text in [
            String::new(),
            "00".to_owned(),
            "ä".repeat(55),
            format!("{PARENT}-"),
            of("-01", ""),
            of("-01", "-1"),
            of("00-", "ff-"),
            of("00-", "0-"),
            of("4bf9", "4BF9"),
            of("4bf9", "4bg9"),
            of("4bf9", ""),
            of("4bf92f3577b34da6a3ce929d0e0e4736", &"0".repeat(32)),
            of("00f067aa0ba902b7", &"0".repeat(16)),
        ] {
            assert_eq!(TraceContext::parse(&text), None, "{text}");
        }
    }
}
