//! A real store without consensus or background tasks, so that a test chooses the order of commands, purges, sweeps and migration steps.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use assent_chaos_tests::support::commands::{Author, ENVIRONMENT, origin, tenant};
use assent_chaos_tests::support::lone_store::{STORAGE_KEY, apply, commands_entry, open_store};
use assent_kernel::command::{Command, CommandBody, ControlCommand, RequestId, RetentionCommand};
use assent_ledger::checkpoint::Checkpoint;
use assent_ledger::entry::Entry;
use assent_ledger::hash::Hash;
use assent_ledger::ids::{NodeId, Seq, Time};
use assent_ledger::seal::{SpanAnchored, SpanCosigned};
use assent_node::store::Store;
use assent_node::support::random;

use super::search::Search;

/// A payload's entry and commitment.
pub type Payload = (Seq, Hash);

pub struct LoneLedger {
    pub store: Arc<Store>,
    pub dir: PathBuf,
    author: Author,
    now: Time,
}

impl LoneLedger {
    /// Opens a data directory. An empty one can receive a snapshot.
    pub fn open(dir: &Path) -> Self {
        let (store, mut author) = (open_store(dir), Author::new(u64::from_be_bytes(random::bytes())));
        let now = store.view().progress().map_or(author.seal(0).stamp.time, |progress| progress.time);
        LoneLedger { store, dir: dir.to_owned(), author, now }
    }

    /// Founds a ledger whose tenant has a class of one day, and destroys expired payloads if the version can.
    pub async fn found(dir: &Path, version: u32) -> Self {
        let mut ledger = LoneLedger::open(dir);
        for command in ledger.author.founding_under(version, &[1]) {
            ledger.commit(vec![command]).await;
        }
        ledger.control(ControlCommand::SetRetention { tenant: tenant(), days: 1 }).await;
        ledger
    }

    /// Applies one batch, and returns the payloads that it records.
    async fn commit(&mut self, mut commands: Vec<Command>) -> Vec<Payload> {
        for command in &mut commands {
            self.now.0 += 1_000;
            (command.stamp.time, command.request_id) = (self.now, RequestId::new(self.now.0 / 1_000, random::bytes()));
        }
        let before = self.store.progress().borrow().clone();
        apply(&self.store, commands_entry(before.applied_index + 1, commands)).await;
        self.store.written().await;
        let payloads = |(seq, leaf): (Seq, Vec<u8>)| {
            Entry::parse(&leaf).unwrap().payloads.into_iter().map(move |payload| (seq, payload.commitment))
        };
        self.store.entries(Seq(before.size.0), 100_000).unwrap().into_iter().flat_map(payloads).collect()
    }

    pub fn size(&self) -> u64 {
        self.store.progress().borrow().size.0
    }

    /// Applies a command that must be recorded.
    async fn record(&mut self, command: Command) {
        let (before, body) = (self.size(), format!("{:?}", command.body));
        self.commit(vec![command]).await;
        assert!(self.size() > before, "{body}");
    }

    pub async fn operator(&mut self, body: CommandBody) {
        let command = self.author.operator_command(body);
        self.record(command).await;
    }

    async fn node(&mut self, body: CommandBody) {
        let command = self.author.node_command(body);
        self.record(command).await;
    }

    async fn control(&mut self, command: ControlCommand) {
        self.operator(CommandBody::Control(command.into())).await;
    }

    pub async fn activate(&mut self, version: u32) {
        self.control(ControlCommand::ActivateKernelVersion { version, supports: vec![NodeId(1)] }).await;
    }

    /// Makes calls, and returns the arguments of each.
    pub async fn calls(&mut self, count: usize) -> Vec<Payload> {
        let mut payloads = Vec::new();
        for first in (0..count).step_by(100) {
            let commands = (first..count.min(first + 100)).map(|_| self.author.evaluate()).collect();
            payloads.extend(self.commit(commands).await);
        }
        payloads.dedup_by_key(|(seq, _)| *seq);
        assert_eq!(payloads.len(), count);
        payloads
    }

