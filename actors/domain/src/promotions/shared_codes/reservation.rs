//! Asks the organiser for the uses of shared promo codes that one hold needs. The hold is rejected as pending until the
//! answer arrives, and its caller retries.
//!
//! A reservation lasts from a command's first attempt to its final outcome. If the organiser denies it, the next attempt
//! is priced with what is left.

use onsale_core::ids::{HoldId, SaleId};
use onsale_core::orders::Prices;
use onsale_core::outcome::Outcome;
use onsale_core::price::Price;
use onsale_core::promo_codes::shared::{Allowance, Amounts, Counter, amount_of};
use onsale_core::rejection::Rejection;
use onsale_core::stored;

use super::ToOrganiser;
use super::offers::GetAllowance;
use super::share::{Share, ShareId};
use crate::command::{Command, Service};
use crate::protocol::Serial;
use crate::sale::Sale;

/// A command is refused if the organiser has not answered within this time.
const WAIT_MS: u64 = 2_000;
/// A denial counts only if it was asked for this long after the first attempt. A buyer may have released the code in
/// another event just before, and that event's report may still be on its way.
const RECHECK_AFTER_MS: u64 = 100;
/// A reservation ends after this time if its command is not sent again.
const LIFETIME_MS: u64 = 4_000;

/// The final refusal. With a `wait_ms` above 0, the same rejection is only pending.
const UNCONFIRMED: Rejection = Rejection::CodeUnconfirmed { wait_ms: 0 };

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Reservation {
    /// The command's first attempt.
    since_ms: u64,
    /// That attempt, or the last denial, which shows that the organiser responds. Time limits count from here.
    heard_ms: u64,
    /// The latest request, and what it asked for.
    request: Serial,
    need: Amounts,
    /// `None` until the organiser answers.
    is_granted: Option<bool>,
    /// What the organiser had left when it denied a request.
    left: Amounts,
}

stored!(Reservation: since_ms heard_ms request need is_granted left);

impl Share {
    /// Returns how much of a counter the current command has released. A changed hold can use that again.
    fn released(&self, prices: &Prices, counter: &Counter) -> i64 {
        amount_of(&self.reported, counter).saturating_sub(self.used(prices, counter)).max(0)
    }

    fn need(&self, prices: &Prices, price: &Price) -> Amounts {
        let terms = &self.current.terms;
        let mut need = prices.demand(&terms.target, price);
        need.retain(|counter, amount| {
            *amount = amount.saturating_sub(self.released(prices, counter));
            *amount > 0 && terms.limit(counter).is_some()
        });
        need
    }
}

impl Sale {
    /// Returns the limits within which a hold must be priced, because the organiser has denied it more.
    #[cold]
    pub(crate) fn allowances(&self, hold: HoldId) -> Vec<Allowance> {
        Vec::from_iter(self.extensions.shares.all.values().filter_map(|share| {
            let (mut left, prices) = (share.reservations.get(&hold)?.left.clone(), self.orders.prices()?);
            for (counter, amount) in &mut left {
                *amount = amount.saturating_add(share.released(prices, counter));
            }
            let target = share.current.terms.target.clone();
            Some(Allowance { target, left })
        }))
    }

    /// Returns the queries, each with its organiser, that show whether a quoted price is still available.
    pub fn allowance_queries(&self, price: &Price) -> Vec<(SaleId, GetAllowance)> {
        Vec::from_iter(self.extensions.shares.all.iter().filter_map(|((organiser, offer), share)| {
            let terms = &share.current.terms;
            let entered = price.codes.all().iter().filter(|it| it.target == terms.target);
            entered.clone().next()?;
            let counters = self.orders.prices()?.counters(entered.map(|it| &it.code));
            let query = GetAllowance {
                offer: *offer,
                is_test: self.rules().test_mode,
                counters: counters.filter(|it| terms.limit(it).is_some()).collect(),
            };
            (!query.counters.is_empty()).then_some((*organiser, query))
        }))
    }

    /// Succeeds if the organiser has granted all that a price needs. Otherwise it asks for that.
    #[cold]
    pub(crate) fn reserve_shared(&mut self, hold: HoldId, price: &Price) -> Result<(), Rejection> {
        let mut result = Ok(());
        for id in self.extensions.shares.ids() {
            let need = self.share_with_prices(id).map(|(share, prices)| share.need(prices, price));
            if let Some(need) = need.filter(|need| !need.is_empty()) {
                match self.reserve_from(id, hold, need) {
                    Err(pending) if pending.is_pending() => result = Err(pending),
                    other => other?,
                }
            }
        }
        result
    }

    /// Delays a late payment until it is known whether its expired hold can have its codes again.
    pub(crate) fn await_shared(&mut self, hold: HoldId, price: &Price) -> Result<(), Rejection> {
        match self.reserve_shared(hold, price) {
            Err(pending) if pending.is_pending() => Err(pending),
            _ => Ok(()),
        }
    }

