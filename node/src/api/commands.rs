//! Services whose methods are commands: a request becomes a command, is committed, and is answered with where it stands. Who may do what
//! is the kernel's to say.

use std::future::Future;

use assent_kernel::command::{Caller, Command, CommandBody, RequestId};
use assent_kernel::rules;
use assent_proto::v1::{CommandResponse, RulingResponse};
use assent_requests::Ask;
use tonic::metadata::MetadataMap;
use tonic::transport::Channel;
use tonic::{Request, Response, Status};

use super::errors::{self, CallError};
use super::quotas::Admission;
use super::route::Route;
use super::{Api, auth, convert, forward};
use crate::consensus::batcher::CommandResult;
use crate::consensus::outcome::ApiError;

/// A request's id and what it asks for, or why this node cannot tell.
pub(super) type CommandParts = Result<(RequestId, CommandBody), ApiError>;

/// What a service's method answers.
pub type ServiceResult<T> = Result<Response<T>, Status>;

impl Api {
    /// Makes a command and submits it, or passes the request on to the leader; `answer` makes the answer of what was committed.
    pub(super) async fn command_as<Q, A, F>(
        &self,
        request: Request<Q>,
        make: impl FnOnce(&Api, Q, &Caller) -> CommandParts,
        answer: impl FnOnce(&Api, &CommandResult) -> Result<A, ApiError>,
        at_leader: impl FnOnce(Channel, Request<Q>) -> F,
    ) -> Result<A, CallError>
    where
        F: Future<Output = ServiceResult<A>>,
    {
        let (metadata, _, request) = request.into_parts();
        match self.route().await? {
            Route::Here => {
                let settled = self.command_here(&metadata, request, make).await?;
                Ok(answer(self, &settled)?)
            }
            Route::Leader(address) => {
                auth::token_hash_of(&metadata)?;
                let channel = self.forwarder.channel(&address)?;
                let call = at_leader(channel, forward::onward(request, &metadata)?);
                Ok(self.forwarder.answer(call).await?.into_inner())
            }
        }
    }

    async fn command_here<Q>(
        &self,
        metadata: &MetadataMap,
        request: Q,
        make: impl FnOnce(&Api, Q, &Caller) -> CommandParts,
    ) -> Result<CommandResult, ApiError> {
        let caller = self.caller(metadata).await?;
        let (request_id, body) = make(self, request, &caller)?;
        let command = convert::admitted(Command { request_id, stamp: self.node.stamp(), caller, body })?;
        rules::admits(self.node.store().view().as_ref(), &command.body).map_err(|e| errors::refused(&e))?;
        self.keep_an_operator(&command)?;
        self.check_erasure(&command)?;
        self.check_issuer(&command)?;
        let admission = self.admit([&command])?;
        // Compiled before it is proposed, so that no decision waits for that.
        let policy = match admission {
            Admission::Granted(_) => {
                self.node.store().bundles().precompile(&command).await.map_err(|_| ApiError::overloaded())?
            }
            Admission::Answered(_) => None,
        };
        match &policy {
            Some(Ok(policy)) => self.admit_compiled(&command, policy)?,
            Some(Err(refusal)) => return Err(errors::refused(refusal)),
            None => self.node.store().bundles().check_skipped(&command).map_err(|e| errors::refused(&e))?,
        }
        let queued = self.queue_admitted(&command, admission)?;
        drop(command);
        Ok(self.settled(queued).await?.1)
    }

    /// A command that is made from its request alone, and answered with what was ruled.
    pub(super) async fn ruled<Q, F>(
        &self,
        request: Request<Q>,
        at_leader: impl FnOnce(Channel, Request<Q>) -> F,
    ) -> ServiceResult<RulingResponse>
    where
        Q: Ask,
        F: Future<Output = ServiceResult<RulingResponse>>,
    {
        let mut id = String::new();
        let make = |_: &Api, asked: Q, _: &Caller| {
            let asked = asked.ask()?;
            id = asked.0.to_string();
            Ok(asked)
        };
        let answer = |api: &Api, settled: &CommandResult| api.ruling("", settled);
        let done = self.command_as(request, make, answer, at_leader).await;
        let with_id = |mut ruling: RulingResponse| {
            if ruling.request_id.is_empty() {
                ruling.request_id = id;
            }
            Response::new(ruling)
        };
        done.map(with_id).map_err(|e| self.failed(e))
    }

    /// A command that is made from its request alone, and answered with where it stands.
    pub(super) async fn command<Q, F>(
        &self,
        request: Request<Q>,
        at_leader: impl FnOnce(Channel, Request<Q>) -> F,
    ) -> ServiceResult<CommandResponse>
    where
        Q: Ask,
        F: Future<Output = ServiceResult<CommandResponse>>,
    {
        let done = self.command_as(request, |_, asked, _| Ok(asked.ask()?), Api::recorded, at_leader).await;
        done.map(Response::new).map_err(|e| self.failed(e))
    }
}

/// A service whose methods are such commands, all answered in one way (`command` or `ruled`), and others that are written out. The list of the
/// former comes from the protocol: `plain_commands_of!`.
macro_rules! command_service {
    ($(#[$doc:meta])* $service:ident: $of:ident by $client:ident, $answer:ident -> $response:ident {
        $($other:item)*
    } [
        $($(#[$of_method:meta])* $method:ident: $request:ident -> $_response:ident;)*
    ]) => {
        $(#[$doc])*
        pub struct $service {
            api: std::sync::Arc<Api>,
        }

        impl $service {
            /// Over what all services share.
            pub fn new(api: std::sync::Arc<Api>) -> Self {
                $service { api }
            }
        }

        #[tonic::async_trait]
        impl $of for $service {
            $(
                async fn $method(&self, request: tonic::Request<v1::$request>) -> ServiceResult<v1::$response> {
                    let at_leader = |channel, asked| async move { super::forward::$client(channel).$method(asked).await };
                    self.api.$answer(request, at_leader).await
                }
            )*
            $($other)*
        }
    };
}
pub(super) use command_service;
