//! Invariant: a payload opens until it is erased, and its ciphertext stays for the archive, whether it has a row of its own or shares one. Until
//! kernel version 10 is active, a store keeps the rows that older programs read.

use std::sync::Arc;

use assent_chaos_tests::support::commands::{Author, tenant};
use assent_chaos_tests::support::lone_store::{apply, commands_entry, open_store};
use assent_kernel::command::{Command, CommandBody, ControlCommand};
use assent_kernel::stamp::Purpose;
use assent_ledger::hash::Hash;
use assent_ledger::ids::{NodeId, Seq, TenantId};
use assent_ledger::payload::{SealedPayload, WRAPPED_KEY_BYTES, encrypt};
use assent_node::store::Store;
use assent_node::store::columns::{Column, meta};

async fn commit(store: &Arc<Store>, commands: Vec<Command>) {
    let index = store.progress().borrow().applied_index + 1;
    apply(store, commands_entry(index, commands)).await;
}

/// What becomes of a call's arguments.
fn sealed(command: &Command) -> SealedPayload {
    let CommandBody::Evaluate(call) = &command.body else { unreachable!() };
    encrypt(&command.stamp.derive(Purpose::PayloadKey, 0), &command.stamp.derive(Purpose::Salt, 0), &call.inputs)
        .unwrap()
}

fn erasure(author: &mut Author, tenant: TenantId, commitment: Hash) -> Command {
    let erase = ControlCommand::ErasePayload { tenant, seq: Seq(1), commitment, justification: Vec::new() };
    author.operator_command(CommandBody::Control(erase.into()))
}

/// Commits a hundred calls. The first is erased in its own batch; gives them and the rows of ciphertexts that they add.
async fn hundred(store: &Arc<Store>, author: &mut Author) -> (Vec<SealedPayload>, usize) {
    let rows = || store.view().db.scan(Column::Payloads, &[], &[]).unwrap().count();
    let (before, mut commands) = (rows(), [(); 100].map(|()| author.evaluate()).to_vec());
    let payloads: Vec<_> = commands.iter().map(sealed).collect();
    commands.push(erasure(author, tenant(), payloads[0].commitment));
    commit(store, commands).await;
    (payloads, rows() - before)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn payloads_on_both_sides_of_the_activation_open_until_they_are_erased() {
    let folder = tempfile::tempdir().unwrap();
    let (store, mut author) = (open_store(folder.path()), Author::new(10));
    commit(&store, [author.founding_under(9, &[1]), vec![author.create_tenant("other")]].concat()).await;
    let (older, rows) = hundred(&store, &mut author).await;
    assert_eq!(rows, 100);
    let key_row =
        |payload: &SealedPayload| store.view().db.get(Column::PayloadKeys, payload.commitment.as_bytes()).unwrap();
    assert_eq!([0, 1].map(|n| key_row(&older[n]).map(|row| row.len())), [None, Some(WRAPPED_KEY_BYTES)]);

    let position_version = || store.view().db.get(Column::Meta, meta::LAST_APPLIED).unwrap().unwrap()[0];
    assert_eq!(position_version(), 1);
    let activate = ControlCommand::ActivateKernelVersion { version: 10, supports: vec![NodeId(1)] };
    commit(&store, vec![author.operator_command(CommandBody::Control(activate.into()))]).await;
    let (newer, rows) = hundred(&store, &mut author).await;
    assert!((2..=4).contains(&rows), "{rows}");
    assert_eq!(position_version(), 2, "older programs refuse these rows");

    for payloads in [older, newer] {
        let commitments: Vec<_> = payloads.iter().map(|payload| payload.commitment).collect();
        let by_another = erasure(&mut author, TenantId::new("other").unwrap(), commitments[2]);
        commit(&store, vec![erasure(&mut author, tenant(), commitments[1]), by_another]).await;
        store.sync().unwrap();
        for (number, payload) in payloads.iter().enumerate() {
            let is_kept = number >= 2;
            assert_eq!(store.payload(&tenant(), &payload.commitment).unwrap().is_some(), is_kept, "{number}");
            assert_eq!(key_row(payload).is_some_and(|row| row.len() >= WRAPPED_KEY_BYTES), is_kept, "{number}");
        }
        let ciphertexts: Vec<_> = payloads.into_iter().map(|payload| Some(payload.ciphertext)).collect();
        assert_eq!(store.ciphertexts(&commitments).unwrap(), ciphertexts);
    }
    assert_eq!(store.ciphertext(&Hash::default()).unwrap(), None);
}
