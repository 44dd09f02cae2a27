//! An event's side of the organiser's customer list. It finds the contacts in the event's vault, describes their
//! purchases, and builds the updates for the organiser's copy (the *mirror*), which has a checksum for each block.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;

use onsale_core::ids::{ChannelId, HoldId, OrderId, PartnerId, SaleId};
use onsale_core::stored;
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::{BLOCK_BITS, BLOCKS_MAX, Block, Key, Mirror, Update, numbers_in};
use crate::command::Service;
use crate::event::policy::SellerKind;
use crate::holds::buyer_limits::elsewhere::Purchase;
use crate::orders::vault::{Envelope, Origin, VaultEntry};
use crate::promotions::memberships::{CardKey, CardSelection, Member};
use crate::sale::Sale;

/// One line of a customer's history.
#[derive(Clone, Debug)]
pub struct Contact {
    pub number: u32,
    pub envelope: Arc<Envelope>,
    pub partner: PartnerId,
    pub kind: ContactKind,
    pub at_ms: u64,
    pub order: Option<OrderId>,
    /// Whether the address's owner has reported the order as somebody else's.
    pub is_disowned: bool,
    /// 0 unless the sale is an event.
    pub tickets: u32,
    /// The price in minor units, with the currency and its decimals.
    pub total: Option<(i64, (String, u8))>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ContactKind {
    Order,
    CancelledOrder,
    AwaitedPayment,
    Reservation,
    Basket,
    Gift,
    WaitingList,
    Queue,
    Reminder,
}

/// A box office that asks for orders.
#[derive(Clone, Copy, Debug)]
pub struct Viewer {
    pub partner: PartnerId,
    /// `None` if each event's policy decides.
    pub all_orders: Option<bool>,
}

/// A call to the node that leads some events.
pub enum NodeCall {
    /// Brings the organiser's mirrors up to date. A quick call may look only for new contacts.
    Feed { organiser: String, events: Vec<SaleId>, is_quick: bool },
    /// Returns the `PlanCards` of a membership plan, or `None` for another event.
    Cards { selection: CardSelection },
    /// Returns the membership with the best offer in an event, and its member tickets left apart from a hold.
    Benefit { members: Vec<Member>, channel: ChannelId, hold: Option<HoldId> },
    /// Files the orders' invoices, and returns them with the actor whose vault has their customers.
    Invoices { orders: Vec<OrderId>, replaces_receipt: bool },
    /// Returns, for each list of filters, the `Buyers` who have a ticket that any of them matches.
    Buyers { filters: Vec<Vec<super::tags::TicketFilter>>, may_be_stale: bool },
    /// Returns the keys of an event's own vouchers.
    Vouchers,
    /// Returns whether any of these membership cards was used for an event.
    CardUse { cards: Vec<CardKey> },
    /// Returns the `Holders` among these contacts.
    Holders { numbers: Vec<u32>, filter: super::mailings::Filter, with_envelopes: bool },
    /// Returns the `Demand` of a purchase, or `None` if its payment has started.
    Demand { purchase: Purchase },
    /// Returns the `Usage` of a person's inboxes, apart from a purchase.
    Usage { purchase: Purchase, inboxes: Vec<crate::holds::buyer_limits::EmailTags> },
    /// Returns the label of a required question that a hold's buyer has not answered, if there is one.
    Unanswered { hold: HoldId, answered: Vec<(u16, String)> },
    /// Returns a list of [`Contact`].
    Read { selection: Selection, viewer: Option<Viewer> },
}

#[derive(Clone)]
pub enum Selection {
    Numbers {
        numbers: Vec<u32>,
    },
    Order {
        order: OrderId,
    },
    /// Words of a name or an email address, or a phone number.
    Words {
        text: String,
    },
}

stored!(Contact: number envelope partner kind at_ms order is_disowned tickets total);
stored!(ContactKind: 1 Order, 2 CancelledOrder, 3 AwaitedPayment, 4 Reservation, 5 Basket, 6 Gift, 7 WaitingList,
    8 Queue, 9 Reminder);
stored!(Viewer: partner all_orders);
stored!(NodeCall: 1 Feed { organiser events is_quick }, 2 Read { selection viewer }, 3 Cards { selection },
    4 Benefit { members channel hold }, 5 Invoices { orders replaces_receipt }, 105 Buyers { filters may_be_stale },
    120 Demand { purchase }, 121 Usage { purchase inboxes }, 122 Unanswered { hold answered },
    180 Vouchers, 181 CardUse { cards },
    190 Holders { numbers filter with_envelopes });
stored!(Selection: 1 Numbers { numbers }, 2 Order { order }, 3 Words { text });

/// A block whose contacts have yet to be decrypted.
pub struct Scanned {
    block: Block,
    envelopes: Vec<(u32, PartnerId, Arc<Envelope>)>,
}

impl Viewer {
    /// Returns whether it sees only the orders of its own partner.
    pub fn is_confined(self, sale: &Sale) -> bool {
        let seller = sale.policy().seller(self.partner);
        let is_in_house = seller.is_none_or(|seller| seller.kind == SellerKind::Site);
        !self.all_orders.unwrap_or(is_in_house)
    }
}

fn kind_of(origin: Origin) -> Option<ContactKind> {
    Some(match origin {
        Origin::Order { .. } => ContactKind::Order,
        Origin::Checkout { place: None, .. } => ContactKind::Basket,
        Origin::Recipient { .. } => ContactKind::Gift,
        Origin::Waitlist { .. } | Origin::Visitor { is_waitlisted: true, .. } => ContactKind::WaitingList,
        Origin::Visitor { .. } => ContactKind::Queue,
        Origin::Reminder { .. } => ContactKind::Reminder,
        Origin::Ticket { .. }
        | Origin::Checkout { .. }
        | Origin::Note { .. }
        | Origin::CardRecipient { .. }
        | Origin::Entrant { .. }
        | Origin::Booking { .. } => return None,
    })
}

impl Sale {
    fn current_contact(&self, number: u32) -> Option<&VaultEntry> {
        self.vault.get(number).filter(|it| kind_of(it.origin).is_some() && self.owner_of(number) == Some(number))
    }

