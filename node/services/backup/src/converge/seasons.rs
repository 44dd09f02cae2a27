//! Finishes the season-ticket rounds that the ends of the logs cut short, with the commands that a leader would send.
//!
//! A *round* is a purchase or a cancellation by two-phase commit: every event pins its *part*, and the first event
//! decides. A sold or cancelled part proves the decision, so the other events follow it. A purchase that some event's
//! log cannot complete is undone in all events. Undecided rounds are left to the running cluster.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

use actors::codec::snapshot;
use cluster::types::GroupId;
use domain::command::Service;
use domain::ids::{OrderId, PartnerId, SaleId};
use domain::outcome::SeatRun;
use domain::rejection::Rejection;
use domain::season::{PURCHASE, Refusal, Season, Stage, Standing, Terms};
use domain::{Money, Sale};
use onsale_api::text::id_text;
use proto::log::v1::GroupSnapshot;

use super::events::store;
use crate::carry_over::apply;
use crate::cut::unpack;

/// One season ticket, and the events that may have a part of it.
struct Ticket<'a> {
    sales: &'a mut BTreeMap<SaleId, Sale>,
    order: OrderId,
    terms: Terms,
    others: BTreeSet<SaleId>,
}

/// Returns a note for each season ticket that could not be completed.
pub fn settle(groups: &mut BTreeMap<GroupId, GroupSnapshot>) -> anyhow::Result<Vec<String>> {
    let stored = groups.values().flat_map(|state| &state.sales);
    let stored = stored.filter(|sale| sale.frozen.is_none());
    let stored: BTreeMap<_, _> = stored.map(|sale| (SaleId(sale.sale_id), sale)).collect();
    let (mut sales, mut tickets) = (BTreeMap::new(), BTreeMap::new());
    for (event, packed) in stored
        .iter()
        .filter(|(_, sale)| snapshot::chapters::has_seasons(&sale.chapters))
    {
        let sale = unpack(packed)?;
        for (order, season) in sale.image().state().seasons {
            let ticket = tickets.entry((season.terms.first, order));
            let (terms, others) = ticket.or_insert_with(|| (season.terms.clone(), BTreeSet::new()));
            let events = season.others.iter().chain([event]);
            others.extend(events.filter(|other| **other != terms.first));
        }
        sales.insert(*event, sale);
    }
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
        let mut ticket = Ticket {
            sales: &mut sales,
            order,
            terms,
            others,
        };
        if has_first && !ticket.is_consistent() {
            notes.extend(ticket.settle());
            changed.extend(ticket.events());
        }
    }
    sales.retain(|event, _| changed.contains(event));
    store(groups, &sales)?;
    Ok(notes)
}

