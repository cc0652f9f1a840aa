//! An archive with signed retention classes and one span a day. Every second span has a marker and a base.

use std::fs;
use std::ops::Range;
use std::path::PathBuf;

use assent_ledger::archive::{Base, KeyChange, ledger_prefix};
use assent_ledger::base::{BaseMarked, RetentionStep};
use assent_ledger::entry::EntryView;
use assent_ledger::ids::{Time, TreeSize};
use assent_ledger::map::{TenantMap, TenantMapLeaf};
use assent_ledger::seal::{KeyEndorsed, KeyRetired};
use assent_ledger::tree::Frontier;

use super::ledger_builder::*;
use super::world::World;

pub const DAY: u64 = 86_400_000_000;
/// 2020-01-01.
pub const PAST: u64 = 1_577_836_800_000_000;

/// An archive under construction.
pub struct AgedArchive {
    pub world: World,
    /// The body of the next marker.
    pub retention: Vec<RetentionStep>,
}

impl AgedArchive {
    pub fn new(start: u64) -> Self {
        let ledger = Ledger::begun_at(origin(), created(origin()).to_value(), start);
        AgedArchive { world: World::of(Ledger { kernel_version: 12, ..ledger }), retention: Vec::new() }
    }

    /// Adds spans in which `acme` has the first class, and the other tenants have the second, longest one.
    pub fn days(mut self, count: usize, acme: u32, longest: u32) -> Self {
        let system = if longest == 0 { 0 } else { longest + 2 };
        let classes = [("acme", acme), ("borealis", longest), ("cumulus", longest), ("-", system)];
        let world = &mut self.world;
        world.ledger.classes = classes.map(|(name, days)| (world.ledger.opaque_of(name), days)).into();
        for _ in 0..count {
            traffic(&mut world.ledger, 6);
            let span = world.spans.len();
            let base = (span > 0 && span.is_multiple_of(2)).then(|| base_of(&world.ledger));
            if base.is_some() {
                world.ledger.system(BaseMarked::KIND, BaseMarked { retention: self.retention.clone() }.to_value());
            }
            world.ledger.append_seal();
            let until = (longest > 0).then(|| Time(world.ledger.time + u64::from(longest) * DAY));
            self.retention.retain(|step| until.is_some() && (step.until.is_none() || step.until > until));
            self.retention.push(RetentionStep { before: world.ledger.head.size, until });
            world.spans.push(world.ledger.write(world.dir.path()));
            if let Some(base) = base {
                fs::create_dir_all(world.base(span).parent().unwrap()).unwrap();
                fs::write(world.base(span), base.to_string()).unwrap();
            }
            world.ledger.time += DAY;
        }
        self
    }
}

fn base_of(ledger: &Ledger) -> Base {
    let (mut frontier, mut tenants, mut keys) = (Frontier::new(), TenantMap::new(), Vec::new());
    let before = &ledger.leaves[..ledger.span_start as usize];
    for leaf in before {
        let view = EntryView::parse(&leaf.bytes).unwrap();
        frontier.append(leaf.hash);
        tenants.set(TenantMapLeaf { id: ledger.opaque(&leaf.tenant), count: view.tseq.0 + 1, last: leaf.hash });
        let body = view.body_value().unwrap();
        keys.extend(KeyEndorsed::from_value(&body).map(KeyChange::Endorsed));
        keys.extend(KeyRetired::from_value(&body).map(KeyChange::Retired));
    }
    let (last, tenants) = (before.last().unwrap().hash, tenants.leaves().collect());
    Base { frontier, last, tenants, genesis: created(origin()), keys }
}

impl World {
    pub fn base(&self, span: usize) -> PathBuf {
        self.dir.path().join(ledger_prefix(&origin())).join(Base::path(TreeSize(self.end(span))))
    }

    pub fn edit_base(&self, span: usize, edit: impl FnOnce(&mut Base)) {
        let mut base = fs::read_to_string(self.base(span)).unwrap().parse().unwrap();
        edit(&mut base);
        fs::write(self.base(span), base.to_string()).unwrap();
    }

    pub fn delete(&self, spans: Range<usize>, object: &str) {
        self.spans[spans].iter().for_each(|span| fs::remove_file(span.join(object)).unwrap());
    }

    pub fn delete_spans(&self, spans: Range<usize>) {
        self.spans[spans].iter().for_each(|span| fs::remove_dir_all(span).unwrap());
    }

    /// A file with the receipt of one entry.
    pub fn receipt(&self, seq: u64) -> PathBuf {
        let path = self.dir.path().join(format!("receipt-{seq}"));
        fs::write(&path, &self.ledger.receipts(seq)[0]).unwrap();
        path
    }
}
