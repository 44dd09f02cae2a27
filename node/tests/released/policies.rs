//! Checks that a stored policy whose keys have their former names can be read, edited and written back.

use serde_json::json;

use super::fixture::Fixture;
use super::http::HttpClient;
use super::release::V0_4;

#[test]
fn stored_policy_with_former_keys_is_edited_and_written_back() {
    let mut fixture = Fixture::start(V0_4, "one-node");
    // The policy names destinations, which the recorded configuration lacks.
    fixture.resume_work();
    fixture.confirm_clock();
    let local = fixture.local();
    let event: u64 = fixture.player.fill_placeholders("{gala}").parse().unwrap();
    let http = HttpClient::new(&local.nodes()[0].http_address);
    let call = |method, route: &str, body: &str| {
        let path = format!("/v1/events/{event}/{route}");
        let reply = http.call(local.operator_key(), method, &path, body.as_bytes());
        assert_eq!(reply.status, 200, "{method} {path}: {}", reply.json());
        reply.json()
    };
    let read = || call("GET", "policy", "")["source"].as_str().unwrap().to_owned();
    let text = read();
    assert!(text.starts_with("transfer = \"free\""), "{text}");

    let mut policy = call("GET", "terms", "")["policy"].take();
    assert_eq!(policy["text"], text);
    policy["values"]["transfer"] = "gift".into();
    let edit = json!({ "policy": { "base": text, "values": policy["values"] } });
    call("PATCH", "terms", &edit.to_string());
    assert_eq!(read(), text.replace("\"free\"", "\"gift\""));

    local.api().set_policy(event, &text).unwrap();
    assert_eq!(read(), text);
}
