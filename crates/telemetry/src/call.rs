//! The call that a task serves. What is done deep below finds it here, so that no function between has to pass it on.

use std::future::Future;
use std::sync::{Arc, Mutex, PoisonError};

use crate::context::TraceContext;
use crate::span::{Span, Tracer};

tokio::task_local! {
    static CALL: Option<Arc<Call>>;
}

/// A call that belongs to a trace.
struct Call {
    /// This program's span, or the caller's where this program keeps none.
    context: TraceContext,
    spans: Option<Mutex<Spans>>,
}

struct Spans {
    /// What the call is at now. It ends before the whole does.
    stage: Option<(&'static str, Span)>,
    whole: Span,
}

impl Tracer {
    /// Serves a call: it has a span if it is sampled, and everything that `work` does in its task belongs to it.
    pub async fn serve<T>(&self, name: &str, parent: Option<TraceContext>, work: impl Future<Output = T>) -> T {
        let span = self.asked(name, parent.as_ref());
        let context = span.as_ref().map(|span| *span.context()).or(parent);
        let call = context.map(|context| {
            let spans = span.map(|whole| Mutex::new(Spans { stage: None, whole }));
            Arc::new(Call { context, spans })
        });
        CALL.scope(call, work).await
    }
}

/// The same call in another task: its span lasts until both have ended.
pub fn carried<T>(work: impl Future<Output = T>) -> impl Future<Output = T> {
    CALL.scope(CALL.try_with(Clone::clone).unwrap_or_default(), work)
}

/// Whether this task serves a call, in a trace or not.
pub fn is_served() -> bool {
    CALL.try_with(|_| ()).is_ok()
}

/// What whoever is asked on the call's behalf needs to know; nothing when it belongs to no trace.
pub fn context() -> Option<TraceContext> {
    CALL.try_with(|call| call.as_ref().map(|call| call.context)).ok().flatten()
}

/// Looks at the call's spans, if they are kept.
fn with<T>(look: impl FnOnce(&mut Spans) -> T) -> Option<T> {
    let spans = |call: &Option<Arc<Call>>| {
        let spans = call.as_ref()?.spans.as_ref()?;
        Some(look(&mut spans.lock().unwrap_or_else(PoisonError::into_inner)))
    };
    CALL.try_with(spans).ok().flatten()
}

/// Says something about the call; `say` is not asked when nobody would hear it.
pub fn describe(say: impl FnOnce(&mut Span)) {
    with(|spans| say(&mut spans.whole));
}

/// Ends the stage that the call was at, and begins this one unless it has begun.
pub fn stage(name: &'static str) {
    with(|spans| {
        if spans.stage.as_ref().is_none_or(|(now, _)| *now != name) {
            // The old one ends first.
            spans.stage = None;
            spans.stage = Some((name, spans.whole.inner(name)));
        }
    });
}

/// Ends the stage that the call was at; the next one is for somebody else to end.
pub fn handed_over(name: &'static str) -> Option<Span> {
    with(|spans| {
        spans.stage = None;
        spans.whole.inner(name)
    })
}
