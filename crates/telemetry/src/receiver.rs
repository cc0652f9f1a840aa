//! A collector for tests: it listens on loopback and keeps what comes.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, PoisonError};

use opentelemetry_proto::tonic::collector::trace::v1::trace_service_server::{TraceService, TraceServiceServer};
use opentelemetry_proto::tonic::collector::trace::v1::{ExportTraceServiceRequest, ExportTraceServiceResponse};
use opentelemetry_proto::tonic::common::v1::KeyValue;
use opentelemetry_proto::tonic::common::v1::any_value::Value;
use tonic::transport::Server;
use tonic::transport::server::TcpIncoming;
use tonic::{Request, Response, Status};

/// A span that the receiver collected. Ids are hexadecimal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReceivedSpan {
    /// Which program of which service sent it.
    pub instance: String,
    /// Its name.
    pub name: String,
    /// The trace.
    pub trace_id: String,
    /// Its own id.
    pub span_id: String,
    /// The span above it; empty when there is none.
    pub parent_id: String,
    /// When it began and when it ended, in nanoseconds since 1970.
    pub nanos: (u64, u64),
    /// What it says.
    pub attributes: BTreeMap<String, String>,
}

/// Former name of [`ReceivedSpan`].
pub use ReceivedSpan as Received;

/// The collector.
#[derive(Clone, Default)]
pub struct Receiver {
    spans: Arc<Mutex<Vec<ReceivedSpan>>>,
}

impl Receiver {
    /// Listens on a free port for as long as the runtime is there; gives the URL, too.
    ///
    /// # Errors
    /// When no port is free.
    pub fn start() -> std::io::Result<(Receiver, String)> {
        let incoming = TcpIncoming::bind(SocketAddr::from(([127, 0, 0, 1], 0)))?;
        let url = format!("http://{}", incoming.local_addr()?);
        let receiver = Receiver::default();
        let service = TraceServiceServer::new(receiver.clone());
        tokio::spawn(Server::builder().add_service(service).serve_with_incoming(incoming));
        Ok((receiver, url))
    }

    /// Everything so far.
    pub fn spans(&self) -> Vec<ReceivedSpan> {
        self.spans.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

#[tonic::async_trait]
impl TraceService for Receiver {
    async fn export(
        &self,
        request: Request<ExportTraceServiceRequest>,
    ) -> Result<Response<ExportTraceServiceResponse>, Status> {
        let mut spans = self.spans.lock().unwrap_or_else(PoisonError::into_inner);
        for resource in request.into_inner().resource_spans {
            let about = texts(resource.resource.unwrap_or_default().attributes);
            let instance =
                ["service.name", "service.instance.id"].map(|name| about.get(name).cloned().unwrap_or_default());
            spans.extend(resource.scope_spans.into_iter().flat_map(|scope| scope.spans).map(|span| ReceivedSpan {
                instance: instance.join(" "),
                name: span.name,
                trace_id: hex::encode(span.trace_id),
                span_id: hex::encode(span.span_id),
                parent_id: hex::encode(span.parent_span_id),
                nanos: (span.start_time_unix_nano, span.end_time_unix_nano),
                attributes: texts(span.attributes),
            }));
        }
        Ok(Response::new(ExportTraceServiceResponse::default()))
    }
}

fn texts(attributes: Vec<KeyValue>) -> BTreeMap<String, String> {
    let text = |value: Value| match value {
        Value::StringValue(text) => text,
        Value::IntValue(number) => number.to_string(),
        other => format!("{other:?}"),
    };
    let value = |pair: KeyValue| Some((pair.key, text(pair.value?.value?)));
    attributes.into_iter().filter_map(value).collect()
}
