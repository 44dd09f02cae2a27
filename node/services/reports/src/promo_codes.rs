//! The report of promo codes: one row for each code of each rule and ticket type.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use onsale_api::promo_codes::display;
use onsale_api::table::{Cell, Column, Kind, Provenance, Row, Table};
use onsale_core::ids::SaleId;
use onsale_core::order::OrderState;
use onsale_core::orders::PriceList;
use onsale_core::promo_codes::shared::{Allowance, Counter};
use onsale_core::promo_codes::{AddedCodes, Target, TargetKind};
use onsale_domain::Sale;
use onsale_domain::promotions::shared_codes::offers::GetAllowance;

use crate::summary::{Position, Summary};

const COLUMNS: [Column; 10] = [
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

/// The rows of one page or of an export, and the totals of all codes. It is read in steps, so that the sale can keep
/// selling in between.
pub struct CodeReport {
    list: Arc<CodeList>,
    usage: Arc<CodeUsage>,
    /// The codes that were used and then removed, sorted.
    removed: Vec<Code>,
    /// The uses that other events have left of shared codes.
    allowances: Vec<Allowance>,
    valid_read: usize,
    removed_read: usize,
    wanted: Range<usize>,
    rows: Vec<Row>,
    totals: Figures,
}

/// The summed columns, of one code or of all.
#[derive(Clone, Copy, Default)]
struct Figures {
    uses: u64,
    /// `None` if there is no limit.
    left: Option<u64>,
    orders: usize,
    discount: i64,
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

impl Figures {
    fn add(&mut self, more: Figures) {
        self.uses += more.uses;
        self.left = self.left.into_iter().chain(more.left).reduce(u64::saturating_add);
        self.orders += more.orders;
        self.discount = self.discount.saturating_add(more.discount);
    }

    fn row(self, names: [Cell; 4], order_numbers: Cell, prices: &PriceList) -> Row {
        let mut row = Vec::from(names);
        row.extend([
            Cell::count(self.uses),
            self.left.map_or(Cell::Empty, Cell::count),
            Cell::count(self.orders),
            order_numbers,
            Cell::Money(self.discount, prices.list.decimals),
            Cell::text(&prices.list.currency),
        ]);
        row
    }
}

impl CodeReport {
    /// Covers the valid codes and the removed ones that have been used. Only the `wanted` ones become rows.
    pub fn new(list: Arc<CodeList>, usage: Arc<CodeUsage>, wanted: Range<usize>) -> CodeReport {
        let is_removed = |code: &&Code| list.codes.binary_search_by(|(valid, _)| valid.cmp(*code)).is_err();
        let removed = Vec::from_iter(usage.codes.keys().filter(is_removed).cloned());
        CodeReport {
            list,
            usage,
            removed,
            allowances: Vec::new(),
            valid_read: 0,
            removed_read: 0,
            wanted,
            rows: Vec::new(),
            totals: Figures::default(),
        }
    }

    pub fn rows_in_all(&self) -> usize {
        self.list.codes.len() + self.removed.len()
    }

    /// Returns what to ask which organiser for `set_allowances`.
    pub fn allowance_queries(&self, sale: &Sale) -> Vec<(SaleId, GetAllowance)> {
        let limited = sale.shared_offers().filter(|(.., terms)| terms.uses_per_code.is_some());
        Vec::from_iter(limited.map(|(organiser, offer, terms)| {
            let codes = self.list.codes.iter().map(|(code, _)| code).chain(&self.removed);
            let codes = codes.filter(|(target, _)| *target == terms.target);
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

    /// Reads up to `size` codes, and returns whether all have been read.
    pub fn step(&mut self, sale: &Sale, size: u32) -> bool {
        for _ in 0..size {
            let number = self.valid_read + self.removed_read;
            let (code, source) = match (self.list.codes.get(self.valid_read), self.removed.get(self.removed_read)) {
                (Some((valid, source)), removed) if removed.is_none_or(|removed| valid < removed) => {
                    self.valid_read += 1;
                    (valid, Some(*source))
                }
                (_, Some(removed)) => {
                    self.removed_read += 1;
                    (removed, None)
                }
                (_, None) => return true,
            };
            let figures = self.figures(sale, code, source);
            self.totals.add(figures);
            if self.wanted.contains(&number) {
                let row = self.row(code, source, figures);
                self.rows.push(row);
            }
        }
        false
    }

    pub fn into_table(self, about: Provenance) -> Table {
        let totals = self.totals.row([const { Cell::Empty }; 4], Cell::Empty, &self.list.prices);
        let table = Table::new(about, &COLUMNS, Vec::from_iter((self.rows_in_all() > 0).then_some(totals)));
        Table { rows_in_all: Some(self.rows_in_all()), rows: self.rows, ..table }
    }

    /// A removed code has no source, and no uses left.
    fn figures(&self, sale: &Sale, key: &Code, source: Option<&str>) -> Figures {
        let (target, code) = key;
        let uses = sale.code_uses(target, code);
        let limit = match source {
            Some(_) => target.audience_in(&self.list.prices.list).and_then(|audience| audience.code_limit()),
            None => Some(0),
        };
        let shared = self.allowances.iter().filter(|allowance| allowance.target == *target);
        let shared = shared
            .filter_map(|allowance| u32::try_from(*allowance.left.get(&Counter::Code { code: code.clone() })?).ok());
        let left = shared.chain(limit.map(|max| max.saturating_sub(uses))).min();
        let (orders, discount) = self.usage.codes.get(key).map_or((0, 0), |it| (it.orders, it.discount));
        Figures { uses: u64::from(uses), left: left.map(u64::from), orders, discount }
    }

    fn row(&self, key: &Code, source: Option<&str>, figures: Figures) -> Row {
        let (target, code) = key;
        let id = |kind| if target.kind == kind { Cell::text(&target.id) } else { Cell::Empty };
        let first_orders = self.usage.codes.get(key).into_iter().flat_map(|it| &it.numbers);
        let mut numbers = Vec::from_iter(first_orders.map(u32::to_string));
        numbers.extend((figures.orders > ORDER_NUMBERS_MAX).then(|| "…".to_owned()));
        let source = Cell::text(source.unwrap_or("removed"));
        let names = [Cell::Text(display(code)), id(TargetKind::Rule), id(TargetKind::TicketType), source];
        figures.row(names, Cell::Text(numbers.join(", ")), &self.list.prices)
    }
}
