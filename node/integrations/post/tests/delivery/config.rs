//! Checks of the configuration. Nothing here is opened or called.

use onsale_post::Config;
use serde_json::{Value, json};

/// Returns a valid configuration with one key of its destination replaced. "hush" stands for a secret.
fn config_with(key: &str, value: Value) -> serde_json::Result<Config> {
    let mut destination = json!({ "name": "a", "to": "https://a.example/hush", "secret": "hush" });
    destination[key] = value;
    serde_json::from_value(json!({ "allow_private": ["Printer"], "destinations": [destination] }))
}

#[test]
fn error_names_its_key_and_no_secret() {
    for (key, value) in [
        ("name", json!("A")),
        ("per_s", json!(0)),
        ("connections", json!(0)),
        ("connections", json!(65)),
        ("oauth", json!({ "client_secret": "hush" })),
        ("timeout_ms", json!(0)),
        ("secret", json!("")),
        ("secret", json!("whsec_hush!")),
        ("user", json!("a")),
        ("to", json!("file:")),
        ("to", json!("ftp://a.example")),
        ("to", json!("http://a.example")),
        ("to", json!("https://[::1]")),
        ("to", json!("https://a.example:99999")),
        ("to", json!("https://a:hush@a.example")),
    ] {
        let config = config_with(key, value).unwrap();
        let error = config.check().unwrap_err();
        assert!(error.contains(&format!("].{key}: ")), "{error}");
        assert!(!format!("{error} {config:?}").contains("hush"));
    }
}

#[test]
fn table_is_validated_as_a_whole() {
    assert!(config_with("unknown", json!(1)).is_err());
    let mut config = config_with("to", json!("http://printer")).unwrap();
    config.check().unwrap();
    config.destinations.push(config.destinations[0].clone());
    assert!(config.check().unwrap_err().contains("twice"));
    config.allow_private.push("10.0.0.0/33".into());
    let error = config.check().unwrap_err();
    assert!(error.starts_with("notifications.allow_private"));
}
