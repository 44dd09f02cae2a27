//! Decides whose personal data an *envelope* (an encrypted record in the vault) is.
//!
//! Everything that was entered for a purchase belongs to its current contact, and a given ticket's data belongs to its
//! recipient. Nothing is stored for this, so it also holds for addresses that an earlier release has corrected.

use std::collections::BTreeSet;

use onsale_core::ids::{OrderId, PartnerId};
use onsale_core::ticket::TicketNumber;

use crate::event::policy::SellerKind;
use crate::orders::TicketIndexKey;
use crate::orders::till::{HOUSE_BOX_OFFICE, Purpose};
use crate::orders::vault::{Origin, Vault, VaultEntry};
use crate::sale::Sale;
use crate::sale::parts::{Contacts, OrderBook};

impl Vault {
    /// Returns an unpaid order's contact. Several partners may have stored a checkout under one order ID.
    fn unpaid_contact(&self, order: OrderId, partner: Option<PartnerId>) -> Option<u32> {
        self.checkouts(order..=order).find_map(|(_, number, entry)| {
            let tags = &entry.envelope.tags;
            let is_contact = matches!(entry.origin, Origin::Checkout { place: None, .. })
                && [tags.mail, tags.phone, tags.name] != [0; 3];
            (is_contact && partner.is_none_or(|it| it == entry.partner)).then_some(number)
        })
    }

    /// Follows the replacements of an envelope to the newest one.
    fn last_correction(&self, number: u32, order: OrderId) -> u32 {
        self.of_order(order).fold(number, |last, other| {
            let replaced = self.get(other).and_then(|it| it.replaces);
            if replaced == Some(last) { other } else { last }
        })
    }
}

impl Sale {
    pub fn owner_of(&self, number: u32) -> Option<u32> {
        self.contacts().owner_of(number)
    }

    /// Returns the other envelopes that belong to a contact.
    pub fn owned_by(&self, contact: u32) -> Vec<u32> {
        let order = self.vault.get(contact).and_then(|it| it.origin.order());
        order
            .into_iter()
            .flat_map(|order| self.exchange_family(order))
            .flat_map(|order| self.vault.of_order(order))
            .filter(|number| *number != contact && self.owner_of(*number) == Some(contact))
            .collect()
    }

    pub fn contact_number(&self, order: OrderId) -> Option<u32> {
        self.contacts().contact_number(order)
    }

    pub fn contact_entry(&self, order: OrderId) -> Option<&VaultEntry> {
        self.contacts().contact_entry(order)
    }

    /// Returns the partner of an order, also before it is paid.
    pub fn seller_of(&self, order: OrderId) -> Option<PartnerId> {
        let placed = self.orders.get(order).map(|it| it.partner);
        placed.or_else(|| Some(self.payment(order)?.partner)).or_else(|| Some(self.contact_entry(order)?.partner))
    }

    pub fn exchange_family(&self, order: OrderId) -> Vec<OrderId> {
        self.order_book().exchange_family(order)
    }

    /// Returns whether the organiser itself has sold or imported an order that is booked to this partner.
    pub fn is_sold_in_house(&self, order: OrderId, partner: PartnerId) -> bool {
        let seller = self.policy().seller(partner);
        let first_payment = self.after_sale_record(self.order_book().first_order(order)).and_then(|it| it.till.first());
        [PartnerId(0), HOUSE_BOX_OFFICE].contains(&partner)
            || self.is_imported(order)
            || first_payment.is_some_and(|it| it.purpose == Purpose::Sale)
                && seller.is_none_or(|it| it.kind == SellerKind::Site)
    }

    pub(crate) fn descendants(&self, order: OrderId) -> BTreeSet<OrderId> {
        self.order_book().descendants(order)
    }

    pub fn buyer_contact(&self, order: OrderId) -> Option<u32> {
        self.contacts().buyer_contact(order)
    }
}

impl<'a> Contacts<'a> {
    /// Returns the number of the current contact that an envelope belongs to, which is its own if there is no other.
    /// Returns `None` if either has been erased.
    pub(crate) fn owner_of(self, number: u32) -> Option<u32> {
        let entry = self.vault.get(number)?;
        let owner = match entry.origin {
            Origin::Order { order } => {
                // An order from a partial exchange may still have the contact that the first order has replaced.
                let is_current = |order: &OrderId| self.buyer_of(*order) == Some(number);
                self.buyer_of(order).filter(|it| *it == number || !self.book.descendants(order).iter().any(is_current))
            }
            Origin::Note { order } => self.buyer_of(order),
            Origin::Checkout { order, .. } => self.vault.unpaid_contact(order, Some(entry.partner)),
            Origin::Ticket { order, place } => self.owner_of_holder(number, entry, order, place),
            Origin::Recipient { order, .. } => Some(self.vault.last_correction(number, order)),
            Origin::CardRecipient { .. }
            | Origin::Reminder { .. }
            | Origin::Visitor { .. }
            | Origin::Entrant { .. }
            | Origin::Waitlist { .. }
            | Origin::Booking { .. } => None,
        };
        Some(owner.unwrap_or(number)).filter(|it| self.vault.get(*it).is_some())
    }

