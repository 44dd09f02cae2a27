//! Builds Onsale's side of a reconciliation: for each order, the movements of money that a statement should show, and
//! the number of tickets that they pay for.

use std::collections::HashMap;

use onsale_core::ids::{OrderId, PartnerId, SaleId};
use onsale_core::orders::{ChargeDisposition, DisputeStage, OutsideKind, Payment};
use onsale_domain::Sale;
use onsale_domain::money::ledger::{Account, Cause, Ledger};
use onsale_domain::orders::season_part::SeasonStatus;
use onsale_domain::sale::after_sale::FundSource;
use onsale_payments::PaymentId;
use onsale_statements::{Kind, Movement, Order};

/// The party that collected the money, and whose statement is compared.
#[derive(Clone, Debug)]
pub enum Collector {
    Provider(String),
    Partner(PartnerId),
}

/// The amount and timestamp of each ledger entry on a provider's account, by order.
pub(crate) type PostingTimes = HashMap<OrderId, Vec<(i64, u64)>>;

pub(crate) fn posting_times(ledger: &Ledger) -> PostingTimes {
    let mut times = PostingTimes::new();
    for posting in ledger.postings().filter(|it| it.cause != Cause::Transfer) {
        let at_provider = posting.legs.iter().filter(|leg| matches!(leg.account, Account::Held { .. }));
        for leg in at_provider {
            times.entry(posting.order).or_default().push((leg.amount, posting.at_ms));
        }
    }
    times
}

impl Collector {
    /// Returns the upper bound of the indexes for `order_at`.
    pub fn count(&self, sale: &Sale) -> u32 {
        match self {
            Collector::Provider(_) => sale.payment_slot_count(),
            Collector::Partner(_) => sale.orders_placed(),
        }
    }

    /// Returns the order at `index`, or `None` if this collector moved no money for it.
    pub(crate) fn order_at(&self, event: SaleId, sale: &Sale, index: u32, times: &PostingTimes) -> Option<Order> {
        let (id, source, reference, mut movements) = match self {
            Collector::Provider(name) => {
                let payment = sale.payment_at(index)?;
                let order = payment.order;
                let times = times.get(&order).cloned().unwrap_or_default();
                let id = PaymentId { event: event.0, order: order.0 };
                let reference = payment.transfer().map(|it| it.reference.clone());
                let reference = reference.unwrap_or_else(|| id.to_string());
                let movements = provider_movements(payment, name, times, sale.now_ms());
                (order, FundSource::Payment { order }, reference, movements)
            }
            Collector::Partner(partner) => {
                let order = sale.order(sale.nth_order(index)?)?;
                if order.partner != *partner || sale.lease(order.id).is_ok() {
                    return None;
                }
                let reference = String::from_utf8_lossy(order.payment.as_bytes()).into_owned();
                let movements = partner_movements(sale, order.id)?;
                (order.id, FundSource::Partner, reference, movements)
            }
        };
        // After an exchange, the money pays for the tickets of the new orders.
        let successors = sale.after_sale_record(id).into_iter().flat_map(|it| &it.funded_orders).copied();
        let is_funded = |order: &OrderId| sale.funds(*order).iter().any(|fund| fund.source == source);
        let funded: Vec<OrderId> = successors.chain([id]).filter(is_funded).collect();
        let tickets = funded.iter().filter_map(|order| sale.tickets(*order).ok());
        let parts_elsewhere = season_parts(sale, id) + usize::from(sale.lent(source) > 0);
        let has_charge = movements.iter().any(|it| it.kind == Kind::Charge);
        let has_refund = movements.iter().any(|it| it.kind == Kind::Refund);
        let net = movements.iter().map(|movement| movement.amount).fold(0, i64::saturating_add);
        let pays_for_tickets = !funded.is_empty() || parts_elsewhere > 0;
        // Money that was deliberately kept gets a refund of zero, so that it is not reported as a payment without
        // tickets.
        if net > 0 && !pays_for_tickets && !has_refund && is_retained(sale, id) {
            let first = movements[0].clone();
            movements.push(Movement { kind: Kind::Refund, provider_id: String::new(), amount: 0, fee: None, ..first });
        }
        // After an exchange, a partner may refund under this order what it collected under the old one. The tickets are
        // then paid for there, and not by this order's charge.
        let is_paid_elsewhere = source == FundSource::Partner && net <= 0;
        (!movements.is_empty()).then(|| Order {
            reference,
            tickets: if has_charge { (tickets.flatten().count() + parts_elsewhere) as u32 } else { 0 },
            is_paid: has_charge && pays_for_tickets && !is_paid_elsewhere,
            movements,
        })
    }
}

/// Returns whether money that pays for no ticket was kept on purpose, as when tickets are voided or exchanged.
fn is_retained(sale: &Sale, order: OrderId) -> bool {
    let mut charges = sale.payment(order).into_iter().flat_map(|it| &it.charges);
    sale.after_sale_record(order).is_some() && charges.all(|charge| charge.disposition != ChargeDisposition::Unmatched)
}

/// Counts the events in which a payment still pays for a part of a season ticket. Each has at least one ticket.
fn season_parts(sale: &Sale, order: OrderId) -> usize {
    let sold = sale.season(order).filter(|it| it.standing == SeasonStatus::Sold);
    // `kept` has each event's share of the payment that has not been refunded.
    sold.into_iter().flat_map(|season| &season.kept).filter(|(_, amount)| *amount > 0).count()
}

