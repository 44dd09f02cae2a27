//! Answers to an event's questions, from a partner's checkout to the door and their erasure.

use super::*;

const POLICY: &str = "question = [{ id = 'company', label = 'Company' }, \
    { id = 'born', label = 'Born', kind = 'date', per = 'ticket', required = true, show_at_door = true }]";

fn answer(id: &str, place: u32, value: &str) -> pb::QuestionAnswer {
    pb::QuestionAnswer { question_id: id.into(), place, value: value.into(), ..Default::default() }
}

#[test]
fn answers_reach_the_door_until_a_gift_and_the_partner_until_erasure() {
    let sale = TestSale::open(Config::default(), POLICY);
    let event_id = sale.event;
    // A required question does not stop a call without answers.
    let order_id = sale.buy_by_card(0, 2);
    let contact = pb::Contact { mail: "ada@example.org".into(), ..Default::default() };
    sale.set_contact(order_id.clone(), Some(contact));
    let request = |date: &str| pb::SetAnswersRequest {
        event_id,
        idempotency_key: sale.shop.next_key(),
        order_id: order_id.clone(),
        answers: vec![answer("company", 0, "Engines"), answer("born", 2, date)],
        ..Default::default()
    };
    assert!(rpc!(sale, AfterSale.set_answers, request("1990-02-30")).is_err());
    let valid = request("1990-02-28");
    for attempt in [valid.clone(), valid] {
        rpc!(sale, AfterSale.set_answers, attempt).unwrap();
    }
    let values = || {
        let request = pb::GetOrderDetailsRequest { event_id, order_id: order_id.clone(), ..Default::default() };
        let details = rpc!(sale, AfterSale.get_order_details, request).unwrap();
        Vec::from_iter(details.answers.into_iter().map(|it| it.value))
    };
    let order = uuid::Uuid::from_slice(&order_id).unwrap();
    sale.ctl(&format!("orders answers EVENT {order} --question company --value Looms"));
    assert_eq!(values(), ["Looms", "1990-02-28"]);

    let badges = |query: &str| sale.local.api().read(event_id, &format!("badges?{query}"));
    let plain = badges("").unwrap();
    assert!(plain.starts_with(b"%PDF") && badges("question=company").unwrap() != plain);
    assert!(badges("question=diet").is_err() && badges("first_order=2").is_err());

    let door = || String::from_utf8(sale.local.api().read(event_id, "gate/updates").unwrap()).unwrap();
    assert!(door().contains("1990-02-28") && !door().contains("Looms"));
    let recipient = pb::Contact { mail: "bob@example.org".into(), ..Default::default() };
    let gift = pb::GiveTicketRequest {
        event_id,
        idempotency_key: sale.shop.next_key(),
        order_id: order_id.clone(),
        place: 2,
        recipient: Some(recipient),
        ..Default::default()
    };
    rpc!(sale, AfterSale.give_ticket, gift).unwrap();
    assert!(!door().contains("1990-02-28"));
    let export = |name: &str| sale.ctl(&format!("privacy export --email {name}@example.org")).to_string();
    assert!(export("ada").contains("Born: 1990-02-28") && !export("bob").contains("Born"));

    sale.ctl("privacy erase --email ada@example.org");
    assert!(values().is_empty());
}

#[test]
fn badge_with_a_character_that_no_font_has_raises_a_problem() {
    let sale = TestSale::open(Config::default(), POLICY);
    let order = uuid::Uuid::from_slice(&sale.buy_by_card(0, 1)).unwrap();
    // This Han character is too rare for the fonts of any distribution.
    sale.ctl(&format!("orders answers EVENT {order} --question company --value Looms\u{323ae}"));
    let api = sale.local.api();
    api.read(sale.event, "badges?question=company").unwrap();
    let problems = until("the font is reported", || {
        let call = crate::admin::client::ApiCall::new(&sale.local, "GET", "/v1/problems");
        let response = call.send_to(&sale.local.nodes()[0].http_address);
        Some(response.json().to_string()).filter(|it| it.contains("font_missing"))
    });
    assert!(problems.contains(r#"["Han"]"#) && problems.contains("fonts-noto-cjk"));
    until("the event needs attention", || {
        let call = crate::admin::client::ApiCall::new(&sale.local, "GET", "/v1/attention");
        let response = call.send_to(&sale.local.nodes()[0].http_address);
        let matters = response.json()["matters"].to_string();
        matters.contains("font_missing").then_some(())
    });
    assert!(!problems.contains("Looms") && !problems.contains('\u{323ae}'));
}
