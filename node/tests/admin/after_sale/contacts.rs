//! Contact details sent with a season ticket's payment or with a gift, checked through the personal data export.

use super::*;

const LINK: &str = "https://shop.example/orders/1?token=a";

fn contact(mail: &str) -> pb::Contact {
    pb::Contact { mail: mail.into(), order_url: LINK.into(), ..Default::default() }
}

/// Returns the events that have an entry with this address.
fn events_with(sale: &TestSale, mail: &str) -> Vec<u64> {
    let known_by = Some(pb::person::KnownBy::Mail(mail.into()));
    let export = pb::ExportSubjectRequest { person: Some(pb::Person { known_by, is_verified: false }) };
    let response = rpc!(sale, AfterSale.export_subject, export).unwrap();
    let mut entries = response.entries;
    entries.retain(|entry| entry.texts["mail"] == mail && entry.texts["order_url"] == LINK);
    entries.iter().map(|entry| entry.event_id).collect()
}

/// Holds a season ticket for the fixture's event and `other`, and starts its payment twice to check the retry.
fn start_season(sale: &TestSale, other: u64, mail: &str) -> pb::Payment {
    let best = pb::BestAvailable { quantity: 1, ..Default::default() };
    let line = pb::HoldLine { line: Some(pb::hold_line::Line::BestAvailable(best)), tickets: Vec::new() };
    let hold = pb::PlaceHoldRequest {
        event_id: sale.event,
        idempotency_key: sale.shop.next_key(),
        lines: vec![line],
        ..Default::default()
    };
    let hold =
        pb::HoldSeasonRequest { renewal_code: Default::default(), hold: Some(hold), other_event_ids: vec![other] };
    let held = rpc!(sale, Seasons.hold_season, hold).unwrap();
    let start = pb::StartSeasonPaymentRequest {
        payment: Some(pb::StartPaymentRequest {
            event_id: sale.event,
            idempotency_key: sale.shop.next_key(),
            hold_id: held.hold_id,
            contact: Some(Box::new(contact(mail))),
            holders: vec![pb::Holder { name: "Ada Byron".into(), ..Default::default() }],
            ..Default::default()
        }),
        other_event_ids: vec![other],
        totals: vec![5_000; 2],
    };
    let [first, retried] = [start.clone(), start].map(|start| rpc!(sale, Seasons.start_season_payment, start).unwrap());
    assert_eq!(first, retried);
    first.payment.unwrap()
}

#[test]
fn season_ticket_has_one_contact_from_checkout_on() {
    let mut config = Config::default();
    config.privacy.retention_every_s = 1;
    let sale = TestSale::open(config, "transfer = 'free'");
    let (api, plan) = (sale.local.api(), venue::plan("Hall", 1, 500));
    let other = new_event("Tosca", "Hall", 600, &plan);
    let other = api.open_event(&other).unwrap().event_id;
    api.set_prices(other, PRICES).unwrap();
    let both = [sale.event, other];

    // Ada pays, whereas Bob abandons his checkout.
    let order_id = sale.pay(Some(start_season(&sale, other, "ada@münchen.example")));
    let release = pb::ReleaseSeasonRequest {
        event_id: sale.event,
        idempotency_key: sale.shop.next_key(),
        hold_id: start_season(&sale, other, "bob@example.org").hold_id,
        other_event_ids: vec![other],
        ..Default::default()
    };
    assert_eq!(events_with(&sale, "bob@example.org"), both);
    rpc!(sale, Seasons.release_season, release).unwrap();
    until("the unpaid contact is dropped", || {
        let events = events_with(&sale, "bob@example.org");
        events.is_empty().then_some(())
    });
    assert_eq!(events_with(&sale, "ada@münchen.example"), both);

    // A correction in one event reaches both.
    let describe = |mail| {
        let request = pb::DescribeOrderRequest {
            event_id: other,
            idempotency_key: sale.shop.next_key(),
            order_id: order_id.clone(),
            contact: Some(contact(mail)),
            referral: String::new(),
            ..Default::default()
        };
        rpc!(sale, AfterSale.describe_order, request)
    };
    let refusal = describe("ada@example,org").unwrap_err().to_string();
    assert!(refusal.contains("contact.mail"), "{refusal}");
    until("the second event has the order", || describe("ada@example.org").ok());
    assert_eq!(events_with(&sale, "ada@example.org"), both);

    // A gift concerns only its own event.
    let gift = pb::GiveTicketRequest {
        event_id: sale.event,
        idempotency_key: sale.shop.next_key(),
        order_id,
        place: 1,
        recipient: Some(contact("eve@example.org")),
        ..Default::default()
    };
    for attempt in [gift.clone(), gift] {
        rpc!(sale, AfterSale.give_ticket, attempt).unwrap();
    }
    assert_eq!(events_with(&sale, "eve@example.org"), [sale.event]);
}
