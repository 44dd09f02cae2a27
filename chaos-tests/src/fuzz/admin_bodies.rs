//! Fuzzes the JSON bodies and queries of the HTTP API. Each must convert to a valid value, or fail with a 4xx problem.

use bytes::Bytes;
use onsale_api::problem::Problem;
use onsale_api::requests::{
    self, AddKey, AddPartner, Beacon, ChangeEvent, CreateEvent, CreateEventQuery, DecidePrices, EnableQueue, Invite,
    Join, MoveQueue, Note, ProposePrices, QueueSettings, RefundCharge, RemoveVisitor, Replace, Rules, SEATS_MAX,
    SearchQuery, SeatList, TicketCode, Transfer, Trust,
};
use onsale_api::timestamp;
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_proto::channel::v1::SeatMap;
use serde::Deserialize;

/// The names of the fuzzed request types. An input's first byte is an index into this list.
pub const BODIES: &[&str] = &[
    "CreateEvent",
    "CreateEventQuery",
    "Rules",
    "ChangeRules",
    "SeatList",
    "AddPartner",
    "AddKey",
    "Join",
    "Transfer",
    "SearchQuery",
    "",
    "EnableQueue",
    "QueueSettings",
    "MoveQueue",
    "Beacon",
    "RemoveVisitor",
    "Trust",
    "ProposePrices",
    "DecidePrices",
    "Note",
    "Replace",
    "ChangeEvent",
    "TicketCode",
    "RefundCharge",
    "Invite",
    "Redeem",
    "Upload",
    "TakeBack",
    "ReportLease",
    "TakeLease",
    "Period",
    "BookTransfer",
    "Postpone",
    "CancelEvent",
    "EndLease",
    "Through",
    "Receipt",
    "Collected",
    "CatalogueQuery",
    "Listing",
    "CounterHold",
    "CounterOrder",
    "OrderQuery",
    "ReportQuery",
    "FormatQuery",
    "Holder",
    "OnePlace",
    "Rehearsal",
    "ChangePrivacy",
    "SubjectQuery",
    "ErasureQuery",
    "Reinstate",
    "TakeOver",
    "MoveEvent",
    "SetShedding",
    "SetBreaker",
    "SetRelease",
    "Recover",
    "SetAddresses",
    "Reapply",
    "Goodwill",
    "DebtQuery",
    "DebtPaid",
    "RefundPaid",
    "GenerateCodes",
    "ImportCodes",
    "RemoveCodes",
    "RevokeKeyQuery",
    "SelectMessages",
    "EmailPart",
    "EmailQuery",
    "TestMessage",
    "QueueOptions",
    "Reserve",
    "VoucherCode",
    "ConfirmClock",
    "ShareCodes",
    "RevisePlan",
    "MembershipTerms",
    "VoidTickets",
    "LockRollout",
    "BindAccounts",
    "CodeQuery",
    "DonationTerms",
    "GoodsTerms",
];

