//! A ticket for Google Wallet: an `EventTicketClass`, an `EventTicketObject` with the rotating code,
//! and the signed token that saves the object.

use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use ring::signature::RsaKeyPair;
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use super::{Lifetime, PassContent, Style, json_object};
use crate::rotating::{DIGITS, PERIOD_S};

/// The state that moves a pass to the wallet's expired ones.
const VOID: &str = "INACTIVE";
/// The only field with the key of the rotating code.
const BARCODE: &str = "rotatingBarcode";

/// The two resources, as the Wallet API takes them.
pub struct Pass {
    pub class: Value,
    pub object: Value,
}

/// A change to an object whose link was handed out.
pub struct Patch {
    /// The whole pass, for when Google does not have the object yet.
    pub pass: Pass,
    pub fields: Value,
}

impl From<Pass> for Patch {
    fn from(pass: Pass) -> Patch {
        let object = &pass.object;
        if object["state"] == VOID {
            return Patch { pass, fields: json!({ "state": VOID }) };
        }
        // A patch keeps the fields that it omits, so those that the pass no longer has are sent as null.
        let names = ["classId", "state", "ticketNumber", "ticketType", "textModulesData", "validTimeInterval", BARCODE];
        let mut fields: Value = names.into_iter().map(|name| (name, object[name].clone())).collect();
        let seat = ["section", "row", "seat"].into_iter().map(|name| (name, object["seatInfo"][name].clone()));
        fields["seatInfo"] = seat.collect();
        Patch { pass, fields }
    }
}

