//! Tests the mailbox's capacity, ordering and wake-ups. *Notes* bypass the capacity. *Deferred* messages do not wake a
//! recently woken actor until a flush, or until their total weight reaches a limit.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt as _;
use tokio::time::timeout;

use super::*;

/// Takes the queued messages and notes.
fn drain<N>(mailbox: &Mailbox<u32, N>) -> (Vec<u32>, Vec<N>) {
    let mut inbox = Inbox::default();
    mailbox.take(&mut inbox);
    (inbox.messages.into(), inbox.notes.into())
}

#[test]
fn full_queue_returns_the_message() {
    let mailbox = Mailbox::<u32, ()>::new(2);
    assert!(mailbox.try_send(1).is_ok());
    assert!(mailbox.try_send(2).is_ok());
    assert!(matches!(mailbox.try_send(3), Err(TrySendError::Full(3))));
    assert_eq!(drain(&mailbox).0, [1, 2]);
    assert!(mailbox.try_send(3).is_ok(), "there is room again");
}

#[test]
fn blocked_sender_preserves_order() {
    let mailbox = Mailbox::<u32, ()>::new(1);
    assert!(mailbox.try_send(1).is_ok());
    let mut waiting = Box::pin(mailbox.send(2));
    assert!(waiting.as_mut().now_or_never().is_none());
    assert_eq!(drain(&mailbox).0, [1]);
    assert!(matches!(waiting.now_or_never(), Some(Ok(()))));
    assert!(matches!(mailbox.try_send(3), Err(TrySendError::Full(3))));
    assert_eq!(drain(&mailbox).0, [2]);
}

#[tokio::test]
async fn actor_wakes_once_for_all_queued_messages() {
    let mailbox = Mailbox::<u32, &str>::new(8);
    assert!(mailbox.wait().now_or_never().is_none(), "nothing was sent");
    assert!(mailbox.try_send(1).is_ok());
    mailbox.note("a tick");
    assert!(mailbox.send(2).await.is_ok());
    assert!(mailbox.wait().await);
    assert_eq!(drain(&mailbox), (vec![1, 2], vec!["a tick"]));
    assert!(mailbox.wait().now_or_never().is_none(), "already woken");
    assert_eq!(drain(&mailbox), (vec![], vec![]));
}

/// Sends a deferred message, and returns whether it woke the actor.
fn defer_wakes(mailbox: &Mailbox<u32, ()>, message: u32, weight: usize) -> bool {
    let queued = mailbox.send_deferred(message, weight).now_or_never();
    assert!(matches!(queued, Some(Ok(()))), "there is room");
    is_woken(mailbox)
}

fn is_woken(mailbox: &Mailbox<u32, ()>) -> bool {
    mailbox.wait().now_or_never().is_some()
}

#[test]
fn deferred_messages_wake_once_and_then_wait_for_a_flush() {
    let mailbox = Mailbox::new(512);
    assert!(defer_wakes(&mailbox, 1, 1), "first after an idle period");
    assert_eq!(drain(&mailbox).0, [1]);
    assert!(!defer_wakes(&mailbox, 2, 1));
    assert!(!defer_wakes(&mailbox, 3, 1));
    mailbox.flush();
    assert!(is_woken(&mailbox));
    assert_eq!(drain(&mailbox).0, [2, 3]);
    assert!(!defer_wakes(&mailbox, 4, 1), "not idle since the flush");
    mailbox.flush();
    assert!(is_woken(&mailbox));
    assert_eq!(drain(&mailbox).0, [4]);
    mailbox.flush();
    assert!(!is_woken(&mailbox), "nothing was deferred");
    assert!(defer_wakes(&mailbox, 5, 1), "first after an idle period");
}

#[test]
fn deferred_messages_wake_at_the_weight_limit() {
    let mailbox = Mailbox::new(512);
    assert!(defer_wakes(&mailbox, 1, 1));
    assert!(!defer_wakes(&mailbox, 2, DEFERRED_MAX - 1));
    assert!(defer_wakes(&mailbox, 3, 1));
    assert!(!defer_wakes(&mailbox, 4, DEFERRED_MAX - 1), "weight reset");
    assert!(defer_wakes(&mailbox, 5, DEFERRED_MAX));
    assert_eq!(drain(&mailbox).0, [1, 2, 3, 4, 5]);
}

#[test]
fn urgent_message_flushes_deferred_ones() {
    let mailbox = Mailbox::new(512);
    assert!(defer_wakes(&mailbox, 1, 1));
    assert_eq!(drain(&mailbox).0, [1]);
    assert!(!defer_wakes(&mailbox, 2, 1));
    assert!(mailbox.try_send(3).is_ok());
    assert!(is_woken(&mailbox));
    assert_eq!(drain(&mailbox).0, [2, 3]);
}

#[test]
fn closed_mailbox_returns_the_message() {
    let mailbox = Mailbox::<u32, ()>::new(1);
    assert!(mailbox.try_send(1).is_ok());
    let mut waiting = Box::pin(mailbox.send(2));
    assert!(waiting.as_mut().now_or_never().is_none());
    assert_eq!(mailbox.close().messages, [1]);
    assert!(matches!(waiting.now_or_never(), Some(Err(SendError(2)))));
    assert!(matches!(mailbox.try_send(3), Err(TrySendError::Closed(3))));
    mailbox.note(());
    assert_eq!(drain(&mailbox), (vec![], vec![]));
}

#[tokio::test]
async fn stop_wakes_the_actor() {
    let mailbox = Arc::new(Mailbox::<u32, ()>::new(1));
    let waiting = tokio::spawn({
        let mailbox = Arc::clone(&mailbox);
        async move { mailbox.wait().await }
    });
    tokio::task::yield_now().await;
    mailbox.stop();
    assert!(!waiting.await.expect("no panic"));
}

/// Uses real threads to race messages against the actor going to sleep.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_wake_up_is_lost() {
    const MESSAGES: u32 = 50_000;
    let mailbox = Arc::new(Mailbox::<u32, ()>::new(4));
    let sending = tokio::spawn({
        let mailbox = Arc::clone(&mailbox);
        async move {
            for message in 0..MESSAGES {
                assert!(mailbox.send(message).await.is_ok());
            }
        }
    });
    let mut expected = 0;
    let mut inbox = Inbox::default();
    while expected < MESSAGES {
        let woken = timeout(Duration::from_secs(10), mailbox.wait()).await;
        assert!(woken.expect("a wake-up was lost"));
        mailbox.take(&mut inbox);
        for message in inbox.messages.drain(..) {
            assert_eq!(message, expected);
            expected += 1;
        }
    }
    sending.await.expect("no panic");
}