/// The first byte selects the request type. The unnamed entry in `BODIES` stands for plain text values.
pub fn run(data: &[u8]) {
    let Some((kind, json)) = data.split_first() else {
        return;
    };
    let body = Bytes::copy_from_slice(json);
    let key = IdempotencyKey(7);
    match usize::from(*kind) % BODIES.len() {
        0 => check(read::<CreateEvent<'_>>(&body), |event| {
            let event = event.into_event(key, &body)?;
            let plan = event.plan.as_ptr() as usize;
            let start = body.as_ptr() as usize;
            assert!((start..=start + body.len()).contains(&plan), "the plan must borrow from the body");
            assert_valid_name(&event.name);
            Ok(())
        }),
        1 => check(read::<CreateEventQuery>(&body), |query| {
            assert_valid_name(&query.into_event(key, &body)?.name);
            Ok(())
        }),
        2 => {
            let changed = read::<requests::ChangeRules>(&body).map(|it| it.apply_to(&Rules::default(), |_| true));
            for rules in [read::<Rules>(&body), changed] {
                check(rules, |rules| {
                    let rules = rules.into_domain(true)?;
                    assert!(rules.channels.is_sorted_by_key(|channel| channel.channel));
                    Ok(())
                });
            }
        }
        3 => check(read::<SeatList>(&body), |list| {
            let seats = list.into_domain(&SeatMap::default())?;
            assert!((1..=SEATS_MAX).contains(&seats.len()));
            Ok(())
        }),
        4 => check(read::<AddPartner>(&body), |partner| partner.check()),
        5 => check(read::<AddKey>(&body), |key| key.into_key().map(|_| ())),
        6 => check(read::<Join>(&body), |join| join.checked().map(drop)),
        7 => check(read::<Transfer>(&body), |_| Ok(())),
        8 => check(read::<SearchQuery>(&body), |query| {
            let search = query.into_search(&["held", "paid"])?;
            assert!((1..=1_000).contains(&search.page_size));
            Ok(())
        }),
        10 => check(read::<EnableQueue>(&body), |room| {
            let room = room.into_domain()?;
            assert!(room.open_at_ms >= room.lobby_at_ms && !room.lanes.is_empty());
            Ok(())
        }),
        11 => check(read::<QueueSettings>(&body), |_| Ok(())),
        12 => check(read::<MoveQueue>(&body), |times| {
            let (lobby_at_ms, open_at_ms) = times.into_domain()?;
            assert!(open_at_ms >= lobby_at_ms);
            Ok(())
        }),
        13 => check(read::<Beacon>(&body), |beacon| beacon.into_domain().map(drop)),
        14 => check(read::<RemoveVisitor>(&body), |visitor| visitor.into_domain().map(drop)),
        15 => check(read::<Trust>(&body), |trust| trust.into_domain().map(drop)),
        16 => check(read::<ProposePrices>(&body), |prices| {
            let categories = prices.into_categories()?;
            categories.iter().for_each(|category| assert_valid_name(&category.name));
            Ok(())
        }),
        17 => check(read::<DecidePrices>(&body), |decision| decision.parse_id().map(drop)),
        18 => check(read::<Note>(&body), |note| {
            let text = note.into_text()?;
            assert!(!text.chars().any(|it| it.is_control() && it != '\n'));
            Ok(())
        }),
        19 => check(read::<Replace>(&body), |_| Ok(())),
        20 => check(read::<ChangeEvent>(&body), |change| {
            let change = change.into_change()?;
            change.details.create(change.starts_at.as_deref())?;
            change.name.iter().for_each(|name| assert_valid_name(name));
            Ok(())
        }),
        21 => check(read::<TicketCode>(&body), |code| {
            assert_valid_name(&code.into_text()?);
            Ok(())
        }),
        22 => check(read::<RefundCharge>(&body), |refund| {
            assert!(!refund.into_reference()?.as_bytes().is_empty());
            Ok(())
        }),
        23 => check(read::<Invite>(&body), |invite| {
            let (id, _) = invite.into_invitation()?;
            assert_eq!(id.len(), 32);
            Ok(())
        }),
        24 => check(read::<requests::Redeem>(&body), |request| request.checked().map(drop)),
        25 => check(read::<requests::Upload>(&body), |request| request.checked().map(drop)),
        26 => check(read::<requests::TakeBack>(&body), |request| {
            requests::ticket_indexes("places", &request.places).map(drop)
        }),
        27 => check(read::<requests::ReportLease>(&body), |request| {
            requests::ticket_indexes("sold", &request.sold).map(drop)
        }),
        28 => {
            check(read::<requests::TakeLease>(&body), |it| it.until_ms(1).and(it.runs(&SeatMap::default())).map(drop))
        }
        29 => check(read::<requests::Period>(&body), |request| request.bounds().map(drop)),
        30 => check(read::<requests::BookTransfer>(&body), |request| {
            let euro = onsale_prices::Currency::from_code("EUR").expect("a valid currency");
            request.into_service(&euro, None, None).map(drop)
        }),
        31 => check(read::<requests::Postpone>(&body), |request| {
            requests::parse_unix_ms("starts_at", &request.starts_at).map(drop)
        }),
        32 => check(read::<requests::CancelEvent>(&body), |_| Ok(())),
        33 => check(read::<requests::EndLease>(&body), |_| Ok(())),
        34 => check(read::<requests::Through>(&body), |_| Ok(())),
        35 => check(read::<requests::Receipt>(&body), |_| Ok(())),
        36 => check(read::<requests::Collected>(&body), |_| Ok(())),
        37 => check(read::<requests::CatalogueQuery>(&body), |request| request.into_request().map(drop)),
        38 => check(read(&body), |listing| {
            for medium in &requests::listing(SaleId(1), listing, None)?.media {
                assert!(medium.url.to_lowercase().starts_with("http"));
            }
            Ok(())
        }),
        39 => check(read::<requests::CounterHold>(&body), |request| {
            assert!(request.into_request(SaleId(1), key)?.lines.len() <= 100);
            Ok(())
        }),
        40 => check(read::<requests::CounterOrder>(&body), |request| request.into_domain().map(drop)),
        41 => check(read::<requests::OrderQuery>(&body), |request| {
            assert!((1..=1_000).contains(&request.filter().and(request.page())?.0));
            Ok(())
        }),
        42 => check(read::<requests::ReportQuery>(&body), |request| request.compared().map(drop)),
        43 => check(read::<requests::FormatQuery>(&body), |_| Ok(())),
        44 => check(read::<requests::Holder>(&body), |request| request.into_person().map(drop)),
        45 => check(read::<requests::OnePlace>(&body), |request| {
            requests::ticket_indexes("place", request.place.as_slice()).map(drop)
        }),
        46 => check(read::<requests::Rehearsal>(&body), |_| Ok(())),
        47 => check(read::<requests::ChangePrivacy>(&body), |request| {
            assert!(request.apply_to(Default::default())?.is_sound());
            Ok(())
        }),
        48 => check(read::<requests::SubjectQuery>(&body), |request| request.criterion().map(drop)),
        49 => check(read::<requests::ErasureQuery>(&body), |request| request.indexes().map(drop)),
        50 => check(read::<requests::Reinstate>(&body), |request| request.checked().map(drop)),
        51 => check(read::<requests::TakeOver>(&body), |request| request.loss().map(drop)),
        52 => check(read::<requests::MoveEvent>(&body), |_| Ok(())),
        53 => check(read::<requests::SetShedding>(&body), |request| request.checked().map(drop)),
        54 => check(read::<requests::SetBreaker>(&body), |request| request.checked().map(drop)),
        55 => check(read::<requests::SetRelease>(&body), |request| {
            assert!(request.apply_to(None, [0; 16])?.buckets <= 10_000);
            Ok(())
        }),
        56 => check(read::<requests::Recover>(&body), |_| Ok(())),
        57 => check(read::<requests::SetAddresses>(&body), |it| it.check()),
        58 => {
            check(read::<requests::Reapply>(&body), |request| onsale_backup::reapply::read_request(&request).map(drop))
        }
        59 => check(read::<requests::Goodwill>(&body), |_| Ok(())),
        60 => check(read::<requests::DebtQuery>(&body), |_| Ok(())),
        61 => check(read::<requests::DebtPaid>(&body), |_| Ok(())),
        62 => check(read::<requests::RefundPaid>(&body), |_| Ok(())),
        63 => check(read::<requests::GenerateCodes>(&body), |request| {
            let prefix = request.prefix.unwrap_or_default();
            onsale_api::promo_codes::generate(b"", &prefix, request.count.min(10)).map(drop)
        }),
        // Any input serves as the file, and one that is JSON also as the options.
        64 => check(Some(read::<requests::ImportCodes>(&body).unwrap_or_default()), |request| {
            onsale_api::promo_codes::read_file(&body, &request).map(drop)
        }),
        65 => check(read::<requests::RemoveCodes>(&body), |request| {
            requests::code_target(&request.rule, &request.ticket_type).map(drop)
        }),
        66 => check(read::<requests::RevokeKeyQuery>(&body), |_| Ok(())),
        67 => check(read::<requests::SelectMessages>(&body), |_| Ok(())),
        68 => check(read::<requests::EmailPart>(&body), |_| Ok(())),
        69 => check(read::<requests::EmailQuery>(&body), |_| Ok(())),
        70 => check(read::<requests::TestMessage>(&body), |_| Ok(())),
        71 => check(read::<requests::QueueOptions>(&body), |options| options.into_domain([7; 32]).map(drop)),
        72 => check(read::<requests::Reserve>(&body), |request| request.person().map(drop)),
        73 => check(read::<requests::VoucherCode>(&body), |_| Ok(())),
        74 => check(read::<requests::ConfirmClock>(&body), |_| Ok(())),
        75 => check(read(&body), check_shared_limits),
        76 => check(read(&body), check_revision),
        77 => check(read(&body), check_membership),
        78 => check(read::<requests::VoidTickets>(&body), |_| Ok(())),
        79 => check(read::<requests::LockRollout>(&body), |_| Ok(())),
        81 => check(read::<requests::BindAccounts>(&body), |_| Ok(())),
        82 => check(read::<requests::CodeQuery>(&body), |query| query.rows().map(drop)),
        83 => check(read::<onsale_api::donations::DonationTerms>(&body), |terms| terms.into_stored().map(drop)),
        84 => check(read::<onsale_api::goods::GoodsTerms>(&body), |terms| terms.into_stored().map(drop)),
        _ => check_text(&body),
    }
}

