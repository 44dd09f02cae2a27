//! What an order costs in all: types, list prices, rules, fees and taxes in one pass; and what is left of it when some
//! tickets come back.

use core::cmp::Reverse;

use super::list::{List, Unpriced};
use super::marks::Marks;
use super::options::PurchaseOptions;
use super::{AMOUNT_MAX, Given, Scratch, Step, Stock, Ticket};
use crate::ids::ChannelId;
use crate::promo_codes::{CodeBook, EnteredCodes};

/// What the tickets of one hold or order cost.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Price {
    /// Of the list it was worked out by, from 1 on.
    pub version: u32,
    /// Equal in the orders that share one purchase's discounts through exchanges and resales; 0 in all others.
    pub origin: u32,
    /// When that was, and the rules that were open to the buyer: what stays of it is priced by the same.
    pub at_ms: u64,
    pub open: u64,
    /// In the sequence of their places.
    pub tickets: Vec<Paid>,
    /// What rules took off, rule by rule.
    pub off: Vec<Off>,
    /// Within `total`.
    pub tax: i64,
    /// With fees and taxes: what the buyer pays.
    pub total: i64,
    /// Empty in holds and orders from before log level 3.
    pub codes: EnteredCodes,
}

/// One ticket after all rules, without fees.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Paid {
    pub kind: u16,
    pub price: i64,
    pub marks: Marks,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Off {
    pub rule: u8,
    pub ticket: u16,
    pub amount: i64,
}

/// Tickets that somebody asks for.
#[derive(Clone, Copy, Debug)]
pub struct Basket<'a> {
    pub now_ms: u64,
    pub channel: ChannelId,
    pub wishes: &'a PurchaseOptions,
    /// In the sequence in which they are asked for.
    pub spots: &'a [Spot],
    /// The multiple of its list price that each ticket costs. Tickets beyond its end cost it once.
    pub fares: &'a [u16],
    /// The event's add-on sections, whose tickets do not count as people.
    pub add_ons: &'a [Spot],
    /// What is left of each rule. Rules beyond its end have no limit.
    pub stock: &'a [Stock],
}

/// A ticket's place, as far as its price depends on it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Spot {
    pub category: u16,
    /// `None`: not known yet. Rules for certain sections then pass it over.
    pub section: Option<u16>,
}

/// Returns a multiple of a list price, which is at most `AMOUNT_MAX`.
pub(crate) fn times(listed: i64, fare: u16) -> i64 {
    listed.saturating_mul(fare.into()).min(AMOUNT_MAX)
}

impl Price {
    /// Returns the prices that the tickets have in the list, in the sequence of their places.
    pub fn listed(&self) -> Vec<i64> {
        let mut listed: Vec<i64> = self.tickets.iter().map(|paid| paid.price).collect();
        for off in &self.off {
            if let Some(price) = listed.get_mut(usize::from(off.ticket)) {
                *price = price.saturating_add(off.amount);
            }
        }
        listed
    }

    /// Returns what rules took off, ticket by ticket.
    pub fn off_by_ticket(&self) -> Vec<Vec<Off>> {
        let mut by_ticket = vec![Vec::new(); self.tickets.len()];
        for off in &self.off {
            if let Some(of_ticket) = by_ticket.get_mut(usize::from(off.ticket)) {
                of_ticket.push(*off);
            }
        }
        by_ticket
    }

    /// Puts the tickets into another sequence: `places` says of each new place which ticket stands there.
    pub(crate) fn arrange(&mut self, places: &[u16]) {
        let tickets = places
            .iter()
            .filter_map(|from| self.tickets.get(usize::from(*from)));
        let tickets: Vec<Paid> = tickets.copied().collect();
        let mut moved = vec![0_u16; places.len()];
        for (to, from) in (0_u16..).zip(places) {
            if let Some(place) = moved.get_mut(usize::from(*from)) {
                *place = to;
            }
        }
        for off in &mut self.off {
            off.ticket = moved.get(usize::from(off.ticket)).copied().unwrap_or(0);
        }
        self.off.sort_by_key(|off| (off.rule, off.ticket));
        self.tickets = tickets;
    }
}

impl List {
    /// Works out what the tickets cost, and tells every step.
    pub fn price(
        &self,
        basket: &Basket<'_>,
        scratch: &mut Scratch,
        tell: impl FnMut(Step),
    ) -> Result<Price, Unpriced> {
        self.price_with_codes(&CodeBook::default(), basket, scratch, tell)
    }

