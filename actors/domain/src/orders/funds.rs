//! Reads and changes the record of the money that funds an order.

use onsale_core::ids::OrderId;
use onsale_core::orders::Payment;

use crate::sale::Sale;
use crate::sale::after_sale::{AfterSaleRecord, Fund, FundSource};

impl Sale {
    /// Returns the sources and amounts that pay for an order's current tickets.
    pub fn funds(&self, order: OrderId) -> Vec<Fund> {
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
    pub fn partner_cash_flows(&self, order: OrderId) -> Vec<(u64, i64)> {
        if let Some(record) = self.after_sale_record(order) {
            return record.at_partner.clone();
        }
        let at_ms = self.orders.get(order).map_or(0, |it| it.placed_at_ms);
        let funds = self.funds(order).into_iter();
        let collected = funds.filter(|fund| fund.source == FundSource::Partner);
        collected.map(|fund| (at_ms, fund.amount)).collect()
    }

    /// Updates an order's after-sale record, creating it if necessary.
    pub(crate) fn change_after_sale_record(&mut self, order: OrderId, change: impl FnOnce(&mut AfterSaleRecord)) {
        if self.after_sale_record(order).is_none() {
            let record = AfterSaleRecord {
                funds: self.funds(order),
                at_partner: self.partner_cash_flows(order),
                ..AfterSaleRecord::default()
            };
            self.after_sale.records.insert(order.0, record);
        }
        // Keep the event-wide total of overpaid resale profit in step with this record.
        let overpaid = &mut self.after_sale.overpaid_profit;
        self.after_sale.records.update(order.0, |record| {
            *overpaid = overpaid.wrapping_sub(record.overpaid_profit());
            change(record);
            *overpaid = overpaid.wrapping_add(record.overpaid_profit());
        });
    }
}
