//! What the bank book needs to know about an event's transfers.

use onsale_core::ids::OrderId;
use onsale_core::rejection::Rejection;
use onsale_core::stored;

use crate::event::queries::EventQuery;
use crate::payments::slow::transfer::Transfer;
use crate::sale::Sale;

/// Returns whether the event is in test mode, and some of its transfers.
pub enum GetTransfers {
    /// In the order of their IDs.
    Page {
        after: Option<OrderId>,
        limit: u32,
    },
    Of {
        orders: Vec<OrderId>,
    },
}

stored!(GetTransfers: 1 Page { after limit }, 2 Of { orders });

impl EventQuery for GetTransfers {
    const NUMBER: u32 = 166;
    type Output = (bool, Vec<(OrderId, Transfer)>);

    fn run(&self, sale: &Sale, _: u64) -> Result<Self::Output, Rejection> {
        let orders = match self {
            GetTransfers::Page { after, limit } => {
                let all = sale.bank_transfers().map(|it| it.order);
                let mut orders = Vec::from_iter(all.filter(|it| Some(*it) > *after));
                orders.sort_unstable();
                orders.truncate(*limit as usize);
                orders
            }
            GetTransfers::Of { orders } => orders.clone(),
        };
        let transfers = orders.into_iter().filter_map(|it| Some((it, Transfer::of(sale.payment(it)?)?)));
        Ok((sale.rules().test_mode, transfers.collect()))
    }
}
