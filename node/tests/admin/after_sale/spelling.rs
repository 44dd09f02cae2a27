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

fn hold(night: &Night, code: &str) -> pb::PlaceHoldRequest {
    let best = pb::BestAvailable {
        quantity: 1,
        ..Default::default()
    };
    pb::PlaceHoldRequest {
        event_id: night.event,
        idempotency_key: night.shop.key(),
        lines: vec![pb::HoldLine {
            line: Some(pb::hold_line::Line::BestAvailable(best)),
            tickets: vec![pb::TicketCount {
                ticket_type: "ERMAESSIGT".into(),
                count: 1,
            }],
        }],
        codes: vec![code.into()],
        ..Default::default()
    }
}

#[test]
fn codes_match_in_any_spelling_and_retries_survive_a_new_list_and_leader() {
    let mut night = Night::open(
        Config::default(),
        r#"referrals = { code = "CAFÉ", partner = 1, percent = 5 }"#,
    );
    night.local.api().set_prices(night.event, LIST).unwrap();
    let total = |night: &Night, hold: &pb::PlaceHoldRequest| {
        // A response omits the price while leadership moves.
        until("the response has a price", || {
            let held = rpc!(night, Sales.place_hold, hold.clone()).unwrap();
            held.price.map(|price| price.total)
        })
    };
    let holds =
        ["co\u{302}te", "côté", "gruen 27", "ＧＲＵＮ２７\u{200b}"].map(|code| hold(&night, code));
    assert_eq!(
        holds.each_ref().map(|hold| total(&night, hold)),
        [4_500, 2_500, 2_500, 2_500]
    );

    night.local.api().set_prices(night.event, PRICES).unwrap();
    night.kill_leader();
    assert_eq!(total(&night, &holds[2]), 2_500);

    let voucher = json!({ "kind": "voucher_sold", "amount": "50", "code": "Noël-2027-ABCD", "reference": "v" });
    night
        .local
        .api()
        .post::<Value>(night.event, "books/transfers", &voucher)
        .unwrap();
    for (hold_id, credit) in [
        (Default::default(), 0),
        (holds[0].idempotency_key.clone(), 4_500),
    ] {
        let deal = Some(pb::quote_deal_request::Deal::Voucher(
            "noel 2027 abcd".into(),
        ));
        let quote = pb::QuoteDealRequest {
            event_id: night.event,
            hold_id,
            deal,
        };
        let quote = rpc!(night, AfterSale.quote_deal, quote).unwrap();
        assert_eq!(
            (quote.voucher_balance, quote.credit, quote.due),
            (5_000, credit, 0)
        );
    }
    let deal = pb::MakeDealRequest {
        total_max: Some(0),
        order: Some(pb::StartPaymentRequest {
            event_id: night.event,
            idempotency_key: night.shop.key(),
            hold_id: holds[0].idempotency_key.clone(),
            ..Default::default()
        }),
        deal: Some(pb::make_deal_request::Deal::Voucher(
            "NOE\u{308}L–2027–abcd".into(),
        )),
        ..Default::default()
    };
    let bought = rpc!(night, AfterSale.make_deal, deal).unwrap();
    let referred = pb::DescribeOrderRequest {
        event_id: night.event,
        idempotency_key: night.shop.key(),
        order_id: bought.order_id,
        referral: "cafe".into(),
        contact: None,
    };
    rpc!(night, AfterSale.describe_order, referred).unwrap();
}

#[test]
fn gate_prefers_the_exact_name_and_accepts_a_passport_spelling() {
    let night = Night::open(Config::default(), r#"entry = { doors = "Nörth" }"#);
    let order_id = night.wait(night.shop.buy(2)).order_id;
    for (place, name) in [(1, "Jan Möller"), (2, "Jan Moller")] {
        let named = pb::DescribeTicketRequest {
            event_id: night.event,
            idempotency_key: night.shop.key(),
            order_id: order_id.clone(),
            place,
            holder: Some(name.into()),
            ..Default::default()
        };
        rpc!(night, AfterSale.describe_ticket, named).unwrap();
    }
    for (name, reason) in [
        ("Moller Jan", "ambiguous"),
        ("Jan Morell", "invalid"),
        ("jan moller", ""),
        ("MOELLER<<JAN", ""),
        ("Jan Mo\u{308}ller", "already_redeemed"),
    ] {
        assert_eq!(night.redeem("name", name), reason, "{name}");
    }
}
