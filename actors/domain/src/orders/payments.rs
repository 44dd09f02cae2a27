//! Money that comes through payment providers: which orders wait for it, what came for each, and what goes back.
//!
//! Remembered is how a payment stands, not what was told of it. News that changes nothing is passed over, so it does
//! not matter how often, how late or in which sequence it comes.

mod details;
mod filing;
mod history;

pub use details::{BankTransfer, PaymentDetails, Wait, mod_97};
pub use history::{
    ChargeHistory, Dispute, DisputeStage, Outside, OutsideKind, OutsideRefund, Refund, RefundStop,
};

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::bugs::{Bug, planted};
use crate::hold::Hold;
use crate::id_table::{IdTable, Slab};
use crate::ids::{BuyerId, ChannelId, HoldId, OrderId, PartnerId};
use crate::orders::Deal;
use crate::outcome::SeatRuns;
use crate::payment_reference::PaymentReference;
use crate::price::{Price, Word};
use crate::rejection::Rejection;
use filing::{Filing, replace_key};

/// Whole minor units of a currency, as the price list counts them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Money {
    /// ISO 4217.
    pub currency: [u8; 3],
    pub amount: i64,
}

impl Money {
    pub fn new(currency: &str, amount: i64) -> Money {
        Money {
            currency: currency.as_bytes().try_into().unwrap_or_default(),
            amount,
        }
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
    /// Money came for an order that nobody has placed.
    Unknown,
}

/// What becomes of money that came.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum ChargeDisposition {
    /// It pays for the order.
    Pays = 1,
    /// It goes back, and the provider has not said yet that it has.
    Owed,
    Refunded,
    /// Somebody has to look: another amount or currency than was asked for, or no such order.
    Unmatched,
}

/// A charge by its names: two providers may call theirs the same.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChargeName {
    /// The provider that has taken the money, as nodes are configured with it.
    pub provider: Word,
    /// The provider's own name for it.
    pub reference: PaymentReference,
}

stored!(ChargeName: provider reference);
stored!(Money: currency amount);

/// Money that a provider has taken.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Charge {
    /// The provider that has taken it, if that is not the payment's own.
    pub elsewhere: Option<Box<Word>>,
    /// The provider's own name for it.
    pub reference: PaymentReference,
    pub money: Money,
    pub lot: ChargeDisposition,
    /// Refunds of it that failed, and those of its parts. The next one has this number.
    pub failed: u16,
    pub later: Option<Box<ChargeHistory>>,
}

/// What an order was for whose hold has ended: it may still get the same places, if they are free.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Lapsed {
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
    /// As nodes are configured with it.
    pub provider: Word,
    /// The price.
    pub money: Money,
    /// Log time, Unix milliseconds.
    pub asked_at_ms: u64,
    pub stage: Stage,
    /// The provider may take money for it.
    pub is_open: bool,
    pub lapsed: Option<Box<Lapsed>>,
    pub charges: Vec<Charge>,
    pub deal: Option<Box<Deal>>,
    pub details: Option<Box<PaymentDetails>>,
}

impl Payment {
    /// The built-in sandbox, in which no money moves.
    pub const TEST_PROVIDER: &'static str = "onsale-test";

    /// Returns whether money has to go back.
    pub(crate) fn is_owing(&self) -> bool {
        self.charges
            .iter()
            .any(|charge| charge.due().next().is_some())
            || self.has_stopped_refund()
    }

    /// Returns when a deal without a hold has to be paid. Other payments end with their hold.
    pub fn deal_ends_ms(&self) -> Option<u64> {
        let unheld = self.deal.as_ref().filter(|deal| !deal.has_hold());
        unheld.map(|_| self.asked_at_ms.saturating_add(Deal::PAYING_MS))
    }

    /// Returns whether it pays for a season ticket.
    pub fn is_for_season(&self) -> bool {
        matches!(self.deal.as_deref(), Some(Deal::Season { .. }))
    }

    pub(crate) fn is_awaited_at(&self, now_ms: u64) -> bool {
        self.stage == Stage::Awaiting && self.deal_ends_ms().is_none_or(|end_ms| now_ms < end_ms)
    }

    /// Returns whether no provider may take money for it, and all that came has gone back.
    pub fn is_at_rest(&self) -> bool {
        let is_back = |charge: &Charge| {
            (charge.lot == ChargeDisposition::Refunded || charge.is_lost()) && charge.owed() == 0
                || charge.lot == ChargeDisposition::Pays && charge.refunded() >= charge.money.amount
        };
        !self.is_open && self.charges.iter().all(is_back)
    }

