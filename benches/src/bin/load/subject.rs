//! The subjects of the benchmark of the governed call.

use clap::ValueEnum;

use crate::pace::Phase;

/// One kind of load on one system.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, ValueEnum)]
pub enum Subject {
    /// 64 callers of a gateway with one credential
    Gateway,
    /// As gateway, with the other build
    OtherGateway,
    /// 64 clients that write single keys to etcd
    Etcd,
    /// 64 callers that check a policy and write an intent and an outcome to etcd
    EtcdRows,
    /// 64 callers of a gateway, each with its own workload identity and credential
    Identities,
    /// As etcd-rows, in PostgreSQL with a synchronous standby
    PostgresRows,
    /// As gateway, without batching
    Unbatched,
    /// One caller of the gateway
    Lone,
    /// As lone, with the other build
    OtherLone,
    /// One client that writes single keys to etcd
    LoneEtcd,
    /// One caller of the gateway, without batching
    LoneUnbatched,
    /// 64 tasks that call `evaluate` on one Rust client
    Evaluate,
    /// As evaluate, with the other build
    OtherEvaluate,
    /// 64 clients with 32 evaluations per request
    Many,
    /// 64 clients with 32 writes per transaction in etcd
    EtcdMany,
}

/// The servers that a subject loads.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum System {
    Assent,
    OtherBuild,
    Etcd,
    Postgres,
}

impl Subject {
    /// Its name on the command line and in the report.
    pub fn name(self) -> String {
        self.to_possible_value().map(|value| value.get_name().to_owned()).unwrap_or_default()
    }

    pub const fn system(self) -> System {
        match self {
            Subject::Etcd | Subject::EtcdRows | Subject::LoneEtcd | Subject::EtcdMany => System::Etcd,
            Subject::PostgresRows => System::Postgres,
            Subject::OtherGateway | Subject::OtherLone | Subject::OtherEvaluate => System::OtherBuild,
            _ => System::Assent,
        }
    }

    pub const fn phase(self) -> Phase {
        let (clients, batch) = match self {
            Subject::Lone | Subject::OtherLone | Subject::LoneEtcd | Subject::LoneUnbatched => (1, 1),
            Subject::Many | Subject::EtcdMany => (64, 32),
            _ => (64, 1),
        };
        Phase { clients, batch, rate: None }
    }

    /// Whether it belongs to the comparison of plain evaluations.
    pub const fn is_plain(self) -> bool {
        matches!(self, Subject::Evaluate | Subject::OtherEvaluate | Subject::Many | Subject::EtcdMany)
    }

    /// Whether it is measured without `--subjects`.
    pub const fn is_default(self) -> bool {
        !matches!(self, Subject::Unbatched | Subject::Many | Subject::EtcdMany)
    }
}
