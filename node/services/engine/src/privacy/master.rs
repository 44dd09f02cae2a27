//! Encrypts and decrypts *envelopes* of personal data, and computes *tags*, the keyed hashes by which they are
//! searched.
//!
//! Each envelope has its own random AES-256-GCM key, so a node can encrypt without reading the sale. That key is
//! wrapped under a key derived from the master key, with the event as associated data. Tags are HMAC-SHA256, truncated
//! to 128 bits. They include the event, so equal texts in two events cannot be linked without the master key.
//!
//! After a rotation, the current key wraps and encrypts, while tags and derived IDs still come from the first key.

use std::borrow::Cow;
use std::fmt;
use std::sync::Arc;

use onsale_api::privacy::{Field, Person, normalize};
use onsale_auth::secret::random;
use onsale_core::ids::{PartnerId, SaleId};
use onsale_core::rejection::Rejection;
use onsale_domain::orders::vault::{Envelope, Tag, Tags, WORDS_MAX};
use onsale_log::v1::Keyring;
use onsale_units::text::person::{self, Terms};
use ring::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::hmac;

/// Plain text is padded to a multiple of this, to obscure its length.
const PADDED_BYTES: usize = 64;
/// An envelope's key encrypts one message only, so its nonce may be fixed.
const FIXED_NONCE: [u8; NONCE_LEN] = [0; NONCE_LEN];

#[derive(Clone)]
pub struct MasterKeys {
    /// The retired keys, oldest first, and then the current one.
    pub(super) keys: Vec<Key>,
    /// Other keys from the file. A node may see data under a new key before its map has the rotation.
    pub(super) spare: Vec<Key>,
    /// The key of `derive_revocable`, which is replaced when buyers' links are revoked.
    pub(super) link_key: [u8; 32],
    /// Empty until a key is rotated or links are revoked.
    pub(super) keyring: Keyring,
    hashing: hmac::Key,
}

#[derive(Clone)]
pub(super) struct Key {
    pub id: u64,
    pub secret: [u8; 32],
    pub deriving: [u8; 32],
    wrapping: Arc<LessSafeKey>,
}

/// What a tag is the hash of. It is the same in every event, so a search of many events prepares it once.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct TagText {
    label: Cow<'static, str>,
    normalized: String,
    /// Bits that are set in the tag.
    marker: Tag,
}

impl TagText {
    pub fn new(field: Field, text: &str) -> TagText {
        let (label, normalized): (Cow<'static, str>, String) = match field {
            Field::Subject(partner) => (format!("subject {}", partner.0).into(), text.trim().into()),
            Field::Name => ("name".into(), normalize::fold_text(text)),
            Field::Mail => ("mail".into(), normalize::mail(text)),
            Field::Phone => ("phone".into(), normalize::phone(text)),
            Field::PhoneTail => ("phone tail".into(), normalize::phone_tail(text)),
            Field::Address => ("address".into(), normalize::fold_text(text)),
            Field::Document => ("document".into(), normalize::fold_text(text)),
            Field::Word => ("word".into(), normalize::fold_text(text)),
        };
        TagText { label, normalized, marker: 0 }
    }

    /// Takes one of the `Terms` of a text, which are folded already.
    pub fn of_term(term: String) -> TagText {
        TagText { label: "word".into(), normalized: term, marker: 0 }
    }

    /// Returns a text's first words.
    pub fn of_words(text: &str) -> Vec<TagText> {
        // One tag is left for the last digits of the phone number.
        normalize::words(text).take(WORDS_MAX - 1).map(|word| TagText::new(Field::Word, &word)).collect()
    }

    /// Returns what the spellings of a whole name share.
    pub fn of_name(name: &str) -> Vec<TagText> {
        let of_key = |key| TagText { label: "folded name".into(), normalized: key, marker: Tags::FOLDED_NAME };
        person::keys(name).into_iter().map(of_key).collect()
    }
}

impl Key {
    pub fn new(secret: &[u8; 32]) -> Key {
        let id = sign(secret, b"onsale master id");
        Key {
            // `| 1` avoids 0, which stands for a node without a key.
            id: u64::from_le_bytes(std::array::from_fn(|at| id[at])) | 1,
            secret: *secret,
            deriving: sign(secret, b"onsale deriving"),
            wrapping: Arc::new(cipher(&sign(secret, b"onsale wrapping")).expect("SHA-256 gives 32 bytes")),
        }
    }

    fn backup_key(&self) -> (u64, [u8; 32]) {
        (self.id, derive(&self.deriving, "backup", &[]))
    }
}

fn sign(key: &[u8; 32], message: &[u8]) -> [u8; 32] {
    let tag = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), message);
    std::array::from_fn(|at| tag.as_ref()[at])
}