    pub(crate) fn is_unmatched(&self) -> bool {
        // Instalments need no review: they either reach the price or are owed back.
        let instalments = self.instalments().map(|(name, _)| name.reference);
        (self.charges.iter())
            .filter(|charge| instalments.as_ref() != Some(&charge.reference))
            .any(|charge| charge.lot == ChargeDisposition::Unmatched && !charge.is_lost())
    }

    /// Returns the provider that has taken a charge.
    pub fn taker(&self, charge: &Charge) -> Word {
        charge
            .elsewhere
            .as_deref()
            .copied()
            .unwrap_or(self.provider)
    }

    /// Bank transfers are forgotten last, because only their reference identifies late money.
    fn age_key(&self) -> (u64, OrderId) {
        let last = u64::from(self.transfer().is_some()) << 63;
        (self.asked_at_ms | last, self.order)
    }

    fn place(&self, name: &ChargeName) -> Option<usize> {
        (self.charges.iter()).position(|charge| {
            charge.reference == name.reference && self.taker(charge) == name.provider
        })
    }

    fn find(&self, name: &ChargeName) -> Option<&Charge> {
        self.charges.get(self.place(name)?)
    }
}

/// Payments that are over without money are kept up to this number, to say what became of them.
const OVER_MAX: usize = 65_536;
/// Payments that are open at providers or wait for a person.
const WAITING_MAX: usize = 1 << 20;
/// Charges of one order.
const CHARGES_MAX: usize = 64;

#[derive(Clone, Debug)]
pub(crate) struct Payments {
    known: IdTable<Payment>,
    /// What follows is derived from them. Of holds that wait for money:
    awaited: BTreeMap<HoldId, OrderId>,
    /// Open at the provider, the oldest first.
    open: BTreeSet<(u64, OrderId)>,
    /// Money goes back.
    owing: BTreeSet<OrderId>,
    unmatched: BTreeSet<OrderId>,
    /// Over, closed, and no money ever came: the first may be forgotten.
    over: BTreeSet<(u64, OrderId)>,
    /// The slow payments whose wait is running, by the time at which they need `SweepOrders`.
    slow: BTreeSet<(u64, OrderId)>,
}

/// No provider would confirm the end of a bank transfer.
fn close_ended_transfer(payment: &mut Payment) {
    if payment.stage != Stage::Awaiting && payment.transfer().is_some() {
        (payment.is_open, payment.lapsed) = (false, None);
    }
}

/// A payment that may be asked for, for the change that follows.
#[must_use]
pub(crate) struct NewPayment(Payment);

/// What is to happen with money that came.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// It was recorded before.
    Known,
    /// The order's hold waits for it.
    Pays,
    /// The hold is gone: it pays if the same places can be had again.
    Late(Box<Lapsed>),
    /// It goes nowhere but back, or has to be looked at.
    Kept(ChargeDisposition),
}

impl Payments {
    pub(super) fn new(hash_seed: u64) -> Payments {
        Payments {
            known: IdTable::new(hash_seed),
            awaited: BTreeMap::new(),
            open: BTreeSet::new(),
            owing: BTreeSet::new(),
            unmatched: BTreeSet::new(),
            over: BTreeSet::new(),
            slow: BTreeSet::new(),
        }
    }

    pub(crate) fn get(&self, order: OrderId) -> Option<&Payment> {
        self.known.get(order.0)
    }

    pub(super) fn contains(&self, order: OrderId) -> bool {
        self.known.contains(order.0)
    }

    /// The order for whose money a hold waits.
    pub(crate) fn awaited_by(&self, hold: HoldId) -> Option<OrderId> {
        self.awaited.get(&hold).copied()
    }

    /// Open at their provider, the oldest first.
    pub(crate) fn open(&self) -> impl Iterator<Item = &Payment> {
        self.open.iter().filter_map(|(_, order)| self.get(*order))
    }

    pub(crate) fn owing(&self) -> impl Iterator<Item = &Payment> {
        self.owing.iter().filter_map(|order| self.get(*order))
    }

    /// With money that somebody has to look at.
    pub(crate) fn unmatched(&self) -> impl Iterator<Item = &Payment> {
        self.unmatched.iter().filter_map(|order| self.get(*order))
    }

