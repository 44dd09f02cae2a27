//! The sandbox's answer to one token, in the form of each service.

use actix_web::http::StatusCode;
use onsale_auth::captcha::Service;
use serde::Deserialize;
use serde_json::{Value, json};

use super::{Site, Spent};

/// The form of a `siteverify` call.
#[derive(Default, Deserialize)]
#[serde(default)]
pub struct Asked {
    secret: String,
    response: String,
    sitekey: String,
    idempotency_key: Option<String>,
}

pub enum Verdict {
    Json(StatusCode, Value),
    Text(StatusCode, String),
    Silence,
}

impl Verdict {
    pub fn of(service: Service, asked: &Asked, site: &Site, spent: &mut Spent) -> Verdict {
        let (is_turnstile, is_hcaptcha) =
            (service == Service::Turnstile, service == Service::Hcaptcha);
        if asked.secret != site.secret {
            let status = if is_turnstile {
                StatusCode::BAD_REQUEST
            } else {
                StatusCode::OK
            };
            return failure(status, "invalid-input-secret");
        }
        if is_hcaptcha && asked.sitekey != site.site_key {
            return failure(StatusCode::OK, "sitekey-secret-mismatch");
        }
        let word = asked.response.split('.').next().unwrap_or_default();
        let said = match success(service, site, word) {
            Ok(said) => said,
            Err(other) => return other,
        };
        let key = asked.idempotency_key.as_deref().filter(|_| is_turnstile);
        if spent.take(&asked.response, key) {
            Verdict::Json(StatusCode::OK, said)
        } else if is_hcaptcha {
            failure(StatusCode::OK, "already-seen-response")
        } else {
            failure(StatusCode::OK, "timeout-or-duplicate")
        }
    }
}

/// Returns the success that a token's first word stands for. The error is any other answer, and spends no token.
fn success(service: Service, site: &Site, word: &str) -> Result<Value, Verdict> {
    let mut said = json!({ "success": true, "hostname": site.hostname });
    match service {
        Service::Turnstile => {
            (said["action"], said["error-codes"]) = (json!(site.action), json!([]))
        }
        Service::RecaptchaV3 => (said["action"], said["score"]) = (json!(site.action), json!(0.9)),
        Service::Hcaptcha | Service::RecaptchaV2 => {}
    }
    let percent = word
        .strip_prefix("score-")
        .and_then(|percent| percent.parse::<u8>().ok());
    match (word, percent) {
        (_, Some(percent @ ..=100)) => said["score"] = json!(f64::from(percent) / 100.0),
        ("good", _) => {}
        ("app", _) => {
            (said["hostname"], said["apk_package_name"]) = (Value::Null, json!(site.hostname))
        }
        ("elsewhere", _) => said["hostname"] = json!(format!("{}.invalid", site.hostname)),
        ("crowded", _) => said["hostname"] = json!("not-provided"),
        ("other-action", _) => said["action"] = json!(format!("{}-not", site.action)),
        ("unscored", _) => said["score"] = Value::Null,
        ("quota", _) => said["error-codes"] = json!(["Over free quota."]),
        ("malformed", _) => return Err(failure(StatusCode::BAD_REQUEST, "bad-request")),
        ("internal", _) => return Err(failure(StatusCode::OK, "internal-error")),
        ("gateway", _) => return Err(Verdict::Text(StatusCode::BAD_GATEWAY, "<html>".into())),
        ("page", _) => return Err(Verdict::Text(StatusCode::OK, "<html>".into())),
        ("long", _) => {
            return Err(Verdict::Text(
                StatusCode::OK,
                " ".repeat(64 << 10) + &said.to_string(),
            ));
        }
        ("silent", _) => return Err(Verdict::Silence),
        _ => return Err(failure(StatusCode::OK, "invalid-input-response")),
    }
    if let Some(fields) = said.as_object_mut() {
        fields.retain(|_, value| !value.is_null());
    }
    Ok(said)
}

fn failure(status: StatusCode, code: &str) -> Verdict {
    Verdict::Json(status, json!({ "success": false, "error-codes": [code] }))
}
