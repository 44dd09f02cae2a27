//! Tests of logs that are not in one piece, because the backup begins with a snapshot or the event was moved.
//!
//! A move between Raft groups has a number. It *fences* the sale in the source, so that commands have no effect, copies
//! it, *opens* it in the target, and *discards* the source's copy. An aborted move *lifts* the fence.

use bytes::Bytes;
use onsale_cluster::machine::Committed;
use onsale_log::v1 as pb;
use onsale_log::v1::move_step::Step;
use onsale_log::v1::part::Body;
use prost::Message as _;

use super::fixture::{EVENT, GroupBackup, source_in};
use super::*;
use crate::replay::shadow_replica::ShadowReplica;

/// The number of entries before the first visitor: two creations, the log level, the prices and the waiting room.
const SETUP_ENTRIES: usize = 5;

/// A group whose log is being written.
struct Group {
    id: u32,
    replica: ShadowReplica,
    index: u64,
    /// The snapshot that the backup begins with, if any, and the items that follow it.
    backup: GroupBackup,
}

impl Group {
    fn new(id: u32) -> Group {
        Group { id, replica: ShadowReplica::start(id).unwrap(), index: 0, backup: GroupBackup::default() }
    }

    fn commit(&mut self, payload: Bytes) {
        self.index += 1;
        let entry = Committed { group: self.id, term: 1, index: self.index, payload };
        self.replica.deliver(entry.clone()).unwrap();
        let written_ms = 0;
        self.backup.1.push(Item::Entry { entry, written_ms });
    }

    fn append(&mut self, entries: &[Committed]) {
        for entry in entries {
            self.commit(entry.payload.clone());
        }
        let (index, digest) = (self.index, self.replica.digest().unwrap());
        self.backup.1.push(Item::Digest { index, digest });
    }

    fn step(&mut self, number: u32, step: Step) {
        let step = Some(step);
        let part = pb::Part {
            sale_id: EVENT,
            body: Some(Body::MoveStep(pb::MoveStep { number, step })),
            ..pb::Part::default()
        };
        self.commit(pb::Entry { parts: vec![part] }.encode_to_vec().into());
    }

    /// Replaces the log with a snapshot, as backup retention does.
    fn compact(&mut self) {
        self.backup = (Some(self.replica.snapshot().unwrap()), Vec::new());
    }

    /// Fences the sale and copies it to another group, without committing the move `number`. `came_by` is the number of
    /// the move that brought the sale to this group, or 0.
    fn copy_to(&mut self, to: &mut Group, number: u32, came_by: u32) {
        let digest = Some(self.replica.sale_digest(EVENT).unwrap());
        let mut head = pb::GroupSnapshot::decode(self.replica.snapshot().unwrap()).unwrap();
        head.sales.retain(|sale| sale.sale_id == EVENT);
        self.step(number, Step::Fence(pb::FenceSale { came_by }));
        let piece =
            pb::MovePiece { bytes: head.encode_length_delimited_to_vec().into(), digest, ..pb::MovePiece::default() };
        to.step(number, Step::Piece(piece));
    }
}

fn read(owner: u32, groups: &[&Group]) -> anyhow::Result<Source> {
    let backup: Vec<GroupBackup> = groups.iter().map(|it| it.backup.clone()).collect();
    source_in(owner, &backup)
}

#[track_caller]
fn assert_fails(source: anyhow::Result<Source>, cause: &str) {
    let error = source.err().expect("is refused").to_string();
    assert!(error.contains(cause), "{error}");
}

/// Returns the metrics and summaries of the real sale and two scenarios.
fn results(source: &Source) -> serde_json::Value {
    let study = try_study(source, &["hold_ttl=45", "pace=60,cap.2=50"]).unwrap();
    let mut report = serde_json::to_value(study).unwrap();
    report["proof"].take();
    report["checks"].take();
    report
}

fn fixture() -> Fixture {
    Fixture::run(Params { seats: 200, ..ROOM })
}

#[test]
fn a_backup_may_begin_with_a_snapshot_from_before_the_first_visitor() {
    let fixture = fixture();
    let compacted_at = |cut: usize| {
        let mut group = Group::new(1);
        group.append(&fixture.entries[..cut]);
        group.compact();
        group.append(&fixture.entries[cut..]);
        read(1, &[&group])
    };
    let expected = results(&fixture.source());
    for cut in [1, 2, SETUP_ENTRIES] {
        let actual = results(&compacted_at(cut).unwrap());
        assert_eq!(actual, expected, "cut at {cut}");
    }
    for cut in [SETUP_ENTRIES + 1, fixture.entries.len()] {
        assert_fails(compacted_at(cut), "its on-sale had begun");
    }
}

#[test]
fn moving_an_event_does_not_change_its_replay() {
    let fixture = fixture();
    let (entries, unmoved) = (&fixture.entries, fixture.source());
    // The three moves happen after 60%, 70% and 80% of the log.
    let [first_move, second_move, third_move] = [6, 7, 8].map(|tenths| entries.len() * tenths / 10);
    let [mut first, mut idle, mut third] = [1, 2, 3].map(Group::new);
    // Entry 2 raises the log's version, which all groups need.
    for group in [&mut idle, &mut third] {
        group.append(&entries[2..3]);
    }
    first.append(&entries[..first_move]);

    // The first move is aborted. Commands that hit the fence have no effect, and are sent again.
    first.copy_to(&mut idle, 1, 0);
    first.append(&entries[first_move..first_move + 20]);
    assert_fails(read(1, &[&first, &idle, &third]), "while it is being moved");
    first.step(1, Step::Lift(pb::LiftFence {}));
    idle.step(1, Step::Discard(pb::DiscardCopy {}));
    first.append(&entries[first_move..second_move]);

    // The target's backup begins between the copy and its opening.
    first.copy_to(&mut third, 2, 0);
    first.append(&entries[second_move..second_move + 20]);
    third.compact();
    assert_fails(read(3, &[&first, &idle, &third]), "does not have it yet");
    third.step(2, Step::Open(pb::OpenArrival {}));
    first.step(2, Step::Discard(pb::DiscardCopy {}));
    third.append(&entries[second_move..third_move]);
    try_study(&read(3, &[&first, &idle, &third]).unwrap(), &[]).unwrap();

    // The third move brings the sale back.
    third.copy_to(&mut first, 3, 2);
    first.step(3, Step::Open(pb::OpenArrival {}));
    third.step(3, Step::Discard(pb::DiscardCopy {}));
    first.append(&entries[third_move..]);
    let moved = read(1, &[&first, &idle, &third]).unwrap();
    assert_eq!(moved.proof.commands, unmoved.proof.commands);
    assert_eq!(results(&moved), results(&unmoved));

    // Compaction drops the middle part of the history.
    third.compact();
    let incomplete = read(1, &[&first, &idle, &third]);
    assert_fails(incomplete, "it was moved, and the backup");
}
