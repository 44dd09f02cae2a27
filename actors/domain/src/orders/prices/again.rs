//! The price of a hold that had ended, for an order whose money came late.

use super::given::amount;
use super::{NewPrice, Prices};
use crate::bugs::{Bug, planted};
use crate::ids::HoldId;
use crate::price::{Kind, Price};
use crate::seating::Buyer;

impl Prices {
    /// Returns the price once more for a hold that ended, if its rules still have what it had of them.
    pub(crate) fn check_again(&self, price: &Price, buyer: Buyer) -> Option<NewPrice> {
        let mut stock = Vec::new();
        self.count_stock(price.version, Some(buyer), &[], &mut stock);
        let rules = self.list(price.version)?.list.terms.rules();
        let mut taken = price.off.chunk_by(|a, b| a.rule == b.rule);
        let is_left = taken.all(|off| {
            let rule = off.first().map_or(usize::MAX, |off| usize::from(off.rule));
            let Some((stock, rule)) = stock.get(rule).zip(rules.get(rule)) else {
                return false;
            };
            let in_tier = match rule.kind {
                Kind::First { until_sold, .. } => {
                    stock.sold.saturating_add(off.len() as u32) <= until_sold
                }
                _ => true,
            };
            let has_budget = stock.budget.is_none_or(|budget| amount(off) <= budget);
            in_tier && has_budget && !stock.is_had
        });
        let codes = self
            .codes
            .enter_again(&self.list(price.version)?.list, &price.codes)?;
        is_left.then(|| {
            NewPrice::new(Price {
                codes,
                ..price.clone()
            })
        })
    }

    /// As `keep`, for a hold that had ended.
    pub(crate) fn keep_again(&mut self, price: NewPrice, hold: HoldId, buyer: Buyer) {
        match planted(Bug::LateOrderUncounted) {
            true => self.of_holds.insert(hold.0, price.0),
            false => self.keep(price, hold, buyer),
        }
    }
}
