//! One call: attempts until an answer, a refusal or the deadline, all under the same request id.

use core::future::Future;
use std::time::{Duration, Instant};

use futures::FutureExt;
use tonic::metadata::AsciiMetadataValue;
use tonic::transport::Channel;
use tonic::{Request, Response, Status};

pub(crate) use crate::batch::ANSWER_BYTES_MAX;
use crate::batch::{self, Batchable};
use crate::deadline::{AttemptTimeout, Deadline, backoff};
use crate::endpoints::{Connection, Endpoints};
use crate::error::{ClientError, Effect, Failure, History, Kind};
use crate::traced::name_trace;

/// The code of a node that has too much to do: another node would only pass the request on to it.
const OVERLOADED: &str = "OVERLOADED";

/// The code of an exchange that fails through no fault of the node.
const ISSUER_UNAVAILABLE: &str = "ISSUER_UNAVAILABLE";

/// A request with the bearer token, its trace, and the time that the node may take.
pub(crate) fn authorized<Q>(message: Q, token: Option<&AsciiMetadataValue>, time: Duration) -> Request<Q> {
    let mut request = Request::new(message);
    if let Some(token) = token {
        request.metadata_mut().insert("authorization", token.clone());
    }
    name_trace(request.metadata_mut());
    request.set_timeout(time);
    request
}

/// Sends `message` until it is answered, refused, or the deadline has passed.
///
/// An attempt whose connection never came up, or that the node says it did not accept, left nothing. Any other failed
/// attempt may have been recorded: the next one carries the same bytes and therefore the same request id.
pub(crate) fn call<Q, A, F, Fut>(
    endpoints: &Endpoints,
    kind: Kind,
    deadline: Deadline,
    message: Q,
    send: F,
) -> impl Future<Output = Result<A, ClientError>>
where
    Q: Clone,
    F: Fn(Channel, Request<Q>) -> Fut,
    Fut: Future<Output = Result<Response<A>, Status>>,
{
    retry(endpoints, kind, deadline, message, move |connection: Connection, request, _| {
        send(connection.channel, request).map(outcome)
    })
}

/// [`call`] for a command whose attempts may share a request with those of other callers.
pub(crate) fn call_batched<Q: Batchable>(
    endpoints: &Endpoints,
    deadline: Deadline,
    message: &Q,
) -> impl Future<Output = Result<Q::Response, ClientError>> {
    let (kind, batches) = (Kind::Write(message.request_id().to_owned()), endpoints.batches());
    // Boxed, because callers nest this future deeply and move it at each level.
    Box::pin(retry(endpoints, kind, deadline, message.clone(), move |connection: Connection, request, time| {
        batch::send(connection.batcher.filter(|_| batches), connection.channel, request, time)
    }))
    .map(|result| match result {
        Ok(response) if Q::is_foreign(message.request_id(), &response) => {
            Err(ClientError::Protocol("the response belongs to a different request id".to_owned()))
        }
        result => result,
    })
}

/// The response or the failure of one request.
pub(crate) fn outcome<A>(result: Result<Response<A>, Status>) -> Result<A, Failure> {
    result.map(Response::into_inner).map_err(|status| Failure::from_status(&status))
}

async fn retry<Q, A, F, Fut>(
    endpoints: &Endpoints,
    kind: Kind,
    deadline: Deadline,
    message: Q,
    send: F,
) -> Result<A, ClientError>
where
    Q: Clone,
    F: Fn(Connection, Request<Q>, Duration) -> Fut,
    Fut: Future<Output = Result<A, Failure>>,
{
    let mut history = History::default();
    let mut backoff = backoff(endpoints.policy());
    let mut limit = AttemptTimeout::new(endpoints.policy());
    let mut may_exchange_again = endpoints.exchanges();
    let mut previous: Option<Failure> = None;
    loop {
        let failure = match attempt(endpoints, deadline, &mut limit, message.clone(), &send).await {
            Ok(answer) => return Ok(answer),
            Err(failure) => failure,
        };
        history.note(&failure);
        if failure.is_about_credential() && std::mem::take(&mut may_exchange_again) {
            continue;
        }
        let again = !matches!((&kind, failure.effect), (_, Effect::Refused) | (Kind::Once, Effect::Unknown));
        let pause = failure.pause(&mut backoff);
        if !again || deadline.remaining() <= pause {
            // If the deadline left no time to connect, the previous response says why the call failed.
            let is_cut_short = failure.is_unreachable() && deadline.has_passed();
            return Err(history.give_up(&kind, previous.filter(|_| is_cut_short).unwrap_or(failure)));
        }
        previous = failure.answered.then_some(failure);
        tokio::time::sleep(pause).await;
    }
}

async fn attempt<Q, A, F, Fut>(
    endpoints: &Endpoints,
    deadline: Deadline,
    limit: &mut AttemptTimeout,
    message: Q,
    send: &F,
) -> Result<A, Failure>
where
    F: Fn(Connection, Request<Q>, Duration) -> Fut,
    Fut: Future<Output = Result<A, Failure>>,
{
    let token = endpoints.authorization_within(deadline, limit).await?;
    let result = attempt_with(endpoints, token.as_ref(), deadline, limit, message, send).await;
    if let (Err(failure), Some(token)) = (&result, &token)
        && failure.is_about_credential()
    {
        endpoints.discard(token);
    }
    result
}

/// One attempt with a given `authorization` value.
pub(crate) async fn attempt_with<Q, A, F, Fut>(
    endpoints: &Endpoints,
    token: Option<&AsciiMetadataValue>,
    deadline: Deadline,
    limit: &mut AttemptTimeout,
    message: Q,
    send: &F,
) -> Result<A, Failure>
where
    F: Fn(Connection, Request<Q>, Duration) -> Fut,
    Fut: Future<Output = Result<A, Failure>>,
{
    let connection = endpoints.connection(deadline).await?;
    let (time, sent) = (deadline.attempt(limit.next), Instant::now());
    let (address, request) = (connection.address.clone(), authorized(message, token, time));
    let failure = match tokio::time::timeout(time, send(connection, request, time)).await {
        Ok(Ok(response)) => return Ok(response),
        Ok(Err(failure)) => failure,
        Err(_) => Failure::timeout(),
    };
    limit.failed_after(sent.elapsed());
    if failure.effect != Effect::Refused && failure.code != ISSUER_UNAVAILABLE && !failure.is_quota_exceeded() {
        if failure.answered && failure.code == OVERLOADED {
            endpoints.not_accepted().await;
        } else {
            // Broken, silent, fenced, stopping, or cut off from its leader: another node may do better.
            endpoints.lost(&address).await;
        }
    }
    Err(failure)
}
