//! The ticker: on the leader, has what has ended recorded. The kernel never trusts it to be in time: it compares times itself.

use std::sync::Arc;
use std::time::Duration;

use assent_kernel::command::{Caller, Command, CommandBody, RequestId, Role};
use assent_kernel::decide::decide;
use assent_kernel::machine::CommandAnswer;
use assent_ledger::ids::TenantId;
use futures::future::try_join_all;

use crate::node::Node;
use crate::support::random;

/// How often the leader looks whether something has ended.
const LOOK_EVERY: Duration = Duration::from_secs(1);

/// Under load more tokens are given out in the time of one commit than one tick can end, and the state would grow without bound.
const TICKS_AT_ONCE_MAX: usize = 4;

/// Runs until the node stops.
pub async fn run(node: Arc<Node>) {
    let mut at_once = 1;
    loop {
        if node.may_write() && ticks(&node, at_once).await {
            at_once = TICKS_AT_ONCE_MAX.min(2 * at_once);
            continue;
        }
        at_once = 1;
        tokio::select! {
            () = tokio::time::sleep(LOOK_EVERY) => {}
            () = node.stopped() => return,
        }
    }
}

/// Proposes a tick if it would record something now; says whether it did, for there may be more.
///
/// A crash after it was proposed leaves a tick that is committed or not: the next leader walks on from where the record says.
pub async fn tick(node: &Node) -> bool {
    ticks(node, 1).await
}

/// The same with several in a row; says whether the last one still found something.
async fn ticks(node: &Node, count: usize) -> bool {
    // Several follow on a tick that found something, and one in vain records nothing.
    let due = count > 1 || {
        let view = node.store().view();
        view.ledger().is_some() && decide(view.as_ref(), &command(node)).is_ok()
    };
    if !due {
        return false;
    }
    match try_join_all((0..count).map(|_| node.batcher().submit(command(node)))).await {
        Ok(settled) => !settled.iter().any(|settled| matches!(settled.answer, CommandAnswer::Refused(_))),
        Err(error) => {
            tracing::info!(%error, "recording of expirations is postponed");
            false
        }
    }
}

fn command(node: &Node) -> Command {
    node_command(node, CommandBody::Tick)
}

/// A new command with this node as its caller.
pub(crate) fn node_command(node: &Node, body: CommandBody) -> Command {
    let stamp = node.stamp();
    let caller = Caller {
        tenant: TenantId::system(),
        subject: None,
        attested: true,
        role: Role::Node,
        credential: format!("node/{}", node.id()),
    };
    let request_id = RequestId::new(stamp.time.0 / 1000, random::bytes());
    Command { request_id, stamp, caller, body }
}
