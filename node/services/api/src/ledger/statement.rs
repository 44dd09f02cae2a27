//! Splits each partner's balance in an event into gross, refunds, commission and payments. The partner's statement and
//! the organiser's settlement both show these amounts.

use std::collections::BTreeMap;
use std::ops::Range;

use onsale_core::ids::PartnerId;
use onsale_core::orders::payments::Currency;
use onsale_domain::Sale;
use onsale_domain::event::policy::Seller;
use onsale_domain::money::partner_money::PartnerItem;
use onsale_domain::orders::till::counter_of;
use onsale_proto::channel::v1::{StatementAmounts, StatementLine};

use super::{HOUSE_BOX_OFFICE_NAME, currency_name};
use crate::responses::PartnerAmounts;

/// Adds up an event in steps, so that a large one does not delay its sales.
#[derive(Default)]
pub struct PartnerSums {
    period_ms: Range<u64>,
    extent: Option<Extent>,
    /// The number of the next order and posting to read.
    next: u32,
    sellers: Vec<Seller>,
    sums: BTreeMap<(PartnerId, Currency), StatementAmounts>,
}

/// What the event had at the first step. Later money is left out.
#[derive(Clone, Copy)]
struct Extent {
    epoch: u32,
    orders: u32,
    postings: u32,
    now_ms: u64,
}

impl PartnerSums {
    pub fn new(period_ms: Range<u64>) -> PartnerSums {
        PartnerSums { period_ms, ..PartnerSums::default() }
    }

    /// Reads up to `count` more orders and postings. Returns whether that was all.
    pub fn step(&mut self, sale: &Sale, count: u32) -> bool {
        let epoch = sale.feed_end().epoch;
        // The sums start again if the sale's epoch has changed since the first step.
        if self.extent.is_none_or(|it| it.epoch != epoch) {
            *self = PartnerSums::new(self.period_ms.clone());
            self.sellers.clone_from(&sale.policy().sellers);
        }
        let extent = *self.extent.get_or_insert(Extent {
            epoch,
            orders: sale.orders_placed(),
            postings: sale.ledger().postings_len() as u32,
            now_ms: sale.now_ms(),
        });
        let (first, end) = (self.next, self.next.saturating_add(count));
        let mut add = |partner: PartnerId, currency: Currency, at_ms: u64, item: PartnerItem, amount: i64| {
            let (is_new, at_ms) = (at_ms > extent.now_ms, sale.date_of(at_ms));
            if is_new || at_ms >= self.period_ms.end {
                return;
            }
            let sums = self.sums.entry((partner, currency)).or_default();
            let owed = if item == PartnerItem::Gross { amount } else { amount.wrapping_neg() };
            sums.owed = sums.owed.wrapping_add(owed);
            let (sum, amount) = match item {
                _ if at_ms < self.period_ms.start => (&mut sums.opening, owed),
                PartnerItem::Gross => (&mut sums.gross, amount),
                PartnerItem::Refunds => (&mut sums.refunds, amount),
                PartnerItem::Commission => (&mut sums.commission, amount),
                PartnerItem::CollectedByOthers => (&mut sums.collected_by_others, amount),
                PartnerItem::Settled => (&mut sums.settled, amount),
            };
            *sum = sum.wrapping_add(amount);
        };
        for number in first..end.min(extent.postings) {
            sale.partner_items_of_posting(number, &mut add);
        }
        for number in first..end.min(extent.orders) {
            sale.partner_items_of_order(number, &mut add);
        }
        self.next = end;
        end >= extent.orders.max(extent.postings)
    }

    /// Returns a line for each partner and currency with any amount. The lines do not name the event.
    pub fn lines(&self) -> impl Iterator<Item = (PartnerId, StatementLine)> {
        let used = self.sums.iter().filter(|(_, sums)| **sums != StatementAmounts::default());
        used.map(|(&(partner, currency), sums)| (partner, line(&self.sellers, partner, currency, sums.clone())))
    }

    /// Returns the `partners` of a `responses::Settlement`. The organiser's own counter is not among them.
    pub fn amounts(&self, names: &BTreeMap<u32, String>) -> Vec<PartnerAmounts> {
        let rows = self.lines().filter_map(|(partner, line)| {
            let (name, sums) = (names.get(&partner.0)?, line.amounts?);
            let is_own_counter = counter_of(partner).0 == 0 && name == HOUSE_BOX_OFFICE_NAME;
            (!is_own_counter).then(|| PartnerAmounts {
                partner_id: partner.0,
                account: format!("partner:{}", partner.0),
                name: name.clone(),
                decimals: onsale_units::currency::exponent(&sums.currency).unwrap_or(0),
                currency: sums.currency,
                gross: sums.gross,
                refunds: sums.refunds,
                commission: sums.commission,
                net: sums.net,
                collected_by_others: sums.collected_by_others,
                opening: sums.opening,
                settled: sums.settled,
                owed: sums.owed,
            })
        });
        rows.collect()
    }
}

/// Completes amounts with their currency, their net and the partner's rate.
pub fn line(sellers: &[Seller], partner: PartnerId, currency: Currency, mut sums: StatementAmounts) -> StatementLine {
    let seller = sellers.iter().find(|it| it.partner == partner);
    sums.currency = currency_name(currency);
    sums.net = sums.gross.wrapping_sub(sums.refunds).wrapping_sub(sums.commission);
    StatementLine {
        commission_ppm: seller.map_or(0, |it| it.share_ppm),
        commission_per_ticket: seller.map_or(0, |it| it.per_ticket),
        amounts: Some(sums),
        ..StatementLine::default()
    }
}

pub fn totals(lines: &[StatementLine]) -> Vec<StatementAmounts> {
    let mut totals = BTreeMap::<&str, StatementAmounts>::new();
    for more in lines.iter().filter_map(|line| line.amounts.as_ref()) {
        let total = totals.entry(&more.currency).or_default();
        total.currency.clone_from(&more.currency);
        for (sum, amount) in [
            (&mut total.gross, more.gross),
            (&mut total.refunds, more.refunds),
            (&mut total.commission, more.commission),
            (&mut total.net, more.net),
            (&mut total.collected_by_others, more.collected_by_others),
            (&mut total.opening, more.opening),
            (&mut total.settled, more.settled),
            (&mut total.owed, more.owed),
        ] {
            *sum = sum.saturating_add(amount);
        }
    }
    totals.into_values().collect()
}
