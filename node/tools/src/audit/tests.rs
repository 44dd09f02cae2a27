//! Tests that the audit, which compares confirmed orders with snapshots, detects each kind of violation.
//!
//! In the sample venue, section 0 has 16 seats, and section 1 has five standing places.

use bytes::Bytes;
use onsale_log::v1::{FrozenSale, SaleContents, SaleSnapshot, SectionPlanes};
use prost::Message as _;

use super::dump::DumpError;
use super::*;

const PAID: u8 = 1;
const CANCELLED: u8 = 2;

#[track_caller]
fn assert_fault(findings: &Findings, index: usize, text: &str) {
    assert!(findings.faults[index].contains(text), "{findings:?}");
}

/// Returns `count` consecutive seats, starting at `first`.
fn run(section: u16, first: u32, count: u16) -> Run {
    Run { section, count, first }
}

fn confirmed(order: u8, seats: &[Run]) -> ConfirmedOrder {
    ConfirmedOrder { order: [order; 16], seats: seats.to_vec() }
}

/// Encodes an order as a snapshot stores it.
fn encode_order(order: u8, state: u8, seats: &[Run]) -> Vec<u8> {
    let mut bytes = vec![order; 16];
    // The hold and buyer IDs, the partner and channel, the time, the state, and a payment reference with its length.
    bytes.extend([0xbb; 32]);
    bytes.extend([1, 0, 0, 0, 2, 0]);
    bytes.extend(1_700_000_000_000u64.to_le_bytes());
    bytes.extend([state, 3]);
    bytes.extend(b"psp");
    bytes.extend((seats.len() as u16).to_le_bytes());
    for run in seats {
        bytes.extend(run.section.to_le_bytes());
        bytes.extend(run.count.to_le_bytes());
        bytes.extend(run.first.to_le_bytes());
    }
    bytes
}

/// `sold` is the bitmap ("plane") of the sold seats in section 0.
fn snapshot_of(orders: &[Vec<u8>], sold: &[u8], standing_sold: u32) -> SaleSnapshot {
    SaleSnapshot {
        sale_id: 1,
        applied_index: 40,
        contents: Some(SaleContents {
            revision: 30,
            digest: 0xd16e57,
            planes: vec![
                SectionPlanes { seats: 16, sold: Bytes::copy_from_slice(sold), ..SectionPlanes::default() },
                SectionPlanes { capacity: 5, sold_count: standing_sold, ..SectionPlanes::default() },
            ],
            orders: Bytes::from(orders.concat()),
            ..SaleContents::default()
        }),
        ..SaleSnapshot::default()
    }
}

fn replica(node: u64, snapshot: &SaleSnapshot) -> Replica {
    read(node, &snapshot.encode_to_vec()).unwrap()
}

fn standing() -> BTreeMap<u16, u32> {
    BTreeMap::from([(1, 5)])
}

/// Returns two confirmed orders and a matching snapshot. The snapshot stores the second order's seats as different
/// runs, and also has a cancelled order.
fn valid_sale() -> (Vec<ConfirmedOrder>, SaleSnapshot) {
    let orders = vec![confirmed(1, &[run(0, 0, 3), run(1, 0, 1)]), confirmed(2, &[run(0, 8, 2)])];
    let stored = [
        encode_order(1, PAID, &[run(0, 0, 3), run(1, 0, 1)]),
        encode_order(2, PAID, &[run(0, 9, 1), run(0, 8, 1)]),
        encode_order(3, CANCELLED, &[run(0, 0, 1)]),
    ];
    (orders, snapshot_of(&stored, &[0b111, 0b11], 1))
}

#[test]
fn valid_sale_passes() {
    let (orders, snapshot) = valid_sale();
    let replicas: Vec<Replica> = (1..=3).map(|node| replica(node, &snapshot)).collect();
    assert_eq!(replicas[0].orders.len(), 3);
    let findings = audit(&orders, &replicas, &standing());
    assert_eq!(findings.faults, Vec::<String>::new());
    assert_eq!((findings.oversold, findings.lost_orders), (0, 0));
    assert!(findings.replicas_agree);
    assert_eq!((findings.seats_sold, findings.unconfirmed_orders), (6, 0));
    assert_eq!((findings.applied_index, findings.digest), (40, 0xd16e57));
}

