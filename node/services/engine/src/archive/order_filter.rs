//! A probabilistic filter that lets an order search skip archived events without a match. It has no false negatives: it
//! must accept whatever `OrderSearch` in `onsale-reports` matches.
//!
//! It keeps three bytes of each term's hash, and is dropped when its event is loaded, as for an erasure.
//! People are spread over 64 *lanes*, and all words of a search must be in one lane, so that one person's first name
//! rarely matches together with another's surname.

use std::ops::{Range, RangeInclusive};

use onsale_api::privacy::{Person, normalize};
use onsale_api::requests::parse_partner_key;
use onsale_core::ids::{OrderId, SaleId};
use onsale_core::stored::Stored;
use onsale_core::venue::SectionPlan;
use onsale_domain::Sale;
use onsale_domain::administration::import::barcode_key;
use onsale_domain::orders::TicketIndexKey;
use onsale_tickets::{CodeError, CodeKeys, TicketId};
use onsale_units::text::person::{self, Terms};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::arrays;
use crate::privacy::MasterKeys;

const LANES: u64 = 64;
const ENTRIES_PER_BUCKET: usize = 12;

#[derive(Clone, Copy)]
enum Kind {
    Order,
    Id,
    Reference,
    Ticket,
    Section,
    Name,
    Word,
    Phone,
}

impl Kind {
    fn hash(self, term: impl AsRef<[u8]>) -> u64 {
        xxh3_64_with_seed(term.as_ref(), self as u64)
    }
}

fn order_hash(order: OrderId) -> u64 {
    Kind::Order.hash(TicketId::fingerprint(order).to_le_bytes())
}

fn ticket_hash(key: &TicketIndexKey) -> Option<u64> {
    match key {
        TicketIndexKey::Medium(id) => Some(Kind::Ticket.hash(id)),
        TicketIndexKey::Barcode(key) => Some(Kind::Ticket.hash(key.to_le_bytes())),
        _ => None,
    }
}

fn contact_hashes(name: &str, phone: &str) -> Vec<u64> {
    // Sorted like the other keys, so that it is usually one of them.
    let mut typed = Vec::from_iter(normalize::fold_text(name).chars());
    typed.sort_unstable();
    let mut terms = Vec::from_iter(person::keys(name).into_iter().map(|it| (Kind::Name, it)));
    terms.push((Kind::Name, String::from_iter(typed)));
    terms.push((Kind::Phone, normalize::phone_tail(phone)));
    terms.retain(|(_, term)| !term.is_empty());
    let mut hashes = Vec::from_iter(terms.iter().map(|(kind, term)| kind.hash(term)));
    hashes.dedup();
    hashes
}

fn typed_words(text: &str) -> impl Iterator<Item = u64> {
    let words = normalize::words(text).take(onsale_domain::orders::vault::WORDS_MAX - 1);
    words.map(|word| Kind::Word.hash(normalize::fold_text(&word)))
}

fn section_hashes(terms: Vec<String>) -> impl Iterator<Item = u64> {
    terms.into_iter().map(|term| Kind::Section.hash(term))
}

/// Replaces the hash's low bits with the lane of the person or section with this number.
fn in_lane(hash: u64, number: u64) -> u64 {
    hash - hash % LANES + number % LANES
}

fn add_person(hashes: &mut Vec<u64>, number: u64, person: &Person) {
    hashes.extend(contact_hashes(&person.name, &person.phone));
    let text = format!("{} {}", person.name, person.mail);
    let terms = person.terms().into_all().map(|term| Kind::Word.hash(term));
    hashes.extend(terms.chain(typed_words(&text)).map(|it| in_lane(it, number)));
}

/// A set of hashes. The high bits of one select a bucket, which stores its three low bytes.
struct Hashes {
    starts: Box<[u32]>,
    entries: Box<[[u8; 3]]>,
}

fn bucket_of(hash: u64, buckets: usize) -> usize {
    (((hash >> 32) * buckets as u64) >> 32) as usize
}

fn entry_of(hash: u64) -> [u8; 3] {
    let [low, middle, high, ..] = hash.to_le_bytes();
    [low, middle, high]
}

impl Hashes {
    fn new(mut hashes: Vec<u64>) -> Hashes {
        hashes.sort_unstable();
        hashes.dedup();
        let buckets = hashes.len() / ENTRIES_PER_BUCKET + 1;
        let start = |bucket: usize| hashes.partition_point(|it| bucket_of(*it, buckets) < bucket) as u32;
        Hashes { starts: (0..=buckets).map(start).collect(), entries: hashes.iter().copied().map(entry_of).collect() }
    }

