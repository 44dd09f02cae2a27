//! Reads every order that may exist, and all seat maps, at the end of a run. The reads rotate through the nodes.

use std::collections::BTreeSet;
use std::time::Duration;

use onsale_tools::audit::OrderView;
use tokio::time::sleep;
use tonic::Status;

use super::Shop;
use super::history::Intent;
use crate::sim::simulator::SHOP;

const ATTEMPTS: usize = 40;
const PAUSE: Duration = Duration::from_millis(250);

impl Shop {
    /// Stores the final orders and seats in the history. Fails if any cannot be read.
    pub async fn audit(&self) -> Result<(), String> {
        let orders: BTreeSet<(u64, u128)> = {
            let history = self.history();
            let records = history.records.iter();
            let confirmed = records.filter_map(|call| match call.intent {
                Intent::Confirm { order } => Some((call.sale, order)),
                _ => None,
            });
            confirmed.chain(history.payments.keys().copied()).collect()
        };
        for (number, (sale, order)) in orders.into_iter().enumerate() {
            let view = self.find_order(number, sale, order).await?;
            self.history().orders.insert((sale, order), view);
        }
        for sale in self.inner.plan.shop_ids() {
            let mut read = Err(Status::unavailable("not tried"));
            for attempt in 0..ATTEMPTS {
                read = self.read_seats(self.nth_node(attempt), sale).await;
                if read.is_ok() {
                    break;
                }
                sleep(PAUSE).await;
            }
            let view = read.map_err(|status| format!("seats of sale {sale}: {status}"))?;
            self.history().seats.insert(sale, view);
        }
        Ok(())
    }

    async fn find_order(&self, node_offset: usize, sale: u64, order: u128) -> Result<Option<OrderView>, String> {
        let mut last_error = String::new();
        for attempt in 0..ATTEMPTS {
            let node = self.nth_node(node_offset + attempt);
            match self.read_order(node, sale, order).await {
                Ok(view) => return Ok(view),
                Err(status) => last_error = format!("n{node}: {status}"),
            }
            self.inner.trace.event(SHOP, "audit", format_args!("{order:x} {last_error}"));
            sleep(PAUSE).await;
        }
        Err(format!("order {order:x} of sale {sale}: {last_error}"))
    }

    fn nth_node(&self, number: usize) -> onsale_map::NodeId {
        let nodes = self.nodes();
        nodes[number % nodes.len()]
    }
}
