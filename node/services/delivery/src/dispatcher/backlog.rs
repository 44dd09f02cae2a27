//! Makes the emails that an event skipped for lack of a mail server pending again.
//!
//! Skipped messages stay in the outbox, so an event without a server has no work pending. Its position is rewound
//! before it passes to the server.

use onsale_actors::SaleHandle;
use onsale_actors::outbox_worker::propose_with_key;
use onsale_domain::Sale;
use onsale_domain::command::Service;
use onsale_engine::archive::ArchiveSummary;
use onsale_post::PayloadKind;

use super::session::new_key;
use super::{CHANNELS, NO_SERVER};

/// Once an event has begun, or if it has no date, an older message is probably about a visit that is over.
const AGE_MAX_MS: u64 = 30 * 86_400_000;

/// Returns `None` if the rewind may have failed.
pub async fn rewind(sale: &SaleHandle) -> Option<()> {
    let skipped = |sale: &Sale, now_ms| Some((first_skipped(sale, sale.position(NO_SERVER)?.next, now_ms)?, now_ms));
    let read = sale.read_or_cached(skipped, |_: &ArchiveSummary| Some(None));
    let Some((next, now_ms)) = read.await.ok()? else {
        return Some(());
    };
    let command = Service::RewindPost { destination: NO_SERVER.into(), next };
    propose_with_key(sale, new_key(now_ms).ok()?, command.into()).await.then_some(())
}

/// Returns the outbox index from which messages are worth sending, if any before `end` was skipped.
pub fn first_skipped(sale: &Sale, end: u32, now_ms: u64) -> Option<u32> {
    if sale.event_ends_ms().is_some_and(|ends_ms| ends_ms <= now_ms) {
        return None;
    }
    let (_, bit, _) = CHANNELS.into_iter().find(|(kind, ..)| *kind == PayloadKind::Email)?;
    let is_ahead = sale.event_starts_ms().is_some_and(|starts_ms| starts_ms > now_ms);
    // An earlier policy may have named a destination that sent emails.
    let is_skipped = |index: &u32| {
        let entry = sale.outbox_entry(*index);
        entry.is_some_and(|it| it.delivered & bit == 0 && (is_ahead || now_ms.saturating_sub(it.at_ms) < AGE_MAX_MS))
    };
    (0..end).rev().take_while(is_skipped).last()
}
