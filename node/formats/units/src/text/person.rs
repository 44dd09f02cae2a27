//! Compares people's names: as a whole at gates and in privacy requests, and word by word in the order search.

use super::{split, variants};

/// The most words of a name or a query that are rearranged or searched for.
const WORDS_MAX: usize = 32;
/// Limit the cost of trying other spacings of a query.
const RESPACED_WORDS_MAX: usize = 4;
const RESPACED_LETTERS_MAX: usize = 20;
/// The length of a particle such as `van`, `der` or `la`.
const PARTICLE_LETTERS_MAX: usize = 3;

/// Returns whether two texts spell one whole name, with any spacing and in any order of words.
pub fn same(a: &str, b: &str) -> bool {
    variants(a).any(|a| variants(b).any(|b| has_same_words(&a, &b) || has_same_words(&b, &a)))
}

/// Returns whether `b` consists of the words of `a` in some order.
fn has_same_words(a: &str, b: &str) -> bool {
    // This rules out most names without allocating.
    let checksum = |name: &str| name.bytes().filter(u8::is_ascii_alphanumeric).map(u64::from).sum::<u64>();
    if checksum(a) != checksum(b) {
        return false;
    }
    let [a, b] = [a, b].map(|name| name.replace('\'', ""));
    let [mut words, mut others] = [&a, &b].map(|name| Vec::from_iter(split(name)));
    let whole = others.concat();
    // `b` may be written without spaces, so its words cannot be sorted. Try each rotation of `a`'s words first.
    for _ in 0..words.len().min(WORDS_MAX) {
        if words.concat() == whole {
            return true;
        }
        words.rotate_left(1);
    }
    words.sort_unstable();
    others.sort_unstable();
    !words.is_empty() && words == others
}

/// Returns the keys under which a whole name is indexed: its sorted letters. Confirm a hit with [`same`].
pub fn keys(name: &str) -> Vec<String> {
    let keys = variants(name).map(|variant| {
        let mut letters: Vec<char> = split(&variant).flat_map(str::chars).collect();
        letters.sort_unstable();
        String::from_iter(letters)
    });
    keys.filter(|key| !key.is_empty()).collect()
}

/// A text as search terms. Each word has several readings, and each reading is a list of terms: `O’Brien` is either
/// `obrien`, or `o` and `brien`.
#[derive(Clone)]
pub struct Terms<T = String>(Vec<Vec<Vec<T>>>);

impl Terms {
    pub fn new(text: &str) -> Terms {
        let words = text.split(|letter: char| letter.is_whitespace() || ",<".contains(letter));
        let words = words.map(readings).filter(|readings| !readings.is_empty());
        Terms(words.take(WORDS_MAX).collect())
    }

    /// Also reads a query with other spacing: `vanderberg` as three words, and `abd allah` as one. Unlike more indexed
    /// terms, this finds the names that are already stored.
    pub fn of_query(text: &str) -> Terms {
        let Terms(mut words) = Terms::new(text);
        let mut previous: Option<String> = None;
        for at in 0..words.len().min(RESPACED_WORDS_MAX) {
            let word = match &words[at][0][..] {
                [word] if !word.contains(char::is_numeric) => Some(word.clone()),
                _ => None,
            };
            if let Some(word) = &word {
                words[at].extend(divisions(word));
                if let Some(previous) = &previous {
                    let joined = vec![format!("{previous}{word}")];
                    words[at - 1].push(joined.clone());
                    words[at].push(joined);
                }
            }
            previous = word;
        }
        Terms(words)
    }
}

impl<T: PartialEq> Terms<T> {
    /// Returns the terms under which the text is indexed.
    pub fn into_all(self) -> impl Iterator<Item = T> {
        self.0.into_iter().flatten().flatten()
    }

    pub fn map<U>(&self, convert: impl Fn(&T) -> U) -> Terms<U> {
        let reading = |terms: &Vec<T>| terms.iter().map(&convert).collect();
        let word = |readings: &Vec<Vec<T>>| readings.iter().map(reading).collect();
        Terms(self.0.iter().map(word).collect())
    }

    /// Works like `are_in` for 64 texts at once. `occurs` returns a bit for each text that has a term.
    pub fn are_in_each(&self, occurs: impl Fn(&T) -> u64) -> u64 {
        let mut found = if self.0.is_empty() { 0 } else { u64::MAX };
        for word in &self.0 {
            let narrow = |left: u64, term: &T| if left == 0 { 0 } else { left & occurs(term) };
            found = word.iter().map(|terms| terms.iter().fold(found, narrow)).fold(0, |any, bits| any | bits);
        }
        found
    }

    /// Returns terms of which every matching text has at least one. They are the rarest according to `count`.
    pub fn rarest(&self, count: impl Fn(&T) -> usize) -> Vec<&T> {
        let words = self
            .0
            .iter()
            .map(|word| Vec::from_iter(word.iter().filter_map(|terms| terms.iter().min_by_key(|&term| count(term)))));
        words.min_by_key(|terms| terms.iter().map(|&term| count(term)).sum::<usize>()).unwrap_or_default()
    }

    /// Returns whether every word has a reading among the indexed terms.
    pub fn are_in(&self, indexed: &[T]) -> bool {
        let is_indexed = |terms: &Vec<T>| terms.iter().all(|term| indexed.contains(term));
        !self.0.is_empty() && self.0.iter().all(|word| word.iter().any(is_indexed))
    }
}

/// Returns each way to read a word as two different words, or as one after two particles.
fn divisions(word: &str) -> Vec<Vec<String>> {
    let cuts = Vec::from_iter(word.char_indices().skip(1).take(RESPACED_LETTERS_MAX).map(|(at, _)| at));
    let mut all = Vec::new();
    for (nth, &cut) in cuts.iter().enumerate() {
        let (head, tail) = word.split_at(cut);
        if head != tail {
            all.push(vec![head.to_owned(), tail.to_owned()]);
        }
        if (2..=PARTICLE_LETTERS_MAX).contains(&(nth + 1)) {
            for &next in cuts[nth + 1..].iter().take(PARTICLE_LETTERS_MAX) {
                all.push(Vec::from([head, &word[cut..next], &word[next..]].map(str::to_owned)));
            }
        }
    }
    all
}

fn readings(word: &str) -> Vec<Vec<String>> {
    // Chinese characters and Hangul syllables are written without spaces, so each is a term.
    let stands_alone =
        |letter| matches!(letter, '\u{3400}'..='\u{9fff}' | '\u{ac00}'..='\u{d7a3}' | '\u{20000}'..='\u{3ffff}');
    let mut readings = Vec::new();
    for variant in variants(word) {
        let parts = split(&variant).flat_map(|part| part.split_inclusive(stands_alone));
        let parts: Vec<String> = parts.map(str::to_owned).collect();
        if parts.len() > 1 && !variant.contains('@') {
            readings.push(vec![parts.concat()]);
        }
        if !parts.is_empty() {
            readings.push(parts);
        }
    }
    readings
}