fn check_shared_limits(request: onsale_api::shared_codes::ShareCodes) -> Result<(), Problem> {
    let (kind, id) = requests::code_target(&request.rule, &request.ticket_type)?;
    let mut terms = onsale_core::promo_codes::shared::Terms {
        target: onsale_core::promo_codes::Target::new(kind, id),
        series: None,
        uses: None,
        uses_per_code: None,
        budget: None,
        currency: Default::default(),
    };
    request.set_limits(&mut terms, ("EUR".into(), 2))?;
    assert!(terms.budget.is_none_or(|budget| budget >= 0));
    Ok(())
}

fn read<'a, T: Deserialize<'a>>(body: &'a Bytes) -> Option<T> {
    serde_json::from_slice(body).ok()
}

/// Asserts that a failed conversion is a client error with an explanation.
fn check<T>(body: Option<T>, convert: impl FnOnce(T) -> Result<(), Problem>) {
    if let Some(Err(problem)) = body.map(convert) {
        assert!((400..500).contains(&problem.status), "{problem:?}");
        assert!(!problem.detail.is_empty());
    }
}

fn check_revision(request: onsale_api::revision::RevisePlan) -> Result<(), Problem> {
    let mut map = SeatMap::default();
    map.sections.push(Default::default());
    onsale_api::revision::set_capacities(&mut map, &request.capacities)
}

