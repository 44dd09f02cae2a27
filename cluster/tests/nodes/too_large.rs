//! Tests that an oversized proposal is refused before it is appended, and that the node keeps running.

use bytes::Bytes;
use onsale_cluster::group::ProposalOutcome;
use onsale_map::NodeId;
use tokio::sync::oneshot;

use crate::nodes::harness::Harness;

const SEGMENT_BYTES: u64 = 64 << 10;
const ENTRY_BYTES_MAX: usize = SEGMENT_BYTES as usize / 2;

fn propose(test: &Harness, at: NodeId, bytes: usize) -> ProposalOutcome {
    let handle = test.node(at).cluster.group(1).expect("a replica");
    let (done, outcome) = oneshot::channel();
    let reply = Box::new(move |proposed| {
        done.send(proposed).ok();
    });
    let term = handle.leadership().term;
    let queued = handle.propose(term, Bytes::from(vec![0; bytes]), reply);
    assert!(queued.is_ok(), "the queue is empty");
    test.run_on(at, outcome).expect("every reply fires")
}

#[test]
fn oversized_proposal_is_refused_and_the_node_continues() {
    let test = Harness::new(1, |config| {
        config.sale_groups = 1;
        config.log.segment_bytes = SEGMENT_BYTES;
    });
    test.leader(1);
    for bytes in [ENTRY_BYTES_MAX + 8, 2 * ENTRY_BYTES_MAX, 4 << 20] {
        let bytes_max = ENTRY_BYTES_MAX;
        assert_eq!(propose(&test, 1, bytes), ProposalOutcome::TooLarge { bytes_max });
    }
    let longest = propose(&test, 1, ENTRY_BYTES_MAX);
    assert!(matches!(longest, ProposalOutcome::Committed { .. }), "{longest:?}");
    test.commit(1, 7);
}
