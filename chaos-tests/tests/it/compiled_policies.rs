//! Invariant: no decision in apply compiles a policy or waits for one, and a node compiles each policy once while it is active.

use std::sync::Arc;

use assent_chaos_tests::support::commands::{Author, ENVIRONMENT, POLICY, tenant};
use assent_chaos_tests::support::health::metric;
use assent_chaos_tests::support::lone_store::{commands_entry, open_store};
use assent_chaos_tests::support::real_cluster::RealCluster;
use assent_chaos_tests::support::transfer::transfer;
use assent_kernel::bundle::{Meaning, bundle_hash};
use assent_kernel::command::{Batch, Command, CommandBody, ControlCommand, OfferedSource};
use assent_kernel::state::{Record, StateKey, StateRead};
use assent_ledger::ids::TenantId;
use assent_node::store::Store;
use assent_node::store::state_machine::StateMachine;
use futures::stream;
use openraft::storage::RaftStateMachine;
use serde_json::json;
use tempfile::TempDir;

use super::every_command::play::call;
use super::stored_ledgers::{door, play};

/// A rule whose pattern has a large table.
const RULE: &str = r"{id: mail, match: {tool: crm.read, parameters: {note: {pattern: '\w+@\w'}}}, decision: deny}";

fn policy(name: &str) -> String {
    format!("{POLICY}  - {RULE}\n# {name}\n")
}

fn offer(tenant: TenantId, source: &str) -> CommandBody {
    CommandBody::OfferBundle(OfferedSource { tenant, source: source.into() })
}

fn activate(tenant: TenantId, source: &str) -> CommandBody {
    let (environment, bundle_hash) = (ENVIRONMENT.to_owned(), bundle_hash(source.as_bytes()));
    CommandBody::ActivateBundle { tenant, environment, bundle_hash }
}

fn layer(id: &str) -> CommandBody {
    let source = format!("rules: [{}]", RULE.replace("mail", id)).into_bytes();
    let environment = ENVIRONMENT.to_owned();
    CommandBody::Control(ControlCommand::SetRuntimeRules { tenant: tenant(), environment, source }.into())
}

/// A store that receives committed entries without notice, like a follower that catches up.
struct Follower {
    folder: TempDir,
    store: Arc<Store>,
    author: Author,
    /// How many policies its decisions are expected to find uncompiled.
    misses: u64,
}

impl Follower {
    async fn founded() -> Follower {
        let folder = tempfile::tempdir().unwrap();
        let (store, mut author) = (open_store(folder.path()), Author::new(1));
        let founding = author.founding(&[1, 2, 3]).into_iter().map(|command| vec![command]).collect();
        let follower = Follower { folder, store, author, misses: 0 };
        follower.apply(founding).await;
        follower
    }

    /// Returns how many policies the batches had compiled.
    async fn apply(&self, batches: Vec<Vec<Command>>) -> u64 {
        let (before, first) = (self.store.bundles().compilations(), self.store.progress().borrow().applied_index + 1);
        let entries = batches.into_iter().zip(first..).map(|(batch, index)| Ok((commands_entry(index, batch), None)));
        StateMachine::new(self.store.clone()).apply(stream::iter(entries)).await.unwrap();
        assert_eq!(self.store.bundles().compilations_in_apply(), self.misses);
        self.store.bundles().compilations() - before
    }

    /// Applies the commands in one batch, with enough calls after them for the pipeline's threads.
    async fn decide(&mut self, bodies: Vec<CommandBody>) -> u64 {
        let batch = self.batch(bodies);
        self.apply(vec![batch]).await
    }

    fn batch(&mut self, bodies: Vec<CommandBody>) -> Vec<Command> {
        let mut batch: Vec<_> = bodies.into_iter().map(|body| self.author.operator_command(body)).collect();
        batch.extend((0..20).map(|_| self.author.evaluate()));
        batch
    }