    /// Returns the orders with the contact `number`, among an order and those linked to it by exchanges.
    pub(super) fn orders_with_contact(&self, order: OrderId, number: u32) -> impl Iterator<Item = OrderId> {
        self.exchange_family(order).into_iter().filter(move |it| self.buyer_contact(*it) == Some(number))
    }

    fn block_checksum(&self, index: u32) -> u64 {
        numbers_in(index).fold(0, |sum, number| {
            self.current_contact(number).map_or(sum, |entry| {
                // The ciphertext ends with its authentication tag. It tells apart envelopes that get one number
                // before and after a restore.
                let tag = entry.envelope.sealed.rchunks(16).next().unwrap_or_default();
                xxh3_64_with_seed(tag, sum ^ u64::from(number)).max(1)
            })
        })
    }

    pub fn contact_blocks(&self) -> u32 {
        self.vault.total_stored().div_ceil(1 << BLOCK_BITS)
    }

    pub fn erased_envelopes(&self) -> u32 {
        let header = self.vault.header();
        header.erased.saturating_add(header.expired)
    }

    /// Returns the mirror that an up-to-date organiser has. It reads the whole vault.
    pub fn customer_mirror(&self) -> Mirror {
        Mirror {
            checksum: (0..self.contact_blocks()).fold(0, |sum, index| sum ^ self.block_checksum(index)),
            erased: self.erased_envelopes(),
        }
    }

    /// Returns those of the blocks whose checksums differ from the `known` ones.
    pub fn changed_blocks(&self, blocks: Range<u32>, known: &BTreeMap<u32, u64>) -> Vec<Scanned> {
        let end = known.last_key_value().map_or(0, |(index, _)| index.saturating_add(1)).max(self.contact_blocks());
        let mut changed = Vec::new();
        for index in blocks.start..blocks.end.min(end) {
            let checksum = self.block_checksum(index);
            if checksum == known.get(&index).copied().unwrap_or(0) {
                continue;
            }
            let mut scanned = Scanned { block: Block { index, checksum, ..Block::default() }, envelopes: Vec::new() };
            for number in numbers_in(index) {
                if let Some(entry) = self.current_contact(number) {
                    // The former contact of an unpaid order has left the vault.
                    if let Origin::Checkout { .. } = entry.origin {
                        scanned.block.replaced.extend(entry.replaces.map(|old| (old, number)));
                    }
                    scanned.envelopes.push((number, entry.partner, Arc::clone(&entry.envelope)));
                } else if let Some(Origin::Order { .. }) = self.vault.get(number).map(|it| it.origin) {
                    scanned.block.replaced.extend(self.owner_of(number).map(|owner| (number, owner)));
                }
            }
            changed.push(scanned);
        }
        changed
    }

