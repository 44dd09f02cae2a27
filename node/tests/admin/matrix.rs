//! The permission matrix: calls every route and rpc with every kind of credential.
//!
//! Unauthorised callers send a request that succeeds for an authorised caller both before and after them. This proves
//! that each refusal is due to the credential and has no effect.

mod agents;
mod audited;
mod credentials;
pub mod fixture;
mod keys;
mod openapi;
mod organisers;
mod ownership;
pub(super) mod routes;
mod rpcs;

use std::time::{Duration, Instant};

use credentials::Credential;
use fixture::TestNode;

const DONE: &str = "done";

/// How long to retry, because the index, forecasts and waiting rooms lag behind a sale.
const TIMEOUT: Duration = Duration::from_secs(20);

/// A request that is ready to be sent with any credential. Returns `DONE`, or the status and its reason.
type Sample<'a> = Box<dyn Fn(&Credential) -> String + 'a>;

/// A row of the matrix: a route or an rpc. The columns are credentials, so a *cell* is one call with one credential.
trait Row {
    fn name(&self) -> String;
    /// Returns the expected refusal for a credential, or `None` if it is authorised.
    fn refusal(&self, credential: &Credential) -> Option<&'static str>;
    /// Prepares the state that the request needs.
    fn sample<'a>(&self, node: &'a TestNode) -> Sample<'a>;
    /// Returns whether one sample can succeed many times.
    fn is_repeatable(&self) -> bool;
}

/// Returns the result that an authorised caller gets. A few rows cannot succeed here, because they need a broken node,
/// an unmatched payment or hours of sales.
fn authorised_result(row: &str) -> &'static str {
    let exceptions = include_str!("matrix/never_done.txt").lines();
    assert!(exceptions.clone().count() <= 5, "the list may only shrink");
    let mut exceptions = exceptions.filter_map(|line| line.split_once(": "));
    exceptions.find(|(name, _)| *name == row).map_or(DONE, |(_, result)| result)
}

/// Returns the cells of a row that are not as expected.
fn check_row(node: &TestNode, row: &dyn Row, credentials: &[Credential]) -> Vec<String> {
    let name = row.name();
    let (authorised, refused): (Vec<_>, Vec<_>) =
        credentials.iter().partition(|credential| row.refusal(credential).is_none());
    let mut unexpected = Vec::new();
    let mut check_cell = |sample: &Sample<'_>, credential: &Credential| {
        let refusal = row.refusal(credential);
        let expected = refusal.unwrap_or_else(|| authorised_result(&name));
        // Retry an authorised call while the node lags, and an unauthorised one only on NOT_READY, which is no refusal.
        // Once a cell has failed, stop retrying, so that the test does not wait for every timeout.
        let may_retry = |actual: &str| (refusal.is_none() || actual == "503 NOT_READY") && unexpected.is_empty();
        let start = Instant::now();
        let mut actual = sample(credential);
        while actual != expected && may_retry(&actual) && start.elapsed() < TIMEOUT {
            std::thread::sleep(Duration::from_millis(50));
            actual = sample(credential);
        }
        if actual != expected {
            unexpected.push(format!("{name} with {}: {actual}, not {expected}", credential.name));
        }
    };
    let mut sample = row.sample(node);
    for credential in &authorised {
        check_cell(&sample, credential);
        if !row.is_repeatable() {
            sample = row.sample(node);
        }
    }
    for credential in refused {
        check_cell(&sample, credential);
    }
    // The same request must still succeed, which proves that the refused calls changed nothing.
    check_cell(&sample, authorised[0]);
    unexpected
}

#[test]
fn every_route_and_rpc_enforces_its_permission() {
    let mut node = TestNode::start();
    let standby = node.local.join_with(|config| config.node.site = "east".into());
    standby.expect("node 2 joins");
    let mut credentials = node.credentials();
    let (mut cells, mut unexpected) = (0, Vec::new());
    for row in rpcs::rows().chain(routes::rows()) {
        credentials.iter_mut().for_each(|it| node.renew(it));
        if row.name() == routes::ROTATE_KEYS {
            // This route invalidates the cluster's own tokens, so try each of them once, with the refused ones first.
            let is_own_token = |credential: &mut Credential| credential.name.starts_with("own token");
            let mut tokens: Vec<_> = credentials.extract_if(.., is_own_token).collect();
            tokens.sort_by_key(|token| row.refusal(token).is_none());
            for token in tokens {
                assert_eq!(row.sample(&node)(&token), row.refusal(&token).unwrap_or(DONE));
                cells += 1;
            }
        }
        unexpected.extend(check_row(&node, &*row, &credentials));
        cells += credentials.len();
    }
    println!("matrix: {cells} cells, {} unexpected", unexpected.len());
    assert!(unexpected.is_empty(), "{}", unexpected.join("\n"));

    audited::assert_all_recorded(&node);

    let log = std::fs::read_to_string(&node.local.nodes()[0].log).unwrap();
    assert!(log.contains("onsale::trace"), "the log has no spans");
    node.assert_no_secret(&log);
    for path in ["/metrics", "/v1/keys", "/v1/nodes", "/v1/groups"] {
        node.assert_no_secret(&node.call("GET", path, "").text());
    }
}
