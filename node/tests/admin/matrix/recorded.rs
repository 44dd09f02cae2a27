//! After every route was called: each that is not known to be quiet has left an audit record.

use std::collections::BTreeSet;

use onsale_audit::line::Line;
use onsale_audit::verify::verify;
use onsale_http::{Recording, policies};

use super::house::House;
use super::{DONE, success};

pub fn must_have_each_change(house: &House) {
    let export = house.local.api().audit_export().expect("is exported");
    verify(&export[..], &[], None).expect("is true");
    let export = String::from_utf8(export).expect("is text");
    house.has_no_secret(&export);

    let lines = export
        .lines()
        .filter_map(|line| serde_json::from_str(line.split_once(' ')?.1).ok());
    let changes = lines.filter_map(|line: Line| line.change);
    // The samples name a ticket's holder. Hashes in base64 may have those letters, so only the records are looked at.
    let changes = changes.inspect(|change| assert!(!format!("{change:?}").contains("Ada")));
    let changes = changes.inspect(|change| {
        assert!(!change.actor.is_empty(), "{change:?}");
        if change.route.contains("/v1/subjects/") {
            // The person is named in the body, of which not even a hash may stay.
            assert_eq!(change.route, format!("POST {}", change.object));
            assert_eq!((&change.body_sha256, &change.subject), (&None, &None));
        }
    });
    let done = changes.filter(|change| change.outcome == "done");
    let recorded: BTreeSet<String> = done.map(|change| change.route).collect();
    let routes = policies().into_iter();
    let loud = routes
        .filter(|(method, path, policy)| Recording::of(method, path, *policy) != Recording::Quiet);
    let missing: Vec<String> = loud
        .map(|(method, path, _)| format!("{method} {path}"))
        .filter(|route| success(route) == DONE && !recorded.contains(route))
        .collect();
    assert!(missing.is_empty(), "without a record: {missing:#?}");
}
