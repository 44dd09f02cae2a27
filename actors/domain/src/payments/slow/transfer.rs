//! Summarises an order's bank transfer, so that the lines of a bank statement can be matched to it.

use onsale_core::ids::SaleId;
use onsale_core::orders::{Deal, Money, Payment, Stage};
use onsale_core::price::sum;
use onsale_core::stored;

/// An order whose buyer was asked to transfer money.
#[derive(Clone, Debug, Default)]
pub struct Transfer {
    pub reference: String,
    pub price: Money,
    pub is_awaited: bool,
    pub is_paid: bool,
    /// The money that has arrived and does not go back.
    pub received: i64,
    /// The money of each charge that is still on the account.
    pub held: Vec<Money>,
    /// The credits, and the refunds and reversals as negative amounts, each with its name.
    pub entries: Vec<(String, Money)>,
    /// Set if its hold has expired and `ReopenTransfer` may restore it: the other events of its basket.
    pub expired_with: Option<Vec<SaleId>>,
}

stored!(Transfer: [635: 1 expired_with] reference price is_awaited is_paid received held entries);

impl Transfer {
    pub fn of(payment: &Payment) -> Option<Transfer> {
        let (transfer, price) = (payment.transfer()?, payment.money);
        let name_of = |name: &[u8]| String::from_utf8_lossy(name).into_owned();
        let (mut entries, mut held) = (Vec::new(), Vec::new());
        for &(ref name, amount) in &transfer.bookings {
            entries.push((name_of(name.as_bytes()), Money { amount, ..price }));
        }
        for charge in payment.charges.iter().filter(|it| it.elsewhere.is_none()) {
            let money = |amount| Money { amount, ..charge.money };
            // A credit in another currency is stored only as a charge.
            if charge.money.currency != price.currency {
                entries.push((name_of(charge.reference.as_bytes()), charge.money));
            }
            let outside = charge.outside_refunds();
            for (_, refund) in outside.manual.iter().chain(&outside.refunds) {
                entries.push((refund.reference.clone(), money(refund.amount.saturating_neg())));
            }
            held.push(money(charge.on_account()));
        }
        Some(Transfer {
            reference: transfer.reference.clone(),
            price,
            is_awaited: payment.is_processing(),
            is_paid: payment.stage == Stage::Paid,
            received: payment.received().max(payment.late_instalments().map_or(0, |(_, money)| money.amount)),
            held,
            entries,
            expired_with: (payment.lapsed.is_some() && payment.counts_booking_day()).then(|| other_events(payment)),
        })
    }

    pub fn has(&self, name: &str) -> bool {
        self.entries.iter().any(|(it, _)| it == name)
    }

    pub fn held_in(&self, currency: [u8; 3]) -> i64 {
        sum(self.held.iter().filter(|it| it.currency == currency).map(|it| it.amount))
    }
}

fn other_events(payment: &Payment) -> Vec<SaleId> {
    match payment.deal.as_deref() {
        Some(Deal::AcrossEvents { parts }) => parts.iter().skip(1).map(|(event, _)| *event).collect(),
        _ => Vec::new(),
    }
}
