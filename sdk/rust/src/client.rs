//! The client: connecting, asking for one decision, and asking what became of a request.

use std::sync::Arc;
use std::time::Duration;

use assent_ledger::receipt::VerifiedReceipt;
use assent_proto::v1;
use assent_proto::v1::ledger_client::LedgerClient;

use crate::call::{ANSWER_BYTES_MAX, call, call_batched};
use crate::config::ClientConfig;
use crate::deadline::Deadline;
use crate::endpoints::Endpoints;
use crate::error::{ClientError, History, Kind};
use crate::exchange::{Exchanger, ForwardedToken, IdentitySource, IdentityToken};
use crate::request_id::RequestId;
use crate::svid::X509Svid;
use crate::trust::Trust;

/// A client of one ledger. Cheap to clone; clones share connections.
#[derive(Clone)]
pub struct Client {
    pub(crate) endpoints: Arc<Endpoints>,
    pub(crate) trust: Option<Arc<Trust>>,
    pub(crate) tenant: Option<String>,
}

impl core::fmt::Debug for Client {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.debug_struct("Client").field("tenant", &self.tenant).field("verifies", &self.trust.is_some()).finish()
    }
}

/// A decision that was answered and, with a [`Trust`], proven to be on the record.
#[derive(Debug, Clone)]
pub struct Decision {
    /// What the node answered.
    pub response: v1::EvaluateResponse,
    /// The verified receipt; `None` only when the client has no [`Trust`].
    pub receipt: Option<VerifiedReceipt>,
}

impl Decision {
    /// Whether the action may be done as it was asked for. Everything that is enforced but `allow` means no.
    pub fn is_allowed(&self) -> bool {
        self.enforced() == v1::Verdict::Allow
    }

    /// What is enforced: the verdict, or, where policy is only observed, what the terms say in its place. With a [`Trust`] both are what
    /// the leaf says.
    pub fn enforced(&self) -> v1::Verdict {
        let terms = self.response.terms.as_ref().map(|terms| terms.effective());
        terms.unwrap_or_else(|| self.response.verdict())
    }
}

impl Client {
    /// Connects to a cluster: to any of the endpoints, and from there to the leader. Waits until one node answers or
    /// the configuration's `connect_max` has passed for each.
    pub async fn connect(config: ClientConfig) -> Result<Self, ClientError> {
        let count = u32::try_from(config.endpoints.len()).unwrap_or(u32::MAX);
        let longest = config.retry.connect_max.saturating_mul(count.saturating_add(2));
        let client = Self::new(config)?;
        match client.endpoints.connection(Deadline::after(longest)).await {
            Ok(_) => Ok(client),
            Err(failure) => Err(History { attempts: 1, maybe_recorded: false }.give_up(&Kind::Read, failure)),
        }
    }

    /// A client that connects with its first call.
    pub fn new(config: ClientConfig) -> Result<Self, ClientError> {
        let endpoints = Arc::new(Endpoints::new(&config)?);
        Ok(Client { endpoints, trust: None, tenant: config.tenant })
    }

    /// A client without a credential for a ledger in this process, as `assent-embedded` opens it. `connector` gives the channel to the
    /// ledger, or `None` once it is closed.
    pub fn in_process(connector: impl Fn() -> Option<tonic::transport::Channel> + Send + Sync + 'static) -> Self {
        Client { endpoints: Arc::new(Endpoints::embedded(Box::new(connector))), trust: None, tenant: None }
    }

    /// The same client with another credential, over the same connections. `tenant` is whose decisions it asks for.
    pub fn with_token(&self, token: &str, tenant: Option<String>) -> Result<Self, ClientError> {
        let endpoints = Arc::new(self.endpoints.with_token(token)?);
        Ok(Client { endpoints, trust: self.trust.clone(), tenant })
    }

    /// The same client over the same connections, with credentials that it gets by exchanging an issuer's token. It exchanges at its first
    /// call, and renews when a call finds half of the lifetime over.
    #[must_use]
    pub fn with_identity(&self, identity: IdentityToken) -> Self {
        self.with_exchanger(Exchanger::new(IdentitySource::File(identity)))
    }

    /// Like [`Client::with_identity`], for an X.509-SVID.
    #[must_use]
    pub fn with_svid(&self, svid: X509Svid) -> Self {
        self.with_exchanger(Exchanger::new(IdentitySource::Svid(svid)))
    }

    /// Like [`Client::with_identity`], for the token of an agent on whose behalf a proxy calls.
    #[must_use]
    pub fn with_forwarded(&self, token: &ForwardedToken) -> Self {
        self.with_exchanger(token.0.clone())
    }

    /// Reports an outcome. A failure or a suspension is sent with the credential that `redemption`, a receipt, names, even if that has been
    /// renewed since: the ledger accepts them from no other credential of a named executor.
    pub(crate) async fn complete_as_redeemer(
        &self,
        request: v1::CompleteRequest,
        redemption: &[u8],
        deadline: Deadline,
    ) -> Result<v1::RulingResponse, ClientError> {
        let needs_redeemer = matches!(
            request.status(),
            v1::Completion::Failure | v1::Completion::PresumedFailure | v1::Completion::Suspended
        );
        if let Some(endpoints) = needs_redeemer.then(|| self.endpoints.before_renewal(redemption)).flatten() {
            let redeemer = Client { endpoints: Arc::new(endpoints), ..self.clone() };
            match Box::pin(redeemer.complete(request.clone(), deadline)).await {
                // It was revoked, for example. Its successor can still record the outcome.
                Err(ClientError::Refused { .. }) => {}
                reported => return reported,
            }
        }
        self.complete(request, deadline).await
    }

