//! After an off-boarding, no file yields the tenant's old key or its text, even to the storage key.

use assent_kernel::command::{
    Caller, Command, CommandBody, ControlCommand, KillTarget, RequestId, RetentionCommand, Role,
};
use assent_kernel::state::keys::OffboardedRecord;
use assent_ledger::entry::Entry;
use assent_ledger::ids::{Seq, TenantId};
use assent_node::node::Node;
use assent_node::store::columns::Column;
use assent_node::support::random;
use serde_json::json;

use super::search::Search;
use super::writes::{self, MARKER};
use super::{NOWHERE, SETTINGS};
use crate::retention::{anchored, hosted, until};
use crate::stored_ledgers::{door, play};

/// Queues a command with a payload together with the off-boarding, so that they share a batch.
async fn offboard_after_a_payload(node: &Node, tenant: &TenantId, credential: &str) {
    let submit = |body| {
        let (stamp, credential) = (node.stamp(), credential.to_owned());
        let caller =
            Caller { tenant: TenantId::system(), subject: None, attested: true, role: Role::Operator, credential };
        node.batcher().submit(Command {
            request_id: RequestId::new(stamp.time.0 / 1_000, random::bytes()),
            stamp,
            caller,
            body,
        })
    };
    let switch = ControlCommand::KillSwitch {
        tenant: tenant.clone(),
        target: KillTarget::Tenant,
        engaged: true,
        justification: MARKER.into(),
    };
    let offboard = RetentionCommand::Offboard { tenant: tenant.clone(), justification: b"left".to_vec() };
    futures::future::try_join(submit(CommandBody::Control(Box::new(switch))), submit(offboard.into())).await.unwrap();
}

#[tokio::test]
async fn an_offboarded_tenant_leaves_neither_its_key_nor_its_text() {
    let (real, hosted) = hosted("offboarded-text", SETTINGS).await;
    let (door, node, store) = (door(&real.cluster).await, &hosted.node, hosted.node.store());
    let mut play = play(&real.cluster, &door);
    writes::policy(&mut play).await;
    writes::since_version_12(&mut play).await;
    writes::everything(&mut play).await;
    let tenant = TenantId::new(play.own()).unwrap();
    let old_key = store.view().db.get(Column::TenantKeys, tenant.as_str().as_bytes()).unwrap().unwrap();
    let storage_key = Some(*node.storage_key().as_bytes());
    let key = Search { rows: &[&old_key], storage_key, ..Search::default() };
    let policy = format!("# {}", writes::IN_FORCE);
    let text = Search { texts: &[MARKER, &policy], storage_key, ..Search::default() };
    store.sync().unwrap();
    assert!(key.below(real.dir()) != NOWHERE && text.below(real.dir()) != NOWHERE);

    let operator = play.ok("Query.Whoami", "operator", json!({})).await;
    offboard_after_a_payload(node, &tenant, operator["name"].as_str().unwrap()).await;
    until("the sweep", || OffboardedRecord::of(store.view().as_ref(), &tenant).unwrap().swept).await;
    let hold = play
        .ok("Control.PlaceHold", "operator", json!({"tenant": play.own(), "name": "late", "justification": "later"}))
        .await;
    anchored(node, hold["first_seq"].as_u64().unwrap()).await;
    let entries = (0..).map_while(|seq| store.entry(Seq(seq)).unwrap()).map(|leaf| Entry::parse(&leaf).unwrap());
    let opened = entries
        .flat_map(|entry| entry.payloads)
        .filter_map(|payload| store.payload(&tenant, &payload.commitment).ok()?);
    assert_eq!(
        opened.map(|payload| String::from_utf8_lossy(&payload.bytes).into_owned()).collect::<Vec<_>>(),
        ["left", "later"]
    );

    until("the purge", || !node.erasure().is_pending(store.erased_index(), true)).await;
    assert_eq!((key.below(real.dir()), text.below(real.dir())), (NOWHERE, NOWHERE));
    hosted.stop().await;
}
