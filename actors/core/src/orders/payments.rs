//! Provider payments: the orders that await money, the charges that arrived for each, and their refunds.
//!
//! Only a payment's current state is stored, not its webhooks. An update that changes nothing is ignored, so updates
//! may be duplicated, delayed or reordered.
//!
//! `planted(..)` enables a deliberate bug for mutation tests, and is always false in production.

pub(crate) mod details;
pub(crate) mod history;
mod index_keys;
mod instalments;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

pub use details::{BankAccount, BankTransfer, PaymentDetails, WaitStage, mod_97};
pub use history::lost::{LostRefund, TicketMatch};
pub use history::outside::{OutsideKind, OutsideRefund, OutsideRefunds};
pub use history::repayments::{Payee, Repayment, Span};
pub use history::stops::RefundStop;
pub use history::{ChargeHistory, Dispute, DisputeStage, Refund};
use index_keys::{IndexKeys, replace_key};

use crate::bugs::{Bug, planted};
use crate::collections::{IdTable, Slab};
use crate::hold::Hold;
use crate::ids::{BuyerId, ChannelId, HoldId, OrderId, PartnerId};
use crate::orders::Deal;
use crate::outcome::SeatRuns;
use crate::payment_reference::PaymentReference;
use crate::price::{Price, ShortString};
use crate::rejection::Rejection;

/// An amount in minor units, with the price list's number of decimals.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Money {
    /// ISO 4217.
    pub currency: [u8; 3],
    pub amount: i64,
}

impl Money {
    pub fn new(currency: &str, amount: i64) -> Money {
        Money { currency: currency.as_bytes().try_into().unwrap_or_default(), amount }
    }

    pub fn currency(&self) -> &str {
        core::str::from_utf8(&self.currency).unwrap_or_default()
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum Stage {
    /// Its hold waits for the money.
    Awaiting = 1,
    Paid,
    /// The hold ended unpaid, the provider has closed the payment, or the order was cancelled.
    Over,
    /// A charge arrived for an unknown order.
    Unknown,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum ChargeDisposition {
    /// It pays for the order.
    Pays = 1,
    /// It must be refunded, and the provider has not confirmed the refund yet.
    Owed,
    Refunded,
    /// It needs review by staff, because the amount or currency is wrong, or the order is unknown.
    Unmatched,
}

/// Identifies a charge. References are unique only within one provider.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChargeName {
    /// The provider's name in the node configuration.
    pub provider: ShortString,
    /// The provider's ID for the charge.
    pub reference: PaymentReference,
}

stored!(ChargeName: provider reference);
stored!(Money: currency amount);
stored!(ChargeDisposition: 1 Pays, 2 Owed, 3 Refunded, 4 Unmatched);
stored!(Charge: elsewhere reference money disposition next_refund_number history);

/// Money that a provider has collected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Charge {
    /// The provider that collected it, if that differs from the payment's provider.
    pub elsewhere: Option<Box<ShortString>>,
    /// The provider's ID for the charge.
    pub reference: PaymentReference,
    pub money: Money,
    pub disposition: ChargeDisposition,
    /// The next refund number. Each failed or partial refund uses one up.
    pub next_refund_number: u16,
    /// The charge's partial refunds and dispute, if it has any.
    pub history: Option<Box<ChargeHistory>>,
}

/// The contents of an expired hold. A late payment still buys these seats if they are available.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExpiredHold {
    pub seats: SeatRuns,
    pub price: Arc<Price>,
}

/// An order that is paid through a provider.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Payment {
    pub order: OrderId,
    pub hold: HoldId,
    pub buyer: BuyerId,
    pub partner: PartnerId,
    pub channel: ChannelId,
    /// The provider's name in the node configuration.
    pub provider: ShortString,
    pub money: Money,
    /// The log time at which the payment was started, in Unix milliseconds.
    pub asked_at_ms: u64,
    pub stage: Stage,
    /// Whether the provider may still collect money.
    pub is_open: bool,
    /// The hold's seats and price, kept after it expires in case the money arrives late.
    pub lapsed: Option<Box<ExpiredHold>>,
    pub charges: Vec<Charge>,
    /// The exchange, voucher, resale or season ticket that is part of this purchase, if any.
    pub deal: Option<Box<Deal>>,
    pub details: Option<Box<PaymentDetails>>,
}

