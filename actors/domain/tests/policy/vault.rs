//! Personal data in a sale: retention by log time, erasure, and the bound on guesses at a gate.

use std::sync::Arc;

use domain::TicketNumber;
use domain::after_sale::key_of;
use domain::check_in::folded;
use domain::command::Service::{self, *};
use domain::ids::OrderId;
use domain::rejection::Rejection::*;
use domain::vault::{Envelope, Tag, Tags, Terms};

use crate::policy::shop::{DAY_MS, START_MS, Shop};

/// Returns an envelope with the tag of one text. A sale never looks at the sealed bytes.
pub fn sealed(text: &str, put: fn(&mut Tags, Tag)) -> Arc<Envelope> {
    let mut tags = Tags::default();
    put(&mut tags, key_of(folded(text)));
    Arc::new(Envelope {
        master: 1,
        key: vec![1],
        sealed: vec![2],
        print: key_of(text),
        tags,
    })
}

pub fn named(name: &str) -> Arc<Envelope> {
    sealed(name, |tags, tag| tags.name = tag)
}

fn with_document(name: &str) -> Arc<Envelope> {
    sealed(name, |tags, tag| (tags.name, tags.document) = (tag, 7))
}

fn name(order: OrderId, holder: Arc<Envelope>) -> Service {
    DescribeTicket {
        order,
        place: 0,
        holder: Some(holder),
        medium: None,
        by_staff: false,
    }
}

fn address(order: OrderId, mail: &str) -> Service {
    DescribeOrder {
        order,
        contact: Some(sealed(mail, |tags, tag| {
            (tags.mail, tags.mailbox) = (tag, tag)
        })),
        referral: String::new(),
    }
}

#[test]
fn retention_counts_from_the_event_by_purpose_and_follows_a_postponement() {
    let mut shop = Shop::new("");
    let order = shop.buy(1, "");
    shop.serve(name(order, named("Ada"))).unwrap();
    shop.serve(address(order, "old@example.org")).unwrap();
    shop.serve(address(order, "new@example.org")).unwrap();
    let later_ms = START_MS + 10 * DAY_MS;
    let postpone = PostponeEvent {
        starts_at_ms: later_ms,
        answer_until_ms: START_MS,
    };
    shop.serve(postpone).unwrap();
    let mut held_at = |now_ms, starts_at_ms| {
        shop.now_ms = now_ms;
        shop.serve(ExpireEnvelopes { starts_at_ms }).unwrap();
        shop.sale.vault().held()
    };
    assert_eq!(held_at(later_ms + 90 * DAY_MS - 1, 0), 3);
    assert_eq!(held_at(later_ms + 90 * DAY_MS, later_ms + 1), 3);
    assert_eq!(held_at(later_ms + 90 * DAY_MS, 0), 2);
    assert_eq!(held_at(later_ms + 400 * DAY_MS, 0), 0);
    assert_eq!(shop.sale.vault().ledger().expired, 3);
    assert!(shop.sale.contact(order).is_none() && shop.sale.tickets(order).is_ok());
}

#[test]
fn an_erasure_leaves_no_tag_and_is_no_way_to_hand_a_ticket_on() {
    let mut shop = Shop::new("handover = 'none'\nunusual = { orders_per_address = 1 }");
    let [order, other] = [(); 2].map(|()| shop.buy(1, ""));
    shop.serve(name(order, named("Ada"))).unwrap();
    shop.serve(address(order, "ada@example.org")).unwrap();
    let tag = named("Ada").tags.name;
    let ticket = TicketNumber { order: 0, place: 0 };
    assert_eq!(Vec::from_iter(shop.sale.held_by(tag)), [ticket]);

    let numbers = vec![0, 1, 1, 9];
    shop.serve(EraseEnvelopes { numbers }).unwrap();
    assert_eq!(shop.sale.vault().ledger().erased, 2);
    assert_eq!(shop.sale.held_by(tag).count(), 0);
    assert_eq!(shop.serve(name(order, named("Bob"))), Err(AlreadyNamed));
    shop.serve(address(other, "ada@example.org")).unwrap();
    assert_eq!(shop.sale.unusual(0), None, "the address is not remembered");
}

