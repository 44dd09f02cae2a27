//! Errors and warnings for files and settings that would not have the intended effect.

use crate::admin::matrix::fixture::{PRICES, TestNode};
use crate::support::program::as_operator;

#[test]
fn mistakes_are_reported_with_their_line_and_cause() {
    let node = TestNode::start();
    let event = node.add_event("Theatre").to_string();
    let start = r#"{"starts_at": "2090-06-01T18:00:00Z"}"#;
    node.call_ok("PATCH", &format!("/v1/events/{event}"), start);
    let run = |args: &str, file: &str| {
        std::fs::write(node.local.directory().join("file"), file).unwrap();
        let output = as_operator(&node.local, 0, "ctl")
            .args(args.replace("EVENT", &event).split(' '))
            .current_dir(node.local.directory())
            .output()
            .unwrap();
        let stderr = String::from_utf8(output.stderr).unwrap();
        (output.status.success(), stderr)
    };
    // Runs `ctl` on a file with this text, and asserts whether it succeeds and what its warning or error contains.
    let assert_reported = |args, file: &str, is_accepted, cause: &str| {
        let (succeeded, errors) = run(args, file);
        assert!(succeeded == is_accepted && errors.contains(cause), "{file}: {errors}");
    };
    let assert_warns = |args, file: &str, cause: &str| assert_reported(args, file, true, cause);
    let (prices, policy) = ("prices set EVENT file", "policy set EVENT file");
    for (key, is_accepted, cause) in [
        ("best_of = 'a\u{202e}b'", false, "right-to-left"),
        ("until = 2020-01-01T00:00:00Z", true, "price list, line 4: `until` has passed"),
        ("codes = 'SPRING-1'", true, "also a promo code"),
        ("from = 2091-01-01T00:00:00Z", true, "after the end"),
    ] {
        let rule = format!("{PRICES}rule = {{ id = 'spring1', kind = 'percent', off = 5, {key} }}");
        assert_reported(prices, &rule, is_accepted, cause);
    }
    let entry = "entry.until = 2092-01-01T00:00:00Z";
    assert_eq!(run(policy, entry), (true, String::new()));
    let late = "reminder = { at = 2089-01-01T00:00:00Z, sale_opens = 2093-01-01T00:00:00Z }";
    assert_warns(policy, &format!("{entry}\n{late}"), "never applies");
    let fee = "step = 0.05\nfee = { name = 'Booking', amount = 1.51 }";
    let unrounded_fee = format!("{PRICES}{fee}");
    assert_warns(prices, &unrounded_fee, "charged as it is written");
    let unrounded_rule = format!("{PRICES}step = 0.05\nrule = {{ id = 'odd', kind = 'amount', off = 1.51 }}");
    assert_reported(prices, &unrounded_rule, false, "must be multiples of `step`");
    let early_entry = entry.replace("2092", "2089");
    assert_warns(policy, &early_entry, "before the event starts");
    assert_reported(policy, "entry.doors = 'north, south'", false, "one door");
    assert_reported(policy, "returns.exchange.before = 0", false, "would end all refunds");
    assert_reported(policy, "# No rules", false, "--reset");
    assert_warns("policy set EVENT --reset", "", "only the default rules");

    let expired_key = "keys add --role sre --until 2020-01-01T00:00Z";
    assert_warns(expired_key, "", "has passed");
    let misspelt_organiser = "keys add --role scanner --organiser Théâtre";
    assert_warns(misspelt_organiser, "", "Theatre");

    let path = format!("/v1/events/{event}/queue");
    node.post(&path, r#"{"lobby_at": "2089-01-01T09:00:00Z", "opens_at": "2089-01-01T10:00:00Z", "per_minute": 0}"#);
    assert_warns("queue set EVENT --max-active 0", "", "admits nobody");
    // A period that ends before it starts is not an error on these routes. `get` asserts success.
    let backwards = "from=2089-02-01T00:00:00Z&until=2089-01-01T00:00:00Z";
    for route in ["reports/orders", "catalogue", "audit"] {
        node.get(&format!("/v1/{route}?{backwards}"));
    }

    let queue = "name = 'A'\nplan = 'a'\n[queue]\nlobby_at = 2099-01-01T09:00:00Z\nopens_at = 2099-01-01T10:00:00Z";
    for (key, value) in [("pass_tickets", "0"), ("pass_ttl_s", "0"), ("lanes", "[{ weight = 0 }]")] {
        assert_reported(
            "events apply file",
            &format!("{queue}\n{key} = {value}"),
            false,
            &format!("file: line 6: {key}: "),
        );
    }
}