impl Payment {
    /// The built-in sandbox, in which no money moves.
    pub const TEST_PROVIDER: &'static str = "onsale-test";

    /// Returns whether a refund is due or stopped.
    pub fn is_owing(&self) -> bool {
        let has_due_refund = |charge: &Charge| charge.due_refunds().next().is_some();
        self.charges.iter().any(has_due_refund) || self.has_stopped_refund()
    }

    /// Returns when a deal without a hold has to be paid. Other payments end with their hold.
    pub fn deal_ends_ms(&self) -> Option<u64> {
        let lacks_hold = self.deal.as_ref().is_some_and(|deal| !deal.has_hold());
        lacks_hold.then(|| self.asked_at_ms.saturating_add(Deal::PAYING_MS))
    }

    /// Returns whether it pays for a season ticket, a basket or an exchange between dates. Such a charge may precede
    /// its order.
    pub fn spans_events(&self) -> bool {
        matches!(self.deal.as_deref(), Some(Deal::AcrossEvents { .. } | Deal::DateExchange))
    }

    pub fn is_awaited_at(&self, now_ms: u64) -> bool {
        self.stage == Stage::Awaiting && self.deal_ends_ms().is_none_or(|end_ms| now_ms < end_ms)
    }

    /// Returns whether the payment is closed, and all its charges have been refunded or lost in disputes.
    pub fn is_closed_and_repaid(&self) -> bool {
        let is_repaid = |charge: &Charge| {
            (charge.disposition == ChargeDisposition::Refunded || charge.is_lost()) && charge.owed() == 0
                || charge.disposition == ChargeDisposition::Pays && charge.refunded() >= charge.money.amount
        };
        !self.is_open && self.charges.iter().all(is_repaid)
    }

    pub fn is_unmatched(&self) -> bool {
        // Instalments need no review: they either reach the price or are owed back.
        let instalments = self.instalments().map(|(name, _)| name.reference);
        self.charges
            .iter()
            .filter(|charge| instalments.as_ref() != Some(&charge.reference))
            .any(|charge| charge.disposition == ChargeDisposition::Unmatched && !charge.is_lost())
    }

    pub fn provider_of(&self, charge: &Charge) -> ShortString {
        *charge.elsewhere.as_deref().unwrap_or(&self.provider)
    }

    /// Bank transfers are evicted last, because only their reference identifies late money.
    fn eviction_key(&self) -> (u64, OrderId) {
        // The smallest key is evicted first, and the top bit puts a key after all plain timestamps.
        let evict_last_bit = u64::from(self.transfer().is_some()) << 63;
        (self.asked_at_ms | evict_last_bit, self.order)
    }

    fn index_of(&self, name: &ChargeName) -> Option<usize> {
        self.charges
            .iter()
            .position(|charge| charge.reference == name.reference && self.provider_of(charge) == name.provider)
    }

    fn find(&self, name: &ChargeName) -> Option<&Charge> {
        self.charges.get(self.index_of(name)?)
    }
}

/// The most payments that are kept after ending unpaid, so that their status can still be reported.
const ENDED_MAX: usize = 65_536;
/// The most payments that are open or unmatched.
const WAITING_MAX: usize = 1 << 20;
const CHARGES_MAX: usize = 64;

