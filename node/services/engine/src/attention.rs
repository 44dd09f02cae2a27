//! Counts the items in one event that need an operator's attention.

use domain::Sale;
use domain::rejection::Phase;
use onsale_auth::role::Right;
use onsale_auth::role::Right::{ReadEvents, ReadMoney, ReadOrders};

/// Each kind of item with the permission needed to see it, most urgent first.
pub const KINDS: [(&str, Right); 9] = [
    ("frozen", ReadEvents),
    ("unmatched_money", ReadMoney),
    ("refunds_owed", ReadMoney),
    ("unpaid_debts", ReadMoney),
    ("post_set_aside", ReadEvents),
    ("overdue_leases", ReadOrders),
    ("unusual_orders", ReadOrders),
    ("room_shut", ReadEvents),
    ("paused", ReadEvents),
];

/// The number of items of each kind, in the order of `KINDS`.
pub type Counts = [u64; KINDS.len()];

/// Counts the items of a sale that is not frozen.
pub fn counts(sale: &Sale, now_ms: u64) -> Counts {
    let (payments, after_sale) = (sale.payment_counts(), sale.after_sale_counts(now_ms));
    let paused_room = sale
        .room()
        .filter(|room| room.is_paused() && sale.phase_at(now_ms) != Phase::Closed);
    [
        0,
        payments.unmatched.into(),
        payments.owing.into(),
        sale.debts().count() as u64,
        after_sale.set_aside.into(),
        after_sale.overdue_leases.into(),
        after_sale.unusual.into(),
        paused_room.map_or(0, |room| room.census().waiting),
        (sale.phase_at(now_ms) == Phase::Paused).into(),
    ]
}
