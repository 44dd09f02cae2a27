//! The one way by which tickets leave an order, whether they are returned, exchanged, resold or taken back.

mod occupied;
mod reversal;
mod terms;
mod unrecorded;

use std::collections::BTreeMap;

use super::postings::draw;
use crate::after_sale::{Fund, LeaseStage, OutboxTopic, ReversalReason, Source, TicketRecord};
use crate::bugs::{Bug, planted};
use crate::change::{Change, Fact, SeatState};
use crate::ids::OrderId;
use crate::ledger::Shares;
use crate::order::Order;
use crate::outcome::SeatRuns;
use crate::price::{Price, part_of, sum};
use crate::rejection::Rejection;
use crate::sale::Sale;
use crate::ticket::Ticket;

/// Tickets that a check has found fit to leave their order, and the money for them.
#[must_use]
pub(crate) struct Leaving {
    pub(crate) order: Order,
    pub(crate) tickets: Vec<Ticket>,
    /// Their prices, by place.
    pub(crate) prices: BTreeMap<u16, i64>,
    pub(super) staying: Vec<Ticket>,
    /// The price of those that stay.
    pub(super) rest: Option<Price>,
    shares: Shares,
    /// The order's funds less the price of what stays.
    worth: i64,
    /// The parts of that which the buyer gets.
    pub(crate) for_tickets: i64,
    pub(crate) for_fees: i64,
    /// The part of a resale's premium that goes back too.
    pub(crate) premium: i64,
    /// The part of what is kept that pays for the discount of other orders: see `lineage`.
    pub(super) withheld: i64,
    pub(crate) reason: ReversalReason,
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
        self.for_price().saturating_add(self.premium)
    }

    fn for_price(&self) -> i64 {
        self.for_tickets.saturating_add(self.for_fees)
    }

    pub(crate) fn kept(&self) -> i64 {
        self.worth.saturating_sub(self.for_price())
    }

    pub(crate) fn because(self, reason: ReversalReason) -> Leaving {
        Leaving { reason, ..self }
    }

    fn kept_shares(&self) -> Shares {
        let kept = self.kept().max(0);
        let fees = self
            .shares
            .fees
            .whole
            .saturating_sub(self.for_fees)
            .clamp(0, kept);
        self.shares.portion(kept.saturating_sub(fees), fees)
    }
}

