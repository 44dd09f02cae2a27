//! Tests the vault of personal data: retention by log time, erasure, and the limit on guessing a document number at a
//! gate.
//!
//! An *envelope* is one encrypted record. Its *tags* are hashes of its fields, which the sale can compare without
//! decrypting it.
//!
//! Its `master` identifies the master key, and `sealed` is the ciphertext. Envelopes are numbered in the order in which
//! they are stored.

use std::sync::Arc;

use onsale_core::check_in::normalize_name;
use onsale_core::digest::hash_key;
use onsale_core::ids::OrderId;
use onsale_core::rejection::Rejection::*;
use onsale_core::ticket::TicketNumber;
use onsale_domain::command::Service::{self, *};
use onsale_domain::orders::vault::{Envelope, Tag, Tags, Terms};

use crate::policy::shop::{DAY_MS, START_MS, Shop};

/// Returns a fake envelope, to which `set` adds the tag of `text`. A sale never reads the ciphertext.
pub fn envelope(text: &str, set: fn(&mut Tags, Tag)) -> Arc<Envelope> {
    let mut tags = Tags::default();
    set(&mut tags, hash_key(normalize_name(text)));
    Arc::new(Envelope { master: 1, key: vec![1], sealed: vec![2], fingerprint: hash_key(text), tags })
}

pub fn named(name: &str) -> Arc<Envelope> {
    envelope(name, |tags, tag| tags.name = tag)
}

fn with_document(name: &str) -> Arc<Envelope> {
    envelope(name, |tags, tag| (tags.name, tags.document) = (tag, 7))
}

fn set_holder(order: OrderId, holder: Arc<Envelope>) -> Service {
    DescribeTicket { order, place: 0, holder: Some(holder), medium: None, by_staff: false }
}

fn set_email(order: OrderId, email: &str) -> Service {
    DescribeOrder {
        order,
        contact: Some(envelope(email, |tags, tag| (tags.mail, tags.mailbox) = (tag, tag))),
        referral: String::new(),
    }
}

#[test]
fn retention_counts_from_the_event_by_purpose_and_follows_a_postponement() {
    let mut shop = Shop::new("");
    let order = shop.buy(1, "");
    shop.run(set_holder(order, named("Ada")));
    shop.run(set_email(order, "old@example.org"));
    shop.run(set_email(order, "new@example.org"));
    let later_ms = START_MS + 10 * DAY_MS;
    let postpone = PostponeEvent { starts_at_ms: later_ms, answer_until_ms: START_MS };
    shop.run(postpone);
    // Returns how many envelopes are left at a time. Holders are kept for 90 days after the event, and contacts for
    // 400. A later `starts_at_ms` delays both.
    let mut remaining_at = |now_ms, starts_at_ms| {
        shop.now_ms = now_ms;
        shop.run(ExpireEnvelopes { starts_at_ms });
        shop.sale.vault().live_count()
    };
    assert_eq!(remaining_at(later_ms + 90 * DAY_MS - 1, 0), 3);
    assert_eq!(remaining_at(later_ms + 90 * DAY_MS, later_ms + 1), 3);
    assert_eq!(remaining_at(later_ms + 90 * DAY_MS, 0), 2);
    assert_eq!(remaining_at(later_ms + 400 * DAY_MS, 0), 0);
    assert_eq!(shop.sale.vault().header().expired, 3);
    assert!(shop.sale.contact(order).is_none() && shop.sale.tickets(order).is_ok());
}

