//! Counts each event's use of a shared promo code offer, and grants reservations while the total is within the limits.
//! A *statement* is an event's report of its whole use.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use onsale_core::collections::collect_map;
use onsale_core::ids::{HoldId, SaleId};
use onsale_core::promo_codes::shared::{Amounts, Counter, add, amount_of};
use onsale_core::stored;

use super::Events;
use crate::promotions::shared_codes::{Participation, ToEvent, ToOrganiser, VersionedCodes, VersionedTerms};

pub(crate) type Outbox = Vec<(SaleId, ToEvent)>;

/// Whether the events are in test mode, and a normalized counter.
type Total = (bool, Counter);

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Offer {
    pub current: VersionedTerms,
    pub added: VersionedCodes,
    pub accounts: BTreeMap<SaleId, Account>,
    /// What all accounts have used and reserved.
    pub(crate) totals: BTreeMap<Total, i64>,
    /// The events that owe a statement. Their use is unknown, so nothing is granted meanwhile.
    pub(crate) awaited: BTreeMap<SaleId, Cause>,
    /// By how much the totals exceeded their limits at the last count, for example because a limit was lowered.
    pub(crate) inherited_excess: BTreeMap<Total, i64>,
    /// The counters that live events have raised without a grant, until `review` has checked them.
    ungranted: BTreeSet<(SaleId, Counter)>,
    /// The recovery epoch of the last `Recap`.
    epoch: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Account {
    pub participation: Participation,
    /// The offer no longer covers the event. What it has used stays counted.
    pub has_left: bool,
    pub used: Amounts,
    pub reserved: BTreeMap<HoldId, Amounts>,
    /// The version of the codes that was sent last.
    codes_sent: u64,
}

/// Why a statement was requested. Use from before new terms does not count as overspending.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Cause {
    NewTerms,
    LostData,
}

stored!(Offer: current added accounts totals awaited inherited_excess ungranted epoch);
stored!(Account: participation has_left used reserved codes_sent);
stored!(Cause: 1 NewTerms, 2 LostData);

impl Account {
    /// Returns whether the event needs these codes, and has not confirmed them.
    pub(crate) fn lacks(&self, added: &VersionedCodes) -> bool {
        let Participation { is_offered, codes_version, .. } = self.participation;
        !self.has_left && (is_offered || codes_version > 0) && codes_version < added.version
    }

    pub(crate) fn claims(&self) -> impl Iterator<Item = (&Counter, &i64)> {
        self.used.iter().chain(self.reserved.values().flatten())
    }
}

/// Adds amounts to totals, or subtracts them if `sign` is -1.
fn add_amounts<'a>(
    totals: &mut BTreeMap<Total, i64>,
    is_test: bool,
    amounts: impl IntoIterator<Item = (&'a Counter, &'a i64)>,
    sign: i64,
) {
    for (counter, amount) in amounts {
        add(totals, (is_test, counter.normalized()), amount.saturating_mul(sign));
    }
}

impl Offer {
    pub(crate) fn new(current: VersionedTerms) -> Arc<Offer> {
        Arc::new(Offer {
            current,
            added: VersionedCodes::default(),
            accounts: BTreeMap::new(),
            totals: BTreeMap::new(),
            awaited: BTreeMap::new(),
            inherited_excess: BTreeMap::new(),
            ungranted: BTreeSet::new(),
            epoch: 0,
        })
    }

