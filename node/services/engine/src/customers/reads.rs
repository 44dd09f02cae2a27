//! Selects contacts in a local replica of an event. They stay encrypted.

use std::collections::BTreeSet;
use std::sync::Arc;

use futures::FutureExt as _;
use futures::future::join_all;
use onsale_actors::SaleHandle;
use onsale_actors::codec::answer::FailureReason;
use onsale_api::privacy::Field;
use onsale_api::sets::set_of;
use onsale_core::ids::SaleId;
use onsale_domain::Sale;
use onsale_domain::customers::{Contact, Selection, Viewer};
use onsale_domain::orders::vault::Tag;
use onsale_units::text::person::Terms;

use crate::archive::ArchiveSummary;
use crate::privacy::{MasterKeys, PersonSearch, TagText};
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
        Selection::Words { text } => router.master_file().read().ok().map(|master| Arc::new(Words::new(master, text))),
        _ => None,
    };
    let words = search.clone();
    let read = move |sale: &Sale, _| {
        let numbers = match selection {
            Selection::Numbers { numbers } => numbers,
            Selection::Order { order } => Vec::from_iter(sale.buyer_contact(order)),
            Selection::Words { .. } => return words.map_or_else(Vec::new, |it| it.find(sale, event, viewer)),
        };
        Vec::from_iter(numbers.into_iter().flat_map(|number| sale.customer_history(number, viewer)))
    };
    let archived =
        move |summary: &ArchiveSummary| (!search?.may_occur(event, |tag| summary.vault.may_have(tag))).then(Vec::new);
    replica.read_or_cached(read, archived).await.map_err(read_failed)
}

/// A search of any event, which takes its candidates from the vault's index of tags.
pub struct Words {
    master: Arc<MasterKeys>,
    text: String,
    /// The text as a name and as a phone number.
    whole: Vec<TagText>,
    /// The spellings of each word.
    words: Vec<BTreeSet<TagText>>,
}

impl Words {
    pub(super) fn new(master: Arc<MasterKeys>, text: &str) -> Words {
        let words = text.split(|letter: char| letter.is_whitespace() || "@.,".contains(letter)).map(|word| {
            let folded = Terms::new(word).into_all().map(TagText::of_term);
            set_of(folded.chain(TagText::of_words(word)))
        });
        let words = words.filter(|spellings| !spellings.is_empty()).take(WORDS_MAX).collect();
        let mut whole = TagText::of_name(text);
        whole.extend([Field::Name, Field::PhoneTail].map(|field| TagText::new(field, text)));
        Words { master, text: text.to_owned(), whole, words }
    }

    /// Returns the events that are certain to have no match. It loads no archived event.
    pub async fn rule_out(self: Arc<Self>, replicas: &[SaleHandle]) -> BTreeSet<SaleId> {
        let mut probes = Vec::new();
        for replica in replicas {
            let (event, words, same_words) = (replica.id(), Arc::clone(&self), Arc::clone(&self));
            let live =
                move |sale: &Sale, _: u64| words.may_occur(event, |tag| sale.vault().tagged(tag, 0).next().is_some());
            let archived = move |it: &ArchiveSummary| Some(same_words.may_occur(event, |tag| it.vault.may_have(tag)));
            probes.push(replica.read_or_cached(live, archived).boxed());
        }
        let answers = join_all(probes).await;
        replicas.iter().zip(answers).filter(|(_, it)| matches!(it, Ok(false))).map(|(it, _)| it.id()).collect()
    }

    /// Returns false if `matches` has no candidate. It computes only the tags that it needs for that.
    fn may_occur(&self, event: SaleId, has: impl Fn(Tag) -> bool) -> bool {
        let occurs = |text: &TagText| has(self.master.tag_of(event, text));
        self.whole.iter().any(occurs)
            || (!self.words.is_empty() && self.words.iter().all(|spellings| spellings.iter().any(occurs)))
    }

    /// Returns the numbers of the matching envelopes.
    pub(super) fn matches<'a>(&self, sale: &'a Sale, event: SaleId) -> impl Iterator<Item = u32> + use<'a> {
        let (vault, search) = (sale.vault(), PersonSearch::new(Arc::clone(&self.master), event, &self.text));
        let tag_of = |text: &TagText| self.master.tag_of(event, text);
        let tagged = move |tag: Tag| vault.tagged(tag, 0).rev();
        let words = self.words.iter().map(|spellings| set_of(spellings.iter().map(tag_of)));
        let rarest = words.min_by_key(|tags| tags.iter().copied().flat_map(tagged).take(COMMON).count());
        let tags = Vec::from_iter(rarest.into_iter().flatten().chain(self.whole.iter().map(tag_of)));
        let candidates = tags.into_iter().flat_map(tagged);
        candidates.filter(move |number| vault.get(*number).is_some_and(|it| search.matches(&it.envelope)))
    }

    fn find(&self, sale: &Sale, event: SaleId, viewer: Option<Viewer>) -> Vec<Contact> {
        let mut people = BTreeSet::new();
        self.matches(sale, event)
            .flat_map(|number| sale.customer_history(number, viewer))
            .filter(|contact| {
                let tags = &contact.envelope.tags;
                people.insert((tags.mail, tags.phone, tags.subject))
            })
            .take(MATCHES_MAX)
            .collect()
    }
}
