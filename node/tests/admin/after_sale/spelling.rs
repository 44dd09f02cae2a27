//! Names and codes that are typed differently from how they are stored.

use serde_json::json;

use super::*;

const LIST: &str = r#"
currency = "EUR"
type = [{ id = "adult" }, { id = "Ermäßigt" }]
prices = { Any = 50 }
rule = [
  { id = "small", kind = "percent", off = 10, codes = "CÔTE" },
  { id = "large", kind = "percent", off = 50, codes = ["CÔTÉ", "GRÜN-27"] },
]
"#;

fn hold(sale: &TestSale, code: &str) -> pb::PlaceHoldRequest {
    let best = pb::BestAvailable { quantity: 1, ..Default::default() };
    pb::PlaceHoldRequest {
        event_id: sale.event,
        idempotency_key: sale.shop.next_key(),
        lines: vec![pb::HoldLine {
            line: Some(pb::hold_line::Line::BestAvailable(best)),
            tickets: vec![pb::TicketCount { ticket_type: "ERMAESSIGT".into(), count: 1, amount: None }],
        }],
        codes: vec![code.into()],
        ..Default::default()
    }
}

#[test]
fn codes_match_in_any_spelling_and_retries_survive_a_new_list_and_leader() {
    let mut sale = TestSale::open(Config::default(), r#"referrals = { code = "CAFÉ", partner = 1, percent = 5 }"#);
    sale.local.api().set_prices(sale.event, LIST).unwrap();
    let total = |sale: &TestSale, hold: &pb::PlaceHoldRequest| {
        // A response omits the price while leadership moves.
        until("the response has a price", || {
            let held = rpc!(sale, Sales.place_hold, hold.clone()).unwrap();
            held.price.map(|price| price.total)
        })
    };
    let holds = ["co\u{302}te", "côté", "gruen 27", "ＧＲＵＮ２７\u{200b}"].map(|code| hold(&sale, code));
    assert_eq!(holds.each_ref().map(|hold| total(&sale, hold)), [4_500, 2_500, 2_500, 2_500]);

    // A retry gets its original price, although the new list has no codes.
    sale.local.api().set_prices(sale.event, PRICES).unwrap();
    sale.restart_leader();
    assert_eq!(total(&sale, &holds[2]), 2_500);

    // Voucher and referral codes match in any spelling too.
    let voucher = json!({ "kind": "voucher_sold", "amount": "50", "code": "Noël-2027-ABCD", "reference": "v" });
    sale.post("ledger/transfers", voucher);
    // Without a hold, a quote shows only the voucher's balance. A hold's ID defaults to its idempotency key.
    for (hold_id, credit) in [(Default::default(), 0), (holds[0].idempotency_key.clone(), 4_500)] {
        let deal = Some(pb::quote_deal_request::Deal::Voucher("noel 2027 abcd".into()));
        let quote = pb::QuoteDealRequest { event_id: sale.event, hold_id, deal };
        let quote = rpc!(sale, AfterSale.quote_deal, quote).unwrap();
        assert_eq!((quote.voucher_balance, quote.credit, quote.due), (5_000, credit, 0));
    }
    let deal = pb::MakeDealRequest {
        total_max: Some(0),
        order: Some(pb::StartPaymentRequest {
            event_id: sale.event,
            idempotency_key: sale.shop.next_key(),
            hold_id: holds[0].idempotency_key.clone(),
            ..Default::default()
        }),
        deal: Some(pb::make_deal_request::Deal::Voucher("NOE\u{308}L–2027–abcd".into())),
        ..Default::default()
    };
    let bought = rpc!(sale, AfterSale.make_deal, deal).unwrap();
    let referral = pb::DescribeOrderRequest {
        event_id: sale.event,
        idempotency_key: sale.shop.next_key(),
        order_id: bought.order_id,
        referral: "cafe".into(),
        contact: None,
        ..Default::default()
    };
    rpc!(sale, AfterSale.describe_order, referral).unwrap();
}

#[test]
fn gate_prefers_the_exact_name_and_accepts_a_passport_spelling() {
    let sale = TestSale::open(Config::default(), r#"entry = { doors = "Nörth" }"#);
    let order_id = sale.block_on(sale.shop.buy(2)).order_id;
    for (place, name) in [(1, "Jan Möller"), (2, "Jan Moller")] {
        let request = pb::DescribeTicketRequest {
            event_id: sale.event,
            idempotency_key: sale.shop.next_key(),
            order_id: order_id.clone(),
            place,
            holder: Some(name.into()),
            ..Default::default()
        };
        rpc!(sale, AfterSale.describe_ticket, request).unwrap();
    }
    // An empty reason means that the ticket is admitted.
    for (name, reason) in [
        ("Moller Jan", "ambiguous"),
        ("Jan Morell", "invalid"),
        ("jan moller", ""),
        ("MOELLER<<JAN", ""),
        ("Jan Mo\u{308}ller", "already_redeemed"),
    ] {
        assert_eq!(sale.redeem("name", name), reason, "{name}");
    }
}
