//! The exchange of a trusted issuer's token for a short-lived credential.

use std::sync::atomic::{AtomicU64, Ordering};

use assent_kernel::command::{Caller, Command, CommandBody, IdentityCommand, Role, VerifiedToken};
use assent_kernel::decide::{Decision, decide, prepare};
use assent_kernel::refusal::Refusal;
use assent_kernel::state::keys::{CredentialTermsRecord, IssuersRecord};
use assent_ledger::ids::{TenantId, Time};
use assent_proto::v1::{CommandResponse, ExchangeTokenRequest, ExchangeTokenResponse};
use assent_requests::field;
use tonic::metadata::MetadataMap;

use super::errors::{self, CallError};
use super::route::Route;
use super::{Api, convert, forward};
use crate::api::issuers::{Exchange, roles_of};
use crate::consensus::outcome::ApiError;

/// The actor of an exchange's entry is `credential:` and this name. It is the same on all nodes, so that a retry finds its request id.
const ACTOR: &str = "node/exchange";

impl Api {
    /// Verifies a token on the leader and commits a credential. The caller needs no bearer token.
    pub(super) async fn exchange_token(
        &self,
        metadata: &MetadataMap,
        request: ExchangeTokenRequest,
    ) -> Result<ExchangeTokenResponse, CallError> {
        match self.route().await? {
            Route::Here => Ok(self.exchange_here(request).await.inspect_err(|error| self.log_failure(error))?),
            Route::Leader(address) => {
                let mut client = forward::control(self.forwarder.channel(&address)?);
                let request = forward::onward(request, metadata)?;
                Ok(self.forwarder.answer(client.exchange_token(request)).await?.into_inner())
            }
        }
    }

    /// A refusal leaves no entry. Its caller is not authenticated, so at most one is logged per second.
    fn log_failure(&self, error: &ApiError) {
        static LOGGED: AtomicU64 = AtomicU64::new(0);
        let second = self.node.now().unix_seconds();
        if LOGGED.swap(second, Ordering::Relaxed) != second {
            tracing::info!(cause = error.message.as_str(), "a token exchange failed");
        }
    }

    async fn exchange_here(&self, request: ExchangeTokenRequest) -> Result<ExchangeTokenResponse, ApiError> {
        let request_id = field::request_id(&request.request_id)?;
        let exchange = Exchange {
            origin: self.node.origin().as_str(),
            tenant: field::tenant("tenant", &request.tenant)?,
            token: &request.identity_token,
            role: field::text_opt(request.role).map(|role| assent_requests::role(&role)).transpose()?,
            token_hash: field::hash("token_hash", &request.token_hash)?,
        };
        let trusted = IssuersRecord::of(self.node.store().view().as_ref(), &exchange.tenant);
        let times = self.node.clock().times();
        let mut token = self.issuers.verify(&trusted, exchange, times.external).await?;
        // The kernel compares the expiry with ledger time.
        token.token_expires = Time(token.token_expires.0.saturating_add(times.lead_micros())).min(Time::MAX);
        let (tenant, credential) = (TenantId::system(), ACTOR.to_owned());
        let caller = Caller { tenant, subject: None, attested: true, role: Role::Node, credential };
        let body = CommandBody::Identity(Box::new(IdentityCommand::ExchangeToken(token.clone())));
        let command = convert::admitted(Command { request_id, stamp: self.node.stamp(), caller, body })?;
        // Decided here first, so that a refused caller writes nothing to the Raft log.
        let decision = decide(self.node.store().view().as_ref(), &command).map_err(|refusal| match refusal {
            Refusal::PrincipalUnknown => {
                let message =
                    format!("the token is valid, but its subject {} is not a registered principal", token.subject);
                errors::with_message(errors::refused(&refusal), message)
            }
            other => errors::refused(&other),
        })?;
        let recorded = match decision {
            Decision::Repeat(row) => CommandResponse { first_seq: row.first_seq.0, entries: row.count, replayed: true },
            _ => self.recorded(&self.submit(command).await?.1)?,
        };
        let roles = trusted.named(&token.issuer).map(|known| roles_of(&request.identity_token, &known.issuer));
        let roles = roles.iter().flatten().map(Role::to_string).collect();
        Ok(ExchangeTokenResponse { roles, ..self.exchanged(token, recorded)? })
    }

    fn exchanged(&self, token: VerifiedToken, command: CommandResponse) -> Result<ExchangeTokenResponse, ApiError> {
        let terms = CredentialTermsRecord::of(self.node.store().view().as_ref(), token.token_hash);
        let Some(CredentialTermsRecord { expires, identity: Some(identity), .. }) = terms else {
            return Err(ApiError::conflict("the credential of this request id has expired; use a new id and token"));
        };
        let left = expires.0.saturating_sub(self.node.now().0) / 1_000;
        Ok(ExchangeTokenResponse {
            command: Some(command),
            name: identity.credential,
            subject: token.subject,
            role: token.role.to_string(),
            issuer: identity.issuer,
            expires: expires.to_string(),
            expires_in_ms: u32::try_from(left).unwrap_or(u32::MAX),
            roles: Vec::new(),
            lacks_verified_email: matches!(token.role, Role::Approver | Role::TenantAdmin) && !token.email_verified,
        })
    }

    /// Refuses to trust an issuer that the operator has not listed, so that the administrator learns it before the workloads do.
    pub(super) fn check_issuer(&self, command: &Command) -> Result<(), ApiError> {
        let CommandBody::Identity(identity) = &command.body else { return Ok(()) };
        let IdentityCommand::SetIssuer { tenant, issuer } = &**identity else { return Ok(()) };
        // Callers that may not set an issuer get the kernel's refusal, and learn nothing about the list.
        match prepare(self.node.store().view().as_ref(), command) {
            Ok(None) => self.issuers.check_listed(tenant, &issuer.url),
            _ => Ok(()),
        }
    }
}
