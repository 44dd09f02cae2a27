//! Keeps the ticket lists on the phones of door staff current, by sending only the orders that have changed.
//!
//! The leader remembers a digest of each order, and finds changes by computing the digests again. No command has to
//! report what it changed, and nothing is replicated: another leader does not know a phone's cursor, and sends everything.

use std::collections::{BTreeMap, VecDeque};
use std::hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher};
use std::sync::{Arc, Mutex};

use onsale_actors::SaleHandle;
use onsale_admin::LocalNode;
use onsale_admin::refusals::internal;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::operation::Reply;
use onsale_api::operations::box_office::door::{DoorOrder, DoorTicket, DoorUpdate, GetDoorUpdate};
use onsale_api::problem::Problem;
use onsale_core::ids::SaleId;
use onsale_core::rejection::Rejection;
use onsale_core::ticket::{Ticket, TicketNumber};
use onsale_domain::Sale;
use onsale_domain::orders::vault::{DisclosureKind, Envelope};
use onsale_engine::privacy::Decryptor;
use onsale_engine::seat_names::ticket_seat_name;
use onsale_proto::channel::v1::SeatMap;
use onsale_tickets::bundle::Listed;
use onsale_units::lock;

use crate::BoxOfficeAdmin;
use crate::answers::EncryptedForDoor;

/// Limits one read, because it blocks the sale's actor.
const ORDERS_PER_READ: usize = 250;
/// A response ends with the read that reaches this many tickets.
const TICKETS_PER_RESPONSE: usize = 4_000;
/// Phones share a comparison for this long per thousand orders, so its cost does not grow with their number.
const REUSE_MS: u64 = 200;
const EVENTS_MAX: usize = 512;

pub(crate) fn routes(routes: &mut Routes<'_, BoxOfficeAdmin>) {
    routes.add(BoxOfficeAdmin::get_door_update);
}

impl BoxOfficeAdmin {
    /// Returns the orders that have changed since a cursor.
    async fn get_door_update(&self, call: &Call, GetDoorUpdate { event_id, query }: GetDoorUpdate) -> Answer<Reply> {
        // The key may become the epoch of the event's cursors, which must be unique, so it cannot be the caller's.
        let key = self.node.fresh_key().map_err(internal)?;
        let replica = self.node.fresh_replica(event_id).await?;
        let venue = self.venue(&replica, key).await?;
        let shared = self.door_lists.revisions(event_id, key.0);
        let mut revisions = shared.lock().await;
        if revisions.plan_version != venue.map.version {
            // Any seat may have a new label, so phones get every order again.
            *revisions = Revisions::new(key.0);
            revisions.plan_version = venue.map.version;
        }
        let age_ms = revisions.refresh(&self.node, &replica).await?;
        let mut last_sent = revisions.parse_cursor(&query.cursor);
        let changed = revisions.since(last_sent);
        let (mut orders, mut ticket_count, decryptor) = (Vec::new(), 0, self.node.decryptor(event_id));
        for chunk in changed.chunks(ORDERS_PER_READ) {
            let indexes: Vec<u32> = chunk.iter().map(|(_, index)| *index).collect();
            let read = self.node.read(&replica, move |sale, _| {
                indexes.iter().map(|index| RawOrder::read(sale, *index)).collect::<Vec<_>>()
            });
            for (order, (revision, index)) in read.await?.into_iter().zip(chunk) {
                // Record the digest of what is actually sent. The order may have changed since the comparison, and if
                // it changed back before the next one, the phone would keep a wrong version.
                revisions.observe(*index, order.digest());
                ticket_count += order.tickets.len().max(1);
                orders.push(order.decrypt(*index, &venue.map, &decryptor).map_err(Problem::rejected)?);
                last_sent = *revision;
            }
            if ticket_count >= TICKETS_PER_RESPONSE {
                break;
            }
        }
        let cursor = revisions.cursor(last_sent);
        drop(revisions);
        if orders.iter().any(DoorOrder::has_names) {
            self.node.audit_read(event_id, DisclosureKind::Bundle).await?;
        }
        let type_names = self.node.read(&replica, |sale, _| {
            let prices = sale.price_list();
            let types = prices.iter().flat_map(|(_, prices)| &prices.list.types);
            BTreeMap::from_iter(types.map(|kind| (kind.id.clone(), BTreeMap::from_iter(kind.names.clone()))))
        });
        let type_names = type_names.await?;
        let bundle = self.empty_offline_bundle(&replica, &venue).await?;
        let update = DoorUpdate { cursor, has_more: orders.len() < changed.len(), age_ms, bundle, type_names, orders };
        Ok(call.json(&update)?.uncached())
    }
}

