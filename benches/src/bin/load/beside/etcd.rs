//! Three members of etcd with their defaults and mutual TLS. Clients put new keys at the leader, several in one transaction.

use std::path::Path;
use std::process::Command;

use assent_benches::policy::{BenchCall, acme_call};
use assent_testkit::error::{HarnessError, Result};
use assent_testkit::ports;
use assent_testkit::process::Process;
use prost::Message;
use tonic::client::Grpc;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::transport::{Certificate, Channel, ClientTlsConfig, Endpoint, Identity};
use tonic::{Request, Status};
use tonic_prost::ProstCodec;

use super::{failed, next_number};
use crate::http;
use crate::pace::{Count, Writer};

/// The cluster; its members end when it is dropped.
pub struct Etcd {
    leader: Endpoint,
    /// Each with the port of its metrics.
    members: Vec<(u16, Process)>,
}

impl Etcd {
    /// Starts it in an empty folder, with the certificates of an Assent cluster.
    pub async fn start(folder: &Path, keys: &Path) -> Result<Etcd> {
        let ports = ports::free(9)?;
        let ports = ports.as_chunks::<3>().0;
        let url = |port| format!("https://127.0.0.1:{port}");
        let all: Vec<String> = ports.iter().map(|[_, peer, _]| format!("m{peer}={}", url(peer))).collect();
        let mut members = Vec::new();
        for [client, peer, metrics] in ports {
            let mut etcd = Command::new("etcd");
            etcd.current_dir(folder).args(["--name", &format!("m{peer}"), "--initial-cluster", &all.join(",")]);
            etcd.args(["--listen-client-urls", &url(client), "--advertise-client-urls", &url(client)]);
            etcd.args(["--listen-peer-urls", &url(peer), "--initial-advertise-peer-urls", &url(peer)]);
            etcd.arg(format!("--listen-metrics-urls=http://127.0.0.1:{metrics}"));
            for side in ["--", "--peer-"] {
                etcd.arg(format!("{side}client-cert-auth"));
                for (flag, file) in [("trusted-ca", "ca.pem"), ("cert", "node-n1.pem"), ("key", "node-n1.key")] {
                    etcd.arg(format!("{side}{flag}-file")).arg(keys.join(file));
                }
            }
            let started = Process::start(etcd, "etcd", &folder.join(format!("m{peer}.log")), false);
            members
                .push((*metrics, started.map_err(|e| failed(format!("{e}; scripts/setup.sh --bench installs it")))?));
        }
        let leader = http::wait("a leader of etcd", async || {
            for [client, _, metrics] in ports {
                if http::metric(*metrics, "etcd_server_is_leader").await == Some(1.0) {
                    return Some(url(client));
                }
            }
            None
        });
        let read = |name| std::fs::read(keys.join(name)).map_err(|e| HarnessError::at(keys, e));
        let tls = ClientTlsConfig::new()
            .ca_certificate(Certificate::from_pem(read("ca.pem")?))
            .identity(Identity::from_pem(read("client.pem")?, read("client.key")?));
        let leader = Endpoint::from_shared(leader.await?).and_then(|leader| leader.tls_config(tls)).map_err(failed)?;
        Ok(Etcd { leader, members })
    }

    /// Whether each member leads, and its process id.
    pub async fn processes(&self) -> Vec<(bool, u32)> {
        let mut all = Vec::new();
        for (port, member) in &self.members {
            all.push((http::metric(*port, "etcd_server_is_leader").await == Some(1.0), member.pid()));
        }
        all
    }

    /// A client with a connection of its own.
    pub async fn connect(&self) -> Result<EtcdClient> {
        Ok(EtcdClient { grpc: Grpc::new(self.leader.connect().await.map_err(failed)?), call: acme_call() })
    }
}

/// Of etcd's `rpc.proto`, as the next two.
#[derive(Message)]
struct PutRequest {
    #[prost(bytes, tag = 1)]
    key: Vec<u8>,
    #[prost(bytes, tag = 2)]
    value: Vec<u8>,
}

#[derive(Message)]
struct RequestOp {
    #[prost(message, tag = 2)]
    request_put: Option<PutRequest>,
}

#[derive(Message)]
struct TxnRequest {
    #[prost(message, repeated, tag = 2)]
    success: Vec<RequestOp>,
}

/// One connection.
pub struct EtcdClient {
    grpc: Grpc<Channel>,
    call: BenchCall,
}

impl EtcdClient {
    /// Writes a value under a new key.
    pub async fn append(&mut self, value: Vec<u8>) -> Result<()> {
        let key = next_number().to_be_bytes().to_vec();
        self.send("/etcdserverpb.KV/Put", PutRequest { key, value }).await.map_err(failed)
    }

    fn put(&self) -> PutRequest {
        let number = next_number();
        PutRequest { key: number.to_be_bytes().to_vec(), value: self.call.inputs(number) }
    }

    async fn send(&mut self, path: &'static str, message: impl Message + 'static) -> core::result::Result<(), Status> {
        self.grpc.ready().await.map_err(|error| Status::unavailable(error.to_string()))?;
        let answer = self.grpc.unary(Request::new(message), PathAndQuery::from_static(path), ProstCodec::default());
        answer.await.map(tonic::Response::into_inner)
    }
}

impl Writer for EtcdClient {
    async fn write(&mut self, batch: usize, count: &mut Count) {
        let outcome = if batch == 1 {
            self.send("/etcdserverpb.KV/Put", self.put()).await
        } else {
            let success = (0..batch).map(|_| RequestOp { request_put: Some(self.put()) }).collect();
            self.send("/etcdserverpb.KV/Txn", TxnRequest { success }).await
        };
        count.add(batch, outcome);
    }
}