fn derive(key: &[u8; 32], purpose: &str, salt: &[u8]) -> [u8; 32] {
    sign(key, &[purpose.as_bytes(), &[0], salt].concat())
}

fn encrypt(cipher: &LessSafeKey, nonce: [u8; NONCE_LEN], event_id: SaleId, mut bytes: Vec<u8>) -> Option<Vec<u8>> {
    let (nonce, event) = (Nonce::assume_unique_for_key(nonce), event_id.0.to_le_bytes());
    cipher.seal_in_place_append_tag(nonce, Aad::from(event), &mut bytes).ok()?;
    Some(bytes)
}

fn decrypt(cipher: &LessSafeKey, nonce: [u8; NONCE_LEN], event_id: SaleId, bytes: &[u8]) -> Option<Vec<u8>> {
    let (nonce, event) = (Nonce::assume_unique_for_key(nonce), event_id.0.to_le_bytes());
    let mut bytes = bytes.to_vec();
    let length = cipher.open_in_place(nonce, Aad::from(event), &mut bytes).ok()?.len();
    bytes.truncate(length);
    Some(bytes)
}

fn cipher(key: &[u8]) -> Option<LessSafeKey> {
    UnboundKey::new(&AES_256_GCM, key).ok().map(LessSafeKey::new)
}

impl MasterKeys {
    pub fn new(secret: &[u8; 32]) -> MasterKeys {
        let key = Key::new(secret);
        MasterKeys {
            link_key: key.deriving,
            keys: vec![key],
            spare: Vec::new(),
            keyring: Keyring::default(),
            hashing: hmac::Key::new(hmac::HMAC_SHA256, &sign(secret, b"onsale hashing")),
        }
    }

    /// Derives a value that is the same on all nodes, never changes, and reveals nothing about the master key.
    pub fn derive(&self, purpose: &str, salt: &[u8]) -> [u8; 32] {
        derive(&self.keys[0].deriving, purpose, salt)
    }

    /// Derives a credential. It survives a rotation, and changes when links are revoked.
    pub fn derive_revocable(&self, purpose: &str, salt: &[u8]) -> [u8; 32] {
        derive(&self.link_key, purpose, salt)
    }

    /// Derives a value from the current key, so that a retired key does not reveal it.
    pub(crate) fn derive_current(&self, purpose: &str, salt: &[u8]) -> [u8; 32] {
        derive(&self.current().deriving, purpose, salt)
    }

    /// Returns the ID of the cluster's first key, which all its envelopes carry.
    pub fn id(&self) -> u64 {
        self.keys[0].id
    }

    /// Returns the ID of the current key.
    pub fn key_id(&self) -> u64 {
        self.current().id
    }

    pub(super) fn current(&self) -> &Key {
        self.keys.last().expect("there is at least one key")
    }

    pub(super) fn all_keys(&self) -> impl Iterator<Item = &Key> {
        self.keys.iter().rev().chain(&self.spare)
    }

    /// Returns the lines of a master key file: the retired keys, and then the current one.
    pub fn export(&self) -> Vec<String> {
        self.keys.iter().map(|it| hex::encode(it.secret)).collect()
    }

    /// Returns the backup key of each retired key and then of the current one, with that key's ID.
    pub fn backup_keys(&self) -> Vec<(u64, [u8; 32])> {
        self.keys.iter().map(Key::backup_key).collect()
    }

    /// Like `backup_keys`, but includes the file's other keys.
    pub fn all_backup_keys(&self) -> Vec<(u64, [u8; 32])> {
        self.all_keys().map(Key::backup_key).collect()
    }

    pub fn encrypt_person(&self, event_id: SaleId, partner: PartnerId, person: &Person) -> Result<Envelope, Rejection> {
        let mut plain = person.to_bytes();
        let fingerprint = self.hash(event_id, "print", &plain);
        plain.resize(plain.len().next_multiple_of(PADDED_BYTES), 0);
        let sealed = || {
            let key = random::<32>().ok()?;
            Some(Envelope {
                master: self.id(),
                key: self.wrap_key(event_id, key.to_vec())?,
                sealed: encrypt(&cipher(&key)?, FIXED_NONCE, event_id, plain)?,
                fingerprint,
                tags: self.tags(event_id, partner, person),
            })
        };
        sealed().ok_or(Rejection::NotSealed)
    }

    pub fn decrypt_person(&self, event_id: SaleId, envelope: &Envelope) -> Result<Person, Rejection> {
        Person::from_bytes(&self.plain_text(event_id, envelope)?).ok_or(Rejection::NotSealed)
    }

    /// Like `decrypt_person`, but decodes only the name.
    pub fn decrypt_name(&self, event_id: SaleId, envelope: &Envelope) -> Result<String, Rejection> {
        Person::name_from_bytes(&self.plain_text(event_id, envelope)?).ok_or(Rejection::NotSealed)
    }