#[test]
fn a_sale_takes_only_sealed_data_under_one_master_key() {
    let mut shop = Shop::new("");
    let [order, other] = [(); 2].map(|()| shop.buy(1, ""));
    assert_eq!(shop.sale.export().vault, None);
    assert_eq!(shop.serve(name(order, Arc::default())), Err(NotSealed));
    shop.serve(name(order, named("Ada"))).unwrap();
    let foreign = Envelope {
        master: 2,
        ..Envelope::clone(&named("Bob"))
    };
    assert_eq!(shop.serve(name(other, foreign.into())), Err(OtherMasterKey));
}

#[test]
fn rewrap_skips_an_erased_or_different_envelope() {
    let mut shop = Shop::new("");
    for holder in ["Ada", "Bob", "Cy"] {
        let order = shop.buy(1, "");
        shop.serve(name(order, named(holder))).unwrap();
    }
    shop.serve(EraseEnvelopes { numbers: vec![1] }).unwrap();
    let key = [&[0; Envelope::WRAPPED_BYTES][..], &9u64.to_le_bytes()].concat();
    let same = named("Ada").fingerprint();
    let keys = [(0, same), (1, same), (2, 0), (3, same)]
        .map(|it| (it, key.clone()))
        .to_vec();
    shop.serve(RewrapEnvelopes { keys }).unwrap();
    assert_eq!(shop.sale.envelopes_by_key(), [(1, 1), (9, 1)].into());
    assert_eq!(shop.sale.held_by(named("Ada").tags.name).count(), 1);
}

#[test]
fn asking_twice_brings_one_reminder() {
    let mut shop =
        Shop::new("reminder = { at = 2026-08-01T00:00:00Z, sale_opens = 2026-08-02T00:00:00Z }");
    for mail in [
        "ada@example.org",
        "ada@example.org",
        "ADA@example.org",
        "bob@example.org",
    ] {
        let contact = sealed(mail, |tags, tag| tags.mail = tag);
        shop.serve(AskReminder { contact }).unwrap();
    }
    let prints = (0..).map_while(|number| Some(shop.sale.reminder(number)?.envelope.print));
    assert_eq!(
        Vec::from_iter(prints),
        ["ADA@example.org", "bob@example.org"].map(key_of)
    );
}

#[test]
fn a_real_name_needs_a_document_and_a_day_allows_few_guesses_at_it() {
    let mut shop = Shop::new("");
    let order = shop.buy(1, "");
    let terms = Arc::new(Terms {
        real_names: true,
        ..Terms::default()
    });
    shop.serve(SetPrivacy { terms }).unwrap();
    assert_eq!(shop.serve(name(order, named("Ada"))), Err(DocumentNeeded));
    shop.serve(name(order, with_document("Ada"))).unwrap();
    let again = shop.serve(name(order, with_document("Ada")));
    assert_eq!(again, Err(AlreadyNamed), "naming confirms no number");
    let check = |is_match| RecordCheck {
        envelope: 0,
        is_match,
    };
    let (ends_ms, mut guesses) = (shop.now_ms + DAY_MS, 0);
    while shop.now_ms < ends_ms {
        match shop.serve(check(false)) {
            Ok(()) => guesses += 1,
            Err(TooManyGuesses { until_ms }) => {
                assert!(shop.serve(check(true)).is_err(), "the lock hides a match");
                shop.now_ms = until_ms;
            }
            Err(why) => panic!("{why:?}"),
        }
    }
    assert_eq!(guesses, 13);
    shop.serve(check(true)).unwrap();
}

#[test]
fn an_envelope_is_linked_to_the_one_it_replaces_unless_the_person_is_another() {
    let mut shop = Shop::new("handover = 'gift'");
    let order = shop.buy(1, "");
    let contact = |subject: &str| DescribeOrder {
        order,
        contact: Some(sealed(subject, |tags, tag| tags.subject = tag)),
        referral: String::new(),
    };
    let gift = GiveTicket {
        order,
        place: 0,
        holder: Some(named("Bob")),
    };
    for (number, (service, replaces)) in (0..).zip([
        (name(order, named("Ada")), None),
        (name(order, with_document("ADA")), Some(0)),
        (gift, None),
        (address(order, "ada@example.org"), None),
        (contact("17"), Some(3)),
        (contact("18"), None),
    ]) {
        shop.serve(service).unwrap();
        assert_eq!(shop.sale.vault().get(number).unwrap().replaces, replaces);
    }
}
