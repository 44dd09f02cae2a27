//! Confirms, reads and withdraws consents to marketing, and makes the tokens of their links.
//!
//! An *opt-in* is a box ticked at checkout, and is stored with the order's contact. It becomes a consent, which the
//! organiser stores, when the buyer follows the confirmation link.

use std::collections::BTreeSet;
use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use futures::future::BoxFuture;
use onsale_actors::codec::answer::Answer;
use onsale_api::privacy::Person;
use onsale_api::text::time_text;
use onsale_core::features::Feature;
use onsale_core::ids::{IdempotencyKey, OrderId, SaleId};
use onsale_core::stored::Stored;
use onsale_domain::command::Service;
use onsale_domain::customers::consents::{Consent, GetConsents, Reach, SealedConsent, Source};
use onsale_domain::customers::{Key, Lookup, NodeCall, Selection};
use onsale_domain::orders::vault::{DisclosureKind, Tags};

use super::{Customers, Unavailable};
use crate::privacy::MasterKeys;
use crate::routing::Router as _;

const SIGNATURE_BYTES: usize = 16;

/// A recipient of a campaign.
pub struct Subscriber {
    pub key: Key,
    pub person: Person,
    pub unsubscribe_url: String,
}

/// A decrypted consent. The person's `order_url` is the origin of the shop.
pub struct Record {
    pub key: Key,
    pub consent: Consent,
    pub person: Person,
}

/// The consents of some addresses at one organiser, and the tags that staff gave them.
#[derive(Default)]
pub struct Records {
    pub consents: Vec<Record>,
    pub tags: BTreeSet<String>,
}

pub struct OptIn {
    pub organiser: String,
    pub key: Key,
    pub source: Source,
    pub person: Person,
}

impl Record {
    pub fn wording(&self) -> &str {
        self.person.opt_in.as_ref().map_or("", |it| &it.wording)
    }

    /// Returns its fields for an export of personal data.
    pub fn texts(&self, organiser: &str, show: fn(&Person) -> Person) -> Vec<(String, String)> {
        let mut texts: Vec<_> = show(&self.person).non_empty_fields();
        texts.push(("organiser".to_owned(), organiser.to_owned()));
        texts.push(("confirmed_at".to_owned(), time_text(self.consent.confirmed_ms)));
        texts.extend(self.consent.withdrawn_ms.map(|at_ms| ("withdrawn_at".to_owned(), time_text(at_ms))));
        texts.extend(self.consent.suppressed_ms.map(|at_ms| ("suppressed_at".to_owned(), time_text(at_ms))));
        texts
    }
}

impl Records {
    pub fn active(&self) -> impl Iterator<Item = &Record> {
        self.consents.iter().filter(|it| it.consent.is_active())
    }
}

pub fn origin_of(url: &str) -> &str {
    url.match_indices(['/', '?', '#']).nth(2).map_or(url, |(at, _)| &url[..at])
}

pub fn confirmation_token(master: &MasterKeys, event: SaleId, order: OrderId, key: Key) -> String {
    let bytes = ((event, order), key).to_bytes();
    token(&bytes, master.derive_revocable("confirm consent", &bytes))
}

/// Returns a token that survives the rotation of keys and the revocation of links.
pub fn withdrawal_token(master: &MasterKeys, organiser: SaleId, key: Key) -> String {
    let bytes = (organiser, key).to_bytes();
    token(&bytes, master.derive("withdraw consent", &bytes))
}

/// Returns the organiser's actor and the address's key.
pub fn read_withdrawal_token(master: &MasterKeys, token: &str) -> Option<(SaleId, Key)> {
    verify(master, token, |(organiser, key): (SaleId, Key)| withdrawal_token(master, organiser, key))
}

fn token(bytes: &[u8], signature: [u8; 32]) -> String {
    URL_SAFE_NO_PAD.encode([bytes, &signature[..SIGNATURE_BYTES]].concat())
}

fn verify<T: Stored + Copy>(master: &MasterKeys, token: &str, issue: impl Fn(T) -> String) -> Option<T> {
    let bytes = URL_SAFE_NO_PAD.decode(token).ok()?;
    let value = T::take(&mut bytes.as_slice())?;
    // The time that it takes to compare keyed digests reveals nothing about the right token.
    let digest = |text: &str| master.derive("token", text.as_bytes());
    (digest(token) == digest(&issue(value))).then_some(value)
}

