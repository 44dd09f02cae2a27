//! Signing without other programs: Apple's certificates, and short save links against a mock of Google's API.

use std::net::TcpListener;
use std::sync::atomic::{AtomicU16, Ordering};
use std::time::Duration;

use onsale_mocks::http::{Request, respond, serve};
use onsale_tickets::wallet::{PassContent, apple, google};

use super::*;
use crate::admin::matrix::fixture::{OPERA, TestNode, best_hold};
use crate::providers::keys::{CA, MERCHANT, PROVIDER};

#[tokio::test]
async fn certificate_signs_only_with_its_key_and_issuer_until_it_expires() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let open = |parts: &[&str]| {
        std::fs::write(&file, parts.join("\nBag Attributes\n")).unwrap();
        let config = WalletConfig { apple_certificate: file.path().into(), ..WalletConfig::default() };
        Wallets::open(&config).map(|wallets| wallets.signer.unwrap())
    };
    // The numbers are years of expiry: 2049 and 2020.
    let (key, issuer) = (MERCHANT.private_pem(), CA.certificate("authority", 49, &CA));
    let [valid, expired] = [49, 20].map(|year| MERCHANT.certificate("pass", year, &CA));
    let signer = open(&[&issuer, &key, &valid]).unwrap();
    assert!(apple::is_signature(&signer.sign(b"{}").await.unwrap()));
    let signer = open(&[&expired, &issuer, &key]).unwrap();
    assert_eq!(signer.sign(b"{}").await, Err(SignError::Failed));
    for (opened, setting) in [
        (open(&["text"]), "apple_certificate"),
        (open(&[&valid, &issuer]), "apple_key"),
        (open(&[&valid, &key]), "apple_intermediate"),
        (open(&[&valid, &issuer, &PROVIDER.private_pem()]), "apple_certificate"),
    ] {
        let error = opened.err().unwrap().to_string();
        assert!(error.starts_with(&format!("wallet.{setting}")), "{error}");
    }
}

/// Answers each request with the next status, and returns the requests.
fn google_mock(listener: &TcpListener, statuses: &[u16]) -> Vec<String> {
    let serve = |status: &u16| {
        let (stream, _) = listener.accept().unwrap();
        let request = Request::read(&stream).unwrap();
        respond(&stream, *status, r#"{"access_token": "granted"}"#).unwrap();
        format!("{}{}", request.head, request.text())
    };
    statuses.iter().map(serve).collect()
}

#[test]
fn stored_google_pass_has_a_short_link() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    // The responses are for: the token; a new class and object; both again, as conflicts, and the update; a refusal.
    let mock = std::thread::spawn(move || google_mock(&listener, &[200, 200, 200, 409, 409, 200, 403]));
    let file = tempfile::NamedTempFile::new().unwrap();
    let account = json!({ "client_email": "a@shop.example", "private_key": MERCHANT.private_pem(), "token_uri": url });
    std::fs::write(&file, account.to_string()).unwrap();
    let config = WalletConfig { google_key_file: file.path().into(), google_api_url: url, ..WalletConfig::default() };
    let wallets = Wallets::open(&config).unwrap();
    let api = wallets.google_api.unwrap();
    let content = PassContent { event: "Aida ".repeat(200), serial: "0-1-2".into(), ..PassContent::default() };
    let pass = google::Pass::new(&content, &Default::default(), "33");
    let stored = [0, 1, 2].map(|now_s| api.store(&pass, now_s, Duration::from_secs(60)));
    assert_eq!(stored, [true, true, false]);
    let requests = mock.join().unwrap();
    let assertion = requests[0].split_once("assertion=").unwrap().1;
    assert_eq!(assertion, api.account.assertion(0).unwrap());
    assert!(requests[1].starts_with("POST /walletobjects/v1/eventTicketClass "));
    assert!(requests[1].contains("Aida"));
    assert!(requests[5].starts_with("PUT /walletobjects/v1/eventTicketObject/33.0-1-2 "));
    let mut api_calls = requests[1..].iter();
    assert!(api_calls.all(|request| request.contains("Bearer granted")));
    assert!(google::save_url(&api.account.sign(&pass, &[], 0).unwrap()).len() < 1800);
}

#[test]
fn google_link_never_contains_the_key() {
    static STATUS: AtomicU16 = AtomicU16::new(503);
    let node = TestNode::start_with(|config| {
        let google =
            serve(|_, stream| respond(stream, STATUS.load(Ordering::SeqCst), r#"{"access_token": "granted"}"#));
        let url = format!("http://{google}");
        let account =
            json!({ "client_email": "a@shop.example", "private_key": MERCHANT.private_pem(), "token_uri": url });
        let google_key_file = Path::new(env!("CARGO_TARGET_TMPDIR")).join("google-account.json");
        std::fs::write(&google_key_file, account.to_string()).unwrap();
        config.wallet =
            WalletConfig { google_issuer_id: "33".into(), google_key_file, google_api_url: url, ..Default::default() };
    });
    let event_id = node.add_event(OPERA);
    node.put_on_sale(event_id);
    let order_id = node.order(best_hold(event_id, 1));
    let request = pb::GetGooglePassRequest { event_id, order_id, place: 1, ..Default::default() };
    for status in [503, 200] {
        STATUS.store(status, Ordering::SeqCst);
        let pass = node.shop_rpc::<pb::GetGooglePassResponse>("get_google_pass", request.clone()).unwrap();
        let claims = URL_SAFE_NO_PAD.decode(pass.jwt.split('.').nth(1).unwrap()).unwrap();
        let claims = String::from_utf8(claims).unwrap();
        let object: Value = pass.object_json.parse().unwrap();
        let key = object["rotatingBarcode"]["totpDetails"]["parameters"][0]["key"].as_str().unwrap();
        assert!(claims.contains("classId") && !claims.contains("rotatingBarcode") && !claims.contains(key), "{claims}");
        assert_eq!(claims.contains("eventTicketClasses"), status == 503);
    }
}

#[tokio::test]
#[ignore = "external-tools: needs openssl"]
async fn openssl_verifies_a_signature_made_in_the_process() {
    let directory = tempfile::tempdir().unwrap();
    let directory = directory.path();
    let config = WalletConfig {
        apple_signer: Vec::new(),
        apple_certificate: directory.join("pass.cer"),
        apple_key: directory.join("pass.key"),
        apple_intermediate: directory.join("wwdr.pem"),
        ..wallet_config(directory)
    };
    config.check().unwrap();
    let convert = "openssl x509 -in pass.pem -outform DER -out pass.cer";
    shell(directory, convert).unwrap();
    let signer = Wallets::open(&config).unwrap().signer.unwrap();
    let signature = signer.sign(b"{}").await.unwrap();
    std::fs::write(directory.join("signature"), signature).unwrap();
    let verify =
        "openssl cms -verify -binary -inform DER -in signature -content manifest -CAfile wwdr.pem -purpose any";
    for (manifest, is_valid) in [("{}", true), ("{ }", false)] {
        std::fs::write(directory.join("manifest"), manifest).unwrap();
        assert_eq!(shell(directory, verify).is_some(), is_valid);
    }
    let print = "openssl cms -cmsout -print -inform DER -in signature";
    let printed = shell(directory, print).unwrap();
    for part in ["signingTime", "eContent: <ABSENT>", "subject: CN=Authority"] {
        assert!(printed.contains(part), "{printed}");
    }
}
