//! Each thing that happens to a ticket sends its own email, and a code goes only to the person who may use it.

use super::*;

#[test]
fn emails_follow_a_gift_a_resale_an_exchange_and_a_move() {
    let inbox = tempfile::tempdir().unwrap();
    let config = format!(
        "[[post.destinations]]\nname = 'mail'\ncarries = 'mail'\nto = 'file:{}'",
        inbox.path().display()
    );
    let night = Night::open(
        toml::from_str(&config).unwrap(),
        "notifications = ['mail']\ntransfer = 'free'",
    );
    let email = |name: &str, title: &str| {
        until(title, || {
            inbox.path().read_dir().ok()?.flatten().find_map(|file| {
                let message: Value =
                    serde_json::from_slice(&std::fs::read(file.path()).ok()?).ok()?;
                let data = &message["data"];
                let is_wanted =
                    data["name"] == name && data["subject"].as_str()?.starts_with(title);
                data["text"]
                    .as_str()
                    .filter(|_| is_wanted)
                    .map(str::to_owned)
            })
        })
    };
    let contact = |name: &str| pb::Contact {
        name: name.into(),
        mail: format!("{name}@buyer.example"),
        order_url: format!("https://shop.example/{name}"),
        ..Default::default()
    };
    let event_id = night.event;
    let describe = |order_id, name| {
        let request = pb::DescribeOrderRequest {
            event_id,
            idempotency_key: night.shop.key(),
            order_id,
            contact: Some(contact(name)),
            ..Default::default()
        };
        rpc!(night, AfterSale.describe_order, request).unwrap();
    };
    let order_id = night.buy_by_card(0, 4);
    describe(order_id.clone(), "ada");
    assert!(email("ada", "Your order").contains("4 × adult: 200.00 EUR"));

    let gift = pb::GiveTicketRequest {
        event_id,
        idempotency_key: night.shop.key(),
        order_id: order_id.clone(),
        place: 1,
        recipient: Some(contact("eve")),
        ..Default::default()
    };
    rpc!(night, AfterSale.give_ticket, gift).unwrap();
    let tickets = night.wait(night.shop.tickets(&order_id));
    let codes = |text: &str| [0, 3].map(|index| text.contains(&tickets[index].code));
    assert_eq!(codes(&email("ada", "Ticket transferred")), [false, false]);
    assert_eq!(codes(&email("eve", "A ticket for you")), [true, false]);

    let price = 8_000;
    let offer = pb::OfferTicketRequest {
        event_id,
        idempotency_key: night.shop.key(),
        order_id: order_id.clone(),
        place: 2,
        price: Some(price),
    };
    rpc!(night, AfterSale.offer_ticket, offer).unwrap();
    assert!(email("ada", "Ticket offered").contains("at 80.00 EUR"));

    let time = |days: u64| {
        let now = std::time::UNIX_EPOCH.elapsed().unwrap().as_millis() as u64;
        onsale_api::timestamp::show((now + days * 86_400_000) as i64)
    };
    night.ctl(&format!(
        "returns postpone EVENT --to {} --answer-until {}",
        time(60),
        time(30)
    ));
    let [buyer, recipient] = ["ada", "eve"].map(|name| email(name, "Event update"));
    assert_eq!(
        [codes(&buyer), codes(&recipient)],
        [[false, true], [true, false]]
    );
    for private in ["ask for a refund", "shop.example/ada", "Order ID"] {
        assert!(
            buyer.contains(private) && !recipient.contains(private),
            "{private}"
        );
    }

    let resale = pb::Resale {
        ticket: tickets[1].number.clone(),
        price,
        ..Default::default()
    };
    let deal = night.wait(night.shop.deal(pb::make_deal_request::Deal::Resale(resale)));
    describe(night.pay(deal.payment), "bob");
    assert!(email("ada", "Ticket resold").contains("profit of 30.00 EUR"));
    assert!(
        email("bob", "Your resale ticket").contains("Resale premium: 30.00 EUR\nTotal: 80.00 EUR")
    );

    let seats = night.wait(night.shop.give_back(&order_id, &[3]));
    assert!(email("ada", "Your refund").contains("Still in this order"));
    night.wait(night.shop.exchange(&order_id, &[4], seats));
    assert_eq!(codes(&email("ada", "Tickets exchanged")), [false, false]);
}