    /// Replaces the runtime rules, and returns their source's payload.
    pub async fn set_runtime_rules(&mut self, comment: &str) -> Payload {
        let source =
            format!("# {comment}\nrules: [{{id: stop, match: {{action: never}}, decision: deny}}]\n").into_bytes();
        let rules = ControlCommand::SetRuntimeRules { tenant: tenant(), environment: ENVIRONMENT.to_owned(), source };
        let command = self.author.operator_command(CommandBody::Control(rules.into()));
        self.commit(vec![command]).await[0]
    }

    pub async fn erase(&mut self, (seq, commitment): Payload) {
        let justification = b"asked".to_vec();
        self.control(ControlCommand::ErasePayload { tenant: tenant(), seq, commitment, justification }).await;
    }

    /// Lets time pass, and ticks until the unused decisions have expired.
    pub async fn wait_minutes(&mut self, minutes: u64) {
        self.now.0 += minutes * 60_000_000;
        while !self.store.outstanding(Seq(0), 1).unwrap().is_empty() {
            self.node(CommandBody::Tick).await;
        }
    }

    /// Seals, cosigns and anchors all entries.
    pub async fn anchor(&mut self) {
        let seal = self.author.seal(self.store.view().progress().unwrap().span_start.0);
        self.record(seal).await;
        let size = self.store.progress().borrow().sealed;
        let checkpoint = Checkpoint { origin: origin(), size, root: self.store.root_at(size).unwrap() }.digest();
        let (manifest, cosignatures, version_ids) = Default::default();
        self.node(CommandBody::Cosigned(Box::new(SpanCosigned { checkpoint, cosignatures, manifest, size }))).await;
        let sink_uri = "file:///worm".into();
        let anchored =
            SpanAnchored { checkpoint, manifest, objects: 3, retain_until: None, size, sink_uri, version_ids };
        self.node(CommandBody::Anchored(Box::new(anchored))).await;
    }

    pub async fn opt_in(&mut self) {
        let opt_in =
            RetentionCommand::Configure { tenant: tenant(), destroy_expired: Some(true), close_idle_seconds: None };
        self.operator(opt_in.into()).await;
    }

    /// Records the end of retention for the entries of some payloads, which must be anchored and a day old.
    pub async fn end_retention(&mut self, payloads: &[Payload]) {
        let (from, through) = (payloads[0].0, payloads.last().unwrap().0);
        self.node(RetentionCommand::End { tenant: tenant(), from, through, sealed: Time(0) }.into()).await;
    }

    /// Destroys the expired keys, and returns the number of steps.
    pub fn sweep(&self) -> usize {
        while !self.store.locate_payloads().unwrap() {}
        let mut sweep = self.store.key_sweep().unwrap();
        (0..usize::MAX).take_while(|_| sweep.step(self.now).unwrap()).count()
    }

    /// Does the store's part of a purge.
    pub fn purge(&self) {
        self.store.rewrite_erased().unwrap();
        self.store.build_snapshot().unwrap();
        let last = self.store.last_erasure().unwrap().map_or(0, |last| last.index);
        self.store.set_purged(&self.store.purged().0, last).unwrap();
    }

    pub fn opens(&self, (_, commitment): &Payload) -> bool {
        self.store.payload(&tenant(), commitment).unwrap().is_some()
    }

    /// The files that hold a wrapped key of one of the payloads.
    pub fn files_with(&self, payloads: &[Payload]) -> BTreeSet<String> {
        let payloads: Vec<_> = payloads.iter().map(|(_, commitment)| *commitment).collect();
        Search { payloads: &payloads, storage_key: Some(STORAGE_KEY), ..Search::default() }.below(&self.dir)
    }

    /// The files that hold a text, also under the storage key.
    pub fn files_with_text(&self, text: &str) -> BTreeSet<String> {
        Search { texts: &[text], storage_key: Some(STORAGE_KEY), ..Search::default() }.below(&self.dir)
    }

    /// After a purge, exactly the destroyed payloads do not open, and no file holds their keys.
    #[track_caller]
    pub fn assert_destroyed(&self, all: &[Payload], destroyed: &[Payload]) {
        self.purge();
        let closed: BTreeSet<_> = all.iter().filter(|payload| !self.opens(payload)).collect();
        assert_eq!(closed, destroyed.iter().collect());
        assert_eq!(self.files_with(destroyed), super::NOWHERE);
    }
}
