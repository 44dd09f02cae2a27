//! An envelope is one person's details from one request, encrypted, with keyed hashes for searching. A node creates it
//! before the command enters the log, so the log never contains plain text.

use onsale_core::digest::hash_key;
use onsale_core::stored;
use onsale_core::stored::Stored;

/// A keyed hash of a normalised text; 0 stands for an empty text.
pub type Tag = u128;

const SEALED_BYTES_MAX: usize = 4_096;
/// Enough for the longest answers to all questions, with their labels.
const ANSWERS_BYTES_MAX: usize = 24 << 10;
pub const WORDS_MAX: usize = 16;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Envelope {
    /// Identifies the cluster's first master key, on which the tags depend. A rotation does not change it.
    pub master: u64,
    /// The envelope's own random key, wrapped under a master key. The ID of that key follows, unless it is the first.
    pub key: Vec<u8>,
    /// The fields, encrypted under that key.
    pub sealed: Vec<u8>,
    /// A keyed hash of the exact contents, for testing equality.
    pub fingerprint: Tag,
    pub tags: Tags,
}

/// The hashes by which an envelope is compared and found.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tags {
    /// Identifies the person: the partner and its customer ID.
    pub subject: Tag,
    pub name: Tag,
    pub mail: Tag,
    /// The email address without aliases, by which orders are counted. It gives no access.
    pub mailbox: Tag,
    pub phone: Tag,
    /// The postal address for paper tickets.
    pub paper_to: Tag,
    pub invoice_to: Tag,
    pub document: Tag,
    /// Search terms: the words of the name and email address, the end of the phone number, and the *folded* (normalised
    /// for spelling) full name.
    pub words: Vec<Tag>,
    /// Set if the envelope has answers to the event's questions: their position, or 0 until the order is placed. It
    /// shares its bytes with `invoice_to`, which such an envelope lacks.
    pub answers_at: Option<u16>,
    /// Set if the envelope has the recipient of a gift card: the earliest time of the email. It shares those bytes too.
    pub sends_at_ms: Option<u64>,
}

stored!(Envelope: master key sealed fingerprint tags);

/// In the place of `invoice_to`, these bits announce `answers_at`, which is in the remaining ones.
const ANSWERS_MARKER: Tag = Tag::MAX << 16;
/// Likewise for `sends_at_ms`, which is in the lower half.
const SENDING_MARKER: Tag = Tag::MAX << 65;

impl Stored for Tags {
    fn put(&self, out: &mut Vec<u8>) {
        let Tags {
            subject,
            name,
            mail,
            mailbox,
            phone,
            paper_to,
            invoice_to,
            document,
            words,
            answers_at,
            sends_at_ms,
        } = self;
        let shared = sends_at_ms.map_or(*invoice_to, |at_ms| SENDING_MARKER | Tag::from(at_ms));
        let shared = answers_at.map_or(shared, |position| ANSWERS_MARKER | Tag::from(position));
        for tag in [subject, name, mail, mailbox, phone, paper_to, &shared, document] {
            tag.put(out);
        }
        words.put(out);
    }

    fn take(bytes: &mut &[u8]) -> Option<Tags> {
        let mut tags = Tags {
            subject: Stored::take(bytes)?,
            name: Stored::take(bytes)?,
            mail: Stored::take(bytes)?,
            mailbox: Stored::take(bytes)?,
            phone: Stored::take(bytes)?,
            paper_to: Stored::take(bytes)?,
            invoice_to: Stored::take(bytes)?,
            document: Stored::take(bytes)?,
            words: Stored::take(bytes)?,
            answers_at: None,
            sends_at_ms: None,
        };
        if tags.invoice_to >= ANSWERS_MARKER {
            tags.answers_at = Some(core::mem::take(&mut tags.invoice_to) as u16);
        } else if tags.invoice_to & !Tag::from(u64::MAX) == SENDING_MARKER {
            tags.sends_at_ms = Some(core::mem::take(&mut tags.invoice_to) as u64);
        }
        Some(tags)
    }
}

impl Envelope {
    /// The length of a wrapped key with its nonce and authentication tag.
    pub const WRAPPED_BYTES: usize = 60;

    pub fn key_id(&self) -> u64 {
        let suffix = self.key.get(Self::WRAPPED_BYTES..);
        suffix.and_then(|id| id.try_into().ok()).map_or(self.master, u64::from_le_bytes)
    }

    pub fn has_answers(&self) -> bool {
        self.tags.answers_at.is_some()
    }

    /// Identifies the ciphertext, and reveals nothing about the texts.
    pub fn fingerprint(&self) -> u128 {
        hash_key(&self.sealed)
    }

    pub(crate) fn is_valid(&self) -> bool {
        let lens = [self.key.len(), self.sealed.len()];
        let max = if self.has_answers() { ANSWERS_BYTES_MAX } else { SEALED_BYTES_MAX };
        lens.iter().all(|len| (1..=max).contains(len)) && self.tags.words.len() <= WORDS_MAX
    }

    /// Returns the part that is identical across retries. It keeps only 16 bits of `fingerprint`, because request
    /// hashes outlive an erasure and must not identify a person.
    pub(crate) fn for_request_hash(&self) -> Envelope {
        Envelope { fingerprint: self.fingerprint & 0xffff, ..Envelope::default() }
    }
}

impl Tags {
    /// The bits that are set in the tag of a folded whole name, to tell it from the other `words`.
    pub const FOLDED_NAME: Tag = Tag::MAX << 96;
    /// The tag under which the vault lists the envelopes for which [`Tags::is_unfolded`] holds. It is never stored.
    pub const UNFOLDED: Tag = Tag::MAX;

    /// Returns whether the name is tagged only as it was typed, because version 0.2 sealed it or it has too many words.
    /// A search for another spelling has to decrypt such an envelope.
    pub fn is_unfolded(&self) -> bool {
        self.name != 0 && self.words.iter().all(|tag| *tag < Tags::FOLDED_NAME)
    }

    pub(super) fn indexed(&self) -> impl Iterator<Item = Tag> {
        self.all()
            .chain((self.mailbox != 0).then_some(self.mailbox))
            .chain(self.is_unfolded().then_some(Tags::UNFOLDED))
    }

    /// Returns the tags by which the envelope can be found.
    pub fn all(&self) -> impl Iterator<Item = Tag> {
        let whole = [self.subject, self.name, self.mail, self.phone, self.document];
        whole.into_iter().chain(self.words.iter().copied()).filter(|tag| *tag != 0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sale::encoding_tests::assert_bytes;

    #[test]
    fn position_of_answers_keeps_its_bytes() {
        let stored = |shared: Tag| [[0; 6 * 16].as_slice(), &shared.to_le_bytes(), &[0; 16 + 4]].concat();
        assert_bytes(Tags { answers_at: Some(3), ..Tags::default() }, &stored(Tag::MAX - 0xfffc));
        assert_bytes(Tags { invoice_to: 3, ..Tags::default() }, &stored(3));
        assert_bytes(Tags { sends_at_ms: Some(3), ..Tags::default() }, &stored((Tag::MAX << 65) + 3));
    }
}
