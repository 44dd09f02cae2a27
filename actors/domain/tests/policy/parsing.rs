//! Tests the parsing of policy files, including its errors and warnings.

use crate::policy::shop::{PRICES, Shop, context, parse_policy, parse_time};

#[test]
fn example_parses_with_a_bom_crlf_and_capitalised_keys() {
    let example = include_str!("../../../../config/policies/theatre.toml");
    let saved = format!("\u{feff}{}", example.replace('\n', "\r\n").replace("percent", "Percent"));
    let [a, b] = [example, &saved].map(|text| parse_policy(text).unwrap());
    assert!(a.is_sound() && a.returns.is_some());
    assert_eq!((a.returns, a.entry), (b.returns, b.entry));
}

#[test]
fn each_error_is_reported_with_its_line() {
    for (text, expected) in [
        ("transfer = \"maybe\"", "none, gift, face value, free"),
        ("entry.types = \"adlut\"", "expected one of: adult"),
        ("entry.times_a_day = 1", "need a time_zone"),
        ("entry.from = 2026-09-04T19:00:00", "2026-06-01T00:00:00+02:00"),
        ("time_zone = \"Mars\"", "not a valid time zone"),
        ("returns.refund_tiers = { before = 30 }", "not a valid duration"),
        ("returns.refund_tiers = { before = \"1 month\" }", "not a valid duration"),
        ("returns.refund_tiers = { before = 0, percent = 101 }", "0 to 100"),
        ("returns.refund_tiers = [{ before = \"1 d\" }, { before = \"24 h\" }]", "same time"),
        ("sellers = { partner = \"Nobody\" }", "unknown partner"),
        ("notifications = \"https://elsewhere.example\"", "expected one of: mail. To add a destination"),
        ("returns.exchange = { before = 0, fee = '5%' }", "is a percentage"),
        ("sellers = { partner = 1, percent = '5 €' }", "not a percentage"),
        ("refunds = 1", "unknown key \"refunds\""),
    ] {
        let error = parse_policy(&format!("\n{text}")).unwrap_err().to_string();
        assert!(error.starts_with("line 2") && error.contains(expected), "{text}: {error}");
    }
    let too_large = parse_policy(&"#".repeat(200_000)).unwrap_err();
    assert!(too_large.to_string().contains("128 KiB"));
}

#[test]
fn empty_lists_and_impossible_periods_are_errors_only_in_strict_mode() {
    let friday = "from = 2026-09-04T00:00:00+09:00, until = 2026-09-05T00:00:00+09:00";
    let on = |day| format!("entry = {{ weekdays = '{day}', {friday} }}\ntime_zone = 'Asia/Tokyo'");
    assert!(parse_policy(&on("fri")).is_ok());
    for (text, expected) in [
        ("entry = []", "list is empty"),
        ("entry.types = []", "every ticket type"),
        ("entry.sections = []", "every section"),
        ("entry.doors = []", "every door"),
        ("entry.weekdays = []", "every day"),
        ("entry = [{ doors = 'north' }, {}]", "empty entry rule"),
        ("entry = { doors = 'a', Doors = 'b' }", "appears twice"),
        ("entry.until = 1970-01-01T00:00:00Z", "never applies"),
        (&on("thu"), "never applies"),
        (&on("sat"), "never applies"),
        ("batch = { sections = 'A', channels = [] }", "every channel"),
        ("addition = { section = 'A', with = [] }", "every section"),
        ("suppliers = { partner = 1, percent = 5, sections = [] }", "must name"),
        (
            "batch = { sections = 'A', from = 2027-01-01T00:00:00Z }\nentry.until = 2026-12-01T00:00:00Z",
            "never applies",
        ),
        ("returns = []", "must be a table"),
    ] {
        let file = format!("\n{text}");
        let (policy, _, warnings) = onsale_prices::policy::read(&file, &context(), &[], parse_time).expect(text);
        assert!(policy.is_sound() && warnings[0].contains(expected), "{text}: {warnings:?}");
        let error =
            onsale_prices::policy::read_strictly(&file, &context(), &[], parse_time).expect_err(text).to_string();
        assert!(error.starts_with("line 2") && error.contains(expected), "{text}: {error}");
    }
}

#[test]
fn never_list_without_tiers_restricts_only_its_types() {
    // Log level 2 keeps the old rule, under which a `never` list without refund tiers forbids every return.
    for (level, never, refund) in [(3, "child", Some(11_000)), (3, "adult", None), (2, "child", None)] {
        let mut shop = Shop::at_level(level, PRICES, &format!("returns.never = '{never}'"));
        let order = shop.buy(1, "");
        assert_eq!(shop.refund(order, &[]).ok(), refund, "{level} {never}");
    }
}

#[test]
fn policy_that_allows_no_returns_has_a_warning() {
    for (text, warns) in [
        ("[returns]", true),
        ("returns.refund_tiers = []", true),
        ("returns.exchange.before = 0", true),
        ("returns.never = 'child'", false),
        ("returns.refund_tiers.before = 0", false),
        ("transfer = 'none'", false),
    ] {
        assert_eq!(onsale_prices::policy::warning(text).is_some(), warns, "{text}");
    }
}

/// Comparing every name with every section would take a billion steps.
#[test]
fn unknown_names_do_not_scan_the_sections() {
    let known = onsale_prices::policy::PolicyContext {
        sections: (0..40_000).map(|at| format!("Block {at}")).collect(),
        ..Default::default()
    };
    let text = format!("entry.sections = [{}]", "'?',".repeat(25_000));
    let started = std::time::Instant::now();
    let errors = onsale_prices::policy::read(&text, &known, &[], |_| None).unwrap_err();
    assert_eq!(errors.0.len(), 25_000);
    assert!(started.elapsed().as_secs() < 30);
}
