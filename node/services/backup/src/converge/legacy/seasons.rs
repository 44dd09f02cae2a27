//! Finishes the season-ticket rounds from before `Feature::Protocol` that were in progress where the backup's logs end,
//! with the commands that a leader would send. Transactions are left to the resolver.
//!
//! A season ticket has one *part* in each of its events, and a part's `standing` says whether it is unsold, sold or
//! cancelled. A *round* is one numbered two-phase commit: the purchase (`PURCHASE_ROUND`) or a cancellation. Every
//! event *pins* (prepares) its part, the first event decides, and the others *settle* (commit or abort). A part is
//! *idle* when no round is in progress.
//!
//! A sold or cancelled part shows what was decided, so the other events are brought into line. A purchase that some
//! event's log cannot complete is undone in all events. Undecided rounds are left to the running cluster.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use onsale_actors::codec::snapshot;
use onsale_api::text::id_text;
use onsale_core::features::Feature;
use onsale_core::ids::{OrderId, PartnerId, SaleId};
use onsale_core::orders::Money;
use onsale_core::outcome::SeatRun;
use onsale_core::rejection::Rejection;
use onsale_domain::Sale;
use onsale_domain::command::Service;
use onsale_domain::orders::season_part::{PURCHASE_ROUND, Season, SeasonStatus, Stage, Terms};
use onsale_domain::packages::seasons::round::Round;
use onsale_domain::protocol::Refusal;
use onsale_map::CollectMap as _;

use crate::carry_over::{OPERATOR, apply};
use crate::converge::events::store;
use crate::cut::{Groups, all_sales, unpack};

/// One season ticket, and the events that may have a part of it.
struct Ticket<'a> {
    sales: &'a mut BTreeMap<SaleId, Sale>,
    order: OrderId,
    terms: Terms,
    others: BTreeSet<SaleId>,
}

/// Returns a note for each season ticket about which the operator has to act.
pub fn settle(groups: &mut Groups) -> anyhow::Result<Vec<String>> {
    let stored = all_sales(groups).filter(|sale| sale.frozen.is_none());
    let stored = stored.map(|sale| (SaleId(sale.sale_id), sale)).collect_map();
    // Collect every season ticket, keyed by its first event and order, with the other events that it involves.
    let (mut sales, mut tickets) = (BTreeMap::new(), BTreeMap::new());
    let mut with_transaction = BTreeSet::new();
    for (event, packed) in stored.iter().filter(|(_, sale)| snapshot::chapters::has_seasons(&sale.chapters)) {
        let sale = unpack(packed)?;
        for (order, season) in sale.image().state().seasons {
            let ticket = tickets.entry((season.terms.first, order));
            let (terms, others) = ticket.or_insert_with(|| (season.terms.clone(), BTreeSet::new()));
            others.extend(season.others.iter().chain([event]).filter(|other| **other != terms.first));
        }
        let rounds = sale.protocol().transactions().filter_map(|(_, it)| Round::of(it));
        with_transaction.extend(rounds.map(|round| (round.terms.first, round.order)));
        sales.insert(*event, sale);
    }
    tickets.retain(|key, _| !with_transaction.contains(key));
    // Repair the tickets whose parts disagree.
    let (mut notes, mut changed) = (Vec::new(), BTreeSet::new());
    for ((first, order), (terms, mut others)) in tickets {
        for event in others.iter().chain([&first]) {
            if let (Entry::Vacant(slot), Some(packed)) = (sales.entry(*event), stored.get(event)) {
                slot.insert(unpack(packed)?);
            }
        }
        // A deleted or frozen event takes no part.
        others.retain(|event| sales.contains_key(event));
        let has_first = sales.contains_key(&first);
        let mut ticket = Ticket { sales: &mut sales, order, terms, others };
        if has_first && !ticket.is_consistent() && !ticket.is_left_to_protocol() {
            notes.extend(ticket.repair());
            changed.extend(ticket.events());
        }
    }
    sales.retain(|event, _| changed.contains(event));
    store(groups, &sales)?;
    Ok(notes)
}

