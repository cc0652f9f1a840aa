//! From the server to the client.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::timeout;

use super::lines::Lines;
use super::relay::{Open, Part, Relay, assembled, shown};
use crate::content::without_extras;
use crate::{
    Alias, Delivery, Id, Kind, Line, Message, MessageError, PendingRequest, declared, salvaged_id, text_of, without_nan,
};

/// How long a list of tools waits for the first policy and its filter.
const LIST_TIMEOUT: Duration = Duration::from_secs(10);

/// The request that a message of the server responds to.
enum Target {
    Response(PendingRequest, Alias),
    /// The message is the server's own request or notification, or responds to no open request.
    Unsolicited,
}

impl Relay {
    /// Passes lines on until the server has no more.
    pub async fn down(self: Arc<Self>, mut lines: Lines) {
        while let Some(line) = lines.recv().await {
            let mut line = match line {
                Ok(line) if line.trim_ascii().is_empty() => continue,
                Ok(line) => line,
                Err(long) => {
                    self.unreadable(&long.head, &long.tail, &MessageError::new(&long));
                    continue;
                }
            };
            let targets = self.targets(&line).or_else(|_| {
                line = without_nan(&line);
                self.targets(&line)
            });
            let targets = match targets {
                Ok(targets) => targets,
                Err(error) => {
                    self.unreadable(&line, &line, &error);
                    continue;
                }
            };
            // Responses are recorded concurrently. Notifications keep their order, and a flood of them slows the server down.
            if targets.iter().any(|target| matches!(target, Target::Response(..))) {
                self.record(self.clone().deliver(line, targets));
            } else {
                self.clone().deliver(line, targets).await;
            }
        }
    }

    /// Logs a line that is no message, such as a server's own logging. If it was meant as a response, its request fails instead of hanging.
    fn unreadable(self: &Arc<Self>, head: &[u8], tail: &[u8], error: &MessageError) {
        let id = salvaged_id(head, tail).filter(|(_, is_request)| !is_request);
        let Some(Target::Response(pending, _)) = id.map(|(id, _)| self.target(&id)) else {
            return self.proxy.warn(&format!("server output: {}", shown(head)));
        };
        let (relay, cause) = (self.clone(), format!("the server's response cannot be read: {error}"));
        self.proxy.warn(&cause);
        self.record(
            async move { relay.send_to_client(&relay.mediator().on_failure(pending, true, &cause).await).await },
        );
    }

    fn targets(&self, line: &[u8]) -> Result<Vec<Target>, MessageError> {
        let messages = text_of(line).and_then(Line::read)?.messages;
        if messages.is_empty() || messages.iter().any(Message::is_log_line) {
            return Err(MessageError::new("it is not a JSON-RPC message"));
        }
        let target = |message: &Message<'_>| match &message.kind {
            Kind::Answer { id: Some(id), .. } => self.target(id),
            _ => Target::Unsolicited,
        };
        Ok(messages.iter().map(target).collect())
    }

    fn target(&self, id: &Id) -> Target {
        let mut open = self.open();
        let id = Alias::number_of(id).and_then(|number| self.client_ids().remove(&number));
        match id.and_then(|id| open.remove(&id)) {
            Some(Open::Sent(pending, alias)) => Target::Response(pending, alias),
            _ => Target::Unsolicited,
        }
    }

    async fn deliver(self: Arc<Self>, line: Vec<u8>, targets: Vec<Target>) {
        let mut parts = Vec::with_capacity(targets.len());
        let messages = text_of(&line).and_then(Line::read).map(|line| line.messages).unwrap_or_default();
        for (message, target) in messages.iter().zip(targets) {
            let restored = self.restored(message, &target);
            // It stays readable, because only an id has changed.
            let restored = restored.as_deref().and_then(|text| Message::read(text).ok());
            parts.push(match self.for_client(restored.as_ref().unwrap_or(message), target).await {
                Some(text) if text == message.text => Part::Same,
                Some(text) => Part::Other(text),
                None => Part::Gone,
            });
        }
        if let Some(line) = assembled(line, &parts) {
            // It fails when the client has gone.
            let _ = self.to_client.send(line).await;
        }
    }

    /// A message with the client's ids, if it may name a request.
    fn restored(&self, message: &Message<'_>, target: &Target) -> Option<String> {
        let subscription = |open: &Open| match open {
            Open::Sent(_, alias) if alias.is_subscription() => Some(alias.clone()),
            _ => None,
        };
        let aliases = match target {
            Target::Response(_, alias) => vec![alias.clone()],
            Target::Unsolicited => self.open().values().filter_map(subscription).collect(),
        };
        let mut text = (!aliases.is_empty()).then(|| message.text.to_owned())?;
        for alias in aliases {
            alias.restore(&mut text);
        }
        Some(text)
    }

    /// A message as the client may have it.
    async fn for_client(self: &Arc<Self>, message: &Message<'_>, target: Target) -> Option<String> {
        match (target, &message.kind) {
            (Target::Response(pending, _), Kind::Answer { result: Some(list), .. })
                if pending.method() == "tools/list" =>
            {
                let (relay, response, result) = (self.clone(), message.text.to_owned(), (*list).to_owned());
                let learning = tokio::spawn(async move {
                    relay.catalog.learn(&relay.mediator(), &result).await;
                    let (filtered, hidden) = relay.mediator().split_list(&response, &result).await;
                    relay.visibility().listed(&declared(&result), hidden, relay.proxy.log);
                    filtered
                });
                // The first policy should exist before the first call, but a list is no secret that has to wait forever.
                let filtered = timeout(LIST_TIMEOUT, learning).await.ok().and_then(Result::ok);
                let withheld = self.mediator().record_response(&pending, list).await.err();
                Some(withheld.or(filtered).unwrap_or_else(|| without_extras(message.text)))
            }
            (Target::Response(pending, _), kind) => {
                let is_handshake = pending.method() == "initialize";
                let response = self.mediator().on_response(pending, message).await;
                match kind {
                    Kind::Answer { result: Some(result), .. } if is_handshake && response == message.text => {
                        Some(self.visibility().announced(&response, result).unwrap_or(response))
                    }
                    _ => Some(response),
                }
            }
            (Target::Unsolicited, _) => match self.mediator_of_running_calls().on_server_message(message).await {
                Delivery::Client(text) => Some(text),
                Delivery::Server(refusal) => {
                    // It fails when the server has exited.
                    let _ = self.to_server.upgrade()?.send(format!("{refusal}\n").into_bytes()).await;
                    None
                }
                Delivery::Nobody => None,
            },
        }
    }
}
