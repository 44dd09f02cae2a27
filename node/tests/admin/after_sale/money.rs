//! Refunds, disputes, resales and exchanges reconcile with the provider's statement, even if the leader crashes.

use super::*;

#[test]
fn ledger_matches_provider_after_refunds_disputes_and_cancellation() {
    let mut sale =
        TestSale::open(Config::default(), "transfer = \"face value\"\nsellers = { partner = 1, percent = 10 }");
    let [returned, exchanged, resold, lost, won] = [0, 2, 4, 6, 8].map(|first| sale.buy_by_card(first, 2));
    // Close the accounting period. Of 500.00, the organiser is owed 450.00 and the partner 10%. Nothing below may
    // change that.
    let period_end = sale.ctl("money close all")["events"][0]["closed_until"].as_str().unwrap().to_owned();
    let closed = sale.ctl(&format!("money settle EVENT --until {period_end}"));
    assert_eq!(closed["parties"][0]["owed"], 45_000, "{closed}");
    assert_eq!(closed["parties"][1]["owed"], 5_000, "{closed}");

    let payment = |order: &[u8]| {
        let order = uuid::Uuid::from_slice(order).unwrap();
        format!("{}-{}", sale.event, order.simple())
    };
    // Polls a ticket's validity with exit scans, which do not use it up. An empty reason means that it is valid.
    let await_verdict = |sale: &TestSale, number, reason| {
        until(reason, || {
            let exit = serde_json::json!({ "gate": "north", "number": number, "exit": true });
            (sale.post("gate/redeem", exit)["reason"] == reason).then_some(())
        })
    };
    // An open dispute blocks the tickets. Losing it cancels them, and winning it restores them.
    for (order, number, outcome, reason) in [(&lost, "4-1", "lost", "canceled"), (&won, "5-1", "won", "")] {
        sale.provider.dispute(&payment(order), "open").unwrap();
        await_verdict(&sale, number, "blocked");
        sale.provider.dispute(&payment(order), outcome).unwrap();
        await_verdict(&sale, number, reason);
    }

    // Resell a ticket at face value. It has no code while it is on offer.
    let offer = pb::OfferTicketRequest {
        event_id: sale.event,
        idempotency_key: sale.shop.next_key(),
        order_id: resold.clone(),
        place: 2,
        price: Some(5_000),
        ..Default::default()
    };
    rpc!(sale, AfterSale.offer_ticket, offer).unwrap();
    assert_eq!(sale.block_on(sale.shop.tickets(&resold))[1].code, "");
    let all = pb::ListOffersRequest { event_id: sale.event, ..Default::default() };
    let mut offers = rpc!(sale, AfterSale.list_offers, all).unwrap().offers;
    let pb::Offer { ticket, price, .. } = offers.remove(0);
    let resale = pb::make_deal_request::Deal::Resale(pb::Resale { ticket, price, ..Default::default() });
    sale.pay(sale.block_on(sale.shop.deal(resale)).payment);

    // Refund a ticket, and exchange another for its seat at a higher price. The old ticket lasts until the difference
    // is paid.
    let seats = sale.block_on(sale.shop.return_tickets(&returned, &[1]));
    sale.restart_leader();
    let prices = PRICES.replace("50", "70");
    sale.local.api().set_prices(sale.event, &prices).unwrap();
    let deal = sale.block_on(sale.shop.exchange(&exchanged, &[2], seats));
    sale.restart_leader();
    assert_eq!(sale.block_on(sale.shop.tickets(&exchanged)).len(), 2);
    sale.pay(deal.payment);
    assert_eq!(sale.block_on(sale.shop.tickets(&exchanged)).len(), 1);
    // Of ten tickets, two were lost in the dispute, one was refunded, and one now costs 70.00.
    assert_eq!(reconciled_total(&sale), 6 * 5_000 + 7_000);

    // Cancelling needs the event's name as confirmation. It refunds everything, leaving only the provider's fees.
    assert!(sale.fails(0, "ctl returns cancel-event EVENT --name Tosca"));
    sale.ctl("returns cancel-event EVENT --name aida");
    sale.restart_leader();
    assert_eq!(reconciled_total(&sale), 0);
    let fees = serde_json::json!([
        { "account": "provider:sandbox", "currency": "EUR", "amount": -4_000 },
        { "account": "provider_cost", "currency": "EUR", "amount": 4_000 },
    ]);
    assert_eq!(sale.ctl("money balances EVENT")["balances"], fees);
    let settlement = sale.ctl(&format!("money settle EVENT --until {period_end}"));
    assert_eq!(settlement, closed);
}

/// Checks the ledger against the provider's statement, and returns the statement's net amount.
fn reconciled_total(sale: &TestSale) -> i64 {
    until("all refunds are complete", || {
        Some(sale.ctl("returns show EVENT")).filter(|it| it["orders_to_go"] == 0 && it["refunds_under_way"] == 0)
    });
    let statement = sale.provider.statement_file().unwrap();
    std::fs::write(sale.local.directory().join("statement.csv"), statement).unwrap();
    let summary = sale.ctl("money reconcile EVENT statement.csv");
    assert_eq!(summary["matched"], summary["rows"], "{summary}");
    let rows = sale.provider.statement().unwrap();
    rows.iter().map(|row| row.amount).sum()
}

#[test]
fn voided_and_goodwill_orders_reconcile_and_report_their_reason() {
    let directory = tempfile::tempdir().unwrap();
    let config =
        format!("notifications.destinations = [{{ name = 'shop', to = 'file:{}' }}]", directory.path().display());
    let sale = TestSale::open(toml::from_str(&config).unwrap(), "notifications = \"shop\"");
    let [voided, compensated] = [0, 2].map(|first| uuid::Uuid::from_slice(&sale.buy_by_card(first, 2)).unwrap());
    sale.ctl(&format!("returns void EVENT {voided} --reason fraud"));
    sale.ctl(&format!("returns goodwill EVENT {compensated} 100 --reason late"));
    until("the refund is complete", || (sale.ctl("returns show EVENT")["refunds_under_way"] == 0).then_some(()));
    let statement = sale.provider.statement_file().unwrap();
    std::fs::write(sale.local.directory().join("statement.csv"), statement).unwrap();
    // Two charges and one refund. The voided order's money is retained (`kept`).
    assert_eq!(sale.ctl("money reconcile all statement.csv")["matched"], 3);
    assert_eq!(sale.ctl(&format!("returns show EVENT {voided}"))["kept"], 10_000);
    for (reason, amount) in [("voided", 0), ("goodwill", 10_000)] {
        let message =
            until(reason, || read_messages(directory.path()).find(|message| message["data"]["reason"] == reason));
        assert_eq!(message["data"]["refund"]["provider"], amount);
    }
}