fn check_membership(terms: onsale_api::members::MembershipTerms) -> Result<(), Problem> {
    terms.into_plan(&Default::default(), 0, true).map(drop)
}

fn assert_valid_name(name: &str) {
    assert!(!name.trim().is_empty() && name.chars().count() <= 200);
    assert!(!name.chars().any(char::is_control));
}

/// Fuzzes the IDs, keys and timestamps that appear in paths, headers and queries.
fn check_text(body: &Bytes) {
    let Ok(text) = std::str::from_utf8(body) else {
        return;
    };
    let _ = requests::id("id", text);
    let _ = onsale_auth::key::parse(text);
    if let Some(ms) = timestamp::parse(text) {
        assert_eq!(timestamp::parse(&timestamp::format(ms)), Some(ms), "{text}");
    }
}

pub(crate) const WORDS: &[&str] = &[
    "\"name\":",
    "\"plan\":",
    "\"rules\":",
    "\"channels\":",
    "\"seats\":",
    "\"hold_ttl_s\":",
    "null",
    "true",
    "{",
    "}",
    "[",
    "]",
    ",",
    "-1",
    "4294967296",
    "18446744073709551616",
    "1e400",
    "\\u0000",
    "\\ud83d",
    "9999-12-31T23:59:59Z",
    "0000-01-01",
    "+23:59",
    "-23:59",
    ".999999999",
];