    /// Activates a bundle, a runtime layer for the bundle before it, and a baseline.
    async fn with_all_layers() -> Follower {
        let mut follower = Follower::founded().await;
        let (own, system, baseline) =
            (policy("own"), TenantId::system(), format!("{{name: b, version: 1, rules: [{RULE}]}}"));
        let baseline = baseline.replace("tool: crm.read, ", "");
        let bodies = vec![
            layer("runtime"),
            offer(tenant(), &own),
            activate(tenant(), &own),
            offer(system.clone(), &baseline),
            activate(system, &baseline),
        ];
        assert_eq!(follower.decide(bodies).await, 3);
        follower
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn runtime_rules_are_compiled_once_for_the_bundle_that_is_active_by_then() {
    let mut follower = Follower::founded().await;
    assert_eq!(follower.decide(vec![layer("first")]).await, 1);
    assert_eq!(follower.decide(vec![]).await, 0, "at their first use");
    assert_eq!(follower.decide(vec![layer("first")]).await, 0, "sent again");
    assert_eq!(follower.decide(vec![layer("not an id"), layer("not an id")]).await, 1, "invalid");
    let [second, third] = ["second", "third"].map(policy);
    let batches = [offer(tenant(), &second), activate(tenant(), &second), layer("second")];
    let batches = batches.map(|body| follower.batch(vec![body])).to_vec();
    assert_eq!(follower.apply(batches).await, 2, "behind unwritten batches");
    follower.decide(vec![offer(tenant(), &third), activate(tenant(), &third), layer("third")]).await;
    let view = follower.store.view();
    let record = view.get(&StateKey::RuntimeRules(tenant(), ENVIRONMENT.to_owned())).unwrap();
    let Record::RuntimeRules(record) = record.as_ref() else { panic!("{record:?}") };
    assert_eq!(record.bundle, Meaning::default().hash(third.as_bytes()), "within one batch");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn other_offers_evict_no_active_policy_and_an_evicted_bundle_is_compiled_before_its_activation() {
    let (mut follower, old) = (Follower::with_all_layers().await, policy("offered long ago"));
    follower.decide(vec![offer(tenant(), &old)]).await;
    for number in 0..20 {
        let large = policy(&format!("{number} {}", "x".repeat(1_000_000)));
        assert_eq!(follower.decide(vec![offer(tenant(), &large)]).await, 1);
    }
    assert_eq!(follower.decide(vec![]).await, 0);
    assert_eq!(follower.decide(vec![activate(tenant(), &old)]).await, 1, "the bundle was evicted");
    assert_eq!(follower.decide(vec![activate(tenant(), &policy("own"))]).await, 0, "a rollback");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn active_policies_are_compiled_at_a_start_and_with_a_snapshot() {
    let Follower { folder, store, author, .. } = Follower::with_all_layers().await;
    let (snapshot, other) = (store.build_snapshot().unwrap(), tempfile::tempdir().unwrap());
    let receiver = open_store(other.path());
    receiver.install_snapshot(&transfer(&receiver, &snapshot).await.unwrap()).unwrap();
    let mut receiver = Follower { folder: other, store: receiver, author, misses: 0 };
    assert_eq!(receiver.decide(vec![]).await, 0);

    drop((store, snapshot));
    let mut restarted = Follower { store: open_store(folder.path()), folder, ..receiver };
    assert_eq!(restarted.store.view().compile_active().unwrap(), 3);
    assert_eq!(restarted.decide(vec![]).await, 0);

    // The counter does count: this store starts without compiling, and lacks the bundle, the layer, the layer's bundle and the baseline.
    drop(restarted.store);
    let mut unprepared = Follower { store: open_store(restarted.folder.path()), misses: 4, ..restarted };
    assert_eq!(unprepared.decide(vec![]).await, 4);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_appended_offer_stays_compiled_until_it_is_applied() {
    let mut follower = Follower::founded().await;
    let (bundles, before) = (follower.store.bundles().clone(), follower.store.bundles().compilations());
    let batch = Batch { commands: vec![follower.author.operator_command(offer(tenant(), &policy("appended")))] };
    bundles.compile_ahead(&batch.encode());
    while bundles.compilations() == before {
        tokio::task::yield_now().await;
    }
    // More than the cache of recent policies holds.
    (0..20).for_each(|number| bundles.prepare(policy(&format!("{number} {}", "x".repeat(1_000_000))).as_bytes()));
    assert_eq!(follower.apply(vec![batch.commands]).await, 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn tenants_and_layers_share_equal_patterns() {
    let mut follower = Follower::founded().await;
    follower.decide(vec![layer("runtime")]).await;
    let bytes = follower.store.bundles().pattern_bytes();
    assert!(bytes > 10_000, "{bytes}");
    for name in ["one", "two", "three"] {
        let created = follower.author.create_tenant(name);
        follower.apply(vec![vec![created]]).await;
        let (tenant, source) = (TenantId::new(name).unwrap(), policy(name));
        assert_eq!(follower.decide(vec![offer(tenant.clone(), &source), activate(tenant, &source)]).await, 1);
    }
    assert_eq!(follower.store.bundles().pattern_bytes(), bytes);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_node_of_a_cluster_compiles_in_apply_before_or_after_a_restart() {
    let mut real = RealCluster::create("compiled-policies", |_| ()).await;
    for is_restarted in [false, true] {
        let door = door(&real.cluster).await;
        let mut play = play(&real.cluster, &door);
        let rules = json!({"tenant": play.own(), "environment": "prod", "source": "rules: [{id: stop, match: {}, decision: deny}]"});
        if !is_restarted {
            play.people().await;
            play.policy().await;
            play.ok("Control.SetRuntimeRules", "admin", rules.clone()).await;
        }
        play.ruled("Ledger.Evaluate", "agents", call("crm.read", json!({"n": 1})), "deny").await;
        play.refused("Control.SetRuntimeRules", "admin", rules, "UNCHANGED").await;
        let size = real.cluster.leader_info().await.unwrap().size;
        real.cluster.wait_converged(size).await.unwrap();
        for node in real.cluster.nodes() {
            assert_eq!(metric(node.ports.http, "assent_apply_compilations_total"), 0);
            assert!(metric(node.ports.http, "assent_policy_compilations_total") >= 2);
        }
        if !is_restarted {
            real.cluster.stop_all().await.unwrap();
            real.cluster.start_all().unwrap();
            real.cluster.wait_ready().await.unwrap();
        }
    }
}
