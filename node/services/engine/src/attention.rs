//! Counts the items in one event that need an operator's attention.

use onsale_auth::role::Right;
use onsale_auth::role::Right::{ReadEvents, ReadMoney, ReadOrders};
use onsale_core::rejection::Phase;
use onsale_domain::Sale;

/// Each kind of item with the permission needed to see it, most urgent first.
pub const KINDS: [(&str, Right); 9] = [
    ("frozen", ReadEvents),
    ("unmatched_money", ReadMoney),
    ("refunds_owed", ReadMoney),
    ("unpaid_debts", ReadMoney),
    // Notifications that could not be delivered.
    ("post_set_aside", ReadEvents),
    // Seats that were assigned to an offline box office and are overdue.
    ("overdue_leases", ReadOrders),
    ("unusual_orders", ReadOrders),
    // Visitors who wait in a paused waiting room.
    ("room_shut", ReadEvents),
    ("paused", ReadEvents),
];

/// The number of items of each kind, in the order of `KINDS`.
pub type Counts = [u64; KINDS.len()];

/// Counts the items of a sale that is not frozen.
pub fn counts(sale: &Sale, now_ms: u64) -> Counts {
    let (payments, after_sale) = (sale.payment_counts(), sale.after_sale_counts(now_ms));
    let paused_room = sale.room().filter(|room| room.is_paused() && sale.phase_at(now_ms) != Phase::Closed);
    [
        0,
        payments.unmatched.into(),
        payments.owing.into(),
        sale.debts().count() as u64,
        after_sale.set_aside.into(),
        after_sale.overdue_leases.into(),
        after_sale.unusual.into(),
        paused_room.map_or(0, |room| room.visitor_counts().waiting),
        (sale.phase_at(now_ms) == Phase::Paused).into(),
    ]
}
