//! Finds the recipients of a mailing in one event: the contacts who hold matching tickets. It also finds the start
//! times that are due for a reminder.

use std::collections::BTreeSet;
use std::sync::Arc;

use onsale_core::ids::{OrderId, PartnerId};
use onsale_core::product::ProductKind;
use onsale_core::stored;
use onsale_core::ticket::TicketNumber;

use crate::event::PriceWithList;
use crate::event::sections::SectionStatus;
use crate::orders::vault::{Envelope, Origin, VaultEntry};
use crate::sale::Sale;
use crate::sale::after_sale::ReversalReason;

/// The conditions that one ticket must meet. The default matches all.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Filter {
    /// A time slot or another section. A pass matches those that it includes.
    pub section: Option<u16>,
    pub ticket_type: Option<String>,
    /// A day on which it starts, or is still valid at noon.
    pub day_ms: Option<(u64, u64)>,
    /// Leaves out the tickets whose time is over.
    pub is_upcoming: bool,
    /// The starts that a reminder is about. Empty for other mailings.
    pub reminded_starts_ms: BTreeSet<u64>,
}

#[derive(Clone, Debug)]
pub struct Holders {
    /// The destinations in the event's policy, or `None` if it uses the default email.
    pub destinations: Option<Vec<String>>,
    pub found: Vec<Holder>,
    /// The event's start, and whether it is cancelled.
    pub state: (Option<u64>, bool),
}

/// A contact with an email address and a matching ticket.
#[derive(Clone, Debug)]
pub struct Holder {
    pub number: u32,
    pub envelope: Option<Arc<Envelope>>,
    pub partner: PartnerId,
    pub order: OrderId,
    /// The order's position in the event, once it is paid.
    pub order_index: Option<u32>,
    pub email_changes: u32,
    /// The ticket's place in the order, if it was a gift.
    pub gift: Option<u16>,
    /// The first start of the matching tickets.
    pub starts_ms: Option<u64>,
}

stored!(Filter: section ticket_type day_ms is_upcoming reminded_starts_ms);
stored!(Holders: destinations found state);
stored!(Holder: number envelope partner order order_index email_changes gift starts_ms);

/// A ticket, paid or awaited.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct HeldTicket {
    section: u16,
    ticket_type: String,
}

impl HeldTicket {
    /// Pairs the section of each ticket with the type that its price has.
    fn list(sections: impl Iterator<Item = u16>, priced: Option<&PriceWithList>) -> Vec<HeldTicket> {
        let type_at = |index: usize| {
            let kind = priced?.price.tickets.get(index)?.kind;
            Some(priced?.price_list.list.types.get(usize::from(kind))?.id.clone())
        };
        let held = |(index, section)| HeldTicket { section, ticket_type: type_at(index).unwrap_or_default() };
        sections.enumerate().map(held).collect()
    }
}

impl Sale {
    /// Returns those of the contacts who now hold a matching ticket, or did until the event or the filter's section
    /// was cancelled.
    pub fn ticket_holders(&self, numbers: &[u32], filter: &Filter, now_ms: u64) -> Holders {
        let holder = |&number: &u32| {
            let entry = self.vault.get(number)?;
            if entry.envelope.tags.mail == 0 || self.owner_of(number) != Some(number) {
                return None;
            }
            let (order, mut held) = (entry.origin.order()?, self.held_by_contact(number, entry)?);
            if filter.section.is_some_and(|it| self.section_status(it) == SectionStatus::Cancelled) {
                // A refund does not record ticket types, so any matches.
                let ticket_type = filter.ticket_type.clone().unwrap_or_default();
                let lost = self.lost_sections(number, entry).into_iter();
                held.extend(lost.map(|section| HeldTicket { section, ticket_type: ticket_type.clone() }));
            }
            let starts = held.iter().filter_map(|it| self.matching_start(it, filter, now_ms));
            Some(Holder {
                number,
                starts_ms: starts.min_by_key(|it| it.unwrap_or(u64::MAX))?,
                envelope: Some(Arc::clone(&entry.envelope)),
                partner: self.order(order).map_or(entry.partner, |it| it.partner),
                order,
                order_index: self.orders.get(order).map(|it| it.sold.index()),
                email_changes: self.email_changes(order),
                gift: match entry.origin {
                    Origin::Recipient { place, .. } => Some(place),
                    _ => None,
                },
            })
        };
        let policy = self.policy();
        Holders {
            destinations: (policy.is_silent || !policy.destinations.is_empty()).then(|| policy.destinations.clone()),
            found: numbers.iter().filter_map(holder).collect(),
            state: (self.event_starts_ms(), self.is_event_cancelled()),
        }
    }

