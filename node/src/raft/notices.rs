//! openraft tells followers of each commit at once, in a message without entries. That wakes them to apply just while the leader answers,
//! and once more for the next entry. Here such a notice waits a moment, and is left out if a message follows: that tells of the commit too, and
//! openraft takes an answer for that of all messages before it.

use std::time::Duration;

use futures::{Stream, StreamExt, stream};

/// A follower applies at most this much later, and a tick of the timer.
const NOTICE_WAITS: Duration = Duration::from_millis(1);

/// The same messages in the same order, without the notices that the next message repeats.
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

    use super::*;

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