impl Ticket<'_> {
    fn events(&self) -> Vec<SaleId> {
        let others = self.others.iter().copied();
        std::iter::once(self.terms.first).chain(others).collect()
    }

    fn part(&self, event: SaleId) -> Option<Season> {
        let part = self.sales[&event].season(self.order);
        part.filter(|part| part.terms == self.terms).cloned()
    }

    fn status(&self, event: SaleId) -> Standing {
        self.part(event)
            .map_or(Standing::Unsold, |part| part.standing)
    }

    fn any_is(&self, status: Standing) -> bool {
        self.events()
            .into_iter()
            .any(|event| self.status(event) == status)
    }

    fn is_imported(&self) -> bool {
        let events = self.events().into_iter();
        let mut cases = events.filter_map(|event| self.sales[&event].case(self.order));
        cases.any(|case| case.imported.is_some())
    }

    fn is_consistent(&self) -> bool {
        let round = self.part(self.terms.first).map(|first| first.round);
        let mut parts = self.events().into_iter().map(|event| self.part(event));
        parts.all(|part| part.is_some_and(|part| part.is_at_rest() && Some(part.round) == round))
    }

    fn settle(&mut self) -> Option<String> {
        let first = self.terms.first;
        let mut note = None;
        if self.any_is(Standing::Cancelled) {
            if !self.cancel() {
                note =
                    Some("was cancelled, but is still valid for some events. Refund those parts");
            }
        } else if self.any_is(Standing::Sold) && !self.sell() {
            let is_cancelled = self.cancel();
            note = Some(if is_cancelled && self.is_imported() {
                "was imported into only some of its events, so it is cancelled. Do not pay its \
                 refund. Import it again with another order number and no barcode"
            } else if is_cancelled {
                "was sold in the last seconds and reached only some of its events, so it is \
                 cancelled. Notify the buyer"
            } else {
                "is sold in only some of its events. Refund those parts, or sell the \
                 remaining ones"
            });
        }
        // No decision will come for a round that the first event has ended or has no record of.
        let open_round = self
            .part(first)
            .filter(|it| !it.is_at_rest())
            .map(|it| it.round);
        for event in self.others.clone() {
            if let Some(part) = self
                .part(event)
                .filter(|it| it.is_pinned() && Some(it.round) != open_round)
            {
                self.settle_part(event, part.round, false);
            }
        }
        let (id, SaleId(event)) = (id_text(self.order.0), first);
        note.map(|note| format!("season ticket {id} of event {event} {note}"))
    }

    /// Completes the purchase in all events. Returns false, and sells nothing, if one cannot have its part.
    fn sell(&mut self) -> bool {
        let (order, first) = (self.order, self.terms.first);
        let Some(first_part) = self.part(first) else {
            return false;
        };
        let money = self.sales[&first]
            .payment(order)
            .map(|payment| payment.money);
        for event in self.others.clone() {
            let hold = self.sales[&event].hold(self.terms.hold);
            let seats = hold.map_or_else(Vec::new, |hold| hold.seats.as_slice().to_vec());
            let share = first_part.kept.iter().find(|(id, _)| *id == event);
            let paid = share
                .zip(money)
                .map(|(&(_, amount), money)| (event, Money { amount, ..money }));
            self.pin(event, PURCHASE, seats, paid);
        }
        let is_ready = |part: Season| part.standing == Standing::Sold || part.is_pinned();
        let events = self.events();
        if !events.iter().all(|it| self.part(*it).is_some_and(is_ready)) {
            return false;
        }
        let decide = Service::DecideSeason {
            order,
            round: PURCHASE,
            refusal: None,
        };
        self.send(first, decide);
        for event in self.others.clone() {
            self.settle_part(event, PURCHASE, true);
        }
        true
    }

    /// Cancels the parts in all events. Returns false if an event's policy refuses that.
    fn cancel(&mut self) -> bool {
        let (order, first) = (self.order, self.terms.first);
        if self.status(first) == Standing::Sold {
            self.finish();
            self.send_as(self.terms.partner, first, Service::CancelSeason { order });
        }
        if let Some(Season { round, .. }) = self.part(first) {
            let reason = Rejection::SeasonTimedOut;
            let refusal = (round == PURCHASE).then_some(Refusal {
                event: first,
                why: reason,
            });
            let decide = Service::DecideSeason {
                order,
                round,
                refusal,
            };
            self.send(first, decide);
        }
        let round = self.part(first).map_or(PURCHASE, |part| part.round);
        for event in self.others.clone() {
            let Some(part) = self
                .part(event)
                .filter(|part| part.standing == Standing::Sold)
            else {
                continue;
            };
            let round = if part.is_pinned() {
                part.round
            } else {
                round.max(part.round + 1)
            };
            self.pin(event, round, Vec::new(), None);
            self.settle_part(event, round, true);
        }
        self.finish();
        !self.any_is(Standing::Sold)
    }

    /// Ends the first event's decided round, so that its leader sends nothing more.
    fn finish(&mut self) {
        let (order, first) = (self.order, self.terms.first);
        if let Some(Season {
            round,
            stage: Stage::Decided,
            ..
        }) = self.part(first)
        {
            self.send(first, Service::FinishSeason { order, round });
        }
    }

    fn pin(
        &mut self,
        event: SaleId,
        round: u32,
        seats: Vec<SeatRun>,
        paid: Option<(SaleId, Money)>,
    ) {
        let command = Service::PinSeason {
            order: self.order,
            round,
            terms: self.terms.clone(),
            seats,
            paid,
        };
        self.send(event, command);
    }

    fn settle_part(&mut self, event: SaleId, round: u32, is_agreed: bool) {
        let command = Service::SettleSeason {
            order: self.order,
            round,
            terms: self.terms.clone(),
            is_agreed,
        };
        self.send(event, command);
    }

    fn send(&mut self, event: SaleId, command: Service) {
        self.send_as(PartnerId(0), event, command);
    }

    /// Ignores the outcome, because each step checks the parts afterwards.
    fn send_as(&mut self, partner: PartnerId, event: SaleId, command: Service) {
        if let Some(sale) = self.sales.get_mut(&event) {
            apply(sale, partner, command.into());
        }
    }
}