    /// Returns a bit for each lane that has the hash.
    fn lanes(&self, hash: u64) -> u64 {
        let (bucket, wanted) = (bucket_of(hash, self.starts.len() - 1), entry_of(hash));
        let mut lanes = 0;
        for &[low, middle, high] in &self.entries[self.starts[bucket] as usize..self.starts[bucket + 1] as usize] {
            let differs_only_in_lane = high == wanted[2] && middle == wanted[1] && u64::from(low ^ wanted[0]) < LANES;
            if differs_only_in_lane {
                lanes |= 1 << (u64::from(low) % LANES);
            }
        }
        lanes
    }

    fn has_any(&self, hashes: &[u64]) -> bool {
        hashes.iter().any(|it| self.lanes(*it) & (1 << (it % LANES)) != 0)
    }

    fn has_in_one_lane(&self, hashes: &[u64]) -> bool {
        let narrow = |left: u64, hash: &u64| Some(left & self.lanes(*hash)).filter(|it| *it != 0);
        !hashes.is_empty() && hashes.iter().try_fold(u64::MAX, narrow).is_some()
    }
}

impl Stored for Hashes {
    fn put(&self, out: &mut Vec<u8>) {
        arrays::put_numbers(&self.starts, out);
        arrays::put(self.entries.iter().copied(), out);
    }

    fn take(bytes: &mut &[u8]) -> Option<Hashes> {
        Some(Hashes { starts: arrays::take_numbers(bytes)?, entries: arrays::take::<3>(bytes)?.into() })
    }
}

pub struct OrderFilter {
    event_id: SaleId,
    orders: u32,
    placed_ms: RangeInclusive<u64>,
    /// `None` if the event's personal data or plan could not be read, so that any text may match.
    hashes: Option<Hashes>,
}

impl OrderFilter {
    pub(super) fn of(event_id: SaleId, sale: &Sale, layout: &[u8], master: Option<&MasterKeys>) -> OrderFilter {
        let (mut hashes, mut first_ms, mut last_ms) = (Vec::new(), u64::MAX, 0);
        for order in (0..sale.orders_placed()).filter_map(|it| sale.order(sale.nth_order(it)?)) {
            let order = sale.dated(order);
            first_ms = order.placed_at_ms.min(first_ms);
            last_ms = order.placed_at_ms.max(last_ms);
            hashes.push(order_hash(order.id));
            let ids = [order.hold.0, order.buyer.0].into_iter().filter(|id| *id != order.id.0);
            hashes.extend(ids.map(|id| Kind::Id.hash(id.to_le_bytes())));
            hashes.push(Kind::Reference.hash(order.payment.as_bytes().to_ascii_lowercase()));
            let references = sale.order_references(order.id);
            hashes.extend(references.map(|it| Kind::Reference.hash(it.to_ascii_lowercase())));
        }
        hashes.extend(sale.ticket_index_keys().filter_map(ticket_hash));
        let complete = move || {
            for number in 0..sale.vault().total_stored() {
                if let Some(entry) = sale.vault().get(number) {
                    let person = master?.decrypt_person(event_id, &entry.envelope).ok()?;
                    add_person(&mut hashes, number.into(), &person);
                }
            }
            // A search of all events tries the names of sections only where there are standing ones.
            if sale.venue().sections.iter().any(|it| matches!(it, SectionPlan::General { .. })) {
                let (_, map) = onsale_plan::layout_from_bytes(layout).ok()?;
                for (number, section) in (0..).zip(&map.sections) {
                    let words = section_hashes(onsale_units::text::words(&section.name));
                    hashes.extend(words.map(|it| in_lane(it, number)));
                    hashes.extend(section_hashes(onsale_units::text::keys(&section.name)));
                }
            }
            Some(Hashes::new(hashes))
        };
        OrderFilter { event_id, orders: sale.orders_placed(), placed_ms: first_ms..=last_ms, hashes: complete() }
    }

    pub fn may_match(&self, query: &OrderQuery) -> bool {
        let is_ticket =
            |text: &String| TicketId::parse_display_number(self.event_id, text).is_ok_and(|it| it.order < self.orders);
        query.placed_ms.start <= *self.placed_ms.end()
            && *self.placed_ms.start() < query.placed_ms.end
            && (query.matches_all
                || (1..=self.orders).contains(&query.order_number)
                || query.ticket_number.as_ref().is_some_and(is_ticket)
                || self.hashes.as_ref().is_none_or(|it| query.is_in(it)))
    }
}

impl Stored for OrderFilter {
    fn put(&self, out: &mut Vec<u8>) {
        self.event_id.put(out);
        self.orders.put(out);
        self.placed_ms.clone().into_inner().put(out);
        self.hashes.put(out);
    }