impl Sale {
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
        let priced = self.listed_price_of_order(id);
        let paid = priced.iter().flat_map(|priced| &priced.price.tickets);
        let prices = all.iter().zip(paid).filter(|(ticket, _)| leaves(ticket));
        let prices = prices
            .map(|(ticket, paid)| (ticket.number.place, paid.price))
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
        let priced = priced.filter(|_| !staying.is_empty());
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
            if priced.price.origin > 0 {
                return self.shared_rest(id, &stays, order.channel);
            }
            let buyer = self.seating.buyer(order.partner, order.buyer);
            self.orders.prices()?.rest(
                &priced.price,
                (order.channel, buyer),
                &stays,
                &self.add_ons(),
            )
        });
        let sections: Vec<u16> = stays.into_iter().flatten().collect();
        let (worth, shares) = self.worth_beyond(id, rest.as_ref(), &sections, shared);
        let for_fees = shares.fees.whole.clamp(0, worth);
        let for_tickets = worth.saturating_sub(for_fees);
        Ok(Leaving {
            order,
            tickets,
            prices,
            staying,
            rest,
            shares,
            worth,
            for_tickets,
            for_fees,
            premium: 0,
            withheld: 0,
            reason: ReversalReason::Imposed,
        })
    }

    /// Returns the funds that an order does not need for the `rest` of its tickets, and their shares. `whole` is the amount
    /// of which the rest's price is a part; `None`: what the buyer paid.
    fn worth_beyond(
        &self,
        order: OrderId,
        rest: Option<&Price>,
        sections: &[u16],
        whole: Option<i64>,
    ) -> (i64, Shares) {
        let (funds, asked) = (
            Fund::total(&self.funds(order)),
            rest.map_or(0, |rest| rest.total),
        );
        if self.level < 3 {
            let of_rest = rest.and_then(|rest| self.shares(order, rest, sections));
            let stays = whole.map_or(asked, |whole| part_of(asked, funds, whole));
            return (
                funds.saturating_sub(stays).max(0),
                self.shares_of(order).less(&of_rest.unwrap_or_default()),
            );
        }
        let goodwill = self.recorded_money(order).map_or(0, |money| money.goodwill);
        let whole = whole.unwrap_or(funds.saturating_add(goodwill));
        let mut stays = part_of(asked, funds, whole).min(funds);
        if self.chargeable(order, funds) == funds {
            stays = self.chargeable(order, stays);
        }
        // The platform does not fund the discount of a ticket that has left, even if some of its price is kept.
        let shares = |price: Option<&Price>, funds, sections: &[u16]| {
            let price = price.map(|price| Price {
                off: Vec::new(),
                ..price.clone()
            });
            price
                .and_then(|price| self.net_shares(order, &price, funds, sections))
                .unwrap_or_default()
        };
        let price = self.listed_price_of_order(order).map(|priced| priced.price);
        let all = shares(price.as_deref(), funds, &self.sections_of(order));
        (
            funds.saturating_sub(stays),
            all.less(&shares(rest, stays, sections)),
        )
    }

    /// Adds the premium of a resold ticket to a refund that the buyer has not caused.
    pub(crate) fn with_premium(&self, mut leaving: Leaving) -> Leaving {
        if self.level >= 3 {
            leaving.premium = self.premium(leaving.order.id);
        }
        leaving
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
        let taken = if self.level >= 3 {
            self.reverse_tickets(leaving, credit, changes)
        } else {
            self.take_back_at_level_2(leaving, credit, changes)
        };
        if !self.is_paid(id) {
            // A charge of which something is kept or credited has to know that it outlives its order.
            let source = Source::Payment { order: id };
            self.repay(partner, Fund { source, amount: 0 });
        }
        taken
    }

    fn reverse_tickets(
        &mut self,
        leaving: Leaving,
        credit: i64,
        changes: &mut Vec<Change>,
    ) -> (SeatRuns, Vec<Fund>) {
        let mut reversing = self.begin_reversal(leaving.order.id, leaving.reason);
        let funds = Fund::total(&reversing.funds);
        reversing.repay_funds(leaving.for_price().saturating_sub(credit));
        reversing.repay_premium(leaving.premium);
        let credited = draw(&mut reversing.funds, credit);
        if !planted(Bug::KeptFeeRefundedLater) {
            reversing.keep(&leaving.kept_shares());
        }
        reversing.record.tickets = leaving.tickets.len() as u32;
        reversing.record.credit = credit;
        let money = &mut reversing.money;
        money.goodwill = part_of(money.goodwill, Fund::total(&reversing.funds), funds);
        money.last_funds = leaving.staying.is_empty().then_some(funds);
        if leaving.withheld > 0 {
            self.change_lineage(leaving.order.id, |lineage| {
                lineage.withheld = lineage.withheld.saturating_add(leaving.withheld)
            });
        }
        let occupied = self.occupied_places(&leaving.tickets);
        let seats = self.vacate(leaving, changes);
        money.occupied.extend(self.occupy(&occupied, changes));
        self.reverse(reversing);
        (seats, credited)
    }

    /// Debits the shares of the order's price in proportion to the refund, whatever was posted.
    fn take_back_at_level_2(
        &mut self,
        leaving: Leaving,
        credit: i64,
        changes: &mut Vec<Change>,
    ) -> (SeatRuns, Vec<Fund>) {
        let (id, partner) = (leaving.order.id, leaving.order.partner);
        let mut funds = self.funds(id);
        let repaid = draw(&mut funds, leaving.refund().saturating_sub(credit));
        let credited = draw(&mut funds, credit);
        if !planted(Bug::KeptFeeRefundedLater) {
            draw(&mut funds, leaving.kept());
        }
        let amount = sum(repaid.iter().map(|fund| fund.amount));
        let now_ms = self.now_ms;
        let by_partner = repaid.iter().filter(|fund| fund.source == Source::Partner);
        self.change_case(id, |case| {
            case.at_partner
                .extend(by_partner.map(|fund| (now_ms, fund.amount.saturating_neg())));
            case.funds = funds;
            case.returned = case.returned.saturating_add(amount);
        });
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
        self.change_case(order.id, |case| {
            if !staying.is_empty() {
                case.gone
                    .extend(tickets.iter().map(|ticket| ticket.number.place));
                case.gone.sort_unstable();
            }
        });
        for ticket in &tickets {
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