pub fn corpus() -> Vec<Vec<u8>> {
    // Each number is an index into `BODIES`.
    let inputs: [(u8, &str); 38] = [
        (2, r#"{"hold_ttl_s":600,"hold_lifetime_max_s":7200}"#),
        (10, r#"{"lobby_at":"2026-09-01","opens_at":"2026-09-02","pass_ttl_s":60,"max_active":50}"#),
        (23, r#"{"id":"00112233445566778899aabbccddeeff","sealed":"AAAA"}"#),
        (
            0,
            r#"{"name":"Concert","venue":"Hall","organiser":"us","starts_at":"2026-09-01T19:30:00Z","test_mode":true,
                "rules":{"hold_ttl_s":600,"buyer_limit":4,"channels":[{"channel":2,"floor":5,"cap":9}]},
                "plan":{"zones":[]},"dedupe":true}"#,
        ),
        (1, r#"{"name":"Concert","hold_ttl_s":600,"buyer_limit":4,"dedupe":true}"#),
        (
            2,
            r#"{"hold_ttl_s":600,"hold_lifetime_max_s":7200,"buyer_limit":4,"hold_seats_max":8,
                "channels":[{"channel":2,"floor":5,"cap":9,"hold_ttl_s":60},{"channel":1}]}"#,
        ),
        (3, r#"{"seats":[{"section":1,"seat":4},{"section":2,"seat":0,"count":50}]}"#),
        (4, r#"{"partner_id":4,"name":"shop","channel":2}"#),
        (5, r#"{"partner_id":4}"#),
        (6, r#"{"node_id":4,"peer_address":"a:1","partner_address":"a:2","http_address":"a:3"}"#),
        (7, r#"{"to":3}"#),
        (
            8,
            r#"{"event":1,"partner":2,"buyer":"00000000-0000-0000-0000-000000000001","state":"held",
                "from":"2026-09-01","to":"2026-09-02T00:00+02:00","page":"x","page_size":10}"#,
        ),
        (
            10,
            r#"{"lobby_at":"2026-09-01T09:00:00Z","opens_at":"2026-09-01T10:00:00Z","beacon":true,"per_minute":600,
                "max_active":50,"lanes":[{"channel":2,"class":1,"weight":3},{"weight":1}]}"#,
        ),
        (11, r#"{"paused":false,"closed":true,"per_minute":null,"max_active":9,"hold_ms":500,"weights":[3,1]}"#),
        (12, r#"{"lobby_at":"2026-09-01T09:00:00Z","opens_at":"2026-09-01T10:00:00Z"}"#),
        (13, r#"{"beacon":"000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f"}"#),
        (14, r#"{"visitor":"00000000-0000-0000-0000-000000000001","reason":7}"#),
        (
            15,
            r#"{"partner_id":4,"public_key":"000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f",
                "purpose":"enqueue"}"#,
        ),
        (16, r#"{"categories":[{"name":"Stalls","price":5000,"floor":4000,"cap":9000,"step":500}]}"#),
        (17, r#"{"proposal_id":"0192f000-0000-7000-8000-000000000001","approve":true}"#),
        (24, r#"{"gate":"north","number":"7-1","exit":true,"scan_id":9}"#),
        (25, r#"{"clock_ms":5,"scans":[{"ticket":"7-1-0-00000a","scan_id":1,"at_ms":4,"gate":"n"}]}"#),
        (26, r#"{"places":[1],"reason":"ill"}"#),
        (28, r#"{"partner_id":1,"until":"2026-09-01","seats":["A/1-4"],"standing":{"Floor":2}}"#),
        (29, r#"{"from":"2026-09-01","until":"2026-10-01"}"#),
        (30, r#"{"kind":"tax_paid","amount":"-1.234,50 €","reference":"r","rate":"7"}"#),
        (37, r#"{"q":"aida","from":"2026-09-01","currency":"eur","price_most":"12,50","order":"hot"}"#),
        (
            38,
            r#"{"zone":"Europe/Berlin","texts":{"zh-Hant":{"title":"a"}},"media":[{"url":"https://a.example/b","language":"en"}]}"#,
        ),
        (
            39,
            r#"{"lines":[{"seats":[{"section":1,"seat":4,"count":2}]},{"quantity":2,"section":3,"ticket_type":"child"}]}"#,
        ),
        (
            40,
            r#"{"hold_id":"0192f000-0000-7000-8000-000000000001","payment_reference":"cash","name":"a","email":"a@b"}"#,
        ),
        (41, r#"{"q":"7-1","state":"paid","from":"2026-09-01","page":"12.500","page_size":10}"#),
        (42, r#"{"format":"csv","step":"day","compare":"1,2"}"#),
        (18, r#"{"note":"Doors at seven\nNo lift"}"#),
        (19, r#"{"peer_address":"node-3:7300"}"#),
        (20, r#"{"name":"Aida","starts_at":"2026-09-02T19:30:00Z"}"#),
        (9, "2026-09-01T19:30:00.123+02:00"),
        (9, "onsale_00010203_000102030405060708090a0b0c0d0e0f"),
        (9, "0192f000-0000-7000-8000-000000000001"),
    ];
    let encode = |(kind, text): (u8, &str)| [&[kind][..], text.as_bytes()].concat();
    inputs.map(encode).to_vec()
}
