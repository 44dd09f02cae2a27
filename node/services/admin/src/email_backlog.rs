//! Sends the emails that an event skipped for lack of a mail server, once it has one.
//!
//! Skipped messages stay in the event's outbox, so rewinding the delivery position is enough to send them.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use onsale_actors::SaleHandle;
use onsale_actors::outbox_worker::propose_with_key;
use onsale_core::ids::SaleId;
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
/// Every event is checked again this often, because its leadership may have left and returned between two rounds.
const ROUNDS_PER_SCAN: u64 = 15;

/// Remembers the events that need no check, because this node has led them since their last one.
#[derive(Default)]
struct Checked {
    previous_round: HashSet<SaleId>,
    this_round: HashSet<SaleId>,
}

impl Checked {
    /// Forgets the events that the last round did not mark.
    fn start_round(&mut self) {
        self.previous_round = std::mem::take(&mut self.this_round);
    }

    fn is_due(&self, event_id: SaleId) -> bool {
        !self.previous_round.contains(&event_id)
    }

    fn mark(&mut self, event_id: SaleId) {
        self.this_round.insert(event_id);
    }
}

/// Finds the backlogs of the events that this node leads. An event with a new message does not depend on this.
///
/// An event is checked in the first round in which this node leads it and has a server for it. A configured server
/// arrives with a restart, after which leadership keeps moving for a while.
pub async fn run(node: Arc<LocalNode>) {
    let (mut server_owners, mut checked) = (Vec::new(), Checked::default());
    for round in 0..u64::MAX {
        sleep(INTERVAL).await;
        let map = node.map();
        if !map.mail_servers.keys().eq(&server_owners) || round.is_multiple_of(ROUNDS_PER_SCAN) {
            server_owners = Vec::from_iter(map.mail_servers.keys().cloned());
            checked = Checked::default();
        }
        checked.start_round();
        for sale in node.router().sales.in_memory() {
            let id = sale.id();
            if let Some(event) = map.sales.get(&id.0)
                && let Ok(replica) = node.leading_replica(id)
                && node.dispatcher().default_email(&event.organiser, NO_SERVER) != NO_SERVER
                && (!checked.is_due(id) || check(&node, &event.organiser, &replica).await)
            {
                checked.mark(id);
            }
        }
    }
}

/// Makes an event's skipped emails pending. Returns `false` if the rewind may have failed.
async fn check(node: &LocalNode, organiser: &str, sale: &SaleHandle) -> bool {
    let rewound = timeout(TIMEOUT, rewind(sale)).await;
    // The next full scan retries a failure.
    _ = timeout(TIMEOUT, add_buyer_email(node, organiser, sale)).await;
    matches!(rewound, Ok(Some(())))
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn event_is_due_in_the_round_after_its_leadership_arrives_or_its_check_fails() {
        let (mut checked, kept, moved) = (Checked::default(), SaleId(1), SaleId(2));
        // Each round lists the events that are due, and those that this node leads without a failed check.
        for (due, marked) in [
            (vec![kept, moved], vec![kept]),
            (vec![moved], vec![kept, moved]),
            (vec![], vec![kept]),
            (vec![moved], vec![kept]),
        ] {
            checked.start_round();
            assert_eq!(Vec::from_iter([kept, moved].into_iter().filter(|id| checked.is_due(*id))), due);
            for id in marked {
                checked.mark(id);
            }
        }
    }
}