    /// Returns what is left of those counters that have a limit.
    pub(crate) fn left<'a>(&self, is_test: bool, counters: impl Iterator<Item = &'a Counter>) -> Amounts {
        collect_map(counters.filter_map(|counter| {
            let total = amount_of(&self.totals, &(is_test, counter.normalized()));
            Some((counter.clone(), self.current.terms.limit(counter)?.saturating_sub(total).max(0)))
        }))
    }

    pub(crate) fn excess(&self, total: &Total) -> i64 {
        let limit = self.current.terms.limit(&total.1);
        limit.map_or(0, |limit| amount_of(&self.totals, total).saturating_sub(limit).max(0))
    }

    pub(crate) fn set_terms(&mut self, current: VersionedTerms, events: Option<&Events>, outbox: &mut Outbox) {
        self.current = current;
        self.recount(Cause::NewTerms, outbox);
        if let Some(events) = events {
            self.cover(events, Cause::NewTerms, outbox);
        }
    }

    /// Starts and ends shares, so that exactly the events in the offer's scope have one.
    pub(crate) fn cover(&mut self, events: &Events, cause: Cause, outbox: &mut Outbox) {
        let mut covered = events.clone();
        covered.retain(|_, series| self.current.terms.covers(*series));
        for (event, account) in &mut self.accounts {
            if !account.has_left && covered.remove(event).is_none() {
                account.has_left = true;
                self.awaited.remove(event);
                outbox.push((*event, ToEvent::End));
            }
        }
        for event in covered.into_keys() {
            self.request_statement(event, cause, outbox);
        }
    }

    pub(crate) fn recount(&mut self, cause: Cause, outbox: &mut Outbox) {
        let members = self.accounts.iter().filter(|(_, it)| !it.has_left);
        for event in Vec::from_iter(members.map(|(event, _)| *event)) {
            self.request_statement(event, cause, outbox);
        }
    }

    fn request_statement(&mut self, event: SaleId, cause: Cause, outbox: &mut Outbox) {
        let account = self.accounts.entry(event).or_default();
        (account.has_left, account.codes_sent) = (false, 0);
        self.awaited.entry(event).or_insert(cause);
        outbox.push((event, ToEvent::Terms { current: self.current.clone() }));
    }

    /// Sends the codes to the events that offer them and lack this version.
    pub(crate) fn send_codes(&mut self, outbox: &mut Outbox) {
        for (event, account) in &mut self.accounts {
            if account.lacks(&self.added) && account.codes_sent < self.added.version {
                account.codes_sent = self.added.version;
                outbox.push((*event, ToEvent::Codes { added: self.added.clone() }));
            }
        }
    }

    pub(crate) fn close_account(&mut self, event: SaleId) {
        self.awaited.remove(&event);
        if let Some(account) = self.accounts.remove(&event) {
            add_amounts(&mut self.totals, account.participation.is_test, account.claims(), -1);
        }
    }

    pub(crate) fn receive(&mut self, event: SaleId, body: ToOrganiser, events: Option<&Events>, outbox: &mut Outbox) {
        match body {
            ToOrganiser::Reserve { hold, request, need } => {
                // End the hold's earlier reservation first.
                self.update(event, Amounts::new(), &[hold]);
                let result = if events.is_some() { self.reserve(event, hold, need) } else { Err(Amounts::new()) };
                let answer = match result {
                    Ok(()) => ToEvent::Granted { hold, request },
                    Err(left) => ToEvent::Denied { hold, request, left },
                };
                outbox.push((event, answer));
            }
            ToOrganiser::Update { used, settled } => self.update(event, used, &settled),
            ToOrganiser::Statement { used, participation } => {
                self.replace(event, used, participation);
                self.send_codes(outbox);
            }
            ToOrganiser::Recap { epoch, current, added } => {
                if core::mem::replace(&mut self.epoch, epoch) != epoch {
                    self.recount(Cause::LostData, outbox);
                }
                if self.current.version < current.version {
                    self.set_terms(current, events, outbox);
                }
                if self.added.version < added.version {
                    self.added = added;
                }
                if self.accounts.get(&event).is_some_and(|it| it.has_left) {
                    outbox.push((event, ToEvent::End));
                } else {
                    self.request_statement(event, Cause::LostData, outbox);
                }
            }
        }
    }

    /// Grants all of `need`, or returns what is left. The error is empty if the event has left or a statement is due.
    fn reserve(&mut self, event: SaleId, hold: HoldId, need: Amounts) -> Result<(), Amounts> {
        let account = self.accounts.get(&event).filter(|it| !it.has_left && self.awaited.is_empty());
        let is_test = account.ok_or_else(Amounts::new)?.participation.is_test;
        let left = self.left(is_test, need.keys());
        if left.iter().any(|(counter, left)| amount_of(&need, counter) > *left) {
            return Err(left);
        }
        add_amounts(&mut self.totals, is_test, &need, 1);
        self.accounts.entry(event).or_default().reserved.insert(hold, need);
        Ok(())
    }

    fn update(&mut self, event: SaleId, used: Amounts, settled: &[HoldId]) {
        let Some(account) = self.accounts.get_mut(&event) else { return };
        let (mut difference, is_test) = (BTreeMap::new(), account.participation.is_test);
        for reserved in settled.iter().filter_map(|hold| account.reserved.remove(hold)) {
            add_amounts(&mut difference, is_test, &reserved, -1);
        }
        for (counter, amount) in used {
            let increase = amount.saturating_sub(amount_of(&account.used, &counter));
            add_amounts(&mut difference, is_test, [(&counter, &increase)], 1);
            add(&mut account.used, counter, increase);
        }
        self.add_to_totals(event, difference);
    }

    fn replace(&mut self, event: SaleId, used: Amounts, participation: Participation) {
        let Some(account) = self.accounts.get_mut(&event) else { return };
        let mut difference = BTreeMap::new();
        add_amounts(&mut difference, account.participation.is_test, account.claims(), -1);
        add_amounts(&mut difference, participation.is_test, &used, 1);
        (account.used, account.participation) = (used, participation);
        account.reserved.clear();
        self.add_to_totals(event, difference);
        if participation.terms_version >= self.current.version {
            self.awaited.remove(&event);
        }
    }

    fn add_to_totals(&mut self, event: SaleId, difference: BTreeMap<Total, i64>) {
        let knew_terms = self.awaited.get(&event) != Some(&Cause::NewTerms);
        for (total, increase) in difference {
            add(&mut self.totals, total.clone(), increase);
            if increase > 0
                && knew_terms
                && self.excess(&total) > 0
                // Test mode cannot overspend.
                && let (false, counter) = total
            {
                self.ungranted.insert((event, counter));
            }
        }
    }

    /// Has events report their overspending. It waits for all statements, because a later one may lower the totals.
    pub(crate) fn review(&mut self, awaited_statements: bool, outbox: &mut Outbox) {
        if !self.awaited.is_empty() {
            return;
        }
        if awaited_statements {
            let all = self.totals.keys().map(|it| (it.clone(), self.excess(it)));
            self.inherited_excess = collect_map(all.filter(|(_, excess)| *excess > 0));
        }
        for (event, counter) in core::mem::take(&mut self.ungranted) {
            let excess = self.excess(&(false, counter.clone()));
            if excess > 0 {
                outbox.push((event, ToEvent::Overspent { counter, excess }));
            }
        }
    }
}
