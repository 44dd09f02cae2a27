//! Setting, checking and explaining price lists through the admin API, and the quotes that partners get from them.

use onsale_proto::channel::v1::prices_service_client::PricesServiceClient;
use onsale_proto::channel::v1::{QuoteLine, QuoteTicketsRequest, SkipReason, TicketCount};
use tonic::Request;
use tonic::transport::Endpoint;

use crate::admin::CLUSTER;
use crate::admin::client::{create_event, get, patch, post, put, until};

const LIST: &str = "zone = \"Europe/Berlin\"\ncurrency = \"EUR\"\ntype = { id = \"adult\" }\n\
                    prices = { Front = 30, Middle = 25, Back = 20 }\n\
                    [[rule]]\nid = \"matinee\"\nkind = \"percent\"\noff = 20\n\
                    slot = { weekdays = [6, 7], from = \"14:00\", until = \"17:00\" }\n";

/// Returns the price of one ticket of the first category, and the reason if a discount was skipped.
pub(super) async fn quote(event: u64, key: &str, codes: Vec<String>) -> Option<(i64, Option<SkipReason>)> {
    let address = &CLUSTER.partner_addresses()[0];
    let endpoint = Endpoint::from_shared(format!("http://{address}")).unwrap();
    let mut prices = PricesServiceClient::new(endpoint.connect_lazy());
    let mut request = Request::new(QuoteTicketsRequest {
        event_id: event,
        lines: vec![QuoteLine {
            category: 0,
            tickets: Some(TicketCount { ticket_type: String::new(), count: 1, amount: None }),
            section: None,
        }],
        codes,
        ..Default::default()
    });
    let bearer = format!("Bearer {key}").parse().unwrap();
    request.metadata_mut().insert("authorization", bearer);
    let quoted = prices.quote_tickets(request).await.ok()?.into_inner();
    let reason = quoted.skipped.first().map(|skipped| skipped.reason());
    Some((quoted.price?.total, reason))
}

/// The discount applies on weekend afternoons in Berlin time, but not in the evening.
#[test]
fn rescheduled_event_is_priced_by_its_new_time() {
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let key = CLUSTER.api().create_partner("Matinees").unwrap().key;
    let event = create_event("Matinee");
    let path = format!("/v1/events/{event}");
    let set_start = |node, at: &str| {
        let moved = patch(&path, &format!(r#"{{"starts_at": "{at}"}}"#)).send(node);
        assert_eq!(moved.status, 200, "{}", moved.text());
    };
    let await_price = |total, reason| {
        until("the price is that of the new time", || {
            let quoted = runtime.block_on(quote(event, &key, Vec::new()));
            (quoted == Some((total, reason))).then_some(())
        });
    };
    let saved = put(&format!("{path}/prices"), LIST).send(0);
    assert_eq!(saved.status, 200, "{}", saved.text());
    await_price(3_000, Some(SkipReason::Slot));
    set_start(1, "2092-07-05T12:00:00Z");
    await_price(2_400, None);
    set_start(2, "2092-07-05T15:00:00Z");
    await_price(3_000, Some(SkipReason::Slot));
    set_start(0, "2092-07-06T16:59:00+02:00");
    await_price(2_400, None);

    // Moving to another weekend afternoon creates no new version, and the source file is unchanged.
    set_start(1, "2092-07-12T14:00:00+02:00");
    let stored = get(&format!("{path}/prices")).send(2).json();
    assert_eq!((&stored["version"], &stored["file"]), (&4.into(), &LIST.into()));
}

#[test]
fn rule_for_an_unknown_section_is_refused_with_line_and_column() {
    let event = create_event("Sections");
    let list = |section: &str| {
        let list = format!("{LIST}sections = [\"{section}\"]\n");
        put(&format!("/v1/events/{event}/prices"), &list).send(1)
    };
    let refused = list("Gallery");
    assert_eq!((refused.status, &*refused.problem_reason()), (400, "BAD_REQUEST"));
    let detail = refused.json()["detail"].to_string();
    let expected = "line 10, column 13: unknown section \\\"Gallery\\\", expected one of: ";
    assert!(detail.contains(expected) && detail.contains("Stalls"), "{detail}");
    assert_eq!(list("stalls").status, 200);
}

#[test]
fn price_list_is_checked_and_explained_without_being_saved() {
    assert_eq!(post("/v1/prices/check", LIST).send(0).json()["rules"][0], "matinee");
    let broken = post("/v1/prices/check", &LIST.replace("off = 20", "off = 200")).send(0);
    assert!(broken.status >= 400 && broken.text().contains("line 8, column"), "{}", broken.text());

    let path = format!("/v1/events/{}/prices", create_event("Tried"));
    for node in 0..3 {
        let report = post(&format!("{path}/check"), &LIST.replace("Back", "Roof")).send(node).json();
        assert_eq!(report["without_price"][0], "Back", "{report}");
        assert_eq!(report["not_in_plan"][0], "Roof");
    }
    assert_eq!(get(&path).send(0).problem_reason(), "NO_PRICES");

    let explain = |query: &str| post(&format!("/v1/prices/explain?{query}"), LIST).send(0);
    let saturday = explain("ticket=Front:adult:2&ticket=Back&starts_at=2027-02-06T14:00:00Z");
    assert_eq!(saturday.json()["total"], 6_400, "{}", saturday.text());
    assert_eq!(explain("ticket=Front").json()["skipped"][0]["rule"], "matinee");
    for invalid in ["", "tickets=Front", "ticket=Roof", "ticket=Front::600&ticket=Back::600"] {
        assert_eq!(explain(invalid).problem_reason(), "BAD_REQUEST", "{invalid}");
    }
}

#[test]
fn preview_in_an_event_knows_its_codes_and_budgets() {
    let event = create_event("Previewed");
    let path = |tail: &str| format!("/v1/events/{event}/{tail}");
    let list = format!("{LIST}[[rule]]\nid = 'guests'\nkind = 'amount'\noff = 10\nuses_per_code = 1\nbudget = 15");
    let short = put(&path("prices"), &list.replace("= 15", "= 5")).send(0).json();
    assert!(short["warnings"].to_string().contains("`budget` is less"), "{short}");
    put(&path("prices"), &list).send(0);
    post(&path("open"), "").send(0);
    post(&path("codes/import?rule=guests"), "Code\nGRÜN-1\nBLAU-2\n").send(0);
    let totals = || {
        ["gr%C3%BCn1", "BLAU-2"].map(|code| {
            let query = format!("prices/explain?ticket=Front&starts_at=2027-02-01T14:00:00Z&code={code}");
            post(&path(&query), &list).send(1).json()["total"].clone()
        })
    };
    assert_eq!(totals(), [2_000, 2_000]);
    // The hold uses up the first code, and leaves too little budget for the second.
    let cart = r#"{"lines": [{"quantity": 1}], "codes": ["GRÜN-1"]}"#;
    post(&path("counter/holds"), cart).send(0);
    assert_eq!(totals(), [3_000, 3_000]);
}
