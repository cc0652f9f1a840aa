//! The servers of one run, and their callers.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use assent_testkit::binaries::Binaries;
use assent_testkit::cluster::Cluster;
use assent_testkit::error::{HarnessError, Result};
use assent_testkit::process::Process;

use super::callers::{Caller, GatewayCaller, LocalPolicy};
use super::gateway;
use super::tables::Role;
use crate::beside::etcd::Etcd;
use crate::beside::failed;
use crate::beside::postgres::Postgres;
use crate::drive;
use crate::options::{Options, Peer};
use crate::subject::{Subject, System};

/// Longer than a gateway drains its calls.
const GATEWAY_EXIT_MAX: Duration = Duration::from_secs(35);

pub struct Systems {
    gateways: Vec<(System, Process)>,
    clusters: BTreeMap<System, Cluster>,
    identity_tokens: Vec<String>,
    etcd: Option<Etcd>,
    postgres: Option<Postgres>,
}

impl Systems {
    /// Starts Assent, and the other systems that the subjects need.
    pub async fn start(folder: &Path, binaries: Binaries, subjects: &[Subject], options: &Options) -> Result<Systems> {
        let mut cluster = drive::cluster(&folder.join("cluster"), binaries, options).await?;
        let (mut identity_tokens, mut etcd, mut postgres) = (Vec::new(), None, None);
        if subjects.contains(&Subject::Identities) {
            identity_tokens = gateway::identities(&mut cluster, Subject::Identities.phase().clients).await?;
        }
        let needs = |system| subjects.iter().any(|subject| subject.system() == system);
        let directory = |name| {
            let path = folder.join(name);
            std::fs::create_dir(&path).map(|()| path).map_err(|e| HarnessError::at(folder, e))
        };
        if needs(System::Etcd) {
            etcd = Some(Etcd::start(&directory("etcd")?, &cluster.keys_dir()).await?);
        }
        if needs(System::Postgres) {
            postgres = Some(Postgres::with_standby(&directory("postgres")?, &cluster.keys_dir()).await?);
        }
        let mut clusters = BTreeMap::from([(System::Assent, cluster)]);
        let other = options.beside.iter().find_map(|peer| if let Peer::Build(path) = peer { Some(path) } else { None });
        if let Some(programs) = other.filter(|_| needs(System::OtherBuild)) {
            let cluster = drive::cluster(&folder.join("other"), Binaries::in_folder(programs)?, options).await?;
            clusters.insert(System::OtherBuild, cluster);
        }
        Ok(Systems { gateways: Vec::new(), clusters, identity_tokens, etcd, postgres })
    }

    /// The callers of a subject, with a new gateway if they need one.
    pub async fn callers(&mut self, subject: Subject, options: &Options) -> Result<Vec<Caller>> {
        let (phase, policy, mut callers) = (subject.phase(), Arc::new(LocalPolicy::new()?), Vec::new());
        let cluster = || self.clusters.get(&subject.system()).ok_or_else(|| failed("the subject has no cluster"));
        match (subject.system(), &self.etcd, &self.postgres) {
            (System::Etcd, Some(etcd), _) => {
                for _ in 0..phase.clients {
                    callers.push(match subject {
                        Subject::EtcdRows => Caller::EtcdRows(policy.clone(), etcd.connect().await?),
                        _ => Caller::Etcd(etcd.connect().await?),
                    });
                }
            }
            (System::Postgres, _, Some(postgres)) => {
                for _ in 0..phase.clients {
                    callers.push(Caller::PostgresRows(policy.clone(), postgres.connect(1).await?));
                }
            }
            _ if subject.is_plain() => {
                let mut agents = drive::agents(cluster()?, drive::CREDENTIAL, phase, options)?;
                if phase.batch == 1 {
                    drive::share_client(&mut agents);
                }
                callers.extend(agents.into_iter().map(Caller::Agent));
            }
            _ => {
                let (process, port) = gateway::start(cluster()?, subject, options).await?;
                self.gateways.push((subject.system(), process));
                for number in 0..phase.clients {
                    let token = self.identity_tokens.get(number).filter(|_| subject == Subject::Identities);
                    callers.push(Caller::Gateway(GatewayCaller::connect(port, token).await?));
                }
            }
        }
        Ok(callers)
    }

    /// All process ids, with their roles while one system is loaded.
    pub async fn processes(&mut self, loaded: System) -> Result<Vec<(Role, u32)>> {
        let mut servers = Vec::new();
        for (system, cluster) in &mut self.clusters {
            let leader = cluster.leader().await?;
            let nodes = drive::pids(cluster)?.into_iter().enumerate().map(|(node, pid)| (node == leader, pid));
            servers.push((*system, nodes.collect::<Vec<_>>()));
        }
        if let Some(etcd) = &self.etcd {
            servers.push((System::Etcd, etcd.processes().await));
        }
        if let Some(postgres) = &self.postgres {
            servers.push((System::Postgres, postgres.processes().await?));
        }
        let role = |system, role| if system == loaded { role } else { Role::Idle };
        let mut all = vec![(Role::Generator, std::process::id())];
        all.extend(self.gateways.iter().map(|(system, gateway)| (role(*system, Role::Gateway), gateway.pid())));
        for (system, processes) in servers {
            let own = |leads| role(system, if leads { Role::Leader } else { Role::Follower });
            all.extend(processes.into_iter().map(|(leads, pid)| (own(leads), pid)));
        }
        Ok(all)
    }

    pub async fn stop(mut self) -> Result<()> {
        // An instrumented gateway writes its profile when it exits, so it must not be killed.
        for (_, gateway) in &mut self.gateways {
            gateway.terminate(GATEWAY_EXIT_MAX).await?;
        }
        if let Some(postgres) = self.postgres {
            postgres.stop().await?;
        }
        for cluster in self.clusters.values_mut() {
            cluster.stop_all().await?;
        }
        Ok(())
    }
}