    /// Returns the number of an order's contact, also before it is paid. A paid order's may have been erased.
    pub(crate) fn contact_number(self, order: OrderId) -> Option<u32> {
        if self.book.orders.get(order).is_some() {
            self.book.after_sale_record(order)?.contact
        } else {
            self.vault.unpaid_contact(order, self.book.payment(order).map(|it| it.partner))
        }
    }

    /// Returns an order's contact, also before it is paid.
    pub(crate) fn contact_entry(self, order: OrderId) -> Option<&'a VaultEntry> {
        self.vault.get(self.contact_number(order)?)
    }

    /// Returns an order's contact or, once it has no tickets, the newest one that its exchanges have.
    fn buyer_of(self, order: OrderId) -> Option<u32> {
        if self.book.is_paid(order) {
            return self.contact_number(order);
        }
        let contacts = self.book.descendants(order).into_iter().filter_map(|it| self.contact_number(it));
        // Resetting test data deletes the orders, but not their personal data.
        contacts.max().or_else(|| {
            let mut numbers = self.vault.of_order(order);
            numbers.rfind(|it| self.vault.get(*it).is_some_and(|it| it.origin == Origin::Order { order }))
        })
    }

    fn owner_of_holder(self, number: u32, entry: &VaultEntry, order: OrderId, place: u16) -> Option<u32> {
        // An exchange copies the holder, so the last ticket is the current one.
        let tickets = self.book.ticket_records.indexed_under(TicketIndexKey::Holder(number), TicketNumber::default());
        if let Some(ticket) = tickets.last() {
            let record = self.book.ticket_records.get(ticket)?;
            return if record.is_given { record.recipient } else { self.buyer_of(self.book.orders.nth(ticket.order)?) };
        }
        // A former holder belongs to the person who had the ticket then. A gift stores its holder just before its
        // recipient.
        let recipient = self.vault.of_order(order).rfind(|other| {
            self.vault.get(*other).is_some_and(|it| {
                it.origin == Origin::Recipient { order, place }
                    && *other <= number.saturating_add(1)
                    && it.at_ms <= entry.at_ms
            })
        });
        recipient.map(|it| self.vault.last_correction(it, order)).or_else(|| self.buyer_of(order))
    }

    /// Returns the current contact that an order belongs to.
    pub(crate) fn buyer_contact(self, order: OrderId) -> Option<u32> {
        self.owner_of(self.contact_number(order)?)
    }
}

impl OrderBook<'_> {
    /// Returns the orders of this event that exchanges connect with an order, including itself.
    pub(crate) fn exchange_family(self, order: OrderId) -> Vec<OrderId> {
        let first = self.first_order(order);
        let family = self.descendants(first);
        let is_from_exchange = |order| self.after_sale_record(order).is_some_and(|it| it.chosen_at_ms.is_some());
        let is_first_known = !is_from_exchange(first) || self.purchase_id(first).is_some();
        if is_first_known && family.contains(&order) {
            return family.into_iter().collect();
        }
        // The tickets were resold, or exchanged at log level 2. Only the earlier orders record such an exchange.
        let mut root = order;
        let number = self.orders.get(order).map_or(0, |it| it.sold.index());
        for earlier in (0..number).rev().filter_map(|it| self.orders.nth(it)) {
            if !is_from_exchange(root) || is_first_known && earlier == first {
                break;
            } else if self.exchanged_for(earlier).any(|it| it == root) {
                root = earlier;
            }
        }
        self.descendants(root).into_iter().collect()
    }

    fn exchanged_for(self, order: OrderId) -> impl Iterator<Item = OrderId> {
        self.after_sale_record(order).into_iter().flat_map(|record| {
            // Log level 2 recorded only the orders that a payment funded.
            let funded_orders = record.funded_orders.iter().filter(|_| record.exchanges.is_empty());
            record.exchanges.iter().map(|(_, new)| new).chain(funded_orders).copied()
        })
    }

    /// Returns an order and all that its tickets were exchanged for.
    pub(crate) fn descendants(self, order: OrderId) -> BTreeSet<OrderId> {
        let (mut found, mut pending) = (BTreeSet::new(), vec![order]);
        while let Some(order) = pending.pop() {
            if found.insert(order) {
                pending.extend(self.exchanged_for(order));
            }
        }
        found
    }
}
