//! Generates the issue and use of gift cards, and compares the organiser's balances with the events' entries.

use std::collections::BTreeMap;
use std::sync::Arc;

use onsale_core::features::Feature;
use onsale_core::ids::{BuyerId, HoldId, OrderId, SaleId};
use onsale_core::orders::{Deal, Money, PriceList};
use onsale_core::price::PurchaseOptions;
use onsale_domain::Sale;
use onsale_domain::command::{Command, Service};
use onsale_domain::exchanges::make_deal::{MakeDeal, Payer};
use onsale_domain::money::gift_cards::{CardKey, CardView, EntryKind, Issue, ListCards};
use onsale_domain::payments::slow::Transfer;
use onsale_domain::sale::organiser::Query as _;

use super::draw::{Draw, provider, reference};
use super::fixture::{self, DATES};

const LIST: ListCards = ListCards { is_test: false, up_to: u32::MAX };

/// Makes one date sell cards, so that the other generators buy, refund and dispute them.
pub(crate) fn start_selling(d: &Draw<'_>) -> Option<()> {
    let (d, mut prices) = (d.at(DATES[1])?, PriceList::clone(&fixture::prices(1)));
    prices.list.types.iter_mut().for_each(|it| it.tax_ppm = 0);
    d.send(Command::SetPrices(Arc::new(prices)))?;
    issue(&d, Issue::Sell)
}

#[rustfmt::skip] // A table.
pub fn generate(d: &Draw<'_>) -> Option<()> {
    let (organiser, _) = d.organiser()?;
    match (d.below(9), card(d)) {
        (0, _) | (_, None) => {
            // The same code may turn up in two events.
            let key = if d.one_in(4) { 1 } else { d.id() };
            let transfer = Transfer::VoucherSold { key, provider: None };
            d.send(Service::RecordTransfer { reference: format!("{:x}", d.id()), transfer, amount: 4_000 })?;
            issue(d, Issue::Convert { vouchers: vec![key] })
        }
        (1, _) => {
            issue(d, Issue::Prepare)?;
            d.send(Service::RefundToGiftCard { order: d.order()?, places: d.places() })
        }
        (2, Some(card)) if d.one_in(2) => organiser.send(Service::HonourGiftCard { is_test: false, number: card.number, is_honoured: d.one_in(2) }),
        (2, Some(card)) => organiser.send(Service::BlockGiftCard { is_test: false, number: card.number, is_blocked: d.one_in(2) }),
        (3, _) => withdraw(d).or_else(|| spend(d)),
        _ => spend(d),
    }
}

/// Withdraws from a card's purchase, sometimes with a balance that is out of date.
fn withdraw(d: &Draw<'_>) -> Option<()> {
    let sale_of = |card: &CardView| card.entries.iter().find(|(_, it)| it.kind == EntryKind::Sale).map(|it| it.0);
    let sold = LIST.run(d.organiser()?.1).cards.into_iter().filter(|it| sale_of(it).is_some());
    let card = d.pick(sold.take(3))?;
    let (event, order) = sale_of(&card)?;
    let balances = vec![(card.key, if d.one_in(4) { card.issued } else { card.unspent() })];
    d.at(event)?.send(Service::WithdrawOrder { order, until_ms: u64::MAX, balances, refund_least: 0 })
}

fn issue(d: &Draw<'_>, issue: Issue) -> Option<()> {
    let (organiser, secret) = (fixture::organiser(), [d.event.0 as u8; 32]);
    d.send(Service::IssueGiftCards { organiser, secret, issue })
}

/// Picks one of the newest cards, so that buyers compete for a balance.
fn card(d: &Draw<'_>) -> Option<CardView> {
    d.pick(LIST.run(d.organiser()?.1).cards.into_iter().take(3))
}

