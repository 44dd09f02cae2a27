//! Profiles and uploads, as an organiser, its competitor and a shop see them.

use proto::channel::v1 as pb;
use serde_json::json;

use crate::admin::ask::Asked;
use crate::admin::matrix::house::{House, OTHERS, OURS};

/// Uploads a picture for the organiser `OURS`, and returns its ID.
pub fn upload(house: &House) -> String {
    let asked = Asked::by(
        &house.local,
        "POST",
        &format!("/v1/uploads?organiser={OURS}"),
    );
    let answer = asked
        .bytes(&picture())
        .send_to(&house.local.nodes()[0].http_address);
    answer.json()["upload_id"].as_str().unwrap().to_owned()
}

pub fn picture() -> Vec<u8> {
    tickets::png("logo").unwrap()
}

#[test]
fn profile_and_logo_reach_shops_but_not_other_organisers() {
    let mut house = House::start();
    let [ours, theirs] = [OURS, OTHERS].map(|name| {
        house
            .key(json!({ "role": "organiser", "organiser": name }))
            .1
    });
    let id = upload(&house);
    assert_eq!(upload(&house), id);
    let (path, body) = (
        format!("/v1/uploads/{id}"),
        json!({ "name": "City Opera", "logo_id": id }).to_string(),
    );
    assert_eq!(house.ask(&ours, "PUT", "/v1/profile", &body).status, 200);
    house.done("PUT", "/v1/profile", r#"{"name": "Town Hall"}"#);

    let file = house.ask(&ours, "GET", &path, "");
    assert_eq!(
        (file.header("content-type"), &file.body),
        ("image/png", &picture())
    );
    assert_eq!(file.header("x-content-type-options"), "nosniff");
    for (key, count) in [(&ours, 1), (&theirs, 0)] {
        let list = house.ask(key, "GET", "/v1/uploads", "").json();
        assert_eq!(list["uploads"].as_array().unwrap().len(), count);
    }
    for (key, method, path, body, reason) in [
        (
            &theirs,
            "PUT",
            "/v1/profile",
            body.as_str(),
            "UNKNOWN_UPLOAD",
        ),
        (&theirs, "PUT", "/v1/profile?organiser=", "{}", "FORBIDDEN"),
        (&ours, "DELETE", path.as_str(), "", "CONFLICT"),
        (
            &ours,
            "POST",
            "/v1/uploads?name=a.png",
            "<svg></svg>",
            "BAD_REQUEST",
        ),
    ] {
        assert_eq!(house.ask(key, method, path, body).problem(), reason);
    }

    for (organiser, name) in [(OURS, "City Opera"), (OTHERS, OTHERS), ("", "Town Hall")] {
        let (event_id, is_owner) = (house.event(organiser), organiser == OURS);
        let request = pb::GetProfileRequest {
            event_id,
            language: "en".into(),
        };
        let profile: pb::GetProfileResponse = house.ask_as_shop("get_profile", request).unwrap();
        assert_eq!(
            (profile.name.as_str(), profile.logo_id == id),
            (name, is_owner)
        );
        let request = pb::GetUploadRequest {
            event_id,
            upload_id: id.clone(),
        };
        let file: Option<pb::GetUploadResponse> = house.ask_as_shop("get_upload", request).ok();
        assert_eq!(
            file.map(|file| file.content.to_vec()),
            is_owner.then(picture)
        );
    }
}
