//! The simulated buyer of the demos, the benchmarks and the chaos tests with real processes.
//!
//! A [`Buyer`] knows the steps of a purchase: their IDs and keys, what follows an unknown outcome, and what a repeated
//! submission must return. A [`Shop`] carries each call to the nodes, and retries it. The caller chooses the seats and
//! the pace, so it can run buyers in a closed loop or start one at each arrival.

mod library;
#[cfg(test)]
mod tests;

use std::fmt::Debug;

use onsale_proto::channel::v1::{Payment, PaymentState, RejectionReason};

pub use self::library::LibraryShop;
use crate::audit::ConfirmedOrder;
use crate::load::call::Id;
use crate::load::keys::SharedIds;
use crate::load::{Call, Line, Rejected, Run};

/// Selects the event's own lifetime for a hold.
pub const DEFAULT_TTL: u32 = 0;
/// The payment reference for money that the shop has collected itself.
pub(crate) const COLLECTED: &str = "paid";

/// Carries a buyer's calls.
pub trait Shop {
    /// Repeats the call with the same key until its outcome is certain, or the shop gives up. Returns its seats.
    fn send(&mut self, event: u64, key: Id, call: Call) -> impl Future<Output = Outcome<Vec<Run>>>;
}

/// A shop whose buyers can pay at a provider.
pub trait Checkout: Shop {
    /// `order` is also the idempotency key.
    fn start_payment(&mut self, event: u64, hold: Id, order: Id) -> impl Future<Output = Outcome<Payment>>;
}

pub type Outcome<T> = Result<T, Failure>;

/// Why a step has failed, after all its attempts.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum Failure {
    #[error("the event rejected a call: {0:?}")]
    Rejected(RejectionReason),
    /// The call certainly had no effect.
    #[error("{0}")]
    NotApplied(String),
    /// The call may have taken effect, or may still do so.
    #[error("{0}")]
    Unknown(String),
    #[error("the responses are inconsistent: {0}")]
    Inconsistent(String),
}

impl From<Rejected> for Failure {
    fn from(rejection: Rejected) -> Failure {
        Failure::Rejected(RejectionReason::try_from(i32::from(rejection.reason)).unwrap_or_default())
    }
}

/// How often a buyer presses the pay button.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Submits {
    Once,
    Twice,
}

/// A hold that was acknowledged.
#[derive(Clone, Debug)]
pub struct Held {
    pub event: u64,
    pub hold: Id,
    pub seats: Vec<Run>,
}

pub struct Buyer<S> {
    pub shop: S,
    ids: SharedIds,
    /// Without a visitor, each hold has a new buyer ID, so that no limit per buyer applies.
    visitor: Option<Id>,
    pass: String,
}

impl<S: Shop> Buyer<S> {
    pub fn new(shop: S, ids: SharedIds) -> Buyer<S> {
        Buyer { shop, ids, visitor: None, pass: String::new() }
    }

    /// Buys as a visitor whom the waiting room has admitted.
    pub fn admitted(self, visitor: Id, pass: String) -> Buyer<S> {
        Buyer { visitor: Some(visitor), pass, ..self }
    }

    pub fn new_id(&self) -> Id {
        self.ids.next_id()
    }

    /// Holds seats and confirms them at once.
    pub async fn buy(&mut self, event: u64, line: Line) -> Outcome<ConfirmedOrder> {
        let held = self.hold(event, vec![line], DEFAULT_TTL).await?;
        self.confirm(&held, self.new_id(), Submits::Once).await
    }

    /// The hold's ID is also its idempotency key. A hold whose outcome stays unknown may exist, so it is released.
    pub async fn hold(&mut self, event: u64, lines: Vec<Line>, ttl_s: u32) -> Outcome<Held> {
        let hold = self.new_id();
        let call = Call::PlaceHold { pass: self.pass.clone(), hold, buyer: self.visitor.unwrap_or(hold), ttl_s, lines };
        let outcome = self.shop.send(event, hold, call).await;
        if matches!(outcome, Err(Failure::Unknown(_))) {
            // If this fails too, the hold expires.
            let _released = self.send(event, Call::ReleaseHold { hold }).await;
        }
        outcome.map(|seats| Held { event, hold, seats })
    }

    pub async fn extend(&mut self, held: &Held, ttl_s: u32) -> Outcome<()> {
        self.send(held.event, Call::ExtendHold { hold: held.hold, ttl_s }).await
    }

    pub async fn release(&mut self, held: &Held) -> Outcome<()> {
        self.send(held.event, Call::ReleaseHold { hold: held.hold }).await
    }

    /// Pays the shop, and returns the order as it was acknowledged. `order` is also the idempotency key.
    pub async fn confirm(&mut self, held: &Held, order: Id, submits: Submits) -> Outcome<ConfirmedOrder> {
        let call = || Call::ConfirmHold { hold: held.hold, order, payment: COLLECTED.to_owned() };
        let mut outcome = self.shop.send(held.event, order, call()).await;
        if submits == Submits::Twice {
            let second = self.shop.send(held.event, order, call()).await;
            outcome = compare(outcome, second, |a, b| a == b);
        }
        outcome.map(|seats| ConfirmedOrder { order, seats })
    }

    pub async fn cancel(&mut self, event: u64, order: Id) -> Outcome<()> {
        self.send(event, Call::CancelOrder { order }).await
    }

    async fn send(&mut self, event: u64, call: Call) -> Outcome<()> {
        let key = self.new_id();
        self.shop.send(event, key, call).await.map(drop)
    }
}

impl<S: Checkout> Buyer<S> {
    /// Returns the payment, which has the address of the provider's page.
    pub async fn start_payment(&mut self, held: &Held, order: Id, submits: Submits) -> Outcome<Payment> {
        let first = self.shop.start_payment(held.event, held.hold, order).await;
        if submits == Submits::Once {
            return first;
        }
        let second = self.shop.start_payment(held.event, held.hold, order).await;
        compare(first, second, |a: &Payment, b: &Payment| {
            // A payment has a page only while it is awaited.
            let is_same_page = a.url == b.url || b.state() != PaymentState::Awaiting;
            is_same_page && a.order_id == b.order_id && a.amount == b.amount && a.started_at_ms == b.started_at_ms
        })
    }
}

/// Merges the outcomes of two calls with one idempotency key, which must agree if both were decided.
fn compare<T: Debug>(first: Outcome<T>, second: Outcome<T>, is_same: impl Fn(&T, &T) -> bool) -> Outcome<T> {
    let differ = match (&first, &second) {
        (Ok(a), Ok(b)) => !is_same(a, b),
        (Err(Failure::Rejected(a)), Err(Failure::Rejected(b))) => a != b,
        (Ok(_), Err(Failure::Rejected(_))) | (Err(Failure::Rejected(_)), Ok(_)) => true,
        _ => false,
    };
    if differ {
        return Err(Failure::Inconsistent(format!("one idempotency key got {first:?} and {second:?}")));
    }
    second.and(first)
}
