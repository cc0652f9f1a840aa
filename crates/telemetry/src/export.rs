//! From finished spans to the collector. It works on a thread of its own, with a queue that never makes anybody wait.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

use opentelemetry_proto::tonic::collector::trace::v1::ExportTraceServiceRequest;
use opentelemetry_proto::tonic::collector::trace::v1::trace_service_client::TraceServiceClient;
use opentelemetry_proto::transform::common::tonic::ResourceAttributesWithSchema;
use opentelemetry_proto::transform::trace::tonic::group_spans_by_resource_and_scope;
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::error::{OTelSdkError, OTelSdkResult};
use opentelemetry_sdk::trace::{BatchConfigBuilder, BatchSpanProcessor, SpanData, SpanExporter, SpanProcessor};
use tonic::transport::Channel;

/// Spans that wait for the collector; more are dropped.
const QUEUE_MAX: usize = 16_384;
const BATCH_MAX: usize = 1_024;
/// How long a span waits for others.
const GATHER: Duration = Duration::from_secs(1);
/// How long a program that ends waits for the collector.
const FINISH_MAX: Duration = Duration::from_secs(2);

/// The spans that are on their way. The library's own queue does not tell what it drops, so it is kept from ever being full.
#[derive(Debug, Default)]
struct Counts {
    waiting: AtomicUsize,
    dropped: AtomicU64,
}

/// The way to the collector.
pub struct Exporter {
    queue: BatchSpanProcessor,
    counts: Arc<Counts>,
}

#[derive(Debug)]
struct Collector {
    url: String,
    client: TraceServiceClient<Channel>,
    resource: ResourceAttributesWithSchema,
    counts: Arc<Counts>,
    /// Whether the last message failed.
    is_away: AtomicBool,
}

impl Exporter {
    /// Takes spans from now on.
    pub fn new(url: &str, channel: Channel, resource: &Resource) -> Exporter {
        let counts = Arc::new(Counts::default());
        let collector = Collector {
            url: url.to_owned(),
            client: TraceServiceClient::new(channel),
            resource: resource.into(),
            counts: counts.clone(),
            is_away: AtomicBool::new(false),
        };
        let config = BatchConfigBuilder::default()
            .with_max_queue_size(QUEUE_MAX)
            .with_max_export_batch_size(BATCH_MAX)
            .with_scheduled_delay(GATHER);
        Exporter { queue: BatchSpanProcessor::new(collector, config.build()), counts }
    }

    /// Queues a span, or drops it.
    pub fn take(&self, span: SpanData) {
        if self.counts.waiting.fetch_add(1, Ordering::Relaxed) < QUEUE_MAX {
            self.queue.on_end(span);
        } else {
            self.counts.waiting.fetch_sub(1, Ordering::Relaxed);
            self.counts.dropped.fetch_add(1, Ordering::Relaxed);
        }
    }

    /// How many spans the collector never got.
    pub fn dropped(&self) -> u64 {
        self.counts.dropped.load(Ordering::Relaxed)
    }

    /// Sends what is queued, as far as there is time.
    pub fn finish(&self) {
        // What did not get there in time is lost, as with a collector that is gone.
        let _ = self.queue.shutdown_with_timeout(FINISH_MAX);
    }
}

impl SpanExporter for Collector {
    async fn export(&self, batch: Vec<SpanData>) -> OTelSdkResult {
        let count = batch.len();
        let resource_spans = group_spans_by_resource_and_scope(batch, &self.resource);
        let sent = self.client.clone().export(ExportTraceServiceRequest { resource_spans }).await;
        self.counts.waiting.fetch_sub(count, Ordering::Relaxed);
        if sent.is_err() {
            self.counts.dropped.fetch_add(count as u64, Ordering::Relaxed);
        }
        let was_away = self.is_away.swap(sent.is_err(), Ordering::Relaxed);
        // One line when it begins and one when it ends: a collector may be gone for days.
        match &sent {
            Err(status) if !was_away => {
                let why = status.message();
                tracing::warn!(
                    collector = self.url,
                    why,
                    "the collector is not accepting traces; they are dropped until it recovers"
                );
            }
            Ok(_) if was_away => {
                let dropped = self.counts.dropped.load(Ordering::Relaxed);
                tracing::info!(collector = self.url, dropped, "the collector is accepting traces again");
            }
            _ => {}
        }
        sent.map(drop).map_err(|status| OTelSdkError::InternalFailure(status.message().to_owned()))
    }
}
