//! Finds buyers and ticket holders by any words of their name or email address, or by their phone number.

use std::collections::BTreeSet;
use std::sync::Arc;

use onsale_api::privacy::Field;
use onsale_core::ids::SaleId;
use onsale_core::ticket::TicketNumber;
use onsale_domain::Sale;
use onsale_domain::orders::TicketIndexKey;
use onsale_domain::orders::vault::{Envelope, Tag, Tags};
use onsale_units::text::person::{self, Terms};

use super::master::MasterKeys;

/// The most envelopes that one search takes from the vault's index.
const CANDIDATES_MAX: usize = 1_000;

/// A query for one event. It matches encrypted records (envelopes) by their keyed hashes (tags) where it can.
///
/// *Folding* normalises case, accents and other spelling variants. Older envelopes have no tags of folded text.
pub struct PersonSearch {
    master: Arc<MasterKeys>,
    event_id: SaleId,
    text: String,
    terms: Terms,
    /// The tags of the text as typed, which every release has stored.
    name: Tag,
    phone: Tag,
    words: Vec<Tag>,
    /// The tags of the folded text.
    term_tags: Terms<Tag>,
    name_tags: Vec<Tag>,
}

impl PersonSearch {
    pub fn new(master: Arc<MasterKeys>, event_id: SaleId, text: &str) -> PersonSearch {
        let terms = Terms::of_query(text);
        PersonSearch {
            name: master.tag(event_id, Field::Name, text),
            phone: master.tag(event_id, Field::PhoneTail, text),
            words: master.word_tags(event_id, text),
            term_tags: master.term_tags(event_id, &terms),
            name_tags: master.name_tags(event_id, text),
            text: text.to_owned(),
            terms,
            master,
            event_id,
        }
    }

    /// Returns whether envelopes without folded tags have to be decrypted.
    pub fn may_be_name(&self) -> bool {
        self.text.contains(char::is_alphabetic) && !self.text.contains(char::is_numeric)
    }

    /// Returns the numbers of the orders that may have a matching buyer, recipient or holder, from the vault's index.
    /// Returns `None` if there are so many that a scan fills a page sooner.
    pub fn candidate_orders(&self, sale: &Sale) -> Option<BTreeSet<u32>> {
        let vault = sale.vault();
        let tags = self.index_tags(|tag| vault.tagged(*tag, 0).take(CANDIDATES_MAX).count());
        let mut numbers = BTreeSet::new();
        for number in tags.into_iter().flat_map(|tag| vault.tagged(tag, 0)) {
            numbers.insert(number);
            if numbers.len() > CANDIDATES_MAX {
                return None;
            }
        }
        let mut orders = BTreeSet::new();
        for number in numbers {
            let Some(entry) = vault.get(number).filter(|it| self.matches(&it.envelope)) else { continue };
            // An exchange passes the contact on to the new order.
            let placed = entry.origin.order().filter(|it| sale.printed_number(*it).is_some());
            let family = placed.map(|it| sale.exchange_family(it)).unwrap_or_default();
            orders.extend(family.into_iter().filter_map(|it| sale.printed_number(it)?.checked_sub(1)));
            let held = sale.tickets_indexed_under(TicketIndexKey::Holder(number), TicketNumber::default());
            orders.extend(held.map(|ticket| ticket.order));
        }
        Some(orders)
    }

    /// Returns tags of which every matching envelope has one in the vault's index. `count` says how common a tag is.
    fn index_tags(&self, count: impl Fn(&Tag) -> usize) -> BTreeSet<Tag> {
        let mut tags = BTreeSet::from([self.name, self.phone]);
        tags.extend(&self.name_tags);
        tags.extend(self.words.iter().min_by_key(|&tag| count(tag)));
        tags.extend(self.term_tags.rarest(count));
        tags.extend(self.may_be_name().then_some(Tags::UNFOLDED));
        tags.remove(&0);
        tags
    }

    pub fn matches(&self, envelope: &Envelope) -> bool {
        let tags = &envelope.tags;
        let has = |tag| tags.words.contains(tag);
        if has(&self.phone)
            || (self.name != 0 && self.name == tags.name)
            || (!self.words.is_empty() && self.words.iter().all(has))
            || self.term_tags.are_in(&tags.words)
        {
            return true;
        }
        // Two cases need the plain text: a hit on the folded whole name, which may be false, and an older envelope.
        let is_candidate = self.name_tags.iter().any(has) || (tags.is_unfolded() && self.may_be_name());
        if !is_candidate {
            return false;
        }
        let decrypted = self.master.decrypt_person(self.event_id, envelope);
        decrypted.is_ok_and(|stored| {
            let stored_terms = Vec::from_iter(stored.terms().into_all());
            self.terms.are_in(&stored_terms) || person::same(&self.text, &stored.name)
        })
    }
}

#[cfg(test)]
mod tests {
    use onsale_api::privacy::Person;
    use onsale_core::ids::PartnerId;

    use super::*;

    #[test]
    fn envelopes_with_and_without_folded_tags_are_found_alike() {
        let master = Arc::new(MasterKeys::new(&[1; 32]));
        for (name, same, other) in [
            ("Zoë Ann Groß", "gross zoe", "zoe klein"),
            ("Jörg D’Arcy", "DARCY JOERG", "jurg"),
            ("ヤマダタロウ", "ﾀﾛｳ ﾔﾏﾀﾞ", "ヤマタタロウ"),
            ("Seán O’Brien-Straße", "obrien", "obrian"),
            ("Amy Lee", "LeeAmy", "May Lee"),
            ("Äa Äb Äc Äd Äe Äf Äg Äh", "aeh aa", "az"),
        ] {
            let person = Person { name: name.into(), ..Person::default() };
            let new = master.encrypt_person(SaleId(5), PartnerId(1), &person).unwrap();
            let mut old = new.clone();
            old.tags.words = master.word_tags(SaleId(5), name);
            assert!(old.tags.is_unfolded());
            let is_retained = |tag: &Tag| new.tags.words.contains(tag);
            assert!(old.tags.words.iter().all(is_retained));
            for envelope in [new, old] {
                let finds = |text| PersonSearch::new(Arc::clone(&master), SaleId(5), text).matches(&envelope);
                assert!(finds(name) && finds(same) && !finds(other), "{name}");
                let unfolded = envelope.tags.is_unfolded().then_some(Tags::UNFOLDED);
                let indexed = BTreeSet::from_iter(envelope.tags.all().chain(unfolded));
                for text in [name, same] {
                    let search = PersonSearch::new(Arc::clone(&master), SaleId(5), text);
                    let tags = search.index_tags(|tag| usize::from(indexed.contains(tag)));
                    assert!(!tags.is_disjoint(&indexed), "the index misses {text}");
                }
            }
        }
    }
}
