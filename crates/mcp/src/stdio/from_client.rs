//! From the client to the server.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures::StreamExt;
use futures::future::join_all;
use futures::stream::FuturesOrdered;

use super::lines::{Lines, Sink, TooLong};
use super::relay::{Open, Part, Relay, assembled, shown};
use crate::{
    Alias, ClientMessage, INVALID_PARAMS, Id, Line, Message, MessageError, PARSE_ERROR, protocol_error, salvaged_id,
    text_of, without_halves,
};

/// Lines of the client that are decided concurrently.
const CONCURRENT_LINES_MAX: usize = 64;
/// Requests that may wait for a response.
const OPEN_MAX: usize = 10_000;

/// A message to decide, with its alias if it is a request, or the response that refuses it.
type Step = Result<(ClientMessage, Option<Alias>), Option<String>>;

/// Removes a request that is being decided, and returns whether its client still waits for it.
fn take_deciding(open: &mut BTreeMap<Id, Open>, alias: &Alias) -> bool {
    let is_own = matches!(open.get(alias.client_id()), Some(Open::Deciding(number)) if *number == alias.number());
    is_own && open.remove(alias.client_id()).is_some()
}

impl Relay {
    /// Passes lines on in their order, until the client is done or the server has exited.
    pub async fn up(self: Arc<Self>, mut lines: Lines, to_server: Sink) {
        let (mut decided, mut more) = (FuturesOrdered::new(), true);
        loop {
            tokio::select! {
                line = lines.recv(), if more && decided.len() < CONCURRENT_LINES_MAX => match line {
                    Some(line) => {
                        let line = line.map(without_halves);
                        let steps = self.read(&line);
                        decided.push_back(self.decided(line.unwrap_or_default(), steps));
                    }
                    None => more = false,
                },
                Some(line) = decided.next() => if let Some(line) = line {
                    // It fails when the server has exited, which is handled elsewhere.
                    let _ = to_server.send(line).await;
                },
                () = self.server_exited.notified(), if more => more = false,
                else => return,
            }
        }
    }

    /// Registers the requests of a line.
    fn read(self: &Arc<Self>, line: &Result<Vec<u8>, TooLong>) -> Vec<Step> {
        let (error, head, tail) = match line {
            Ok(line) if line.trim_ascii().is_empty() => return Vec::new(),
            Ok(line) => match text_of(line).and_then(Line::read) {
                Ok(line) => return line.messages.iter().map(|message| self.step(message)).collect(),
                Err(error) => (error, line, line),
            },
            Err(long) => (MessageError::new(long), &long.head, &long.tail),
        };
        self.proxy.warn(&format!("a line from the client was not forwarded: {error}: {}", shown(head)));
        // Without its id the client would wait for the response forever.
        let id = salvaged_id(head, tail).filter(|(id, is_request)| *is_request && !self.open().contains_key(id));
        vec![Err(Some(protocol_error(id.as_ref().map(|(id, _)| id), PARSE_ERROR, &format!("not forwarded: {error}"))))]
    }

    fn step(self: &Arc<Self>, message: &Message<'_>) -> Step {
        let mut message = ClientMessage::of(message).map_err(Some)?;
        self.visibility().observe(&message);
        if let Some(agent) = &message.agent {
            self.introduce(agent.clone());
        }
        if let Some(id) = &message.cancels {
            // The server does not have any other request.
            message.text = self.cancel(id).ok_or(None)?.forwarded_cancellation(message.text);
        }
        let Some(id) = &message.id else { return Ok((message, None)) };
        let mut open = self.open();
        let cause = if open.contains_key(id) {
            // The client could not tell their responses apart.
            "an open request already has this id".to_owned()
        } else if open.len() >= OPEN_MAX {
            format!("{OPEN_MAX} requests are waiting for the server")
        } else {
            let alias = Alias::new(id.clone(), &message.method);
            open.insert(id.clone(), Open::Deciding(alias.number()));
            return Ok((message, Some(alias)));
        };
        Err(Some(protocol_error(Some(id), INVALID_PARAMS, &cause)))
    }

    /// The client no longer waits for this request. Returns its alias if the server has it, and may still finish it.
    fn cancel(self: &Arc<Self>, id: &Id) -> Option<Alias> {
        let mut open = self.open();
        let Open::Sent(pending, alias) = open.remove(id)? else { return None };
        self.client_ids().remove(&alias.number());
        drop(open);
        self.lost(pending, "the client cancelled it");
        Some(alias)
    }

    /// The line as the server may have it.
    async fn decided(self: &Arc<Self>, line: Vec<u8>, steps: Vec<Step>) -> Option<Vec<u8>> {
        let parts = join_all(steps.into_iter().map(|step| self.part(step))).await;
        assembled(line, &parts)
    }

    async fn part(self: &Arc<Self>, step: Step) -> Part {
        let response = match step {
            Ok((message, alias)) => match self.admitted(&message, alias.clone()).await {
                Ok(part) => return part,
                Err(response) => {
                    let is_awaited = alias.is_none_or(|alias| take_deciding(&mut self.open(), &alias));
                    response.filter(|_| is_awaited)
                }
            },
            Err(response) => response,
        };
        if let Some(response) = response {
            self.send_to_client(&response).await;
        }
        Part::Gone
    }

    async fn admitted(self: &Arc<Self>, message: &ClientMessage, alias: Option<Alias>) -> Result<Part, Option<String>> {
        let mediator = self.mediator();
        if message.is_tool_call() {
            self.catalog.prepare(&mediator).await;
        }
        let listed = message.call.as_ref().and_then(|call| self.catalog.listed(&call.tool));
        let admission = mediator.admit(message, listed.as_ref()).await?;
        let text = admission.replacement.map_or_else(|| message.text.clone(), |(text, _)| text);
        let Some((pending, alias)) = admission.pending.zip(alias) else {
            return Ok(if message.cancels.is_some() { Part::Other(text) } else { Part::Same });
        };
        let text = alias.request(text);
        {
            let mut open = self.open();
            if take_deciding(&mut open, &alias) {
                self.client_ids().insert(alias.number(), pending.id.clone());
                open.insert(pending.id.clone(), Open::Sent(pending, alias));
                return Ok(Part::Other(text));
            }
        }
        mediator.on_failure(pending, false, "the client cancelled it").await;
        Err(None)
    }
}