type SharedRevisions = Arc<tokio::sync::Mutex<Revisions>>;

/// The revisions of the events that phones have asked for, most recent first. They contain no personal data.
#[derive(Default)]
pub(crate) struct DoorLists(Mutex<VecDeque<(SaleId, SharedRevisions)>>);

impl DoorLists {
    fn revisions(&self, event_id: SaleId, epoch: u128) -> SharedRevisions {
        let mut events = lock(&self.0);
        let position = events.iter().position(|(id, _)| *id == event_id);
        let revisions = match position.and_then(|at| events.remove(at)) {
            Some((_, revisions)) => revisions,
            None => Arc::new(tokio::sync::Mutex::new(Revisions::new(epoch))),
        };
        events.push_front((event_id, Arc::clone(&revisions)));
        events.truncate(EVENTS_MAX);
        revisions
    }
}

/// Numbers the changes of one event's orders.
#[derive(Default)]
struct Revisions {
    /// Distinguishes these numbers from those of other nodes and earlier runs.
    epoch: u128,
    plan_version: u32,
    newest: u64,
    /// The digest of each order, and the revision at which it last changed.
    orders: Vec<(u64, u64)>,
    /// When the last comparison began, and the sale's counts of erased entries, expired entries and resets.
    last_comparison: Option<(u64, [u32; 3])>,
}

impl Revisions {
    fn new(epoch: u128) -> Revisions {
        Revisions { epoch, ..Revisions::default() }
    }

    /// Compares all orders with their digests, or returns the age of a comparison that can be reused.
    async fn refresh(&mut self, node: &LocalNode, replica: &SaleHandle) -> Answer<u64> {
        let now_ms = node.now_ms();
        let counts = node.read(replica, |sale, _| {
            let vault = sale.vault().header();
            let removals = [vault.erased, vault.expired, sale.reset_count()];
            (sale.orders_placed(), removals)
        });
        let (count, removals) = counts.await?;
        if let Some(age_ms) = self.reusable_age(now_ms, removals) {
            return Ok(age_ms);
        }
        // New orders start with a placeholder digest, so `observe` below sees a change and gives each a revision.
        self.orders.resize(count as usize, (0, 0));
        for first in (0..count).step_by(ORDERS_PER_READ) {
            let digests = node.read(replica, move |sale, _| {
                let indexes = (first..count).take(ORDERS_PER_READ);
                indexes.map(|index| RawOrder::read(sale, index).digest()).collect::<Vec<_>>()
            });
            for (index, digest) in (first..).zip(digests.await?) {
                self.observe(index, digest);
            }
        }
        self.last_comparison = Some((now_ms, removals));
        Ok(0)
    }

    /// Returns the age of the last comparison, unless it is too old or something was erased since.
    fn reusable_age(&self, now_ms: u64, removals: [u32; 3]) -> Option<u64> {
        let (at_ms, old_removals) = self.last_comparison?;
        let age_ms = now_ms.checked_sub(at_ms)?;
        // Below 1,000 orders, a comparison is never reused.
        let age_ms_max = self.orders.len() as u64 / 1_000 * REUSE_MS;
        (old_removals == removals && age_ms < age_ms_max).then_some(age_ms)
    }

    fn observe(&mut self, index: u32, digest: u64) {
        let (stored_digest, revision) = &mut self.orders[index as usize];
        if *stored_digest != digest {
            self.newest += 1;
            (*stored_digest, *revision) = (digest, self.newest);
        }
    }

    /// Returns the revision and index of each order that has changed after a revision, oldest first.
    fn since(&self, after: u64) -> Vec<(u64, u32)> {
        let all = self.orders.iter().map(|(_, revision)| *revision).zip(0_u32..);
        let mut changed: Vec<_> = all.filter(|(revision, _)| *revision > after).collect();
        changed.sort_unstable();
        changed
    }

    fn cursor(&self, revision: u64) -> String {
        format!("{:x}-{revision}", self.epoch)
    }

    /// Returns the last revision that the phone received. A cursor of another epoch gives 0, so everything is sent.
    fn parse_cursor(&self, cursor: &str) -> u64 {
        cursor.strip_prefix(&format!("{:x}-", self.epoch)).and_then(|text| text.parse().ok()).unwrap_or(0)
    }
}

/// An order as the sale stores it, with its names still encrypted.
#[derive(Default)]
struct RawOrder {
    issued: u32,
    buyer: Option<Arc<Envelope>>,
    tickets: Vec<RawTicket>,
    returned: Vec<u64>,
}

struct RawTicket {
    ticket: Ticket,
    listed: Listed,
    holder: Option<Arc<Envelope>>,
    is_transferred: bool,
    season_code: Option<String>,
    number_generation: u16,
    answers: EncryptedForDoor,
}

