//! Computes the next step of a season ticket's two-phase commit: the commands that an event's leader sends to other
//! events, and the command that records their replies.
//!
//! A step depends only on replicated state, so a new leader continues where the last one stopped.
//!
//! The first event coordinates each *round*, an attempt to buy or cancel, which *pins* (locks) every event's part.

use onsale_core::ids::{OrderId, SaleId};
use onsale_core::orders::Money;
use onsale_core::rejection::Rejection;

use crate::command::Service;
use crate::orders::season_part::{PURCHASE_ROUND, Season, Share, Stage};
use crate::packages::seasons::StepReply;
use crate::protocol::Refusal;
use crate::sale::Sale;
use crate::sale::parts::OrderBook;

/// A round is aborted if an event has not replied within this time.
pub const DECIDE_WITHIN_MS: u64 = 30_000;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SeasonStep {
    pub order: OrderId,
    /// The event whose leader runs the step, and which records its result.
    pub home: SaleId,
    pub commands: Vec<(SaleId, Service)>,
    goal: Goal,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Goal {
    /// The events vote on a round. After `due_ms`, a missing reply counts as a refusal.
    Decide { round: u32, due_ms: u64 },
    /// This command is applied once all events have acknowledged.
    Record(Service),
}

impl SeasonStep {
    /// Returns the command for `home`, given the replies in the order of `commands`, or `None` to retry the step.
    pub fn conclude(&self, replies: &[StepReply], now_ms: u64) -> Option<Service> {
        let by_event = || {
            let replies = replies.iter().copied().chain(core::iter::repeat(StepReply::Nothing));
            self.commands.iter().map(|(event, _)| *event).zip(replies)
        };
        let (round, due_ms) = match &self.goal {
            Goal::Decide { round, due_ms } => (*round, *due_ms),
            Goal::Record(command) => {
                let all_acknowledged = by_event().all(|(_, it)| matches!(it, StepReply::Done | StepReply::Gone));
                return all_acknowledged.then(|| command.clone());
            }
        };
        let refused = by_event().find_map(|(event, reply)| match reply {
            StepReply::Refused(why) => Some(Refusal { event, why }),
            StepReply::Gone => Some(Refusal { event, why: Rejection::EventCancelled }),
            StepReply::Done | StepReply::Nothing => None,
        });
        let silent = by_event().find(|(_, reply)| *reply == StepReply::Nothing);
        if refused.is_none() && silent.is_some() && now_ms < due_ms {
            return None;
        }
        let refusal = refused.or(silent.map(|(event, _)| Refusal { event, why: Rejection::SeasonTimedOut }));
        Some(Service::DecideSeason { order: self.order, round, refusal })
    }
}

impl Sale {
    /// Returns the next step for a season ticket. Refunds take priority, because they depend only on the first event.
    pub fn next_season_step(&self, order: OrderId) -> Option<SeasonStep> {
        let season = self.season(order).filter(|season| season.has_step())?;
        let (coordinator, round) = (season.terms.first, season.round);
        // This event's share has fallen to `left`. The coordinator holds the payment, and refunds the difference.
        if let Some(Share { event, left, .. }) = season.unreported() {
            return Some(SeasonStep {
                order,
                home: event,
                commands: vec![(coordinator, Service::RefundShare { order, event, left })],
                goal: Goal::Record(Service::NoteShare { order, left }),
            });
        }
        let goal = match season.stage {
            // Send the decision. If the payment was refunded outside Onsale, the next arm must tell the other events
            // first, or they would take the cancellation for a chargeback.
            Stage::Decided if !season.is_refunded() || season.dispute.announced == season.dispute.status => {
                Goal::Record(Service::FinishSeason { order, round })
            }
            // The other events have not yet acknowledged the dispute's latest status.
            Stage::Settled | Stage::Decided => {
                let note = Service::NoteDispute { order, first: coordinator, status: season.dispute.status };
                let requests = season.others.iter().map(|event| (*event, note.clone()));
                return Some(SeasonStep {
                    order,
                    home: coordinator,
                    commands: requests.collect(),
                    goal: Goal::Record(note),
                });
            }
            Stage::Pinned { since_ms, .. } => Goal::Decide { round, due_ms: since_ms.saturating_add(DECIDE_WITHIN_MS) },
        };
        let request = |event: &SaleId| (*event, self.order_book().round_command(order, season, *event));
        Some(SeasonStep { order, home: coordinator, commands: season.others.iter().map(request).collect(), goal })
    }
}

impl OrderBook<'_> {
    /// Returns the command for another event in the current phase of the round.
    fn round_command(self, order: OrderId, season: &Season, event: SaleId) -> Service {
        let (terms, round) = (season.terms.clone(), season.round);
        if !season.is_pinned() {
            return Service::SettleSeason { order, round, terms, is_agreed: season.refusal.is_none() };
        }
        // Only a purchase sends the seats and the event's share of the payment.
        let is_purchase = round == PURCHASE_ROUND;
        let held = self.seating.hold(terms.hold).filter(|_| is_purchase);
        // `kept` has each event's unrefunded share.
        let share = season.kept.iter().find(|(it, _)| *it == event);
        let paid = share.zip(self.payment(order)).filter(|_| is_purchase);
        Service::PinSeason {
            order,
            round,
            terms,
            seats: held.map_or_else(Vec::new, |hold| hold.seats.as_slice().to_vec()),
            paid: paid.map(|(&(_, amount), payment)| (event, Money { amount, ..payment.money })),
        }
    }
}