    /// Returns what an envelope stands for, if it is a current contact, as far as the viewer may see it.
    pub fn customer_history(&self, number: u32, viewer: Option<Viewer>) -> Vec<Contact> {
        let Some(entry) = self.current_contact(number) else {
            return Vec::new();
        };
        let mut origins = Vec::new();
        if let Origin::Order { order } = entry.origin {
            let others = self.orders_with_contact(order, number).filter(|it| *it != order);
            origins.extend(others.map(|order| Origin::Order { order }));
        }
        origins.push(entry.origin);
        let seller = viewer.filter(|it| it.is_confined(self)).map(|it| it.partner);
        origins.retain(|origin| {
            let order = origin.order().and_then(|it| self.order(it));
            seller.is_none_or(|seller| seller == order.map_or(entry.partner, |it| it.partner))
        });
        origins.into_iter().filter_map(|origin| self.history_line(number, entry, origin)).collect()
    }

    fn history_line(&self, number: u32, entry: &VaultEntry, origin: Origin) -> Option<Contact> {
        let mut contact = Contact {
            number,
            envelope: Arc::clone(&entry.envelope),
            partner: entry.partner,
            kind: kind_of(origin)?,
            at_ms: entry.at_ms,
            order: None,
            is_disowned: matches!(origin, Origin::Order { order } | Origin::Checkout { order, .. } if self.is_disowned(order)),
            tickets: 0,
            total: None,
        };
        let mut priced = None;
        match origin {
            Origin::Order { order } => {
                // A reset of test data removes the order, but not its contact.
                if let Some(placed) = self.order(order) {
                    (contact.order, contact.at_ms) = (Some(order), placed.placed_at_ms);
                }
                match self.tickets(order) {
                    Ok(tickets) => (contact.tickets, priced) = (tickets.len() as u32, self.price_of_order(order)),
                    Err(_) => contact.kind = ContactKind::CancelledOrder,
                }
            }
            Origin::Checkout { order, hold, .. } => {
                let payment = self.payment(order);
                if let Some(hold) = hold.or(payment.map(|it| it.hold)).and_then(|id| self.hold(id)) {
                    (contact.tickets, priced) = (self.seating.tickets_in(&hold.seats), self.price_of_hold(hold.id));
                    // A correction stores a new envelope, but the purchase keeps its date.
                    contact.at_ms = hold.placed_at_ms;
                    if self.reservation_contact(hold.id).is_some() {
                        contact.kind = ContactKind::Reservation;
                    } else if payment.is_some() || self.basket(order).is_some() {
                        (contact.kind, contact.order) = (ContactKind::AwaitedPayment, Some(order));
                    }
                }
            }
            Origin::Recipient { order, place } => {
                let mut tickets = self.tickets(order).unwrap_or_default().into_iter();
                let is_theirs = tickets.any(|it| it.number.place == place && self.recipient(it.number) == Some(entry));
                (contact.order, contact.tickets) = (Some(order), is_theirs.into());
            }
            Origin::Waitlist { party, .. } => contact.tickets = party.into(),
            _ => {}
        }
        if !self.kind().is_event() {
            contact.tickets = 0;
        }
        contact.total =
            priced.map(|it| (it.price.total, (it.price_list.list.currency.clone(), it.price_list.list.decimals)));
        Some(contact)
    }
}

impl Scanned {
    pub fn with_keys<E>(mut self, key_of: impl Fn(PartnerId, &Envelope) -> Result<Option<Key>, E>) -> Result<Block, E> {
        for (number, partner, envelope) in self.envelopes {
            self.block.contacts.extend(key_of(partner, &envelope)?.map(|key| (number, key)));
        }
        Ok(self.block)
    }
}

/// Returns the commands that bring the `known` mirror up to date, and the resulting mirror. `blocks` must ascend.
pub fn updates(
    event: SaleId,
    mut mirror: Mirror,
    known: &BTreeMap<u32, u64>,
    mut blocks: Vec<Block>,
    erased: u32,
) -> (Vec<Service>, Mirror) {
    let (had_keys, mut commands) = (mirror != Mirror::default(), Vec::new());
    while !blocks.is_empty() || mirror.erased != erased {
        // The newest blocks go first, because a contact that moves gets a higher number.
        let mut batch = blocks.split_off(blocks.len().saturating_sub(BLOCKS_MAX));
        batch.reverse();
        let base = mirror;
        for block in &batch {
            mirror.checksum ^= block.checksum ^ known.get(&block.index).copied().unwrap_or(0);
        }
        if blocks.is_empty() {
            mirror.erased = erased;
        }
        let update = Box::new(Update { event, base, erased: mirror.erased, blocks: batch });
        // Losing all contacts, as a deleted event does, counts as an erasure.
        commands.push(if had_keys && (mirror.erased != base.erased || mirror == Mirror::default()) {
            Service::EraseCustomers { update }
        } else {
            Service::UpdateCustomers { update }
        });
    }
    (commands, mirror)
}
