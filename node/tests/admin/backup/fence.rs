//! A lost server comes back by itself. It reaches its backup, but not its replacement.

use super::*;

#[test]
fn old_server_neither_sells_nor_admits_after_its_replacement_has_started() {
    let target = tempfile::tempdir().unwrap();
    let config = backup_config(target.path());
    let mut old = crate::support::nodes::start(1, config.clone());
    let event = open_event(&old);
    let order = sell(&old, event, 0);
    let code = tickets(&old, event, &order)[0]["code"].clone();
    until_backed_up(&config);
    old.kill(0);

    let spare = SpareNode::replacing(&old);
    spare.restore(&config.backup.to, None).unwrap();
    assert!(!target.path().join("fences").exists(), "only the first start writes the fence");
    let mut new = spare.start();
    sell(&new, event, 1);
    new.kill(0);

    old.restart(0).unwrap();
    until("the console shows the problem", || {
        let address = &old.nodes()[0].http_address;
        std::net::TcpStream::connect(address).ok()?;
        ApiCall::new(&old, "GET", "/v1/problems").send_to(address).text().contains("\"fenced\"").then_some(())
    });
    let cart = json!({ "lines": [{ "seats": [{ "section": 0, "seat": 1 }] }] });
    for (path, body) in [("counter/holds", cart), ("gate/redeem", json!({ "gate": "north", "code": code }))] {
        let request = ApiCall::new(&old, "POST", &format!("/v1/events/{event}/{path}")).body(&body.to_string());
        let response = request.send_to(&old.nodes()[0].http_address);
        assert_eq!(response.status, 503, "{path}: {}", response.text());
        assert_contains(&response.text(), "has replaced this cluster");
        assert_eq!(response.json()["retry"], "never");
    }
}