/// Reserves one or two cards, and returns the first.
pub(crate) fn reserve(d: &Draw<'_>, hold: HoldId, order: OrderId, amount_max: i64) -> Option<CardKey> {
    let (organiser, first) = (fixture::organiser(), card(d)?.key);
    // For some holds, the newest other card that can pay shares the amount. Choosing it takes no random number.
    let is_shared = hold.0.is_multiple_of(3) && d.sale.has(Feature::SeveralGiftCards);
    let can_pay = |it: &CardView| it.key != first && !it.is_blocked && !it.is_disputed() && it.available() >= 200;
    let second = LIST.run(d.organiser()?.1).cards.into_iter().take(3).find(can_pay).filter(|_| is_shared);
    let further = Vec::from_iter(second.map(|it| (it.key, 200)));
    let amount_max = amount_max - further.iter().map(|(_, amount)| amount).sum::<i64>();
    d.send(Service::ReserveGiftCard { hold, order, organiser, card: first, amount_max, further })?;
    Some(first)
}

fn spend(d: &Draw<'_>) -> Option<()> {
    let (hold, order, seats) = (HoldId(d.id()), OrderId(d.id()), d.seats());
    let (amount, is_online) = (d.pick([1_500, 3_000])?, d.one_in(2));
    d.hold_seats(hold, seats, &PurchaseOptions::default())?;
    let key = reserve(d, hold, order, amount)?;
    let payer = if is_online {
        Payer::Provider { provider: provider() }
    } else {
        Payer::Partner { reference: reference(), most: 100_000 }
    };
    let ask = MakeDeal { order, hold, buyer: BuyerId(hold.0), deal: Deal::Voucher { key }, payer };
    d.send(Service::MakeDeal { params: ask })?;
    // Some buyers never pay the rest.
    let due = fixture::cost(d.sale, seats)? - amount;
    (is_online && due > 0 && !d.one_in(4)).then_some(())?;
    d.record_charge(order, Money::new("EUR", due))
}

/// After a loss of data, a card may have less than the events say, but never more.
pub fn check(actors: &BTreeMap<SaleId, Sale>, has_lost_data: bool) -> Option<String> {
    let organiser = actors.get(&fixture::organiser())?.organiser()?;
    let mut posted = BTreeMap::<CardKey, i64>::new();
    let live = actors.values().filter(|it| !it.rules().test_mode);
    for ((_, key), entry) in live.flat_map(|it| &it.extensions().gift_cards).flat_map(|it| it.entries()) {
        *posted.entry(key).or_default() += entry.net() + entry.written_off;
    }
    let (mut cards, mut list, mut total) = (BTreeMap::new(), LIST, 0);
    while list.up_to > 0 {
        let page = list.run(organiser).cards;
        list.up_to = page.last().map_or(0, |it| it.number - 1);
        cards.extend(page.into_iter().map(|it| (it.key, it)));
    }
    for (key, posted) in posted {
        let card = cards.remove(&key);
        let balance = card.as_ref().map_or(0, |it| it.balance);
        let is_right = balance == posted || has_lost_data && balance <= posted.max(0);
        if !is_right {
            return Some(format!("the events have {posted} for {card:?}"));
        }
        total += balance;
    }
    let page = LIST.run(organiser);
    for card in &page.cards {
        let has_debt = card.is_disputed() || card.entries.iter().any(|(_, it)| it.written_off > 0);
        let has_suspended = card.entries.iter().any(|(_, it)| it.is_suspended);
        let is_spent = card.entries.iter().any(|(_, it)| it.kind == EntryKind::Payment && it.net() < 0);
        let is_right = if has_suspended {
            has_debt && !card.is_honoured
        } else {
            card.is_honoured || !(is_spent && card.is_disputed())
        };
        if !is_right && !has_lost_data {
            return Some(format!("the wrong tickets are suspended: {card:?}"));
        }
        let holds = actors.iter().flat_map(|(id, sale)| sale.holds().map(|it| card.reserved_for(*id, Some(it.id))));
        let is_refunding = card.entries.iter().any(|(_, it)| it.kind == EntryKind::Sale);
        if !is_refunding && holds.sum::<i64>() != card.reserved() {
            return Some(format!("a reservation has outlived its hold: {card:?}"));
        }
    }
    let liability: i64 = page.liability.values().sum();
    (liability != total).then(|| format!("the liability is {liability}, but the cards have {total}"))
}