    /// How many are open, have money that goes back, and money that somebody has to look at.
    pub(crate) fn counts(&self) -> [usize; 3] {
        [self.open.len(), self.owing.len(), self.unmatched.len()]
    }

    /// Returns whether anything is open at a provider, or owed back.
    pub(crate) fn is_busy(&self) -> bool {
        !self.open.is_empty() || !self.owing.is_empty()
    }

    pub(crate) fn all(&self) -> impl Iterator<Item = &Payment> {
        self.known.iter()
    }

    pub(crate) fn table(&self) -> &IdTable<Payment> {
        &self.known
    }

    pub(super) fn slab(&self) -> Slab<Payment> {
        self.known.slab()
    }

    /// Updates the derived sets in which a payment's key has changed.
    fn refile(&mut self, old: Filing, new: Filing) {
        if let Some((hold, _)) = old.awaited {
            self.awaited.remove(&hold);
        }
        self.awaited.extend(new.awaited);
        replace_key(&mut self.open, old.open, new.open);
        replace_key(&mut self.owing, old.owing, new.owing);
        replace_key(&mut self.unmatched, old.unmatched, new.unmatched);
        replace_key(&mut self.over, old.over, new.over);
        replace_key(&mut self.slow, old.slow, new.slow);
    }

    fn file(&mut self, payment: &Payment) {
        self.refile(Filing::default(), Filing::of(payment));
    }

    /// Adds one that is not known; `false`: it is.
    pub(super) fn add(&mut self, mut payment: Payment) -> bool {
        close_ended_transfer(&mut payment);
        if self.contains(payment.order) {
            return false;
        }
        self.file(&payment);
        self.known.insert(payment.order.0, payment);
        self.forget_oldest();
        true
    }

    /// Changes one that is known. Its order must stay the same.
    pub(crate) fn change(&mut self, order: OrderId, change: impl FnOnce(&mut Payment)) {
        if let Some(payment) = self.known.get_mut(order.0) {
            let old = Filing::of(payment);
            change(payment);
            close_ended_transfer(payment);
            let new = Filing::of(payment);
            self.refile(old, new);
            self.forget_oldest();
        }
    }

    fn forget_oldest(&mut self) {
        while self.over.len() > OVER_MAX {
            if let Some((_, oldest)) = self.over.pop_first() {
                self.known.remove(oldest.0);
            }
        }
    }

    pub(super) fn check(&self) -> Result<(), Rejection> {
        match self.open.len().saturating_add(self.unmatched.len()) >= WAITING_MAX {
            true => Err(Rejection::TooManyPayments),
            false => Ok(()),
        }
    }

    pub(super) fn begin(&mut self, NewPayment(payment): NewPayment) {
        self.add(payment);
    }

    /// Returns the payments that outlast test mode, because their money may be real or a season ticket refers to them.
    /// None of them can become an order any more.
    pub(super) fn after_test(&self, hash_seed: u64) -> Payments {
        let mut kept = Payments::new(hash_seed);
        let mut all = Vec::from_iter(self.all().cloned());
        all.sort_unstable_by_key(|payment| payment.order);
        for mut payment in all {
            let is_simulated = payment.provider.is(Payment::TEST_PROVIDER)
                && payment
                    .charges
                    .iter()
                    .all(|charge| charge.elsewhere.is_none());
            if !is_simulated || payment.is_for_season() {
                payment.lapsed = None;
                if payment.stage == Stage::Awaiting {
                    payment.stage = Stage::Over;
                }
                kept.add(payment);
            }
        }
        kept
    }

    /// The hold has ended unpaid, or its order is paid by somebody else's word.
    pub(super) fn end_hold(&mut self, hold: &Hold, price: Option<Arc<Price>>) {
        let Some(order) = self.awaited_by(hold.id) else {
            return;
        };
        self.change(order, |payment| {
            payment.stage = Stage::Over;
            payment.lapsed = price.filter(|_| payment.deal.is_none()).map(|price| {
                Box::new(Lapsed {
                    seats: hold.seats.clone(),
                    price,
                })
            });
        });
    }