    fn reserve_from(&mut self, id: ShareId, hold: HoldId, need: Amounts) -> Result<(), Rejection> {
        let now_ms = self.now_ms;
        let existing = self.extensions.shares.share(id).and_then(|it| it.reservations.get(&hold));
        let (since_ms, heard_ms) = existing.map_or((now_ms, now_ms), |it| (it.since_ms, it.heard_ms));
        let waited_ms = now_ms.saturating_sub(since_ms);
        let wait_ms = heard_ms.saturating_add(WAIT_MS).saturating_sub(now_ms);
        let pending = Err(Rejection::CodeUnconfirmed { wait_ms });
        if let Some(existing) = existing {
            let is_covered = need.iter().all(|(it, amount)| *amount <= amount_of(&existing.need, it));
            let is_denied = existing.left.iter().any(|(it, left)| amount_of(&need, it) > *left);
            match existing.is_granted {
                Some(true) if is_covered => return Ok(()),
                _ if is_denied || wait_ms == 0 => return Err(UNCONFIRMED),
                Some(false) if waited_ms < RECHECK_AFTER_MS => return pending,
                None => return pending,
                // Ask again: the grant is too small, or the denial does not rule out this need.
                Some(_) => {}
            }
        }
        // While the organiser does not answer, buyers are refused at once and its queue does not grow.
        let (organiser, _) = id;
        let oldest = self.protocol().outgoing.get(&organiser).and_then(|queue| queue.front());
        if oldest.is_some_and(|it| now_ms.saturating_sub(it.serial.issued_at_ms()) >= WAIT_MS)
            || self.extensions.protocol.check_capacity().is_err()
        {
            return Err(UNCONFIRMED);
        }
        let request = self.next_serial();
        if let Some(share) = self.share_mut(id) {
            let reservation = share.reservations.entry(hold).or_default();
            (reservation.since_ms, reservation.heard_ms) = (since_ms, heard_ms);
            reservation.request = request;
            (reservation.need, reservation.is_granted) = (need.clone(), None);
        }
        self.extensions.shares.due_ms.get_or_insert(heard_ms.saturating_add(LIFETIME_MS));
        self.send_to_owner(id, ToOrganiser::Reserve { hold, request, need });
        pending
    }

    /// Records the organiser's answer. A `denial` says what it has left, or is empty if it cannot grant at present.
    pub(super) fn answer_reservation(&mut self, id: ShareId, hold: HoldId, request: Serial, denial: Option<Amounts>) {
        let now_ms = self.now_ms;
        let reservation = self.share_mut(id).and_then(|it| it.reservations.get_mut(&hold));
        if let Some(reservation) = reservation.filter(|it| it.request == request) {
            reservation.is_granted = Some(denial.is_none());
            if denial.as_ref().is_some_and(|left| !left.is_empty()) {
                reservation.heard_ms = now_ms;
            }
            if request.issued_at_ms().saturating_sub(reservation.since_ms) >= RECHECK_AFTER_MS {
                reservation.left.extend(denial.unwrap_or_default());
            }
        }
    }

    /// Reports what a command has used or released. If its outcome is final, its reservation ends.
    #[inline(never)]
    pub(crate) fn settle_shares(&mut self, command: &Command<'_>, outcome: &Outcome) {
        let is_pending = matches!(outcome, Outcome::Rejected(rejection) if rejection.is_pending());
        let shares = &self.extensions.shares;
        let hold = if is_pending || shares.due_ms.is_none() { None } else { self.hold_priced_by(command) };
        let hold = hold.filter(|hold| shares.all.values().any(|it| it.reservations.contains_key(hold)));
        self.report_shared_use(hold.as_slice());
    }

    fn hold_priced_by(&self, command: &Command<'_>) -> Option<HoldId> {
        match command {
            Command::PlaceHold(place) => Some(place.hold),
            Command::ChangeHold(change) => Some(change.hold),
            Command::RecordCharge { order, .. } => Some(self.payment(*order)?.hold),
            Command::Service(service) => match &**service {
                Service::HoldAddOns { hold, .. } => Some(*hold),
                Service::HoldAtCounter { hold, cart, .. } | Service::HoldForOrder { hold, cart, .. } => {
                    Some(cart.replaces.filter(|id| self.seating.hold(*id).is_some()).unwrap_or(*hold))
                }
                Service::ReopenTransfer { order, .. } => self
                    .payment(*order)
                    .map(|it| it.hold)
                    .or_else(|| Some(self.commitments().late_part(*order, self.now_ms)?.own.hold)),
                Service::NotePayment { order, .. } => Some(self.payment(*order)?.hold),
                _ => None,
            },
            _ => None,
        }
    }

    /// Reports what expired holds have released, and ends abandoned reservations.
    pub(crate) fn run_share_timers(&mut self) {
        let (shares, now_ms) = (&mut self.extensions.shares, self.now_ms);
        if shares.is_empty() {
            return;
        }
        let mut abandoned = Vec::new();
        if shares.due_ms.is_some_and(|due_ms| due_ms <= now_ms) {
            let all = shares.all.values().flat_map(|it| &it.reservations);
            let ends = all.map(|(hold, it)| (*hold, it.heard_ms.saturating_add(LIFETIME_MS)));
            abandoned.extend(ends.clone().filter(|(_, at_ms)| *at_ms <= now_ms).map(|(hold, _)| hold));
            shares.due_ms = ends.map(|(_, at_ms)| at_ms).filter(|at_ms| *at_ms > now_ms).min();
        }
        self.report_shared_use(&abandoned);
    }
}
