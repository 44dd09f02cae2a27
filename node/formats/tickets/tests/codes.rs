//! Tests static and rotating codes, partly against the published test vectors in `../shared/data/tickets`.

use std::path::Path;

use onsale_core::ids::SaleId;
use onsale_core::ticket::TicketNumber;
use onsale_tickets::rotating::{fill, password};
use onsale_tickets::{CodeError, EventKey, TicketId, signed, svg};
use serde_json::Value;

const EVENT: u64 = 3_682_503_296_758_743;
const NOW_MS: u64 = 1_800_000_000_000;

fn vectors(file: &str) -> Value {
    let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../../shared/data/tickets");
    let bytes = std::fs::read(dir.join(file)).expect("the published vectors");
    serde_json::from_slice(&bytes).expect("JSON")
}

fn hex(text: &Value) -> Vec<u8> {
    hex::decode(text.as_str().unwrap()).unwrap()
}

fn key(text: &Value) -> [u8; 32] {
    hex(text).try_into().expect("32 bytes")
}

#[test]
#[ignore = "external-data: needs ../shared/data/tickets"]
fn static_codes_match_the_pretix_vectors() {
    let file = vectors("pretix_sig1.json");
    let event_keys = Vec::from_iter(file["event_keys"].as_array().unwrap().iter().map(key));
    for case in file["codes"].as_array().unwrap() {
        let mut keys = event_keys.clone();
        if case["origin"] == "own" {
            keys.push(key(&case["key"]));
        }
        let result = signed::read(case["code"].as_str().unwrap(), &keys);
        if case["key"].is_null() {
            assert_eq!(result, Err(CodeError::Forged), "{case}");
            continue;
        }
        let payload = result.unwrap_or_else(|error| panic!("{error}: {case}"));
        let number = |name: &str| case["fields"][name].as_i64().unwrap_or(0);
        assert_eq!(payload.seed, case["fields"]["seed"]);
        assert_eq!(payload.item, number("item"));
        assert_eq!(payload.variation, number("variation"));
        assert_eq!(payload.subevent, number("subevent"));
        assert_eq!(payload.valid_until, number("valid_until"));
    }
}

#[test]
#[ignore = "external-data: needs ../shared/data/tickets"]
fn passwords_match_the_rfc_and_wallet_vectors() {
    let file = vectors("totp.json");
    let is_sha1 = |case: &&Value| case["hash"] == "sha1";
    let cases = file["rfc6238"].as_array().unwrap().iter().filter(is_sha1);
    for case in cases {
        let counter = case["time"].as_u64().unwrap() / case["period"].as_u64().unwrap();
        let digits = case["digits"].as_u64().unwrap() as u32;
        let value = password(&hex(&case["key_hex"]), counter, digits);
        assert_eq!(value, case["value"]);
    }
    let barcode = &file["wallet"]["rotatingBarcode"];
    let details = &barcode["totpDetails"];
    let period_ms: u64 = details["periodMillis"].as_str().unwrap().parse().unwrap();
    let parameter = &details["parameters"][0];
    let digits = parameter["valueLength"].as_u64().unwrap() as u32;
    for case in file["wallet"]["shown"].as_array().unwrap() {
        let at_ms = case["unix_ms"].as_u64().unwrap();
        let value = password(&hex(&parameter["key"]), at_ms / period_ms, digits);
        let pattern = barcode["valuePattern"].as_str().unwrap();
        assert_eq!(fill(pattern, &value, at_ms / 1_000), case["barcode"]);
    }
}

fn ticket(generation: u16) -> TicketId {
    TicketId { number: TicketNumber { order: 1_041, place: 2 }, generation, fingerprint: 0x9f_3a21 }
}

#[test]
fn static_code_is_bound_to_its_ticket_event_and_key() {
    let event = EventKey::new(SaleId(EVENT), [7; 32]);
    let code = event.code(ticket(0), 4);
    assert!(code.len() <= 160, "{}", code.len());
    let decoded = event.verify(&format!(" {code}\n"), NOW_MS).unwrap();
    assert_eq!((decoded.ticket, decoded.is_rotating), (ticket(0), false));
    assert_eq!(ticket(0).to_string(), "1042-3-0-9f3a21");
    assert_ne!(event.code(ticket(1), 4), code, "a reissue changes the code");

    let other_event = EventKey::new(SaleId(EVENT + 1), [7; 32]);
    assert_eq!(other_event.verify(&code, NOW_MS), Err(CodeError::AnotherEvent));
    let other_key = EventKey::new(SaleId(EVENT), [8; 32]);
    assert_eq!(other_key.verify(&code, NOW_MS), Err(CodeError::Forged));
    assert!(svg(&code).is_some_and(|image| image.contains("<svg")));
}

#[test]
fn rotating_code_expires_after_a_minute() {
    let event = EventKey::new(SaleId(EVENT), [7; 32]);
    let phone = event.rotating(ticket(0));
    let code = phone.at(NOW_MS / 1_000);
    let decoded = event.verify(&code, NOW_MS + 30_000).unwrap();
    assert_eq!((decoded.ticket, decoded.is_rotating), (ticket(0), true));
    assert_eq!(event.verify(&code, NOW_MS + 90_000), Err(CodeError::Stale));
    assert_eq!(event.verify(&code, NOW_MS - 90_000), Err(CodeError::Stale));
    // An old password cannot be reused with a newer timestamp.
    let now_s = NOW_MS / 1_000;
    let later = code.replace(&now_s.to_string(), &(now_s + 90).to_string());
    assert_eq!(event.verify(&later, NOW_MS + 90_000), Err(CodeError::Forged));
    assert_ne!(event.rotating(ticket(1)).key, phone.key);
}

#[test]
fn altered_codes_are_rejected() {
    let event = EventKey::new(SaleId(EVENT), [7; 32]);
    let codes = [event.code(ticket(0), 0), event.rotating(ticket(0)).at(NOW_MS / 1_000)];
    for code in codes {
        for at in 0..code.len() {
            for letter in ["A", "7", "-", ".", "=", ""] {
                let mut changed = code.clone();
                changed.replace_range(at..=at, letter);
                let result = event.verify(&changed, NOW_MS);
                // A timestamp within the same 15-second period has the same password.
                let is_same = result.is_ok_and(|it| it.ticket == ticket(0) && it.is_rotating);
                assert!(result.is_err() || is_same || changed == code, "{changed}");
            }
        }
    }
    for text in ["", "hello", "1042-3", "...", &"=".repeat(5_000)] {
        assert_eq!(event.verify(text, NOW_MS), Err(CodeError::Unreadable), "{text}");
    }
}
