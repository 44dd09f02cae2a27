//! Matches the words of a catalogue search against events, exactly at first. If nothing matches, it allows
//! one typo in each word, and then drops one word that no event has. Texts are compared in *folded* (normalised) form.

use std::collections::BTreeMap;
use std::sync::Arc;

use onsale_units::text;
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// Folded words that stand for each other.
const CONJUNCTIONS: [&str; 6] = ["&", "+", "and", "et", "und", "y"];
/// Folded words that an event need not contain: English, German, French and Spanish, one line each.
const STOP_WORDS: &str = "ticket tickets buy for at in the live near me \
    karte karten eintrittskarte eintrittskarten kaufen fur im der die das \
    billet billets billetterie places acheter pour le la les \
    entrada entradas boleto boletos comprar para en el los las";
/// The same for Chinese and Japanese, which append them without a space. Folding turns hiragana into katakana.
const STOP_SUFFIXES: &str = "的门票 门票 門票 购票 订票 ノチケット チケット 入場券 前売リ券";
/// In a shorter word, one different letter usually makes another word.
const TYPO_CHARS_MIN: usize = 4;

/// The folded texts of an event.
pub struct Document {
    /// Every word, with spaces between them.
    text: String,
    /// The words of its names. Descriptions are left out, because a long text is close to almost any word.
    names: Vec<String>,
}

impl Document {
    fn new(names: &[&str], descriptions: &[&str]) -> Document {
        let keys = |texts: &[&str]| -> Vec<String> {
            let words = texts.iter().flat_map(|text| text.split_whitespace());
            words.flat_map(text::keys).collect()
        };
        let mut words = keys(names);
        let all = format!("{} {}", words.join(" "), keys(descriptions).join(" "));
        words.extend(names.iter().copied().flat_map(text::words));
        // A missing space is a typing error too.
        for name in names {
            let parts = Vec::from_iter(name.split_whitespace().map(text::fold));
            words.extend(parts.windows(2).map(|pair| pair.concat()));
        }
        words.sort_unstable();
        words.dedup();
        Document { text: all, names: words }
    }
}

/// Caches documents by a hash of their texts, because folding costs far more than matching.
#[derive(Default)]
pub(crate) struct Documents(BTreeMap<u64, Arc<Document>>);

impl Documents {
    pub fn get(&mut self, names: &[&str], descriptions: &[&str]) -> Arc<Document> {
        let texts = names.iter().chain(descriptions);
        let hash = texts.fold(names.len() as u64, |hash, text| xxh3_64_with_seed(text.as_bytes(), hash));
        Arc::clone(self.0.entry(hash).or_insert_with(|| Arc::new(Document::new(names, descriptions))))
    }

    /// Starts again once old texts have piled up. An event has up to two documents: with and without its stops.
    pub fn trim(&mut self, event_count: usize) {
        if self.0.len() > 3 * event_count {
            self.0.clear();
        }
    }
}

pub struct Words {
    required: Vec<Word>,
    /// These affect only the order.
    optional: Vec<Word>,
}

impl Words {
    pub fn new(query: &str) -> Words {
        let words = query.split_whitespace().flat_map(Word::parse);
        let (mut optional, mut required): (Vec<_>, Vec<_>) = words.partition(Word::is_stop_word);
        if required.is_empty() {
            required = std::mem::take(&mut optional);
        }
        Words { required, optional }
    }

    pub fn is_empty(&self) -> bool {
        self.required.is_empty()
    }

