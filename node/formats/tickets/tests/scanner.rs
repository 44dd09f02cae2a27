//! Tests the offline scanner. Ticket IDs are written as `ORDER-TICKET-GENERATION`.
//!
//! A `Kit` is the scanner's offline bundle, and `Listed` is a ticket in it. A `Passage` is one scan, which `decide`
//! decides and `record_scan` records. A *medium* is a wristband or card.

use onsale_core::ids::SaleId;
use onsale_tickets::bundle::{Kit, Listed, OfflineBundle, Passage, Passed};
use onsale_tickets::{Claim, EventKey, Scanner, TicketId};

const NOW_MS: u64 = 1_800_000_000_000;

fn key() -> EventKey {
    EventKey::new(SaleId(7), [3; 32])
}

fn id(text: &str) -> TicketId {
    format!("{text}-00abcd").parse().unwrap()
}

/// Returns a scanner whose bundle covers two orders. Ticket 1-2 was reissued, 1-4 is blocked, and order 2 was returned.
fn scanner() -> Scanner {
    scanner_for(false)
}

fn scanner_for(real_names: bool) -> Scanner {
    let ticket = |text, holder: &str, medium: &str| Listed {
        id: id(text).to_string(),
        section: Some(0),
        holder: holder.into(),
        medium: medium.into(),
        ..Listed::default()
    };
    let blocked = Listed { is_blocked: true, ..ticket("1-4-0", "Twin", "") };
    let tickets =
        vec![ticket("1-1-0", "Zoë Čech", ""), ticket("1-2-1", "", "04:A2:1F"), ticket("1-3-0", "Twin", ""), blocked];
    let json = serde_json::to_vec(&Kit { orders: 2, real_names, tickets, ..key().code_keys().to_bundle() }).unwrap();
    Scanner::new(serde_json::from_slice(&json).unwrap()).unwrap()
}

/// Scans a ticket. Returns the reason for a refusal, or an empty string if the ticket is admitted.
fn scan(scanner: &mut Scanner, claim: &Claim, at_ms: u64) -> String {
    let passage = Passage { scan_id: at_ms, at_ms, gate: "north".into(), exit: false };
    let verdict = scanner.decide(claim, &passage);
    if verdict.passes {
        scanner.record_scan(&Passed { ticket: verdict.ticket, passage });
    }
    verdict.reason
}

#[test]
fn scanner_handles_tickets_issued_before_and_after_its_bundle() {
    let mut scanner = scanner();
    // Scans in order, each with its reason for refusal. `1-1-1`, `1-2-2` and order 3 are newer than the bundle.
    let cases = [
        ("1-1-0", ""),
        ("1-1-0", "already_redeemed"),
        ("1-1-1", "already_redeemed"),
        ("1-2-0", "revoked"),
        ("1-2-2", ""),
        ("1-2-1", "revoked"),
        ("1-4-0", "blocked"),
        ("2-1-0", "canceled"),
        ("3-1-0", ""),
        ("3-1-0", "already_redeemed"),
    ];
    for (at_ms, (ticket, reason)) in (NOW_MS + 3_600_000..).zip(cases) {
        let claim = scanner.read(&key().code(id(ticket), 0), at_ms).unwrap();
        assert_eq!(scan(&mut scanner, &claim, at_ms), reason, "{ticket}");
    }
    let forged = EventKey::new(SaleId(7), [4; 32]).code(id("3-2-0"), 0);
    assert!(scanner.read(&forged, NOW_MS).is_err());
}

#[test]
fn unlisted_ticket_needs_inspection_if_rules_depend_on_its_section() {
    let rule = onsale_core::check_in::EntryRule { sections: vec![0], ..Default::default() };
    let tickets = vec![Listed { id: id("1-1-0").to_string(), section: Some(0), ..Listed::default() }];
    let ways = vec![onsale_tickets::bundle::Way(rule)];
    let contents = Kit { orders: 1, tickets, ways, ..key().code_keys().to_bundle() };
    let mut by_section = Scanner::new(OfflineBundle { contents, ..OfflineBundle::default() }).unwrap();
    let claim = by_section.read(&key().code(id("3-1-0"), 0), NOW_MS).unwrap();
    assert_eq!(scan(&mut by_section, &claim, NOW_MS), "");
    let [listed, unlisted] = ["1-1-0", "3-1-0"].map(|text| id(text).to_string());
    assert!(by_section.needs_inspection(&unlisted) && !by_section.needs_inspection(&listed));
    assert!(!scanner().needs_inspection(&unlisted));
}

