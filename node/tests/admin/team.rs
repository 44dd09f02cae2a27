//! Invitations, passwords and roles of team members. The browser tests cover emails and sign-in at a provider.

use serde_json::{Value, json};

use crate::admin::client::{self, ApiCall, Reply, until};
use crate::admin::matrix::fixture::{CIRCUS, OPERA, TestNode, best_hold, id, id_text, now_ms, rfc3339};
use onsale_mocks::smtp::Smtp;

pub const PASSWORD: &str = "correct horse battery";

pub fn post_public(node: &TestNode, path: &str, body: Value) -> Reply {
    let request = ApiCall::anonymous("POST", path).header("x-onsale-console", "1");
    request.body(&body.to_string()).send_to(&node.local.nodes()[0].http_address)
}

/// Follows an invitation or reset link, and sets `PASSWORD`.
pub fn accept(node: &TestNode, invitation: &Reply) -> Reply {
    assert_eq!(invitation.status, 200, "{}", invitation.text());
    let invitation = invitation.json();
    let token = invitation["link"].as_str().unwrap().rsplit('=').next();
    let body = json!({ "token": token, "new_password": PASSWORD });
    post_public(node, "/v1/password", body)
}

/// Extracts the session token from a sign-in response.
pub fn session(signed_in: &Reply) -> String {
    assert_eq!(signed_in.status, 200, "{}", signed_in.text());
    let cookie = signed_in.header("set-cookie");
    cookie.split(['=', ';']).nth(1).unwrap().into()
}

fn invite(node: &TestNode, caller: &str, email: &str, roles: &[&str]) -> Reply {
    let body = json!({ "email": email, "roles": roles, "organiser": OPERA, "console_url": "https://inviter.example" });
    node.call_as(caller, "POST", "/v1/team", &body.to_string())
}