    /// Returns how long before a start its reminder is sent, if the event sends any.
    pub fn event_reminder_ms(&self) -> Option<u64> {
        self.options().reminder_ms.filter(|_| !self.is_event_cancelled())
    }

    /// Returns the times at which tickets may start, and whose reminder is due.
    pub fn starts_to_remind_of(&self, now_ms: u64) -> BTreeSet<u64> {
        let Some(before_ms) = self.event_reminder_ms() else {
            return BTreeSet::new();
        };
        let due = now_ms.saturating_add(1)..now_ms.saturating_add(before_ms).saturating_add(1);
        let slots = self.slots_between(due.start, due.end).iter().map(|it| it.starts_ms);
        let mut starts = BTreeSet::from_iter(slots.chain(self.event_starts_ms()));
        for section in (0..=u16::MAX).take(self.venue().sections.len()) {
            if self.after_sale.timetable.slot(section).is_none() {
                // Each ticket type may have a day of its own.
                let product = self.product(section);
                starts.extend(product.periods.iter().map(|it| it.0).chain(product.starts_ms));
            }
        }
        starts.retain(|it| due.contains(it));
        starts
    }

    fn held_by_contact(&self, number: u32, entry: &VaultEntry) -> Option<BTreeSet<HeldTicket>> {
        let (mut tickets, mut refunded) = (Vec::new(), Vec::new());
        match entry.origin {
            Origin::Order { order } => {
                let orders = Vec::from_iter(self.orders_with_contact(order, number));
                refunded.extend(orders.iter().filter_map(|it| self.lost_by_cancellation(*it)).flatten());
                tickets.extend(orders.into_iter().flat_map(|it| self.tickets(it).unwrap_or_default()));
                // Only the giver can pass a message on to a recipient without an address.
                tickets.retain(|it| self.recipient(it.number).is_none_or(|to| to.envelope.tags.mail == 0));
            }
            Origin::Recipient { order, .. } => {
                refunded = self.lost_by_cancellation(order).unwrap_or_default();
                refunded.retain(|(ticket, _)| self.recipient(*ticket) == Some(entry));
                tickets = self.tickets(order).unwrap_or_default();
                tickets.retain(|it| self.recipient(it.number) == Some(entry));
            }
            Origin::Checkout { order, hold, place: None, .. } => {
                let hold = self.hold(hold.or(self.payment(order).map(|it| it.hold))?)?;
                if !self.is_awaited(order) && self.reservation_contact(hold.id).is_none() {
                    return None;
                }
                let (priced, places) = (self.price_of_hold(hold.id), self.primary_places(&hold.seats));
                let sections = places.as_slice().iter().flat_map(|run| (0..run.count).map(move |_| run.section));
                return Some(HeldTicket::list(sections, priced.as_ref()).into_iter().collect());
            }
            _ => {}
        }
        let held = tickets
            .iter()
            .map(|it| HeldTicket { section: it.place.section, ticket_type: self.ticket_class(it).kind.to_owned() });
        Some(held.chain(refunded.into_iter().map(|(_, held)| held)).collect())
    }

