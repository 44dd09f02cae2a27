//! Passes for wallets from real nodes: their codes at the gate, and their signatures before `openssl` and `unzip`.

mod signing;

use std::time::{SystemTime, UNIX_EPOCH};

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use onsale_engine::wallets::{Unsigned, WalletConfig, Wallets};
use serde_json::json;
use tickets::rotating;
use tonic_types::StatusExt as _;

use super::*;
use crate::admin::ask::Asked;

/// Runs a script in a folder and returns its output; `None` if it fails.
fn shell(folder: &Path, script: &str) -> Option<String> {
    let done = Command::new("sh")
        .args(["-ec", script])
        .current_dir(folder)
        .output()
        .ok()?;
    eprint!("{}", String::from_utf8_lossy(&done.stderr));
    done.status
        .success()
        .then(|| String::from_utf8_lossy(&done.stdout).into_owned())
}

/// Makes a service account, and a pass certificate below an authority. OpenSSL is the signer.
fn accounts(folder: &Path) -> WalletConfig {
    let script = "openssl genpkey -algorithm RSA -out pass.key
        openssl pkey -in pass.key -pubout -out public.pem
        openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout wwdr.key -subj /CN=Authority -out wwdr.pem
        openssl req -new -key pass.key -subj /CN=Pass | openssl x509 -req -CA wwdr.pem -CAkey wwdr.key -set_serial 2 -out pass.pem";
    shell(folder, script).unwrap();
    let key = std::fs::read_to_string(folder.join("pass.key")).unwrap();
    let account = json!({ "type": "service_account", "client_email": "passes@shop.example", "private_key": key });
    std::fs::write(folder.join("account.json"), account.to_string()).unwrap();
    let signer = "openssl cms -sign -binary -outform DER -signer pass.pem -inkey pass.key -certfile wwdr.pem";
    let placed = |word: &str| {
        if word.contains('.') {
            folder.join(word).display().to_string()
        } else {
            word.into()
        }
    };
    WalletConfig {
        google_issuer_id: "3388".into(),
        google_key_file: folder.join("account.json"),
        google_origins: vec!["https://shop.example".into()],
        apple_pass_type_id: "pass.example.shop".into(),
        apple_team_id: "EXAMPLE123".into(),
        apple_signer: signer.split(' ').map(placed).collect(),
        ..WalletConfig::default()
    }
}

#[test]
#[ignore = "external-tools: needs openssl and unzip"]
fn passes_are_signed_and_open_the_gate() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    shell(folder, "openssl version; unzip -v").expect("openssl and unzip are installed");
    let mut base = Config {
        wallet: accounts(folder),
        ..Config::default()
    };
    // Most calls then meet a node that has to ask another for the ticket.
    base.cluster.replicas = 1;
    let night = Night::open(base, "handover = 'free'");
    for (method, tail, body) in [
        (
            "PATCH",
            "",
            r#"{"starts_at": "2099-07-01T17:30:00Z", "address": "Main Street 1"}"#,
        ),
        (
            "PUT",
            "/listing",
            r#"{"city": "Berlin", "zone": "Europe/Berlin"}"#,
        ),
    ] {
        let path = format!("/v1/events/{}{tail}", night.event);
        until(method, || {
            (Asked::by(&night.local, method, &path)
                .body(body)
                .send_to(&night.local.nodes()[0].http_address)
                .status
                == 200)
                .then_some(())
        });
    }
    let named = PRICES.replace("\"adult\"", "\"adult\", name = \"Full price\"");
    night.local.api().set_prices(night.event, &named).unwrap();
    let order_id = night.wait(night.shop.buy(3)).order_id;
    let google = pb::GetGooglePassRequest {
        event_id: night.event,
        order_id: order_id.clone(),
        place: 1,
        issuer_id: String::new(),
    };
    let apple = pb::GetApplePassRequest {
        event_id: night.event,
        order_id,
        place: 2,
        ..Default::default()
    };
    google_saves_a_rotating_code(&night, folder, &google);
    apple_gets_a_signed_archive(&night, folder, &apple);
    a_pass_is_refused_by_name(&night, folder, &apple);
}

