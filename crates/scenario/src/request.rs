//! A step's request. A cluster is sent it as it is; the kernel in this process is given the command that a node makes of it.

use core::any::Any;
use core::future::Future;
use core::pin::Pin;

use assent_requests::{Ask, CommandParts};
use assent_sdk::{Client, ClientError, CommandRequest, Deadline, v1};

use super::answer::Answer;

/// A future that resolves to a node's response.
type AnswerFuture<'a> = Pin<Box<dyn Future<Output = Result<Answer, ClientError>> + Send + 'a>>;

/// What a step asks for.
pub(super) trait StepRequest: Send + Sync {
    /// The client's method that sends it.
    fn method(&self) -> &'static str;
    /// Gives it an id.
    fn identify(&mut self, id: String);
    /// Makes the command.
    fn ask(&self) -> CommandParts;
    /// Sends it.
    fn send<'a>(&self, client: &'a Client, deadline: Deadline) -> AnswerFuture<'a>;
    /// The call that it asks about, if it does.
    fn call(&self) -> Option<&v1::EvaluateRequest>;
}

impl<T: CommandRequest + Ask> StepRequest for T
where
    Answer: From<T::Response>,
{
    fn method(&self) -> &'static str {
        T::METHOD
    }

    fn identify(&mut self, id: String) {
        CommandRequest::identify(self, id);
    }

    fn ask(&self) -> CommandParts {
        Ask::ask(self.clone())
    }

    fn send<'a>(&self, client: &'a Client, deadline: Deadline) -> AnswerFuture<'a> {
        let request = self.clone();
        Box::pin(async move { CommandRequest::send(request, client, deadline).await.map(Answer::from) })
    }

    fn call(&self) -> Option<&v1::EvaluateRequest> {
        (self as &dyn Any).downcast_ref()
    }
}
