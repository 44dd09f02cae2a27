//! The one way by which tickets leave an order, whether they are returned, exchanged, resold or taken back.

use super::postings::draw;
use crate::after_sale::{EventStatus, Fund, LeaseStage, OutboxTopic, Source, TicketRecord};
use crate::bugs::{Bug, planted};
use crate::change::{Change, Fact, SeatState};
use crate::ids::{OrderId, PartnerId};
use crate::ledger::Shares;
use crate::order::Order;
use crate::outcome::SeatRuns;
use crate::policy::{RefundTier, Returns};
use crate::price::{Price, WHOLE_PPM, part_of, sum};
use crate::rejection::Rejection;
use crate::sale::Sale;
use crate::ticket::Ticket;

/// Tickets that a check has found fit to leave their order, and the money for them.
#[must_use]
pub(crate) struct Leaving {
    pub(crate) order: Order,
    pub(crate) tickets: Vec<Ticket>,
    staying: Vec<Ticket>,
    /// The price of those that stay.
    rest: Option<Price>,
    shares: Shares,
    /// The order's funds less the price of what stays.
    worth: i64,
    /// The parts of that which the buyer gets.
    pub(crate) for_tickets: i64,
    pub(crate) for_fees: i64,
}

/// The way in which the tickets that stay are priced.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Rest {
    /// Discounts that needed the group are worked out again.
    Anew,
    AsItIs,
}

/// The money of a return, in minor units.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ReturnQuote {
    pub refund: i64,
    /// The part that the policy keeps.
    pub kept: i64,
}

impl Leaving {
    pub(crate) fn refund(&self) -> i64 {
        self.for_tickets.saturating_add(self.for_fees)
    }

    pub(crate) fn kept(&self) -> i64 {
        self.worth.saturating_sub(self.refund())
    }
}

impl Sale {
    /// Works out what a return would bring at a time. No places: all tickets.
    pub fn quote_return(
        &self,
        order: OrderId,
        places: &[u16],
        partner: PartnerId,
        now_ms: u64,
    ) -> Result<ReturnQuote, Rejection> {
        let leaving = self.check_return(order, places, partner, now_ms.max(self.now_ms))?;
        Ok(ReturnQuote {
            refund: leaving.refund(),
            kept: leaving.kept(),
        })
    }

    /// Works out what `TakeBack` would send back. No places: all tickets.
    pub fn quote_take_back(&self, order: OrderId, places: &[u16]) -> Result<i64, Rejection> {
        self.check_unleased(order)?;
        Ok(self.check_leaving(order, places, Rest::AsItIs)?.refund())
    }

    /// Finds tickets of a paid order, and all that they are worth. No places: all tickets.
    pub(crate) fn check_leaving(
        &self,
        id: OrderId,
        places: &[u16],
        rest: Rest,
    ) -> Result<Leaving, Rejection> {
        let all = self.tickets(id)?;
        let order = self.order(id).ok_or(Rejection::UnknownOrder)?;
        // Places count in 16 bits.
        if !places.is_empty() && all.len() != self.seating.tickets_in(&order.seats) as usize {
            return Err(Rejection::TooMuchToKeep {
                max: u16::MAX.into(),
            });
        }
        let mut places = places.to_vec();
        places.sort_unstable();
        let is_missing = |place: &&u16| {
            all.binary_search_by_key(*place, |ticket| ticket.number.place)
                .is_err()
        };
        if let Some(place) = places.iter().find(is_missing) {
            self.ticket_of(id, *place)?;
        }
        let leaves = |ticket: &Ticket| {
            places.is_empty() || places.binary_search(&ticket.number.place).is_ok()
        };
        let stays: Vec<Option<u16>> = all
            .iter()
            .map(|ticket| (!leaves(ticket)).then_some(ticket.place.section))
            .collect();
        let (tickets, staying): (Vec<Ticket>, Vec<Ticket>) = all.into_iter().partition(leaves);
        if !staying.is_empty() {
            // The rest would count in its group without a ticket for groups.
            self.check_gathered(id)?;
        }
        if self.seating.has_roles() && !staying.is_empty() {
            self.seating
                .check_whole(&self.places_of_tickets(&staying))?;
        }
        let priced = self.price_of_order(id).filter(|_| !staying.is_empty());
        // After a lost discount the tickets cost more than was paid: each then has its share of that.
        let shared = priced
            .as_ref()
            .filter(|_| rest == Rest::AsItIs)
            .map(|priced| priced.price.total);
        let rest = priced.and_then(|priced| {
            if rest == Rest::AsItIs || priced.price.off.is_empty() {
                return Some(
                    priced
                        .by
                        .list
                        .price_kept(&priced.price, &stays, order.channel),
                );
            }
            let buyer = self.seating.buyer(order.partner, order.buyer);
            self.orders
                .prices()?
                .rest(&priced.price, (order.channel, buyer), &stays)
        });
        let sections: Vec<u16> = stays.into_iter().flatten().collect();
        let of_rest = rest
            .as_ref()
            .and_then(|rest| self.shares(id, rest, &sections));
        let shares = self.shares_of(id).less(&of_rest.unwrap_or_default());
        let funds = sum(self.funds(id).iter().map(|fund| fund.amount));
        let stays = rest.as_ref().map_or(0, |rest| rest.total);
        let worth = funds
            .saturating_sub(shared.map_or(stays, |total| part_of(stays, funds, total)))
            .max(0);
        let for_fees = shares.fees.whole.clamp(0, worth);
        let for_tickets = worth.saturating_sub(for_fees);
        Ok(Leaving {
            order,
            tickets,
            staying,
            rest,
            shares,
            worth,
            for_tickets,
            for_fees,
        })
    }

