//! What became of a request id: asked of the leader, which first makes sure that it still leads.

use std::sync::Arc;

use assent_kernel::command::{Caller, RequestId, principal_of_credential, principal_of_subject};
use assent_kernel::decide::with_conditions;
use assent_kernel::idempotency::request_key;
use assent_kernel::state::keys::RequestRecord;
use assent_kernel::state::{Record, StateRead};
use assent_kernel::verdict::Verdict;
use assent_proto::v1::status_response::State;
use assent_proto::v1::{EvaluateResponse, StatusRequest, StatusResponse};
use assent_requests::field;
use openraft::errors::RaftError;
use tonic::metadata::MetadataMap;

use super::errors::{self, CallError};
use super::in_flight::RequestKey;
use super::route::Route;
use super::scans::Scan;
use super::{Api, auth, authors, convert, forward, payloads};
use crate::consensus::outcome::ApiError;
use crate::lifecycle::payload_reads::Disclosure;

impl Api {
    /// What became of one of the caller's requests.
    ///
    /// A refused request leaves no trace, so that it is UNKNOWN like one that never came; UNKNOWN from a leader that confirmed its
    /// leadership means that nothing is recorded under the id, unless the request is still on its way to the leader.
    pub(super) async fn status(
        self: &Arc<Self>,
        metadata: &MetadataMap,
        request: StatusRequest,
    ) -> Result<StatusResponse, CallError> {
        match self.route().await? {
            Route::Here => {
                let scan = Scan::local(self, metadata).await?;
                Ok(self.status_here(&scan, request).await?)
            }
            Route::Leader(address) => {
                auth::token_hash_of(metadata)?;
                let mut client = self.forwarder.ledger(&address)?;
                let request = forward::onward(request, metadata)?;
                Ok(self.forwarder.answer(client.status(request)).await?.into_inner())
            }
        }
    }

    async fn status_here(&self, scan: &Scan, request: StatusRequest) -> Result<StatusResponse, ApiError> {
        let caller = &scan.caller;
        let id = field::request_id(&request.request_id)?;
        let asserted = field::text_opt(request.subject);
        let key = RequestKey { principal: principal(caller, asserted.clone()), tenant: caller.tenant.clone(), id };
        // Asked before the read, because a request that is settled in between is found by the read.
        let pending = self.under_way.contains(&key);
        self.confirm_leadership().await?;
        match self.remembered(key.clone()) {
            Some(row) if row.decided.is_some() => self.decided_for(scan, asserted.as_deref(), id, &row).await,
            Some(row) => self.committed(id, &row),
            None => {
                let state = if pending { State::Pending } else { State::Unknown };
                Ok(StatusResponse { state: state.into(), ..StatusResponse::default() })
            }
        }
    }

    /// A decision contains payload text, and its request id is in its entry: it goes only to callers that may read its payloads.
    async fn decided_for(
        &self,
        scan: &Scan,
        asserted: Option<&str>,
        id: RequestId,
        row: &RequestRecord,
    ) -> Result<StatusResponse, ApiError> {
        let leaf = self.node.store().entry(row.last_seq()).map_err(errors::storage)?.unwrap_or_default();
        let is_author = authors::wrote(scan, asserted, &leaf).await?;
        if !is_author && !payloads::reads_all(&scan.caller) {
            return Err(ApiError::forbidden(
                "only the agent that sent this request and the tenant's admins and auditors may read its decision",
            ));
        }
        let response = self.committed(id, row)?;
        let decision = response.decision.as_ref().filter(|_| !is_author);
        let payloads = decision.map_or(0, |decision| {
            let is_replaced = decision.terms.as_ref().is_some_and(|terms| !terms.replacement_inputs.is_empty());
            usize::from(is_replaced || !decision.detail.is_empty())
        });
        self.node.count_payload_reads(
            &scan.caller.tenant,
            &scan.caller,
            Disclosure { payloads, ..Disclosure::default() },
        );
        Ok(response)
    }

    /// A round of heartbeats, then everything applied that was committed when it began: what is read next is current.
    async fn confirm_leadership(&self) -> Result<(), ApiError> {
        let confirmed = self.node.catch_up();
        match tokio::time::timeout(self.request_timeout(), confirmed).await {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(RaftError::Fatal(fatal))) => {
                Err(errors::with_message(ApiError::stopping(), format!("raft: {fatal}; try another node")))
            }
            Ok(Err(RaftError::APIError(error))) => Err(errors::with_message(
                ApiError::no_leader(),
                format!("this node could not confirm its leadership: {error}"),
            )),
            Err(_) => Err(errors::read_timed_out()),
        }
    }

    /// What is remembered of a request.
    pub(super) fn remembered(&self, key: RequestKey) -> Option<RequestRecord> {
        let view = self.node.store().view();
        match view.get(&request_key(&key.tenant, key.principal, key.id))?.as_ref() {
            Record::Request(row) => Some(with_conditions(view.as_ref(), &key.tenant, row.clone())),
            _ => None,
        }
    }

    fn committed(&self, id: RequestId, row: &RequestRecord) -> Result<StatusResponse, ApiError> {
        let decision = match &row.decided {
            None => None,
            Some(decided) => {
                let receipt = self.receipt_of_stored(row.last_seq())?;
                let replacement = self.replacement(row.last_seq(), &decided.terms)?;
                let denied = decided.verdict == Verdict::Deny;
                let detail = denied.then(|| self.detail_of_stored(row.last_seq())).flatten().unwrap_or_default();
                let response = convert::answers::remembered(id, row, decided, receipt, replacement);
                let pass_ratio_milli = self.pass_ratio_of_stored(row.last_seq())?;
                Some(EvaluateResponse { detail, pass_ratio_milli, ..response })
            }
        };
        Ok(StatusResponse { state: State::Committed.into(), decision, seq: row.last_seq().0 })
    }
}

/// Whose request ids a caller asks about: as of [`assent_kernel::command::Command::principal`].
fn principal(caller: &Caller, asserted: Option<String>) -> String {
    match caller.subject.as_ref().or(asserted.as_ref()) {
        Some(subject) => principal_of_subject(subject),
        None => principal_of_credential(&caller.credential),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use assent_kernel::command::{Agent, Command, CommandBody, Evaluate, Role};
    use assent_kernel::stamp::Stamp;
    use assent_ledger::ids::{TenantId, Time};

    #[test]
    fn status_asks_under_the_principal_that_the_command_was_remembered_under() {
        for own in [None, Some("spiffe://a/own")] {
            for asserted in [None, Some("spiffe://a/asserted")] {
                let caller = Caller {
                    tenant: TenantId::new("acme").unwrap(),
                    subject: own.map(str::to_owned),
                    attested: own.is_some(),
                    role: Role::Agent,
                    credential: "agents".to_owned(),
                };
                let evaluate = Evaluate {
                    environment: "prod".to_owned(),
                    run_id: None,
                    trace_id: None,
                    agent: Agent::default(),
                    subject: asserted.map(str::to_owned),
                    tool: "t".to_owned(),
                    content_type: "application/json".to_owned(),
                    inputs: Vec::new(),
                    context: Box::default(),
                };
                let command = Command {
                    request_id: RequestId::new(1, [0; 10]),
                    stamp: Stamp { time: Time(1), seed: [0; 32] },
                    caller: caller.clone(),
                    body: CommandBody::Evaluate(Box::new(evaluate)),
                };
                assert_eq!(principal(&caller, asserted.map(str::to_owned)), command.principal());
            }
        }
    }
}
