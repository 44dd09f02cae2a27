//! Copies the buyer's contact to the new order of an exchange between events that was redone after a loss of data.
//! The events cannot do so themselves, because the messages between them carry no personal data.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use onsale_actors::sales::sweep::{Scope, Sweep};
use onsale_core::ids::{ChannelId, IdempotencyKey, OrderId, PartnerId, SaleId};
use onsale_domain::Sale;
use onsale_domain::command::Service;
use onsale_domain::protocol::orphans::Link;
use onsale_engine::archive::ArchiveSummary;
use onsale_engine::privacy_search::Search;
use tokio::time::{Instant, sleep, timeout};

use crate::BoxOfficeAdmin;

const INTERVAL: Duration = Duration::from_secs(5);

impl BoxOfficeAdmin {
    /// Visits the events that this node leads, until the node stops.
    pub fn run_redone_exchanges(self: Arc<Self>) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            let mut sweep = Sweep::<()>::default();
            loop {
                sleep(INTERVAL).await;
                let scope = Scope::led(&self.node.parts.cluster);
                for (sale, ()) in sweep.next_round(&self.node.router().sales, scope) {
                    // An event with a discrepancy is never archived.
                    let read = sale.read_or_cached(
                        |sale: &Sale, _| sale.exchanges_without_contact(),
                        |_: &ArchiveSummary| Some(Vec::new()),
                    );
                    let orders = timeout(INTERVAL, read).await.ok().and_then(Result::ok);
                    sweep.put(&sale, (), orders.as_ref().is_some_and(Vec::is_empty));
                    for (order, partner, old) in orders.into_iter().flatten() {
                        // A failure is retried in the next round.
                        self.copy_contact(old, sale.id(), order, partner).await;
                    }
                }
            }
        })
    }

    async fn copy_contact(&self, (from, old): Link, to: SaleId, order: OrderId, partner: PartnerId) -> Option<()> {
        let search = Search::new(self.node.router().clone(), |_| true, None, Instant::now() + INTERVAL);
        let (entry, _) = search.part(from, old).await.ok()??.contact?;
        let contact = self.reseal(&entry.envelope, from, to, partner);
        let describe = Service::DescribeOrder { order, contact: Some(contact.ok()?), referral: String::new() };
        // The key has the layout of a UUIDv7: the time, the version, the variant, and 62 bits of the order's ID.
        let key = u128::from(self.node.confirmed_ms()) << 80 | 7 << 76 | 2 << 62 | (order.0 % (1 << 62));
        self.node.command_as((partner, ChannelId(0)), to, IdempotencyKey(key), describe.into()).await.ok().map(drop)
    }
}
