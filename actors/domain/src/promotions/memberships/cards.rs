//! Membership cards: their periods, renewals and status. Each is a ticket of a *plan*, an event that sells memberships.

use std::collections::BTreeSet;
use std::sync::Arc;

use onsale_core::check_in::Reason;
use onsale_core::digest::hash_key;
use onsale_core::features::Feature;
use onsale_core::ids::OrderId;
use onsale_core::product::Product;
use onsale_core::stored;
use onsale_core::stored::Stored as _;
use onsale_core::ticket::{Ticket, TicketNumber};

use super::{CardKey, Day, Memberships, Period, Plan, Term};
use crate::orders::ticket_numbers::NumberEnding;
use crate::orders::vault::{Envelope, Origin, Tag};
use crate::sale::Sale;
use crate::sale::parts::{Contacts, MemberCards};

/// The place under which an order's period is stored. It applies to the cards without a record of their own.
const WHOLE_ORDER: u16 = u16::MAX;
/// Before `Feature::ConsecutiveRenewals`, a card could be renewed only this long before it ended, and at most 10 days
/// for each month of its term.
const RENEWAL_DAYS: u16 = 60;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Record {
    pub period: Period,
    /// The day on which staff ended it. Needs `Feature::RetentionByOrder`.
    ended_on: Option<Day>,
    is_ended: bool,
    renewed_by: Option<OrderId>,
    /// The card of `renewed_by` that follows this one. Needs `Feature::ConsecutiveRenewals`.
    renewal_place: Option<u16>,
}

/// An import sets the period before it creates the order.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CardChange {
    pub order: OrderId,
    pub place: u16,
    pub period: Option<Period>,
    pub is_ended: Option<bool>,
}

/// The dates that an import gave to a card that existed already.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Redating {
    order: OrderId,
    place: u16,
    before: Period,
    after: Period,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CardStatus {
    Active,
    Upcoming,
    Expired,
    Ended,
    /// Its payment is disputed.
    Suspended,
}

#[derive(Clone, Debug)]
pub struct Card {
    pub key: CardKey,
    pub order: OrderId,
    pub number: TicketNumber,
    pub generation: u16,
    number_generation: u16,
    keyed_ending: Option<u16>,
    pub period: Period,
    pub status: CardStatus,
    /// Its renewal is valid already, and has its allowance of member tickets.
    pub is_superseded: bool,
    pub can_renew: bool,
    /// The buyer's contact, or the recipient's after a gift.
    pub contact: Option<Arc<Envelope>>,
    pub holder: Option<Arc<Envelope>>,
}

#[derive(Clone)]
pub enum CardSelection {
    Contacts {
        numbers: Vec<u32>,
    },
    Words {
        text: String,
    },
    /// A barcode, or a card number with its check letters.
    Code {
        text: String,
    },
}

#[derive(Clone, Debug)]
pub struct PlanCards {
    pub plan: Arc<Plan>,
    pub is_test: bool,
    pub is_on_sale: bool,
    pub today: Day,
    pub cards: Vec<Card>,
    /// Set if a code is that of a refunded or replaced card.
    pub refusal: Option<Reason>,
}

stored!(Record: period [870: 1 ended_on, 2 renewal_place] is_ended renewed_by);
stored!(CardChange: order place period is_ended);
stored!(Redating: order place before after);
stored!(CardStatus: 1 Active, 2 Upcoming, 3 Expired, 4 Ended, 5 Suspended);
stored!(Card: key order number generation number_generation period status [724: 1 is_superseded, 2 keyed_ending] can_renew contact holder);
stored!(CardSelection: 1 Contacts { numbers }, 2 Code { text }, 3 Words { text });
stored!(PlanCards: plan is_test is_on_sale today cards refusal);

impl Card {
    pub fn number_ending(&self) -> NumberEnding {
        match self.keyed_ending {
            Some(value) => NumberEnding::Keyed { value },
            None => NumberEnding::Public { generation: self.number_generation },
        }
    }
}

impl CardStatus {
    pub fn name(self) -> &'static str {
        match self {
            CardStatus::Active => "active",
            CardStatus::Upcoming => "upcoming",
            CardStatus::Expired => "expired",
            CardStatus::Ended => "ended",
            CardStatus::Suspended => "suspended",
        }
    }
}

impl Record {
    fn new(period: Period) -> Record {
        Record { period, ended_on: None, is_ended: false, renewed_by: None, renewal_place: None }
    }
}

impl Memberships {
    pub(super) fn put_card(&mut self, card: (OrderId, u16), record: Record) {
        self.last_day = self.last_day.max(record.period.last);
        self.cards.set(card, record);
    }
}

