//! Decides the mock CAPTCHA service's response to a token, in each real service's format.

use actix_web::http::StatusCode;
use onsale_auth::captcha::Service;
use serde::Deserialize;
use serde_json::{Value, json};

use super::{Site, UsedTokens};

/// The form of a `siteverify` call.
#[derive(Default, Deserialize)]
#[serde(default)]
pub struct VerifyForm {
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
    pub fn decide(service: Service, form: &VerifyForm, site: &Site, spent: &mut UsedTokens) -> Verdict {
        let (is_turnstile, is_hcaptcha) = (service == Service::Turnstile, service == Service::Hcaptcha);
        if form.secret != site.secret {
            let status = if is_turnstile { StatusCode::BAD_REQUEST } else { StatusCode::OK };
            return failure(status, "invalid-input-secret");
        }
        if is_hcaptcha && form.sitekey != site.site_key {
            return failure(StatusCode::OK, "sitekey-secret-mismatch");
        }
        // Tests choose the response through the token, whose text before the first dot names a scenario.
        let scenario = form.response.split('.').next().unwrap_or_default();
        let body = match success(service, site, scenario) {
            Ok(body) => body,
            Err(other) => return other,
        };
        let key = form.idempotency_key.as_deref().filter(|_| is_turnstile);
        if spent.spend(&form.response, key) {
            Verdict::Json(StatusCode::OK, body)
        } else if is_hcaptcha {
            failure(StatusCode::OK, "already-seen-response")
        } else {
            failure(StatusCode::OK, "timeout-or-duplicate")
        }
    }
}

/// Returns a scenario's success response. `Err` is any other response, and spends no token.
fn success(service: Service, site: &Site, scenario: &str) -> Result<Value, Verdict> {
    let mut body = json!({ "success": true, "hostname": site.hostname });
    match service {
        Service::Turnstile => (body["action"], body["error-codes"]) = (json!(site.action), json!([])),
        Service::RecaptchaV3 => (body["action"], body["score"]) = (json!(site.action), json!(0.9)),
        Service::Hcaptcha | Service::RecaptchaV2 => {}
    }
    let percent = scenario.strip_prefix("score-").and_then(|percent| percent.parse::<u8>().ok());
    match (scenario, percent) {
        (_, Some(percent @ ..=100)) => body["score"] = json!(f64::from(percent) / 100.0),
        ("good", _) => {}
        ("app", _) => (body["hostname"], body["apk_package_name"]) = (Value::Null, json!(site.hostname)),
        ("elsewhere", _) => body["hostname"] = json!(format!("{}.invalid", site.hostname)),
        ("crowded", _) => body["hostname"] = json!("not-provided"),
        ("other-action", _) => body["action"] = json!(format!("{}-not", site.action)),
        ("unscored", _) => body["score"] = Value::Null,
        ("quota", _) => body["error-codes"] = json!(["Over free quota."]),
        ("malformed", _) => return Err(failure(StatusCode::BAD_REQUEST, "bad-request")),
        ("internal", _) => return Err(failure(StatusCode::OK, "internal-error")),
        ("gateway", _) => return Err(Verdict::Text(StatusCode::BAD_GATEWAY, "<html>".into())),
        ("page", _) => return Err(Verdict::Text(StatusCode::OK, "<html>".into())),
        ("long", _) => {
            let padded = " ".repeat(64 << 10) + &body.to_string();
            return Err(Verdict::Text(StatusCode::OK, padded));
        }
        ("silent", _) => return Err(Verdict::Silence),
        _ => return Err(failure(StatusCode::OK, "invalid-input-response")),
    }
    if let Some(fields) = body.as_object_mut() {
        fields.retain(|_, value| !value.is_null());
    }
    Ok(body)
}

fn failure(status: StatusCode, code: &str) -> Verdict {
    Verdict::Json(status, json!({ "success": false, "error-codes": [code] }))
}
