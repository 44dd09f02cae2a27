//! Apple and Google Wallet passes: their codes work at the gate, and `openssl` verifies their signatures.

mod signing;
mod updates;

use std::time::UNIX_EPOCH;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use onsale_engine::wallets::{SignError, WalletConfig, Wallets};
use onsale_mocks::http;
use onsale_tickets::rotating;
use serde_json::json;
use tonic_types::StatusExt as _;

use super::*;
use crate::admin::client::ApiCall;

/// Runs a shell script in `dir`. Returns its standard output, or `None` if it fails.
fn shell(dir: &Path, script: &str) -> Option<String> {
    let output = Command::new("sh").args(["-ec", script]).current_dir(dir).output().ok()?;
    eprint!("{}", String::from_utf8_lossy(&output.stderr));
    let stdout = String::from_utf8_lossy(&output.stdout).into_owned();
    output.status.success().then_some(stdout)
}

/// Creates a Google service account, a CA and an Apple pass certificate. `openssl` is the external signer.
fn wallet_config(dir: &Path) -> WalletConfig {
    let script = "openssl genpkey -algorithm RSA -out pass.key
        openssl pkey -in pass.key -pubout -out public.pem
        openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout wwdr.key -subj /CN=Authority -out wwdr.pem
        openssl req -new -key pass.key -subj /CN=Pass | openssl x509 -req -CA wwdr.pem -CAkey wwdr.key -set_serial 2 -out pass.pem";
    shell(dir, script).unwrap();
    let key = std::fs::read_to_string(dir.join("pass.key")).unwrap();
    let google = http::serve(|_, stream| http::respond(stream, 200, r#"{"access_token": "granted"}"#));
    let url = format!("http://{google}");
    let account = json!({ "client_email": "passes@shop.example", "private_key": key, "token_uri": url });
    std::fs::write(dir.join("account.json"), account.to_string()).unwrap();
    let signer = "openssl cms -sign -binary -outform DER -signer pass.pem -inkey pass.key -certfile wwdr.pem";
    let absolute = |word: &str| {
        if word.contains('.') { dir.join(word).display().to_string() } else { word.into() }
    };
    WalletConfig {
        google_issuer_id: "3388".into(),
        google_key_file: dir.join("account.json"),
        google_api_url: url,
        google_origins: vec!["https://shop.example".into()],
        apple_pass_type_id: "pass.example.shop".into(),
        apple_team_id: "EXAMPLE123".into(),
        apple_signer: signer.split(' ').map(absolute).collect(),
        ..WalletConfig::default()
    }
}

#[test]
#[ignore = "external-tools: needs openssl and unzip"]
fn passes_are_signed_and_open_the_gate() {
    let dir = tempfile::tempdir().unwrap();
    let dir = dir.path();
    shell(dir, "openssl version; unzip -v").expect("openssl and unzip are installed");
    let mut base = Config { wallet: wallet_config(dir), ..Config::default() };
    // With one replica, most calls reach a node that must fetch the ticket from another.
    base.cluster.replicas = 1;
    let sale = TestSale::open(base, "transfer = 'free'");
    let details = r#"{"starts_at": "2099-07-01T17:30:00Z", "address": "Main Street 1"}"#;
    let listing = r#"{"city": "Berlin", "zone": "Europe/Berlin"}"#;
    for (method, tail, body) in [("PATCH", "", details), ("PUT", "/listing", listing)] {
        let path = format!("/v1/events/{}{tail}", sale.event);
        until(method, || {
            let request = ApiCall::new(&sale.local, method, &path).body(body);
            let response = request.send_to(&sale.local.nodes()[0].http_address);
            (response.status == 200).then_some(())
        });
    }
    let prices = PRICES.replace("\"adult\"", "\"adult\", name = \"Full price\"");
    sale.local.api().set_prices(sale.event, &prices).unwrap();
    let order_id = sale.block_on(sale.shop.buy(3)).order_id;
    let google =
        pb::GetGooglePassRequest { event_id: sale.event, order_id: order_id.clone(), place: 1, ..Default::default() };
    let apple = pb::GetApplePassRequest { event_id: sale.event, order_id, place: 2, ..Default::default() };
    google_pass_has_a_rotating_code(&sale, dir, &google);
    apple_pass_is_a_signed_archive(&sale, dir, &apple);
    refusals_state_their_reason(&sale, dir, &apple);
}

fn google_pass_has_a_rotating_code(sale: &TestSale, dir: &Path, request: &pb::GetGooglePassRequest) {
    let get = |request: &pb::GetGooglePassRequest| rpc!(sale, Tickets.get_google_pass, request.clone()).unwrap();
    let pass =
        until("the node knows the listing", || Some(get(request)).filter(|pass| pass.class_json.contains("Berlin")));
    let [class, object] = [&pass.class_json, &pass.object_json].map(|text| text.parse::<Value>().unwrap());
    assert_eq!(class["dateTime"]["start"], "2099-07-01T19:30:00+02:00");
    assert!(pass.class_json.contains("Main Street 1, Berlin"));
    assert_eq!(object["ticketType"]["defaultValue"]["value"], "Full price");
    assert!(object["ticketNumber"].as_str().unwrap().starts_with("1-1-"));
    assert_eq!(pass.save_url, format!("https://pay.google.com/gp/v/save/{}", pass.jwt));
    let (signed, signature) = pass.jwt.rsplit_once('.').unwrap();
    std::fs::write(dir.join("signed"), signed).unwrap();
    let signature = URL_SAFE_NO_PAD.decode(signature).unwrap();
    std::fs::write(dir.join("rs256"), signature).unwrap();
    let verify = "openssl dgst -sha256 -verify public.pem -signature rs256 signed";
    shell(dir, verify).unwrap();
    let (_header, payload) = signed.split_once('.').unwrap();
    let claims = URL_SAFE_NO_PAD.decode(payload).unwrap();
    let mut claims: Value = serde_json::from_slice(&claims).unwrap();
    assert!(claims["iat"].take().is_u64());
    let expected = json!({
        "iss": "passes@shop.example", "aud": "google", "typ": "savetowallet", "iat": null, "origins": ["https://shop.example"],
        "payload": { "eventTicketObjects": [{ "id": object["id"], "classId": class["id"] }] },
    });
    assert_eq!(claims, expected);

    // Reissuing revokes the old pass. A pass for another issuer ID is returned unsigned.
    let reissue = pb::ReissueTicketRequest {
        event_id: sale.event,
        idempotency_key: sale.shop.next_key(),
        order_id: request.order_id.clone(),
        place: 1,
        ..Default::default()
    };
    rpc!(sale, Tickets.reissue_ticket, reissue).unwrap();
    let unsigned = get(&pb::GetGooglePassRequest { issuer_id: "77".into(), ..request.clone() });
    assert_eq!((&*unsigned.jwt, &*unsigned.save_url), ("", ""));
    let newer: Value = unsigned.object_json.parse().unwrap();
    assert!(newer["id"].as_str().unwrap().starts_with("77."));
    // Only the new pass's current code is admitted, which the empty reason shows.
    let reasons = [(&object, 0), (&newer, 600), (&newer, 0)]
        .map(|(object, age_s)| sale.redeem("code", &rotating_code(object, age_s)));
    assert_eq!(reasons, ["revoked", "invalid", ""]);
}

/// Returns the rotating code that a phone would have shown for this pass `age_s` seconds ago.
fn rotating_code(object: &Value, age_s: u64) -> String {
    let barcode = &object["rotatingBarcode"];
    let details = &barcode["totpDetails"];
    let key = details["parameters"][0]["key"].as_str().unwrap();
    let digits = details["parameters"][0]["valueLength"].as_u64().unwrap();
    let hex_byte = |at: usize| u8::from_str_radix(&key[at..at + 2], 16).unwrap();
    let key = Vec::from_iter((0..key.len()).step_by(2).map(hex_byte));
    let period_ms: u64 = details["periodMillis"].as_str().unwrap().parse().unwrap();
    let at_s = UNIX_EPOCH.elapsed().unwrap().as_secs() - age_s;
    let password = rotating::password(&key, at_s * 1000 / period_ms, digits as u32);
    rotating::fill(barcode["valuePattern"].as_str().unwrap(), &password, at_s)
}

fn apple_pass_is_a_signed_archive(sale: &TestSale, dir: &Path, request: &pb::GetApplePassRequest) {
    let get = |request: &pb::GetApplePassRequest| rpc!(sale, Tickets.get_apple_pass, request.clone()).unwrap();
    let pass = get(request);
    assert!(pass.is_signed);
    std::fs::write(dir.join("ticket.pkpass"), &pass.pkpass).unwrap();
    let verify = "unzip -q ticket.pkpass -d pass
        openssl cms -verify -binary -inform DER -in pass/signature -content pass/manifest.json -CAfile wwdr.pem -purpose any >/dev/null
        openssl cms -cmsout -print -inform DER -in pass/signature";
    let signature = shell(dir, verify).unwrap();
    assert!(signature.contains("signingTime") && signature.contains("eContent: <ABSENT>"));
    let hash_files = "rm signature manifest.json; openssl dgst -sha1 -r *";
    let hashes = shell(&dir.join("pass"), hash_files).unwrap();
    // Each line has 40 hex digits, " *" and a file name.
    let hashes: Value = hashes.lines().map(|line| (&line[42..], &line[..40])).collect();
    let manifest: Value = serde_json::from_slice(&pass.manifest).unwrap();
    assert_eq!(manifest, hashes);
    let contents = std::fs::read_to_string(dir.join("pass/pass.json")).unwrap();
    let contents: Value = contents.parse().unwrap();
    assert_eq!(contents["passTypeIdentifier"], "pass.example.shop");
    let code = contents["barcodes"][0]["message"].as_str().unwrap();
    assert_eq!(sale.redeem("code", code), "");

    let unsigned = get(&pb::GetApplePassRequest { pass_type_id: "pass.example.own".into(), ..request.clone() });
    std::fs::write(dir.join("own.pkpass"), &unsigned.pkpass).unwrap();
    let listing = shell(dir, "unzip -l own.pkpass").unwrap();
    assert!(!unsigned.is_signed && !listing.contains("signature"));
}

fn refusals_state_their_reason(sale: &TestSale, dir: &Path, request: &pb::GetApplePassRequest) {
    let offer = pb::OfferTicketRequest {
        event_id: sale.event,
        idempotency_key: sale.shop.next_key(),
        order_id: request.order_id.clone(),
        place: 3,
        price: Some(5000),
        ..Default::default()
    };
    rpc!(sale, AfterSale.offer_ticket, offer).unwrap();
    // Without its key, the signer fails.
    std::fs::remove_file(dir.join("pass.key")).unwrap();
    let other_key = sale.local.api().create_partner("Other").unwrap().key;
    // Requests a pass with this API key, or else with the seller's, and returns the reason for the refusal.
    let refusal = |key: Option<&str>, request: pb::GetApplePassRequest| {
        let shop = key.map(|key| {
            sale.runtime
                .block_on(async { TicketClient::new(&sale.local.partner_addresses(), key, sale.event, 2).unwrap() })
        });
        let call = shop.as_ref().unwrap_or(&sale.shop).call(request, |node, request| async {
            let status =
                pb::tickets_service_client::TicketsServiceClient::new(node).get_apple_pass(request).await.unwrap_err();
            Ok(tonic::Response::new(status.get_details_error_info().unwrap().reason))
        });
        sale.block_on(call)
    };
    // `place` is a ticket's position in the order, from 1.
    for (key, place, team_id, reason) in [
        (None, 0, "", "UNKNOWN_TICKET"),
        (None, 3, "", "TICKET_ON_OFFER"),
        (None, 2, "../x", "BAD_REQUEST"),
        (None, 2, "", "SIGNER_FAILED"),
        (Some(&*other_key), 2, "", "ORDER_OF_ANOTHER_PARTNER"),
    ] {
        let request = pb::GetApplePassRequest { place, team_id: team_id.into(), ..request.clone() };
        until(reason, || (refusal(key, request.clone()) == reason).then_some(()));
    }
}

#[tokio::test]
async fn broken_signer_yields_no_signature() {
    for command in ["no-such-signer", "false", "true", "cat", "yes", "sleep 600"] {
        let config = WalletConfig {
            apple_signer: command.split(' ').map(String::from).collect(),
            apple_signer_timeout_ms: 200,
            ..WalletConfig::default()
        };
        let signer = Wallets::open(&config).unwrap().signer.unwrap();
        assert_eq!(signer.sign(b"{}").await, Err(SignError::Failed), "{command}");
    }
}

#[test]
fn pass_includes_only_images_and_errors_name_their_setting() {
    let dir = tempfile::tempdir().unwrap();
    let write = |name: &str, bytes: &[u8]| std::fs::write(dir.path().join(name), bytes).unwrap();
    let error = |config: &WalletConfig| format!("{:#}", Wallets::open(config).unwrap_err());
    let mut config = WalletConfig { apple_images: dir.path().into(), ..WalletConfig::default() };
    assert!(error(&config).ends_with("has no icon.png"));
    write("icon.png", b"GIF89a");
    assert!(error(&config).starts_with("wallet.apple_images"));
    write("icon.png", b"\x89PNG\r\n\x1a\n");
    write("key.json", br#"{"client_email": "a", "private_key": "hush"}"#);
    let images = Wallets::open(&config).unwrap().images;
    let pass = onsale_tickets::wallet::apple::Pass::new(
        &Default::default(),
        &Default::default(),
        "pass.a",
        "EXAMPLE123",
        &images,
        None,
    );
    let manifest: serde_json::Map<String, Value> = serde_json::from_slice(pass.manifest()).unwrap();
    assert_eq!(Vec::from_iter(manifest.keys()), ["icon.png", "pass.json"]);
    config.google_key_file = dir.path().join("key.json");
    assert!(error(&config).starts_with("wallet.google_key_file") && !error(&config).contains("hush"));
    assert_eq!(config.check().unwrap_err().0, "google_issuer_id");
}
