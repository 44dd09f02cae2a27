//! Every route and every rpc against every kind of credential. The refused callers send a request that succeeds for
//! an entitled one before and after them, so a refusal can only be about the credential, and has had no effect.

mod credentials;
mod described;
pub mod house;
mod keys;
mod organisers;
mod ownership;
mod recorded;
mod routes;
mod rpcs;

use std::time::{Duration, Instant};

use credentials::Credential;
use house::House;

const DONE: &str = "done";

/// The index, forecasts and waiting rooms follow a sale after a moment.
const PATIENCE: Duration = Duration::from_secs(20);

/// A request that is ready to be sent with any credential. Returns `DONE`, or the status and its reason.
type Sample<'a> = Box<dyn Fn(&Credential) -> String + 'a>;

/// A route or an rpc.
trait Row {
    fn name(&self) -> String;
    /// Returns how a credential must be refused; `None` if it opens the row.
    fn refusal(&self, credential: &Credential) -> Option<&'static str>;
    /// Prepares the state that the request needs.
    fn sample<'a>(&self, house: &'a House) -> Sample<'a>;
    /// Returns whether one sample can succeed many times.
    fn is_repeatable(&self) -> bool;
}

/// Returns what an entitled caller is answered. The exceptions need a broken node, stray money or hours of sales.
fn success(row: &str) -> &'static str {
    let exceptions = include_str!("matrix/never_done.txt").lines();
    assert!(exceptions.clone().count() <= 5, "the list may only shrink");
    let mut exceptions = exceptions.filter_map(|line| line.split_once(": "));
    exceptions
        .find(|(name, _)| *name == row)
        .map_or(DONE, |(_, answer)| answer)
}

/// Returns the cells of a row that are not as expected.
fn check(house: &House, row: &dyn Row, credentials: &[Credential]) -> Vec<String> {
    let name = row.name();
    let (entitled, refused): (Vec<_>, Vec<_>) = credentials
        .iter()
        .partition(|credential| row.refusal(credential).is_none());
    let mut unexpected = Vec::new();
    let mut cell = |sample: &Sample<'_>, credential: &Credential| {
        let refusal = row.refusal(credential);
        let wanted = refusal.unwrap_or_else(|| success(&name));
        // An index that is behind denies nothing and says to ask again. Any other answer to a refused caller is final.
        let waits =
            |got: &str| (refusal.is_none() || got == "503 NOT_READY") && unexpected.is_empty();
        let begun = Instant::now();
        let mut got = sample(credential);
        while got != wanted && waits(&got) && begun.elapsed() < PATIENCE {
            std::thread::sleep(Duration::from_millis(50));
            got = sample(credential);
        }
        if got != wanted {
            unexpected.push(format!(
                "{name} with {}: {got}, not {wanted}",
                credential.name
            ));
        }
    };
    let mut sample = row.sample(house);
    for credential in &entitled {
        cell(&sample, credential);
        if !row.is_repeatable() {
            sample = row.sample(house);
        }
    }
    for credential in refused {
        cell(&sample, credential);
    }
    cell(&sample, entitled[0]);
    unexpected
}

#[test]
fn nobody_does_what_their_role_has_not() {
    let mut house = House::start();
    let standby = house
        .local
        .join_with(|config| config.node.site = "east".into());
    standby.expect("node 2 joins");
    let mut credentials = house.credentials();
    let (mut cells, mut unexpected) = (0, Vec::new());
    for row in rpcs::rows().chain(routes::rows()) {
        credentials.iter_mut().for_each(|it| house.renew(it));
        if row.name() == routes::ENDS_TOKENS {
            // The cluster's own tokens get their one turn here first.
            let is_own_token =
                |credential: &mut Credential| credential.name.starts_with("own token");
            let mut tokens: Vec<_> = credentials.extract_if(.., is_own_token).collect();
            tokens.sort_by_key(|token| row.refusal(token).is_none());
            for token in tokens {
                assert_eq!(
                    row.sample(&house)(&token),
                    row.refusal(&token).unwrap_or(DONE)
                );
                cells += 1;
            }
        }
        unexpected.extend(check(&house, &*row, &credentials));
        cells += credentials.len();
    }
    println!("matrix: {cells} cells, {} unexpected", unexpected.len());
    assert!(unexpected.is_empty(), "{}", unexpected.join("\n"));

    recorded::must_have_each_change(&house);

    let log = std::fs::read_to_string(&house.local.nodes()[0].log).expect("has a log");
    assert!(log.contains("onsale::trace"), "has spans, too");
    house.has_no_secret(&log);
    for path in ["/metrics", "/v1/keys", "/v1/nodes", "/v1/groups"] {
        house.has_no_secret(
            &house
                .ask(house.local.operator_key(), "GET", path, "")
                .text(),
        );
    }
}
