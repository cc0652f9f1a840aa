//! A cluster of real nodes behind the proxies, with sealing and anchoring on, and the tenants in which the clients act.

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::time::Duration;

use assent_chaos_tests::support::hosted_node::HostedNode;
use assent_chaos_tests::support::raw_client::{RawClient, with_token};
use assent_chaos_tests::support::real_cluster::{TENANT, token_of};
use assent_chaos_tests::support::stalled_disk::StalledDisk;
use assent_ledger::hash::sha256;
use assent_sdk::{Deadline, v1};
use assent_testkit::binaries::Binaries;
use assent_testkit::cluster::{Cluster, ClusterSpec};
use futures::future::join_all;
use tonic::transport::Channel;
use tonic::{Request, Status};
use v1::cluster_client::ClusterClient;

use super::PATIENCE;
use super::clients::{APPROVERS, EXECUTORS, POLICY};
use super::neighbour::{self, NEIGHBOUR};
use super::network::{self, Network};
use super::schedule::Schedule;

/// The cluster and the means to break it.
pub struct Testbed {
    pub cluster: Cluster,
    pub network: Network,
    /// Node 0, if it runs in this process.
    pub hosted: Option<HostedNode>,
    pub disks: Vec<StalledDisk>,
    /// A direct connection to each node.
    pub channels: Vec<Channel>,
    /// The founding members, with the addresses of their proxies.
    pub members: Vec<v1::MemberInfo>,
    operator_token: String,
    source_library: PathBuf,
}

impl Testbed {
    pub async fn start(schedule: &Schedule, home: &Path) -> Self {
        let mut spec = ClusterSpec::new(home);
        spec.origin = "assent.test/nemesis".to_owned();
        spec.environment = [("ASSENT_LOG".to_owned(), "info".to_owned())].into();
        (spec.nodes, spec.seal_entries, spec.seal_seconds, spec.patience) = (schedule.nodes, 50, 1, PATIENCE);
        if schedule.short_log {
            (spec.snapshot_entries, spec.keep_entries) = (Some(100), Some(10));
        }
        let cluster = Cluster::prepare(&spec, Binaries::find().unwrap()).await.unwrap();
        let token = std::fs::read_to_string(cluster.keys_dir().join("operator.token")).unwrap();
        let mut testbed = Testbed {
            disks: cluster.nodes().iter().map(|node| StalledDisk::under(&node.data_dir)).collect(),
            cluster,
            network: Network::default(),
            hosted: None,
            channels: Vec::new(),
            members: Vec::new(),
            operator_token: token.trim_end().to_owned(),
            source_library: network::compile_source_library(home),
        };
        for node in 0..schedule.nodes {
            testbed.advertise_proxies(node).await;
            // Purges start within 15 seconds of an erasure, so that faults interrupt them.
            testbed.cluster.edit_config(node, |text| text + "\n[erasure]\nwithin_minutes = 1\n").unwrap();
            if schedule.prunes() && node != 2 {
                testbed.cluster.edit_config(node, |text| text + &crate::pruning::history(1 + 4 * node)).unwrap();
            }
        }
        if schedule.hosted {
            testbed.hosted = Some(HostedNode::start(&testbed.cluster.nodes()[0].config).await);
        }
        testbed.processes().for_each(|node| testbed.start_process(node));
        testbed.cluster.found(&spec).await.unwrap();
        let (executors, approvers) = (EXECUTORS.map(|name| (name, "agent", "")), APPROVERS.map(|n| (n, "approver", n)));
        testbed.create_tenant(TENANT, &[executors, approvers].concat()).await;
        testbed
            .create_tenant(NEIGHBOUR, &[(neighbour::AGENT, "agent", ""), (neighbour::ADMIN, "tenant-admin", "")])
            .await;
        for node in testbed.cluster.nodes() {
            let client = RawClient::connect(&testbed.cluster.keys_dir(), node.ports.client).await.unwrap();
            testbed.channels.push(client.channel());
        }
        testbed
    }

    /// Raft and co-signing use the peer address; followers forward calls to the client address. Both go through proxies.
    async fn advertise_proxies(&mut self, node: usize) {
        let handle = &self.cluster.nodes()[node];
        let client = self.network.proxy(node, handle.ports.client).await.to_string();
        let peer = self.network.proxy(node, handle.ports.peer).await.to_string();
        let section = format!("\n[advertise]\nclient = \"{client}\"\npeer = \"{peer}\"\n");
        self.cluster.edit_config(node, |text| text + &section).unwrap();
        let file = handle.folder.join("identity.json");
        let mut identity: serde_json::Value = serde_json::from_slice(&std::fs::read(&file).unwrap()).unwrap();
        identity["client_address"] = client.as_str().into();
        identity["peer_address"] = peer.as_str().into();
        std::fs::write(file, identity.to_string()).unwrap();
        self.members.push(v1::MemberInfo {
            node_id: handle.id.to_string(),
            name: handle.name.clone(),
            client_address: client,
            peer_address: peer,
            ..Default::default()
        });
    }