    fn plain_text(&self, event_id: SaleId, envelope: &Envelope) -> Result<Vec<u8>, Rejection> {
        let key = self.unwrap_key(event_id, envelope)?;
        cipher(&key).and_then(|it| decrypt(&it, FIXED_NONCE, event_id, &envelope.sealed)).ok_or(Rejection::NotSealed)
    }

    /// Returns an envelope's own key, wrapped under the current master key.
    pub fn rewrap(&self, event_id: SaleId, envelope: &Envelope) -> Option<Vec<u8>> {
        self.wrap_key(event_id, self.unwrap_key(event_id, envelope).ok()?)
    }

    fn wrap_key(&self, event_id: SaleId, key: Vec<u8>) -> Option<Vec<u8>> {
        let nonce = random::<NONCE_LEN>().ok()?;
        let mut wrapped = encrypt(&self.current().wrapping, nonce, event_id, key)?;
        // After a rotation, the key's ID is appended. Without one, the first key is implied.
        if self.key_id() != self.id() {
            wrapped.extend(self.key_id().to_le_bytes());
        }
        Some([&nonce[..], &wrapped].concat())
    }

    fn unwrap_key(&self, event_id: SaleId, envelope: &Envelope) -> Result<Vec<u8>, Rejection> {
        let key = self.all_keys().find(|key| key.id == envelope.key_id() && envelope.master == self.id());
        let key = key.ok_or(Rejection::OtherMasterKey)?;
        let unwrapped = || {
            let bytes = envelope.key.get(..Envelope::WRAPPED_BYTES)?;
            let (nonce, wrapped) = bytes.split_first_chunk()?;
            decrypt(&key.wrapping, *nonce, event_id, wrapped)
        };
        unwrapped().ok_or(Rejection::NotSealed)
    }

    /// Returns the tag of a text, ignoring case and ASCII punctuation, or 0 if nothing else remains.
    pub fn tag(&self, event_id: SaleId, field: Field, text: &str) -> Tag {
        self.tag_of(event_id, &TagText::new(field, text))
    }

    pub(crate) fn tag_of(&self, event_id: SaleId, text: &TagText) -> Tag {
        if text.normalized.is_empty() {
            return 0;
        }
        self.hash(event_id, &text.label, text.normalized.as_bytes()) | text.marker
    }

    /// Returns the tags of a text's first words.
    pub(crate) fn word_tags(&self, event_id: SaleId, text: &str) -> Vec<Tag> {
        TagText::of_words(text).iter().map(|word| self.tag_of(event_id, word)).collect()
    }

    /// Returns the tags of a text in each Unicode encoding, starting with the typed one.
    pub fn equivalent_tags(&self, event_id: SaleId, field: Field, text: &str) -> Vec<Tag> {
        MasterKeys::spellings(field, text).iter().map(|text| self.tag(event_id, field, text)).collect()
    }

    /// Returns the texts that `equivalent_tags` hashes. They are the same in every event.
    pub(crate) fn spellings(field: Field, text: &str) -> Vec<String> {
        // A subject is the partner's own key, in which every byte counts.
        if matches!(field, Field::Subject(_)) {
            return vec![text.to_owned()];
        }
        let mut encodings = onsale_units::text::normal_forms(text);
        if matches!(field, Field::Mail) {
            encodings.extend(onsale_units::email::spellings(text));
        }
        encodings
    }

    /// Returns the tags that the spellings of a whole name share. Decrypt a hit and confirm it with `person::same`.
    pub fn name_tags(&self, event_id: SaleId, name: &str) -> Vec<Tag> {
        TagText::of_name(name).iter().map(|key| self.tag_of(event_id, key)).collect()
    }

    pub(crate) fn term_tags(&self, event_id: SaleId, terms: &Terms) -> Terms<Tag> {
        terms.map(|term| self.hash(event_id, "word", term.as_bytes()))
    }

    /// Adds the tags of the folded (normalised) name if they all fit.
    fn with_folded(&self, event_id: SaleId, person: &Person, words: Vec<Tag>) -> Vec<Tag> {
        let mut all = self.name_tags(event_id, &person.name);
        all.extend(self.term_tags(event_id, &person.terms()).into_all());
        all.extend(&words);
        all.sort_unstable();
        all.dedup();
        all.shrink_to_fit();
        if all.len() <= WORDS_MAX { all } else { words }
    }

