//! Tests SMS delivery against mock servers that respond as the services' documentation describes.
//!
//! A failed message is *refused* (never retried), *deferred* (retried on its own) or *postponed* (its whole destination
//! pauses).

use std::collections::BTreeMap;
use std::sync::mpsc;
use std::time::Duration;

use onsale_mocks::http::{Request, respond_with};
use onsale_post::{Config, DeliveryError, DestinationConfig, NoticeKind, Notification, Receipt};
use serde_json::{Value, json};

use crate::server::{endless, serve};
use crate::{assert_fails, message, open};

type Fields = BTreeMap<String, String>;

const NUMBER: &str = "+44 7700 900123";

fn settings(service: &str, port: u16) -> Value {
    let mut settings = json!({
        "name": "sms", "carries": "sms", "service": service, "to": format!("http://127.0.0.1:{port}"),
        "user": "AC1", "secret": "hush", "from": "+15005550006",
    });
    if service == "aliyun" {
        settings["templates"] = json!({ "tickets": { "code": "SMS_1", "variables": ["event", "order"] } });
    }
    settings
}

fn deliver(settings: Value, message: &Notification) -> Result<Receipt, DeliveryError> {
    open(serde_json::from_value(settings).unwrap()).deliver(message)
}

fn notice(event: &str) -> Notification {
    let mut message = message();
    let notice = message.notice.as_mut().unwrap();
    (notice.to, notice.event) = (NUMBER.into(), event.into());
    message
}

/// Answers one request, and reports its head and the fields of its query or form.
fn service(status: &str, body: &Value) -> (u16, mpsc::Receiver<(String, Fields)>) {
    let (status, body, (sender, requests)) = (status.to_owned(), body.to_string(), mpsc::channel());
    let port = serve(move |stream| {
        let request = Request::read(&stream)?;
        let fields = request.fields();
        _ = sender.send((request.head, fields));
        respond_with(&stream, &status, body)
    });
    (port, requests)
}

#[test]
fn twilio_form_escapes_user_input() {
    let pool = format!("MG{}", "0".repeat(32));
    for (field, from) in [("From", "+15005550006"), ("MessagingServiceSid", &pool)] {
        let (port, requests) = service("201 Created", &json!({ "sid": "SM1", "status": "queued" }));
        let mut settings = settings("twilio", port);
        settings["from"] = from.into();
        let receipt = deliver(settings, &notice("A&To=+1 100%\n")).unwrap();
        assert_eq!(receipt.reference, "SM1");
        let (head, fields) = requests.recv().unwrap();
        assert!(head.contains("authorization: Basic QUMxOmh1c2g=\r\n"));
        assert!(head.contains("content-type: application/x-www-form-urlencoded\r\n"));
        assert_eq!((fields.len(), &*fields["To"], &*fields[field]), (3, "+447700900123", from));
        assert!(fields["Body"].starts_with("Your tickets for A&To=+1 100%  are ready."));
        assert!(!fields["Body"].contains("CODE"));
    }
}

#[test]
fn vonage_gets_unicode_only_where_the_text_needs_it() {
    for (event, kind) in [("Walküre", "text"), ("茶花女", "unicode")] {
        let parts = json!({ "messages": [{ "status": "0", "message-id": "0C1" }, { "status": "0" }] });
        let (port, requests) = service("200 OK", &parts);
        let receipt = deliver(settings("vonage", port), &notice(event));
        assert_eq!(receipt.unwrap().reference, "0C1");
        let (head, fields) = requests.recv().unwrap();
        assert!(head.contains("authorization: Basic QUMxOmh1c2g=\r\n"));
        assert_eq!(
            ["from", "to", "type", "client-ref"].map(|name| &*fields[name]),
            ["15005550006", "447700900123", kind, "order-7"]
        );
        assert!(fields["text"].contains(event));
    }
}

#[test]
fn aliyun_gets_the_template_of_the_occasion_or_nothing() {
    let (port, requests) = service("200 OK", &json!({ "Code": "OK", "BizId": "9^0" }));
    let mut cancelled = notice("Aida");
    cancelled.notice.as_mut().unwrap().about = NoticeKind::Cancelled;
    let receipt = deliver(settings("aliyun", port), &cancelled);
    assert_eq!(receipt, Ok(Receipt::default()));
    let receipt = deliver(settings("aliyun", port), &notice(&"\"女".repeat(30)));
    assert_eq!(receipt.unwrap().reference, "9^0");
    let (head, fields) = requests.recv().unwrap();
    assert!(head.starts_with("POST /?OutId=order-7&PhoneNumbers=447700900123&SignName="));
    assert!(head.contains("authorization: ACS3-HMAC-SHA256 Credential=AC1,") && !head.contains("hush"));
    assert_eq!(head.matches(&format!("host: 127.0.0.1:{port}\r\n")).count(), 1);
    assert_eq!(fields["TemplateCode"], "SMS_1");
    let values: Value = serde_json::from_str(&fields["TemplateParam"]).unwrap();
    assert_eq!(values, json!({ "event": "\"女".repeat(17) + "\"", "order": "7" }));
}

