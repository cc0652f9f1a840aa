//! The golden vector of a base.

use assent_ledger::archive::{Base, KeyChange};
use assent_ledger::endorse::{GenesisParameters, Grant, endorse, retire, sign_genesis};
use assent_ledger::hash::{Hash, leaf_hash};
use assent_ledger::ids::TreeSize;
use assent_ledger::keys::Role;
use assent_ledger::map::TenantMapLeaf;
use assent_ledger::tree::Frontier;
use serde_json::json;

use crate::golden::{bad, golden, texts};
use crate::vectors_signed::{LOG_SEED, key, origin};

const ROOT_SEED: [u8; 32] = [0x77; 32];

fn base() -> Base {
    let (root, log) = (key(&ROOT_SEED), key(&LOG_SEED).public());
    let parameters = GenesisParameters {
        origin: origin(),
        kernel_version: 12,
        quorum: 2,
        seal_entries: 1000,
        seal_seconds: 10,
        interval_max_seconds: 60,
    };
    let grant = Grant { role: Role::Log, node: None, from_size: TreeSize(0), to_size: None };
    let endorsed = endorse(&origin(), &root, log, grant).unwrap();
    let retired = retire(&origin(), &root, Role::Log, &endorsed.key_name, log, TreeSize(99));
    let mut frontier = Frontier::new();
    (0..7).for_each(|number| frontier.append(leaf_hash(&[number])));
    let tenant = |id, count, last| TenantMapLeaf { id: Hash([id; 32]), count, last: leaf_hash(&[last]) };
    Base {
        frontier,
        last: leaf_hash(&[6]),
        tenants: vec![tenant(0x11, 4, 6), tenant(0x22, 3, 5)],
        genesis: sign_genesis(&root, parameters),
        keys: vec![KeyChange::Endorsed(endorsed), KeyChange::Retired(retired)],
    }
}

#[test]
fn a_base_has_one_encoding() {
    let (base, root_key) = (base(), key(&ROOT_SEED).public());
    let text = base.to_string();
    let stored = golden(
        "archive/base.json",
        json!({
            "path": Base::path(TreeSize(12)), "base": text, "root": base.frontier.root().to_string(),
            "refused": [
                bad("a frontier of another size", text.replace("start 7", "start 8")),
                bad("a tenant twice", text.replace(&"22".repeat(32), &"11".repeat(32))),
                bad("a tenant without entries", text.replace(" 4 ", " 0 ")),
                bad("a line more than stated", text.replace("keys 2", "keys 1")),
                bad("more lines stated than exist", text.replace("keys 2", "keys 18446744073709551615")),
                bad("no final newline", text.trim_end()),
            ],
        }),
    );
    assert_eq!(stored["base"].as_str().unwrap().parse::<Base>().unwrap(), base);
    for (why, text) in texts(&stored["refused"]) {
        assert!(text.parse::<Base>().is_err(), "{why}");
    }
    assert_eq!(base.keyring(root_key).unwrap().keys().next().unwrap().to_size, Some(TreeSize(99)));
    assert!(base.keyring(key(&LOG_SEED).public()).is_err());
}