    /// Returns, for each document that matches, how many of the words it lacks as they were typed.
    pub fn distances(&self, documents: &[Arc<Document>]) -> Vec<Option<usize>> {
        let attempt = |words: &[&Word], is_match: fn(&Word, &Document) -> bool| {
            let matches = |document: &Document| words.iter().all(|word| is_match(word, document));
            let distances = Vec::from_iter(documents.iter().map(|it| matches(it).then(|| self.distance(it))));
            distances.iter().any(Option::is_some).then_some(distances)
        };
        let closest = |words: &[&Word]| attempt(words, Word::occurs).or_else(|| attempt(words, Word::nearly_occurs));
        let mut words: Vec<&Word> = self.required.iter().collect();
        let found = closest(&words).or_else(|| {
            let is_unknown = |word: &&Word| !documents.iter().any(|it| word.nearly_occurs(it));
            let position = words.iter().position(is_unknown)?;
            let unknown = words.remove(position);
            // A number tells events apart, except for a year, which is in the date and not in the texts.
            if words.is_empty() || (unknown.has_digit && !unknown.is_year()) {
                return None;
            }
            closest(&words)
        });
        found.unwrap_or_else(|| vec![None; documents.len()])
    }

    fn distance(&self, document: &Document) -> usize {
        let is_present = |word: &Word| {
            if is_conjunction(&word.keys[0]) {
                document.names.iter().any(|name| is_conjunction(name) || name.contains('&'))
            } else {
                word.occurs(document)
            }
        };
        self.required.iter().chain(&self.optional).filter(|word| !is_present(word)).count()
    }
}

struct Word {
    /// The folded spellings. There is at least one.
    keys: Vec<String>,
    has_digit: bool,
}

impl Word {
    /// Returns the words in a text without spaces. `Romeo&Juliet` has two, but `R&B` and `C++` have one.
    fn parse(typed: &str) -> Vec<Word> {
        let folded = text::fold(typed);
        let mut parts: Vec<&str> = typed.split(['&', '+']).collect();
        if let Some(ending) = STOP_SUFFIXES.split(' ').find(|it| folded.ends_with(*it)) {
            parts = vec![&folded[..folded.len() - ending.len()], ending];
        } else if parts.iter().any(|part| part.len() < 3) {
            parts = vec![typed];
        }
        let words =
            parts.into_iter().map(|part| Word { keys: text::keys(part), has_digit: part.contains(char::is_numeric) });
        words.filter(|word| !word.keys.is_empty()).collect()
    }

    fn is_stop_word(&self) -> bool {
        let mut stop_words = STOP_WORDS.split(' ').chain(STOP_SUFFIXES.split(' '));
        is_conjunction(&self.keys[0]) || stop_words.any(|word| word == self.keys[0])
    }

    fn is_year(&self) -> bool {
        matches!(self.keys[0].parse::<u16>(), Ok(2000..2100))
    }

    fn occurs(&self, document: &Document) -> bool {
        self.keys.iter().any(|key| document.text.contains(key.as_str()))
    }

    fn nearly_occurs(&self, document: &Document) -> bool {
        let is_near = |key: &String| {
            key.chars().count() >= TYPO_CHARS_MIN
                && document.names.iter().any(|name| key == name || is_one_edit_apart(key, name))
        };
        self.occurs(document) || (!self.has_digit && self.keys.iter().any(is_near))
    }
}

fn is_conjunction(word: &str) -> bool {
    CONJUNCTIONS.contains(&word)
}

/// Returns whether one letter is added, missing, wrong or swapped with its neighbour.
fn is_one_edit_apart(typed: &str, word: &str) -> bool {
    // One edit leaves an end of the word intact. Testing that and the length first avoids most of the work.
    (typed.chars().next() == word.chars().next() || typed.chars().next_back() == word.chars().next_back())
        && typed.chars().count().abs_diff(word.chars().count()) <= 1
        && strsim::osa_distance(typed, word) == 1
}

#[cfg(test)]
mod tests {
    use super::*;

    const EVENTS: [&str; 13] = [
        "Juliet without Romeo",
        "Romeo & Juliet",
        "Tristan und Isolde",
        "Beyoncé",
        "Theatre Night",
        "Symphony 1812",
        "Rock",
        "Rick",
        "R&B Club",
        "The Golden Ticket",
        "茶花女",
        "ハムレット",
        "Spider-Man",
    ];

