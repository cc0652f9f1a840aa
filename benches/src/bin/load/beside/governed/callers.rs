//! One caller of each subject.

use std::sync::Arc;

use assent_benches::policy::{BenchCall, acme, acme_call};
use assent_kernel::bundle::{Call, CompiledBundle, compile};
use assent_kernel::value::parse_object;
use assent_kernel::verdict::Verdict;
use assent_testkit::error::Result;
use tokio::net::TcpStream;

use super::wire::{Connection, OUTPUT};
use crate::beside::etcd::EtcdClient;
use crate::beside::postgres::PostgresClient;
use crate::beside::{failed, next_number};
use crate::drive::Agent;
use crate::pace::{Count, Writer};

pub enum Caller {
    Gateway(GatewayCaller),
    Agent(Agent),
    Etcd(EtcdClient),
    EtcdRows(Arc<LocalPolicy>, EtcdClient),
    PostgresRows(Arc<LocalPolicy>, PostgresClient),
}

impl Writer for Caller {
    async fn write(&mut self, batch: usize, count: &mut Count) {
        match self {
            Caller::Gateway(caller) => count.add(1, caller.call().await),
            Caller::Agent(agent) => agent.write(batch, count).await,
            Caller::Etcd(client) => client.write(batch, count).await,
            Caller::EtcdRows(policy, client) => {
                let rows = async {
                    client.append(policy.allowed_inputs()?).await?;
                    client.append(OUTPUT.into()).await
                };
                count.add(1, rows.await);
            }
            Caller::PostgresRows(policy, client) => {
                let rows = async {
                    client.append(policy.allowed_inputs()?).await?;
                    client.append(OUTPUT.into()).await
                };
                count.add(1, rows.await);
            }
        }
    }
}

/// The ledger's policy, evaluated in the caller's memory and without state.
pub struct LocalPolicy {
    bundle: CompiledBundle,
    call: BenchCall,
}

impl LocalPolicy {
    pub fn new() -> Result<LocalPolicy> {
        let bundle = compile(&acme().source).map_err(|errors| failed(format!("{errors:?}")))?;
        Ok(LocalPolicy { bundle, call: acme_call() })
    }

    /// The arguments of a new call, after the policy has allowed them.
    fn allowed_inputs(&self) -> Result<Vec<u8>> {
        let inputs = self.call.inputs(next_number());
        let tool = self.bundle.tool(self.call.tool).ok_or_else(|| failed("the policy lacks the tool"))?;
        let args = parse_object(&inputs).map_err(failed)?;
        let verdict = self.bundle.evaluate(&Call { subject: &self.call.subject, tool, args: &args }).verdict;
        if verdict == Verdict::Allow { Ok(inputs) } else { Err(failed("the policy does not allow the call")) }
    }
}

/// An agent with its own connection to the gateway and its own run.
pub struct GatewayCaller {
    connection: Connection,
    head: String,
    run: u64,
    call: BenchCall,
}

impl GatewayCaller {
    /// Connects and makes a first call, in which the gateway exchanges the token.
    pub async fn connect(port: u16, token: Option<&String>) -> Result<GatewayCaller> {
        let connection = TcpStream::connect(("127.0.0.1", port)).await.and_then(Connection::new).map_err(failed)?;
        let authorization = token.map(|token| format!("\r\nauthorization: Bearer {token}")).unwrap_or_default();
        let head = format!("POST /v1/call HTTP/1.1\r\nhost: 127.0.0.1{authorization}");
        let mut caller = GatewayCaller { connection, head, run: next_number(), call: acme_call() };
        caller.call().await.map(|()| caller)
    }

    async fn call(&mut self) -> Result<()> {
        let arguments = String::from_utf8(self.call.inputs(next_number())).map_err(failed)?;
        let body =
            format!(r#"{{"tool":"{}","run_id":"governed-{}","arguments":{arguments}}}"#, self.call.tool, self.run);
        self.connection.send(&self.head, &body).await.map_err(failed)?;
        let response = self.connection.receive().await.map_err(failed)?;
        if response.starts_with(br#"{"status":"done""#) {
            Ok(())
        } else {
            Err(failed(String::from_utf8_lossy(&response)))
        }
    }
}