#[test]
fn invited_clerk_joins_sells_and_changes_the_password() {
    let mut node = TestNode::start_with(|config| config.http.public_url = "https://office.example/tickets/".into());
    let (_, owner) = node.add_key(json!({ "role": "organiser", "organiser": OPERA }));
    let email = " Kim+Till@Bühne.example";
    let path = "/v1/team/kim%2Btill%40xn--bhne-0ra.example";
    let first = invite(&node, &owner, email, &["scanner", "Box office"]);
    let link = "https://office.example/tickets/#invite=";
    assert!(first.text().contains(link), "{}", first.text());
    assert_eq!(invite(&node, &owner, email, &["scanner"]).problem_reason(), "ALREADY_EXISTS");
    let no_password = json!({ "name": email, "password": "" });
    assert_eq!(post_public(&node, "/v1/session", no_password).status, 401);

    let renew = || node.call_as(&owner, "POST", &format!("{path}/link"), "{}");
    let second = renew();
    assert_eq!(accept(&node, &first).status, 401, "the link was replaced");
    let joined = accept(&node, &second);
    assert_eq!(joined.json()["roles"], json!(["box-office", "scanner"]));
    assert_eq!(accept(&node, &second).status, 401, "the link was used");

    // The clerk sells at the counter as the reserved partner 60001, but cannot use the partner API.
    let (clerk, event) = (session(&joined), node.add_event(OPERA));
    node.put_on_sale(event);
    let counter = |key: &str, route: &str, body: Value| {
        let path = format!("/v1/events/{event}/counter/{route}");
        node.call_as(key, "POST", &path, &body.to_string())
    };
    let hold = |key: &str| counter(key, "holds", json!({ "lines": [{ "quantity": 1 }] }));
    let body = json!({ "hold_id": hold(&clerk).json()["hold_id"], "payment_reference": "cash" });
    let order = counter(&clerk, "orders", body).json();
    let order_id = order["order_id"].as_str().unwrap();
    let sold = node.get(&format!("/v1/events/{event}/orders/{order_id}"));
    assert!(sold.to_string().contains(r#""partner_id":60001"#), "{sold}");
    assert_eq!(node.post("/v1/partners", r#"{"name": "Kiosk"}"#)["partner_id"], 2);
    let as_partner = node.rpc::<_, ()>(Some(&format!("Bearer {clerk}")), "place_hold", best_hold(event, 1));
    assert_eq!(as_partner.unwrap_err().code(), tonic::Code::Unauthenticated);

    // A role change applies to the running session. A password change ends it, and invalidates pending links.
    let demotion = node.call_as(&owner, "PUT", path, r#"{"roles": ["scanner"]}"#);
    assert_eq!(demotion.status, 200);
    let reset = renew();
    assert_eq!(hold(&clerk).status, 403);
    let change = |old: &str, new: &str| {
        let body = json!({ "name": email, "password": old, "new_password": new });
        post_public(&node, "/v1/password", body)
    };
    assert_eq!(change("wrong", "a much better password").status, 400);
    assert_eq!(change(PASSWORD, "short").status, 400);
    let changed = session(&change(PASSWORD, "a much better password"));
    let status = |key: &str| node.call_as(key, "GET", "/v1/session", "").status;
    assert_eq!([status(&clerk), status(&changed)], [401, 200]);
    assert_eq!(accept(&node, &reset).status, 401);
    let audit = node.call_as(&owner, "GET", "/v1/audit?route=password", "").json();
    assert_eq!(audit["records"][1]["change"]["actor"], "kim+till@xn--bhne-0ra.example");

    // Inviting a removed member again revives neither old sessions nor old links.
    let removal = node.call_as(&owner, "DELETE", &path.replace("team", "keys"), "");
    assert_eq!(removal.status, 204);
    assert_eq!(invite(&node, &owner, email, &["scanner"]).status, 200);
    assert_eq!([status(&changed), accept(&node, &first).status], [401, 401]);
}

#[test]
fn organiser_cannot_gain_more_access_through_the_team() {
    // `notifications.allow_private` lists the private hosts that the node may call. Allow none.
    let mut node = TestNode::start_with(|config| config.notifications.allow_private.clear());
    let operator = node.local.operator_key().to_owned();
    let invitation = invite(&node, &operator, "owner@opera.example", &["organiser"]);
    let owner = session(&accept(&node, &invitation));
    let (_, temporary) =
        node.add_key(json!({ "role": "organiser", "organiser": OPERA, "until": rfc3339(now_ms() + 86_400_000) }));
    let (_, outsider) = node.add_key(json!({ "role": "organiser", "organiser": CIRCUS }));
    node.add_key(json!({ "role": "box-office", "organiser": OPERA, "partner_id": 1, "log_in": "agency" }));
    let edit = |caller: &str, name: &str, roles: &[&str]| {
        let (path, body) = (format!("/v1/team/{name}"), json!({ "roles": roles }));
        node.call_as(caller, "PUT", &path, &body.to_string()).status
    };

    let removal = node.call_as(&temporary, "DELETE", "/v1/keys/owner@opera.example", "");
    assert_eq!(removal.status, 403, "the owner's access lasts longer");

    // An organiser cannot grant a role that it lacks, or access that outlasts its own.
    let link = invite(&node, &owner, "eve@opera.example", &["scanner"]);
    let invite_new = |caller: &str, roles: &[&str]| invite(&node, caller, "new@opera.example", roles).status;
    for role in ["operator", "auditor", "sre"] {
        assert_eq!(invite_new(&owner, &["scanner", role]), 403);
        let self_promotion = edit(&owner, "owner@opera.example", &["organiser", role]);
        assert_eq!(self_promotion, 403);
    }
    assert_eq!(invite_new(&owner, &["partner"]), 400);
    assert_eq!(invite_new(&temporary, &["scanner"]), 403);
    assert_eq!(edit(&owner, "owner@opera.example", &["scanner"]), 403, "nobody would be left to manage the team");
    assert_eq!(edit(&operator, "eve@opera.example", &["scanner", "auditor"]), 200);
    assert_eq!(accept(&node, &link).status, 401, "the organiser's link does not open an auditor's account");
    // Nor can it reset or edit a member who has more access, or who belongs to another organiser.
    for (caller, name, status) in [
        (&owner, "eve@opera.example", 403),
        (&owner, "agency", 403),
        (&temporary, "owner@opera.example", 403),
        (&outsider, "owner@opera.example", 404),
    ] {
        let renewal = node.call_as(caller, "POST", &format!("/v1/team/{name}/link"), "{}");
        assert_eq!(renewal.status, status, "{name}");
        assert_eq!(edit(caller, name, &["scanner"]), status, "{name}");
    }
    let removal = node.call_as(&owner, "DELETE", "/v1/keys/eve@opera.example", "");
    assert_eq!(removal.status, 403);
    let team = node.call_as(&outsider, "GET", "/v1/team", "").text();
    assert!(!team.to_lowercase().contains("opera"));

    // An identity provider cannot point at a private address, and a temporary key cannot set one at all.
    let private = format!("http://{}", node.local.nodes()[0].http_address);
    let provider = json!({ "name": "Work", "issuer": private, "client_id": "console" }).to_string();
    let save = |caller: &str| node.call_as(caller, "PUT", "/v1/identity-provider", &provider);
    assert!(save(&owner).text().contains("not a public address"));
    assert_eq!(save(&temporary).status, 403);
}

#[test]
fn keys_and_links_end_with_the_access_behind_them() {
    let node = TestNode::start();
    let create = |caller: &str| {
        let body = json!({ "role": "organiser", "organiser": OPERA }).to_string();
        let key = node.call_as(caller, "POST", "/v1/keys", &body).json();
        ["key_id", "key"].map(|field| key[field].as_str().unwrap().to_owned())
    };
    let rotate = |[id, old]: [String; 2]| {
        let [_, new] = create(&old);
        node.call_ok("DELETE", &format!("/v1/keys/{id}?with_created=false"), "");
        new
    };
    let status = |key: &str| node.call_as(key, "GET", "/v1/gate/device", "").status;
    let owner = rotate(create(node.local.operator_key()));
    let pairing = json!({ "name": "Phone", "events": [node.add_event(OPERA)] }).to_string();
    for (method, route, body) in [("PUT", "team", r#"{"roles": ["scanner"]}"#), ("DELETE", "keys", "")] {
        let [name, joined, invited] = ["manager", "joined", "invited"].map(|it| format!("{it}@{route}.example"));
        let manager = session(&accept(&node, &invite(&node, &owner, &name, &["organiser"])));
        let key = rotate(create(&manager));
        let colleague = session(&accept(&node, &invite(&node, &manager, &joined, &["scanner"])));
        let reset = node.call_as(&manager, "POST", &format!("/v1/team/{joined}/link"), "{}");
        let invitation = invite(&node, &key, &invited, &["organiser"]);
        let code = node.call_as(&key, "POST", "/v1/gate/pairings", &pairing).json();
        let pair = json!({ "code": code["code"], "device": "0123456789abcdef" });
        let phone = post_public(&node, "/v1/gate/pair", pair).json();
        let holders = [key.as_str(), phone["key"].as_str().unwrap(), colleague.as_str()];

        let preview = |query: &str| node.get(&format!("/v1/team/{name}/derived-access{query}"));
        assert_eq!(preview("?roles=scanner,organiser"), json!({ "keys": [], "links": [] }));
        assert_eq!(preview("")["links"], json!([invited, joined]));
        assert_eq!(preview("?roles=scanner")["keys"].as_array().unwrap().len(), 2);
        assert_eq!(holders.map(status), [200; 3]);
        let query = if method == "DELETE" { "?with_created=false" } else { "" };
        node.call_ok(method, &format!("/v1/{route}/{name}{query}"), body);
        assert_eq!(holders.map(status), [401, 401, 200]);
        assert_eq!([reset, invitation].map(|it| accept(&node, &it).status), [401; 2]);
        let again = node.call_as(&owner, "POST", &format!("/v1/team/{invited}/link"), "{}");
        assert_eq!(accept(&node, &again).status, 200);
    }
}

#[test]
fn leaver_keeps_neither_a_login_nor_an_invitation() {
    let node = TestNode::start();
    let create = |caller: &str, log_in: Option<&str>| {
        let body = json!({ "role": "organiser", "organiser": OPERA, "log_in": log_in });
        let key = node.call_as(caller, "POST", "/v1/keys", &body.to_string()).json();
        key["key"].as_str().unwrap().to_owned()
    };
    let owner = create(node.local.operator_key(), None);
    let [first, second] = ["a@opera.example", "b@opera.example"]
        .map(|name| session(&accept(&node, &invite(&node, &owner, name, &["organiser"]))));
    create(&first, Some("spare"));
    let preview = node.get("/v1/team/a@opera.example/derived-access");
    assert_eq!(preview["keys"][0]["key_id"], "spare");
    node.call_ok("DELETE", "/v1/keys/a@opera.example", "");
    assert!(!node.get("/v1/team").to_string().contains("spare"));

    let key = create(&second, None);
    let invitation = invite(&node, &key, "c@opera.example", &["organiser"]);
    node.call_ok("POST", "/v1/team/b@opera.example/take-over-keys", "");
    node.call_ok("DELETE", "/v1/keys/b@opera.example?with_created=false", "");
    assert_eq!(node.call_as(&key, "GET", "/v1/team", "").status, 200);
    assert_eq!(accept(&node, &invitation).status, 401);
}

#[test]
fn retried_requests_add_one_key_or_member() {
    let send = |path: &str, key: &str, body: &Value, node| {
        client::post(path, &body.to_string()).header("idempotency-key", key).send(node)
    };
    for log_in in [None, Some("retried")] {
        let key = id_text(&id());
        let mut body = json!({ "role": "scanner", "organiser": "Retries", "log_in": log_in });
        // Send the request twice to the first node, then to the second.
        let [first, second, elsewhere] = [0, 0, 1].map(|node| send("/v1/keys", &key, &body, node).json());
        assert!(first["key"].is_string() && elsewhere["key"].is_string(), "{first} {elsewhere}");
        assert_eq!(first, second);
        body["role"] = "organiser".into();
        assert_eq!(send("/v1/keys", &key, &body, 1).problem_reason(), "KEY_REUSED");
    }
    let (key, body) =
        (id_text(&id()), json!({ "email": "kim@retries.example", "roles": ["scanner"], "organiser": "Retries" }));
    assert_eq!([0, 1].map(|node| send("/v1/team", &key, &body, node).status), [200, 200]);
    until("each request has left one entry", || {
        let keys = client::get("/v1/keys").send(1).text();
        (keys.matches("Retries").count() == 3).then_some(())
    });
}

#[test]
fn sessions_and_links_depend_on_the_master_key() {
    let mut node = TestNode::start();
    let operator = node.local.operator_key().to_owned();
    let signed_in = session(&accept(&node, &invite(&node, &operator, "a@opera.example", &["scanner"])));
    let invitation = invite(&node, &operator, "b@opera.example", &["scanner"]);
    let [own, other] = ["master.key", "other.key"].map(|name| node.local.directory().join(name));
    std::fs::write(&other, "ab".repeat(32)).unwrap();
    // The same data with another master key stands for a copy of the data directory.
    for (file, status) in [(other, 401), (own, 200)] {
        node.local.kill(0);
        node.local.reconfigure(0, |config| config.privacy.master_key.clone_from(&file)).unwrap();
        node.local.restart(0).unwrap();
        node.local.wait_ready(0, std::time::Duration::from_secs(60)).unwrap();
        assert_eq!(node.call_as(&signed_in, "GET", "/v1/session", "").status, status);
        assert_eq!(accept(&node, &invitation).status, status);
    }
}

#[test]
fn shared_mail_server_sends_no_link_to_a_site_that_an_organiser_chose() {
    let (mut node, smtp) = (TestNode::start(), Smtp::start());
    node.call_ok("PUT", "/v1/mail-server", &smtp.settings().to_string());
    let [(_, owner), _] = [OPERA, CIRCUS].map(|it| node.add_key(json!({ "role": "organiser", "organiser": it })));
    let invitation = invite(&node, &owner, "a@opera.example", &["scanner"]).json();
    assert!(invitation["email_error"].to_string().contains("http.public_url"), "{invitation}");
    assert_eq!(invite(&node, node.local.operator_key(), "c@opera.example", &["scanner"]).json()["emailed"], true);

    let staff = json!({ "email": "ops@example.org", "roles": ["sre"], "console_url": "https://inviter.example" });
    node.post("/v1/team", &staff.to_string());
    assert_eq!(invite(&node, &owner, "b@opera.example", &["scanner"]).json()["emailed"], true);
}

#[test]
#[ignore = "slow: makes over 10,000 calls"]
fn looping_key_is_slowed_down_alone() {
    let mut node = TestNode::start();
    let [(_, looping), (_, other)] = [(); 2].map(|()| node.add_key(json!({ "role": "organiser", "organiser": OPERA })));
    let path = format!("/v1/events/{}/orders/1/cancel", node.add_event(OPERA));
    let is_busy = |key: &str| node.call_as(key, "POST", &path, "{").status == 429;
    let admitted = (0..20_000).position(|_| is_busy(&looping));
    assert!(admitted.is_some_and(|count| count >= 10_000), "{admitted:?}");
    assert!(!is_busy(&other));
    assert_eq!(node.call_as(&looping, "GET", "/v1/team", "").status, 200);
}