    /// Each credential is a name, a role and a subject.
    async fn create_tenant(&self, tenant: &str, credentials: &[(&str, &str, &str)]) {
        let operator = self.cluster.client().unwrap();
        let (tenant, deadline) = (|| tenant.to_owned(), || Deadline::after(PATIENCE));
        let request = v1::CreateTenantRequest { tenant: tenant(), ..Default::default() };
        operator.create_tenant(request, deadline()).await.unwrap();
        for subject in APPROVERS.into_iter().chain(["agent"]) {
            let request =
                v1::RegisterPrincipalRequest { tenant: tenant(), subject: subject.into(), ..Default::default() };
            operator.register_principal(request, deadline()).await.unwrap();
        }
        for &(name, role, subject) in credentials {
            let request = v1::RegisterCredentialRequest {
                tenant: tenant(),
                name: name.to_owned(),
                token_hash: sha256(&[token_of(name).as_bytes()]).0.to_vec().into(),
                role: role.to_owned(),
                subject: subject.to_owned(),
                ..Default::default()
            };
            operator.register_credential(request, deadline()).await.unwrap();
        }
        let request = v1::OfferBundleRequest { tenant: tenant(), source: POLICY.into(), ..Default::default() };
        let bundle_hash = operator.offer_bundle(request, deadline()).await.unwrap().bundle_hash;
        let environment = "prod".to_owned();
        let request = v1::ActivateBundleRequest { tenant: tenant(), environment, bundle_hash, ..Default::default() };
        operator.activate_bundle(request, deadline()).await.unwrap();
    }

    /// The nodes that run as processes.
    pub fn processes(&self) -> std::ops::Range<usize> {
        usize::from(self.hosted.is_some())..self.members.len()
    }

    /// Starts a node's process with both preloaded libraries.
    pub fn start_process(&mut self, node: usize) {
        let mut variables = self.disks[node].environment().to_vec();
        let (_, preload) = variables.iter_mut().find(|(name, _)| *name == "LD_PRELOAD").unwrap();
        preload.push(":");
        preload.push(&self.source_library);
        variables.push(("SOURCE_ADDRESS", OsString::from(network::source_address(node).to_string())));
        self.cluster.start_with_environment(node, &variables).unwrap();
    }

    /// The operator's access to the nodes.
    pub fn operator(&self) -> Operator {
        Operator { channels: self.channels.clone(), token: self.operator_token.clone(), members: self.members.clone() }
    }
}

/// The operator's calls. Each goes to the node that leads, so that a partition between nodes does not block it.
#[derive(Clone)]
pub struct Operator {
    channels: Vec<Channel>,
    token: String,
    members: Vec<v1::MemberInfo>,
}

impl Operator {
    pub fn request<T>(&self, message: T) -> Request<T> {
        with_token(&self.token, message)
    }

    fn client(&self, node: usize) -> ClusterClient<Channel> {
        ClusterClient::new(self.channels[node].clone())
    }

    /// Each node's view, if it responds in time.
    pub async fn infos(&self, timeout: Duration) -> Vec<Option<v1::ClusterInfoResponse>> {
        let info = |node| async move {
            let request = self.request(v1::ClusterInfoRequest {});
            Some(tokio::time::timeout(timeout, self.client(node).info(request)).await.ok()?.ok()?.into_inner())
        };
        join_all((0..self.channels.len()).map(info)).await
    }

    /// The leader of the highest term among the nodes that respond in time.
    pub async fn leader(&self, timeout: Duration) -> Option<usize> {
        let infos = self.infos(timeout).await.into_iter().flatten();
        let newest = infos.filter(|info| !info.leader_id.is_empty()).max_by_key(|info| info.term)?;
        self.members.iter().position(|member| member.node_id == newest.leader_id)
    }

    async fn at_leader(&self) -> Result<ClusterClient<Channel>, Status> {
        for seconds in [0.3, 3.0] {
            if let Some(leader) = self.leader(Duration::from_secs_f32(seconds)).await {
                return Ok(self.client(leader));
            }
        }
        Err(Status::unavailable("no node knows a leader"))
    }

    pub async fn transfer_leadership(&self, node: usize) -> Result<(), Status> {
        let request = v1::TransferLeaderRequest { node_id: self.members[node].node_id.clone() };
        self.at_leader().await?.transfer_leader(self.request(request)).await.map(drop)
    }

    /// Makes all founding members the voters, except `removed`. Missing ones are added as learners first.
    pub async fn set_voters(&self, removed: Option<usize>) -> Result<(), Status> {
        let mut leader = self.at_leader().await?;
        let known = leader.info(self.request(v1::ClusterInfoRequest {})).await?.into_inner().members;
        let mut voters = Vec::new();
        for (_, member) in self.members.iter().enumerate().filter(|(node, _)| Some(*node) != removed) {
            if !known.iter().any(|known| known.node_id == member.node_id) {
                leader.add_learner(self.request(v1::AddLearnerRequest { member: Some(member.clone()) })).await?;
            }
            voters.push(member.node_id.clone());
        }
        leader.change_members(self.request(v1::ChangeMembersRequest { voters })).await.map(drop)
    }

    /// Whether every node responds and counts all founding members as voters.
    pub async fn all_vote(&self) -> bool {
        let voters = |info: &v1::ClusterInfoResponse| info.members.iter().filter(|member| member.voter).count();
        self.infos(PATIENCE).await.iter().all(|info| info.as_ref().map(voters) == Some(self.members.len()))
    }
}
