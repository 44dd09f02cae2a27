//! A ticket for Google Wallet: an `EventTicketClass`, an `EventTicketObject` with the rotating code,
//! and the signed token that saves both.

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use ring::rand::SystemRandom;
use ring::signature::{RSA_PKCS1_SHA256, RsaKeyPair};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use super::{Face, filled};
use crate::rotating::{DIGITS, PERIOD_S};

/// The two resources, as the Wallet API takes them.
pub struct Pass {
    pub class: Value,
    pub object: Value,
}

pub fn is_issuer_id(text: &str) -> bool {
    (1..=32).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// Returns the link that saves a signed pass.
pub fn save_url(jwt: &str) -> String {
    format!("https://pay.google.com/gp/v/save/{jwt}")
}

impl Pass {
    pub fn new(face: &Face, issuer_id: &str) -> Pass {
        let class = class(face, issuer_id);
        // It has no static code: a picture of that would stay good.
        let mut object = json!({
            "id": format!("{issuer_id}.{}", face.serial()),
            "classId": class["id"],
            "state": "ACTIVE",
            "ticketNumber": face.number,
            "rotatingBarcode": {
                "type": "QR_CODE",
                "valuePattern": face.rotating_pattern,
                "alternateText": face.number,
                "totpDetails": {
                    "algorithm": "TOTP_SHA1",
                    "periodMillis": (PERIOD_S * 1000).to_string(),
                    "parameters": [{ "key": face.rotating_key, "valueLength": DIGITS }],
                },
            },
        });
        if !face.holder.is_empty() {
            object["ticketHolderName"] = json!(face.holder);
        }
        if !face.ticket_type.is_empty() {
            object["ticketType"] = localized(&face.ticket_type);
        }
        match &face.seats[..] {
            [] => {}
            [seat] => {
                object["seatInfo"] = filled(
                    [
                        ("section", &seat.section),
                        ("row", &seat.row),
                        ("seat", &seat.number),
                    ],
                    localized,
                );
            }
            _ => object["textModulesData"] = json!([{ "header": "Places", "body": face.places() }]),
        }
        Pass { class, object }
    }
}

fn class(face: &Face, issuer_id: &str) -> Value {
    let mut class = json!({
        "issuerName": face.issuer(),
        "eventName": localized(&face.event),
        "reviewStatus": "UNDER_REVIEW",
        "multipleDevicesAndHoldersAllowedStatus": "ONE_USER_ALL_DEVICES",
    });
    if !face.venue.is_empty() {
        // Google demands an address, and an event has at most a city.
        let address = if face.city.is_empty() {
            &face.venue
        } else {
            &face.city
        };
        class["venue"] = json!({ "name": localized(&face.venue), "address": localized(address) });
    }
    if let Some(start) = &face.starts_at {
        class["dateTime"] = json!({ "start": start });
    }
    // A save link never changes a class that exists, so an event with a new date needs a new one.
    let print = hex::encode(&Sha256::digest(class.to_string())[..4]);
    class["id"] = format!("{issuer_id}.{}-{print}", face.event_id).into();
    class
}

fn localized(text: &str) -> Value {
    json!({ "defaultValue": { "language": "en", "value": text } })
}

/// A service account that may issue passes.
pub struct Account {
    email: String,
    key: RsaKeyPair,
}

impl Account {
    /// Reads the JSON key file of a service account. An error quotes nothing of it.
    pub fn read(file: &[u8]) -> Result<Account, &'static str> {
        let file: Value = serde_json::from_slice(file).map_err(|_| "is not JSON")?;
        let email = file["client_email"].as_str().ok_or("has no client_email")?;
        let pem = file["private_key"].as_str().ok_or("has no private_key")?;
        let body: String = pem
            .lines()
            .filter(|line| !line.starts_with("-----"))
            .collect();
        let key = STANDARD
            .decode(body)
            .ok()
            .and_then(|der| RsaKeyPair::from_pkcs8(&der).ok());
        Ok(Account {
            email: email.into(),
            key: key
                .ok_or("private_key is not an RSA key of 2048 to 4096 bits in PKCS #8 format")?,
        })
    }

    /// Returns the JSON web token that saves the pass. `origins` may show Google's button for it.
    pub fn sign(
        &self,
        pass: &Pass,
        origins: &[String],
        now_s: u64,
    ) -> Result<String, &'static str> {
        let claims = json!({
            "iss": self.email,
            "aud": "google",
            "typ": "savetowallet",
            "iat": now_s,
            "origins": origins,
            "payload": { "eventTicketClasses": [pass.class], "eventTicketObjects": [pass.object] },
        });
        let header = URL_SAFE_NO_PAD.encode(r#"{"alg":"RS256","typ":"JWT"}"#);
        let signed = format!("{header}.{}", URL_SAFE_NO_PAD.encode(claims.to_string()));
        let mut signature = vec![0; self.key.public().modulus_len()];
        self.key
            .sign(
                &RSA_PKCS1_SHA256,
                &SystemRandom::new(),
                signed.as_bytes(),
                &mut signature,
            )
            .map_err(|_| "cannot sign with the service account's key")?;
        Ok(format!("{signed}.{}", URL_SAFE_NO_PAD.encode(signature)))
    }
}
