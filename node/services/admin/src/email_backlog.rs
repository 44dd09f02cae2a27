//! Sends the emails that an event skipped for lack of a mail server, once it has one.
//!
//! Skipped messages stay in the event's outbox, so rewinding the delivery position is enough to send them.

use std::sync::Arc;
use std::time::Duration;

use onsale_actors::SaleHandle;
use onsale_actors::outbox_worker::propose_with_key;
use onsale_delivery::dispatcher::NO_SERVER;
use onsale_delivery::dispatcher::backlog::{first_skipped, rewind};
use onsale_delivery::dispatcher::session::new_key;
use onsale_domain::Sale;
use onsale_domain::command::Service;
use onsale_engine::archive::ArchiveSummary;
use tokio::time::{sleep, timeout};

use crate::LocalNode;

const INTERVAL: Duration = Duration::from_secs(2);
const TIMEOUT: Duration = Duration::from_secs(5);
/// Events are also scanned periodically while the mail servers stay the same, because this node may become leader.
const ROUNDS_PER_SCAN: u64 = 15;

/// Finds the backlogs of the events that this node leads. An event with a new message does not depend on this.
pub async fn run(node: Arc<LocalNode>) {
    let mut server_owners = Vec::new();
    for round in 0..u64::MAX {
        sleep(INTERVAL).await;
        let map = node.map();
        if map.mail_servers.keys().eq(&server_owners) && !round.is_multiple_of(ROUNDS_PER_SCAN) {
            continue;
        }
        server_owners = Vec::from_iter(map.mail_servers.keys().cloned());
        for sale in node.router().sales.in_memory() {
            let id = sale.id();
            if let Some(event) = map.sales.get(&id.0)
                && node.dispatcher().default_email(&event.organiser, NO_SERVER) != NO_SERVER
                && let Ok(replica) = node.leading_replica(id)
            {
                // The next scan retries a failure.
                _ = timeout(TIMEOUT, rewind(&replica)).await;
                _ = timeout(TIMEOUT, add_buyer_email(&node, &event.organiser, &replica)).await;
            }
        }
    }
}

/// Adds the default server to a policy that has been waiting for one.
async fn add_buyer_email(node: &LocalNode, organiser: &str, sale: &SaleHandle) -> Option<()> {
    let read = |sale: &Sale, now_ms| {
        let end = sale.options().awaits_mail_server.then(|| sale.outbox_len())?;
        let first_unsent = first_skipped(sale, end, now_ms).unwrap_or(end);
        Some((Arc::clone(sale.policy()), first_unsent, now_ms))
    };
    let (policy, next, now_ms) = sale.read_or_cached(read, |_: &ArchiveSummary| Some(None)).await.ok()??;
    // A partner's own server may already be listed.
    let email = node.policy_defaults(organiser).email.filter(|it| it.is_missing_from(&policy))?;
    let command = Service::AddBuyerEmail { destination: email.destination, next };
    propose_with_key(sale, new_key(now_ms).ok()?, command.into()).await.then_some(())
}
