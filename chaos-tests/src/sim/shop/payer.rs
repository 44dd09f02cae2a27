//! A simulated buyer in a sale with prices. It holds tickets with a promo code, pays on the provider's page on time,
//! late, twice or never, and polls the payment. In a run that loses data, it also returns single tickets.

mod calls;

use std::time::Duration;

use onsale_proto::channel::v1::tickets_service_client::TicketsServiceClient;
use onsale_proto::channel::v1::{GetTicketsRequest, PaymentState};
use rand::rngs::StdRng;
use rand::{RngExt as _, SeedableRng as _};
use tokio::time::{Instant, sleep};

use super::Shop;
use super::history::{Basket, Intent, Line, Outcome};
use super::request::id;
use crate::sim::provider::{PayResult, Provider};
use crate::sim::setup::prices::{COUPON, LUCKY};

const SEED: u64 = 0x7061_7965_7200_0000;
/// How many times a buyer polls a payment.
const POLLS: usize = 30;
/// The number of orders that a buyer keeps without cancelling one.
const ORDERS_MAX: usize = 2;
/// How many times a buyer tries the payment page during an outage.
const TRIES: usize = 6;

/// Buys until the shop closes.
pub async fn run(shop: &Shop, number: u64) {
    let Some(provider) = shop.provider() else {
        return;
    };
    let plan = shop.inner.plan.clone();
    let mut rng = StdRng::seed_from_u64(plan.seed ^ SEED ^ (number + 1) << 32);
    let sales: Vec<u64> = plan.priced_ids().collect();
    let mut paid: Vec<(u64, u128)> = Vec::new();
    // An order of which one ticket is yet to be returned. It is never cancelled, which would hide a lost return.
    let mut to_return: Option<(u64, u128)> = None;
    while !shop.is_closing() {
        sleep(Duration::from_millis(rng.random_range(0..=plan.pause_ms))).await;
        if let Some((sale, order)) = to_return.take_if(|_| rng.random_bool(0.7)) {
            shop.return_first_ticket(&mut rng, sale, order).await;
        }
        let sale = sales[rng.random_range(0..sales.len())];
        let Some((order, tickets)) = purchase(shop, provider, &mut rng, sale).await else {
            continue;
        };
        if await_payment(shop, &mut rng, sale, order).await {
            if plan.recovers && tickets > 1 && to_return.is_none() && rng.random_bool(0.5) {
                to_return = Some((sale, order));
                continue;
            }
            paid.push((sale, order));
            if rng.random_bool(0.3) {
                shop.note_cancel(sale, order);
                provider.refund_or_dispute(onsale_payments::PaymentId { event: sale, order });
            }
        }
        // Cancelling frees seats for others, and exercises refunds.
        if paid.len() > ORDERS_MAX {
            let (sale, order) = paid.swap_remove(rng.random_range(0..paid.len()));
            shop.note_cancel(sale, order);
            shop.send(&mut rng, sale, order, Intent::Cancel { order }).await;
        }
    }
}

/// Places a hold and pays for it. Returns the ID of the order that may result, and its number of tickets.
async fn purchase(shop: &Shop, provider: &Provider, rng: &mut StdRng, sale: u64) -> Option<(u128, u32)> {
    let ttl_s = shop.inner.plan.hold_ttl_s;
    let (adults, children) = (rng.random_range(1..=2), rng.random_range(0..=2));
    let line = if rng.random_bool(0.6) { Line::Best(adults + children) } else { Line::Standing(adults + children) };
    let place = Intent::Place {
        lines: vec![line],
        ttl_s,
        admitted: None,
        basket: Some(Basket {
            adults,
            children,
            code: [None, Some(COUPON), Some(COUPON), Some(LUCKY)][rng.random_range(0..4)],
        }),
    };
    let hold = shop.key();
    let Outcome::Done(held) = shop.send(rng, sale, hold, place).await else {
        return None;
    };
    sleep(Duration::from_millis(rng.random_range(0..300))).await;
    if rng.random_range(0..10) == 0 {
        shop.send(rng, sale, hold, Intent::Extend).await;
    }
    let order = shop.key();
    let payment = shop.start_payment(rng, sale, hold, order).await?;
    if let Some(total) = held.total.filter(|total| *total != payment.amount) {
        let amount = payment.amount;
        shop.report_violation(format!(
            "sale {sale}: order {order:x} costs {amount}, but its hold was quoted at {total}"
        ));
    }
    let delay_ms = match rng.random_range(0..10) {
        // The buyer releases the hold, but still pays on the open page.
        0 => {
            shop.send(rng, sale, hold, Intent::Release).await;
            0..100
        }
        1 => return None,
        // The partner confirms the hold itself, while the provider may also charge for it.
        2 => {
            let order = shop.key();
            shop.send(rng, sale, hold, Intent::Confirm { order }).await;
            0..100
        }
        3 => 500..u64::from(ttl_s) * 1_000,
        _ => 0..500,
    };
    sleep(Duration::from_millis(rng.random_range(delay_ms))).await;
    let pays_twice = rng.random_range(0..10) == 0;
    for _ in 0..=usize::from(pays_twice) {
        pay_on_page(provider, rng, &payment.url).await;
    }
    Some((order, adults + children))
}

/// Holds two tickets, pays for them and fetches them. Returns their number, and the duration of the slowest call.
pub(crate) async fn buy_two_tickets(shop: &Shop, sale: u64) -> Result<(usize, Duration), String> {
    let rng = &mut StdRng::seed_from_u64(shop.inner.plan.seed ^ SEED);
    let (hold, order, started) = (shop.key(), shop.key(), Instant::now());
    let place = Intent::Place { lines: vec![Line::Standing(2)], ttl_s: 20, admitted: None, basket: None };
    shop.send(rng, sale, hold, place).await;
    let held = Instant::now();
    let payment = shop.start_payment(rng, sale, hold, order).await.ok_or("the hold or its payment failed")?;
    let slowest = held.elapsed().max(held - started);
    pay_on_page(shop.provider().ok_or("no provider")?, rng, &payment.url).await;
    await_payment(shop, rng, sale, order).await;

    let (connections, paid) = (&shop.inner.connections, Instant::now());
    let body = GetTicketsRequest { event_id: sale, order_id: id(order), ..GetTicketsRequest::default() };
    let mut client = TicketsServiceClient::new(connections.get(shop.random_node(rng)));
    let reply = client.get_tickets(connections.request(body, shop.inner.plan.call_timeout)).await;
    let tickets = reply.map_err(|status| status.to_string())?.into_inner().tickets;
    Ok((tickets.len(), slowest.max(paid.elapsed())))
}

pub(super) async fn pay_on_page(provider: &Provider, rng: &mut StdRng, url: &str) {
    for _ in 0..TRIES {
        if provider.pay(url) != PayResult::Down {
            return;
        }
        sleep(Duration::from_millis(rng.random_range(300..1_500))).await;
    }
}

/// Polls the payment, and returns whether it was paid.
async fn await_payment(shop: &Shop, rng: &mut StdRng, sale: u64, order: u128) -> bool {
    for _ in 0..POLLS {
        sleep(Duration::from_millis(rng.random_range(100..700))).await;
        let node = shop.random_node(rng);
        match shop.read_payment(node, sale, order).await {
            Ok(PaymentState::Paid) => return true,
            Ok(PaymentState::Over) => return false,
            _ if shop.is_closing() => return false,
            _ => {}
        }
    }
    false
}