    /// Refuses tickets that are not the buyer's to part with: used, disputed, or at a box office.
    pub(crate) fn check_unused(&self, order: OrderId, tickets: &[Ticket]) -> Result<(), Rejection> {
        self.check_unleased(order)?;
        if self.is_disputed(order) {
            return Err(Rejection::OrderDisputed);
        }
        let mut stubs = tickets.iter().filter_map(|ticket| self.stub(ticket.number));
        if stubs.any(TicketRecord::has_entered) && !planted(Bug::UsedTicketReturned) {
            return Err(Rejection::TicketUsed);
        }
        Ok(())
    }

    pub(crate) fn check_unleased(&self, order: OrderId) -> Result<(), Rejection> {
        match self.case(order).and_then(|case| case.lease.as_ref()) {
            Some(lease) if lease.stage == LeaseStage::Open => Err(Rejection::LeaseRunning {
                until_ms: lease.until_ms,
            }),
            _ => Ok(()),
        }
    }

    /// Checks a return by the ladder that the order was bought under.
    pub(crate) fn check_return(
        &self,
        order: OrderId,
        places: &[u16],
        partner: PartnerId,
        now_ms: u64,
    ) -> Result<Leaving, Rejection> {
        self.check_by((order, places), partner, now_ms, |returns| {
            (&returns.ladder, returns.with_fees)
        })
    }

    /// Checks the old half of an exchange. Its booking fees count, because the new order has its own.
    pub(crate) fn check_exchange(
        &self,
        order: OrderId,
        places: &[u16],
        partner: PartnerId,
        now_ms: u64,
    ) -> Result<Leaving, Rejection> {
        self.check_by((order, places), partner, now_ms, |returns| {
            (returns.exchange.as_slice(), true)
        })
    }

    /// Returns when the buyer chose the event: the time of the hold, or that of the order that was exchanged for this one.
    pub(crate) fn chosen_at_ms(&self, order: OrderId) -> u64 {
        let inherited = self.case(order).and_then(|case| case.chosen_at_ms);
        let held = || Some(self.price_of_order(order)?.price.at_ms);
        let placed = self.orders.bill(order).map_or(0, |bill| bill.placed_at_ms);
        inherited.or_else(held).unwrap_or(placed)
    }

    fn check_by(
        &self,
        (order, places): (OrderId, &[u16]),
        partner: PartnerId,
        now_ms: u64,
        terms: fn(&Returns) -> (&[RefundTier], bool),
    ) -> Result<Leaving, Rejection> {
        let number = self.orders.check_paid(order, partner)?.count();
        let mut leaving = self.check_leaving(order, places, Rest::Anew)?;
        self.check_unused(order, &leaving.tickets)?;
        let is_given = |ticket: &Ticket| self.stub(ticket.number).is_some_and(|stub| stub.is_given);
        if places.is_empty() && leaving.tickets.iter().any(is_given) {
            return Err(Rejection::TicketGivenAway);
        }
        let is_excused = match self.desk().fate {
            EventStatus::AsPlanned => false,
            EventStatus::Postponed {
                answer_until_ms,
                orders,
                at_ms,
                ..
            } => (number < orders || self.chosen_at_ms(order) < at_ms) && now_ms < answer_until_ms,
            EventStatus::Cancelled => true,
        };
        let policy = self.after_sale.policy_at(if planted(Bug::PolicyNotLocked) {
            u32::MAX
        } else {
            number
        });
        let Some(returns) = policy.returns.as_ref().filter(|_| !is_excused) else {
            return Ok(leaving);
        };
        let is_final = |ticket: &Ticket| {
            let kind = self.bearer(ticket).kind;
            returns
                .never
                .iter()
                .any(|never| never.eq_ignore_ascii_case(kind))
        };
        if leaving.tickets.iter().any(is_final) {
            return Err(Rejection::NotReturnable { until_ms: 0 });
        }
        let (ladder, with_fees) = terms(returns);
        let end_ms = |rung: &RefundTier| self.policy().starts_at_ms.saturating_sub(rung.before_ms);
        let rung = ladder.iter().find(|rung| now_ms < end_ms(rung));
        let rung = rung.ok_or(Rejection::NotReturnable {
            until_ms: ladder.last().map_or(0, end_ms),
        })?;
        let share = part_of(leaving.for_tickets, rung.share_ppm.into(), WHOLE_PPM.into());
        let left = share
            .saturating_sub(rung.fee.saturating_mul(leaving.tickets.len() as i64))
            .max(0);
        if left < leaving.for_tickets
            && let Some(priced) = self.price_of_order(order)
        {
            leaving.for_tickets = priced.by.list.chargeable(left);
        }
        if !with_fees {
            leaving.for_fees = 0;
        }
        Ok(leaving)
    }