impl RawOrder {
    fn read(sale: &Sale, index: u32) -> RawOrder {
        let Some(id) = sale.nth_order(index) else { return RawOrder::default() };
        let valid = sale.tickets(id).unwrap_or_default();
        let issued = sale.issued_ticket_count(id);
        // Collect the imported barcodes (0 means none) of the tickets that are no longer valid.
        let returned = (0..=u16::MAX).take(issued as usize).filter_map(|place| {
            let number = TicketNumber { order: index, place };
            let barcode = sale.ticket_record(number)?.barcode;
            (barcode != 0 && valid.iter().all(|ticket| ticket.number != number)).then_some(barcode)
        });
        let returned = returned.collect();
        let tickets = valid.into_iter().map(|ticket| RawTicket {
            listed: Listed::of(sale, &ticket),
            answers: EncryptedForDoor::of(sale, &ticket),
            season_code: onsale_tickets::bundle::season_code_hash(sale, &ticket),
            number_generation: sale.number_generation(ticket.number),
            holder: sale.holder(ticket.number).cloned(),
            is_transferred: sale.ticket_record(ticket.number).is_some_and(|it| it.is_given),
            ticket,
        });
        RawOrder { issued, buyer: sale.contact(id).cloned(), tickets: tickets.collect(), returned }
    }

    fn digest(&self) -> u64 {
        let fingerprint = |envelope: &Option<Arc<Envelope>>| envelope.as_ref().map(|it| it.fingerprint);
        let tickets = self.tickets.iter().map(|it| {
            let seat = (it.ticket.place.seat, &it.season_code);
            let personal = (fingerprint(&it.holder), it.answers.fingerprint());
            (&it.listed, seat, personal, it.is_transferred)
        });
        let buyer = fingerprint(&self.buyer);
        let content = (self.issued, buyer, Vec::from_iter(tickets), &self.returned);
        BuildHasherDefault::<DefaultHasher>::default().hash_one(content)
    }

    fn decrypt(self, index: u32, map: &SeatMap, decryptor: &Decryptor) -> Result<DoorOrder, Rejection> {
        let buyer = decryptor.decrypt(self.buyer.as_ref())?.name;
        let mut tickets = Vec::with_capacity(self.tickets.len());
        for encrypted in self.tickets {
            let listed = Listed {
                place: ticket_seat_name(map, encrypted.ticket.place, encrypted.ticket.last_section),
                holder: decryptor.decrypt(encrypted.holder.as_ref())?.name,
                ..encrypted.listed
            };
            let buyer = if encrypted.is_transferred { String::new() } else { buyer.clone() };
            let answers = encrypted.answers.decrypt(decryptor)?;
            tickets.push(DoorTicket {
                season_code: encrypted.season_code.unwrap_or_default(),
                number_generation: Some(encrypted.number_generation).filter(|it| *it > 0),
                listed,
                buyer,
                answers,
            });
        }
        Ok(DoorOrder {
            number: index + 1,
            issued: self.issued,
            tickets,
            returned: Vec::from_iter(self.returned.iter().map(|key| format!("{key:016x}"))),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with_orders(count: usize) -> Revisions {
        Revisions { orders: vec![(0, 0); count], last_comparison: Some((1_000, [0; 3])), ..Revisions::new(7) }
    }

    #[test]
    fn order_that_changes_during_a_download_is_sent_again() {
        let mut revisions = with_orders(3);
        for (index, digest) in [(0, 10), (1, 11), (2, 12), (0, 20), (1, 11)] {
            revisions.observe(index, digest);
        }
        // The pairs are (revision, order index). Order 0 changed again at revision 4, and order 1 did not.
        assert_eq!(revisions.since(2), [(3, 2), (4, 0)]);
        assert!(revisions.since(4).is_empty());
    }

    #[test]
    fn cursor_of_another_node_starts_from_the_beginning() {
        let revisions = with_orders(0);
        assert_eq!(revisions.parse_cursor(&revisions.cursor(5)), 5);
        assert_eq!(revisions.parse_cursor(&Revisions::new(8).cursor(5)), 0);
    }

    #[test]
    fn comparison_of_a_large_event_is_reused_until_an_erasure() {
        let large = with_orders(10_000);
        assert_eq!(large.reusable_age(2_999, [0; 3]), Some(1_999));
        assert_eq!(large.reusable_age(3_000, [0; 3]), None);
        assert_eq!(large.reusable_age(1_000, [1, 0, 0]), None);
        assert_eq!(with_orders(999).reusable_age(1_000, [0; 3]), None);
    }
}
