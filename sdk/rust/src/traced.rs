//! The trace that calls belong to: nodes go on with it, and their entries name it.

use core::future::Future;

use tonic::metadata::{AsciiMetadataValue, MetadataMap};

tokio::task_local! {
    static PARENT: Option<AsciiMetadataValue>;
}

/// Makes calls in a trace: what `calls` asks of nodes in its own task carries this `traceparent`, as W3C Trace Context writes it. Nodes pass over
/// one that they cannot read.
pub fn traced<T>(traceparent: Option<&str>, calls: impl Future<Output = T>) -> impl Future<Output = T> {
    PARENT.scope(traceparent.and_then(|text| text.parse().ok()), calls)
}

/// Puts the trace of the present task into a call.
pub(crate) fn name_trace(metadata: &mut MetadataMap) {
    if let Ok(Some(parent)) = PARENT.try_with(Clone::clone) {
        metadata.insert("traceparent", parent);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn named() -> Option<String> {
        let mut metadata = MetadataMap::new();
        name_trace(&mut metadata);
        metadata.get("traceparent").map(|value| value.to_str().unwrap().to_owned())
    }

    #[tokio::test]
    async fn only_calls_of_a_trace_name_it() {
        assert_eq!(named().await, None);
        assert_eq!(traced(Some("00-a-b-01"), named()).await.as_deref(), Some("00-a-b-01"));
        assert_eq!(traced(Some("a\nb"), named()).await, None);
        assert_eq!(traced(Some("00-a-b-01"), traced(None, named())).await, None);
    }
}
