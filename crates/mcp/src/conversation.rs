//! The end user and the run of a message, as its transport or its `_meta` names them. Tool arguments, which the model writes, name neither.

use assent_sdk::guard::is_name;
use assent_sdk::json;

use super::content::member;
use super::mediator::{Mediator, PendingRequest};
use super::message::MessageError;

const END_USER_KEY: &str = "assent/end-user";
const RUN_KEY: &str = "assent/run";

/// The names that were given so far.
#[derive(Clone, Default, PartialEq, Eq)]
pub(super) struct Conversation {
    end_user: Option<String>,
    run: Option<String>,
    /// Whether a server's message may belong to any of several conversations.
    pub(super) is_ambiguous: bool,
}

/// Sets a name. A second source, such as `_meta` after a proxy's header, must agree with the first.
fn set_once(known: &mut Option<String>, name: &str, what: &str) -> Result<(), MessageError> {
    match known.get_or_insert_with(|| name.to_owned()) == name {
        true => Ok(()),
        false => Err(MessageError::new(format!("the request names two different {what}"))),
    }
}

impl Mediator {
    /// Lets the client name the run of each request. A new run starts without taint, so this trusts the client.
    #[must_use]
    pub fn with_named_runs(mut self) -> Mediator {
        self.accepts_runs = true;
        self
    }

    /// Names the end user of all further messages.
    ///
    /// # Errors
    /// When the name is empty, or another end user was named.
    pub fn name_end_user(&mut self, end_user: &str) -> Result<(), MessageError> {
        if end_user.is_empty() {
            return Err(MessageError::new("the end user is empty"));
        }
        set_once(&mut self.conversation.end_user, end_user, "end users")?;
        self.guard = self.guard.with_end_user(end_user);
        Ok(())
    }

    /// The end user that was named.
    pub fn end_user(&self) -> Option<&str> {
        self.conversation.end_user.as_deref()
    }

    /// Names the run of all further messages, as the client asks.
    ///
    /// # Errors
    /// When the client [may not](Mediator::with_named_runs) name one, the name is invalid, or another run was named.
    pub fn name_run(&mut self, run: &str) -> Result<(), MessageError> {
        if !self.accepts_runs {
            return Err(MessageError::new(
                "a request may name its run only if the setting `runs` is `named` or `session`",
            ));
        }
        if !is_name(run) {
            return Err(MessageError::new("a run id must have 1 to 128 letters, digits and . _ : / @ # -"));
        }
        set_once(&mut self.conversation.run, run, "runs")?;
        run.clone_into(&mut self.scope.run);
        Ok(())
    }

    /// The mediator for the end user and the run in a message's `_meta`.
    ///
    /// # Errors
    /// When a name is invalid, or differs from one that was given before.
    pub fn for_message(&self, message: &str) -> Result<Mediator, MessageError> {
        let meta = member(message, "params").and_then(|params| member(params, "_meta"));
        let mut mediator = self.clone();
        for (key, value) in meta.and_then(|meta| json::members(meta).ok()).unwrap_or_default() {
            let name = match key.as_str() {
                END_USER_KEY => Mediator::name_end_user,
                RUN_KEY => Mediator::name_run,
                _ => continue,
            };
            let value: Option<String> = serde_json::from_str(value.get())
                .map_err(|_| MessageError::new(format!("{key} in _meta must be a string")))?;
            value.map_or(Ok(()), |value| name(&mut mediator, &value))?;
        }
        Ok(mediator)
    }

    /// The mediator for what the server sends during these requests. It has their end user and run, if they all have the same. Otherwise
    /// it refuses the server's requests, which could reach the wrong person.
    #[must_use]
    pub fn serving<'a>(&self, requests: impl IntoIterator<Item = &'a PendingRequest>) -> Mediator {
        let mut all = requests.into_iter().map(|request| &request.conversation);
        let mut mediator = self.clone();
        let Some(conversation) = all.next() else { return mediator };
        mediator.conversation.is_ambiguous = all.any(|other| other != conversation);
        if !mediator.conversation.is_ambiguous {
            mediator.conversation = conversation.clone();
            if let Some(end_user) = &conversation.end_user {
                mediator.guard = self.guard.with_end_user(end_user);
            }
            if let Some(run) = &conversation.run {
                mediator.scope.run.clone_from(run);
            }
        }
        mediator
    }
}