    /// Works like `price`, with a sale's added codes and the uses of all its codes.
    pub(crate) fn price_with_codes(
        &self,
        book: &CodeBook,
        basket: &Basket<'_>,
        scratch: &mut Scratch,
        mut tell: impl FnMut(Step),
    ) -> Result<Price, Unpriced> {
        let Basket {
            now_ms,
            channel,
            wishes,
            spots,
            fares,
            add_ons,
            stock,
        } = *basket;
        let kinds = self.kinds(wishes, spots.len())?;
        let mut tickets = Vec::with_capacity(kinds.len());
        for (spot, kind) in spots.iter().zip(kinds.iter().copied()) {
            let Spot { category, section } = *spot;
            let fare = fares.get(tickets.len()).copied().unwrap_or(1);
            let price = self
                .listed(category, kind)
                .map(|listed| times(listed, fare));
            tickets.push(Ticket {
                kind,
                section,
                price: price.ok_or(Unpriced::NotSoldHere { category, kind })?,
                rules: 0,
            });
        }
        let mut codes = book.enter(self, &wishes.codes, &kinds)?;
        self.check_buyer(&kinds, wishes, channel, now_ms, &codes)?;
        let mut price = Price {
            at_ms: now_ms,
            open: self.open_to(wishes, channel, &codes),
            ..Price::default()
        };
        let given = Given {
            now_ms,
            open: price.open,
            stock,
            are_rest: false,
        };
        self.reduce(
            &mut price,
            tickets,
            (&given, add_ons),
            scratch,
            &mut |step| tell(codes.explain(step, self)),
        );
        price.codes = codes;
        self.add_up(&mut price, channel);
        Ok(price)
    }

    /// Works out what the tickets that stay cost together, by the same rules in the same sequence. Those of a tier keep
    /// it; what else needed the others is looked at anew. `stays` has the section of each ticket that stays, and `None` for
    /// the others.
    pub fn price_rest(
        &self,
        price: &Price,
        stays: &[Option<u16>],
        channel: ChannelId,
        stock: &[Stock],
    ) -> Price {
        self.price_remaining(price, stays, channel, stock, &[])
    }

    /// Works like `price_rest` for an event with add-ons.
    pub fn price_remaining(
        &self,
        price: &Price,
        stays: &[Option<u16>],
        channel: ChannelId,
        stock: &[Stock],
        add_ons: &[Spot],
    ) -> Price {
        let mut rules = vec![0_u64; price.tickets.len()];
        for off in &price.off {
            if let Some(rules) = rules.get_mut(usize::from(off.ticket)) {
                *rules |= 1_u64.wrapping_shl(off.rule.into());
            }
        }
        let listed = price.listed();
        let all = stays.iter().zip(&price.tickets);
        let all = all.zip(listed.iter().zip(&rules));
        let tickets = all
            .filter(|((section, _), _)| section.is_some())
            .map(|((section, paid), (price, rules))| Ticket {
                kind: paid.kind,
                section: *section,
                price: *price,
                rules: *rules,
            })
            .collect();
        let mut rest = Price {
            version: price.version,
            at_ms: price.at_ms,
            codes: price.codes.clone(),
            open: price.open,
            ..Price::default()
        };
        let given = Given {
            now_ms: price.at_ms,
            open: price.open,
            stock,
            are_rest: true,
        };
        let scratch = &mut Scratch::default();
        self.reduce(&mut rest, tickets, (&given, add_ons), scratch, &mut |_| {});
        rest.set_by_post(price.is_by_post());
        self.add_up(&mut rest, channel);
        rest
    }

    /// Takes off what rules take off. They see the dearest tickets first, so that the same tickets cost the same in
    /// whatever sequence they are asked for.
    fn reduce(
        &self,
        price: &mut Price,
        mut tickets: Vec<Ticket>,
        (given, add_ons): (&Given<'_>, &[Spot]),
        scratch: &mut Scratch,
        tell: &mut impl FnMut(Step),
    ) {
        // Of equal ones those first that had something of the first rules.
        let rank = |ticket: &Ticket| {
            let had = Reverse(ticket.rules.reverse_bits());
            (Reverse(ticket.price), ticket.kind, ticket.section, had)
        };
        // Empty where every ticket stays at its place.
        let mut places: Vec<u16> = Vec::new();
        if !tickets.is_sorted_by_key(rank) {
            let mut sorted: Vec<(u16, Ticket)> = (0_u16..).zip(tickets).collect();
            sorted.sort_by_key(|(_, ticket)| rank(ticket));
            (places, tickets) = sorted.into_iter().unzip();
        }
        let place = |at: u16| places.get(usize::from(at)).copied().unwrap_or(at);
        let off = &mut price.off;
        let context = self.context(add_ons);
        self.terms
            .price_in((given, &context), &mut tickets, scratch, |step| {
                tell(match step {
                    Step::Off {
                        rule,
                        ticket,
                        amount,
                    } => {
                        let ticket = place(ticket);
                        off.push(Off {
                            rule,
                            ticket,
                            amount,
                        });
                        Step::Off {
                            rule,
                            ticket,
                            amount,
                        }
                    }
                    Step::Skipped { .. } => step,
                });
            });
        off.sort_by_key(|off| (off.rule, off.ticket));
        price.tickets = vec![Paid::new(0, 0); tickets.len()];
        for (at, ticket) in (0_u16..).zip(&tickets) {
            if let Some(paid) = price.tickets.get_mut(usize::from(place(at))) {
                (paid.kind, paid.price) = (ticket.kind, ticket.price);
            }
        }
    }
}
