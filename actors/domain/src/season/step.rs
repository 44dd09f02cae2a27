//! The next step that an event's leader takes for a season ticket: what it asks other events, and what it then records.
//!
//! A step follows from the state alone, so a new leader continues where the last one stopped.

use super::{PURCHASE, Refusal, Season, Share, Stage};
use crate::command::Service;
use crate::ids::{OrderId, SaleId};
use crate::orders::Money;
use crate::rejection::Rejection;
use crate::sale::Sale;

/// A round is called off if an event has not answered so long after its beginning, in milliseconds.
pub const DECIDE_WITHIN_MS: u64 = 30_000;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SeasonStep {
    pub order: OrderId,
    /// The event whose leader runs the errand, and which records its conclusion.
    pub home: SaleId,
    pub asks: Vec<(SaleId, Service)>,
    aim: Aim,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Aim {
    /// The events vote on a round. From `due_ms` on silence counts as a refusal.
    Decide { round: u32, due_ms: u64 },
    /// The events are told something, and this is recorded once all have followed.
    Record(Service),
}

/// An event's answer to an errand.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StepReply {
    Done,
    Refused(Rejection),
    /// The event is deleted for certain, so it has nothing pinned.
    Gone,
    /// The command may or may not have been carried out.
    Nothing,
}

impl SeasonStep {
    /// Returns the command for `home`, from the answers to `asks` in their sequence. `None`: ask again.
    pub fn conclude(&self, heard: &[StepReply], now_ms: u64) -> Option<Service> {
        let answers = || {
            let heard = heard
                .iter()
                .copied()
                .chain(core::iter::repeat(StepReply::Nothing));
            self.asks.iter().map(|(event, _)| *event).zip(heard)
        };
        let (round, due_ms) = match &self.aim {
            Aim::Decide { round, due_ms } => (*round, *due_ms),
            Aim::Record(end) => {
                let have_followed =
                    answers().all(|(_, it)| matches!(it, StepReply::Done | StepReply::Gone));
                return have_followed.then(|| end.clone());
            }
        };
        let refused = answers().find_map(|(event, heard)| match heard {
            StepReply::Refused(why) => Some((event, why)),
            StepReply::Gone => Some((event, Rejection::EventCancelled)),
            StepReply::Done | StepReply::Nothing => None,
        });
        let silent = answers().find(|(_, heard)| *heard == StepReply::Nothing);
        if refused.is_none() && silent.is_some() && now_ms < due_ms {
            return None;
        }
        let refusal = refused.or(silent.map(|(event, _)| (event, Rejection::SeasonTimedOut)));
        Some(Service::DecideSeason {
            order: self.order,
            round,
            refusal: refusal.map(|(event, why)| Refusal { event, why }),
        })
    }
}

impl Sale {
    /// Returns whether this sale's leader has an errand to run.
    #[inline]
    pub fn has_seasons_due(&self) -> bool {
        self.seasons.iter().any(|known| !known.led.is_empty())
    }

    /// Returns the orders of those errands, from behind `last` on and once round.
    pub fn seasons_due(&self, last: OrderId) -> impl Iterator<Item = OrderId> {
        (self.seasons.iter()).flat_map(move |known| known.led_after(last))
    }

    /// Returns the next step for a season ticket. A refund comes first, for it waits for no other event than the first.
    pub fn season_errand(&self, order: OrderId) -> Option<SeasonStep> {
        let season = self.season(order).filter(|season| season.has_errand())?;
        let (home, round) = (season.terms.first, season.round);
        if let Some(Share { event, left, .. }) = season.unreported() {
            return Some(SeasonStep {
                order,
                home: event,
                asks: vec![(home, Service::RefundShare { order, event, left })],
                aim: Aim::Record(Service::NoteShare { order, left }),
            });
        }
        let aim = match season.stage {
            Stage::Decided
                if !season.is_refunded() || season.dispute.announced == season.dispute.status =>
            {
                Aim::Record(Service::FinishSeason { order, round })
            }
            Stage::AtRest | Stage::Decided => {
                let note = Service::NoteDispute {
                    order,
                    first: home,
                    status: season.dispute.status,
                };
                return Some(SeasonStep {
                    order,
                    home,
                    asks: season
                        .others
                        .iter()
                        .map(|event| (*event, note.clone()))
                        .collect(),
                    aim: Aim::Record(note),
                });
            }
            Stage::Pinned { since_ms, .. } => {
                let due_ms = since_ms.saturating_add(DECIDE_WITHIN_MS);
                Aim::Decide { round, due_ms }
            }
        };
        let ask = |event: &SaleId| (*event, self.round_command(order, season, *event));
        Some(SeasonStep {
            order,
            home,
            asks: season.others.iter().map(ask).collect(),
            aim,
        })
    }

    /// Returns the command that takes another event through the present half of a round.
    fn round_command(&self, order: OrderId, season: &Season, event: SaleId) -> Service {
        let (terms, round) = (season.terms.clone(), season.round);
        if !season.is_pinned() {
            return Service::SettleSeason {
                order,
                round,
                terms,
                is_agreed: season.refusal.is_none(),
            };
        }
        let held = self.hold(terms.hold).filter(|_| round == PURCHASE);
        let kept = season.kept.iter().find(|(known, _)| *known == event);
        let paid = kept.zip(self.payment(order)).filter(|_| round == PURCHASE);
        Service::PinSeason {
            order,
            round,
            terms,
            seats: held.map_or_else(Vec::new, |hold| hold.seats.as_slice().to_vec()),
            paid: paid.map(|(&(_, amount), payment)| {
                (
                    event,
                    Money {
                        amount,
                        ..payment.money
                    },
                )
            }),
        }
    }
}
