//! The report of promo codes: one row for each code of each rule and ticket type.

use std::collections::BTreeMap;
use std::sync::Arc;

use onsale_api::promo_codes::display;
use onsale_api::table::{Cell, Column, Kind, Row};
use onsale_core::ids::SaleId;
use onsale_core::order::OrderState;
use onsale_core::orders::PriceList;
use onsale_core::promo_codes::shared::{Allowance, Counter};
use onsale_core::promo_codes::{AddedCodes, Target, TargetKind};
use onsale_domain::Sale;
use onsale_domain::promotions::shared_codes::offers::GetAllowance;

pub const COLUMNS: [Column; 10] = [
    Column::new("code", Kind::Text),
    Column::new("rule", Kind::Text),
    Column::new("ticket_type", Kind::Text),
    Column::new("source", Kind::Text),
    Column::summed("uses", Kind::Count),
    Column::summed("left", Kind::Count),
    Column::summed("orders", Kind::Count),
    Column::new("order_numbers", Kind::Text),
    Column::summed("discount", Kind::Money),
    Column::new("currency", Kind::Text),
];
const ORDER_NUMBERS_MAX: usize = 10;

/// Builds the report incrementally, so that the sale can keep selling in between. Add all orders first, then read the
/// rows.
pub struct CodeReport {
    prices: Arc<PriceList>,
    codes: BTreeMap<(Target, String), Usage>,
    /// The uses that other events have left of shared codes.
    allowances: Vec<Allowance>,
}

#[derive(Default)]
struct Usage {
    /// `None` if the code was removed.
    source: Option<&'static str>,
    orders: Vec<u32>,
    discount: i64,
}

impl CodeReport {
    pub fn new(prices: Arc<PriceList>, added: &AddedCodes) -> CodeReport {
        let mut codes = BTreeMap::<_, Usage>::new();
        for (kind, id, eligibility) in prices.list.code_targets() {
            let target = Target::new(kind, id);
            let added = added.0.get(&target).into_iter().flat_map(|codes| codes.values());
            let listed = eligibility.codes.iter().map(|code| (code, "price list"));
            for (code, source) in added.map(|code| (code, "added")).chain(listed) {
                let key = (target.clone(), code.clone());
                codes.entry(key).or_default().source = Some(source);
            }
        }
        CodeReport { prices, codes, allowances: Vec::new() }
    }

    /// Returns what to ask which organiser for `set_allowances`.
    pub fn allowance_queries(&self, sale: &Sale) -> Vec<(SaleId, GetAllowance)> {
        let limited = sale.shared_offers().filter(|(.., terms)| terms.uses_per_code.is_some());
        Vec::from_iter(limited.map(|(organiser, offer, terms)| {
            let codes = self.codes.keys().filter(|(target, _)| *target == terms.target);
            let query = GetAllowance {
                offer,
                is_test: sale.rules().test_mode,
                counters: codes.map(|(_, code)| Counter::Code { code: code.clone() }).collect(),
            };
            (organiser, query)
        }))
    }

    pub fn set_allowances(&mut self, allowances: Vec<Allowance>) {
        self.allowances = allowances;
    }

    /// Adds the order with this number, counted from 0, unless it is cancelled.
    pub fn add_order(&mut self, sale: &Sale, number: u32) {
        let order = sale.nth_order(number).and_then(|id| sale.order(id));
        let order = order.filter(|order| order.state == OrderState::Paid);
        let Some(priced) = order.and_then(|order| sale.price_of_order(order.id)) else { return };
        for entry in priced.price.codes.counted() {
            let rule = entry.target.rule_in(&priced.price_list.list);
            let discounts = priced.price.discounts.iter().filter(|discount| Some(discount.rule) == rule);
            let usage = self.codes.entry((entry.target.clone(), entry.code.clone())).or_default();
            usage.orders.push(number + 1);
            usage.discount = discounts.map(|discount| discount.amount).fold(usage.discount, i64::saturating_add);
        }
    }

    pub fn next_row(&mut self, sale: &Sale) -> Option<Row> {
        let ((target, code), usage) = self.codes.pop_first()?;
        let (list, uses) = (&self.prices.list, sale.code_uses(&target, &code));
        // A removed code has no source, and no uses left.
        let limit = match usage.source {
            Some(_) => target.audience_in(list).and_then(|audience| audience.code_limit()),
            None => Some(0),
        };
        let shared = self.allowances.iter().filter(|allowance| allowance.target == target);
        let shared = shared
            .filter_map(|allowance| u32::try_from(*allowance.left.get(&Counter::Code { code: code.clone() })?).ok());
        let left = shared.chain(limit.map(|max| max.saturating_sub(uses))).min();
        let id = |kind| {
            if target.kind == kind { Cell::text(&target.id) } else { Cell::Empty }
        };
        let mut numbers: Vec<_> = usage.orders.iter().take(ORDER_NUMBERS_MAX).map(u32::to_string).collect();
        numbers.extend((usage.orders.len() > ORDER_NUMBERS_MAX).then(|| "…".to_owned()));
        Some(vec![
            Cell::Text(display(&code)),
            id(TargetKind::Rule),
            id(TargetKind::TicketType),
            Cell::text(usage.source.unwrap_or("removed")),
            Cell::count(uses),
            left.map_or(Cell::Empty, Cell::count),
            Cell::count(usage.orders.len()),
            Cell::Text(numbers.join(", ")),
            Cell::Money(usage.discount, list.decimals),
            Cell::text(&list.currency),
        ])
    }
}
