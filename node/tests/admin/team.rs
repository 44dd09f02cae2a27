//! Invitations, passwords and roles of team members. The browser tests cover emails and sign-in at a provider.

use serde_json::{Value, json};

use crate::admin::ask::{self, Asked, Replied, until};
use crate::admin::matrix::house::{House, OTHERS, OURS, best, id, id_text, moment, now_ms};

const PASSWORD: &str = "correct horse battery";

fn open(house: &House, path: &str, body: Value) -> Replied {
    let asked = Asked::nobody("POST", path).header("x-onsale-console", "1");
    asked
        .body(&body.to_string())
        .send_to(&house.local.nodes()[0].http_address)
}

pub fn accept(house: &House, made: &Replied) -> Replied {
    assert_eq!(made.status, 200, "{}", made.text());
    let made = made.json();
    let token = made["link"].as_str().unwrap().rsplit('=').next();
    open(
        house,
        "/v1/password",
        json!({ "token": token, "new_password": PASSWORD }),
    )
}

pub fn session(signed_in: &Replied) -> String {
    assert_eq!(signed_in.status, 200, "{}", signed_in.text());
    signed_in
        .header("set-cookie")
        .split(['=', ';'])
        .nth(1)
        .unwrap()
        .into()
}

fn invite(house: &House, by: &str, email: &str, roles: &[&str]) -> Replied {
    let body = json!({ "email": email, "roles": roles, "organiser": OURS, "console_url": "https://inviter.example" });
    house.ask(by, "POST", "/v1/team", &body.to_string())
}

