//! Files as people save them, and their faults.

use crate::policy::shop::read;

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
            "expected one of: mail",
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
