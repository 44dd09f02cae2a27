//! Second factors across two nodes. The browser tests cover emails, single sign-on and stale sessions.

use serde_json::{Value, json};

use crate::admin::client::{self, ApiCall, Reply, until};
use crate::admin::matrix::fixture::{OPERA, TestNode, now_ms};
use crate::admin::team::{accept, session};

const NAME: &str = "owner@factors.example";
const PASSWORD: &str = "correct horse battery";
const REQUIRED: &str = "SECOND_FACTOR_REQUIRED";

fn call(token: &str, method: &'static str, path: &str) -> ApiCall {
    ApiCall::anonymous(method, path).header("x-onsale-console", "1").header("authorization", &format!("Bearer {token}"))
}

fn post(token: &str, path: &str, body: Value) -> Reply {
    call(token, "POST", path).body(&body.to_string()).send(0)
}

fn sign_in(code: &str, node: usize) -> Reply {
    let body = json!({ "name": NAME, "password": PASSWORD, "code": code });
    call("", "POST", "/v1/log-in").body(&body.to_string()).send(node)
}

fn follow(link: &Value, code: &str) -> Reply {
    let token = link["link"].as_str().unwrap().rsplit('=').next();
    post("", "/v1/password", json!({ "token": token, "new_password": PASSWORD, "code": code }))
}

#[test]
fn required_factor_guards_every_way_into_an_account() {
    let events = |token: &str, node| call(token, "GET", "/v1/events").send(node);
    let member = json!({ "email": NAME, "roles": ["organiser"], "organiser": "Factors" });
    let first = session(&follow(&client::post("/v1/team", &member.to_string()).send(0).json(), ""));
    let require = call(&first, "PUT", "/v1/second-factor-policy").body(r#"{"required": true}"#).send(0);
    assert_eq!(require.status, 204, "{}", require.text());
    assert_eq!(events(&first, 0).problem_reason(), "SECOND_FACTOR_NOT_SET_UP");

    let secret = post(&first, "/v1/second-factor-secret", json!({})).json();
    let secret = secret["secret"].as_str().unwrap();
    let key = data_encoding::BASE32.decode(secret.as_bytes()).unwrap();
    let step = now_ms() / 30_000;
    let [now, next] = [step, step + 1].map(|step| onsale_tickets::rotating::password(&key, step, 6));
    let enrol =
        |token: &str, code: &str| post(token, "/v1/second-factor", json!({ "secret": secret, "new_code": code }));
    assert_eq!(enrol(&first, "12345").status, 400);
    let enrolled = enrol(&first, &now);
    let (owner, codes) = (session(&enrolled), enrolled.json());
    let recovery = |index: usize| codes["recovery_codes"][index].as_str().unwrap();
    assert_eq!(events(&first, 0).status, 401);
    until("the other node has the factor", || (events(&owner, 1).status == 200).then_some(()));

    // Neither the password, a reset link nor the session replaces a code.
    let link = client::post(&format!("/v1/team/{NAME}/link"), "{}").send(0).json();
    let change = json!({ "name": NAME, "password": PASSWORD, "new_password": PASSWORD });
    for refused in [sign_in("", 0), follow(&link, ""), post("", "/v1/password", change), enrol(&owner, &now)] {
        assert_eq!(refused.problem_reason(), REQUIRED);
    }
    let removal = post(&owner, "/v1/second-factor-removal", json!({ "code": next }));
    assert_eq!(removal.problem_reason(), "FORBIDDEN");
    let challenge = json!({ "challenge": owner, "code": next });
    assert_eq!(post("", "/v1/session", challenge).status, 401);

    let statuses = std::thread::scope(|scope| {
        let code = next.as_str();
        let attempts = [0, 1].map(|node| scope.spawn(move || sign_in(code, node).status));
        attempts.map(|attempt| attempt.join().unwrap())
    });
    assert_eq!(statuses.iter().filter(|it| **it == 200).count(), 1, "{statuses:?}");

    // Failures at one node lock the other too, but not against a recovery code.
    until("the codes are locked", || (follow(&link, &now).status == 429).then_some(()));
    let locked = until("the other node has the lock", || Some(sign_in(&now, 1)).filter(|it| it.status != 409));
    assert!(locked.text().contains("too many incorrect codes"), "{}", locked.text());
    let recovered = session(&follow(&link, &recovery(0).to_lowercase()));
    assert_eq!(sign_in(recovery(0), 0).problem_reason(), REQUIRED);

    let reset = format!("/v1/team/{NAME}/second-factor");
    assert_eq!(call(&recovered, "DELETE", &reset).send(0).status, 403);
    assert_eq!(client::delete(&reset).send(0).status, 204);
    assert_eq!(events(&recovered, 0).status, 401);
    let token = sign_in("", 0).json();
    assert_eq!(events(token["token"].as_str().unwrap(), 0).problem_reason(), "SECOND_FACTOR_NOT_SET_UP");
}

#[test]
fn public_console_requires_a_factor_of_members_who_can_redirect_money() {
    let node = TestNode::start_with(|config| config.http.public_url = "https://office.example".into());
    let [manager, clerk] = ["organiser", "box-office"].map(|role| {
        let member = json!({ "email": format!("{role}@opera.example"), "roles": [role], "organiser": OPERA });
        session(&accept(&node, &node.call("POST", "/v1/team", &member.to_string())))
    });
    assert_eq!(node.call_as(&clerk, "GET", "/v1/events", "").status, 200);
    assert_eq!(node.call_as(&manager, "GET", "/v1/events", "").problem_reason(), "SECOND_FACTOR_NOT_SET_UP");
    assert_eq!(node.call_as(&manager, "GET", "/v1/session", "").json()["second_factor"]["required"], true);

    let post = |token: &str, path: &str, body: &str| {
        call(token, "POST", path).body(body).send_to(&node.local.nodes()[0].http_address)
    };
    let secret = post(&manager, "/v1/second-factor-secret", "{}").json();
    let key = data_encoding::BASE32.decode(secret["secret"].as_str().unwrap().as_bytes()).unwrap();
    let code = onsale_tickets::rotating::password(&key, now_ms() / 30_000, 6);
    let enrolment = json!({ "secret": secret["secret"], "new_code": code });
    let manager = session(&post(&manager, "/v1/second-factor", &enrolment.to_string()));
    assert_eq!(node.call_as(&manager, "GET", "/v1/events", "").status, 200);
    assert_eq!(post(&manager, "/v1/second-factor-removal", "{}").problem_reason(), "FORBIDDEN");
}
