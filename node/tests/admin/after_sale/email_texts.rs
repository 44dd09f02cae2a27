//! Each change to a ticket sends its own email, and a ticket code goes only to the person who may use it.

use super::*;

#[test]
fn emails_follow_a_gift_a_resale_an_exchange_and_a_move() {
    let inbox = tempfile::tempdir().unwrap();
    let config = format!(
        "[[notifications.destinations]]\nname = 'mail'\ncarries = 'email'\nto = 'file:{}'",
        inbox.path().display()
    );
    let sale = TestSale::open(toml::from_str(&config).unwrap(), "notifications = ['mail']\ntransfer = 'free'");
    let wait_for_email = |name: &str, title: &str| {
        until(title, || {
            read_messages(inbox.path()).find_map(|message| {
                let data = &message["data"];
                let is_wanted = data["name"] == name && data["subject"].as_str()?.starts_with(title);
                let text = data["text"].as_str()?;
                is_wanted.then(|| text.to_owned())
            })
        })
    };
    let contact = |name: &str| pb::Contact {
        name: name.into(),
        mail: format!("{name}@buyer.example"),
        order_url: format!("https://shop.example/{name}"),
        ..Default::default()
    };
    let event_id = sale.event;
    let set_contact = |order_id, name| sale.set_contact(order_id, Some(contact(name)));
    let order_id = sale.buy_by_card(0, 4);
    set_contact(order_id.clone(), "ada");
    assert!(wait_for_email("ada", "Your order").contains("4 × Adult: €200.00"));

    // Ada gives her first ticket to Eve. A `place` is a ticket's position in the order, counted from 1.
    let gift = pb::GiveTicketRequest {
        event_id,
        idempotency_key: sale.shop.next_key(),
        order_id: order_id.clone(),
        place: 1,
        recipient: Some(contact("eve")),
        ..Default::default()
    };
    rpc!(sale, AfterSale.give_ticket, gift).unwrap();
    let request = pb::GetTicketsRequest { event_id, order_id: order_id.clone(), places: vec![1, 2, 3, 4], draw: false };
    let tickets = rpc!(sale, Tickets.get_tickets, request).unwrap().tickets;
    // Returns whether an email has the code of the ticket given to Eve, and of one that Ada keeps.
    let has_codes = |text: &str| [0, 3].map(|index| text.contains(&tickets[index].code));
    assert_eq!(has_codes(&wait_for_email("ada", "Ticket transferred")), [false, false]);
    assert_eq!(has_codes(&wait_for_email("eve", "A ticket for you")), [true, false]);

    // Ada offers her second ticket for resale.
    let price = 8_000;
    let offer = pb::OfferTicketRequest {
        event_id,
        idempotency_key: sale.shop.next_key(),
        order_id: order_id.clone(),
        place: 2,
        price: Some(price),
        ..Default::default()
    };
    rpc!(sale, AfterSale.offer_ticket, offer).unwrap();
    assert!(wait_for_email("ada", "Ticket offered").contains("at €80.00"));

    // After a postponement, each person gets only their own codes, and only the buyer gets the order's details.
    let in_days = |days: u64| {
        let now = std::time::UNIX_EPOCH.elapsed().unwrap().as_millis() as u64;
        onsale_api::timestamp::format((now + days * 86_400_000) as i64)
    };
    let deadlines = format!("--to {} --answer-until {}", in_days(60), in_days(30));
    sale.ctl(&format!("returns postpone EVENT {deadlines}"));
    let [buyer, recipient] = ["ada", "eve"].map(|name| wait_for_email(name, "Event update"));
    assert_eq!(has_codes(&buyer), [false, true]);
    assert_eq!(has_codes(&recipient), [true, false]);
    for private in ["ask for a refund", "shop.example/ada", "Order ID"] {
        assert!(buyer.contains(private) && !recipient.contains(private), "{private}");
    }

    // Bob buys the offered ticket.
    let resale = pb::Resale { ticket: tickets[1].number.clone(), price, ..Default::default() };
    let deal = sale.block_on(sale.shop.deal(pb::make_deal_request::Deal::Resale(resale)));
    set_contact(sale.pay(deal.payment), "bob");
    assert!(wait_for_email("ada", "Ticket resold").contains("profit of €30.00"));
    assert!(wait_for_email("bob", "Your resale ticket").contains("Resale premium: €30.00\nTotal: €80.00"));

    // Refund the third ticket, and exchange the fourth for the seat that this frees.
    let seats = sale.block_on(sale.shop.return_tickets(&order_id, &[3]));
    assert!(wait_for_email("ada", "Your refund").contains("Still in this order"));
    sale.block_on(sale.shop.exchange(&order_id, &[4], seats));
    assert_eq!(has_codes(&wait_for_email("ada", "Tickets exchanged")), [false, false]);
}
