//! Selects contacts in a local replica of an event. They stay encrypted.

use std::collections::BTreeSet;
use std::sync::Arc;

use onsale_actors::SaleHandle;
use onsale_actors::codec::answer::FailureReason;
use onsale_api::sets::set_of;
use onsale_core::ids::SaleId;
use onsale_domain::Sale;
use onsale_domain::customers::{Contact, Selection, Viewer};
use onsale_domain::orders::vault::Tag;
use onsale_units::text::person::Terms;

use crate::archive::ArchiveSummary;
use crate::privacy::{MasterKeys, PersonSearch};
use crate::routing::{ClusterRouter, Router as _, read_failed};

/// The most people that a search returns from one event.
const MATCHES_MAX: usize = 100;
const WORDS_MAX: usize = 8;
/// A word that occurs this often is not counted further.
const COMMON: usize = 2_000;

pub(super) async fn read(
    router: &ClusterRouter,
    replica: &SaleHandle,
    selection: Selection,
    viewer: Option<Viewer>,
) -> Result<Vec<Contact>, FailureReason> {
    let event = replica.id();
    let search = match &selection {
        Selection::Words { text } => {
            router.master_file().read().ok().map(|master| Arc::new(Words::new(master, event, text)))
        }
        _ => None,
    };
    let words = search.clone();
    let read = move |sale: &Sale, _| {
        let numbers = match selection {
            Selection::Numbers { numbers } => numbers,
            Selection::Order { order } => Vec::from_iter(sale.buyer_contact(order)),
            Selection::Words { .. } => return words.map_or_else(Vec::new, |it| it.find(sale, viewer)),
        };
        Vec::from_iter(numbers.into_iter().flat_map(|number| sale.customer_history(number, viewer)))
    };
    let archived = move |summary: &ArchiveSummary| (!search?.may_occur(summary)).then(Vec::new);
    replica.read_or_cached(read, archived).await.map_err(read_failed)
}

/// A search that takes its candidates from the vault's index of tags.
pub(super) struct Words {
    search: PersonSearch,
    /// The tags of the text as a name and as a phone number.
    whole: Vec<Tag>,
    /// The tags of each word's spellings.
    words: Vec<BTreeSet<Tag>>,
}

impl Words {
    pub(super) fn new(master: Arc<MasterKeys>, event_id: SaleId, text: &str) -> Words {
        let words = text.split(|letter: char| letter.is_whitespace() || "@.,".contains(letter)).map(|word| {
            let folded = master.term_tags(event_id, &Terms::new(word)).into_all();
            set_of(folded.chain(master.word_tags(event_id, word)))
        });
        let words = words.filter(|tags| !tags.is_empty()).take(WORDS_MAX).collect();
        let search = PersonSearch::new(master, event_id, text);
        Words { whole: search.whole_tags(), words, search }
    }

    fn may_occur(&self, summary: &ArchiveSummary) -> bool {
        let has = |tag: &Tag| summary.vault.may_have(*tag);
        self.whole.iter().any(has)
            || self.search.has_terms(has)
            || (!self.words.is_empty() && self.words.iter().all(|tags| tags.iter().any(has)))
    }

    /// Returns the numbers of the matching envelopes.
    pub(super) fn matches<'a>(&'a self, sale: &'a Sale) -> impl Iterator<Item = u32> {
        let vault = sale.vault();
        let tagged = move |tag: &Tag| vault.tagged(*tag, 0).rev();
        let rarest = self.words.iter().min_by_key(|tags| tags.iter().flat_map(tagged).take(COMMON).count());
        let candidates = rarest.into_iter().flatten().chain(&self.whole).flat_map(tagged);
        candidates.filter(move |number| vault.get(*number).is_some_and(|it| self.search.matches(&it.envelope)))
    }

    fn find(&self, sale: &Sale, viewer: Option<Viewer>) -> Vec<Contact> {
        let mut people = BTreeSet::new();
        self.matches(sale)
            .flat_map(|number| sale.customer_history(number, viewer))
            .filter(|contact| {
                let tags = &contact.envelope.tags;
                people.insert((tags.mail, tags.phone, tags.subject))
            })
            .take(MATCHES_MAX)
            .collect()
    }
}
