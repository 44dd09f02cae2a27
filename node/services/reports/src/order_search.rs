//! Free-text search of an event's orders. The text is tried as a name, contact detail, number, code, ID, payment
//! reference, seat and section, such as a festival day or a time slot.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;

use onsale_api::reports::Filter;
use onsale_api::requests::parse_partner_key;
use onsale_core::ids::SaleId;
use onsale_core::order::Order;
use onsale_core::ticket::TicketNumber;
use onsale_domain::Sale;
use onsale_domain::orders::TicketIndexKey;
use onsale_domain::orders::vault::Tags;
use onsale_engine::privacy::{MasterKeys, PersonSearch};
use onsale_plan::names::SeatRange;
use onsale_proto::channel::v1::SeatMap;
use onsale_tickets::{EventKey, TicketId};

use crate::order_terms::OrderTerms;

/// The minimum length of a ticket code.
const CODE_LEN_MIN: usize = 20;

/// A filter as it applies to one event.
pub struct OrderSearch {
    filter: Filter,
    /// `None` for a reader without access to personal data.
    person: Option<PersonSearch>,
    /// The only orders in which `person` can match. `None` if the index finds too many, so that each is checked.
    with_person: Option<BTreeSet<u32>>,
    /// The text as an order ID, hold ID or buyer key.
    id: Option<u128>,
    seats: Vec<SeatRange>,
    sections: BTreeSet<u16>,
    /// The orders that match the text as an order number, ticket number, ticket code, imported barcode or wristband ID.
    numbers: BTreeSet<u32>,
    /// The only orders that can match by an ID or a reference, ascending. `None` if any order has to be checked.
    with_terms: Option<Vec<Range<u32>>>,
}

impl OrderSearch {
    /// `map` is only needed if the text may name seats or a section. Without `master`, personal data is not searched.
    pub fn new(
        filter: Filter,
        event_id: SaleId,
        map: &SeatMap,
        master: Option<Arc<MasterKeys>>,
        sale: &Sale,
        now_ms: u64,
    ) -> OrderSearch {
        let text = filter.words.trim();
        // Displayed order numbers start at 1.
        let number = text.trim_start_matches('#').parse::<u32>().ok();
        let number = number.and_then(|number| number.checked_sub(1));
        let secret = sale.ticket_secret().filter(|_| text.len() >= CODE_LEN_MIN);
        let decoded = secret.and_then(|secret| EventKey::new(event_id, secret).verify(text, now_ms).ok());
        // Find tickets by the ID of a linked wristband or card (a *medium*), by printed number, and by scanned code.
        let by_medium = onsale_units::text::normal_forms(text)
            .into_iter()
            .find_map(|id| sale.tickets_indexed_under(TicketIndexKey::medium(&id), TicketNumber::default()).next());
        let tickets = by_medium
            .into_iter()
            .chain(sale.imported_ticket(onsale_domain::administration::import::barcode_key(text)))
            .chain(sale.read_season_code(text).map(|(number, _)| number))
            .chain(TicketId::find_any(sale, event_id, text))
            .chain(decoded.map(|code| code.ticket.number));
        let person = master.map(|master| PersonSearch::new(master, event_id, text));
        OrderSearch {
            with_person: person.as_ref().and_then(|it| it.candidate_orders(sale)),
            person,
            id: parse_partner_key("q", text).ok().filter(|id| *id != 0),
            seats: onsale_plan::names::resolve_all(map, text),
            sections: named_sections(map.sections.iter().map(|section| section.name.as_str()), text),
            numbers: tickets.map(|ticket| ticket.order).chain(number).collect(),
            with_terms: None,
            filter,
        }
    }

    /// Lets `next_below` skip the orders that cannot match, unless the text may name seats or a common name.
    pub fn narrowed(mut self, terms: &OrderTerms, sale: &Sale) -> OrderSearch {
        let (text, knows_people) = (self.filter.words.trim(), self.person.is_none() || self.with_person.is_some());
        if !text.is_empty() && knows_people && self.seats.is_empty() && self.sections.is_empty() {
            self.with_terms = Some(terms.candidates(sale, self.id, text));
        }
        self
    }

    /// Returns the highest number below this one of an order that may match.
    pub fn next_below(&self, below: u32) -> Option<u32> {
        let Some(ranges) = &self.with_terms else { return below.checked_sub(1) };
        let range = ranges[..ranges.partition_point(|it| it.start < below)].last();
        let sets = self.with_person.iter().chain([&self.numbers]);
        let listed = sets.filter_map(|set| set.range(..below).next_back().copied());
        listed.chain(range.map(|it| it.end.min(below) - 1)).max()
    }