    fn assert_finds(queries: &[&str], expected: &[&str]) {
        let documents = EVENTS.map(|name| Arc::new(Document::new(&[name], &["Wonderful"])));
        for query in queries {
            let distances = Words::new(query).distances(&documents).into_iter();
            let mut hits: Vec<_> = distances.zip(EVENTS).filter(|hit| hit.0.is_some()).collect();
            hits.sort_by_key(|hit| hit.0);
            let names: Vec<&str> = hits.iter().map(|hit| hit.1).collect();
            assert_eq!(names, expected, "{query}");
        }
    }

    #[test]
    fn conjunctions_stand_for_each_other() {
        for word in CONJUNCTIONS {
            assert_finds(&[&format!("romeo {word} juliet")], &[EVENTS[1], EVENTS[0]]);
        }
        assert_finds(&["tristan & isolde", "Tristan&Isolde"], &[EVENTS[2]]);
        assert_finds(&["r&b"], &["R&B Club"]);
    }

    #[test]
    fn typing_error_is_forgiven_if_nothing_matches_exactly() {
        assert_finds(&["beyonse", "ebyonce", "beyonec", "beynce", "beyonnce"], &["Beyoncé"]);
        assert_finds(&["theater", "nihgt theater", "theatrenight"], &["Theatre Night"]);
        assert_finds(&["spidreman", "spyder"], &["Spider-Man"]);
        assert_finds(&["rock"], &["Rock"]);
        assert_finds(&["ruck"], &["Rock", "Rick"]);
        assert_finds(&["bejonse", "rok", "1813", "wonderfol"], &[]);
    }

    #[test]
    fn needless_words_are_optional_unless_they_are_alone() {
        assert_finds(
            &[
                "Tickets for Beyonse",
                "beyonce live near me",
                "Karten für beyonce",
                "billets pour beyonce",
                "entradas para beyonce",
            ],
            &["Beyoncé"],
        );
        assert_finds(&["茶花女门票", "茶花女 门票"], &["茶花女"]);
        assert_finds(&["ハムレットのチケット", "ハムレット前売り券"], &["ハムレット"]);
        assert_finds(&["ticket", "the ticket"], &["The Golden Ticket"]);
    }

    #[test]
    fn one_unknown_word_is_ignored() {
        assert_finds(&["cheap beyonce", "beyonse tour tickets", "beyonce 2027"], &["Beyoncé"]);
        assert_finds(&["cheap", "cheap tickets", "cheap beyonce tour", "beyonce rock", "symphony 9"], &[]);
    }

    #[test]
    #[ignore = "slow: folds the texts of 20,000 events"]
    fn most_forgiving_search_costs_less_than_folding_the_texts() {
        let mut cache = Documents::default();
        let description = "Ein Abend voller Überraschungen für die ganze Familie. ".repeat(10);
        let [first, cached] = [(); 2].map(|()| {
            let start = std::time::Instant::now();
            let documents = Vec::from_iter((0..20_000_usize).map(|at| {
                let venue = format!("Große Halle {at}");
                cache.get(&[EVENTS[at % 10], venue.as_str()], &[description.as_str()])
            }));
            let found = Words::new("cheap beyonse tickets").distances(&documents);
            assert_eq!(found.iter().flatten().count(), 2_000);
            start.elapsed()
        });
        println!("first search: {first:?}, later searches: {cached:?}");
        assert!(2 * cached < first);
    }

    #[test]
    fn texts_are_folded_once_and_the_cache_is_bounded() {
        let mut documents = Documents::default();
        let first = documents.get(&["Aida"], &[]);
        assert!(Arc::ptr_eq(&first, &documents.get(&["Aida"], &[])));
        for name in EVENTS {
            assert!(!Arc::ptr_eq(&first, &documents.get(&[name], &[])));
            documents.trim(1);
            assert!(documents.0.len() <= 3);
        }
    }
}