impl Customers {
    pub fn consents<'a>(
        &'a self,
        organiser: &'a str,
        keys: Vec<Key>,
        reach: Reach,
    ) -> BoxFuture<'a, Result<Records, Unavailable>> {
        Box::pin(async move {
            let (sealed, tags) = self.query(organiser, &GetConsents { keys, reach }).await?;
            let consents = self.decrypt_consents(organiser, sealed)?;
            Ok(Records { consents, tags })
        })
    }

    pub fn decrypt_consents(&self, organiser: &str, sealed: Vec<SealedConsent>) -> Result<Vec<Record>, Unavailable> {
        let (actor, mut records) = (SaleId::of_organiser(organiser), Vec::new());
        for SealedConsent { key, consent, envelope } in sealed {
            let master = self.router.master_file().open();
            let person = master.and_then(|it| it.decrypt_person(actor, &envelope));
            records.push(Record { key, consent, person: person.map_err(|_| Unavailable(actor))? });
        }
        Ok(records)
    }

    /// Returns the opt-in of a confirmation token, if its order still has that address and organiser.
    pub async fn opt_in(&self, master: &MasterKeys, token: &str) -> Result<Option<OptIn>, Unavailable> {
        let issue = |((event, order), key): ((SaleId, OrderId), Key)| confirmation_token(master, event, order, key);
        let Some(((event, order), key)) = verify(master, token, issue) else {
            return Ok(None);
        };
        let Some(organiser) = self.router.event(event).map(|it| it.organiser) else {
            return Ok(None);
        };
        let mut found = self.read(&organiser, event, Selection::Order { order }, None).await?;
        found.retain(|it| {
            it.key == key && it.person.opt_in.as_ref().is_some_and(|ticked| ticked.organiser == organiser)
        });
        // An exchange adds a later order, but the box was ticked for the first.
        let first = found.into_iter().min_by_key(|it| it.contact.at_ms);
        Ok(first.map(|found| OptIn {
            organiser,
            key,
            source: Source { event, order, partner: found.contact.partner, at_ms: found.contact.at_ms },
            person: Person {
                order_url: origin_of(&found.person.order_url).to_owned(),
                name: found.person.name,
                mail: found.person.mail,
                language: found.person.language,
                opt_in: found.person.opt_in,
                ..Person::default()
            },
        }))
    }

    pub async fn confirm(&self, master: &MasterKeys, opt_in: &OptIn) -> Result<(), Unavailable> {
        let (organiser, key, source) = (&opt_in.organiser, opt_in.key, opt_in.source);
        let (actor, event) = (SaleId::of_organiser(organiser), source.event);
        let (_, known) = self.find(organiser, Lookup::Keys { keys: vec![key] }, 0).await?;
        if known.is_empty() {
            let call = NodeCall::Feed { organiser: organiser.clone(), events: vec![event], is_quick: true };
            self.call_with_retries(event, call).await?;
        }
        let sealed = master.encrypt_person(actor, source.partner, &opt_in.person);
        let mut envelope = sealed.map_err(|_| Unavailable(actor))?;
        // It is found by its key alone.
        envelope.tags = Tags::default();
        let (source, envelope) = (Box::new(source), Arc::new(envelope));
        self.submit(actor, Service::ConfirmConsent { key, source, envelope }).await.map(drop)
    }

    /// Ends the campaigns to addresses that have hard-bounced. If this fails, their next bounce records it.
    pub async fn suppress(&self, organiser: &str, keys: Vec<Key>) {
        if !keys.is_empty()
            && Feature::SuppressedAddresses.is_active_at(self.router.log_level())
            && self.run(organiser, Service::SuppressAddresses { keys }).await.is_err()
        {
            tracing::warn!(organiser, "cannot record that a mail server has refused an address for good");
        }
    }

    /// Records that consents are about to be shown unmasked.
    pub async fn audit_consents(&self, organiser: &str, reading: DisclosureKind) -> Result<(), Unavailable> {
        self.run(organiser, Service::NoteReading { reading, numbers: Vec::new() }).await
    }

    /// Runs a repeatable command on behalf of the current request.
    pub fn run<'a>(&'a self, organiser: &'a str, command: Service) -> BoxFuture<'a, Result<(), Unavailable>> {
        Box::pin(async move {
            let actor = SaleId::of_organiser(organiser);
            let answer = self.organisers.submit(actor, IdempotencyKey::NONE, command);
            match onsale_cluster::author::with_organiser(organiser, answer).await {
                Answer::Done { .. } => Ok(()),
                _ => Err(Unavailable(actor)),
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn withdrawal_token_survives_revocation_but_no_alteration() {
        let master = MasterKeys::new(&[1; 32]);
        let token = withdrawal_token(&master, SaleId(7), 9);
        let revoked = master.with_links_revoked().unwrap();
        assert_eq!(read_withdrawal_token(&revoked, &token), Some((SaleId(7), 9)));
        let confirmation = confirmation_token(&master, SaleId(7), OrderId(9), 9);
        for other in ["", &token[..32], &token.replacen('A', "B", 1), &confirmation] {
            assert_eq!(read_withdrawal_token(&master, other), None);
        }
    }
}