#[test]
fn a_seat_sold_twice_is_found() {
    let (mut orders, snapshot) = valid_sale();
    let valid = replica(1, &snapshot);
    let twice = [encode_order(1, PAID, &[run(0, 0, 3), run(1, 0, 1)]), encode_order(2, PAID, &[run(0, 2, 1)])];
    let broken = replica(2, &snapshot_of(&twice, &[0b111, 0], 1));
    let findings = audit(&orders[..1], &[valid.clone(), broken], &standing());
    assert_eq!(findings.oversold, 2, "the duplicate seat, and the mismatch with the bitmap");
    assert_fault(&findings, 0, "seat 2 of section 0");

    orders.push(confirmed(9, &[run(0, 1, 1)]));
    let findings = audit(&orders, &[valid], &standing());
    assert_eq!(findings.oversold, 1);
    assert_eq!(findings.lost_orders, 1);
    assert_fault(&findings, 0, "confirmed to buyers");
}

#[test]
fn standing_places_beyond_the_capacity_are_found() {
    let orders = [confirmed(1, &[run(1, 0, 4)]), confirmed(2, &[run(1, 0, 3)])];
    let findings = audit(&orders, &[], &standing());
    assert_eq!(findings.oversold, 2);
    assert!(!findings.replicas_agree);
}

#[test]
fn lost_and_changed_orders_are_found() {
    let (orders, snapshot) = valid_sale();
    let valid = replica(1, &snapshot);
    let other_seats =
        [encode_order(1, PAID, &[run(0, 4, 3), run(1, 0, 1)]), encode_order(2, CANCELLED, &[run(0, 8, 2)])];
    let broken = replica(2, &snapshot_of(&other_seats, &[0b111_0000, 0], 1));
    let findings = audit(&orders, &[valid, broken], &standing());
    assert_eq!((findings.oversold, findings.lost_orders), (0, 2));
    assert_fault(&findings, 0, "different seats on node 2");
    assert_fault(&findings, 1, "is not on node 2");
}

#[test]
fn each_promise_allows_only_its_final_states() {
    let (seats, other) = (vec![run(0, 0, 2)], vec![run(0, 1, 2)]);
    let view = |is_paid, seats: &[Run]| Some(OrderView { is_paid, seats: seats.to_vec() });
    let states = [None, view(true, &seats), view(false, &seats), view(true, &other), view(false, &other)];
    for (promise, allowed) in [
        (Promise::Paid(seats.clone()), [false, true, false, false, false]),
        (Promise::MaybeCancelled(seats.clone()), [false, true, true, false, false]),
        (Promise::Cancelled(seats.clone()), [false, false, true, false, false]),
        (Promise::Refused, [true, false, false, false, false]),
    ] {
        assert_eq!(states.each_ref().map(|it| promise.check(it.as_ref()).is_ok()), allowed, "{promise:?}");
    }
}

#[test]
fn replicas_that_differ_are_found() {
    let (orders, snapshot) = valid_sale();
    let mut other = snapshot.clone();
    other.contents.as_mut().unwrap().digest += 1;
    let replicas = [replica(1, &snapshot), replica(2, &other)];
    assert!(!audit(&orders, &replicas, &standing()).replicas_agree);
    let mut behind = snapshot.clone();
    behind.applied_index -= 1;
    let replicas = [replica(1, &snapshot), replica(2, &behind)];
    assert!(!audit(&orders, &replicas, &standing()).replicas_agree);
}

#[test]
fn unreadable_snapshot_is_an_error() {
    let (_, snapshot) = valid_sale();
    assert!(matches!(read(1, b"\xff"), Err(DumpError::Envelope { .. })));
    assert!(matches!(read(1, b""), Err(DumpError::Empty { node: 1 })));
    let mut cut = snapshot.clone();
    let orders = &mut cut.contents.as_mut().unwrap().orders;
    *orders = orders.slice(..orders.len() - 1);
    assert!(matches!(read(1, &cut.encode_to_vec()), Err(DumpError::Orders { node: 1, .. })));
    let mut frozen = snapshot;
    frozen.frozen = Some(FrozenSale::default());
    assert!(matches!(read(1, &frozen.encode_to_vec()), Err(DumpError::Frozen { .. })));
}

#[test]
fn a_buyer_with_more_tickets_than_a_pass_is_counted_once() {
    let (_, snapshot) = valid_sale();
    let replicas = [replica(1, &snapshot), replica(2, &snapshot)];
    // All sample orders belong to one buyer: 4 tickets, 2 tickets, and a cancelled order.
    assert_eq!(passes_spent_twice(&replicas, 6), 0);
    assert_eq!(passes_spent_twice(&replicas, 5), 1);
}
