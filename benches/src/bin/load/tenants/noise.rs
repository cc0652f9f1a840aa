//! The ways in which one tenant loads the ledger.

use std::time::{Duration, Instant};

use assent_ledger::entry::Entry;
use assent_ledger::receipt::Receipt;
use assent_sdk::{Client, ClientError, Deadline, v1};
use assent_testkit::cluster::Cluster;
use assent_testkit::error::{HarnessError, Result};
use futures::future::try_join_all;

use super::population::{Calls, TEXT_BYTES, Tenant, activate, connect, policy};
use crate::drive::REQUEST_MAX;
use crate::options::Options;
use crate::pace::{self, Count, Phase, Writer};

const TENANT: &str = "noisy";
/// A quota that an operator might give each tenant of a shared ledger.
const QUOTA: [(&str, u64); 4] =
    [("requests_per_second", 100), ("bytes_per_second", 1 << 20), ("policy_bytes", 64 << 10), ("streams", 100)];
/// Just below the limit of a call's arguments.
const LARGE_TEXT_BYTES: usize = 250_000;
const FLOOD_BATCH: usize = 32;
const CHURN_PATTERNS: usize = 20;
const STREAMS: usize = 300;
/// Requests of [`FLOOD_BATCH`] calls that a tenant has made before it is off-boarded, each call in a run of its own.
const HISTORY_REQUESTS: usize = 600;
/// A purge starts 15 seconds after the first erasure.
const WITH_PURGES: Duration = Duration::from_secs(20);
/// The deadline of an impatient client.
const IMPATIENCE: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, PartialEq, Eq, Debug, clap::ValueEnum)]
pub enum Noise {
    Flood,
    /// A flood whose clients send new calls instead of waiting for the delay that a refusal advises.
    ImpatientFlood,
    LargePayloads,
    PolicyChurn,
    /// Streams that follow the tenant's entries while one client calls.
    Streams,
    Erasures,
    Offboarding,
}

impl Noise {
    pub const fn name(self) -> &'static str {
        match self {
            Noise::Flood => "flood",
            Noise::ImpatientFlood => "flood that ignores the advised delay",
            Noise::LargePayloads => "maximum-size payloads",
            Noise::PolicyChurn => "policy churn",
            Noise::Streams => "300 streams",
            Noise::Erasures => "continuous erasures",
            Noise::Offboarding => "off-boarding",
        }
    }

    const fn clients(self) -> usize {
        match self {
            Noise::Flood | Noise::ImpatientFlood => 256,
            Noise::LargePayloads => 16,
            Noise::PolicyChurn | Noise::Erasures => 4,
            Noise::Streams | Noise::Offboarding => 1,
        }
    }

    /// How long the quiet tenant is measured.
    pub fn duration(self, options: &Options) -> Duration {
        match self {
            Noise::Erasures | Noise::Offboarding => options.measured().max(WITH_PURGES),
            _ => options.measured(),
        }
    }

    /// Creates the noisy tenant.
    pub async fn prepare(self, cluster: &Cluster, has_quota: bool) -> Result<Tenant> {
        let operator = cluster.client()?;
        let tenant = Tenant::create(&operator, TENANT).await?;
        if self == Noise::Offboarding {
            let agent = tenant.client(&operator, "agent")?;
            for _ in 0..HISTORY_REQUESTS {
                let calls = (0..FLOOD_BATCH).map(|_| Ok(Calls::new()?.next(TEXT_BYTES))).collect::<Result<_>>()?;
                agent.evaluate_many(calls, Deadline::after(REQUEST_MAX)).await?;
            }
        }
        if has_quota {
            let set = QUOTA.map(|(quota, limit)| v1::QuotaLimit {
                quota: quota.to_owned(),
                limit: Some(limit),
                ..Default::default()
            });
            let request = v1::SetQuotasRequest { tenant: TENANT.into(), set: set.into(), ..Default::default() };
            operator.set_quotas(request, Deadline::after(REQUEST_MAX)).await?;
        }
        Ok(tenant)
    }

    /// Lasts as long as the quiet tenant's measurement with its warm-up. Returns the completed operations per second.
    pub async fn run(self, cluster: &Cluster, tenant: &Tenant, options: &Options) -> Result<f64> {
        if self == Noise::Offboarding {
            tokio::time::sleep(options.warm_up()).await;
            let (tenant, confirm, justification) = (TENANT.into(), TENANT.into(), "benchmark".into());
            let request =
                v1::OffboardTenantRequest { request_id: Client::request_id()?, tenant, confirm, justification };
            while !cluster.client()?.offboard_tenant(request.clone(), Deadline::after(REQUEST_MAX)).await?.complete {}
            return Ok(0.0);
        }
        let time = options.warm_up() + self.duration(options);
        let end = Instant::now() + time;
        let client = |_| {
            let connection = connect(cluster)?;
            let (agent, admin) = (tenant.client(&connection, "agent")?, tenant.client(&connection, "tenant-admin")?);
            Ok(NoisyClient { noise: self, agent, admin, calls: Calls::new()?, end })
        };
        let mut clients = (0..self.clients()).map(client).collect::<Result<_>>()?;
        let streams = (0..if self == Noise::Streams { STREAMS } else { 0 }).map(|_| async {
            let admin = tenant.client(&connect(cluster)?, "tenant-admin")?;
            Ok(tokio::time::timeout(time, follow(&admin)).await.unwrap_or(Ok(())).or_else(unless_quota)?)
        });
        let phase = Phase { clients: self.clients(), batch: 1, rate: None };
        let (count, _) = tokio::try_join!(pace::run(&mut clients, phase, time), try_join_all(streams))?;
        if count.written == 0 {
            return Err(HarnessError::new(format!("{}: the noisy tenant completed no operation", self.name())));
        }
        Ok(count.rate())
    }
}