#[test]
fn rotating_code_tolerates_clock_skew_but_still_expires() {
    let code = key().rotating(id("1-1-0")).at(NOW_MS / 1_000);
    let is_valid = |skew_ms: i64| {
        let scanned_at_ms = NOW_MS.saturating_add_signed(skew_ms);
        scanner().read(&code, scanned_at_ms).is_ok()
    };
    assert!(is_valid(-120_000) && is_valid(134_000) && !is_valid(181_000));
}

#[test]
fn names_media_and_numbers_are_found_as_people_type_them() {
    let mut scanner = scanner();
    let number = |text| Claim::Number(TicketId::read_short(text).unwrap());
    let claims = [
        (Claim::Name(" ZOË  čech".into()), ""),
        (Claim::Name("CECH<<ZOE".into()), "already_redeemed"),
        (Claim::Name("Zoe Chec".into()), "invalid"),
        (number("1/1"), "already_redeemed"),
        (Claim::Medium("04a21f".into()), ""),
        (Claim::Medium(String::new()), "medium_invalid"),
        (Claim::Name("twin".into()), "ambiguous"),
        (number("3 - 1"), "invalid"),
    ];
    for (at_ms, (claim, reason)) in (NOW_MS..).zip(claims) {
        assert_eq!(scan(&mut scanner, &claim, at_ms), reason, "{claim:?}");
    }
}

#[test]
fn real_name_event_asks_for_an_id_check_and_refuses_nameless_tickets() {
    let scanner = scanner_for(true);
    let check = |place| {
        let claim = Claim::Number(onsale_core::ticket::TicketNumber { order: 0, place });
        scanner.decide(&claim, &Passage::default())
    };
    assert!(check(0).passes && check(0).advice.contains("document"));
    assert!(!check(1).passes);
    assert_eq!(check(1).reason, "document_unknown");
}

#[test]
fn rotating_only_ticket_refuses_its_static_code() {
    let ticket = id("1-1-0");
    let tickets = vec![Listed { id: ticket.to_string(), is_rotating_only: true, ..Listed::default() }];
    let bundle = Kit { orders: 1, tickets, ..key().code_keys().to_bundle() };
    let mut scanner = Scanner::new(OfflineBundle { contents: bundle, ..OfflineBundle::default() }).unwrap();
    let static_code = key().code(ticket, 0);
    let rotating_code = key().rotating(ticket).at(NOW_MS / 1_000);
    let reasons = [static_code, rotating_code].map(|code| {
        let claim = scanner.read(&code, NOW_MS).unwrap();
        scan(&mut scanner, &claim, NOW_MS)
    });
    assert_eq!(reasons, ["invalid", ""]);
}

#[test]
fn number_that_follows_from_a_revoked_barcode_does_not_admit() {
    use onsale_domain::orders::ticket_numbers::NumberEnding::{Keyed, Public};

    let ticket = id("1-1-2");
    let number_endings = vec!["CDF".into(), "BBC".into()];
    let tickets = vec![Listed { id: ticket.to_string(), section: Some(0), number_endings, ..Listed::default() }];
    let contents = Kit { orders: 1, tickets, ..key().code_keys().to_bundle() };
    let number_generations = [("1-1".to_owned(), 2)].into();
    let scanner = Scanner::new(OfflineBundle { contents, number_generations, ..OfflineBundle::default() }).unwrap();
    let found = scanner.decide(&Claim::Number(ticket.number), &Passage::default());
    let endings = [Keyed { value: 443 }, Keyed { value: 1 }, Public { generation: 2 }, Keyed { value: 2 }];
    let reasons = endings.map(|ending| {
        let typed = TicketId::current_number(SaleId(7), ticket.number, onsale_core::ids::OrderId(0xabcd), ending);
        scanner.number_refusal(&typed, &found).map(|it| it.reason).unwrap_or_default()
    });
    assert_eq!(reasons, ["", "revoked", "revoked", "invalid"]);
}