impl Sale {
    pub fn card_period(&self, ticket: &Ticket) -> Option<Period> {
        Some(self.member_cards().card_record(ticket.order, ticket.number.place)?.period)
    }

    pub fn product_of_ticket(&self, ticket: &Ticket) -> Product<'_> {
        let mut product = self.product_of_type(ticket.place.section, self.ticket_class(ticket).kind);
        if let Some((plan, period)) = self.membership_plan().zip(self.card_period(ticket)) {
            let (from_ms, until_ms) = plan.bounds_ms(period);
            // Printed as 23:59, so that the following day does not look valid.
            product.periods = BTreeSet::from([(from_ms, until_ms.saturating_sub(1))]);
            product.starts_ms = Some(from_ms);
        }
        product
    }

    pub fn member_card(&self, ticket: &Ticket, now_ms: u64) -> Option<Card> {
        let (plan, Ticket { order, number, .. }) = (self.membership_plan()?, *ticket);
        let record = self.member_cards().card_record(order, number.place)?;
        let Record { period, is_ended, .. } = record;
        let today = plan.day(now_ms);
        let status = match self.entry_block_reason(ticket) {
            _ if is_ended => CardStatus::Ended,
            Some(Reason::Canceled) => CardStatus::Ended,
            Some(_) => CardStatus::Suspended,
            None if today < period.first => CardStatus::Upcoming,
            None if today > period.last => CardStatus::Expired,
            None => CardStatus::Active,
        };
        let renews_early = self.has(Feature::ConsecutiveRenewals);
        let is_due = match plan.term {
            Term::Fixed { period: next } => next.last > period.last,
            Term::FromPurchase { .. } if renews_early => true,
            Term::FromPurchase { months } => {
                period.last.saturating_sub(today) < RENEWAL_DAYS.min(months.saturating_mul(10))
            }
        };
        let is_renewable = match status {
            CardStatus::Active | CardStatus::Expired => true,
            CardStatus::Upcoming => renews_early,
            CardStatus::Ended | CardStatus::Suspended => false,
        };
        let renewal = self.renewal_of(record);
        Some(Card {
            key: hash_key((self.order_book().first_order(order), number.place).to_bytes()) as u64,
            order,
            number,
            generation: ticket.generation,
            number_generation: self.number_generation(number),
            keyed_ending: match self.number_ending(number) {
                NumberEnding::Keyed { value } => Some(value),
                NumberEnding::Public { .. } => None,
            },
            period,
            status,
            is_superseded: renewal
                .and_then(|(order, place)| self.member_cards().card_record(order, place))
                .is_some_and(|it| it.period.first <= today),
            can_renew: is_due && is_renewable && renewal.is_none(),
            contact: self.vault.envelope(self.contacts().card_contact(ticket)).cloned(),
            holder: self.holder(number).cloned(),
        })
    }

    /// Returns the order and the place of the card that renews another, unless it has been refunded or ended.
    fn renewal_of(&self, record: Record) -> Option<(OrderId, u16)> {
        let order = record.renewed_by?;
        let mut paid = self.exchange_family(order).into_iter().filter(|it| self.is_paid(*it));
        let Some(place) = record.renewal_place else {
            return paid.next().map(|_| (order, WHOLE_ORDER));
        };
        // An exchange gives the card a place in another order.
        let has_card = |it: OrderId| {
            it != order || self.tickets(it).unwrap_or_default().iter().any(|ticket| ticket.number.place == place)
        };
        let is_ended = self.member_cards().card_record(order, place).is_some_and(|it| it.is_ended);
        (!is_ended && paid.any(has_card)).then_some((order, place))
    }

    /// Returns the cards of the email address with this tag.
    pub(super) fn cards_of_address(&self, address: Tag) -> Vec<Card> {
        self.cards_of(&self.vault.tagged(address, 0).collect(), self.now_ms)
    }

    /// Returns the cards that belong to these entries of the vault.
    pub fn cards_of(&self, contacts: &BTreeSet<u32>, now_ms: u64) -> Vec<Card> {
        let orders = contacts.iter().filter_map(|number| match self.vault.get(*number)?.origin {
            Origin::Order { order } | Origin::Recipient { order, .. } => Some(order),
            _ => None,
        });
        BTreeSet::from_iter(orders.flat_map(|it| self.exchange_family(it)))
            .into_iter()
            .flat_map(|order| self.tickets(order).unwrap_or_default())
            .filter(|ticket| self.contacts().card_contact(ticket).is_some_and(|it| contacts.contains(&it)))
            .filter_map(|ticket| self.member_card(&ticket, now_ms))
            .collect()
    }

    pub(super) fn issue_cards(&mut self, order: OrderId) {
        if let Some(plan) = self.membership_plan() {
            let record = Record::new(plan.term.period_from(plan.day(self.now_ms)));
            self.memberships_mut().put_card((order, WHOLE_ORDER), record);
        }
    }

    /// Lets an order's cards renew those of the same email address. Each new card has its own days, which follow the
    /// old card's, so a refund of either takes nothing from the other.
    pub(crate) fn renew_cards(&mut self, order: OrderId) {
        let Some(term) = self.membership_plan().map(|it| it.term) else { return };
        let address = self.contact(order).map_or(0, |it| it.tags.mail);
        if address == 0 || self.order_book().first_order(order) != order || self.is_imported(order) {
            return;
        }
        let cards = self.cards_of_address(address);
        let (new, mut old): (Vec<Card>, Vec<Card>) = cards.into_iter().partition(|it| it.order == order);
        old.retain(|it| it.can_renew);
        old.sort_by_key(|it| std::cmp::Reverse(it.period.last));
        for (new, old) in new.into_iter().filter(|it| it.status != CardStatus::Ended).zip(old) {
            let (place, next_day) = (new.number.place, old.period.last.saturating_add(1));
            let (period, renewal_place) = if !self.has(Feature::ConsecutiveRenewals) {
                (Period { last: term.period_from(next_day).last.max(new.period.last), ..new.period }, None)
            } else if self.memberships().is_some_and(|it| it.cards.get((order, place)).is_some()) {
                // The card has dates of its own already, and is only getting an address, as after an erasure.
                continue;
            } else if next_day > new.period.first {
                (term.period_from(next_day), Some(place))
            } else {
                (new.period, Some(place))
            };
            let renewed = Record { renewed_by: Some(order), renewal_place, ..Record::new(old.period) };
            let all = self.memberships_mut();
            all.put_card((order, place), Record::new(period));
            all.put_card((old.order, old.number.place), renewed);
        }
    }

    /// Gives a card its earlier dates, unless they have been changed again.
    pub(crate) fn undo_redating(&mut self, redating: &Redating) {
        let Redating { order, place, before, after } = *redating;
        if self.member_cards().card_record(order, place).is_some_and(|it| it.period == after) {
            self.change_member_card(&CardChange { order, place, period: Some(before), is_ended: None });
        }
    }

    pub(crate) fn change_member_card(&mut self, change: &CardChange) {
        if let Some(mut record) =
            self.member_cards().card_record(change.order, change.place).or(change.period.map(Record::new))
        {
            record.period = change.period.unwrap_or(record.period);
            record.is_ended = change.is_ended.unwrap_or(record.is_ended);
            let today = self.membership_plan().map(|it| it.day(self.now_ms));
            record.ended_on =
                record.ended_on.or(today).filter(|_| record.is_ended && self.has(Feature::RetentionByOrder));
            self.memberships_mut().put_card((change.order, change.place), record);
        }
    }
}

