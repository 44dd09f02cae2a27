//! Sends the emails that an event skipped for lack of a mail server, once it has one.
//!
//! Skipped messages stay in the outbox, so an event without a server has no work pending. Its position is rewound
//! before it passes to the server.

use std::sync::Arc;
use std::time::Duration;

use onsale_actors::SaleHandle;
use onsale_actors::outbox_worker::propose_with_key;
use onsale_domain::Sale;
use onsale_domain::command::Service;
use onsale_engine::archive::ArchiveSummary;
use onsale_post::PayloadKind;
use tokio::time::{sleep, timeout};

use super::session::new_key;
use super::{CHANNELS, NO_SERVER};
use crate::Admin;

/// Once an event has begun, or if it has no date, an older message is probably about a visit that is over.
const AGE_MAX_MS: u64 = 30 * 86_400_000;
const INTERVAL: Duration = Duration::from_secs(2);
const TIMEOUT: Duration = Duration::from_secs(5);
/// Without a change of the servers, events are examined once in this many rounds, because their leader may be new.
const FULL_ROUND: u64 = 15;

/// Finds the backlogs of the events that this node leads. An event with a new message does not depend on this.
pub(crate) async fn run(admin: Arc<Admin>) {
    let mut owners = Vec::new();
    for round in 0..u64::MAX {
        sleep(INTERVAL).await;
        let map = admin.map();
        if map.mail_servers.keys().eq(&owners) && !round.is_multiple_of(FULL_ROUND) {
            continue;
        }
        owners = Vec::from_iter(map.mail_servers.keys().cloned());
        for sale in admin.router().sales.in_memory() {
            let id = sale.id().0;
            if let Some(event) = map.sales.get(&id)
                && admin.dispatcher().default_email(&event.organiser, NO_SERVER) != NO_SERVER
                && let Ok(replica) = admin.leading_replica(id)
            {
                // A failure is repeated in the next full round.
                _ = timeout(TIMEOUT, rewind(&replica)).await;
                _ = timeout(TIMEOUT, add_buyer_email(&admin, &event.organiser, &replica)).await;
            }
        }
    }
}

/// Makes an event's skipped emails pending again. Returns `None` if that may have failed.
pub(crate) async fn rewind(sale: &SaleHandle) -> Option<()> {
    let skipped = |sale: &Sale, now_ms| Some((first_skipped(sale, sale.position(NO_SERVER)?.next, now_ms)?, now_ms));
    let read = sale.read_or_cached(skipped, |_: &ArchiveSummary| Some(None));
    let Some((next, now_ms)) = read.await.ok()? else {
        return Some(());
    };
    let command = Service::RewindPost { destination: NO_SERVER.into(), next };
    propose_with_key(sale, new_key(now_ms).ok()?, command.into()).await.then_some(())
}

/// Adds the default server to a policy that has been waiting for one.
async fn add_buyer_email(admin: &Admin, organiser: &str, sale: &SaleHandle) -> Option<()> {
    let read = |sale: &Sale, now_ms| {
        let end = sale.options().awaits_mail_server.then(|| sale.outbox_len())?;
        Some((Arc::clone(sale.policy()), first_skipped(sale, end, now_ms).unwrap_or(end), now_ms))
    };
    let (policy, next, now_ms) = sale.read_or_cached(read, |_: &ArchiveSummary| Some(None)).await.ok()??;
    // A partner's own server may already be listed.
    let email = admin.policy_defaults(organiser).email.filter(|it| it.is_missing_from(&policy))?;
    let command = Service::AddBuyerEmail { destination: email.destination, next };
    propose_with_key(sale, new_key(now_ms).ok()?, command.into()).await.then_some(())
}

/// Returns the outbox index from which messages are worth sending, if any before `end` was skipped.
fn first_skipped(sale: &Sale, end: u32, now_ms: u64) -> Option<u32> {
    if sale.event_ends_ms().is_some_and(|ends_ms| ends_ms <= now_ms) {
        return None;
    }
    let (_, email, _) = CHANNELS.into_iter().find(|it| it.0 == PayloadKind::Email)?;
    let is_ahead = sale.event_starts_ms().is_some_and(|starts_ms| starts_ms > now_ms);
    // An earlier policy may have named a destination that sent emails.
    let is_skipped = |index: &u32| {
        let entry = sale.outbox_entry(*index);
        entry.is_some_and(|it| it.delivered & email == 0 && (is_ahead || now_ms.saturating_sub(it.at_ms) < AGE_MAX_MS))
    };
    (0..end).rev().take_while(is_skipped).last()
}