#[test]
fn invited_clerk_joins_sells_and_changes_the_password() {
    let mut house = House::start_with(|config| {
        config.http.public_url = "https://office.example/tickets/".into()
    });
    let (_, owner) = house.key(json!({ "role": "organiser", "organiser": OURS }));
    let (email, path) = (
        " Kim+Till@Bühne.example",
        "/v1/team/kim%2Btill%40xn--bhne-0ra.example",
    );
    let first = invite(&house, &owner, email, &["scanner", "Box office"]);
    assert!(
        first
            .text()
            .contains("https://office.example/tickets/#invite="),
        "{}",
        first.text()
    );
    assert_eq!(
        invite(&house, &owner, email, &["scanner"]).problem(),
        "ALREADY_EXISTS"
    );
    assert_eq!(
        open(
            &house,
            "/v1/session",
            json!({ "name": email, "password": "" })
        )
        .status,
        401
    );

    let renew = || house.ask(&owner, "POST", &format!("{path}/link"), "{}");
    let second = renew();
    assert_eq!(accept(&house, &first).status, 401, "the link was replaced");
    let joined = accept(&house, &second);
    assert_eq!(joined.json()["roles"], json!(["box-office", "scanner"]));
    assert_eq!(accept(&house, &second).status, 401, "the link was used");

    let (clerk, event) = (session(&joined), house.event(OURS));
    house.put_on_sale(event);
    let counter = |key: &str, what: &str, body: Value| {
        house.ask(
            key,
            "POST",
            &format!("/v1/events/{event}/counter/{what}"),
            &body.to_string(),
        )
    };
    let hold = |key: &str| counter(key, "holds", json!({ "lines": [{ "quantity": 1 }] }));
    let order = counter(
        &clerk,
        "orders",
        json!({ "hold_id": hold(&clerk).json()["hold_id"], "payment_reference": "cash" }),
    )
    .json();
    let sold = house.done(
        "GET",
        &format!(
            "/v1/events/{event}/orders/{}",
            order["order_id"].as_str().unwrap()
        ),
        "",
    );
    assert!(sold.to_string().contains(r#""partner_id":60001"#), "{sold}");
    assert_eq!(
        house.done("POST", "/v1/partners", r#"{"name": "Kiosk"}"#)["partner_id"],
        2
    );
    let as_partner = house.rpc::<_, ()>(
        Some(&format!("Bearer {clerk}")),
        "place_hold",
        best(event, 1),
    );
    assert_eq!(as_partner.unwrap_err().code(), tonic::Code::Unauthenticated);

    assert_eq!(
        house
            .ask(&owner, "PUT", path, r#"{"roles": ["scanner"]}"#)
            .status,
        200
    );
    let reset = renew();
    assert_eq!(hold(&clerk).status, 403);
    let change = |old: &str, new: &str| {
        open(
            &house,
            "/v1/password",
            json!({ "name": email, "password": old, "new_password": new }),
        )
    };
    assert_eq!(change("wrong", "a much better password").status, 400);
    assert_eq!(change(PASSWORD, "short").status, 400);
    let changed = session(&change(PASSWORD, "a much better password"));
    let status = |key: &str| house.ask(key, "GET", "/v1/session", "").status;
    assert_eq!(
        [
            status(&clerk),
            status(&changed),
            accept(&house, &reset).status
        ],
        [401, 200, 401]
    );
    let audit = house
        .ask(&owner, "GET", "/v1/audit?route=password", "")
        .json();
    assert_eq!(
        audit["records"][1]["change"]["actor"],
        "kim+till@xn--bhne-0ra.example"
    );

    assert_eq!(
        house
            .ask(&owner, "DELETE", &path.replace("team", "keys"), "")
            .status,
        204
    );
    assert_eq!(invite(&house, &owner, email, &["scanner"]).status, 200);
    assert_eq!(
        [status(&changed), accept(&house, &first).status],
        [401, 401]
    );
}

#[test]
fn organiser_cannot_gain_more_access_through_the_team() {
    let mut house = House::start_with(|config| config.post.inside.clear());
    let operator = house.local.operator_key().to_owned();
    let owner = session(&accept(
        &house,
        &invite(&house, &operator, "owner@opera.example", &["organiser"]),
    ));
    let (_, temporary) = house.key(
        json!({ "role": "organiser", "organiser": OURS, "until": moment(now_ms() + 86_400_000) }),
    );
    let (_, stranger) = house.key(json!({ "role": "organiser", "organiser": OTHERS }));
    house.key(
        json!({ "role": "box-office", "organiser": OURS, "partner_id": 1, "log_in": "agency" }),
    );
    let edit = |by: &str, name: &str, roles: &[&str]| {
        house
            .ask(
                by,
                "PUT",
                &format!("/v1/team/{name}"),
                &json!({ "roles": roles }).to_string(),
            )
            .status
    };

    let removal = house.ask(&temporary, "DELETE", "/v1/keys/owner@opera.example", "");
    assert_eq!(removal.status, 403, "the owner's access lasts longer");

    let link = invite(&house, &owner, "eve@opera.example", &["scanner"]);
    for role in ["operator", "auditor", "sre"] {
        assert_eq!(
            invite(&house, &owner, "new@opera.example", &["scanner", role]).status,
            403
        );
        assert_eq!(
            edit(&owner, "owner@opera.example", &["organiser", role]),
            403
        );
    }
    assert_eq!(
        invite(&house, &owner, "new@opera.example", &["partner"]).status,
        400
    );
    assert_eq!(
        invite(&house, &temporary, "new@opera.example", &["scanner"]).status,
        403
    );
    assert_eq!(
        edit(&owner, "owner@opera.example", &["scanner"]),
        403,
        "nobody would be left to manage the team"
    );
    assert_eq!(
        edit(&operator, "eve@opera.example", &["scanner", "auditor"]),
        200
    );
    assert_eq!(
        accept(&house, &link).status,
        401,
        "the organiser's link does not open an auditor's account"
    );
    for (by, name, status) in [
        (&owner, "eve@opera.example", 403),
        (&owner, "agency", 403),
        (&temporary, "owner@opera.example", 403),
        (&stranger, "owner@opera.example", 404),
    ] {
        assert_eq!(
            house
                .ask(by, "POST", &format!("/v1/team/{name}/link"), "{}")
                .status,
            status,
            "{name}"
        );
        assert_eq!(edit(by, name, &["scanner"]), status, "{name}");
    }
    assert_eq!(
        house
            .ask(&owner, "DELETE", "/v1/keys/eve@opera.example", "")
            .status,
        403
    );
    assert!(
        !house
            .ask(&stranger, "GET", "/v1/team", "")
            .text()
            .to_lowercase()
            .contains("opera")
    );

    let private = format!("http://{}", house.local.nodes()[0].http_address);
    let provider = json!({ "name": "Work", "issuer": private, "client_id": "console" }).to_string();
    let save = |by: &str| house.ask(by, "PUT", "/v1/identity-provider", &provider);
    assert!(save(&owner).text().contains("not a public address"));
    assert_eq!(save(&temporary).status, 403);
}

#[test]
fn retried_requests_add_one_key_or_member() {
    let send = |path: &str, key: &str, body: &Value, node| {
        ask::post(path, &body.to_string())
            .header("idempotency-key", key)
            .send(node)
    };
    for log_in in [None, Some("retried")] {
        let (key, mut body) = (
            id_text(&id()),
            json!({ "role": "scanner", "organiser": "Retries", "log_in": log_in }),
        );
        let [first, second, elsewhere] =
            [0, 0, 1].map(|node| send("/v1/keys", &key, &body, node).json());
        assert!(
            first["key"].is_string() && elsewhere["key"].is_string(),
            "{first} {elsewhere}"
        );
        assert_eq!(first, second);
        body["role"] = "organiser".into();
        assert_eq!(send("/v1/keys", &key, &body, 1).problem(), "KEY_REUSED");
    }
    let (key, body) = (
        id_text(&id()),
        json!({ "email": "kim@retries.example", "roles": ["scanner"], "organiser": "Retries" }),
    );
    assert_eq!(
        [0, 1].map(|node| send("/v1/team", &key, &body, node).status),
        [200, 200]
    );
    until("each request has left one entry", || {
        (ask::get("/v1/keys")
            .send(1)
            .text()
            .matches("Retries")
            .count()
            == 3)
            .then_some(())
    });
}
