//! Our side of a reconciliation: for each order, the money that should stand in a statement and the tickets that it pays for.

use std::collections::HashMap;

use domain::after_sale::Source;
use domain::ids::{OrderId, PartnerId};
use domain::ledger::{Account, Ledger};
use domain::season::Standing;
use domain::{ChargeDisposition, DisputeStage, Payment, Sale};
use payments::PaymentId;
use statements::{Kind, Movement, Order};

/// The party whose statement is compared.
#[derive(Clone, Debug)]
pub enum Collector {
    Provider(String),
    Partner(PartnerId),
}

/// The amounts that moved at providers for each order, with their times.
pub type Times = HashMap<OrderId, Vec<(i64, u64)>>;

pub fn times(books: &Ledger) -> Times {
    let mut times = Times::new();
    for posting in books.postings() {
        let at_provider = posting
            .legs
            .iter()
            .filter(|leg| matches!(leg.account, Account::Provider { .. }));
        for leg in at_provider {
            times
                .entry(posting.order)
                .or_default()
                .push((leg.amount, posting.at_ms));
        }
    }
    times
}

impl Collector {
    /// Returns the number of places to go through.
    pub fn places(&self, sale: &Sale) -> u32 {
        match self {
            Collector::Provider(_) => sale.payment_places(),
            Collector::Partner(_) => sale.orders_placed(),
        }
    }

    pub fn order_at(
        &self,
        (event, sale): (u64, &Sale),
        place: u32,
        times: &Times,
    ) -> Option<Order> {
        let (id, source, reference, mut movements) = match self {
            Collector::Provider(name) => {
                let payment = sale.payment_at(place)?;
                let order = payment.order;
                let times = times.get(&order).cloned().unwrap_or_default();
                let reference = PaymentId {
                    event,
                    order: order.0,
                }
                .to_string();
                let reference = payment
                    .transfer()
                    .map_or(reference, |it| it.reference.clone());
                (
                    order,
                    Source::Payment { order },
                    reference,
                    at_provider(payment, name, times, sale.now_ms()),
                )
            }
            Collector::Partner(partner) => {
                let order = sale.order(sale.nth_order(place)?)?;
                if order.partner != *partner || sale.lease(order.id).is_ok() {
                    return None;
                }
                let reference = String::from_utf8_lossy(order.payment.as_bytes()).into_owned();
                (
                    order.id,
                    Source::Partner,
                    reference,
                    at_partner(sale, order.id)?,
                )
            }
        };
        let heirs = sale
            .case(id)
            .into_iter()
            .flat_map(|case| &case.heirs)
            .copied();
        let is_funded =
            |order: &OrderId| sale.funds(*order).iter().any(|fund| fund.source == source);
        let funded: Vec<OrderId> = heirs.chain([id]).filter(is_funded).collect();
        let tickets = funded.iter().filter_map(|order| sale.tickets(*order).ok());
        let parts = season_parts(sale, id);
        let has_charge = movements
            .iter()
            .any(|movement| movement.kind == Kind::Charge);
        let net = movements
            .iter()
            .map(|movement| movement.amount)
            .fold(0, i64::saturating_add);
        let pays_for_tickets = !funded.is_empty() || parts > 0;
        let has_refund = movements
            .iter()
            .any(|movement| movement.kind == Kind::Refund);
        if net > 0 && !pays_for_tickets && !has_refund && is_retained(sale, id) {
            movements.push(Movement {
                kind: Kind::Refund,
                theirs: String::new(),
                amount: 0,
                fee: None,
                ..movements[0].clone()
            });
        }
        // After an exchange, a partner also refunds money that it collected under the old order's reference.
        let is_paid_elsewhere = source == Source::Partner && net <= 0;
        (!movements.is_empty()).then(|| Order {
            reference,
            tickets: if has_charge {
                (tickets.flatten().count() + parts) as u32
            } else {
                0
            },
            is_paid: has_charge && pays_for_tickets && !is_paid_elsewhere,
            movements,
        })
    }
}

/// Returns whether money that pays for no ticket was kept on purpose, as when tickets are voided or exchanged.
fn is_retained(sale: &Sale, order: OrderId) -> bool {
    let mut charges = sale
        .payment(order)
        .into_iter()
        .flat_map(|payment| &payment.charges);
    sale.case(order).is_some() && charges.all(|charge| charge.lot != ChargeDisposition::Unmatched)
}

/// Counts the events in which a payment still pays for a part of a season ticket. Each has at least one ticket.
fn season_parts(sale: &Sale, order: OrderId) -> usize {
    let sold = sale
        .season(order)
        .filter(|it| it.standing == Standing::Sold);
    let shares = sold.into_iter().flat_map(|season| &season.kept);
    shares.filter(|(_, kept)| *kept > 0).count()
}