#[test]
fn erasure_removes_tags_and_does_not_allow_a_transfer() {
    let mut shop = Shop::new("transfer = 'none'\nunusual = { orders_per_address = 1 }");
    let [order, other] = [(); 2].map(|()| shop.buy(1, ""));
    shop.run(set_holder(order, named("Ada")));
    shop.run(set_email(order, "ada@example.org"));
    let tag = named("Ada").tags.name;
    let ticket = TicketNumber { order: 0, place: 0 };
    assert_eq!(Vec::from_iter(shop.sale.tickets_by_holder(tag)), [ticket]);

    // The repeated and the unknown envelope number are ignored.
    let numbers = vec![0, 1, 1, 9];
    shop.run(EraseEnvelopes { numbers });
    assert_eq!(shop.sale.vault().header().erased, 2);
    assert_eq!(shop.sale.tickets_by_holder(tag).count(), 0);
    let renamed = shop.apply(set_holder(order, named("Bob")));
    assert_eq!(renamed, Err(AlreadyNamed));
    shop.run(set_email(other, "ada@example.org"));
    let flagged = shop.sale.flagged_order(0);
    assert_eq!(flagged, None, "the address is not remembered");
}

#[test]
fn sale_accepts_only_data_encrypted_under_one_master_key() {
    let mut shop = Shop::new("");
    let [order, other] = [(); 2].map(|()| shop.buy(1, ""));
    assert_eq!(shop.sale.export().vault, None);
    let unencrypted = set_holder(order, Arc::default());
    assert_eq!(shop.apply(unencrypted), Err(NotSealed));
    shop.run(set_holder(order, named("Ada")));
    let foreign = Envelope { master: 2, ..Envelope::clone(&named("Bob")) };
    assert_eq!(shop.apply(set_holder(other, foreign.into())), Err(OtherMasterKey));
}

#[test]
fn rewrap_skips_an_erased_or_different_envelope() {
    let mut shop = Shop::new("");
    for holder in ["Ada", "Bob", "Cy"] {
        let order = shop.buy(1, "");
        shop.run(set_holder(order, named(holder)));
    }
    shop.run(EraseEnvelopes { numbers: vec![1] });
    // Rewrap under master key 9. Of the (number, fingerprint) pairs, only the first matches: the others are erased,
    // different and unknown.
    let key = [&[0; Envelope::WRAPPED_BYTES][..], &9u64.to_le_bytes()].concat();
    let same = named("Ada").fingerprint();
    let keys = [(0, same), (1, same), (2, 0), (3, same)].map(|it| (it, key.clone())).to_vec();
    shop.run(RewrapEnvelopes { keys });
    assert_eq!(shop.sale.envelopes_by_key(), [(1, 1), (9, 1)].into());
    assert_eq!(shop.sale.tickets_by_holder(named("Ada").tags.name).count(), 1);
}

#[test]
fn repeated_request_creates_one_reminder() {
    let mut shop = Shop::new("reminder = { at = 2026-08-01T00:00:00Z, sale_opens = 2026-08-02T00:00:00Z }");
    for email in ["ada@example.org", "ada@example.org", "ADA@example.org", "bob@example.org"] {
        let contact = envelope(email, |tags, tag| tags.mail = tag);
        shop.run(AskReminder { contact });
    }
    let prints = (0..).map_while(|number| Some(shop.sale.reminder(number)?.envelope.fingerprint));
    assert_eq!(Vec::from_iter(prints), ["ADA@example.org", "bob@example.org"].map(hash_key));
}

#[test]
fn real_name_needs_a_document_and_guesses_are_rate_limited() {
    let mut shop = Shop::new("");
    let order = shop.buy(1, "");
    let terms = Arc::new(Terms { real_names: true, ..Terms::default() });
    shop.run(SetPrivacy { terms });
    let without_document = set_holder(order, named("Ada"));
    assert_eq!(shop.apply(without_document), Err(DocumentNeeded));
    shop.run(set_holder(order, with_document("Ada")));
    let again = shop.apply(set_holder(order, with_document("Ada")));
    assert_eq!(again, Err(AlreadyNamed), "renaming must not reveal a match");
    let check = |is_match| RecordCheck { envelope: 0, is_match };
    // Guess wrongly for a whole day, and wait out each lockout.
    let (ends_ms, mut guesses) = (shop.now_ms + DAY_MS, 0);
    while shop.now_ms < ends_ms {
        match shop.apply(check(false)) {
            Ok(()) => guesses += 1,
            Err(TooManyGuesses { until_ms }) => {
                assert!(shop.apply(check(true)).is_err(), "the lock hides a match");
                shop.now_ms = until_ms;
            }
            Err(reason) => panic!("{reason:?}"),
        }
    }
    assert_eq!(guesses, 13);
    shop.run(check(true));
}