    fn take(bytes: &mut &[u8]) -> Option<OrderFilter> {
        Some(OrderFilter {
            event_id: Stored::take(bytes)?,
            orders: Stored::take(bytes)?,
            placed_ms: u64::take(bytes)?..=u64::take(bytes)?,
            hashes: Stored::take(bytes)?,
        })
    }
}

/// A search, prepared once for the filters of all events.
pub struct OrderQuery {
    placed_ms: Range<u64>,
    /// The text is empty or may name seats.
    matches_all: bool,
    /// Counted from 1, or 0.
    order_number: u32,
    ticket_number: Option<String>,
    /// Any one of these is a match.
    whole: Vec<u64>,
    section: Vec<u64>,
    words: Vec<u64>,
    terms: Terms<u64>,
}

impl OrderQuery {
    pub fn new(text: &str, placed_ms: Range<u64>, searches_people: bool) -> OrderQuery {
        let text = text.trim();
        let personal = if searches_people { text } else { "" };
        let mut whole = contact_hashes(personal, personal);
        whole.push(Kind::Reference.hash(text.to_ascii_lowercase()));
        if let Ok(id) = parse_partner_key("q", text) {
            whole.extend([order_hash(OrderId(id)), Kind::Id.hash(id.to_le_bytes())]);
        }
        whole.extend(ticket_hash(&TicketIndexKey::Barcode(barcode_key(text))));
        for id in onsale_units::text::normal_forms(text) {
            whole.extend(ticket_hash(&TicketIndexKey::medium(&id)));
        }
        let mut tickets = CodeKeys::claimed_tickets(text);
        tickets.extend(text.parse::<TicketId>().ok());
        whole.extend(tickets.iter().map(|it| Kind::Order.hash(it.fingerprint.to_le_bytes())));
        // A season code has its order's ID after one letter.
        let season = text.get(1..33).and_then(|id| u128::from_str_radix(id, 16).ok());
        whole.extend(season.map(|id| order_hash(OrderId(id))));
        let section = if text.contains('@') { "" } else { text };
        whole.extend(section_hashes(onsale_units::text::keys(section)));
        let is_number = !matches!(TicketId::parse_display_number(SaleId(0), text), Err(CodeError::NoNumber));
        OrderQuery {
            placed_ms,
            matches_all: text.is_empty() || (text.contains('/') && tickets.is_empty()),
            order_number: text.trim_start_matches('#').parse().unwrap_or(0),
            ticket_number: is_number.then(|| text.to_owned()),
            whole,
            section: section_hashes(onsale_units::text::words(section)).collect(),
            words: typed_words(personal).collect(),
            terms: Terms::of_query(personal).map(|term| Kind::Word.hash(term)),
        }
    }

    fn is_in(&self, hashes: &Hashes) -> bool {
        hashes.has_any(&self.whole)
            || hashes.has_in_one_lane(&self.section)
            || hashes.has_in_one_lane(&self.words)
            || self.terms.are_in_each(|term| hashes.lanes(*term)) != 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hashes_of(people: impl IntoIterator<Item = (String, String)>) -> Hashes {
        let mut hashes = Vec::new();
        for (number, (name, mail)) in (0..).zip(people) {
            let phone = format!("+49 170 55{number:05}");
            add_person(&mut hashes, number, &Person { name, mail, phone, ..Person::default() });
        }
        Hashes::new(hashes)
    }

    #[test]
    fn spellings_of_one_person_match_but_words_of_two_do_not() {
        let names = ["Zoë Ann Groß", "Jörg D’Arcy", "ヤマダタロウ", "Amy Lee"];
        let hashes = hashes_of(names.map(|name| (name.to_owned(), "a.b@example.org".to_owned())));
        let finds = |text: &str, people: bool| OrderQuery::new(text, 0..1, people).is_in(&hashes);
        for text in ["gross zoe", "DARCY JOERG", "ﾀﾛｳ ﾔﾏﾀﾞ", "LeeAmy", "A.B@example.org", "0170 5500002"]
        {
            assert!(finds(text, true) && !finds(text, false), "{text}");
        }
        assert!(!finds("Zoe Lee", true) && !finds("c@example.org", true));
    }

    #[test]
    fn filter_is_small_and_rarely_wrong() {
        let address = |number: u32| format!("buyer{number}@example.org");
        let hashes = hashes_of((0..1_000).map(|it| (format!("Buyer N{it}"), address(it))));
        let hashes = Hashes::from_bytes(&hashes.to_bytes()).unwrap();
        assert!(size_of_val(&*hashes.entries) + size_of_val(&*hashes.starts) < 16_000);
        let finds = |number: &u32| OrderQuery::new(&address(*number), 0..1, true).is_in(&hashes);
        assert_eq!((0..1_000).filter(finds).count(), 1_000);
        assert!((1_000..3_000).filter(finds).count() <= 2);
    }
}