fn google_saves_a_rotating_code(night: &Night, folder: &Path, asked: &pb::GetGooglePassRequest) {
    let get = |asked: &pb::GetGooglePassRequest| {
        rpc!(night, Tickets.get_google_pass, asked.clone()).unwrap()
    };
    let pass = until("the node knows the listing", || {
        Some(get(asked)).filter(|pass| pass.class_json.contains("Berlin"))
    });
    let [class, object] =
        [&pass.class_json, &pass.object_json].map(|text| text.parse::<Value>().unwrap());
    assert_eq!(class["dateTime"]["start"], "2099-07-01T19:30:00+02:00");
    assert!(pass.class_json.contains("Main Street 1, Berlin"));
    assert_eq!(object["ticketType"]["defaultValue"]["value"], "Full price");
    assert!(object["ticketNumber"].as_str().unwrap().starts_with("1-1-"));
    assert_eq!(
        pass.save_url,
        format!("https://pay.google.com/gp/v/save/{}", pass.jwt)
    );
    let (signed, signature) = pass.jwt.rsplit_once('.').unwrap();
    std::fs::write(folder.join("signed"), signed).unwrap();
    std::fs::write(
        folder.join("rs256"),
        URL_SAFE_NO_PAD.decode(signature).unwrap(),
    )
    .unwrap();
    shell(
        folder,
        "openssl dgst -sha256 -verify public.pem -signature rs256 signed",
    )
    .unwrap();
    let claims = URL_SAFE_NO_PAD
        .decode(signed.split_once('.').unwrap().1)
        .unwrap();
    let mut claims: Value = serde_json::from_slice(&claims).unwrap();
    assert!(claims["iat"].take().is_u64());
    let expected = json!({
        "iss": "passes@shop.example", "aud": "google", "typ": "savetowallet", "iat": null, "origins": ["https://shop.example"],
        "payload": { "eventTicketClasses": [class], "eventTicketObjects": [object] },
    });
    assert_eq!(claims, expected);

    let reissue = pb::ReissueTicketRequest {
        event_id: night.event,
        idempotency_key: night.shop.key(),
        order_id: asked.order_id.clone(),
        place: 1,
    };
    rpc!(night, Tickets.reissue_ticket, reissue).unwrap();
    let own = get(&pb::GetGooglePassRequest {
        issuer_id: "77".into(),
        ..asked.clone()
    });
    assert_eq!((&*own.jwt, &*own.save_url), ("", ""));
    let newer: Value = own.object_json.parse().unwrap();
    assert!(newer["id"].as_str().unwrap().starts_with("77."));
    let reasons = [(&object, 0), (&newer, 600), (&newer, 0)]
        .map(|(object, age_s)| night.redeem("code", &shown(object, age_s)));
    assert_eq!(reasons, ["revoked", "invalid", ""]);
}

/// Returns the code that a phone makes of an object, as it was some seconds ago.
fn shown(object: &Value, age_s: u64) -> String {
    let (barcode, details) = (
        &object["rotatingBarcode"],
        &object["rotatingBarcode"]["totpDetails"],
    );
    let (key, digits) = (
        details["parameters"][0]["key"].as_str().unwrap(),
        details["parameters"][0]["valueLength"].as_u64().unwrap(),
    );
    let key = Vec::from_iter(
        (0..key.len())
            .step_by(2)
            .map(|at| u8::from_str_radix(&key[at..at + 2], 16).unwrap()),
    );
    let period_ms: u64 = details["periodMillis"].as_str().unwrap().parse().unwrap();
    let at_s = SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .unwrap()
        .as_secs()
        - age_s;
    let password = rotating::password(&key, at_s * 1000 / period_ms, digits as u32);
    rotating::fill(barcode["valuePattern"].as_str().unwrap(), &password, at_s)
}

fn apple_gets_a_signed_archive(night: &Night, folder: &Path, asked: &pb::GetApplePassRequest) {
    let get = |asked: &pb::GetApplePassRequest| {
        rpc!(night, Tickets.get_apple_pass, asked.clone()).unwrap()
    };
    let pass = get(asked);
    assert!(pass.is_signed);
    std::fs::write(folder.join("ticket.pkpass"), &pass.pkpass).unwrap();
    let verify = "unzip -q ticket.pkpass -d pass
        openssl cms -verify -binary -inform DER -in pass/signature -content pass/manifest.json -CAfile wwdr.pem -purpose any >/dev/null
        openssl cms -cmsout -print -inform DER -in pass/signature";
    let signature = shell(folder, verify).unwrap();
    assert!(signature.contains("signingTime") && signature.contains("eContent: <ABSENT>"));
    let hashes = shell(
        &folder.join("pass"),
        "rm signature manifest.json; openssl dgst -sha1 -r *",
    )
    .unwrap();
    let hashes: Value = hashes
        .lines()
        .map(|line| (&line[42..], &line[..40]))
        .collect();
    assert_eq!(
        serde_json::from_slice::<Value>(&pass.manifest).unwrap(),
        hashes
    );
    let contents: Value = std::fs::read_to_string(folder.join("pass/pass.json"))
        .unwrap()
        .parse()
        .unwrap();
    assert_eq!(contents["passTypeIdentifier"], "pass.example.shop");
    assert_eq!(
        night.redeem("code", contents["barcodes"][0]["message"].as_str().unwrap()),
        ""
    );

    let own = get(&pb::GetApplePassRequest {
        pass_type_id: "pass.example.own".into(),
        ..asked.clone()
    });
    std::fs::write(folder.join("own.pkpass"), &own.pkpass).unwrap();
    assert!(
        !own.is_signed
            && !shell(folder, "unzip -l own.pkpass")
                .unwrap()
                .contains("signature")
    );
}