    fn tags(&self, event_id: SaleId, partner: PartnerId, person: &Person) -> Tags {
        if person.answers.is_some() {
            return Tags { answers_at: Some(0), ..Tags::default() };
        }
        let tag = |field, text| self.tag(event_id, field, text);
        let mut words = self.word_tags(event_id, &format!("{} {}", person.name, person.mail));
        words.extend(Some(tag(Field::PhoneTail, &person.phone)).filter(|tag| *tag != 0));
        Tags {
            subject: tag(Field::Subject(partner), &person.subject),
            name: tag(Field::Name, &person.name),
            mail: tag(Field::Mail, &person.mail),
            mailbox: self.inbox_tag(event_id, &person.mail),
            phone: tag(Field::Phone, &person.phone),
            paper_to: tag(Field::Address, &person.paper_to),
            // A change of this tag makes the invoice be corrected, so it also covers the VAT number, the buyer's
            // reference, and the separators between digits that normalising drops ("1-2" is not "12"). 0 means no
            // address.
            invoice_to: match tag(Field::Address, &person.invoice_to) {
                0 => 0,
                address => {
                    let separators = normalize::digit_separator_positions(&person.invoice_to);
                    let separators = self.tag(event_id, Field::Word, &separators);
                    let named = format!("{} {}", person.billing.company, person.billing.reference);
                    let named = self.tag(event_id, Field::Name, named.trim());
                    address ^ tag(Field::Document, &person.vat_number) ^ separators ^ named
                }
            },
            document: tag(Field::Document, &person.document),
            words: self.with_folded(event_id, person, words),
            answers_at: None,
            sends_at_ms: person.greeting.as_ref().map(|it| it.sends_at_ms),
        }
    }

    /// Returns the tags by which an event's limits find an address.
    pub(crate) fn inbox(&self, event_id: SaleId, mail: &str) -> onsale_domain::holds::buyer_limits::EmailTags {
        let (mailbox, mail) = (self.inbox_tag(event_id, mail), self.tag(event_id, Field::Mail, mail));
        onsale_domain::holds::buyer_limits::EmailTags { mailbox, mail }
    }

    /// Tags a plain address as releases before 0.4 did. That tag would confuse `a-b` with `ab`, so others get a new one.
    fn inbox_tag(&self, event_id: SaleId, mail: &str) -> Tag {
        let inbox = onsale_units::email::inbox(mail).unwrap_or_else(|| normalize::mail(mail));
        let mut local_part = inbox.chars().take_while(|it| *it != '@');
        if local_part.all(char::is_alphanumeric) {
            self.tag(event_id, Field::Address, &inbox)
        } else {
            self.hash(event_id, "inbox", inbox.as_bytes())
        }
    }

    fn hash(&self, event_id: SaleId, label: &str, bytes: &[u8]) -> Tag {
        let mut hash = hmac::Context::with_key(&self.hashing);
        for part in [&event_id.0.to_le_bytes()[..], label.as_bytes(), &[0], bytes] {
            hash.update(part);
        }
        let hash = hash.sign();
        u128::from_le_bytes(std::array::from_fn(|at| hash.as_ref()[at]))
    }
}

impl fmt::Debug for MasterKeys {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Master").field("id", &self.id()).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_punctuation_within_a_number_changes_an_invoice_address() {
        let [plain, respelled, range] = ["Weg 12, 10115", "WEG 12 10115.", "Weg 1-2, 10115"].map(|address| {
            let person = Person { invoice_to: address.into(), ..Person::default() };
            MasterKeys::new(&[1; 32]).tags(SaleId(5), PartnerId(1), &person).invoice_to
        });
        assert_eq!(plain, respelled);
        assert_ne!(plain, range);
    }

    #[test]
    fn envelope_is_bound_to_its_content_event_and_master_key() {
        let (master, shop) = (MasterKeys::new(&[1; 32]), PartnerId(1));
        let ada = Person { subject: "7".into(), name: "Ada Byron".into(), ..Person::default() };
        let [first, second] = [(); 2].map(|()| master.encrypt_person(SaleId(5), shop, &ada).unwrap());
        assert!(master.decrypt_person(SaleId(5), &first) == Ok(ada.clone()));
        assert!(first.key != second.key && first.sealed != second.sealed);
        assert_eq!((first.fingerprint, &first.tags), (second.fingerprint, &second.tags));
        assert_eq!(first.tags.name, master.tag(SaleId(5), Field::Name, " ada  BYRON"));

        let other_shop = master.encrypt_person(SaleId(5), PartnerId(2), &ada).unwrap();
        assert_ne!(first.tags.subject, other_shop.tags.subject);
        assert_ne!(first.tags.name, master.tag(SaleId(6), Field::Name, &ada.name));
        let refusal = |master: &MasterKeys, event, envelope| master.decrypt_person(event, envelope).err();
        assert_eq!(refusal(&MasterKeys::new(&[2; 32]), SaleId(5), &first), Some(Rejection::OtherMasterKey));
        assert_eq!(refusal(&master, SaleId(6), &first), Some(Rejection::NotSealed));
        let mixed = Envelope { key: second.key, ..first.clone() };
        assert_eq!(refusal(&master, SaleId(5), &mixed), Some(Rejection::NotSealed));
    }
}
