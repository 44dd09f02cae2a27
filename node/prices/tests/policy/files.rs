//! Files as people save them, and their faults.

use domain::stored::Stored as _;

use crate::policy::shop::read;

/// A key, the name that it was released with, and a value.
const RENAMED: [(&str, &str, &str); 3] = [
    ("transfer", "handover", "'face value'"),
    ("notifications", "post", "'mail'"),
    (
        "returns.refund_tiers",
        "returns.ladder",
        "{ before = '48 h', percent = 80 }",
    ),
];

#[test]
fn both_names_of_a_key_store_the_same_bytes() {
    let stored = |text: &str| {
        let mut policy = read(&format!("returns.never = 'press'\n{text}")).unwrap();
        policy.source.clear();
        policy.to_bytes()
    };
    for (name, released, value) in RENAMED {
        let [new, old] = [name, released].map(|key| stored(&format!("{key} = {value}")));
        assert_eq!(new, old, "{name}");
        assert_ne!(new, stored(""), "{name}");
    }
}

#[test]
fn both_names_of_a_key_at_once_are_an_error() {
    for (name, released, value) in RENAMED {
        let errors = read(&format!("{name} = {value}\n{released} = {value}")).unwrap_err();
        assert_eq!((errors.0.len(), errors.0[0].line), (1, 2), "{errors}");
        assert!(errors.0[0].what.contains("is an older name"), "{errors}");
    }
}

#[test]
fn the_example_is_read_however_it_was_saved() {
    let example = include_str!("../../../../config/policies/theatre.toml");
    let saved = format!(
        "\u{feff}{}",
        example.replace('\n', "\r\n").replace("percent", "Percent")
    );
    let [a, b] = [example, &saved].map(|text| read(text).unwrap());
    assert!(a.is_sound() && a.returns.is_some());
    assert_eq!((a.returns, a.entry), (b.returns, b.entry));
}

#[test]
fn each_fault_is_named_with_its_line() {
    for (text, words) in [
        ("handover = \"maybe\"", "none, gift, face value, free"),
        ("entry.types = \"adlut\"", "expected one of: adult"),
        ("entry.times_a_day = 1", "need a time_zone"),
        (
            "entry.from = 2026-09-04T19:00:00",
            "2026-06-01T00:00:00+02:00",
        ),
        ("time_zone = \"Mars\"", "not a valid time zone"),
        ("returns.ladder = { before = 30 }", "not a valid duration"),
        (
            "returns.ladder = { before = \"1 month\" }",
            "not a valid duration",
        ),
        ("returns.ladder = { before = 0, percent = 101 }", "0 to 100"),
        (
            "returns.ladder = [{ before = \"1 d\" }, { before = \"24 h\" }]",
            "same time",
        ),
        ("sellers = { partner = \"Nobody\" }", "unknown partner"),
        (
            "post = \"https://elsewhere.example\"",
            "expected one of: mail. To add a destination",
        ),
        ("refunds = 1", "unknown key \"refunds\""),
    ] {
        let said = read(&format!("\n{text}")).unwrap_err().to_string();
        assert!(
            said.starts_with("line 2") && said.contains(words),
            "{text}: {said}"
        );
    }
    assert!(
        read(&"#".repeat(200_000))
            .unwrap_err()
            .to_string()
            .contains("128 KiB")
    );
}