fn a_pass_is_refused_by_name(night: &Night, folder: &Path, asked: &pb::GetApplePassRequest) {
    let offer = pb::OfferTicketRequest {
        event_id: night.event,
        idempotency_key: night.shop.key(),
        order_id: asked.order_id.clone(),
        place: 3,
        price: Some(5000),
    };
    rpc!(night, AfterSale.offer_ticket, offer).unwrap();
    std::fs::remove_file(folder.join("pass.key")).unwrap();
    let stranger = night.local.api().partner("Other").unwrap().key;
    let refusal = |key: Option<&str>, asked: pb::GetApplePassRequest| {
        let shop = key.map(|key| {
            night.runtime.block_on(async {
                Counter::new(&night.local.partner_addresses(), key, night.event, 2).unwrap()
            })
        });
        let call = shop
            .as_ref()
            .unwrap_or(&night.shop)
            .call(asked, |node, ask| async {
                let status = pb::tickets_service_client::TicketsServiceClient::new(node)
                    .get_apple_pass(ask)
                    .await
                    .unwrap_err();
                Ok(tonic::Response::new(
                    status.get_details_error_info().unwrap().reason,
                ))
            });
        night.wait(call)
    };
    for (key, place, team_id, reason) in [
        (None, 0, "", "UNKNOWN_TICKET"),
        (None, 3, "", "TICKET_ON_OFFER"),
        (None, 2, "../x", "BAD_REQUEST"),
        (None, 2, "", "SIGNER_FAILED"),
        (Some(&*stranger), 2, "", "ORDER_OF_ANOTHER_PARTNER"),
    ] {
        let asked = pb::GetApplePassRequest {
            place,
            team_id: team_id.into(),
            ..asked.clone()
        };
        until(reason, || {
            (refusal(key, asked.clone()) == reason).then_some(())
        });
    }
}

#[tokio::test]
async fn a_signer_that_misbehaves_signs_nothing() {
    for command in ["no-such-signer", "false", "true", "cat", "yes", "sleep 600"] {
        let config = WalletConfig {
            apple_signer: command.split(' ').map(String::from).collect(),
            apple_signer_timeout_ms: 200,
            ..WalletConfig::default()
        };
        let signer = Wallets::open(&config).unwrap().signer.unwrap();
        assert_eq!(signer.sign(b"{}").await, Err(Unsigned::Failed), "{command}");
    }
}

#[test]
fn only_images_are_taken_from_their_folder_and_faults_name_their_key() {
    let folder = tempfile::tempdir().unwrap();
    let write = |name: &str, bytes: &[u8]| std::fs::write(folder.path().join(name), bytes).unwrap();
    let fault = |config: &WalletConfig| format!("{:#}", Wallets::open(config).unwrap_err());
    let mut config = WalletConfig {
        apple_images: folder.path().into(),
        ..WalletConfig::default()
    };
    assert!(fault(&config).ends_with("has no icon.png"));
    write("icon.png", b"GIF89a");
    assert!(fault(&config).starts_with("wallet.apple_images"));
    write("icon.png", b"\x89PNG\r\n\x1a\n");
    write(
        "key.json",
        br#"{"client_email": "a", "private_key": "hush"}"#,
    );
    let images = Wallets::open(&config).unwrap().images;
    let pass =
        tickets::wallet::apple::Pass::new(&Default::default(), "pass.a", "EXAMPLE123", &images);
    let manifest: serde_json::Map<String, Value> = serde_json::from_slice(pass.manifest()).unwrap();
    assert_eq!(Vec::from_iter(manifest.keys()), ["icon.png", "pass.json"]);
    config.google_key_file = folder.path().join("key.json");
    assert!(
        fault(&config).starts_with("wallet.google_key_file") && !fault(&config).contains("hush")
    );
    assert_eq!(config.check().unwrap_err().0, "google_issuer_id");
}