pub fn is_issuer_id(text: &str) -> bool {
    (1..=32).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// Returns the link that saves a signed pass.
pub fn save_url(jwt: &str) -> String {
    format!("https://pay.google.com/gp/v/save/{jwt}")
}

impl Pass {
    pub fn new(content: &PassContent, style: &Style, issuer_id: &str) -> Pass {
        let class = class(content, style, issuer_id);
        let localized = |text: &str| localized(style, text);
        let id = format!("{issuer_id}.{}", content.serial);
        if content.is_void {
            let object = json!({ "id": id, "classId": class["id"], "state": VOID });
            return Pass { class, object };
        }
        // The pass omits the static code, because a screenshot of that would stay valid. It omits the holder's
        // name, because Google stores the object where no erasure reaches.
        let mut object = json!({
            "id": id,
            "classId": class["id"],
            "state": "ACTIVE",
            "ticketNumber": content.number,
            "rotatingBarcode": {
                "type": "QR_CODE",
                "valuePattern": content.rotating_pattern,
                "alternateText": content.number,
                "totpDetails": {
                    "algorithm": "TOTP_SHA1",
                    "periodMillis": (PERIOD_S * 1000).to_string(),
                    "parameters": [{ "key": content.rotating_key, "valueLength": DIGITS }],
                },
            },
        });
        if !content.ticket_type.is_empty() {
            object["ticketType"] = localized(&content.ticket_type);
        }
        let mut texts = Vec::new();
        match &content.seats[..] {
            [] => {}
            [seat] => {
                object["seatInfo"] =
                    json_object([("section", &seat.section), ("row", &seat.row), ("seat", &seat.number)], localized);
            }
            _ => texts.push(json!({ "header": style.label("places"), "body": content.places(style) })),
        }
        if let Some(arrival) = &content.arrival {
            texts.push(json!({ "header": style.label("arrival"), "body": arrival.text }));
        }
        if !texts.is_empty() {
            object["textModulesData"] = texts.into();
        }
        if let Lifetime::Until(expiry) = &content.lifetime {
            object["validTimeInterval"] = json!({ "end": { "date": expiry } });
        }
        Pass { class, object }
    }

    /// Returns a number above 0 that changes with what the pass shows. `moves` counts the event's reschedulings,
    /// because an object that once showed the same date may have been patched since.
    pub fn edition(&self, moves: u32) -> u32 {
        let hash: [u8; 32] = Sha256::digest(format!("{moves} {}", self.object_without_key())).into();
        u32::from_le_bytes(hash.first_chunk().copied().unwrap_or_default()).max(1)
    }

    /// Gives the object the ID of an edition. Edition 0 keeps the ticket's own.
    pub fn with_edition(mut self, edition: u32) -> Pass {
        if edition > 0 {
            self.object["id"] = format!("{}-{edition:08x}", self.object_id()).into();
        }
        self
    }

    pub fn object_id(&self) -> &str {
        self.object["id"].as_str().unwrap_or_default()
    }

    fn object_without_key(&self) -> Value {
        let mut object = self.object.clone();
        if let Some(fields) = object.as_object_mut() {
            fields.remove(BARCODE);
        }
        object
    }
}

fn class(content: &PassContent, style: &Style, issuer_id: &str) -> Value {
    let localized = |text: &str| localized(style, text);
    let mut class = json!({
        "hexBackgroundColor": style.brand.fill.to_string(),
        "issuerName": content.issuer(),
        "eventName": localized(&content.event),
        "reviewStatus": "UNDER_REVIEW",
        "multipleDevicesAndHoldersAllowedStatus": "ONE_USER_ALL_DEVICES",
    });
    if style.is_at_table {
        class["customRowLabel"] = localized(&style.label("row"));
    }
    // Google demands both a name and an address, so each stands in for the other.
    let location = content.location();
    let texts = [&content.venue, &location].into_iter().filter(|text| !text.is_empty());
    if let Some((name, address)) = texts.clone().next().zip(texts.clone().next_back()) {
        class["venue"] = json!({ "name": localized(name), "address": localized(address) });
    }
    // Google expires a pass a few days after its end or, if it has none, its start.
    if let Some(start) = content.starts_at.as_ref().filter(|_| !matches!(content.lifetime, Lifetime::Unlimited)) {
        class["dateTime"] = json!({ "start": start });
    }
    if let Some(end) = &content.ends_at {
        class["dateTime"]["end"] = json!(end);
    }
    // A save link never changes a class that exists, so an event with a new date needs a new one.
    let hash = hex::encode(&Sha256::digest(class.to_string())[..4]);
    class["id"] = format!("{issuer_id}.{}-{hash}", content.event_id).into();
    class
}

fn localized(style: &Style, text: &str) -> Value {
    json!({ "defaultValue": { "language": style.language.tag(), "value": text } })
}

/// A service account that may issue passes.
pub struct Account {
    email: String,
    token_url: String,
    key: RsaKeyPair,
}

impl Account {
    /// Parses a service account's JSON key file. Errors never quote its content.
    pub fn read(file: &[u8]) -> Result<Account, &'static str> {
        let file: Value = serde_json::from_slice(file).map_err(|_| "is not JSON")?;
        let email = file["client_email"].as_str().ok_or("has no client_email")?;
        let pem = file["private_key"].as_str().ok_or("has no private_key")?;
        let body: String = pem.lines().filter(|line| !line.starts_with("-----")).collect();
        let key = STANDARD
            .decode(body)
            .ok()
            .and_then(|der| RsaKeyPair::from_pkcs8(&der).or_else(|_| RsaKeyPair::from_der(&der)).ok());
        Ok(Account {
            email: email.into(),
            token_url: file["token_uri"].as_str().unwrap_or_default().into(),
            key: key.ok_or("private_key is not an RSA key of 2048 to 4096 bits")?,
        })
    }

    /// Returns the JSON web token that saves a pass which Google already has. `origins` may show Google's button for it.
    ///
    /// It names the pass by its ID, because anybody who sees the link can read the token, and the pass has a key.
    pub fn sign(&self, pass: &Pass, origins: &[String], now_s: u64) -> Result<String, &'static str> {
        let object = json!({ "id": pass.object["id"], "classId": pass.class["id"] });
        self.save_token(&json!({ "eventTicketObjects": [object] }), origins, now_s)
    }

    /// Returns a token that creates a pass which Google may not have. The pass has no barcode until it is patched,
    /// because the key must stay out of the link.
    pub fn sign_unstored(&self, pass: &Pass, origins: &[String], now_s: u64) -> Result<String, &'static str> {
        let payload = json!({ "eventTicketClasses": [pass.class], "eventTicketObjects": [pass.object_without_key()] });
        self.save_token(&payload, origins, now_s)
    }

    fn save_token(&self, payload: &Value, origins: &[String], now_s: u64) -> Result<String, &'static str> {
        self.token(&json!({
            "iss": self.email,
            "aud": "google",
            "typ": "savetowallet",
            "iat": now_s,
            "origins": origins,
            "payload": payload,
        }))
    }

    /// Returns the key file's token endpoint, or an empty text.
    pub fn token_url(&self) -> &str {
        &self.token_url
    }

    /// Returns the token that the token endpoint exchanges for access to the Wallet API (RFC 7523).
    pub fn assertion(&self, now_s: u64) -> Result<String, &'static str> {
        self.token(&json!({
            "iss": self.email,
            "aud": self.token_url,
            "scope": "https://www.googleapis.com/auth/wallet_object.issuer",
            "iat": now_s,
            "exp": now_s + 3600,
        }))
    }

    fn token(&self, claims: &Value) -> Result<String, &'static str> {
        let header = URL_SAFE_NO_PAD.encode(r#"{"alg":"RS256","typ":"JWT"}"#);
        let signed = format!("{header}.{}", URL_SAFE_NO_PAD.encode(claims.to_string()));
        let signature =
            super::rsa_sign(&self.key, signed.as_bytes()).ok_or("cannot sign with the service account's key")?;
        Ok(format!("{signed}.{}", URL_SAFE_NO_PAD.encode(signature)))
    }
}