async fn follow(client: &Client) -> core::result::Result<(), ClientError> {
    let request = v1::EntriesRequest { tenant: TENANT.into(), follow: true, ..Default::default() };
    let mut entries = client.entries(request, Deadline::after(REQUEST_MAX)).await?;
    while entries.next().await?.is_some() {}
    Ok(())
}

fn unless_quota(error: ClientError) -> core::result::Result<(), ClientError> {
    if error.is_quota_exceeded() { Ok(()) } else { Err(error) }
}

/// A client that repeats one operation. Like any client of the SDK, it waits and retries when a quota refuses it.
struct NoisyClient {
    noise: Noise,
    agent: Client,
    admin: Client,
    calls: Calls,
    end: Instant,
}

impl NoisyClient {
    /// Returns the number of completed operations.
    async fn act(&mut self) -> Result<usize> {
        let deadline = Deadline::after(self.end.saturating_duration_since(Instant::now()));
        match self.noise {
            Noise::Flood | Noise::ImpatientFlood => {
                let deadline = if self.noise == Noise::Flood { deadline } else { Deadline::after(IMPATIENCE) };
                let calls = (0..FLOOD_BATCH).map(|_| self.calls.next(TEXT_BYTES)).collect();
                let results = self.agent.evaluate_many(calls, deadline).await?;
                // The SDK gives up early only if the advised delay lasts beyond the deadline.
                if self.noise == Noise::Flood
                    && results.iter().any(|result| result.as_ref().is_err_and(ClientError::is_quota_exceeded))
                {
                    tokio::time::sleep_until(self.end.into()).await;
                }
                return Ok(results.iter().flatten().count());
            }
            Noise::LargePayloads => drop(self.agent.evaluate(self.calls.next(LARGE_TEXT_BYTES), deadline).await?),
            Noise::PolicyChurn => {
                let version = Client::request_id()?;
                let patterns = (0..CHURN_PATTERNS).map(|number| format!(r"\w+@{version}-{number}\.\w+"));
                activate(&self.admin, TENANT, policy(&version, patterns), deadline).await?;
            }
            Noise::Erasures => self.call_and_erase(deadline).await?,
            Noise::Streams | Noise::Offboarding => {
                self.agent.evaluate(self.calls.next(TEXT_BYTES), deadline).await?;
            }
        }
        Ok(1)
    }

    async fn call_and_erase(&mut self, deadline: Deadline) -> Result<()> {
        let decision = self.agent.evaluate(self.calls.next(TEXT_BYTES), deadline).await?.response;
        let entry =
            Receipt::parse(&decision.receipt).ok().and_then(|receipt| Entry::parse(receipt.leaf.as_bytes()).ok());
        let payload = entry.and_then(|entry| entry.payloads.into_iter().next());
        let payload = payload.ok_or_else(|| HarnessError::new("the receipt names no payload"))?;
        let request = v1::ErasePayloadRequest {
            tenant: TENANT.into(),
            seq: decision.seq,
            commitment: payload.commitment.0.to_vec().into(),
            justification: "benchmark".into(),
            ..Default::default()
        };
        self.admin.erase_payload(request, deadline).await?;
        Ok(())
    }
}

impl Writer for NoisyClient {
    async fn write(&mut self, _: usize, count: &mut Count) {
        // Refusals and the deadline at the end are expected; the table shows how much was completed.
        match self.act().await {
            Ok(completed @ 1..) => count.written += completed as u64,
            _ => tokio::time::sleep(Duration::from_millis(100)).await,
        }
    }
}
