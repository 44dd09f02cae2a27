//! Holds of places that are known already and are sold in the same command: for late money, a deal, or a lease.

use crate::change::{Change, Fact, SeatState};
use crate::hold::Hold;
use crate::hold_request::{HoldLine, PlaceHold};
use crate::ids::{BuyerId, ChannelId, HoldId, PartnerId, SeatRef};
use crate::outcome::{SeatRun, SeatRuns};
use crate::price::{Paid, Price, TICKETS_MAX, times};
use crate::rejection::Rejection;
use crate::sale::Sale;
use crate::seating::{Closed, Earmark};

/// Places as the lines of a hold that asks for exactly these.
pub(crate) struct Exactly {
    lines: Vec<HoldLine>,
    seats: Vec<SeatRef>,
}

impl Exactly {
    pub(crate) fn ask(&self, hold: &Hold) -> PlaceHold<'_> {
        PlaceHold {
            hold: hold.id,
            buyer: hold.buyer,
            ttl_ms: 0,
            lines: &self.lines,
            seats: &self.seats,
            sections: &[],
            token: None,
            wishes: None,
        }
    }
}

impl Sale {
    /// Returns a hold without seats that ends as soon as time moves.
    pub(crate) fn passing_hold(
        &self,
        id: HoldId,
        buyer: BuyerId,
        partner: PartnerId,
        channel: ChannelId,
    ) -> Hold {
        Hold {
            id,
            buyer,
            partner,
            channel,
            placed_at_ms: self.now_ms,
            deadline_ms: self.now_ms.saturating_add(1),
            seats: SeatRuns::default(),
        }
    }

    pub(crate) fn exactly(&self, places: &SeatRuns) -> Exactly {
        let lines = places.as_slice().iter().map(|run| {
            if self.seating.is_seated(run.section) {
                HoldLine::Seats { count: run.count }
            } else {
                HoldLine::General {
                    section: run.section,
                    quantity: run.count,
                }
            }
        });
        let seats = self
            .places_of(places)
            .filter(|place| self.seating.is_seated(place.section));
        Exactly {
            lines: lines.collect(),
            seats: seats.collect(),
        }
    }

    /// Sorts places that a caller has named, and checks that they exist.
    pub(crate) fn check_exactly(
        &self,
        hold: &Hold,
        seats: &[SeatRun],
    ) -> Result<SeatRuns, Rejection> {
        let asked = seats
            .iter()
            .fold(0_u32, |sum, run| sum.saturating_add(run.count.into()));
        if asked as usize > TICKETS_MAX {
            return Err(Rejection::TooManySeats {
                asked,
                max: TICKETS_MAX as u32,
            });
        }
        let places = self.seating.each_once(seats)?;
        let exactly = self.exactly(&places);
        self.seating.check_known(&exactly.ask(hold))?;
        Ok(places)
    }

    /// Prices places without any rule, with the fees of a channel or with none. An empty type is the list's first.
    pub(crate) fn list_price<'a>(
        &self,
        places: &SeatRuns,
        kinds: impl Iterator<Item = &'a str>,
        fees_of: Option<ChannelId>,
    ) -> Result<Option<Price>, Rejection> {
        let Some((version, known)) = self.price_list() else {
            return Ok(None);
        };
        let (heads, trip) = (self.seating.heads(places), self.seating.trip_of(places));
        let tickets = self.places_of(&heads).zip(kinds).map(|(place, name)| {
            let kind = known
                .list
                .types
                .iter()
                .position(|kind| name.is_empty() || kind.id.eq_ignore_ascii_case(name));
            let (kind, category) = (
                kind.ok_or(Rejection::UnknownTicketType { at: 0 })? as u16,
                self.category(place),
            );
            let unsold = Rejection::TicketTypeNotSoldHere {
                ticket_type: kind,
                category,
            };
            let listed = known.list.listed(category, kind).ok_or(unsold)?;
            Ok(Paid::new(
                kind,
                times(listed, self.seating.fare(place.section, trip)),
            ))
        });
        let tickets = tickets.collect::<Result<_, Rejection>>()?;
        let mut price = known.list.price_plainly(version, self.now_ms, tickets);
        if let Some(channel) = fees_of {
            known.list.add_up(&mut price, channel);
        }
        Ok(Some(price))
    }

    /// Holds the places if they are free, or changes nothing. Limits are the caller's to check.
    pub(crate) fn hold_exactly(
        &mut self,
        hold: Hold,
        places: &SeatRuns,
        price: Option<Price>,
        changes: &mut Vec<Change>,
    ) -> Result<Earmark, Rejection> {
        let exactly = self.exactly(places);
        let picked = self.seating.pick(&exactly.ask(&hold), &Closed::default())?;

        self.changing = true;
        let Hold {
            id,
            buyer,
            partner,
            channel,
            deadline_ms,
            ..
        } = hold;
        let runs = self.seating.place(picked, hold);
        self.seating.forget_ending(id);
        if let Some((prices, price)) = self.orders.prices_mut().zip(price) {
            prices.keep_plain(price, id, self.seating.buyer(partner, buyer));
        }
        self.tell_seats(runs.as_slice(), SeatState::Free, SeatState::Held, changes);
        self.emit(
            changes,
            Fact::HoldPlaced {
                hold: id,
                buyer,
                partner,
                channel,
                seats: runs.seats(),
                deadline_ms,
            },
        );
        self.seating.check_hold(id, partner)
    }
}
