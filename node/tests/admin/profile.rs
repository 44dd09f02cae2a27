//! Profiles and uploads, as an organiser, its competitor and a shop see them.

use base64::prelude::{BASE64_STANDARD, Engine as _};
use onsale_proto::channel::v1 as pb;
use serde_json::json;

use crate::admin::client::ApiCall;
use crate::admin::matrix::fixture::{CIRCUS, OPERA, TestNode};

/// Uploads a picture for the organiser `OPERA`, and returns its ID.
pub fn upload(node: &TestNode) -> String {
    let path = format!("/v1/uploads?organiser={OPERA}");
    let response =
        ApiCall::new(&node.local, "POST", &path).bytes(&picture()).send_to(&node.local.nodes()[0].http_address);
    response.json()["upload_id"].as_str().unwrap().to_owned()
}

pub fn picture() -> Vec<u8> {
    onsale_tickets::png("logo").unwrap()
}

#[test]
fn profile_and_logo_reach_shops_but_not_other_organisers() {
    let mut node = TestNode::start();
    let [owner, rival] = [OPERA, CIRCUS].map(|name| {
        let (_, key) = node.add_key(json!({ "role": "organiser", "organiser": name }));
        key
    });
    let id = upload(&node);
    assert_eq!(upload(&node), id);
    let path = format!("/v1/uploads/{id}");
    let body = json!({ "name": "City Opera", "logo_id": id }).to_string();
    // The languages outlast the replacement of the profile.
    let (languages, choice) = ("/v1/profile/languages", r#"{"offered": [" DE", "en_GB", "de"]}"#);
    assert_eq!(node.call_as(&owner, "PUT", languages, choice).status, 200);
    assert_eq!(node.call_as(&owner, "PUT", languages, r#"{"offered": ["xx"]}"#).problem_reason(), "BAD_REQUEST");
    let saved = node.call_as(&owner, "PUT", "/v1/profile", &body);
    assert_eq!(saved.status, 200);
    node.put("/v1/profile", r#"{"name": "Town Hall"}"#);

    let file = node.call_as(&owner, "GET", &path, "");
    assert_eq!((file.header("content-type"), &file.body), ("image/png", &picture()));
    assert_eq!(file.header("x-content-type-options"), "nosniff");
    for (key, count) in [(&owner, 1), (&rival, 0)] {
        let list = node.call_as(key, "GET", "/v1/uploads", "").json();
        assert_eq!(list["uploads"].as_array().unwrap().len(), count);
    }
    // Refused: using a rival's logo, editing the cluster's profile, deleting a logo in use, and uploading an SVG.
    for (key, method, path, body, reason) in [
        (&rival, "PUT", "/v1/profile", body.as_str(), "UNKNOWN_UPLOAD"),
        (&rival, "PUT", "/v1/profile?organiser=", "{}", "FORBIDDEN"),
        (&owner, "DELETE", path.as_str(), "", "CONFLICT"),
        (&owner, "POST", "/v1/uploads?name=a.png", "<svg></svg>", "BAD_REQUEST"),
    ] {
        let response = node.call_as(key, method, path, body);
        assert_eq!(response.problem_reason(), reason);
    }

    // A shop sees the organiser's profile, or else its bare name. An event without one uses the cluster's profile.
    for (organiser, name) in [(OPERA, "City Opera"), (CIRCUS, CIRCUS), ("", "Town Hall")] {
        let (event_id, is_owner) = (node.add_event(organiser), organiser == OPERA);
        let request = pb::GetProfileRequest { event_id, language: "en".into() };
        let profile: pb::GetProfileResponse = node.shop_rpc("get_profile", request).unwrap();
        assert_eq!(profile.name, name);
        assert_eq!(profile.languages.join(","), if is_owner { "de,en" } else { "" });
        assert_eq!(profile.logo_id == id, is_owner);
        let request = pb::GetUploadRequest { event_id, upload_id: id.clone() };
        let file: Option<pb::GetUploadResponse> = node.shop_rpc("get_upload", request).ok();
        assert_eq!(file.map(|file| file.content.to_vec()), is_owner.then(picture));
    }
}

#[test]
fn series_keeps_a_picture_that_none_of_its_dates_shows() {
    let node = TestNode::start();
    let (id, event) = (upload(&node), format!("/v1/events/{}", node.add_event(OPERA)));
    node.call_ok("PATCH", &event, r#"{"starts_at": "2099-01-01"}"#);
    node.post(&format!("{event}/series"), r#"{"every": "day", "count": 2}"#);
    let details = format!("{event}/series/details");
    node.call_ok("PATCH", &details, &json!({ "media": [{ "upload": id }] }).to_string());
    for date in node.get(&format!("{event}/series"))["events"].as_array().unwrap() {
        node.put(&format!("/v1/events/{}/listing", date["event_id"]), "{}");
    }
    let delete = || node.call("DELETE", &format!("/v1/uploads/{id}"), "").status;
    assert_eq!(delete(), 409);
    node.call_ok("PATCH", &details, r#"{"media": []}"#);
    assert_eq!(delete(), 204);
}

#[test]
fn event_keeps_its_picture_under_another_organiser() {
    let node = TestNode::start();
    let (id, event_id) = (upload(&node), node.add_event(OPERA));
    let event = format!("/v1/events/{event_id}");
    let listing = json!({ "media": [{ "upload": id }] }).to_string();
    node.put(&format!("{event}/listing"), &listing);
    let refused = node.call("DELETE", &format!("/v1/uploads/{id}"), "").json();
    assert_eq!(refused["in_the_way"]["event_id"], event_id.to_string());
    node.call_ok("PATCH", &event, r#"{"organiser": "Ballet"}"#);
    node.put(&format!("{event}/listing"), &listing);
    let copy = node.post(&format!("{event}/copy"), r#"{"name": "Again"}"#);
    let copied = node.get(&format!("/v1/events/{}/listing", copy["event_id"]));
    assert_eq!(copied["media"][0]["upload"], id);
    let request = pb::GetUploadRequest { event_id, upload_id: id };
    let file: pb::GetUploadResponse = node.shop_rpc("get_upload", request).unwrap();
    assert_eq!(file.content.to_vec(), picture());
}

#[test]
fn order_email_contains_the_logo() {
    let node = TestNode::start();
    let profile = json!({ "logo_id": upload(&node) }).to_string();
    node.put(&format!("/v1/profile?organiser={OPERA}"), &profile);
    let event = node.add_event(OPERA);
    node.put_on_sale(event);
    let hold = crate::admin::backup::hold(&node.local, event, 0);
    crate::admin::backup::confirm(&node.local, event, hold, "ada@buyer.example");
    let emails = format!("/v1/events/{event}/emails");
    let path = format!("{emails}/{}", node.get(&emails)["emails"][0]["sequence"]);
    let logo = BASE64_STANDARD.encode(picture());
    assert!(node.call("GET", &path, "").text().contains(&logo));
}
