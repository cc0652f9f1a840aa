//! Spans, from their beginning until they are handed over.

use core::fmt;
use std::borrow::Cow;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Instant, SystemTime};

use opentelemetry::trace::{SpanContext, SpanId, SpanKind, Status, TraceFlags, TraceId, TraceState};
use opentelemetry::{InstrumentationScope, KeyValue, Value};
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::trace::{SpanData, SpanEvents, SpanLinks};

use crate::context::TraceContext;
use crate::export::Exporter;
use crate::names::ERROR_TYPE;
use crate::settings::{Settings, SettingsError};

/// Begins spans. Clones share the way to the collector; the default has none and begins none.
#[derive(Clone, Default)]
pub struct Tracer(Option<Arc<Recorder>>);

struct Recorder {
    exporter: Exporter,
    scope: InstrumentationScope,
    sample: f64,
    /// What ids and chances are made of.
    next: AtomicU64,
}

impl fmt::Debug for Tracer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Tracer({})", if self.is_on() { "on" } else { "off" })
    }
}

impl Recorder {
    /// The next number of a sequence that looks random and has each number once (SplitMix64).
    fn number(&self) -> u64 {
        const STEP: u64 = 0x9e37_79b9_7f4a_7c15;
        let mut number = self.next.fetch_add(STEP, Ordering::Relaxed);
        number = (number ^ (number >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        number = (number ^ (number >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        number ^ (number >> 31)
    }

    fn span_id(&self) -> [u8; 8] {
        // Zero is no id, and comes once.
        self.number().max(1).to_be_bytes()
    }

    /// Whether a trace that begins here is one of the share.
    fn draws(&self) -> bool {
        const STEPS: f64 = (1u64 << 53) as f64;
        ((self.number() >> 11) as f64 / STEPS) < self.sample
    }
}

impl Tracer {
    /// Sends spans where the settings say, or nowhere. To be called within a runtime.
    ///
    /// # Errors
    /// When a setting cannot be used. A collector that is not there is no error.
    pub fn start(settings: &Settings, service: &'static str, instance: &str) -> Result<Tracer, SettingsError> {
        settings.check()?;
        let (Some(url), Some(channel)) = (&settings.otlp, settings.channel()?) else { return Ok(Tracer::default()) };
        let mut seed = [0; 8];
        let random = |e: getrandom::Error| SettingsError { key: "telemetry", message: format!("no randomness: {e}") };
        getrandom::fill(&mut seed).map_err(random)?;
        let version = env!("CARGO_PKG_VERSION");
        let about = [("service.version", version.to_owned()), ("service.instance.id", instance.to_owned())];
        let resource = Resource::builder_empty()
            .with_service_name(service)
            .with_attributes(about.map(|(name, value)| KeyValue::new(name, value)))
            .build();
        let recorder = Recorder {
            exporter: Exporter::new(url, channel, &resource),
            scope: InstrumentationScope::builder("assent").with_version(version).build(),
            sample: settings.sample,
            next: AtomicU64::new(u64::from_ne_bytes(seed)),
        };
        Ok(Tracer(Some(Arc::new(recorder))))
    }

    /// Whether there is a collector.
    pub const fn is_on(&self) -> bool {
        self.0.is_some()
    }

    /// The span of something that was asked for from outside. Whether there is one was decided by whoever sent `parent`, and is drawn here
    /// for everybody else.
    pub fn asked(&self, name: &str, parent: Option<&TraceContext>) -> Option<Span> {
        let recorder = self.0.as_ref()?;
        let mut span = match parent {
            Some(parent) => self.below(name, parent)?,
            None if recorder.draws() => {
                let mut trace_id = [0; 16];
                getrandom::fill(&mut trace_id).ok()?;
                Span::new(recorder, name, trace_id, None)
            }
            None => return None,
        };
        span.kind = SpanKind::Server;
        Some(span)
    }

    /// A span below one of another program, if that is kept.
    pub fn below(&self, name: &str, parent: &TraceContext) -> Option<Span> {
        let recorder = self.0.as_ref().filter(|_| parent.is_sampled())?;
        let mut span = Span::new(recorder, name, parent.trace_id, Some(parent.span_id));
        span.parent_is_remote = true;
        Some(span)
    }

    /// How many spans the collector never got.
    pub fn dropped(&self) -> u64 {
        self.0.as_ref().map_or(0, |recorder| recorder.exporter.dropped())
    }

    /// Sends what is left; takes two seconds at most, and blocks. No span is taken after it.
    pub fn finish(&self) {
        if let Some(recorder) = &self.0 {
            recorder.exporter.finish();
        }
    }
}

/// Something that takes time. It ends when it is dropped.
pub struct Span {
    recorder: Arc<Recorder>,
    context: TraceContext,
    parent: Option<[u8; 8]>,
    parent_is_remote: bool,
    kind: SpanKind,
    name: String,
    began: SystemTime,
    since: Instant,
    attributes: Vec<KeyValue>,
    status: Status,
}

impl Span {
    fn new(recorder: &Arc<Recorder>, name: &str, trace_id: [u8; 16], parent: Option<[u8; 8]>) -> Span {
        Span {
            context: TraceContext::sampled(trace_id, recorder.span_id()),
            recorder: recorder.clone(),
            parent,
            parent_is_remote: false,
            kind: SpanKind::Internal,
            name: name.to_owned(),
            began: SystemTime::now(),
            since: Instant::now(),
            attributes: Vec::new(),
            status: Status::Unset,
        }
    }

    /// What those below it need to know.
    pub const fn context(&self) -> &TraceContext {
        &self.context
    }

    /// One below it.
    pub fn inner(&self, name: &str) -> Span {
        Span::new(&self.recorder, name, self.context.trace_id, Some(self.context.span_id))
    }

    /// Ends it, and begins the next one below the same parent.
    pub fn then(self, name: &str) -> Span {
        Span::new(&self.recorder, name, self.context.trace_id, self.parent)
    }

    /// Gives it another name, for what is known only later.
    pub fn rename(&mut self, name: &str) {
        name.clone_into(&mut self.name);
    }

    /// Says something about it. Never what a caller's text says: see [`crate::names`].
    pub fn set(&mut self, name: &'static str, value: impl Into<Value>) {
        self.attributes.push(KeyValue::new(name, value));
    }

    /// Says that it failed, and why as a code.
    pub fn fail(&mut self, code: &str) {
        self.status = Status::Error { description: Cow::Borrowed("") };
        self.set(ERROR_TYPE, code.to_owned());
    }
}

impl Drop for Span {
    fn drop(&mut self) {
        let (trace_id, span_id) =
            (TraceId::from_bytes(self.context.trace_id), SpanId::from_bytes(self.context.span_id));
        let took = self.since.elapsed();
        self.recorder.exporter.take(SpanData {
            span_context: SpanContext::new(trace_id, span_id, TraceFlags::SAMPLED, false, TraceState::default()),
            parent_span_id: self.parent.map_or(SpanId::INVALID, SpanId::from_bytes),
            parent_span_is_remote: self.parent_is_remote,
            span_kind: self.kind.clone(),
            name: std::mem::take(&mut self.name).into(),
            start_time: self.began,
            // The clock may have been set in between: the span is as long as it was.
            end_time: self.began.checked_add(took).unwrap_or(self.began),
            attributes: std::mem::take(&mut self.attributes),
            dropped_attributes_count: 0,
            events: SpanEvents::default(),
            links: SpanLinks::default(),
            status: std::mem::replace(&mut self.status, Status::Unset),
            instrumentation_scope: self.recorder.scope.clone(),
        });
    }
}
