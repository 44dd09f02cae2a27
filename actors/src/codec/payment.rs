//! Builds the payment status of an order as partners see it (`onsale.channel.v1.Payment`).

use bytes::Bytes;
use onsale_core::hold::Hold;
use onsale_core::ids::{OrderId, PartnerId};
use onsale_core::order::{Order, OrderState};
use onsale_core::orders::{Charge, Stage};
use onsale_core::rejection::Rejection;
use onsale_domain::Sale;
use onsale_domain::event::PriceWithList;
use onsale_domain::orders::basket_part::Basket;
use onsale_domain::orders::season_part::{PURCHASE_ROUND, Season, SeasonStatus};
use onsale_proto::channel::v1::{BankTransfer, BasketHold, GetBasketResponse, Payment, PaymentState};

/// The payment page closes this long before the hold expires, or a quarter of the hold's lifetime if that is less, so
/// that a buyer who pays at the last second still gets the seats.
const MARGIN_MS: u64 = 30_000;

/// Returns the payment status of one of the partner's own orders. The caller fills in the payment page's URL.
pub fn status(sale: &Sale, id: OrderId, partner: PartnerId) -> Result<Payment, Rejection> {
    let Some(payment) = sale.payment(id) else {
        // A free basket has no payment, but its events need time to decide.
        let basket = sale.coordinated_basket(id);
        if basket.is_some_and(|it| it.partner == partner) && sale.is_basket_settling(id) {
            return Ok(Payment { order_id: bytes(id.0), state: PaymentState::Closing.into(), ..Payment::default() });
        }
        return match (sale.order(id), sale.price_of_order(id)) {
            (Some(order), Some(priced)) if order.partner == partner => free_status(&order, &priced),
            _ => Err(Rejection::UnknownPayment),
        };
    };
    if payment.partner != partner {
        return Err(Rejection::UnknownPayment);
    }
    // Sums one amount over the charges, ignoring bank transfers in a foreign currency.
    let sum = |part: fn(&Charge) -> i64| {
        payment
            .charges
            .iter()
            .filter(|it| payment.transfer().is_none() || it.money.currency == payment.money.currency)
            .map(part)
            .fold(0, i64::saturating_add)
    };
    // An exchange, resale or voucher purchase (a *deal*) may have its own deadline. Like the hold below, it matters
    // only while the payment is still awaited.
    let deal_ends_ms = payment.deal_ends_ms().filter(|_| payment.stage == Stage::Awaiting);
    // The order has an after-sale record, and no valid tickets left.
    let is_cancelled = || sale.after_sale_record(id).is_some() && sale.tickets(id).is_err();
    let hold = sale.hold(payment.hold).filter(|_| payment.stage == Stage::Awaiting);
    Ok(Payment {
        order_id: bytes(payment.order.0),
        hold_id: bytes(payment.hold.0),
        state: match payment.stage {
            Stage::Awaiting if payment.is_processing() => PaymentState::Processing,
            Stage::Awaiting => PaymentState::Awaiting,
            Stage::Paid if sale.is_exchange_deciding(id) => PaymentState::Closing,
            Stage::Paid if payment.is_for_exchange() => {
                sale.tickets(id).map_or(PaymentState::Over, |_| PaymentState::Paid)
            }
            Stage::Paid if sale.basket(id).is_some() => basket_state(sale, id),
            Stage::Paid if payment.spans_events() => season_state(sale.season(id)),
            Stage::Paid if is_cancelled() => PaymentState::Over,
            Stage::Paid => PaymentState::Paid,
            // The hold has ended, but the provider may still collect money, or a statement show it.
            Stage::Over if payment.is_open || payment.awaits_statement(sale.now_ms()) => PaymentState::Closing,
            Stage::Over | Stage::Unknown => PaymentState::Over,
        }
        .into(),
        provider: payment.provider.as_str().to_owned(),
        currency: payment.money.currency().to_owned(),
        amount: payment.money.amount,
        url: String::new(),
        statement_descriptor: sale.policy().statement_descriptor.clone(),
        // Only the other events of a basket know their tickets.
        ticket_count: (hold.filter(|_| sale.basket(id).is_none())).map_or(0, |hold| sale.counted_tickets(&hold.seats)),
        started_at_ms: payment.asked_at_ms,
        pay_until_ms: match deal_ends_ms {
            Some(end_ms) => end_ms - MARGIN_MS,
            None if payment.is_processing() => payment.slow_deadline_ms(),
            None => hold.map_or(0, pay_until_ms),
        },
        refusal: match payment.stage {
            Stage::Paid => String::new(),
            _ => payment.refusal().to_owned(),
        },
        allows_slow_methods: payment.allows_slow(),
        was_processing: payment.was_processing(),
        transfer: payment.transfer().map(|transfer| {
            let account = sale.account_to_pay(transfer);
            Box::new(BankTransfer {
                account_holder: account.holder.clone(),
                iban: account.iban.clone(),
                bic: account.bic.clone(),
                bank_name: account.bank_name.clone(),
                reference: transfer.reference.clone(),
                received: payment.received(),
            })
        }),
        refund_due: sum(Charge::owed),
        refunded: sum(Charge::refunded),
        // Part of a bank transfer that waits for the rest is not reported as unmatched.
        unmatched: sum(Charge::unmatched) - payment.instalments().map_or(0, |(_, money)| money.amount),
    })
}

