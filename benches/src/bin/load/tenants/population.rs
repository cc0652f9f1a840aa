//! Tenants that each have their own policy, and clients that call for them.

use assent_ledger::hash::sha256;
use assent_sdk::{Client, ClientError, Deadline, v1};
use assent_testkit::cluster::Cluster;
use assent_testkit::error::Result;
use futures::{StreamExt, TryStreamExt};

use crate::drive::{ENVIRONMENT, REQUEST_MAX};
use crate::pace::{Count, Writer};

/// Everyday patterns: an email address, a social security number, a prompt injection, a URL and an API key.
const PATTERNS: [&str; 5] = [
    r"[\w.+-]+@[\w-]+\.[\w.]+",
    r"\b\d{3}-\d{2}-\d{4}\b",
    r"(?i)ignore\s+\w+\s+instructions",
    r"https?://\S+\.\w+/\w+",
    r"(?i)api[_-]?key\s*[:=]\s*\w+",
];
const SUBJECT: &str = "bot";
const CONCURRENT_CREATIONS: usize = 16;

/// A tenant with the credentials `agent` and `tenant-admin`.
pub struct Tenant {
    pub name: String,
    /// Makes the tokens unguessable.
    secret: String,
}

impl Tenant {
    pub async fn create(operator: &Client, name: &str) -> Result<Tenant> {
        let created = Tenant { name: name.to_owned(), secret: Client::request_id()? };
        let (tenant, deadline) = (|| name.to_owned(), || Deadline::after(REQUEST_MAX));
        operator.create_tenant(v1::CreateTenantRequest { tenant: tenant(), ..Default::default() }, deadline()).await?;
        let request = v1::RegisterPrincipalRequest { tenant: tenant(), subject: SUBJECT.into(), ..Default::default() };
        operator.register_principal(request, deadline()).await?;
        for (role, subject) in [("agent", SUBJECT), ("tenant-admin", "")] {
            let request = v1::RegisterCredentialRequest {
                tenant: tenant(),
                name: role.to_owned(),
                token_hash: sha256(&[created.token(role).as_bytes()]).0.to_vec().into(),
                role: role.to_owned(),
                subject: subject.to_owned(),
                ..Default::default()
            };
            operator.register_credential(request, deadline()).await?;
        }
        // Equal patterns would be shared, which is the easier case.
        let patterns = PATTERNS.map(|pattern| format!("{pattern}|secret-of-{name}"));
        activate(operator, name, policy(name, patterns), deadline()).await?;
        Ok(created)
    }

    fn token(&self, role: &str) -> String {
        sha256(&[self.secret.as_bytes(), role.as_bytes()]).to_string()
    }

    /// A client with one of the tenant's credentials, over the connections of `other`.
    pub fn client(&self, other: &Client, role: &str) -> Result<Client> {
        Ok(other.with_token(&self.token(role), Some(self.name.clone()))?)
    }
}

/// A connection that verifies no receipts, and does not resend a request that waits in a long queue: duplicates would hide the throughput.
pub fn connect(cluster: &Cluster) -> Result<Client> {
    let mut config = cluster.sdk_config(&cluster.keys_dir().join("operator.token"), None)?;
    config.retry.attempt_max = REQUEST_MAX;
    Ok(Client::new(config)?)
}

pub async fn create_many(cluster: &Cluster, count: usize) -> Result<Vec<Tenant>> {
    let operator = &cluster.client()?;
    let create = |number| async move { Tenant::create(operator, &format!("tenant-{number}")).await };
    futures::stream::iter(0..count).map(create).buffered(CONCURRENT_CREATIONS).try_collect().await
}

/// A policy that denies texts which match a pattern. `version` gives it a hash of its own.
pub fn policy(version: &str, patterns: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    let mut lines = vec![
        format!("name: patterns\nversion: '{version}'"),
        "tools: [{name: work, class: job, action: do, category: read, inputs: {text: {type: string}}}]".to_owned(),
        format!("principals: [{{subject: {SUBJECT}, capabilities: [{{class: job, actions: [do]}}]}}]\nrules:"),
    ];
    lines.extend(patterns.into_iter().enumerate().map(|(number, pattern)| {
        let pattern = pattern.as_ref();
        format!(
            "- {{id: r{number}, decision: deny, match: {{tool: work, parameters: {{text: {{pattern: '{pattern}'}}}}}}}}"
        )
    }));
    lines.push("- {id: rest, decision: allow, match: {tool: work}}\n".to_owned());
    lines.join("\n")
}

pub async fn activate(
    client: &Client,
    tenant: &str,
    source: String,
    deadline: Deadline,
) -> core::result::Result<(), ClientError> {
    let request = v1::OfferBundleRequest { tenant: tenant.into(), source: source.into(), ..Default::default() };
    let bundle_hash = client.offer_bundle(request, deadline).await?.bundle_hash;
    let (tenant, environment) = (tenant.to_owned(), ENVIRONMENT.to_owned());
    let request = v1::ActivateBundleRequest { tenant, environment, bundle_hash, ..Default::default() };
    client.activate_bundle(request, deadline).await.map(drop)
}

/// Calls in one run. No two are equal, because the kernel denies a loop.
pub struct Calls {
    run_id: String,
    number: u64,
}

impl Calls {
    pub fn new() -> Result<Calls> {
        Ok(Calls { run_id: Client::request_id()?, number: 0 })
    }

    pub fn next(&mut self, text_bytes: usize) -> v1::EvaluateRequest {
        self.number += 1;
        v1::EvaluateRequest {
            environment: ENVIRONMENT.to_owned(),
            run_id: self.run_id.clone(),
            tool: "work".to_owned(),
            inputs: format!(r#"{{"text":"{} {}"}}"#, self.number, "word ".repeat(text_bytes / 5)).into(),
            ..Default::default()
        }
    }
}

/// The length of an ordinary call's text.
pub const TEXT_BYTES: usize = 200;

/// One connection, over which some tenants call in rotation.
pub struct Caller {
    clients: std::collections::VecDeque<Client>,
    calls: Calls,
}

impl Caller {
    pub fn new<'a>(cluster: &Cluster, tenants: impl IntoIterator<Item = &'a Tenant>) -> Result<Caller> {
        let connection = connect(cluster)?;
        let clients = tenants.into_iter().map(|tenant| tenant.client(&connection, "agent")).collect::<Result<_>>()?;
        Ok(Caller { clients, calls: Calls::new()? })
    }
}

impl Writer for Caller {
    async fn write(&mut self, _: usize, count: &mut Count) {
        let Some(client) = self.clients.pop_front() else { return };
        let answer = client.evaluate(self.calls.next(TEXT_BYTES), Deadline::after(REQUEST_MAX)).await;
        count.not_allowed += u64::from(answer.as_ref().is_ok_and(|decision| !decision.is_allowed()));
        count.add(1, answer);
        self.clients.push_back(client);
    }
}