    /// Says what is to happen with money that came for an order.
    pub(super) fn judge(
        &self,
        order: OrderId,
        name: &ChargeName,
        money: Money,
    ) -> Result<Verdict, Rejection> {
        let Some(payment) = self.get(order) else {
            self.check()?;
            return Ok(Verdict::Kept(ChargeDisposition::Unmatched));
        };
        match payment.find(name) {
            // More came under the same name.
            Some(known)
                if known.lot == ChargeDisposition::Unmatched
                    && known.money != money
                    && known.later.is_none() => {}
            Some(_) if planted(Bug::ChargeCountedTwice) => {}
            Some(_) => return Ok(Verdict::Known),
            None if payment.charges.len() >= CHARGES_MAX => return Err(Rejection::TooManyPayments),
            None => {}
        }
        let is_right = money == payment.money || planted(Bug::AmountNotCompared);
        Ok(match payment.stage {
            Stage::Unknown => Verdict::Kept(ChargeDisposition::Unmatched),
            _ if !is_right => Verdict::Kept(ChargeDisposition::Unmatched),
            Stage::Awaiting => Verdict::Pays,
            Stage::Paid if planted(Bug::SecondPaymentKept) => Verdict::Known,
            Stage::Paid => Verdict::Kept(ChargeDisposition::Owed),
            Stage::Over if planted(Bug::LateMoneyForgotten) => Verdict::Known,
            Stage::Over => match &payment.lapsed {
                Some(lapsed) => Verdict::Late(lapsed.clone()),
                None => Verdict::Kept(ChargeDisposition::Owed),
            },
        })
    }

    /// Keeps money that was judged, and what becomes of it.
    pub(super) fn record(
        &mut self,
        order: OrderId,
        name: &ChargeName,
        (money, lot): (Money, ChargeDisposition),
        at_ms: u64,
    ) {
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
        self.change(order, |payment| {
            if lot == ChargeDisposition::Pays {
                payment.stage = Stage::Paid;
                payment.lapsed = None;
            }
            if let Some(place) = payment.place(name) {
                payment.charges.remove(place);
            }
            // Nearly every payment has one charge, and `push` would allocate room for four.
            payment.charges.reserve_exact(1);
            payment.charges.push(Charge {
                elsewhere: (name.provider != payment.provider).then(|| Box::new(name.provider)),
                reference: name.reference.clone(),
                money,
                lot,
                failed: 0,
                later: None,
            });
        });
    }

    /// A provider takes no money for it any more. If it is the one that was asked to, the hold may be paid otherwise.
    /// Returns whether that changes anything.
    pub(crate) fn close(&mut self, order: OrderId, provider: Word) -> bool {
        let payment = self.get(order);
        if payment.is_none_or(|payment| !payment.is_open || payment.provider != provider) {
            return false;
        }
        self.change(order, |payment| {
            payment.is_open = false;
            if payment.stage == Stage::Awaiting {
                payment.stage = Stage::Over;
            }
        });
        true
    }

    /// Returns the payments that are not as they should be; `pays` says for how much an order stands or a hold waits.
    pub(super) fn unsound(
        &self,
        pays: impl Fn(&Payment) -> bool,
    ) -> impl Iterator<Item = &Payment> {
        self.all().filter(move |payment| {
            let mut paying = payment
                .charges
                .iter()
                .filter(|charge| charge.lot == ChargeDisposition::Pays);
            let fits = match (payment.stage, paying.next()) {
                (Stage::Paid, Some(charge)) => charge.money == payment.money && pays(payment),
                (Stage::Awaiting, None) => payment.is_open && pays(payment),
                (Stage::Over | Stage::Unknown, None) => true,
                _ => false,
            };
            let is_lapsed = payment.lapsed.is_none() || payment.stage == Stage::Over;
            !fits || !is_lapsed || paying.next().is_some() || !payment.has_sound_details()
        })
    }

    /// Returns whether all that is derived follows from the payments.
    pub(super) fn is_filed(&self) -> bool {
        let mut anew = Payments::new(0);
        self.all().for_each(|payment| anew.file(payment));
        (&anew.awaited, &anew.open, &anew.owing) == (&self.awaited, &self.open, &self.owing)
            && anew.slow == self.slow
            && (&anew.unmatched, &anew.over) == (&self.unmatched, &self.over)
    }
}

impl NewPayment {
    pub(super) fn new(
        order: OrderId,
        hold: &Hold,
        provider: Word,
        money: Money,
        deal: Option<Box<Deal>>,
        at_ms: u64,
    ) -> NewPayment {
        NewPayment(Payment {
            order,
            hold: hold.id,
            buyer: hold.buyer,
            partner: hold.partner,
            channel: hold.channel,
            provider,
            money,
            asked_at_ms: at_ms,
            stage: Stage::Awaiting,
            is_open: true,
            lapsed: None,
            charges: Vec::new(),
            deal,
            details: None,
        })
    }
}
