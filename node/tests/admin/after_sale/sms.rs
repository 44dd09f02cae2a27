//! Notices through an SMS service that throttles at first and knows one number to be unsubscribed.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc;

use serde_json::json;

use super::*;

#[test]
fn a_throttled_sms_is_sent_again_and_a_refused_one_holds_up_nobody() {
    let (is_first, (sent, arrived)) = (AtomicBool::new(true), mpsc::channel());
    let address = mocks::http::serve(move |request, stream| {
        assert_eq!(request.method, "POST");
        let form = request.fields();
        let (status, body) = if is_first.swap(false, Ordering::SeqCst) {
            (429, json!({ "code": 20429 }))
        } else if form["To"] == "+447700900001" {
            (
                400,
                json!({ "code": 21610, "message": "+447700900001 has unsubscribed" }),
            )
        } else {
            _ = sent.send((request.target, form));
            (201, json!({ "sid": "SM1" }))
        };
        mocks::http::respond(stream, status, body.to_string())
    });
    let config = format!(
        "[post]\ninside = ['127.0.0.1']\n[[post.destinations]]\nname = 'sms'\ncarries = 'sms'\nservice = 'twilio'\n\
         to = 'http://{address}/Messages.json'\nuser = 'AC1'\nsecret = 'hush'\nfrom = 'Hall'\ncountry = '44'"
    );
    let night = Night::open(toml::from_str(&config).unwrap(), "post = ['sms']");
    for phone in ["07700 900000", "07700 900001", "+44 7700 900002"] {
        let contact = Some(pb::Contact {
            phone: phone.into(),
            ..Default::default()
        });
        night.set_contact(night.wait(night.shop.buy(1)).order_id, contact);
    }
    let mut numbers = std::collections::BTreeSet::new();
    while numbers.len() < 2 {
        let (path, form) = until("an SMS arrives", || arrived.try_recv().ok());
        assert_eq!((&*path, &*form["From"]), ("/Messages.json", "Hall"));
        assert!(
            form["Body"].starts_with("Thank you for your order for Aida."),
            "{form:?}"
        );
        numbers.insert(form["To"].clone());
    }
    assert_eq!(Vec::from_iter(numbers), ["+447700900000", "+447700900002"]);
    let shown = until("all is through", || {
        Some(night.ctl("post show EVENT")["destinations"][0].take())
            .filter(|shown| shown["waiting"] == 0)
    });
    assert_eq!(shown["set_aside"].as_array().unwrap().len(), 1);
    assert!(!shown.to_string().contains("7700900"), "{shown}");
}
