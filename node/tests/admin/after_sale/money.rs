//! Money on its way back, with the leader killed after each step.

use super::*;

#[test]
fn every_cent_ends_where_it_belongs() {
    let mut night = Night::open(
        Config::default(),
        "handover = \"face value\"\nsellers = { partner = 1, percent = 10 }",
    );
    let [returned, moved, resold, lost, won] =
        [0, 2, 4, 6, 8].map(|first| night.buy_by_card(first, 2));
    let until_closed = night.ctl("money close all")["events"][0]["closed_until"]
        .as_str()
        .unwrap()
        .to_owned();
    let closed = night.ctl(&format!("money settle EVENT --until {until_closed}"));
    assert_eq!(
        (&closed["parties"][0]["owed"], &closed["parties"][1]["owed"]),
        (&45_000.into(), &5_000.into()),
        "{closed}"
    );

    let payment = |order: &[u8]| {
        format!(
            "{}-{}",
            night.event,
            uuid::Uuid::from_slice(order).unwrap().simple()
        )
    };
    let is_at = |night: &Night, number, reason| {
        until(reason, || {
            let exit = serde_json::json!({ "gate": "north", "number": number, "exit": true });
            (night
                .local
                .api()
                .post::<Value>(night.event, "gate/redeem", &exit)
                .unwrap()["reason"]
                == reason)
                .then_some(())
        })
    };
    for (order, number, end, reason) in
        [(&lost, "4-1", "lost", "canceled"), (&won, "5-1", "won", "")]
    {
        night.provider.dispute(&payment(order), "open").unwrap();
        is_at(&night, number, "blocked");
        night.provider.dispute(&payment(order), end).unwrap();
        is_at(&night, number, reason);
    }

    let offer = pb::OfferTicketRequest {
        event_id: night.event,
        idempotency_key: night.shop.key(),
        order_id: resold.clone(),
        place: 2,
        price: Some(5_000),
    };
    rpc!(night, AfterSale.offer_ticket, offer).unwrap();
    assert_eq!(night.wait(night.shop.tickets(&resold))[1].code, "");
    let all = pb::ListOffersRequest {
        event_id: night.event,
        from: String::new(),
    };
    let pb::Offer { ticket, price, .. } = rpc!(night, AfterSale.list_offers, all)
        .unwrap()
        .offers
        .remove(0);
    night.pay(
        night
            .wait(
                night
                    .shop
                    .deal(pb::make_deal_request::Deal::Resale(pb::Resale {
                        ticket,
                        price,
                        ..Default::default()
                    })),
            )
            .payment,
    );

    let free = night.wait(night.shop.give_back(&returned, &[1]));
    night.kill_leader();
    night
        .local
        .api()
        .set_prices(night.event, &PRICES.replace("50", "70"))
        .unwrap();
    let deal = night.wait(night.shop.exchange(&moved, &[2], free));
    night.kill_leader();
    assert_eq!(night.wait(night.shop.tickets(&moved)).len(), 2);
    night.pay(deal.payment);
    assert_eq!(night.wait(night.shop.tickets(&moved)).len(), 1);
    let at_rest = |night: &Night| {
        until("all is refunded", || {
            Some(night.ctl("returns show EVENT"))
                .filter(|told| told["orders_to_go"] == 0 && told["refunds_under_way"] == 0)
        });
        std::fs::write(
            night.local.folder().join("statement.csv"),
            night.provider.statement_file().unwrap(),
        )
        .unwrap();
        let summary = night.ctl("money reconcile EVENT statement.csv");
        assert_eq!(summary["matched"], summary["rows"], "{summary}");
        night
            .provider
            .statement()
            .unwrap()
            .iter()
            .map(|row| row.amount)
            .sum::<i64>()
    };
    assert_eq!(at_rest(&night), 6 * 5_000 + 7_000);

    assert!(
        !night
            .run(0, "ctl returns cancel-event EVENT --name Tosca", "")
            .status
            .success()
    );
    night.ctl("returns cancel-event EVENT --name aida");
    night.kill_leader();
    assert_eq!(at_rest(&night), 0);
    let fees = serde_json::json!([
        { "account": "provider:sandbox", "currency": "EUR", "amount": -4_000 },
        { "account": "provider_cost", "currency": "EUR", "amount": 4_000 },
    ]);
    assert_eq!(night.ctl("money balances EVENT")["balances"], fees);
    assert_eq!(
        night.ctl(&format!("money settle EVENT --until {until_closed}")),
        closed
    );
}

#[test]
fn voided_and_goodwill_orders_reconcile_and_say_why() {
    let directory = tempfile::tempdir().unwrap();
    let config = format!(
        "post.destinations = [{{ name = 'shop', to = 'file:{}' }}]",
        directory.path().display()
    );
    let night = Night::open(toml::from_str(&config).unwrap(), "post = \"shop\"");
    let [voided, gifted] =
        [0, 2].map(|first| uuid::Uuid::from_slice(&night.buy_by_card(first, 2)).unwrap());
    night.ctl(&format!("returns void EVENT {voided} --reason fraud"));
    night.ctl(&format!(
        "returns goodwill EVENT {gifted} 100 --reason late"
    ));
    until("the refund is complete", || {
        (night.ctl("returns show EVENT")["refunds_under_way"] == 0).then_some(())
    });
    let statement = night.provider.statement_file().unwrap();
    std::fs::write(night.local.folder().join("statement.csv"), statement).unwrap();
    assert_eq!(night.ctl("money reconcile all statement.csv")["matched"], 3);
    assert_eq!(
        night.ctl(&format!("returns show EVENT {voided}"))["kept"],
        10_000
    );
    for (reason, amount) in [("voided", 0), ("goodwill", 10_000)] {
        let message = until(reason, || {
            let files = directory.path().read_dir().ok()?.flatten();
            files
                .filter_map(|file| {
                    serde_json::from_slice::<Value>(&std::fs::read(file.path()).ok()?).ok()
                })
                .find(|message| message["data"]["reason"] == reason)
        });
        assert_eq!(message["data"]["refund"]["provider"], amount);
    }
}