    fn with_exchanger(&self, exchanger: Arc<Exchanger>) -> Self {
        // A credential of the whole ledger reads every tenant's entries.
        let tenant = Some(exchanger.tenant().to_owned()).filter(|tenant| tenant != "-");
        Client { endpoints: Arc::new(self.endpoints.with_exchanger(exchanger)), trust: self.trust.clone(), tenant }
    }

    /// Makes the client verify each decision's receipt. Without this, decisions are believed because the connection is
    /// authenticated. It also refuses a node that reports another origin when asked for the leader; that look-up carries the token.
    #[must_use]
    pub fn with_trust(mut self, trust: Arc<Trust>) -> Self {
        self.endpoints = Arc::new(self.endpoints.with_origin(trust.origin().as_str()));
        self.trust = Some(trust);
        self
    }

    /// Turns automatic batching on or off. It is on unless the environment has `ASSENT_BATCHING=off`.
    ///
    /// While two requests are in flight, further evaluations, redemptions and completions wait for one to return, for at most 50 ms, and
    /// then share a request. Each keeps its own credential, deadline, trace and result. An embedded ledger's client does not batch.
    #[must_use]
    pub fn with_batching(self, is_enabled: bool) -> Self {
        Client { endpoints: Arc::new(self.endpoints.with_batching(is_enabled)), ..self }
    }

    /// Names the file that the client's certificate was read from: errors about it then say so.
    #[must_use]
    pub fn with_certificate_file(self, file: impl Into<String>) -> Self {
        self.endpoints.name_certificate(file.into());
        self
    }

    /// What the client verifies with, if anything.
    pub fn trust(&self) -> Option<&Arc<Trust>> {
        self.trust.as_ref()
    }

    /// A fresh request id. Keep it with the request: a retry, even of another process, must carry it.
    pub fn request_id() -> Result<String, ClientError> {
        Ok(RequestId::now()?.to_string())
    }

    /// Asks for a decision. An empty `request_id` is filled in; retries carry the same one. Returns within the
    /// deadline.
    ///
    /// With a [`Trust`] the receipt is verified and the leaf must say what the answer says; otherwise the answer is an
    /// error.
    pub async fn evaluate(
        &self,
        mut request: v1::EvaluateRequest,
        deadline: Deadline,
    ) -> Result<Decision, ClientError> {
        fill_id(&mut request.request_id)?;
        let response = call_batched(&self.endpoints, deadline, &request).await?;
        self.believe(&request, response).await
    }

    /// What became of a request id: unknown, pending, committed (with the decision) or refused. `subject` as in the
    /// request.
    ///
    /// A committed decision's receipt is verified with the client's [`Trust`].
    pub async fn status(
        &self,
        request_id: &str,
        subject: &str,
        deadline: Deadline,
    ) -> Result<(v1::StatusResponse, Option<Decision>), ClientError> {
        let request = v1::StatusRequest { request_id: request_id.to_owned(), subject: subject.to_owned() };
        let mut response = call(&self.endpoints, Kind::Read, deadline, request, |channel, message| async move {
            ledger(channel).status(message).await
        })
        .await?;
        let decision = match response.decision.take() {
            Some(decision) => {
                if decision.request_id != request_id {
                    return Err(ClientError::Protocol("the decision belongs to a different request id".to_owned()));
                }
                let receipt = self.prove_decision(None, &decision).await?;
                Some(Decision { response: decision, receipt })
            }
            None => None,
        };
        Ok((response, decision))
    }

    /// The keys that sign tokens now.
    pub async fn token_keys(&self, deadline: Deadline) -> Result<v1::TokenKeysResponse, ClientError> {
        let request = v1::TokenKeysRequest {};
        call(&self.endpoints, Kind::Read, deadline, request, |channel, message| async move {
            ledger(channel).token_keys(message).await
        })
        .await
    }

    /// Checks an answer against its request and its receipt.
    pub(crate) async fn believe(
        &self,
        request: &v1::EvaluateRequest,
        response: v1::EvaluateResponse,
    ) -> Result<Decision, ClientError> {
        if response.request_id != request.request_id {
            return Err(ClientError::Protocol("the decision belongs to a different request id".to_owned()));
        }
        if response.verdict() == v1::Verdict::Unspecified {
            return Err(ClientError::Protocol("the decision has no verdict".to_owned()));
        }
        let receipt = self.prove_decision(Some(request), &response).await?;
        Ok(Decision { response, receipt })
    }

    async fn prove_decision(
        &self,
        request: Option<&v1::EvaluateRequest>,
        response: &v1::EvaluateResponse,
    ) -> Result<Option<VerifiedReceipt>, ClientError> {
        let Some(trust) = &self.trust else { return Ok(None) };
        let receipt = trust.receipt(self, &response.receipt).await?;
        crate::trust::check_decision(&receipt, request, response, self.tenant.as_deref())?;
        Ok(Some(receipt))
    }

    /// A deadline for look-ups that the client makes on its own account, such as the ledger's keys.
    pub(crate) fn own_deadline(&self) -> Deadline {
        Deadline::after(self.endpoints.policy().attempt_max.max(Duration::from_secs(1)).saturating_mul(2))
    }
}

/// Fills in a request id that the caller left empty.
pub(crate) fn fill_id(request_id: &mut String) -> Result<(), ClientError> {
    if request_id.is_empty() {
        *request_id = Client::request_id()?;
    }
    Ok(())
}

pub(crate) fn ledger(channel: tonic::transport::Channel) -> LedgerClient<tonic::transport::Channel> {
    LedgerClient::new(channel).max_decoding_message_size(ANSWER_BYTES_MAX).max_encoding_message_size(ANSWER_BYTES_MAX)
}