#[test]
fn envelope_links_to_its_predecessor_only_for_the_same_person() {
    let mut shop = Shop::new("transfer = 'gift'");
    let order = shop.buy(1, "");
    let contact = |subject: &str| DescribeOrder {
        order,
        contact: Some(envelope(subject, |tags, tag| tags.subject = tag)),
        referral: String::new(),
    };
    let gift = GiveTicket { order, place: 0, holder: Some(named("Bob")) };
    // `replaces` is the number of the earlier envelope of the same person. The `subject` tag identifies a person.
    for (number, (service, replaces)) in (0..).zip([
        (set_holder(order, named("Ada")), None),
        (set_holder(order, with_document("ADA")), Some(0)),
        (gift, None),
        (set_email(order, "ada@example.org"), None),
        (contact("17"), Some(3)),
        (contact("18"), None),
    ]) {
        shop.run(service);
        assert_eq!(shop.sale.vault().get(number).unwrap().replaces, replaces);
    }
}

#[test]
fn texts_expire_with_the_contacts_and_those_of_an_erased_buyer_with_the_event() {
    let mut shop = Shop::new("notifications = 'mail'");
    let orders = ["ada@example.org", "bob@example.org"].map(|email| {
        let order = shop.buy(1, "");
        shop.run(set_email(order, email));
        shop.run(RecordReceipt { order, destination: "mail".into(), text: format!("Posted to {email}") });
        order
    });
    shop.run(onsale_domain::command::Command::SetNote { note: "Bob needs the ramp." });
    shop.run(EraseEnvelopes { numbers: vec![0] });
    let ends_ms = shop.sale.retention(START_MS).latest_ms;
    // Returns whether each order has its receipt, and the event its note.
    let mut kept_at = |now_ms| {
        shop.now_ms = now_ms;
        if shop.sale.has_overdue_texts(START_MS, now_ms) {
            shop.run(ExpireTexts { starts_at_ms: START_MS });
        }
        assert!(!shop.sale.has_overdue_texts(START_MS, now_ms));
        (orders.map(|it| !shop.sale.after_sale_record(it).unwrap().receipts.is_empty()), !shop.sale.note().is_empty())
    };
    assert_eq!(kept_at(ends_ms - 1), ([true, true], true));
    assert_eq!(kept_at(ends_ms), ([false, true], true));
    assert_eq!(kept_at(ends_ms + 400 * DAY_MS - 1), ([false, true], true));
    assert_eq!(kept_at(ends_ms + 400 * DAY_MS), ([false, false], false));
}

#[test]
fn visitor_of_a_running_calendar_expires_with_their_own_ticket() {
    use crate::policy::test_event::{TestEvent, at};

    let rules = onsale_core::rules::SaleRules::default();
    let mut event = TestEvent::example("museum", rules, "2083-02-01T10:00Z").open();
    let orders = ["Entry 2083-03-02 11:00", "Yearly card"].map(|section| {
        let order = event.buy(&[event.standing(section, 1)]).unwrap();
        event.run(set_email(order, "ada@example.org"));
        order
    });
    let mut kept_at = |now_ms: u64| {
        event.now_ms = now_ms;
        event.run(ExpireEnvelopes { starts_at_ms: 0 });
        orders.map(|it| event.sale.contact(it).is_some())
    };
    let (slot_ms, card_ends_ms) = (at("2083-03-02T11:00+01:00"), at("2084-03-02T00:00+01:00"));
    assert_eq!(kept_at(slot_ms + 400 * DAY_MS), [true, true]);
    assert_eq!(kept_at(card_ends_ms + 400 * DAY_MS - 1), [false, true]);
    assert_eq!(kept_at(card_ends_ms + 400 * DAY_MS), [false, false]);
}