    /// Returns whether the search has to decrypt names, which makes each order much slower to check.
    pub fn decrypts(&self, sale: &Sale) -> bool {
        // An *unfolded* name is indexed only as it was typed, so finding another spelling requires decrypting it.
        self.with_person.is_none()
            && self.person.as_ref().is_some_and(PersonSearch::may_be_name)
            && sale.vault().tagged(Tags::UNFOLDED, 0).next().is_some()
    }

    /// Returns whether the order with this zero-based number matches.
    pub fn matches(&self, sale: &Sale, number: u32) -> bool {
        let Some(order) = sale.nth_order(number).and_then(|id| sale.order(id)) else { return false };
        let (filter, text) = (&self.filter, self.filter.words.trim());
        filter.state.is_none_or(|state| state == order.state)
            && filter.partner.is_none_or(|id| id == order.partner.0)
            && filter.placed_ms.contains(&sale.date_of(order.placed_at_ms))
            && (text.is_empty()
                || self.numbers.contains(&number)
                || self.matches_id_or_seat(&order)
                || sale.order_references(order.id).any(|reference| reference.eq_ignore_ascii_case(text))
                || self.matches_section(sale, &order)
                || self.matches_person(sale, number, &order))
    }

    fn matches_person(&self, sale: &Sale, number: u32, order: &Order) -> bool {
        let Some(person) = &self.person else { return false };
        if self.with_person.as_ref().is_some_and(|it| !it.contains(&number)) {
            return false;
        }
        let seats: usize = order.seats.as_slice().iter().map(|run| usize::from(run.count)).sum();
        // Returned tickets keep their positions in the order, so they count towards the positions to search.
        let returned = sale.after_sale_record(order.id).map_or(0, |record| record.gone.len());
        let places = (0..=u16::MAX).take(seats + returned);
        let holders = places.filter_map(|place| sale.holder(TicketNumber { order: number, place }));
        sale.contact(order.id).into_iter().chain(holders).any(|envelope| person.matches(envelope))
    }

    fn matches_section(&self, sale: &Sale, order: &Order) -> bool {
        let is_named = |section: u16| self.sections.contains(&section);
        // A pass also takes a place on each of its days, but refunding one day must not refund the passes.
        order.seats.as_slice().iter().any(|run| is_named(run.section))
            && (sale.inventory().passes.is_empty()
                || sale
                    .tickets(order.id)
                    .ok()
                    .is_none_or(|all| all.iter().any(|ticket| is_named(ticket.place.section))))
    }

    fn matches_id_or_seat(&self, order: &Order) -> bool {
        let has_seat = |range: &SeatRange| {
            let mut runs = order.seats.as_slice().iter();
            runs.any(|run| {
                run.section == range.section
                    && run.first < range.first + range.count
                    && range.first < run.first + u32::from(run.count)
            })
        };
        let ids = [order.id.0, order.hold.0, order.buyer.0];
        let text = self.filter.words.trim().as_bytes();
        self.id.is_some_and(|id| ids.contains(&id))
            || order.payment.as_bytes().eq_ignore_ascii_case(text)
            || self.seats.iter().any(has_seat)
    }
}

/// Returns whether a search text is neither an email address nor a plain number.
pub fn may_name_section(text: &str) -> bool {
    !text.contains('@') && text.contains(|c: char| c.is_alphabetic() || "-:".contains(c))
}

/// Returns the sections with this name or, if there is none, those whose names contain its words in order.
fn named_sections<'a>(names: impl Iterator<Item = &'a str>, text: &str) -> BTreeSet<u16> {
    let wanted = onsale_units::text::words(text);
    if wanted.is_empty() || !may_name_section(text) {
        return BTreeSet::new();
    }
    let mut found = Vec::from_iter((0..=u16::MAX).zip(names.map(onsale_units::text::words)));
    found.retain(|(_, words)| words.windows(wanted.len()).any(|window| window == wanted));
    if found.iter().any(|(_, words)| *words == wanted) {
        found.retain(|(_, words)| *words == wanted);
    }
    found.into_iter().map(|(section, _)| section).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn days_and_slots_are_found_by_whole_words() {
        let names = ["Saturday", "Saturday parking", "Entry 2027-01-14 11:00", "Entry 2027-01-14 14:00"];
        let found = |text| Vec::from_iter(named_sections(names.into_iter(), text));
        assert_eq!(found("saturday"), [0]);
        assert_eq!(found("Entry 2027-01-14 11:00"), [2]);
        assert_eq!(found("2027-01-14"), [2, 3]);
        for text in ["Sat", "14", "-", ""] {
            assert!(found(text).is_empty(), "{text}");
        }
    }
}
