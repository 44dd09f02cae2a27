//! Checks, after the matrix has called every route, that each route which is not exempt has left an audit record.

use std::collections::BTreeSet;

use onsale_api::audit::line::Line;
use onsale_api::operation::Recording;
use onsale_audit::verify::verify;

use super::fixture::TestNode;
use super::{DONE, authorised_result};

pub fn assert_all_recorded(node: &TestNode) {
    let export = node.local.api().audit_export().unwrap();
    verify(&export[..], &[], None).unwrap();
    let export = String::from_utf8(export).unwrap();
    node.assert_no_secret(&export);

    let lines = export.lines().filter_map(|line| serde_json::from_str(line.split_once(' ')?.1).ok());
    let changes = lines.filter_map(|line: Line| line.change);
    // The samples name a ticket holder. Base64 hashes may contain the same letters, so check only the records.
    let changes = changes.inspect(|change| assert!(!format!("{change:?}").contains("Ada")));
    let changes = changes.inspect(|change| {
        assert!(!change.actor.is_empty(), "{change:?}");
        if change.route.contains("/v1/subjects/") {
            // The request body identifies a person, so not even its hash may be stored.
            assert_eq!(change.route, format!("POST {}", change.object));
            assert_eq!((&change.body_sha256, &change.subject), (&None, &None));
        }
    });
    let succeeded = changes.filter(|change| change.outcome == "done");
    let recorded: BTreeSet<String> = succeeded.map(|change| change.route).collect();
    // `Recording::Quiet` marks the routes that are exempt from auditing.
    let routes = super::routes::policies().into_iter();
    let audited = routes.filter(|(method, _, policy)| policy.recording_of(method) != Recording::Quiet);
    let missing: Vec<String> = audited
        .map(|(method, path, _)| format!("{method} {path}"))
        .filter(|route| authorised_result(route) == DONE && !recorded.contains(route))
        .collect();
    assert!(missing.is_empty(), "without a record: {missing:#?}");
}
