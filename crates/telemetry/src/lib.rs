//! Traces: where in a trace something happens, and the spans that a program sends to an OpenTelemetry collector.
//!
//! Without a collector nothing of this does anything. With one, a call that is not sampled costs a look at its context, and nobody ever waits
//! for a span: what the collector does not take in time is dropped and counted.

pub mod call;
mod context;
mod export;
pub mod names;
#[cfg(any(test, feature = "receiver"))]
pub mod receiver;
mod settings;
mod span;

pub use context::{TRACEPARENT, TraceContext};
pub use settings::{Settings, SettingsError};
pub use span::{Span, Tracer};

#[cfg(test)]
mod tests;
