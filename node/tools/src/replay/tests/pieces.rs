//! Nights whose log is not one piece: the backup begins with a snapshot, or the event was moved.

use bytes::Bytes;
use cluster::machine::Committed;
use prost::Message as _;
use proto::log::v1::{self as pb, move_step::Step, part::Body};

use super::evening::{EVENT, Shipped, source_in};
use super::*;
use crate::replay::witness::Witness;

/// The entries of an evening with a room before its first visitor: two creations, the level, prices and the room.
const PREPARED: usize = 5;

/// A group whose log is being written.
struct Group {
    id: u32,
    replica: Witness,
    index: u64,
    shipped: Shipped,
}

impl Group {
    fn new(id: u32) -> Group {
        Group {
            id,
            replica: Witness::start(id).unwrap(),
            index: 0,
            shipped: Shipped::default(),
        }
    }

    fn commit(&mut self, payload: Bytes) {
        self.index += 1;
        let entry = Committed {
            group: self.id,
            term: 1,
            index: self.index,
            payload,
        };
        self.replica.deliver(entry.clone()).unwrap();
        let written_ms = 0;
        self.shipped.1.push(Item::Entry { entry, written_ms });
    }

    fn take(&mut self, entries: &[Committed]) {
        for entry in entries {
            self.commit(entry.payload.clone());
        }
        let (index, digest) = (self.index, self.replica.digest().unwrap());
        self.shipped.1.push(Item::Digest { index, digest });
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

    /// Does what retention does.
    fn shorten(&mut self) {
        self.shipped = (Some(self.replica.snapshot().unwrap()), Vec::new());
    }

    /// Takes a move up to its commit.
    fn copy_to(&mut self, to: &mut Group, number: u32, came_by: u32) {
        let digest = Some(self.replica.sale_digest(EVENT).unwrap());
        let mut head = pb::GroupSnapshot::decode(self.replica.snapshot().unwrap()).unwrap();
        head.sales.retain(|sale| sale.sale_id == EVENT);
        self.step(number, Step::Fence(pb::FenceSale { came_by }));
        let piece = pb::MovePiece {
            bytes: head.encode_length_delimited_to_vec().into(),
            digest,
            ..pb::MovePiece::default()
        };
        to.step(number, Step::Piece(piece));
    }
}

fn read(home: u32, groups: &[&Group]) -> anyhow::Result<Source> {
    let backup: Vec<Shipped> = groups.iter().map(|it| it.shipped.clone()).collect();
    source_in(home, &backup)
}

#[track_caller]
fn must_refuse(source: anyhow::Result<Source>, cause: &str) {
    let said = source.err().expect("is refused").to_string();
    assert!(said.contains(cause), "{said}");
}

/// Returns the figures and sentences of the real night and of two others.
fn nights(source: &Source) -> serde_json::Value {
    let study = try_study(source, &["hold_ttl=45", "pace=60,cap.2=50"]).unwrap();
    let mut report = serde_json::to_value(study).unwrap();
    report["proof"].take();
    report["checks"].take();
    report
}

fn evening() -> Evening {
    Evening::pass(Terms { seats: 200, ..ROOM })
}

#[test]
fn a_backup_may_begin_with_a_snapshot_from_before_the_first_visitor() {
    let evening = evening();
    let shortened_at = |cut: usize| {
        let mut group = Group::new(1);
        group.take(&evening.entries[..cut]);
        group.shorten();
        group.take(&evening.entries[cut..]);
        read(1, &[&group])
    };
    let whole = nights(&evening.source());
    for cut in [1, 2, PREPARED] {
        assert_eq!(nights(&shortened_at(cut).unwrap()), whole, "cut at {cut}");
    }
    for cut in [PREPARED + 1, evening.entries.len()] {
        must_refuse(shortened_at(cut), "its on-sale had begun");
    }
}

#[test]
fn a_moved_event_has_the_night_of_one_that_stayed() {
    let evening = evening();
    let (entries, unmoved) = (&evening.entries, evening.source());
    let [a, b, c] = [6, 7, 8].map(|tenths| entries.len() * tenths / 10);
    let [mut first, mut idle, mut third] = [1, 2, 3].map(Group::new);
    for group in [&mut idle, &mut third] {
        group.take(&entries[2..3]);
    }
    first.take(&entries[..a]);

    // The first move is undone. What meets a fence has no effect, and is sent again.
    first.copy_to(&mut idle, 1, 0);
    first.take(&entries[a..a + 20]);
    must_refuse(read(1, &[&first, &idle, &third]), "while it is being moved");
    first.step(1, Step::Lift(pb::LiftFence {}));
    idle.step(1, Step::Discard(pb::DiscardCopy {}));
    first.take(&entries[a..b]);

    // The target's backup begins between the copy and its opening.
    first.copy_to(&mut third, 2, 0);
    first.take(&entries[b..b + 20]);
    third.shorten();
    must_refuse(read(3, &[&first, &idle, &third]), "does not have it yet");
    third.step(2, Step::Open(pb::OpenArrival {}));
    first.step(2, Step::Discard(pb::DiscardCopy {}));
    third.take(&entries[b..c]);
    try_study(&read(3, &[&first, &idle, &third]).unwrap(), &[]).unwrap();

    third.copy_to(&mut first, 3, 2);
    first.step(3, Step::Open(pb::OpenArrival {}));
    third.step(3, Step::Discard(pb::DiscardCopy {}));
    first.take(&entries[c..]);
    let moved = read(1, &[&first, &idle, &third]).unwrap();
    assert_eq!(moved.proof.commands, unmoved.proof.commands);
    assert_eq!(nights(&moved), nights(&unmoved));

    third.shorten();
    must_refuse(
        read(1, &[&first, &idle, &third]),
        "it was moved, and the backup",
    );
}