#[test]
fn only_recipient_errors_are_final() {
    let twilio = |code: u32| json!({ "code": code, "message": NUMBER });
    let vonage = |status: &str| json!({ "messages": [{ "status": "0" }, { "status": status, "error-text": NUMBER }] });
    let aliyun = |code: &str| json!({ "Code": code, "Message": NUMBER });
    let uncoded = "without an error code";
    let mut cases = vec![
        ("twilio", 400, twilio(21211), "refused", "code 21211"),
        ("twilio", 400, twilio(21610), "refused", "code 21610"),
        ("twilio", 400, twilio(21611), "postponed", "code 21611"),
        ("twilio", 400, twilio(21660), "postponed", "code 21660"),
        ("twilio", 400, twilio(21701), "postponed", "code 21701"),
        ("twilio", 400, twilio(21705), "postponed", "code 21705"),
        ("twilio", 400, twilio(21606), "deferred", "code 21606"),
        ("twilio", 401, twilio(20003), "postponed", "code 20003"),
        ("twilio", 429, twilio(20429), "postponed", "code 20429"),
        ("vonage", 200, vonage("7"), "refused", "code 7"),
        ("vonage", 200, vonage("1"), "postponed", "code 1"),
        ("vonage", 200, vonage("4"), "postponed", "code 4"),
        ("vonage", 200, vonage("9"), "postponed", "code 9"),
        ("vonage", 200, json!({"messages": []}), "postponed", uncoded),
    ];
    for (status, code, kind) in [
        (200, "isv.MOBILE_NUMBER_ILLEGAL", "refused"),
        (200, "isv.BUSINESS_LIMIT_CONTROL", "deferred"),
        (200, "isv.AMOUNT_NOT_ENOUGH", "postponed"),
        (200, "isv.DENY_IP_RANGE", "postponed"),
        (200, "isv.SMS_SIGN_ILLEGAL", "postponed"),
        (200, "isp.SYSTEM_ERROR", "postponed"),
        (400, "SignatureDoesNotMatch", "postponed"),
    ] {
        cases.push(("aliyun", status, aliyun(code), kind, code));
    }
    for name in ["twilio", "vonage", "aliyun"] {
        for status in [200, 302, 400, 503] {
            cases.push((name, status, json!("<html>"), "postponed", uncoded));
        }
    }
    for (name, status, body, kind, cause) in cases {
        let (port, _) = service(&format!("{status} -"), &body);
        let outcome = deliver(settings(name, port), &notice("Aida"));
        assert!(!format!("{outcome:?}").contains("900123"), "{outcome:?}");
        assert_fails(outcome, kind, cause);
    }
}

#[test]
fn retry_after_is_returned_and_endless_response_times_out() {
    let (port, _) = service("429 -\r\nretry-after: 7", &json!({ "code": 20429 }));
    let Err(DeliveryError::Later { after, .. }) = deliver(settings("twilio", port), &notice("Aida")) else {
        panic!("the message was not postponed");
    };
    assert_eq!(after, Some(Duration::from_secs(7)));

    let mut slow = settings("vonage", endless("HTTP/1.1 200 OK\r\n\r\n", " ".into()));
    slow["timeout_ms"] = 200.into();
    assert_fails(deliver(slow, &notice("Aida")), "postponed", "");
}

#[test]
fn an_invalid_number_is_refused_without_a_call() {
    let (port, requests) = service("201 -", &json!({}));
    let outcome = deliver(settings("twilio", port), &message());
    assert_fails(outcome, "refused", "phone number");
    assert!(requests.try_recv().is_err());
}

#[test]
fn settings_error_names_its_key() {
    let template = |variable: &str| json!({ "cancelled": { "code": "SMS_1", "variables": [variable] } });
    for (name, key, value) in [
        ("twilio", "carries", json!("email")),
        ("twilio", "to", json!("file:sms")),
        ("twilio", "to", json!("http://sms.example")),
        ("twilio", "user", json!("a:b")),
        ("twilio", "secret", json!("")),
        ("twilio", "templates", template("event")),
        ("vonage", "from", json!("")),
        ("vonage", "country", json!("+49")),
        ("aliyun", "to", json!("https://sms.example/send")),
        ("aliyun", "templates", json!({})),
        ("aliyun", "templates", template("amount")),
    ] {
        let mut settings = settings(name, 1);
        settings[key] = value;
        let destination: DestinationConfig = serde_json::from_value(settings).unwrap();
        let config =
            Config { allow_private: vec!["127.0.0.1".into()], destinations: vec![destination], ..Default::default() };
        let error = config.check().unwrap_err();
        assert!(error.contains(&format!("].{key}: ")), "{error}");
        assert!(!format!("{error} {config:?}").contains("hush"));
    }
}
