//! Protection against losing the last operator, and recovery by the root key when it is lost all the same.

use assent_kernel::command::{Caller, Command, CommandBody, Role};
use assent_kernel::decide::{Decision, decide};
use assent_kernel::refusal::Refusal;
use assent_kernel::rules::{Rules, version_in_force};
use assent_kernel::state::{Record, StateKey, StateRead};
use assent_ledger::ids::TenantId;
use assent_proto::v1::{CommandResponse, RecoverOperatorRequest};
use assent_requests::Ask;
use tonic::metadata::MetadataMap;

use super::errors::{self, CallError};
use super::route::Route;
use super::{Api, convert, forward};
use crate::consensus::outcome::ApiError;

/// The actor of a recovery's entries is `credential:` and this name.
const ACTOR: &str = "node/root-key";

impl Api {
    /// Registers the operator that a statement by the root key names. The caller needs no token.
    pub(super) async fn recover_operator(
        &self,
        metadata: &MetadataMap,
        request: RecoverOperatorRequest,
    ) -> Result<CommandResponse, CallError> {
        match self.route().await? {
            Route::Here => Ok(self.recover_here(request).await?),
            Route::Leader(address) => {
                let mut client = forward::control(self.forwarder.channel(&address)?);
                let request = forward::onward(request, metadata)?;
                Ok(self.forwarder.answer(client.recover_operator(request)).await?.into_inner())
            }
        }
    }

    async fn recover_here(&self, request: RecoverOperatorRequest) -> Result<CommandResponse, ApiError> {
        let (request_id, body) = request.ask()?;
        let (tenant, credential) = (TenantId::system(), ACTOR.to_owned());
        let caller = Caller { tenant, subject: None, attested: true, role: Role::Node, credential };
        let command = convert::admitted(Command { request_id, stamp: self.node.stamp(), caller, body })?;
        // Decided here first, so that a caller without a valid statement writes nothing to the Raft log.
        let decision = decide(self.node.store().view().as_ref(), &command).map_err(|e| errors::refused(&e))?;
        if let Decision::Repeat(row) = decision {
            return Ok(CommandResponse { first_seq: row.first_seq.0, entries: row.count, replayed: true });
        }
        self.recorded(&self.submit(command).await?.1)
    }

    /// Refuses the last operator's revocation where the kernel version in force does not. Unlike the kernel's check, this one can miss two
    /// operators that revoke themselves concurrently.
    pub(super) fn keep_an_operator(&self, command: &Command) -> Result<(), ApiError> {
        let CommandBody::RevokeCredential { tenant, name } = &command.body else { return Ok(()) };
        let (caller, store) = (&command.caller, self.node.store());
        let view = store.view();
        let is_own = caller.role == Role::Operator && tenant.is_system() && caller.credential == *name;
        if !is_own || Rules::of(version_in_force(view.as_ref())).an_operator_remains {
            return Ok(());
        }
        let names = store.records(|name| StateKey::CredentialName(TenantId::system(), name), "", usize::MAX);
        let remains = names.map_err(errors::storage)?.iter().any(|(other, record)| {
            let Record::CredentialName(named) = record else { return false };
            let credential = view.get(&StateKey::Credential(named.token_hash));
            other != name
                && matches!(credential.as_deref(), Some(Record::Credential(it)) if it.role == Role::Operator && !it.revoked)
        });
        if remains { Ok(()) } else { Err(errors::refused(&Refusal::LastOperator)) }
    }
}
