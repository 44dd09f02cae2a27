//! Tests signature verification against providers' published examples, and vectors built from their specifications.

use std::path::Path;

use onsale_payments::signature::standard::{self, Key};
use onsale_payments::signature::{VerifyError, adyen, alipay, paypal, stripe, wechatpay};
use serde_json::Value;

fn text<'a>(vector: &'a Value, path: &str) -> &'a str {
    vector.pointer(path).and_then(Value::as_str).unwrap_or("")
}

/// Verifies a vector with the clock set to its timestamp.
fn verify(vector: &Value) -> Result<(), VerifyError> {
    let field = |path| text(vector, path);
    let body = field("/body").as_bytes();
    match field("/scheme") {
        "standard_webhooks" => {
            let key = Key::read(match field("/secret") {
                "" => field("/public_key"),
                secret => secret,
            });
            let headers = standard::Headers {
                id: field("/headers/webhook-id"),
                timestamp: field("/headers/webhook-timestamp"),
                signature: field("/headers/webhook-signature"),
            };
            let now_s = headers.timestamp.parse().expect("a time");
            standard::check(&key, headers, body, now_s)
        }
        "stripe" => {
            let header = field("/headers/stripe-signature");
            let at = header.split(',').find_map(|pair| pair.strip_prefix("t="));
            let now_s = at.and_then(|at| at.parse().ok()).unwrap_or(0);
            stripe::check(field("/secret"), header, body, now_s)
        }
        "adyen_item" => {
            let item = adyen::Item {
                psp_reference: field("/item/pspReference"),
                original_reference: field("/item/originalReference"),
                merchant_account: field("/item/merchantAccountCode"),
                merchant_reference: field("/item/merchantReference"),
                amount: vector["item"]["amount"]["value"].as_i64().expect("an amount"),
                currency: field("/item/amount/currency"),
                event_code: field("/item/eventCode"),
                success: field("/item/success"),
            };
            adyen::check_item(field("/key_hex"), &item, field("/signature"))
        }
        "adyen_body" => adyen::check_body(field("/key_hex"), body, field("/signature")),
        "wechatpay_v3" => {
            let headers = wechatpay::Headers {
                timestamp: field("/headers/Wechatpay-Timestamp"),
                nonce: field("/headers/Wechatpay-Nonce"),
                signature: field("/headers/Wechatpay-Signature"),
            };
            let now_s = headers.timestamp.parse().expect("a time");
            // The example's encryption key is half the real length, so only its signature is checked.
            wechatpay::check(field("/certificate"), headers, body, now_s)
        }
        "wechatpay_v3_resource" => {
            let sealed = wechatpay::EncryptedResource {
                nonce: field("/nonce"),
                associated_data: field("/associated_data"),
                ciphertext: field("/ciphertext"),
            };
            let opened = wechatpay::decrypt(field("/api_v3_key"), sealed)?;
            if opened == field("/plaintext").as_bytes() { Ok(()) } else { Err(VerifyError::Wrong) }
        }
        "paypal" => {
            let headers = paypal::Headers {
                id: field("/headers/paypal-transmission-id"),
                time: field("/headers/paypal-transmission-time"),
                signature: field("/headers/paypal-transmission-sig"),
            };
            paypal::check(field("/public_key"), headers, field("/webhook_id"), body)
        }
        "alipay_rsa2" => {
            let form = vector["form"].as_object().expect("a form").iter();
            let form = form.map(|(name, value)| (name.clone(), value.as_str().unwrap_or("").into()));
            alipay::check(field("/public_key"), &form.collect::<Vec<_>>())
        }
        other => panic!("the scheme {other} is not known"),
    }
}

#[test]
#[ignore = "external-data: needs ../shared/data/payments"]
fn only_valid_published_signatures_verify() {
    let shared = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../../shared/data/payments");
    let vectors = std::fs::read(shared.join("vectors.json")).expect("the published vectors");
    let vectors: Value = serde_json::from_slice(&vectors).expect("JSON");
    let vectors = vectors["vectors"].as_array().expect("a list");
    let mut count = 0;
    for vector in vectors {
        if let Some(is_valid) = vector["valid"].as_bool() {
            let result = verify(vector);
            assert_eq!(result.is_ok(), is_valid, "{}: {result:?}", vector["id"]);
            count += 1;
        }
    }
    assert!(count >= 20, "only {count} vectors");
}

#[test]
fn late_replay_is_rejected() {
    let signature = standard::sign(b"secret", "msg_1", "1000", b"{}");
    let headers = standard::Headers { id: "msg_1", timestamp: "1000", signature: &signature };
    let at = |now_s| standard::check(&Key::Secret(b"secret".to_vec()), headers, b"{}", now_s);
    assert_eq!(at(1_300), Ok(()));
    assert_eq!(at(700), Ok(()));
    assert_eq!(at(1_301), Err(VerifyError::Untimely { by_s: 301 }));
}