impl Ticket<'_> {
    fn events(&self) -> Vec<SaleId> {
        std::iter::once(self.terms.first).chain(self.others.iter().copied()).collect()
    }

    fn part(&self, event: SaleId) -> Option<Season> {
        let part = self.sales[&event].season(self.order);
        part.filter(|part| part.terms == self.terms).cloned()
    }

    fn status(&self, event: SaleId) -> SeasonStatus {
        self.part(event).map_or(SeasonStatus::Unsold, |part| part.standing)
    }

    fn any_is(&self, status: SeasonStatus) -> bool {
        self.events().into_iter().any(|event| self.status(event) == status)
    }

    fn is_imported(&self) -> bool {
        let mut records =
            self.events().into_iter().filter_map(|event| self.sales[&event].after_sale_record(self.order));
        records.any(|record| record.imported.is_some())
    }

    /// Returns whether the first event is about to begin a transaction, or an import's transaction creates the parts.
    fn is_left_to_protocol(&self) -> bool {
        let first = self.terms.first;
        let is_missing_parts = self.events().iter().any(|it| self.part(*it).is_none());
        self.sales[&first].has(Feature::Protocol)
            && (self.part(first).is_some_and(|it| !it.is_idle()) || is_missing_parts && self.is_imported())
    }

    /// Returns whether every event has its part, and has finished the same round as the first event.
    fn is_consistent(&self) -> bool {
        let round = self.part(self.terms.first).map(|first| first.round);
        let mut parts = self.events().into_iter().map(|event| self.part(event));
        parts.all(|part| part.is_some_and(|part| part.is_idle() && Some(part.round) == round))
    }

    /// Brings all parts into the same state. Returns a note if the operator has to act.
    fn repair(&mut self) -> Option<String> {
        let first = self.terms.first;
        let mut note = None;
        let was_partly_sold = self.any_is(SeasonStatus::Sold) && self.any_is(SeasonStatus::Unsold);
        // A cancellation always follows the sale, so it wins. Otherwise complete the sale, and cancel it if that fails.
        if self.any_is(SeasonStatus::Cancelled) {
            if !self.cancel() {
                note = Some("was cancelled, but is still valid for some events. Refund those parts");
            }
        } else if self.any_is(SeasonStatus::Sold) && !self.sell() {
            let is_cancelled = self.cancel();
            note = Some(if is_cancelled && self.is_imported() {
                "was imported into only some of its events, so it is cancelled. Do not pay its \
                 refund. Import it again with another order number and no barcode"
            } else if is_cancelled {
                "was sold in the last seconds and reached only some of its events, so it is cancelled. Notify the buyer"
            } else {
                "is sold in only some of its events. Refund those parts, or sell the remaining ones"
            });
        } else if was_partly_sold {
            note = Some("has been completed. Its codes may have changed, so send the tickets again");
        }
        // Abort the rounds that the first event has ended or has no record of, because no decision will come for them.
        let open_round = self.part(first).filter(|it| !it.is_idle()).map(|it| it.round);
        for event in self.others.clone() {
            let is_orphaned = |part: &Season| part.is_pinned() && Some(part.round) != open_round;
            if let Some(part) = self.part(event).filter(is_orphaned) {
                self.settle_part(event, part.round, false);
            }
        }
        note.map(|note| format!("season ticket {} of event {} {note}", id_text(self.order.0), first.0))
    }

    /// Completes the purchase in all events. Returns false, and sells nothing, if one cannot have its part.
    fn sell(&mut self) -> bool {
        let (order, first) = (self.order, self.terms.first);
        let Some(first_part) = self.part(first) else {
            return false;
        };
        let money = self.sales[&first].payment(order).map(|payment| payment.money);
        for event in self.others.clone() {
            let hold = self.sales[&event].hold(self.terms.hold);
            let seats = hold.map_or_else(Vec::new, |hold| hold.seats.as_slice().to_vec());
            // `kept` lists each event's share of the payment.
            let share = first_part.kept.iter().find(|(id, _)| *id == event);
            let paid = share.zip(money).map(|(&(_, amount), money)| (event, Money { amount, ..money }));
            self.pin(event, PURCHASE_ROUND, seats, paid);
        }
        let is_ready = |part: Season| part.standing == SeasonStatus::Sold || part.is_pinned();
        if !self.events().iter().all(|it| self.part(*it).is_some_and(is_ready)) {
            return false;
        }
        self.send(first, Service::DecideSeason { order, round: PURCHASE_ROUND, refusal: None });
        for event in self.others.clone() {
            self.settle_part(event, PURCHASE_ROUND, true);
        }
        true
    }

    /// Cancels the parts in all events. Returns false if an event's policy refuses that.
    fn cancel(&mut self) -> bool {
        let (order, first) = (self.order, self.terms.first);
        if self.status(first) == SeasonStatus::Sold {
            self.finish();
            self.send_as(self.terms.partner, first, Service::CancelSeason { order, by_tiers: false });
        }
        // Decide the first event's open round: abort a purchase, but commit a cancellation.
        if let Some(Season { round, .. }) = self.part(first) {
            let refusal = Refusal { event: first, why: Rejection::SeasonTimedOut };
            let refusal = (round == PURCHASE_ROUND).then_some(refusal);
            self.send(first, Service::DecideSeason { order, round, refusal });
        }
        let round = self.part(first).map_or(PURCHASE_ROUND, |part| part.round);
        for event in self.others.clone() {
            let is_sold = |part: &Season| part.standing == SeasonStatus::Sold;
            let Some(part) = self.part(event).filter(is_sold) else {
                continue;
            };
            // A pinned part is already in a cancellation round. Any other needs a round newer than its last.
            let round = if part.is_pinned() { part.round } else { round.max(part.round + 1) };
            self.pin(event, round, Vec::new(), None);
            self.settle_part(event, round, true);
        }
        self.finish();
        !self.any_is(SeasonStatus::Sold)
    }

    /// Ends the first event's decided round, so that its leader sends nothing more.
    fn finish(&mut self) {
        let (order, first) = (self.order, self.terms.first);
        if let Some(Season { round, stage: Stage::Decided, .. }) = self.part(first) {
            self.send(first, Service::FinishSeason { order, round });
        }
    }

    fn pin(&mut self, event: SaleId, round: u32, seats: Vec<SeatRun>, paid: Option<(SaleId, Money)>) {
        let command = Service::PinSeason { order: self.order, round, terms: self.terms.clone(), seats, paid };
        self.send(event, command);
    }

    /// Commits an event's part of a round if `is_agreed`, and aborts it otherwise.
    fn settle_part(&mut self, event: SaleId, round: u32, is_agreed: bool) {
        let command = Service::SettleSeason { order: self.order, round, terms: self.terms.clone(), is_agreed };
        self.send(event, command);
    }

    fn send(&mut self, event: SaleId, command: Service) {
        self.send_as(OPERATOR, event, command);
    }

    /// Ignores the outcome, because each step checks the parts afterwards.
    fn send_as(&mut self, partner: PartnerId, event: SaleId, command: Service) {
        if let Some(sale) = self.sales.get_mut(&event) {
            apply(sale, partner, command.into());
        }
    }
}