    /// Returns the sections of a contact's tickets that were refunded because a section was cancelled.
    fn lost_sections(&self, number: u32, entry: &VaultEntry) -> BTreeSet<u16> {
        let mut orders = Vec::new();
        match entry.origin {
            Origin::Order { order } => orders.extend(self.orders_with_contact(order, number)),
            Origin::Recipient { order, place, .. } => {
                let is_gone = self.tickets(order).unwrap_or_default().iter().all(|it| it.number.place != place);
                let ticket = self.orders.get(order).map(|it| TicketNumber { order: it.sold.index(), place });
                let was_theirs = ticket.is_some_and(|it| self.recipient(it) == Some(entry));
                orders.extend((is_gone && was_theirs).then_some(order));
            }
            _ => {}
        }
        let refunds_of =
            |order: OrderId| self.reversals(order).iter().filter(move |it| self.is_section_refund(order, it));
        orders.into_iter().flat_map(refunds_of).flat_map(|it| &it.seats).map(|seat| seat.0).collect()
    }

    /// Returns the last tickets of an order in a cancelled event, unless the buyer returned, exchanged or resold them.
    fn lost_by_cancellation(&self, order: OrderId) -> Option<Vec<(TicketNumber, HeldTicket)>> {
        if !self.is_event_cancelled() || self.is_paid(order) {
            return None;
        }
        let last = self.reversals(order).iter().rfind(|it| it.tickets > 0)?;
        if last.reason != ReversalReason::Imposed || last.credit > 0 || last.resale_profit.is_some() {
            return None;
        }
        let (number, record) = (self.orders.get(order)?.sold.index(), self.after_sale_record(order)?);
        let (priced, moved) = (self.listed_price_of_order(order), self.moved_ticket_numbers(order));
        let numbers = (0..=u16::MAX)
            .map_while(|at| moved.map_or(Some(at), |all| all.get(usize::from(at)).copied()))
            .filter(|place| !record.gone.contains(place))
            .map(|place| TicketNumber { order: number, place });
        let held = HeldTicket::list(last.seats.iter().map(|seat| seat.0), priced.as_ref());
        Some(numbers.zip(held).collect())
    }

    /// Returns `None` if the ticket does not match, and otherwise its start if it has one.
    fn matching_start(&self, held: &HeldTicket, filter: &Filter, now_ms: u64) -> Option<Option<u64>> {
        if filter.ticket_type.as_ref().is_some_and(|it| !it.eq_ignore_ascii_case(&held.ticket_type)) {
            return None;
        }
        let start_of = |section: u16| {
            let product = self.product_of_type(section, &held.ticket_type);
            product.starts_ms.or(self.event_starts_ms().filter(|_| !self.is_undated(&product)))
        };
        if !filter.reminded_starts_ms.is_empty() {
            self.event_reminder_ms()?;
            let is_cancelled = self.extensions.plan.statuses.get(&held.section) == Some(&SectionStatus::Cancelled);
            let at_ms = start_of(held.section).filter(|it| *it > now_ms && !is_cancelled)?;
            return filter.reminded_starts_ms.contains(&at_ms).then_some(Some(at_ms));
        }
        let mut sections = vec![held.section];
        if self.product_kind(held.section) == ProductKind::Pass {
            sections.extend(self.product(held.section).related);
        }
        sections.retain(|section| filter.section.is_none_or(|it| it == *section));
        sections.into_iter().find_map(|section| {
            let (start, product) = (start_of(section), self.product_of_type(section, &held.ticket_type));
            let listed_end = self.after_sale_header().schedule.and_then(|it| it.explicit_end_ms());
            let end = Some(product.validity().1).filter(|it| *it > 0).or(product.starts_ms).or(listed_end);
            let is_over = end.or(self.event_starts_ms()).is_some_and(|it| it <= now_ms);
            // A night that ends after midnight does not belong to the next day.
            let is_on = |(from_ms, until_ms): (u64, u64)| {
                start.is_some_and(|it| it < until_ms && (it >= from_ms || end > Some(from_ms.midpoint(until_ms))))
            };
            (!(filter.is_upcoming && is_over) && filter.day_ms.is_none_or(is_on)).then_some(start)
        })
    }
}
