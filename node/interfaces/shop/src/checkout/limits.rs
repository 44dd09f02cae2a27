//! Keeps one client from holding a whole hall, taking all free tickets, or guessing codes.
//!
//! A client is a signed-in person, or else a network address. Only unpaid tickets count against the first limit. An
//! instance remembers the holds that it placed, and asks the engine about them when a client reaches the limit.

use std::collections::HashMap;
use std::sync::Mutex;

use futures::future::join_all;
use onsale_units::lock;
use tokio::sync::OwnedMutexGuard;

use super::basket::{Basket, BasketId};
use super::state::{HeldBasket, is_hold_gone, is_pending};
use crate::prelude::*;
use crate::{offer, sign_in};

/// The most tickets of one basket, including add-ons.
pub const TICKETS_MAX: u32 = 40;
/// A client may always hold this many tickets, however few are left.
const ALLOWANCE_MIN: u32 = 12;
const CLIENTS_MAX: usize = 20_000;
const BASKETS_MAX: usize = 200;

const HOUR: Duration = Duration::from_secs(3_600);
const HOLDS: Limit = Limit::new("holds", 60, Duration::from_secs(60));
const WRONG_CODES: Limit = Limit::new("wrong_codes", 30, HOUR);
/// The limit after a sign-in is lower, because somebody who guesses codes can have many email addresses.
const SIGNED_IN_WRONG_CODES: Limit = Limit::new("own_wrong_codes", 8, HOUR);
const FREE_TICKETS: Limit = Limit::new("free_tickets", TICKETS_MAX, HOUR);
const FREE_ORDERS: Limit = Limit::new("free_orders", 10, HOUR);

struct Entry {
    id: BasketId,
    /// `None` for the hold of an exchange.
    browser: Option<[u8; 16]>,
    tickets: u32,
}

/// Unpaid holds by client and event ID.
type Clients = HashMap<([u8; 16], u64), Arc<tokio::sync::Mutex<Vec<Entry>>>>;

/// When `new` is full it replaces `old`, which forgets the clients that were not seen meanwhile.
#[derive(Default)]
struct Generations {
    new: Clients,
    old: Clients,
}

/// A lock on a client's unpaid holds in one event, which serializes that client's requests.
pub struct UnpaidHolds(OwnedMutexGuard<Vec<Entry>>);

impl UnpaidHolds {
    pub async fn lock(cx: &Context, event_id: u64) -> Result<UnpaidHolds, Error> {
        sign_in::limit_client(cx, &HOLDS, sign_in::WHOLE_SHOP, 1)?;
        // With limits disabled, lock per browser, so that buyers who share an address do not wait for each other.
        let client = match cx.config().limit_factor {
            0 => cx.buyer(),
            _ => sign_in::person(cx).unwrap_or_else(|| cx.client_key()),
        };
        let key = (client, event_id);
        let recent = cx.state::<Mutex<Generations>>();
        let entries = {
            let Generations { new, old } = &mut *lock(&recent);
            if new.len() >= CLIENTS_MAX {
                *old = std::mem::take(new);
            }
            Arc::clone(new.entry(key).or_insert_with(|| old.remove(&key).unwrap_or_default()))
        };
        Ok(UnpaidHolds(entries.lock_owned().await))
    }

    pub(crate) fn latest_of(&self, browser: [u8; 16]) -> Option<BasketId> {
        self.0.iter().rfind(|entry| entry.browser == Some(browser)).map(|entry| entry.id.clone())
    }

    /// Checks that a hold may have this many tickets, and counts them at once, because a call can succeed although its
    /// response is lost.
    pub async fn reserve(
        &mut self,
        cx: &Context,
        id: &BasketId,
        browser: Option<[u8; 16]>,
        tickets: u32,
    ) -> Result<(), Error> {
        let sale = offer::load(cx, id.event_id).await?;
        let available = sale.offer.tickets;
        let max = basket_max(available);
        if tickets > max {
            return Err(too_many(cx, max));
        }
        // A client may hold 5% of the remaining tickets, within fixed bounds.
        let allowed = (available / 20).clamp(ALLOWANCE_MIN, 200).saturating_mul(cx.config().limit_factor);
        if self.would_exceed(id, tickets, allowed) {
            self.refresh(cx).await?;
            if self.would_exceed(id, tickets, allowed) {
                let error = cx.invalid("checkout.too_many_baskets");
                return Err(sign_in::prompt_or(cx, error));
            }
        }
        // Keep the larger count for a hold that is being changed, because the change may fail.
        let earlier = self.0.iter().position(|entry| entry.id == *id);
        let tickets = earlier.map_or(tickets, |at| self.0.remove(at).tickets.max(tickets));
        if self.0.len() >= BASKETS_MAX {
            self.0.remove(0);
        }
        self.0.reserve_exact(1);
        self.0.push(Entry { id: id.clone(), browser, tickets });
        Ok(())
    }

