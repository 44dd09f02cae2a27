//! Reads an order's reversals, and the charge and disputes behind its funds.

use onsale_core::ids::OrderId;
use onsale_core::orders::{Charge, Payment};

use crate::orders::purchase::SourceStatus;
use crate::sale::Sale;
use crate::sale::after_sale::{Fund, FundSource, OrderMoney, Reversal};

impl Sale {
    pub(crate) fn has_premium_from(&self, order: OrderId, payment: OrderId) -> bool {
        let premium = self.recorded_money(order).and_then(|money| money.premium);
        premium.is_some_and(|premium| premium.fund.source == FundSource::Payment { order: payment })
    }

    /// Returns an order's reversals, oldest first. Refunds from before `Feature::Reversals` have no record.
    pub fn reversals(&self, order: OrderId) -> &[Reversal] {
        self.recorded_money(order).map_or(&[], |money| &money.reversals)
    }

    /// Returns the source of the premium for an order's valid tickets. After a goodwill refund, it may be their only
    /// funding.
    pub(crate) fn premium_source(&self, order: OrderId) -> Option<FundSource> {
        let Fund { source, amount } = self.recorded_money(order)?.premium?.fund;
        (amount > 0 && self.is_paid(order)).then_some(source)
    }

    pub(crate) fn recorded_money(&self, order: OrderId) -> Option<&OrderMoney> {
        self.after_sale_record(order)?.money.as_deref()
    }

    /// Returns the charge behind a fund, if this event has it.
    pub(crate) fn charge_of(&self, source: FundSource) -> Option<&Charge> {
        match source {
            _ if self.borrowed(source).is_some() => None,
            FundSource::Payment { order } | FundSource::Share { id: order } => {
                self.payment(order).and_then(Payment::paying_charge)
            }
            FundSource::Partner | FundSource::Voucher { .. } => None,
        }
    }

    /// Returns whether a lost dispute prevents refunds to a source.
    pub(crate) fn has_lost_dispute(&self, source: FundSource) -> bool {
        self.charge_of(source).is_some_and(Charge::is_lost) || self.has_share_status(source, SourceStatus::Lost)
    }
}
