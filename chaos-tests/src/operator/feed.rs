//! Follows the partner's feed from one stored position through all routines.

use std::collections::BTreeSet;

use anyhow::{Context as _, Result, ensure};
use bytes::Bytes;
use onsale_proto::channel::v1::FeedEntryKind;

use super::purchase::Purchase;
use super::retry_until;
use super::shop::Shop;

#[derive(Default)]
pub(crate) struct Feed {
    position: String,
    /// The event and ID of every order that was announced.
    orders: BTreeSet<(u64, Bytes)>,
}

impl Feed {
    /// Reads until the feed first claims to have caught up. It must then have announced every certain order.
    pub fn check(&mut self, shop: &Shop, purchases: &[&Purchase]) -> Result<()> {
        retry_until("the feed catches up", || {
            let page = shop.read_feed(&self.position)?;
            self.position = page.position;
            for entry in page.entries {
                if entry.kind() == FeedEntryKind::OrderPlaced {
                    let order = entry.order.context("an entry lacks its order")?;
                    self.orders.insert((entry.event_id, order.order_id));
                }
            }
            Ok(page.caught_up.then_some(()).context("it has more pages"))
        })?;
        for purchase in purchases.iter().filter(|it| it.order.is_certain()) {
            for &event in &purchase.events {
                ensure!(
                    self.orders.contains(&(event, purchase.id_bytes())),
                    "the feed lacks an order in event {event}: {purchase:?}"
                );
            }
        }
        Ok(())
    }
}