    fn would_exceed(&self, id: &BasketId, tickets: u32, allowed: u32) -> bool {
        let other_baskets = self.0.iter().filter(|entry| entry.id != *id);
        let others: u32 = other_baskets.map(|entry| entry.tickets).sum();
        // An allowance of 0 disables the limit. A client's only basket is limited by `basket_max` alone.
        allowed > 0 && others > 0 && others + tickets > allowed
    }

    /// Reads the holds from the engine, and forgets those that are paid or have ended.
    async fn refresh(&mut self, cx: &Context) -> Result<(), Error> {
        let calls: Vec<_> = self.0.iter().map(|entry| entry.id.read(cx, entry.id.event_id)).collect();
        let holds = join_all(calls).await;
        for (entry, hold) in self.0.iter_mut().zip(holds) {
            entry.tickets = match hold {
                // A pending debit counts as paid, and so does a bank transfer, because the engine caps those.
                Ok(hold) if is_pending(&hold) => 0,
                Ok(hold) => hold.tickets.len() as u32,
                Err(refusal) if is_hold_gone(&refusal) => 0,
                Err(refusal) => return Err(refusal.into()),
            };
        }
        self.0.retain(|entry| entry.tickets > 0);
        Ok(())
    }
}

fn basket_max(available: u32) -> u32 {
    (available / 2).clamp(ALLOWANCE_MIN, TICKETS_MAX)
}

pub fn too_many(cx: &Context, max: u32) -> Error {
    Error::Invalid(cx.tn("checkout.too_many_tickets", max))
}

/// Returns whether paper tickets would arrive by the start or, for an event that is running, by its end.
pub(crate) fn can_post(held: &HeldBasket) -> bool {
    let (offer, event, now_ms) = (&held.sale.offer, &held.dated_event, held.hold.now_ms as i64);
    let arrives_ms = now_ms.saturating_add_unsigned(offer.post_cutoff_ms);
    let is_in_time = match event.starts_at_ms {
        0 => true,
        starts_ms if starts_ms > now_ms => arrives_ms <= starts_ms,
        _ => arrives_ms <= event.ends_at_ms,
    };
    is_in_time && !offer.paper_carriers.is_empty()
}

/// Runs a request that tries `codes` new promo codes. They count against the client's rate limit only if one is
/// unknown.
pub(crate) async fn limit_code_attempts<T>(
    cx: &Context,
    codes: usize,
    request: impl Future<Output = Result<T, Error>>,
) -> Result<T, Error> {
    let limit = sign_in::email(cx).map_or(&WRONG_CODES, |_| &SIGNED_IN_WRONG_CODES);
    if codes > 0 {
        sign_in::limit_client(cx, limit, sign_in::WHOLE_SHOP, codes as u32)?;
    }
    let result = request.await.map_err(|error| match error {
        Error::Refused(refusal) if refusal.fields.iter().any(|field| field == "codes") => {
            Refusal::new("UNKNOWN_CODE").into()
        }
        error => error,
    });
    if codes > 0 && !matches!(&result, Err(Error::Refused(refusal)) if refusal.is("UNKNOWN_CODE")) {
        cx.refund_limit(limit, &sign_in::client(cx, sign_in::WHOLE_SHOP), codes as u32);
    }
    result
}

/// Runs an order that takes no money now, and so could flood an inbox or empty a hall. It counts unless it is refused.
pub(crate) async fn limit_free_order<T>(
    cx: &Context,
    basket: &Basket,
    email: &str,
    order: impl Future<Output = Result<T, Error>>,
) -> Result<T, Error> {
    let (client, tickets) = (sign_in::client(cx, basket.id.event_id), basket.tickets.len() as u32);
    // Scale the cost so that the largest basket allowed uses up the whole limit. A ticket thus costs more when few are
    // left.
    let available = offer::load(cx, basket.id.event_id).await?.offer.tickets;
    let cost = (tickets * TICKETS_MAX / basket_max(available)).min(TICKETS_MAX);
    sign_in::limit_client(cx, &FREE_TICKETS, basket.id.event_id, cost)?;
    let mailbox = sign_in::limit_mailbox(cx, &FREE_ORDERS, email)
        .inspect_err(|_| cx.refund_limit(&FREE_TICKETS, &client, cost))?;
    order.await.inspect_err(|_| {
        cx.refund_limit(&FREE_TICKETS, &client, cost);
        cx.refund_limit(&FREE_ORDERS, &mailbox, 1);
    })
}