/// Returns the state of a season ticket's payment after the money has arrived. It is paid once every event has its
/// order.
fn season_state(season: Option<&Season>) -> PaymentState {
    let Some(season) = season else {
        return PaymentState::Over;
    };
    // The events buy their parts in a two-phase commit. `standing` is its outcome so far. The season is *pinned* until
    // the decision, and *idle* once every event has acknowledged it.
    match season.standing {
        SeasonStatus::Unsold if season.is_pinned() => PaymentState::Closing,
        SeasonStatus::Sold if season.round == PURCHASE_ROUND && !season.is_idle() => PaymentState::Closing,
        SeasonStatus::Sold => PaymentState::Paid,
        SeasonStatus::Unsold | SeasonStatus::Cancelled => PaymentState::Over,
    }
}

/// Returns the state of a basket's payment after the money has arrived.
fn basket_state(sale: &Sale, id: OrderId) -> PaymentState {
    if sale.is_basket_settling(id) {
        PaymentState::Closing
    } else if sale.order(id).is_some() {
        PaymentState::Paid
    } else {
        PaymentState::Over
    }
}

pub fn basket(sale: &Sale, basket: &Basket) -> GetBasketResponse {
    let parts = basket.parts.iter().map(|part| BasketHold {
        event_id: part.event.0,
        hold_id: bytes(part.hold.0),
        total: part.total,
    });
    GetBasketResponse {
        order_id: bytes(basket.order.0),
        parts: parts.collect(),
        is_settling: sale.is_basket_settling(basket.order),
    }
}

/// Builds the status of a free order, which has no stored payment.
fn free_status(order: &Order, priced: &PriceWithList) -> Result<Payment, Rejection> {
    if priced.price.total > 0 {
        return Err(Rejection::UnknownPayment);
    }
    Ok(Payment {
        order_id: bytes(order.id.0),
        hold_id: bytes(order.hold.0),
        state: match order.state {
            OrderState::Paid => PaymentState::Paid,
            OrderState::Cancelled => PaymentState::Over,
        }
        .into(),
        currency: priced.price_list.list.currency.clone(),
        ..Payment::default()
    })
}

/// Returns when the payment page closes: 30 seconds before a 10-minute hold expires, or 15 before a 1-minute one.
fn pay_until_ms(hold: &Hold) -> u64 {
    let lifetime_ms = hold.deadline_ms.saturating_sub(hold.placed_at_ms);
    hold.deadline_ms.saturating_sub(MARGIN_MS.min(lifetime_ms / 4))
}

fn bytes(id: u128) -> Bytes {
    Bytes::copy_from_slice(&id.to_be_bytes())
}
