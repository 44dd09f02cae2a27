//! Compares the payment provider's statement with the orders in a replica's snapshot, bypassing the product's own
//! reports.

use std::collections::{BTreeMap, BTreeSet};

use crate::audit::{Replica, StoredOrder};
use crate::local::provider::Row;

/// The result of the comparison. The last two counts must be 0.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PaymentAudit {
    pub tickets_issued: u64,
    /// Payments that arrived after their hold had expired, whether they still got their seats or were refunded.
    pub late_payments: u64,
    pub auto_refunds: u64,
    /// Charges that were not refunded and have no order.
    pub paid_without_ticket: u64,
    /// Orders without a matching charge.
    pub ticket_without_payment: u64,
}

pub fn compare(replica: &Replica, statement: &[Row], hold_ttl_ms: u64) -> PaymentAudit {
    // A refund's reference is its charge's reference, a slash and a number.
    let refunded: BTreeSet<&str> = (statement.iter())
        .filter(|row| row.is_refund)
        .filter_map(|row| row.reference.split_once('/'))
        .map(|(charge, _)| charge)
        .collect();
    let charges = statement.iter().filter(|row| !row.is_refund && !refunded.contains(row.reference.as_str()));
    let mut charges: BTreeMap<&str, &Row> = charges.map(|row| (row.reference.as_str(), row)).collect();
    let mut audit = PaymentAudit {
        auto_refunds: refunded.len() as u64,
        // Every refund is taken to be for a late payment. Late payments that got their seats are added below.
        late_payments: refunded.len() as u64,
        ..PaymentAudit::default()
    };
    for order in replica.orders.iter().filter(|order| !order.cancelled) {
        let counts = order.seats.iter().map(|run| u64::from(run.count));
        audit.tickets_issued += counts.sum::<u64>();
        audit.late_payments += u64::from(was_late(order, hold_ttl_ms));
        let charge = charges.remove(order.payment.as_str());
        let id = uuid::Uuid::from_bytes(order.order).simple().to_string();
        let is_paid = charge.is_some_and(|row| Some(row.amount) == order.total && row.payment.ends_with(&id));
        audit.ticket_without_payment += u64::from(!is_paid);
    }
    audit.paid_without_ticket = charges.len() as u64;
    audit
}

/// A hold's ID is a UUIDv7, so it contains the time at which the hold was requested.
fn was_late(order: &StoredOrder, hold_ttl_ms: u64) -> bool {
    let timestamp = order.hold.first_chunk::<6>().copied().unwrap_or_default();
    let held_at_ms = timestamp.iter().fold(0, |ms, byte| ms << 8 | u64::from(*byte));
    order.placed_at_ms > held_at_ms + hold_ttl_ms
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
            fee: 0,
        }
    }

    fn replica(payment: &str, total: i64) -> Replica {
        let mut order = [0; 16];
        order[15] = 1;
        let runs = vec![Run { section: 0, count: 2, first: 0 }];
        Replica {
            orders: vec![StoredOrder {
                order,
                seats: runs,
                payment: payment.into(),
                total: Some(total),
                ..StoredOrder::default()
            }],
            ..Replica::default()
        }
    }

    #[test]
    fn mismatches_are_found_in_both_directions() {
        let statement = [row("ch_1", 500), row("ch_2", 500), row("ch_2/0", -500)];
        let right = compare(&replica("ch_1", 500), &statement, 8_000);
        let expected = PaymentAudit { tickets_issued: 2, late_payments: 1, auto_refunds: 1, ..PaymentAudit::default() };
        assert_eq!(right, expected);
        // Money without an order, an order without money, and one that was paid too little.
        let unpaid = compare(&replica("free", 500), &statement, 8_000);
        assert_eq!(unpaid.paid_without_ticket, 1);
        assert_eq!(unpaid.ticket_without_payment, 1);
        let short = compare(&replica("ch_1", 501), &statement, 8_000);
        assert_eq!(short.paid_without_ticket, 0);
        assert_eq!(short.ticket_without_payment, 1);
    }
}
