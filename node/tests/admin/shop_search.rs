//! The shop's search for a kind of event in the buyer's language.

use super::shop_health::until_health;
use crate::admin::client::{ApiCall, until};
use crate::admin::matrix::fixture::TestNode;

#[test]
fn title_that_names_a_kind_does_not_hide_its_events() {
    let node = TestNode::start_with(|config| config.shop.limit_factor = 0);
    let plan = node.post("/v1/plans/convert", "[[section]]\nname = 'Floor'\nplaces = 9")["plan"].to_string();
    for (name, kind) in [("Konzertmeister", "theatre"), ("Bolero", "concert"), ("Turner", "exhibition")] {
        let created = node.post(&format!("/v1/events?name={name}&test_mode=true"), &plan);
        let event = format!("/v1/events/{}", created["event_id"]);
        node.put(&format!("{event}/listing"), &format!(r#"{{"kind": "{kind}", "city": "Bonn"}}"#));
        node.post(&format!("{event}/open"), "");
    }
    let shop = until_health(&node.local, 0, 200, "ok");
    for (words, shown, absent) in [
        ("Ausstellungen+Bonn", "Turner", "Bolero"),
        ("Konzert+Bonn", "Konzertmeister", "Turner"),
        ("Konzert+Bonn", "/de/search?q=concert+Bonn", "Turner"),
        ("concert+Bonn", "Bolero", "Turner"),
    ] {
        until(&format!("{words} shows {shown}"), || {
            let page = ApiCall::anonymous("GET", &format!("/de/search?q={words}")).send_to(&shop).text();
            (page.contains(shown) && !page.contains(absent)).then_some(())
        });
    }
}
