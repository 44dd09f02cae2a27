//! Notifications through an SMS service that throttles the first request and rejects one unsubscribed number.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc;

use serde_json::json;

use super::*;

#[test]
fn throttled_sms_is_retried_and_rejected_sms_blocks_no_others() {
    let (is_first, (sender, receiver)) = (AtomicBool::new(true), mpsc::channel());
    let address = onsale_mocks::http::serve(move |request, stream| {
        assert_eq!(request.method, "POST");
        let form = request.fields();
        let (status, body) = if is_first.swap(false, Ordering::SeqCst) {
            (429, json!({ "code": 20429 }))
        } else if form["To"] == "+447700900001" {
            (400, json!({ "code": 21610, "message": "+447700900001 has unsubscribed" }))
        } else {
            _ = sender.send((request.target, form));
            (201, json!({ "sid": "SM1" }))
        };
        onsale_mocks::http::respond(stream, status, body.to_string())
    });
    let config = format!(
        "[notifications]\nallow_private = ['127.0.0.1']\n[[notifications.destinations]]\nname = 'sms'\ncarries = 'sms'\nservice = 'twilio'\n\
         to = 'http://{address}/Messages.json'\nuser = 'AC1'\nsecret = 'hush'\nfrom = 'Hall'\ncountry = '44'"
    );
    let sale = TestSale::open(toml::from_str(&config).unwrap(), "notifications = ['sms']");
    for phone in ["07700 900000", "07700 900001", "+44 7700 900002"] {
        let contact = Some(pb::Contact { phone: phone.into(), ..Default::default() });
        sale.set_contact(sale.block_on(sale.shop.buy(1)).order_id, contact);
    }
    let mut numbers = std::collections::BTreeSet::new();
    while numbers.len() < 2 {
        let (path, form) = until("an SMS arrives", || receiver.try_recv().ok());
        assert_eq!((&*path, &*form["From"]), ("/Messages.json", "Hall"));
        assert!(form["Body"].starts_with("Thank you for your order for Aida."), "{form:?}");
        numbers.insert(form["To"].clone());
    }
    assert_eq!(Vec::from_iter(numbers), ["+447700900000", "+447700900002"]);
    let status = until("no message is waiting", || {
        Some(sale.ctl("notifications show EVENT")["destinations"][0].take()).filter(|status| status["waiting"] == 0)
    });
    // The rejected message is listed as undeliverable, without its phone number.
    assert_eq!(status["set_aside"].as_array().unwrap().len(), 1);
    assert!(!status.to_string().contains("7700900"), "{status}");
}