impl MemberCards<'_> {
    /// An exchange or a resale does not start a new period.
    fn card_record(self, order: OrderId, place: u16) -> Option<Record> {
        let (all, first) = (self.memberships?, self.book.first_order(order));
        let keys = [(order, place), (first, place), (first, WHOLE_ORDER), (order, WHOLE_ORDER)];
        keys.into_iter().find_map(|key| all.cards.get(key))
    }

    /// Returns when the last card of a plan ends, or 0 if there is none.
    pub(crate) fn cards_end_ms(self) -> u64 {
        self.memberships.map_or(0, |it| self.day_ends_ms(it.last_day))
    }

    /// Returns when a card expires, or the end of the day on which staff ended it.
    pub(crate) fn card_ends_ms(self, ticket: &Ticket) -> Option<u64> {
        let record = self.card_record(ticket.order, ticket.number.place)?;
        Some(self.day_ends_ms(record.period.last.min(record.ended_on.unwrap_or(Day::MAX))))
    }

    fn day_ends_ms(self, last: Day) -> u64 {
        self.membership_plan().filter(|_| last > 0).map_or(0, |it| it.bounds_ms(Period { first: last, last }).1)
    }

    /// Returns `None` if the change keeps the card's dates.
    pub(crate) fn redating(self, change: &CardChange) -> Option<Redating> {
        let CardChange { order, place, period, .. } = *change;
        let (before, after) = (self.card_record(order, place)?.period, period?);
        (before != after).then_some(Redating { order, place, before, after })
    }
}

impl Contacts<'_> {
    fn card_contact(self, ticket: &Ticket) -> Option<u32> {
        match self.book.ticket_records.get(ticket.number).filter(|it| it.is_given) {
            Some(record) => record.recipient,
            None => self.buyer_contact(ticket.order),
        }
    }
}
