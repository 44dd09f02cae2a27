//! The provider's books against the orders on a node's disk. Neither is asked through the program that sells.

use std::collections::{BTreeMap, BTreeSet};

use super::audit::{Held, Replica};
use crate::local::provider::Row;

/// What the two say of one another. The last two must be 0.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Takings {
    pub tickets_issued: u64,
    /// Payments that came when their hold had ended: those that got their places all the same, and those that went back.
    pub late_payments: u64,
    pub auto_refunds: u64,
    /// Money that was kept, and no order for it.
    pub paid_without_ticket: u64,
    /// Orders that nobody has paid the price of.
    pub ticket_without_payment: u64,
}

/// Compares; `hold_ttl_ms` is how long seats were kept for who pays.
pub fn compare(replica: &Replica, statement: &[Row], hold_ttl_ms: u64) -> Takings {
    let back: BTreeSet<&str> = (statement.iter())
        .filter(|row| row.is_refund)
        .filter_map(|row| row.reference.split_once('/'))
        .map(|(charge, _)| charge)
        .collect();
    let kept = statement
        .iter()
        .filter(|row| !row.is_refund && !back.contains(row.reference.as_str()));
    let mut kept: BTreeMap<&str, &Row> = kept.map(|row| (row.reference.as_str(), row)).collect();
    let mut takings = Takings {
        auto_refunds: back.len() as u64,
        late_payments: back.len() as u64,
        ..Takings::default()
    };
    for order in replica.orders.iter().filter(|order| !order.cancelled) {
        takings.tickets_issued += order
            .seats
            .iter()
            .map(|run| u64::from(run.count))
            .sum::<u64>();
        takings.late_payments += u64::from(was_late(order, hold_ttl_ms));
        let money = kept.remove(order.payment.as_str());
        let id = uuid::Uuid::from_bytes(order.order).simple().to_string();
        let pays =
            money.is_some_and(|row| Some(row.amount) == order.total && row.payment.ends_with(&id));
        takings.ticket_without_payment += u64::from(!pays);
    }
    takings.paid_without_ticket = kept.len() as u64;
    takings
}

/// A hold's id is made when it is asked for, and says so.
fn was_late(order: &Held, hold_ttl_ms: u64) -> bool {
    let asked = order.hold.first_chunk::<6>().copied().unwrap_or_default();
    let asked_ms = asked.iter().fold(0, |ms, byte| ms << 8 | u64::from(*byte));
    order.placed_at_ms > asked_ms + hold_ttl_ms
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::load::Run;

    fn row(reference: &str, amount: i64) -> Row {
        Row {
            payment: "7-00000000000000000000000000000001".into(),
            is_refund: amount < 0,
            reference: reference.into(),
            amount,
        }
    }

    fn replica(payment: &str, total: i64) -> Replica {
        let mut order = [0; 16];
        order[15] = 1;
        let runs = vec![Run {
            section: 0,
            count: 2,
            first: 0,
        }];
        Replica {
            orders: vec![Held {
                order,
                seats: runs,
                payment: payment.into(),
                total: Some(total),
                ..Held::default()
            }],
            ..Replica::default()
        }
    }

    #[test]
    fn each_side_is_held_against_the_other() {
        let statement = [row("ch_1", 500), row("ch_2", 500), row("ch_2/0", -500)];
        let right = compare(&replica("ch_1", 500), &statement, 8_000);
        let expected = Takings {
            tickets_issued: 2,
            late_payments: 1,
            auto_refunds: 1,
            ..Takings::default()
        };
        assert_eq!(right, expected);
        // Money without an order, an order without money, and one that was paid too little.
        let unpaid = compare(&replica("free", 500), &statement, 8_000);
        assert_eq!(
            (unpaid.paid_without_ticket, unpaid.ticket_without_payment),
            (1, 1)
        );
        let short = compare(&replica("ch_1", 501), &statement, 8_000);
        assert_eq!(
            (short.paid_without_ticket, short.ticket_without_payment),
            (0, 1)
        );
    }
}
