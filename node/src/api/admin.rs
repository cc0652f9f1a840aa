//! The service `Admin`: administrative commands, each an entry on the ledger. Who may do what is the kernel's to say.

use assent_kernel::command::{Caller, CommandBody, principal_of_credential, principal_of_subject};
use assent_kernel::event::BundleOffered;
use assent_kernel::refusal::Refusal;
use assent_ledger::entry::EntryView;
use assent_ledger::hash::Hash;
use assent_ledger::ids::{Seq, TreeSize};
use assent_ledger::seal::SealReason;
use assent_proto::v1::admin_server::Admin;
use assent_proto::v1::{CommandResponse, OfferBundleResponse};
use assent_proto::{plain_commands_of, v1};
use assent_requests::{Ask, field};
use futures::FutureExt;
use tokio::time::{Instant, timeout_at};
use tonic::{Request, Response};

use super::commands::{CommandParts, ServiceResult, command_service};
use super::errors::CallError;
use super::forward::admin;
use super::in_flight::RequestKey;
use super::{Api, errors};
use crate::consensus::batcher::CommandResult;
use crate::consensus::outcome::ApiError;

const GRPC_TIMEOUT: &str = "grpc-timeout";

impl Api {
    /// The bundle that an entry offers.
    fn offered(&self, seq: Seq) -> Result<Hash, ApiError> {
        let other = || errors::after_commit(ApiError::internal(format!("entry {seq} is not a bundle offer")));
        let leaf = self.node.store().entry(seq).map_err(errors::storage)?.ok_or_else(other)?;
        let body = EntryView::parse(&leaf).ok().and_then(|view| view.body_value().ok()).ok_or_else(other)?;
        BundleOffered::from_value(&body).map(|offered| offered.bundle).map_err(|_| other())
    }

    /// Seals the open span. If another seal comes first, the leader waits for its cosignatures and seals the span after it.
    ///
    /// A caller with a gRPC deadline gets the retryable `SEAL_PENDING` instead: a timeout would hide the cause.
    async fn seal_now(&self, request: Request<v1::SealNowRequest>) -> Result<CommandResponse, CallError> {
        // The rest of the timeout is for the last attempt, so that a follower still waits for the answer.
        let until = Instant::now() + self.request_timeout() / 2;
        let node = &self.node;
        crate::seal::default_class::await_recorded(node.config(), node.store(), &node.leadership).await;
        let make = |api: &Api, asked: v1::SealNowRequest, caller: &Caller| api.seal_command(&asked, caller);
        let (metadata, extensions, asked) = request.into_parts();
        let deadline = metadata.get(GRPC_TIMEOUT);
        let at_leader = |channel, mut asked: Request<v1::SealNowRequest>| async move {
            if let Some(deadline) = deadline {
                asked.metadata_mut().insert(GRPC_TIMEOUT, deadline.clone());
            }
            admin(channel).seal_now(asked).await
        };
        // Callers take `first_seq` for the seal's position, so a base marker before it is left out.
        let answer = |api: &Api, settled: &CommandResult| {
            let all = api.recorded(settled)?;
            Ok(CommandResponse {
                first_seq: all.first_seq + u64::from(all.entries.saturating_sub(1)),
                entries: 1,
                ..all
            })
        };
        let mut progress = node.store().progress();
        loop {
            let request = Request::from_parts(metadata.clone(), extensions.clone(), asked.clone());
            let done = self.command_as(request, make, answer, at_leader).await;
            match done.as_ref().err().map(CallError::code) {
                Some("STALE_SEAL" | "SEAL_PENDING") if Instant::now() >= until => {
                    let sealed = progress.borrow().sealed;
                    return Err(errors::refused(&Refusal::SealPending { sealed }).into());
                }
                Some("STALE_SEAL") => {}
                Some("SEAL_PENDING") if deadline.is_none() => tokio::select! {
                    _ = timeout_at(until, progress.wait_for(|now| now.cosigned >= now.sealed).map(drop)) => {}
                    () = node.stopped() => return done,
                },
                _ => return done,
            }
        }
    }

    /// The command that seals what is there now.
    ///
    /// The open span's start is part of the command, and a retry must be the same command: it takes the start from the seal that the
    /// first attempt made.
    fn seal_command(&self, request: &v1::SealNowRequest, caller: &Caller) -> CommandParts {
        let id = field::request_id(&request.request_id)?;
        let principal = match &caller.subject {
            Some(subject) => principal_of_subject(subject),
            None => principal_of_credential(&caller.credential),
        };
        // Read first: an earlier attempt that is applied after this is either found below or has the same start.
        let open = self.node.store().view().progress().unwrap_or_default().span_start;
        let earlier = self.remembered(RequestKey { tenant: caller.tenant.clone(), principal, id });
        let sealed = match earlier {
            Some(row) => self.node.store().seal(row.last_seq().size_after()).map_err(errors::storage)?,
            None => None,
        };
        let start = sealed.map_or(open, |seal| seal.start);
        Ok((id, CommandBody::Seal { reason: SealReason::Manual, expected_start: TreeSize(start.0) }))
    }
}

plain_commands_of!(Admin, command_service, {
    /// Serves `Admin`.
    AdminService: Admin by admin, command -> CommandResponse {
        async fn offer_bundle(&self, request: Request<v1::OfferBundleRequest>) -> ServiceResult<OfferBundleResponse> {
            let answer = |api: &Api, settled: &CommandResult| {
                let command = api.recorded(settled)?;
                let bundle_hash = api.offered(Seq(command.first_seq))?.0.to_vec().into();
                Ok(OfferBundleResponse { command: Some(command), bundle_hash })
            };
            let at_leader = |channel, asked| async move { admin(channel).offer_bundle(asked).await };
            let done = self.api.command_as(request, |_, asked, _| Ok(asked.ask()?), answer, at_leader).await;
            done.map(Response::new).map_err(|e| self.api.failed(e))
        }

        async fn seal_now(&self, request: Request<v1::SealNowRequest>) -> ServiceResult<CommandResponse> {
            self.api.seal_now(request).await.map(Response::new).map_err(|e| self.api.failed(e))
        }
    }
});
