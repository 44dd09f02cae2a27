//! The report of promo codes: one row for each code of each rule and ticket type.

use std::collections::BTreeMap;
use std::ops::Range;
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

use crate::summary::{Position, Summary};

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
/// The memory of one code in a list or a summary, with its strings.
const CODE_BYTES: usize = 200;

/// A target, and a code in its stored spelling.
type Code = (Target, String);

/// An event's valid codes, sorted, each with its source.
pub struct CodeList {
    prices: Arc<PriceList>,
    added: AddedCodes,
    codes: Vec<(Code, &'static str)>,
}

/// The orders and discounts of each code that has been used. An update reads only the new orders, unless an earlier one
/// has changed.
#[derive(Clone, Default)]
pub struct CodeUsage {
    position: Position,
    unread: Range<u32>,
    codes: BTreeMap<Code, Usage>,
}

#[derive(Clone, Default)]
struct Usage {
    orders: usize,
    /// The numbers of the first orders, counted from 1.
    numbers: Vec<u32>,
    discount: i64,
}

/// The rows of one page, or of an export. They are read one by one, so that the sale can keep selling in between.
pub struct CodeReport {
    prices: Arc<PriceList>,
    /// A code that was removed has no source.
    codes: BTreeMap<Code, (Option<&'static str>, Usage)>,
    /// The uses that other events have left of shared codes.
    allowances: Vec<Allowance>,
    pub rows_in_all: usize,
}

impl CodeList {
    pub fn new(prices: Arc<PriceList>, added: AddedCodes) -> CodeList {
        let mut codes = BTreeMap::new();
        for (kind, id, eligibility) in prices.list.code_targets() {
            let target = Target::new(kind, id);
            let added = added.0.get(&target).into_iter().flat_map(|codes| codes.values());
            let listed = eligibility.codes.iter().map(|code| (code, "price list"));
            for (code, source) in added.map(|code| (code, "added")).chain(listed) {
                codes.insert((target.clone(), code.clone()), source);
            }
        }
        CodeList { prices, added, codes: codes.into_iter().collect() }
    }

    /// Returns whether the list was made from these. Unchanged codes are shared, and so compare at once.
    pub fn is_made_from(&self, prices: &Arc<PriceList>, added: &AddedCodes) -> bool {
        Arc::ptr_eq(&self.prices, prices) && self.added == *added
    }

    pub fn size_bytes(&self) -> usize {
        self.codes.len() * CODE_BYTES
    }
}

impl CodeUsage {
    /// Adds the order with this number, counted from 0, unless it is cancelled.
    fn add_order(&mut self, sale: &Sale, number: u32) {
        let order = sale.nth_order(number).and_then(|id| sale.order(id));
        let order = order.filter(|order| order.state == OrderState::Paid);
        let Some(priced) = order.and_then(|order| sale.price_of_order(order.id)) else { return };
        for entry in priced.price.codes.counted() {
            let rule = entry.target.rule_in(&priced.price_list.list);
            let discounts = priced.price.discounts.iter().filter(|discount| Some(discount.rule) == rule);
            let usage = self.codes.entry((entry.target.clone(), entry.code.clone())).or_default();
            usage.orders += 1;
            usage.numbers.extend((usage.orders <= ORDER_NUMBERS_MAX).then_some(number + 1));
            usage.discount = discounts.map(|discount| discount.amount).fold(usage.discount, i64::saturating_add);
        }
    }
}

impl Summary for CodeUsage {
    fn begin(&mut self, sale: &Sale) {
        if !self.position.is_only_extended_in(sale) {
            *self = CodeUsage::default();
        }
        let now = Position::of(sale);
        self.unread = self.position.orders.placed..now.orders.placed;
        self.position = now;
    }

    fn step(&mut self, sale: &Sale, size: u32) -> bool {
        let end = self.unread.end.min(self.unread.start.saturating_add(size));
        for number in std::mem::replace(&mut self.unread.start, end)..end {
            self.add_order(sale, number);
        }
        self.unread.is_empty()
    }

    fn size_bytes(&self) -> usize {
        self.codes.len() * CODE_BYTES
    }
}

impl CodeReport {
    /// Selects `rows` from the valid codes and the removed ones that have been used.
    pub fn new(list: &CodeList, usage: &CodeUsage, rows: Range<usize>) -> CodeReport {
        let is_removed = |code: &&Code| list.codes.binary_search_by(|(valid, _)| valid.cmp(*code)).is_err();
        let removed = Vec::from_iter(usage.codes.keys().filter(is_removed).map(|code| (code, None)));
        let rows_in_all = list.codes.len() + removed.len();
        let mut first = Vec::from_iter(list.codes.iter().take(rows.end).map(|(code, source)| (code, Some(*source))));
        first.extend(removed);
        first.sort_by_key(|(code, _)| *code);
        let selected = first.into_iter().take(rows.end).skip(rows.start);
        let codes =
            selected.map(|(code, source)| (code.clone(), (source, usage.codes.get(code).cloned().unwrap_or_default())));
        CodeReport { prices: Arc::clone(&list.prices), codes: codes.collect(), allowances: Vec::new(), rows_in_all }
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

    pub fn next_row(&mut self, sale: &Sale) -> Option<Row> {
        let ((target, code), (source, usage)) = self.codes.pop_first()?;
        let (list, uses) = (&self.prices.list, sale.code_uses(&target, &code));
        // A removed code has no source, and no uses left.
        let limit = match source {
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
        let mut numbers: Vec<_> = usage.numbers.iter().map(u32::to_string).collect();
        numbers.extend((usage.orders > ORDER_NUMBERS_MAX).then(|| "…".to_owned()));
        Some(vec![
            Cell::Text(display(&code)),
            id(TargetKind::Rule),
            id(TargetKind::TicketType),
            Cell::text(source.unwrap_or("removed")),
            Cell::count(uses),
            left.map_or(Cell::Empty, Cell::count),
            Cell::count(usage.orders),
            Cell::Text(numbers.join(", ")),
            Cell::Money(usage.discount, list.decimals),
            Cell::text(&list.currency),
        ])
    }
}
