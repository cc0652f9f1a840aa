//! When a follower hears of commits. openraft tells it of each at once, so that it applies just while the leader answers or waits for its
//! next acknowledgement, and one entry at a time. Here it hears of them later and together. Raft allows that: a follower's vote depends on
//! its log alone.

use std::time::{Duration, Instant};

use futures::{Stream, StreamExt, stream};

use crate::store::replication::types::LogId;

/// A follower hears of the last commit this much later. A client that asks again at once is back before that, on a slow machine too.
const NOTICE_WAITS: Duration = Duration::from_millis(10);
/// While entries keep coming, it hears of commits this often. The entry that brings the news is acknowledged later, so few should.
const TOLD_EVERY: Duration = Duration::from_millis(50);

/// The commit that a follower was last told of, and when.
#[derive(Default)]
pub struct Told(Option<(Option<LogId>, Instant)>);

impl Told {
    /// The commit to name in a message whose last entry is `last`. Only one with an uncommitted entry may name an older commit: openraft
    /// sends another message when that entry is committed.
    pub fn commit(&mut self, commit: Option<LogId>, last: Option<LogId>, now: Instant) -> Option<LogId> {
        match self.0 {
            Some((told, at)) if last > commit && now < at + TOLD_EVERY => told,
            _ => self.0.insert((commit, now)).0,
        }
    }
}

/// The same messages in the same order. A notice, which has no entries, waits a moment and is left out if a message follows: openraft takes an
/// answer for that of all messages before it.
pub fn together<T>(messages: impl Stream<Item = T> + Unpin, is_notice: fn(&T) -> bool) -> impl Stream<Item = T> {
    stream::unfold(messages.fuse(), move |mut messages| async move {
        let mut message = messages.next().await?;
        if is_notice(&message)
            && let Ok(Some(next)) = tokio::time::timeout(NOTICE_WAITS, messages.next()).await
        {
            message = next;
        }
        Some((message, messages))
    })
}

#[cfg(test)]
mod tests {
    use futures::FutureExt;

    use openraft::testing::log_id;

    use super::*;
    use crate::store::replication::types::TypeConfig;

    #[test]
    fn a_commit_is_kept_back_only_briefly_and_while_another_message_must_follow() {
        let (mut told, begun) = (Told::default(), Instant::now());
        let id = |index| log_id::<TypeConfig>(1, 1, index);
        let mut named = |commit, last: Option<u64>, after| {
            told.commit(Some(id(commit)), last.map(id), begun + after).unwrap().index
        };
        let soon = TOLD_EVERY / 2;
        assert_eq!([named(1, Some(2), Duration::ZERO), named(2, Some(3), soon)], [1, 1]);
        assert_eq!([named(3, Some(4), TOLD_EVERY), named(4, Some(5), TOLD_EVERY + soon)], [3, 3]);
        assert_eq!(named(5, None, TOLD_EVERY + soon), 5, "a notice");
        assert_eq!(named(6, Some(6), TOLD_EVERY + soon), 6, "an entry that the others have committed already");
    }

    #[tokio::test(start_paused = true)]
    async fn a_notice_waits_for_the_next_message_but_not_for_ever() {
        let (sender, messages) = futures::channel::mpsc::unbounded();
        let mut sent = Box::pin(together(messages, |message| *message == "notice"));
        let mut after = |message| {
            sender.unbounded_send(message).unwrap();
            std::iter::from_fn(|| sent.next().now_or_never()?).collect::<Vec<_>>()
        };
        assert_eq!(after("entries"), ["entries"]);
        assert!(after("notice").is_empty());
        assert_eq!(after("entries"), ["entries"]);
        assert!(after("notice").is_empty());
        assert_eq!(sent.next().await, Some("notice"));
    }
}