fn at_provider(
    payment: &Payment,
    provider: &str,
    mut times: Vec<(i64, u64)>,
    now_ms: u64,
) -> Vec<Movement> {
    let mut movements = Vec::new();
    for charge in payment
        .charges
        .iter()
        .filter(|charge| payment.taker(charge).is(provider))
    {
        let id = String::from_utf8_lossy(charge.reference.as_bytes());
        let mut add = |kind, theirs: String, amount: i64, fee: Option<i64>, is_done: bool| {
            let moved = amount.wrapping_sub(fee.unwrap_or(0));
            let posted = times
                .iter()
                .rposition(|(known, _)| *known == moved && is_done);
            let at_ms = posted.map_or(now_ms, |at| times.remove(at).1);
            let currency = charge.money.currency().to_owned();
            movements.push(Movement {
                kind,
                theirs,
                amount,
                currency,
                at_ms,
                is_done,
                fee,
            });
        };
        // Money that is also reported as a refund or a reversal is listed as that.
        if let Some(dispute) = charge
            .dispute()
            .filter(|it| it.amount > charge.overlap() || it.fee != 0)
        {
            if dispute.stage == DisputeStage::Won {
                add(Kind::DisputeWon, id.to_string(), dispute.amount, None, true);
            }
            add(
                Kind::Dispute,
                id.to_string(),
                charge.overlap().wrapping_sub(dispute.amount),
                Some(dispute.fee),
                true,
            );
        }
        for refund in charge.refunds() {
            add(
                Kind::Refund,
                format!("{id}/{}", refund.number),
                refund.amount.wrapping_neg(),
                None,
                refund.is_done,
            );
        }
        let outside = charge.outside();
        if outside.reinstated > 0 {
            add(
                Kind::DisputeWon,
                id.to_string(),
                outside.reinstated,
                None,
                true,
            );
        }
        for refund in outside.withdrawn.iter().filter(|it| it.is_done) {
            add(
                Kind::Refund,
                format!("{id}/{}", refund.number),
                -refund.amount,
                None,
                true,
            );
        }
        // Only the bank's own statement shows what staff paid by hand.
        let sign = i64::from(provider == Payment::BANK_TRANSFER);
        let manual = outside
            .manual
            .iter()
            .map(|(at_ms, it)| (*at_ms, it, it.amount * sign));
        let made = outside.refunds.iter().filter(|(_, it)| !it.has_failed);
        for (at_ms, refund, amount) in made
            .map(|(at_ms, it)| (*at_ms, it, it.amount))
            .chain(manual)
        {
            movements.push(Movement {
                kind: if refund.kind == domain::OutsideKind::Reversal {
                    Kind::Dispute
                } else {
                    Kind::Refund
                },
                theirs: refund.reference.clone(),
                amount: -amount,
                currency: charge.money.currency().to_owned(),
                at_ms,
                is_done: true,
                fee: None,
            });
        }
        // A failed refund comes back with the charge's amount, and is later.
        let first = times
            .iter()
            .position(|(known, _)| *known == charge.money.amount);
        movements.push(Movement {
            kind: Kind::Charge,
            theirs: id.into_owned(),
            amount: charge.money.amount,
            currency: charge.money.currency().to_owned(),
            at_ms: first.map_or(payment.asked_at_ms, |at| times.remove(at).1),
            is_done: true,
            fee: None,
        });
    }
    if payment.provider.is(provider) {
        describe_slow_payment(payment, &mut movements);
    }
    movements
}

/// Lists the money of a slow payment as statements do, which is not when or how we recorded it.
fn describe_slow_payment(payment: &Payment, movements: &mut Vec<Movement>) {
    let charge = |amount, at_ms, is_done| Movement {
        kind: Kind::Charge,
        theirs: String::new(),
        amount,
        currency: payment.money.currency().to_owned(),
        at_ms,
        is_done,
        fee: None,
    };
    if let Some(transfer) = payment.transfer() {
        movements.retain(|it| it.kind != Kind::Charge || it.currency != payment.money.currency());
        movements.extend(transfer.bookings.iter().map(|(name, amount)| {
            let at_ms =
                statements::transfers::booked_at_ms(&String::from_utf8_lossy(name.as_bytes()));
            charge(*amount, at_ms.unwrap_or(payment.asked_at_ms), true)
        }));
    } else if payment.charges.is_empty() && (payment.is_pending() || payment.was_processing()) {
        movements.push(charge(payment.money.amount, payment.asked_at_ms, false));
    } else if payment.was_processing()
        && let Some(first) = movements.iter_mut().find(|it| it.kind == Kind::Charge)
    {
        // A debit is listed on the day on which it was submitted.
        first.at_ms = payment.asked_at_ms;
    }
}

fn at_partner(sale: &Sale, order: OrderId) -> Option<Vec<Movement>> {
    let currency = &sale.price_of_order(order)?.by.list.currency;
    let movements = sale
        .at_partner(order)
        .into_iter()
        .map(|(at_ms, amount)| Movement {
            kind: if amount < 0 {
                Kind::Refund
            } else {
                Kind::Charge
            },
            theirs: String::new(),
            amount,
            currency: currency.clone(),
            at_ms,
            is_done: true,
            fee: None,
        });
    Some(movements.collect())
}
