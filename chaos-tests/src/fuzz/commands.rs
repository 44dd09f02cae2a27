//! Fuzzes command records. Every record that decodes must survive a round trip, and apply to a sale without breaking an
//! invariant.

use onsale_actors::codec::command::{OPTIONS_LEVEL, Scratch, decode_body};
use onsale_actors::codec::record::{self, Records};
use onsale_domain::Sale;
use onsale_domain::command::{CommandKind, Request};
use onsale_domain::sale::invariants;

use super::samples::{self, START_MS};

/// The input is a sequence of records, as in a log entry.
pub fn run(data: &[u8]) {
    let mut sale = samples::sale(onsale_core::bounds::FIRST_LEVEL);
    let mut replica = sale.clone();
    let mut scratch = Scratch::default();
    for (at, record) in (0..).zip(Records::new(data)) {
        if let Ok(request) = record::decode(record, &mut scratch) {
            assert_round_trip(&request);
            apply_to_both(&mut sale, &mut replica, START_MS + at * 977, &request);
        }
    }
    let violations = invariants::check(&sale);
    assert_eq!(violations, [], "after the last command");
    assert_restores(&sale);
    // Also decode the input as a bare command body, whose first byte is the kind. That must not panic.
    if let Some((number, body)) = data.split_first()
        && let Some(kind) = CommandKind::from_number(*number)
    {
        let _ = decode_body(kind, OPTIONS_LEVEL, body, &mut scratch);
    }
}

/// Ignores the request's hash. It is computed from the bytes, and one command may have several encodings.
fn assert_round_trip(request: &Request<'_>) {
    let mut once = Vec::new();
    record::encode(request, &mut once).expect("was decoded from a record");
    let mut scratch = Scratch::default();
    let decoded = record::decode(&once, &mut scratch).expect("our own record");
    let mut twice = Vec::new();
    record::encode(&decoded, &mut twice).expect("as long as before");
    assert_eq!(twice, once);
    let unhashed = |it: &Request<'_>| format!("{:?}", (it.partner, it.channel, it.key, &it.command));
    assert_eq!(unhashed(&decoded), unhashed(request));
}

/// Applies a command to two replicas, and asserts that they agree and keep the invariants.
pub(crate) fn apply_to_both(sale: &mut Sale, replica: &mut Sale, at_ms: u64, request: &Request<'_>) {
    let (mut changes, mut replicated) = (Vec::new(), Vec::new());
    let outcome = sale.apply(at_ms, request, &mut changes);
    assert!(!sale.is_changing());
    assert_eq!(replica.apply(at_ms, request, &mut replicated), outcome);
    assert_eq!(replicated, changes);
    assert_eq!(replica.digest(), sale.digest());
    assert_eq!(invariants::check_cheap(sale), None, "after {request:?}");
}

/// Asserts that exporting and restoring a sale does not change it.
pub(crate) fn assert_restores(sale: &Sale) {
    let state = sale.export();
    let hash = sale.full_hash();
    let restored = Sale::restore(state.clone()).expect("a sale's own state");
    assert_eq!(restored.full_hash(), hash);
    assert_eq!(restored.export(), state);
}

pub fn corpus() -> Vec<Vec<u8>> {
    let mut inputs = Vec::new();
    samples::commands(&mut |request| {
        let mut record = Vec::new();
        if record::encode(&request, &mut record).is_ok() {
            inputs.push(record);
        }
    });
    inputs.push(samples::records());
    inputs
}
