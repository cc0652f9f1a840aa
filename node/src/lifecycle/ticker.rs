//! The ticker: on the leader, has what has ended recorded. The kernel never trusts it to be in time: it compares times itself.

use std::sync::Arc;
use std::time::Duration;

use assent_kernel::command::CommandBody;
use assent_kernel::decide::decide;
use assent_kernel::machine::CommandAnswer;
use futures::future::try_join_all;

use crate::consensus::leadership::Leadership;
use crate::consensus::proposer::Proposer;
use crate::store::Store;
use crate::support::shutdown::Shutdown;

/// How often the leader looks whether something has ended.
const LOOK_EVERY: Duration = Duration::from_secs(1);

/// Under load more tokens are given out in the time of one commit than one tick can end, and the state would grow without bound.
const TICKS_AT_ONCE_MAX: usize = 4;

/// The handles of the ticker.
pub(crate) struct Ticker {
    pub store: Arc<Store>,
    pub leadership: Arc<Leadership>,
    pub proposer: Proposer,
    pub shutdown: Shutdown,
}

/// Runs until the node stops.
pub(crate) async fn run(task: Ticker) {
    let mut at_once = 1;
    loop {
        if task.leadership.may_write() && ticks(&task, at_once).await {
            at_once = TICKS_AT_ONCE_MAX.min(2 * at_once);
            continue;
        }
        at_once = 1;
        if !task.shutdown.sleep(LOOK_EVERY).await {
            return;
        }
    }
}

/// Proposes a tick if it would record something now; says whether it did, for there may be more.
///
/// A crash after it was proposed leaves a tick that is committed or not: the next leader walks on from where the record says.
pub(crate) async fn tick(task: &Ticker) -> bool {
    ticks(task, 1).await
}

/// The same with several in a row; says whether the last one still found something.
async fn ticks(task: &Ticker, count: usize) -> bool {
    // Several follow on a tick that found something, and one in vain records nothing.
    let due = count > 1 || {
        let view = task.store.view();
        view.ledger().is_some() && decide(view.as_ref(), &task.proposer.command(CommandBody::Tick)).is_ok()
    };
    if !due {
        return false;
    }
    match try_join_all((0..count).map(|_| task.proposer.submit(CommandBody::Tick))).await {
        Ok(settled) => !settled.iter().any(|settled| matches!(settled.answer, CommandAnswer::Refused(_))),
        Err(error) => {
            tracing::info!(%error, "recording of expirations is postponed");
            false
        }
    }
}
