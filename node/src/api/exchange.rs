//! The exchange of a trusted issuer's token for a short-lived credential.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use assent_kernel::command::{
    Caller, Command, CommandBody, IdentityCommand, RequestId, Role, TokenGrants, VerifiedToken,
};
use assent_kernel::decide::{Decision, decide, prepare};
use assent_kernel::refusal::Refusal;
use assent_kernel::rules::knows_people;
use assent_kernel::state::keys::{CredentialTermsRecord, IssuerOptionsRecord, IssuersRecord};
use assent_kernel::state::{StateKey, StateRead};
use assent_kernel::terms::issuer::IssuerOptions;
use assent_kernel::terms::person::has_duties;
use assent_ledger::entry::Entry;
use assent_ledger::ids::{Seq, TenantId, Time};
use assent_proto::v1::{CommandResponse, ExchangeTokenRequest, ExchangeTokenResponse};
use assent_requests::field;
use tonic::metadata::MetadataMap;

use super::errors::{self, CallError};
use super::route::Route;
use super::{Api, convert, forward};
use crate::api::issuers::{Exchange, MissingRoles, Verified};
use crate::consensus::outcome::ApiError;
use crate::support::random;

/// The actor of an exchange's entry is `credential:` and this name. It is the same on all nodes, so that a retry finds its request id.
const ACTOR: &str = "node/exchange";
/// How long the response to a sign-in waits for the entry of the display name.
const NAMING_MAX: Duration = Duration::from_secs(1);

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

    /// A refusal is not recorded. Its caller is not authenticated, so at most one is logged per second.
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
            access_token: &request.access_token,
            role: field::text_opt(request.role).map(|role| assent_requests::role(&role)).transpose()?,
            token_hash: field::hash("token_hash", &request.token_hash)?,
        };
        let (trusted, options) = self.trusted_by(&exchange.tenant);
        let (tenant, requested, mut missing) = (exchange.tenant.clone(), exchange.role, Vec::new());
        let now = self.node.clock().times().external;
        let verified = self.issuers.verify(&trusted, &options, exchange, now, &mut missing).await;
        // An agent's token often lacks the groups of the person whose account it uses.
        if requested == Some(Role::Agent) || verified.as_ref().is_ok_and(|verified| self.is_agent(verified)) {
            missing.clear();
        }
        let response = match verified {
            Ok(verified) => self.sign_in(request_id, verified).await,
            Err(error) => Err(error),
        };
        // After the sign-in, because it outdates the token. After a crash in between, the client's retry records it.
        for MissingRoles { issuer, subject, roles, token_issued } in missing {
            self.record(IdentityCommand::EndRoles { tenant: tenant.clone(), issuer, subject, roles, token_issued })
                .await?;
        }
        response
    }

    /// A leaver's token can match an issuer for agents too, but agents are registered.
    fn is_agent(&self, Verified { token, is_agent, .. }: &Verified) -> bool {
        let view = self.node.store().view();
        *is_agent && view.named(StateKey::Principal, &token.tenant, &[&token.subject]).is_some()
    }

    async fn sign_in(&self, request_id: RequestId, verified: Verified) -> Result<ExchangeTokenResponse, ApiError> {
        let (Verified { mut token, grants, roles, name, account, .. }, times) = (verified, self.node.clock().times());
        account.check(self.node.store().view().as_ref(), &token).map_err(|refusal| errors::refused(&refusal))?;
        // The kernel compares the expiry with ledger time.
        token.token_expires = Time(token.token_expires.0.saturating_add(times.lead_micros())).min(Time::MAX);
        let command = self.sign_in_command(request_id, &token, grants)?;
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
        if let Some(name) = name.filter(|_| !recorded.replayed) {
            // The sign-in has succeeded without it, and the next one tries again.
            let _ = tokio::time::timeout(NAMING_MAX, self.record_name(&token, name)).await;
        }
        let roles = roles.iter().map(Role::to_string).collect();
        Ok(ExchangeTokenResponse { roles, ..self.exchanged(token, recorded)? })
    }

    /// A tenant's issuers, and their options in the same order. If one changes meanwhile, the kernel refuses its entry number.
    fn trusted_by(&self, tenant: &TenantId) -> (IssuersRecord, Vec<IssuerOptions>) {
        let view = self.node.store().view();
        let trusted = IssuersRecord::of(view.as_ref(), tenant);
        let names = trusted.issuers.iter().map(|known| &known.issuer.name);
        let options = names.map(|name| IssuerOptionsRecord::of(view.as_ref(), tenant, name).options).collect();
        (trusted, options)
    }

    fn exchange_command(&self, request_id: RequestId, body: IdentityCommand) -> Result<Command, ApiError> {
        let (tenant, credential) = (TenantId::system(), ACTOR.to_owned());
        let caller = Caller { tenant, subject: None, attested: true, role: Role::Node, credential };
        convert::admitted(Command { request_id, stamp: self.node.stamp(), caller, body: body.into() })
    }

    /// The command of the kernel version in force, or that of version 12 for the retry of a request that was recorded before the upgrade.
    fn sign_in_command(&self, id: RequestId, token: &VerifiedToken, grants: TokenGrants) -> Result<Command, ApiError> {
        let mut older = token.clone();
        if !has_duties(token.role) {
            (older.aliases, older.email_verified) = (Vec::new(), false);
        }
        let (older, view) =
            (self.exchange_command(id, IdentityCommand::ExchangeToken(older))?, self.node.store().view());
        if !knows_people(view.as_ref()) || matches!(prepare(view.as_ref(), &older), Ok(Some(_))) {
            return Ok(older);
        }
        self.exchange_command(id, IdentityCommand::SignIn { token: token.clone(), grants })
    }

    /// Records the provider's name for a person, unless it is known or an administrator has set another.
    async fn record_name(&self, token: &VerifiedToken, name: String) -> Result<(), ApiError> {
        let (tenant, subject) = (token.tenant.clone(), token.subject.clone());
        if self.display_name(&tenant, &subject).is_some_and(|(seq, known)| known == name || !self.is_from_sign_in(seq))
        {
            return Ok(());
        }
        self.record(IdentityCommand::NamePerson { tenant, subject, name: name.into() }).await
    }

    /// Commits what a token has shown, unless the kernel would refuse it.
    async fn record(&self, body: IdentityCommand) -> Result<(), ApiError> {
        let id = RequestId::new(self.node.stamp().time.0 / 1_000, random::bytes());
        let command = self.exchange_command(id, body).ok();
        match command.filter(|command| decide(self.node.store().view().as_ref(), command).is_ok()) {
            Some(command) => self.submit(command).await.map(drop),
            None => Ok(()),
        }
    }

    fn is_from_sign_in(&self, seq: Seq) -> bool {
        let leaf = self.node.store().entry(seq).ok().flatten();
        let actor = leaf.and_then(|leaf| Entry::parse(&leaf).ok()?.actor);
        actor.is_some_and(|actor| actor.strip_prefix("credential:") == Some(ACTOR))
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
        let (IdentityCommand::SetIssuer { tenant, issuer }
        | IdentityCommand::SetIssuerWithOptions { tenant, issuer, .. }) = &**identity
        else {
            return Ok(());
        };
        // Callers that may not set an issuer get the kernel's refusal, and learn nothing about the list.
        match prepare(self.node.store().view().as_ref(), command) {
            Ok(None) => self.issuers.check_listed(tenant, &issuer.url),
            _ => Ok(()),
        }
    }
}