/// Lists a payment's charges, refunds and disputes at one provider.
fn provider_movements(payment: &Payment, provider: &str, mut times: Vec<(i64, u64)>, now_ms: u64) -> Vec<Movement> {
    let mut movements = Vec::new();
    for charge in payment.charges.iter().filter(|charge| payment.provider_of(charge).is(provider)) {
        let id = String::from_utf8_lossy(charge.reference.as_bytes());
        let currency = charge.money.currency();
        // Adds a movement. `their_id` is the provider's ID for it, and a negative amount is money paid back. If it has
        // completed (`is_done`), it takes the time of the last unused ledger entry with the same net amount.
        let mut add = |kind, their_id: String, amount: i64, fee: Option<i64>, is_done: bool| {
            let net = amount.wrapping_sub(fee.unwrap_or(0));
            let posted = times.iter().rposition(|(it, _)| *it == net && is_done);
            let at_ms = posted.map_or(now_ms, |at| times.remove(at).1);
            movements.push(Movement { provider_id: their_id, is_done, fee, ..movement(kind, amount, currency, at_ms) });
        };
        // The `overlap` is the part of a dispute that was also reported as a refund or reversal, and is listed below as
        // that. So a dispute of 100 with an overlap of 30 is listed here as -70.
        if let Some(dispute) = charge.dispute()
            && (dispute.amount > charge.overlap() || dispute.fee != 0)
        {
            if dispute.stage == DisputeStage::Won {
                add(Kind::DisputeWon, id.to_string(), dispute.amount, None, true);
            }
            let amount = charge.overlap().wrapping_sub(dispute.amount);
            add(Kind::Dispute, id.to_string(), amount, Some(dispute.fee), true);
        }
        for refund in charge.refunds() {
            add(Kind::Refund, format!("{id}/{}", refund.number), refund.amount.wrapping_neg(), None, refund.is_done);
        }
        // `outside` records the money that moved other than through Onsale's own refund requests.
        let outside = charge.outside_refunds();
        if outside.reinstated > 0 {
            add(Kind::DisputeWon, id.to_string(), outside.reinstated, None, true);
        }
        for refund in outside.withdrawn.iter().filter(|it| it.is_done) {
            add(Kind::Refund, format!("{id}/{}", refund.number), -refund.amount, None, true);
        }
        // Staff pay manual refunds from the bank account, so they count as 0 on any other provider's statement.
        let manual_factor = i64::from(provider == Payment::BANK_TRANSFER);
        let manual = outside.manual.iter().map(|(at_ms, it)| (*at_ms, it, it.amount * manual_factor));
        let reported = outside.refunds.iter().filter(|(_, it)| !it.has_failed);
        let reported = reported.map(|(at_ms, it)| (*at_ms, it, it.amount));
        for (at_ms, refund, amount) in reported.chain(manual) {
            let kind = if refund.kind == OutsideKind::Reversal { Kind::Dispute } else { Kind::Refund };
            movements
                .push(Movement { provider_id: refund.reference.clone(), ..movement(kind, -amount, currency, at_ms) });
        }
        // Take the first match, because a failed refund later posts the same amount as the charge.
        let first = times.iter().position(|(it, _)| *it == charge.money.amount);
        let at_ms = first.map_or(payment.asked_at_ms, |at| times.remove(at).1);
        let collected = movement(Kind::Charge, charge.money.amount, currency, at_ms);
        movements.push(Movement { provider_id: id.into_owned(), ..collected });
    }
    if payment.provider.is(provider) {
        describe_slow_payment(payment, &mut movements);
    }
    movements
}

/// Lists a bank transfer or direct debit as statements do, which differs from when and how the ledger recorded it.
fn describe_slow_payment(payment: &Payment, movements: &mut Vec<Movement>) {
    let charge = |amount, at_ms| movement(Kind::Charge, amount, payment.money.currency(), at_ms);
    if let Some(transfer) = payment.transfer() {
        // The bank lists each incoming transfer separately, so those replace the ledger's charges.
        movements.retain(|it| it.kind != Kind::Charge || it.currency != payment.money.currency());
        movements.extend(transfer.bookings.iter().map(|(name, amount)| {
            let at_ms = onsale_statements::transfers::booked_at_ms(&String::from_utf8_lossy(name.as_bytes()));
            charge(*amount, at_ms.unwrap_or(payment.asked_at_ms))
        }));
    } else if payment.charges.is_empty() && (payment.is_pending() || payment.was_processing()) {
        // A debit that has not succeeded is listed as an incomplete charge.
        movements.push(Movement { is_done: false, ..charge(payment.money.amount, payment.asked_at_ms) });
    } else if payment.was_processing()
        && let Some(first) = movements.iter_mut().find(|it| it.kind == Kind::Charge)
    {
        // A debit is listed on the day on which it was submitted.
        first.at_ms = payment.asked_at_ms;
    }
}

fn movement(kind: Kind, amount: i64, currency: &str, at_ms: u64) -> Movement {
    Movement {
        kind,
        provider_id: String::new(),
        amount,
        currency: currency.to_owned(),
        at_ms,
        is_done: true,
        fee: None,
    }
}

fn partner_movements(sale: &Sale, order: OrderId) -> Option<Vec<Movement>> {
    let currency = &sale.price_of_order(order)?.price_list.list.currency;
    let movements = sale
        .partner_cash_flows(order)
        .into_iter()
        .map(|(at_ms, amount)| movement(if amount < 0 { Kind::Refund } else { Kind::Charge }, amount, currency, at_ms));
    Some(movements.collect())
}
