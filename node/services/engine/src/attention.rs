//! Counts what an operator should look at in one event.

use domain::Sale;
use domain::rejection::Phase;
use onsale_auth::role::Right;
use onsale_auth::role::Right::{ReadEvents, ReadMoney, ReadOrders};

/// Each kind of matter with the right that its reader needs, the most urgent first.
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

/// The matters of a sale, in the sequence of `KINDS`.
pub type Counts = [u64; KINDS.len()];

/// Counts the matters of a sale that is not frozen.
pub fn counts(sale: &Sale, now_ms: u64) -> Counts {
    let (payments, office) = (sale.payment_counts(), sale.office_counts(now_ms));
    let shut = sale
        .room()
        .filter(|room| room.is_paused() && sale.phase_at(now_ms) != Phase::Closed);
    [
        0,
        payments.unmatched.into(),
        payments.owing.into(),
        sale.debts().count() as u64,
        office.set_aside.into(),
        office.overdue_leases.into(),
        office.unusual.into(),
        shut.map_or(0, |room| room.census().waiting),
        (sale.phase_at(now_ms) == Phase::Paused).into(),
    ]
}
