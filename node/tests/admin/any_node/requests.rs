//! Derives the requests to compare from the declared operations, so that a new GET operation is covered by itself.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::answers::Request;
use super::retry_each;
use crate::admin::matrix::fixture::{OPERA, TestNode};
use crate::admin::matrix::routes::sample_read;

/// The operations that are not compared, by reason.
const NOT_COMPARED: [(&str, &[&str]); 4] = [
    (
        "They show the responding node's own view of the other nodes, which is how an operator finds a partition.",
        &["/v1/nodes", "/v1/groups", "/v1/standby"],
    ),
    (
        "They describe one process: its circuit breakers, its load, its clock or its replica.",
        &["/v1/breakers", "/v1/shedding", "/v1/nodes/{node_id}/clock", "/v1/events/{event_id}/observe"],
    ),
    (
        "They need a payment at a provider with hosted pages. `providers::hosted_pages` tests them.",
        &["/payments/{provider}/back/{link}", "/payments/{provider}/page/{link}"],
    ),
    ("It is a large file that is built into the program.", &["/v1/openapi.json"]),
];

/// Only a partner has a statement of its own.
const OWN_STATEMENT: &str = "/v1/statement";

/// Creates what the operations read, while the cluster is one node. Returns the requests, and a description of
/// each operation whose request fails even there.
pub fn prepare(node: &mut TestNode, sold_event: u64) -> (Vec<Request>, Vec<String>) {
    let clerk = json!({ "role": "box-office", "organiser": OPERA, "partner_id": 1, "all_orders": true });
    let (_, clerk_key) = node.add_key(clerk);
    let (_, partner_key) = node.add_key(json!({ "partner_id": node.partner_id }));
    let node = &*node;
    let document: Value = serde_json::from_str(include_str!("../../../interfaces/http/openapi.json")).unwrap();
    let mut skipped = BTreeSet::from_iter(NOT_COMPARED.iter().flat_map(|(_, paths)| paths.iter().copied()));

    let (mut samples, mut variants) = (Vec::new(), Vec::new());
    for operation in onsale_api::operations::all().filter(|it| it.method == "GET") {
        if skipped.remove(operation.path) {
            continue;
        }
        let Some(policy) = operation.policy else {
            assert!(!operation.path.contains('{'), "{} needs a sample or a reason", operation.path);
            variants.push(Request::as_operator(node, &format!("{}?organiser={OPERA}", operation.path)));
            continue;
        };
        // The permission matrix makes a new event for each sample. One that has sold tickets shows more.
        let on_sold_event = operation.path.replace("{event_id}", &sold_event.to_string());
        let is_readable = || Request::as_operator(node, &on_sold_event).send_to_first(node).status < 300;
        let suits = operation.path.contains("{event_id}") && !on_sold_event.contains('{') && is_readable();
        let path = if suits { on_sold_event } else { sample_read(node, operation.path, policy) };

        let request = |path: &str| match operation.path {
            OWN_STATEMENT => Request::new("a partner", &partner_key, path),
            _ => Request::as_operator(node, path),
        };
        let parameters = document["paths"][operation.path]["get"]["parameters"].as_array();
        if parameters.is_some_and(|all| all.iter().any(|it| it["name"] == "format")) {
            let separator = if path.contains('?') { '&' } else { '?' };
            variants.push(request(&format!("{path}{separator}format=csv")));
        }
        // A list is limited to the caller's organiser, also on the nodes that supply its parts.
        if !operation.path.contains('{') {
            variants.push(Request::new("a clerk", &clerk_key, &path));
        }
        samples.push(request(&path));
    }
    assert!(skipped.is_empty(), "these are not GET operations: {skipped:?}");
    for path in [super::SEARCH, "/v1/reports/orders?page_size=5", "/v1/orders?page_size=5", "/v1/customers?q=Maria"] {
        samples.push(Request::as_operator(node, path));
    }

    // The index and the forecasts lag behind the sales.
    let problems = retry_each(&samples, |request| {
        let answer = request.send_to_first(node);
        Vec::from_iter((answer.status >= 300).then(|| format!("{request} fails on a single node: {answer}")))
    });
    // A clerk may not read everything, and not every format is CSV.
    variants.retain(|request| request.send_to_first(node).status < 300);
    samples.extend(variants);
    (samples, problems)
}
