//! Reads and changes the record of an order's money: its funds, its reversals (refunds), and the charges behind them.

use onsale_core::ids::OrderId;
use onsale_core::orders::{Charge, Payment};

use crate::orders::purchase::SourceStatus;
use crate::sale::Sale;
use crate::sale::after_sale::{AfterSaleRecord, Fund, FundSource, OrderMoney, Reversal, ReversalReason};
use crate::sale::parts::{OrderBook, OrderEditor};

impl Sale {
    pub fn funds(&self, order: OrderId) -> Vec<Fund> {
        self.order_book().funds(order)
    }

    pub fn partner_cash_flows(&self, order: OrderId) -> Vec<(u64, i64)> {
        self.order_book().partner_cash_flows(order)
    }

    pub(crate) fn change_after_sale_record(&mut self, order: OrderId, change: impl FnOnce(&mut AfterSaleRecord)) {
        self.edit_orders().change_after_sale_record(order, change)
    }

    pub fn reversals(&self, order: OrderId) -> &[Reversal] {
        self.order_book().reversals(order)
    }
}

impl<'a> OrderBook<'a> {
    /// Returns the sources and amounts that pay for an order's current tickets.
    pub(crate) fn funds(self, order: OrderId) -> Vec<Fund> {
        if let Some(record) = self.after_sale_record(order) {
            return record.funds.clone();
        }
        // Many orders have no after-sale record. One source then paid the whole price: the provider's charge if there
        // is one, and otherwise the partner.
        let price = self.orders.price_of(order);
        let source = self
            .payment(order)
            .and_then(Payment::paying_charge)
            .map_or(FundSource::Partner, |_| FundSource::Payment { order });
        let price = price.filter(|price| price.total > 0 && self.is_paid(order));
        price.map(|price| Fund { source, amount: price.total }).into_iter().collect()
    }

    /// Returns the time and amount of each sum that the order's partner collected (positive) or must refund (negative).
    pub(crate) fn partner_cash_flows(self, order: OrderId) -> Vec<(u64, i64)> {
        if let Some(record) = self.after_sale_record(order) {
            return record.at_partner.clone();
        }
        let at_ms = self.orders.get(order).map_or(0, |it| it.placed_at_ms);
        let collected = self.funds(order).into_iter().filter(|fund| fund.source == FundSource::Partner);
        collected.map(|fund| (at_ms, fund.amount)).collect()
    }

    pub(crate) fn has_premium_from(self, order: OrderId, payment: OrderId) -> bool {
        let premium = self.recorded_money(order).and_then(|money| money.premium);
        premium.is_some_and(|premium| premium.fund.source == FundSource::Payment { order: payment })
    }

    /// Returns an order's reversals, oldest first. Refunds from before `Feature::Reversals` have no record.
    pub(crate) fn reversals(self, order: OrderId) -> &'a [Reversal] {
        self.recorded_money(order).map_or(&[], |money| &money.reversals)
    }

    /// Returns the reversal with which the buyer withdrew from the contract.
    pub(crate) fn withdrawal(self, order: OrderId) -> Option<&'a Reversal> {
        self.reversals(order).iter().find(|it| it.reason == ReversalReason::Withdrawn)
    }

    /// Returns the source of the premium for an order's valid tickets. After a goodwill refund, it may be their only
    /// funding.
    pub(crate) fn premium_source(self, order: OrderId) -> Option<FundSource> {
        let Fund { source, amount } = self.recorded_money(order)?.premium?.fund;
        (amount > 0 && self.is_paid(order)).then_some(source)
    }

    pub(crate) fn recorded_money(self, order: OrderId) -> Option<&'a OrderMoney> {
        self.after_sale_record(order)?.money.as_deref()
    }

    /// Returns the charge behind a fund, if this event has it.
    pub(crate) fn charge_of(self, source: FundSource) -> Option<&'a Charge> {
        match source {
            _ if self.purchases.borrowed(source).is_some() => None,
            FundSource::Payment { order } | FundSource::Share { id: order } => {
                self.payment(order).and_then(Payment::paying_charge)
            }
            FundSource::Partner | FundSource::Voucher { .. } => None,
        }
    }

    /// Returns whether a lost dispute prevents refunds to a source.
    pub(crate) fn has_lost_dispute(self, source: FundSource) -> bool {
        self.charge_of(source).is_some_and(Charge::is_lost)
            || self.purchases.has_share_status(source, SourceStatus::Lost)
    }
}

impl OrderEditor<'_> {
    /// Updates an order's after-sale record, creating it if necessary.
    pub(crate) fn change_after_sale_record(&mut self, order: OrderId, change: impl FnOnce(&mut AfterSaleRecord)) {
        if self.order_book().after_sale_record(order).is_none() {
            let record = AfterSaleRecord {
                funds: self.order_book().funds(order),
                at_partner: self.order_book().partner_cash_flows(order),
                ..AfterSaleRecord::default()
            };
            self.records.insert(order.0, record);
        }
        // Keep the event-wide total of overpaid resale profit in step with this record.
        let overpaid = &mut *self.overpaid_profit;
        self.records.update(order.0, |record| {
            *overpaid = overpaid.wrapping_sub(record.overpaid_profit());
            change(record);
            *overpaid = overpaid.wrapping_add(record.overpaid_profit());
        });
    }
}
