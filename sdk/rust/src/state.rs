//! What holds now, as the node that answers has applied it; and what a call would come to. Nothing here is recorded or verified.

use assent_proto::v1;
use assent_proto::v1::state_client::StateClient;

use crate::call::call;
use crate::client::{Client, ledger};
use crate::deadline::Deadline;
use crate::error::{ClientError, Kind};

/// Records that are requested per page when a whole list is read.
const PAGE_RECORDS: u32 = 500;

macro_rules! lists {
    ($($(#[$doc:meta])* $name:ident, $all:ident -> $response:ident.$field:ident: $record:ident;)*) => {
        impl Client {
            $(
                $(#[$doc])*
                ///
                /// One page; `next_after` of the answer begins the next.
                pub async fn $name(
                    &self,
                    request: v1::ListRequest,
                    deadline: Deadline,
                ) -> Result<v1::$response, ClientError> {
                    call(&self.endpoints, Kind::Read, deadline, request, |channel, message| async move {
                        let client = StateClient::new(channel);
                        client.max_decoding_message_size(crate::call::ANSWER_BYTES_MAX).$name(message).await
                    })
                    .await
                }

                $(#[$doc])*
                ///
                /// Every page after `request.after`. `deadline` is called for each page.
                pub async fn $all(
                    &self,
                    mut request: v1::ListRequest,
                    deadline: impl Fn() -> Deadline,
                ) -> Result<Vec<v1::$record>, ClientError> {
                    request.limit = PAGE_RECORDS;
                    let mut records = Vec::new();
                    loop {
                        let page = self.$name(request.clone(), deadline()).await?;
                        records.extend(page.$field);
                        if page.next_after.is_empty() {
                            return Ok(records);
                        }
                        request.after = page.next_after;
                    }
                }
            )*
        }
    };
}

lists! {
    /// Runs with their modes, counters and taint.
    runs, all_runs -> RunsResponse.runs: RunInfo;
    /// Which bundle decides in which environment.
    active_bundles, all_active_bundles -> ActiveBundlesResponse.bundles: ActiveBundleInfo;
    /// Approvals that were asked for.
    approvals, all_approvals -> ApprovalsResponse.approvals: ApprovalInfo;
    /// Capabilities that were granted or passed on for a time.
    leases, all_leases -> LeasesResponse.leases: LeaseInfo;
    /// Decisions that wait to be redeemed, and executions without an outcome.
    intents, all_intents -> IntentsResponse.intents: IntentInfo;
    /// Principals.
    principals, all_principals -> PrincipalsResponse.principals: PrincipalInfo;
    /// People and agents, with their linked subjects. A node of an older release refuses with `UNIMPLEMENTED`.
    people, all_people -> PeopleResponse.people: PersonInfo;
    /// Kill switches that were ever set.
    kill_switches, all_kill_switches -> KillSwitchesResponse.switches: KillSwitchInfo;
    /// Signals that were reported and still hold.
    signals, all_signals -> SignalsResponse.signals: SignalInfo;
    /// Tenants and their settings.
    tenants, all_tenants -> TenantsResponse.tenants: TenantInfo;
    /// A tenant's credentials, without tokens or their hashes.
    credentials, all_credentials -> CredentialsResponse.credentials: CredentialInfo;
    /// A tenant's trusted issuers.
    issuers, all_issuers -> IssuersResponse.issuers: Issuer;
}

impl Client {
    /// The limits that apply to a tenant, or the default limits.
    pub async fn quotas(
        &self,
        request: v1::QuotasRequest,
        deadline: Deadline,
    ) -> Result<v1::QuotasResponse, ClientError> {
        let ask = |channel, message| async move { StateClient::new(channel).quotas(message).await };
        call(&self.endpoints, Kind::Read, deadline, request, ask).await
    }

    /// One page of tenants' usage; `next_after` of the response begins the next.
    pub async fn usage(&self, request: v1::UsageRequest, deadline: Deadline) -> Result<v1::UsageResponse, ClientError> {
        call(&self.endpoints, Kind::Read, deadline, request, |channel, message| async move {
            StateClient::new(channel).max_decoding_message_size(crate::call::ANSWER_BYTES_MAX).usage(message).await
        })
        .await
    }

    /// What a call would come to now. Nothing is recorded, and no token comes of it: acting on it is acting without a record.
    pub async fn check(
        &self,
        request: v1::EvaluateRequest,
        deadline: Deadline,
    ) -> Result<v1::CheckResponse, ClientError> {
        call(&self.endpoints, Kind::Read, deadline, request, |channel, message| async move {
            ledger(channel).check(message).await
        })
        .await
    }
}
