//! Signatures of payment providers against published examples, and others made by the published rules.

use std::path::Path;

use payments::signature::standard::{self, Key};
use payments::signature::{Fault, adyen, alipay, paypal, stripe, wechatpay};
use serde_json::Value;

fn text<'a>(vector: &'a Value, path: &str) -> &'a str {
    vector.pointer(path).and_then(Value::as_str).unwrap_or("")
}

/// As if the message had just come.
fn checked(vector: &Value) -> Result<(), Fault> {
    let of = |path| text(vector, path);
    let body = of("/body").as_bytes();
    match of("/scheme") {
        "standard_webhooks" => {
            let key = Key::read(match of("/secret") {
                "" => of("/public_key"),
                secret => secret,
            });
            let headers = standard::Headers {
                id: of("/headers/webhook-id"),
                timestamp: of("/headers/webhook-timestamp"),
                signature: of("/headers/webhook-signature"),
            };
            let now_s = headers.timestamp.parse().expect("a time");
            standard::check(&key, headers, body, now_s)
        }
        "stripe" => {
            let header = of("/headers/stripe-signature");
            let at = header.split(',').find_map(|pair| pair.strip_prefix("t="));
            let now_s = at.and_then(|at| at.parse().ok()).unwrap_or(0);
            stripe::check(of("/secret"), header, body, now_s)
        }
        "adyen_item" => {
            let item = adyen::Item {
                psp_reference: of("/item/pspReference"),
                original_reference: of("/item/originalReference"),
                merchant_account: of("/item/merchantAccountCode"),
                merchant_reference: of("/item/merchantReference"),
                amount: vector["item"]["amount"]["value"]
                    .as_i64()
                    .expect("an amount"),
                currency: of("/item/amount/currency"),
                event_code: of("/item/eventCode"),
                success: of("/item/success"),
            };
            adyen::check_item(of("/key_hex"), &item, of("/signature"))
        }
        "adyen_body" => adyen::check_body(of("/key_hex"), body, of("/signature")),
        "wechatpay_v3" => {
            let headers = wechatpay::Headers {
                timestamp: of("/headers/Wechatpay-Timestamp"),
                nonce: of("/headers/Wechatpay-Nonce"),
                signature: of("/headers/Wechatpay-Signature"),
            };
            let now_s = headers.timestamp.parse().expect("a time");
            // Its seal has a key of half the length that real ones have.
            wechatpay::check(of("/certificate"), headers, body, now_s)
        }
        "wechatpay_v3_resource" => {
            let sealed = wechatpay::Sealed {
                nonce: of("/nonce"),
                associated_data: of("/associated_data"),
                ciphertext: of("/ciphertext"),
            };
            let opened = wechatpay::open(of("/api_v3_key"), sealed)?;
            match opened == of("/plaintext").as_bytes() {
                true => Ok(()),
                false => Err(Fault::Wrong),
            }
        }
        "paypal" => {
            let headers = paypal::Headers {
                id: of("/headers/paypal-transmission-id"),
                time: of("/headers/paypal-transmission-time"),
                signature: of("/headers/paypal-transmission-sig"),
            };
            paypal::check(of("/public_key"), headers, of("/webhook_id"), body)
        }
        "alipay_rsa2" => {
            let form = vector["form"].as_object().expect("a form").iter();
            let form =
                form.map(|(name, value)| (name.clone(), value.as_str().unwrap_or("").into()));
            alipay::check(of("/public_key"), &form.collect::<Vec<_>>())
        }
        other => panic!("the scheme {other} is not known"),
    }
}

#[test]
#[ignore = "external-data: needs ../shared/data/payments"]
fn published_signatures_are_told_from_wrong_ones() {
    let shared = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../../shared/data/payments");
    let vectors = std::fs::read(shared.join("vectors.json")).expect("the published vectors");
    let vectors: Value = serde_json::from_slice(&vectors).expect("JSON");
    let vectors = vectors["vectors"].as_array().expect("a list");
    let mut tried = 0;
    for vector in vectors {
        if let Some(is_valid) = vector["valid"].as_bool() {
            let found = checked(vector);
            assert_eq!(found.is_ok(), is_valid, "{}: {found:?}", vector["id"]);
            tried += 1;
        }
    }
    assert!(tried >= 20, "only {tried} vectors");
}

#[test]
fn a_message_that_is_sent_again_later_is_not_taken() {
    let signature = standard::sign(b"secret", "msg_1", "1000", b"{}");
    let headers = standard::Headers {
        id: "msg_1",
        timestamp: "1000",
        signature: &signature,
    };
    let at = |now_s| standard::check(&Key::Secret(b"secret".to_vec()), headers, b"{}", now_s);
    assert_eq!(at(1_300), Ok(()));
    assert_eq!(at(700), Ok(()));
    assert_eq!(at(1_301), Err(Fault::Untimely { by_s: 301 }));
}
