//! Codes against those that others have published, in `../shared/data/tickets`.

use std::path::Path;

use domain::TicketNumber;
use serde_json::Value;
use tickets::rotating::{fill, password};
use tickets::{EventKey, Fault, TicketId, signed, svg};

const EVENT: u64 = 3_682_503_296_758_743;
const NOW_MS: u64 = 1_800_000_000_000;

fn vectors(file: &str) -> Value {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../../shared/data/tickets");
    let bytes = std::fs::read(folder.join(file)).expect("the published vectors");
    serde_json::from_slice(&bytes).expect("JSON")
}

fn hex(text: &Value) -> Vec<u8> {
    let text = text.as_str().expect("hex");
    let bytes = (0..text.len()).step_by(2);
    bytes
        .map(|at| u8::from_str_radix(&text[at..at + 2], 16).expect("hex"))
        .collect()
}

fn key(text: &Value) -> [u8; 32] {
    hex(text).try_into().expect("32 bytes")
}

#[test]
#[ignore = "external-data: needs ../shared/data/tickets"]
fn codes_that_scanners_read_are_read() {
    let file = vectors("pretix_sig1.json");
    let event: Vec<[u8; 32]> = file["event_keys"]
        .as_array()
        .unwrap()
        .iter()
        .map(key)
        .collect();
    for case in file["codes"].as_array().unwrap() {
        let mut keys = event.clone();
        if case["origin"] == "own" {
            keys.push(key(&case["key"]));
        }
        let read = signed::read(case["code"].as_str().unwrap(), &keys);
        if case["key"].is_null() {
            assert_eq!(read, Err(Fault::Forged), "{case}");
            continue;
        }
        let read = read.unwrap_or_else(|fault| panic!("{fault}: {case}"));
        let number = |name: &str| case["fields"][name].as_i64().unwrap_or(0);
        assert_eq!(read.seed, case["fields"]["seed"]);
        assert_eq!(
            (read.item, read.variation),
            (number("item"), number("variation"))
        );
        assert_eq!(read.subevent, number("subevent"));
        assert_eq!(read.valid_until, number("valid_until"));
    }
}

#[test]
#[ignore = "external-data: needs ../shared/data/tickets"]
fn one_time_passwords_are_those_of_the_standard_and_of_wallets() {
    let file = vectors("totp.json");
    let of_sha1 = |case: &&Value| case["hash"] == "sha1";
    let cases = file["rfc6238"].as_array().unwrap().iter().filter(of_sha1);
    for case in cases {
        let counter = case["time"].as_u64().unwrap() / case["period"].as_u64().unwrap();
        let digits = case["digits"].as_u64().unwrap() as u32;
        assert_eq!(
            password(&hex(&case["key_hex"]), counter, digits),
            case["value"]
        );
    }
    let barcode = &file["wallet"]["rotatingBarcode"];
    let details = &barcode["totpDetails"];
    let period_ms: u64 = details["periodMillis"].as_str().unwrap().parse().unwrap();
    let parameter = &details["parameters"][0];
    let digits = parameter["valueLength"].as_u64().unwrap() as u32;
    for shown in file["wallet"]["shown"].as_array().unwrap() {
        let at_ms = shown["unix_ms"].as_u64().unwrap();
        let value = password(&hex(&parameter["key"]), at_ms / period_ms, digits);
        let pattern = barcode["valuePattern"].as_str().unwrap();
        assert_eq!(fill(pattern, &value, at_ms / 1_000), shown["barcode"]);
    }
}

fn ticket(generation: u16) -> TicketId {
    TicketId {
        number: TicketNumber {
            order: 1_041,
            place: 2,
        },
        generation,
        print: 0x9f_3a21,
    }
}

#[test]
fn a_code_says_which_ticket_it_is_and_no_other() {
    let event = EventKey::new(EVENT, [7; 32]);
    let code = event.code(ticket(0), 4);
    assert!(code.len() <= 160, "{}", code.len());
    let said = event.read(&format!(" {code}\n"), NOW_MS).expect("is ours");
    assert_eq!((said.ticket, said.is_rotating), (ticket(0), false));
    assert_eq!(ticket(0).to_string(), "1042-3-0-9f3a21");
    assert_ne!(event.code(ticket(1), 4), code, "given out anew");

    let another = EventKey::new(EVENT + 1, [7; 32]);
    assert_eq!(another.read(&code, NOW_MS), Err(Fault::AnotherEvent));
    let stranger = EventKey::new(EVENT, [8; 32]);
    assert_eq!(stranger.read(&code, NOW_MS), Err(Fault::Forged));
    assert!(svg(&code).is_some_and(|drawn| drawn.contains("<svg")));
}

#[test]
fn a_rotating_code_is_good_for_a_minute() {
    let event = EventKey::new(EVENT, [7; 32]);
    let phone = event.rotating(ticket(0));
    let code = phone.at(NOW_MS / 1_000);
    let said = event.read(&code, NOW_MS + 30_000).expect("is fresh");
    assert_eq!((said.ticket, said.is_rotating), (ticket(0), true));
    assert_eq!(event.read(&code, NOW_MS + 90_000), Err(Fault::Stale));
    assert_eq!(event.read(&code, NOW_MS - 90_000), Err(Fault::Stale));
    // The password of one second does not go with another.
    let later = code.replace(
        &(NOW_MS / 1_000).to_string(),
        &(NOW_MS / 1_000 + 90).to_string(),
    );
    assert_eq!(event.read(&later, NOW_MS + 90_000), Err(Fault::Forged));
    assert_ne!(event.rotating(ticket(1)).key, phone.key);
}

#[test]
fn no_changed_code_is_taken() {
    let event = EventKey::new(EVENT, [7; 32]);
    let codes = [
        event.code(ticket(0), 0),
        event.rotating(ticket(0)).at(NOW_MS / 1_000),
    ];
    for code in codes {
        for at in 0..code.len() {
            for letter in ["A", "7", "-", ".", "=", ""] {
                let mut changed = code.clone();
                changed.replace_range(at..=at, letter);
                let read = event.read(&changed, NOW_MS);
                // Another second of the same quarter of a minute is the same password.
                let is_same = read.is_ok_and(|said| said.ticket == ticket(0) && said.is_rotating);
                assert!(read.is_err() || is_same || changed == code, "{changed}");
            }
        }
    }
    for text in ["", "hello", "1042-3", "...", &"=".repeat(5_000)] {
        assert_eq!(event.read(text, NOW_MS), Err(Fault::Unreadable), "{text}");
    }
}