/// All payments by order ID. The other fields are indexes derived from `table`.
#[derive(Clone, Debug)]
pub struct Payments {
    table: IdTable<Payment>,
    /// The order for which each hold awaits money.
    awaited: BTreeMap<HoldId, OrderId>,
    /// Payments that are open at the provider, oldest first.
    open: BTreeSet<(u64, OrderId)>,
    /// Payments with a refund that is due or stopped.
    owing: BTreeSet<OrderId>,
    unmatched: BTreeSet<OrderId>,
    /// Payments that closed without any charge, in eviction order.
    ended: BTreeSet<(u64, OrderId)>,
    /// Pending bank transfers and direct debits, by the time at which `SweepOrders` must next handle them.
    slow: BTreeSet<(u64, OrderId)>,
}

/// Closes a bank transfer that is no longer awaited, because there is no provider to report that.
fn close_ended_transfer(payment: &mut Payment) {
    if payment.stage != Stage::Awaiting && payment.transfer().is_some() {
        payment.is_open = false;
        if !payment.counts_booking_day() {
            payment.lapsed = None;
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ChargeMatch {
    Duplicate,
    /// The order's hold awaits it.
    Pays,
    /// The hold has expired. The charge pays for the order if the same places are still available.
    Late(Box<ExpiredHold>),
    /// The charge pays for nothing, and is refunded or left for review.
    Unused(ChargeDisposition),
}

impl Payments {
    pub fn new(hash_seed: u64) -> Payments {
        Payments {
            table: IdTable::new(hash_seed),
            awaited: BTreeMap::new(),
            open: BTreeSet::new(),
            owing: BTreeSet::new(),
            unmatched: BTreeSet::new(),
            ended: BTreeSet::new(),
            slow: BTreeSet::new(),
        }
    }

    #[inline]
    pub fn get(&self, order: OrderId) -> Option<&Payment> {
        self.table.get(order.0)
    }

    pub fn contains(&self, order: OrderId) -> bool {
        self.table.contains(order.0)
    }

    pub fn awaited_by(&self, hold: HoldId) -> Option<OrderId> {
        self.awaited.get(&hold).copied()
    }

    /// Returns the payments that are open at their provider, oldest first.
    pub fn open(&self) -> impl Iterator<Item = &Payment> {
        self.open.iter().filter_map(|(_, order)| self.get(*order))
    }

    pub fn owing(&self) -> impl Iterator<Item = &Payment> {
        self.owing.iter().filter_map(|order| self.get(*order))
    }

    /// Returns the payments with a charge that staff must review.
    pub fn unmatched(&self) -> impl Iterator<Item = &Payment> {
        self.unmatched.iter().filter_map(|order| self.get(*order))
    }

    /// Returns the numbers of open, owing and unmatched payments.
    pub fn counts(&self) -> [usize; 3] {
        [self.open.len(), self.owing.len(), self.unmatched.len()]
    }

    /// Returns whether anything is open at a provider, or owed back.
    #[inline]
    pub fn is_busy(&self) -> bool {
        !self.open.is_empty() || !self.owing.is_empty()
    }

    pub fn all(&self) -> impl Iterator<Item = &Payment> {
        self.table.iter()
    }

    pub fn table(&self) -> &IdTable<Payment> {
        &self.table
    }

    pub fn slab(&self) -> Slab<Payment> {
        self.table.slab()
    }

    fn reindex(&mut self, old: IndexKeys, new: IndexKeys) {
        if let Some((hold, _)) = old.awaited {
            self.awaited.remove(&hold);
        }
        self.awaited.extend(new.awaited);
        replace_key(&mut self.open, old.open, new.open);
        replace_key(&mut self.owing, old.owing, new.owing);
        replace_key(&mut self.unmatched, old.unmatched, new.unmatched);
        replace_key(&mut self.ended, old.ended, new.ended);
        replace_key(&mut self.slow, old.slow, new.slow);
    }

    fn add_to_indexes(&mut self, payment: &Payment) {
        self.reindex(IndexKeys::default(), IndexKeys::new(payment));
    }

    /// Adds a payment. Returns `false` if its order already has one.
    pub fn add(&mut self, mut payment: Payment) -> bool {
        close_ended_transfer(&mut payment);
        if self.contains(payment.order) {
            return false;
        }
        self.add_to_indexes(&payment);
        self.table.insert(payment.order.0, payment);
        self.evict_oldest();
        true
    }

    /// Updates a payment, if it exists. Its order ID must stay the same.
    pub fn update(&mut self, order: OrderId, update: impl FnOnce(&mut Payment)) {
        if let Some(payment) = self.table.get_mut(order.0) {
            let old = IndexKeys::new(payment);
            update(payment);
            close_ended_transfer(payment);
            let new = IndexKeys::new(payment);
            self.reindex(old, new);
            self.evict_oldest();
        }
    }

    fn evict_oldest(&mut self) {
        while self.ended.len() > ENDED_MAX {
            if let Some((_, oldest)) = self.ended.pop_first() {
                self.table.remove(oldest.0);
            }
        }
    }

    pub(super) fn check_capacity(&self) -> Result<(), Rejection> {
        if self.open.len().saturating_add(self.unmatched.len()) >= WAITING_MAX {
            Err(Rejection::TooManyPayments)
        } else {
            Ok(())
        }
    }

    /// Returns the payments that outlast test mode, because their money may be real or a season ticket refers to them.
    /// None of them can become an order any more.
    pub(super) fn retained_after_test_mode(&self, hash_seed: u64, ends_transfers: bool) -> Self {
        let mut remaining = Payments::new(hash_seed);
        let mut all = Vec::from_iter(self.all().cloned());
        all.sort_unstable_by_key(|payment| payment.order);
        for mut payment in all {
            let is_test_transfer = ends_transfers && payment.provider.is(Payment::BANK_TRANSFER);
            let is_simulated = (is_test_transfer || payment.provider.is(Payment::TEST_PROVIDER))
                && payment.charges.iter().all(|it| it.elsewhere.is_none());
            if !is_simulated || payment.spans_events() {
                payment.lapsed = None;
                if payment.stage == Stage::Awaiting {
                    payment.stage = Stage::Over;
                }
                remaining.add(payment);
            }
        }
        remaining
    }

    /// Ends the wait of a hold that ended unpaid. With a `price`, a late payment may still buy its seats.
    pub(super) fn end_hold(&mut self, hold: &Hold, price: Option<Arc<Price>>) {
        let Some(order) = self.awaited_by(hold.id) else {
            return;
        };
        self.update(order, |payment| {
            payment.stage = Stage::Over;
            // A deal such as an exchange cannot be completed late, unless `ReopenTransfer` can await it again.
            payment.lapsed = price
                .filter(|_| payment.deal.is_none() || payment.counts_booking_day())
                .map(|price| Box::new(ExpiredHold { seats: hold.seats.clone(), price }));
        });
    }

    pub(super) fn classify(&self, order: OrderId, name: &ChargeName, money: Money) -> Result<ChargeMatch, Rejection> {
        let Some(payment) = self.get(order) else {
            self.check_capacity()?;
            return Ok(ChargeMatch::Unused(ChargeDisposition::Unmatched));
        };
        match payment.find(name) {
            // An unmatched charge is reported again with a different amount, so it is classified again.
            Some(existing)
                if existing.disposition == ChargeDisposition::Unmatched
                    && existing.money != money
                    && existing.history.is_none() => {}
            Some(_) if planted(Bug::ChargeCountedTwice) => {}
            Some(_) => return Ok(ChargeMatch::Duplicate),
            None if payment.charges.len() >= CHARGES_MAX => return Err(Rejection::TooManyPayments),
            None => {}
        }
        let has_right_amount = money == payment.money || planted(Bug::AmountNotCompared);
        Ok(match payment.stage {
            Stage::Unknown => ChargeMatch::Unused(ChargeDisposition::Unmatched),
            _ if !has_right_amount => ChargeMatch::Unused(ChargeDisposition::Unmatched),
            Stage::Awaiting => ChargeMatch::Pays,
            Stage::Paid if planted(Bug::SecondPaymentKept) => ChargeMatch::Duplicate,
            Stage::Paid => ChargeMatch::Unused(ChargeDisposition::Owed),
            Stage::Over if planted(Bug::LateMoneyForgotten) => ChargeMatch::Duplicate,
            Stage::Over => match &payment.lapsed {
                Some(lapsed) => ChargeMatch::Late(lapsed.clone()),
                None => ChargeMatch::Unused(ChargeDisposition::Owed),
            },
        })
    }

    /// Adds or replaces a classified charge.
    pub fn record(
        &mut self,
        order: OrderId,
        name: &ChargeName,
        money: Money,
        disposition: ChargeDisposition,
        at_ms: u64,
    ) {
        // Money for an unknown order gets a placeholder payment, whose IDs are all 0.
        if !self.contains(order) {
            self.add(Payment {
                order,
                hold: HoldId(0),
                buyer: BuyerId(0),
                partner: PartnerId(0),
                channel: ChannelId(0),
                provider: name.provider,
                money: Money::default(),
                asked_at_ms: at_ms,
                stage: Stage::Unknown,
                is_open: false,
                lapsed: None,
                charges: Vec::new(),
                deal: None,
                details: None,
            });
        }
        self.update(order, |payment| {
            if disposition == ChargeDisposition::Pays {
                payment.stage = Stage::Paid;
                payment.lapsed = None;
            }
            if let Some(index) = payment.index_of(name) {
                payment.charges.remove(index);
            }
            // Nearly every payment has one charge, and `push` would allocate room for four.
            payment.charges.reserve_exact(1);
            payment.charges.push(Charge {
                elsewhere: (name.provider != payment.provider).then(|| Box::new(name.provider)),
                reference: name.reference.clone(),
                money,
                disposition,
                next_refund_number: 0,
                history: None,
            });
        });
    }

    /// Closes a payment if `provider` is its own, after which the hold can be paid in another way. Returns whether
    /// anything changed.
    pub fn close(&mut self, order: OrderId, provider: ShortString) -> bool {
        let payment = self.get(order);
        if payment.is_none_or(|payment| !payment.is_open || payment.provider != provider) {
            return false;
        }
        self.update(order, |payment| {
            payment.is_open = false;
            if payment.stage == Stage::Awaiting {
                payment.stage = Stage::Over;
            }
        });
        true
    }

    /// Returns the inconsistent payments. `matches_purchase` compares a payment with its hold or order.
    pub(super) fn inconsistent(&self, matches_purchase: impl Fn(&Payment) -> bool) -> impl Iterator<Item = &Payment> {
        self.all().filter(move |payment| {
            let mut paying = payment.charges.iter().filter(|charge| charge.disposition == ChargeDisposition::Pays);
            // A paid payment has exactly one paying charge, for the full price. No other payment has any.
            let fits = match (payment.stage, paying.next()) {
                (Stage::Paid, Some(charge)) => charge.money == payment.money && matches_purchase(payment),
                (Stage::Awaiting, None) => payment.is_open && matches_purchase(payment),
                (Stage::Over | Stage::Unknown, None) => true,
                _ => false,
            };
            let lapse_fits = payment.lapsed.is_none() || payment.stage == Stage::Over;
            !fits || !lapse_fits || paying.next().is_some() || !payment.has_valid_details()
        })
    }

    pub(super) fn indexes_are_valid(&self) -> bool {
        let mut fresh = Payments::new(0);
        self.all().for_each(|payment| fresh.add_to_indexes(payment));
        (&fresh.awaited, &fresh.open, &fresh.owing) == (&self.awaited, &self.open, &self.owing)
            && fresh.slow == self.slow
            && (&fresh.unmatched, &fresh.ended) == (&self.unmatched, &self.ended)
    }
}

/// An ISO 4217 code.
pub type Currency = [u8; 3];