    /// Frees the seats, ends the codes and sends the money back, all but `credit`. Returns the seats and the funds of that
    /// credit. The caller posts.
    pub(crate) fn take_back(
        &mut self,
        leaving: Leaving,
        credit: i64,
        changes: &mut Vec<Change>,
    ) -> (SeatRuns, Vec<Fund>) {
        self.changing = true;
        let (id, partner) = (leaving.order.id, leaving.order.partner);
        let mut funds = self.funds(id);
        let repaid = draw(&mut funds, leaving.refund().saturating_sub(credit));
        let credited = draw(&mut funds, credit);
        if !planted(Bug::KeptFeeRefundedLater) {
            draw(&mut funds, leaving.kept());
        }
        let amount = sum(repaid.iter().map(|fund| fund.amount));
        let places = leaving.tickets.iter().map(|ticket| ticket.number.place);
        let now_ms = self.now_ms;
        let by_partner = repaid.iter().filter(|fund| fund.source == Source::Partner);
        self.change_case(id, |case| {
            case.at_partner
                .extend(by_partner.map(|fund| (now_ms, fund.amount.saturating_neg())));
            case.funds = funds;
            case.returned = case.returned.saturating_add(amount);
            if !leaving.staying.is_empty() {
                case.gone.extend(places);
                case.gone.sort_unstable();
            }
        });
        for ticket in &leaving.tickets {
            if self.stub(ticket.number).is_some() {
                self.after_sale
                    .ticket_records
                    .change(ticket.number, |stub| {
                        *stub = TicketRecord {
                            scans: core::mem::take(&mut stub.scans),
                            ..TicketRecord::default()
                        };
                    });
            }
        }
        let currency = self.currency();
        leaving.shares.debit(
            &mut self.after_sale.ledger,
            currency,
            leaving.for_tickets,
            leaving.for_fees,
        );
        let seats = self.vacate(leaving, changes);
        for fund in repaid {
            self.repay(partner, fund);
        }
        if !self.is_paid(id) {
            // A charge of which something is kept or credited has to know that it outlives its order.
            self.repay(
                partner,
                Fund {
                    source: Source::Payment { order: id },
                    amount: 0,
                },
            );
        }
        self.tell(id, OutboxTopic::Returned { amount, credit });
        (seats, credited)
    }

    fn vacate(&mut self, leaving: Leaving, changes: &mut Vec<Change>) -> SeatRuns {
        let Leaving {
            order,
            tickets,
            staying,
            rest,
            ..
        } = leaving;
        let Ok(found) = self.orders.check_cancel(order.id, order.partner) else {
            return SeatRuns::default();
        };
        if staying.is_empty() {
            return self.end_order(order.id, found, changes);
        }
        let (freed, kept) = (
            self.places_of_tickets(&tickets),
            self.places_of_tickets(&staying),
        );
        let seats = kept.seats();
        self.seating.give_part_back(found.sold(), &freed, kept);
        if let Some((prices, rest)) = self.orders.prices_mut().zip(rest) {
            prices.shrink(
                order.id,
                rest,
                self.seating.buyer(order.partner, order.buyer),
            );
        }
        self.note_change(order.id);
        self.tell_seats(freed.as_slice(), SeatState::Sold, SeatState::Free, changes);
        self.emit(
            changes,
            Fact::OrderShrunk {
                order: order.id,
                seats,
            },
        );
        freed
    }
}
