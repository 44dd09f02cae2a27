//! Tests how a restore handles moves and releases, on logs that are written entry by entry.

use actors::codec::{record, rules, venue};
use cluster::map::sale_index;
use cluster::types::{GroupId, ROOT_GROUP};
use domain::command::{CategoryChoice, Command, HoldLine, PaymentReference, PlaceHold, Request};
use domain::ids::{BuyerId, ChannelId, HoldId, IdempotencyKey, OrderId, PartnerId};
use domain::rules::SaleRules;
use domain::venue::{Attributes, RowPlan, SeatPlan, SectionPlan, Venue};
use onsale_api::gap::Line;
use onsale_api::text::id_text;
use prost::Message as _;
use proto::log::v1 as log;
use proto::log::v1::map_change::Change;
use proto::log::v1::move_step::Step;
use proto::log::v1::part::Body;

use super::*;
use crate::carry_over::mend;
use crate::cut::Cut;

pub const EVENT: u64 = 7;
/// The event is created at this time and sells order 1 then.
pub const BEGUN_MS: u64 = 1_700_000_000_000;
/// The moment that is restored.
pub const MOMENT_MS: u64 = BEGUN_MS + 1_000;
/// The time of order 2.
pub const LATER_MS: u64 = BEGUN_MS + 2_000;
/// All groups are backed up until then.
pub const COMPLETE_MS: u64 = BEGUN_MS + 3_000;

impl Place {
    /// Returns a backup in which the event sells twice in group 1, and group 2 has nothing. `changes` follow in the map, and
    /// the `steps` of a move in group 1.
    pub fn selling(changes: Vec<(u64, Change)>, steps: Vec<(u64, Step)>) -> Place {
        let (place, level) = (Place::new(), || cluster::level::write(2).unwrap());
        let node = log::PutNode {
            node_id: 1,
            peer_address: "127.0.0.1:0".into(),
            state: log::NodeState::Active.into(),
            ..Default::default()
        };
        let group = |group_id| {
            Change::PutGroup(log::PutGroup {
                group_id,
                replicas: vec![1],
                expected_epoch: 0,
            })
        };
        let (sale_id, state) = (EVENT, log::SaleState::Opened.into());
        let founding = [
            Change::PutNode(node),
            Change::RaiseLevel(level()),
            group(1),
            group(2),
            Change::ReserveSale(log::ReserveSale {
                sale_id,
                group_id: 1,
                ..Default::default()
            }),
            Change::SetSaleState(log::SetSaleState { sale_id, state }),
        ];
        let changes = founding
            .map(|change| (BEGUN_MS, change))
            .into_iter()
            .chain(changes);
        place.log(ROOT_GROUP, 0, changes.map(map_entry));

        let mut parts = vec![
            (BEGUN_MS, Body::RaiseLevel(level())),
            (BEGUN_MS, creation()),
            command(BEGUN_MS, 1, Command::OpenSale),
        ];
        parts.extend(
            purchase(BEGUN_MS, 1)
                .into_iter()
                .chain(purchase(LATER_MS, 2)),
        );
        for (at_ms, step) in steps {
            let step = Some(step);
            parts.push((at_ms, Body::MoveStep(log::MoveStep { number: 1, step })));
        }
        place.log(1, 0, parts.into_iter().map(sale_entry));
        place.log(2, 0, [sale_entry((BEGUN_MS, Body::RaiseLevel(level())))]);
        place
    }

    pub fn drill(&self, max_loss_s: u64) -> anyhow::Result<()> {
        drill::drill(
            || Backup::of(self.store.clone()),
            self.folder.path(),
            max_loss_s,
        )
    }

    /// Writes entries as one chunk, from the index `first` on.
    pub fn log(
        &self,
        group: GroupId,
        first: u64,
        payloads: impl IntoIterator<Item = Bytes>,
    ) -> String {
        self.log_until(group, first, COMPLETE_MS, payloads)
    }

    pub fn log_until(
        &self,
        group: GroupId,
        first: u64,
        as_of_ms: u64,
        payloads: impl IntoIterator<Item = Bytes>,
    ) -> String {
        let entries = (first..).zip(payloads).map(|(index, payload)| BackupEntry {
            index,
            term: 1,
            payload,
            written_ms: 0,
        });
        let chunk = BackupChunk {
            entries: entries.collect(),
            written_ms: COMPLETE_MS + 60_000,
            ..BackupChunk::default()
        };
        let last = first + chunk.entries.len() as u64 - 1;
        let name = Object::Chunk(Chunk {
            first,
            last,
            as_of_ms,
        })
        .name(group);
        self.store.put(&name, layout::seal(&name, &chunk)).unwrap();
        name
    }
}

pub fn map_entry((at_ms, change): (u64, Change)) -> Bytes {
    let change = log::MapChange {
        at_ms,
        change: Some(change),
        ..Default::default()
    };
    log::MapEntry {
        changes: vec![change],
    }
    .encode_to_vec()
    .into()
}

pub fn sale_entry((at_ms, body): (u64, Body)) -> Bytes {
    let part = log::Part {
        sale_id: EVENT,
        at_ms,
        body: Some(body),
        ..Default::default()
    };
    log::Entry { parts: vec![part] }.encode_to_vec().into()
}

pub fn creation() -> Body {
    let seats = (0..4).map(|x| SeatPlan {
        x,
        y: 0,
        category: 0,
        attributes: Attributes::default(),
        aisle_after: x == 3,
    });
    let rows = vec![RowPlan {
        seats: seats.collect(),
    }];
    let sections = vec![SectionPlan::Seated {
        focal_x: 0,
        focal_y: 0,
        rows,
    }];
    Body::CreateSale(log::CreateSale {
        venue: Some(venue::to_proto(&Venue { sections })),
        rules: Some(rules::to_proto(&SaleRules::default())),
        ..Default::default()
    })
}

pub fn command(at_ms: u64, number: u128, command: Command<'_>) -> (u64, Body) {
    let request = Request {
        partner: PartnerId(1),
        channel: ChannelId(1),
        key: IdempotencyKey(u128::from(at_ms) << 80 | 7 << 76 | number),
        hash: 0,
        command,
    };
    let mut records = Vec::new();
    record::encode(&request, &mut records).unwrap();
    let records = records.into();
    (at_ms, Body::Commands(log::Commands { count: 1, records }))
}

pub fn purchase(at_ms: u64, id: u128) -> [(u64, Body); 2] {
    let (hold, order) = (HoldId(id), OrderId(id));
    let place = PlaceHold {
        token: None,
        wishes: None,
        hold,
        buyer: BuyerId(id),
        ttl_ms: 0,
        lines: &[HoldLine::BestAvailable {
            quantity: 1,
            category: CategoryChoice::Any,
            section_count: 0,
            accessible: false,
            split: false,
        }],
        seats: &[],
        sections: &[],
    };
    let payment = PaymentReference::new(b"paid").unwrap();
    [
        command(at_ms, 2, Command::PlaceHold(place)),
        command(
            at_ms,
            3,
            Command::ConfirmHold {
                hold,
                order,
                payment,
            },
        ),
    ]
}

pub fn at(at_ms: u64) -> restore::Options {
    restore::Options {
        at_ms: Some(at_ms),
        ..Default::default()
    }
}

pub fn fence() -> Step {
    Step::Fence(log::FenceSale { came_by: 0 })
}

#[track_caller]
fn must_be_the_later_order(lines: &[Line]) {
    let text = serde_json::to_string(lines).unwrap();
    assert!(lines.len() == 1 && text.contains(&id_text(2)), "{text}");
}

#[tokio::test]
async fn an_event_that_has_left_one_log_and_not_reached_the_other_is_not_taken_as_deleted() {
    let discard = Step::Discard(log::DiscardCopy {});
    let place = Place::selling(
        Vec::new(),
        vec![(COMPLETE_MS + 1, fence()), (COMPLETE_MS + 2, discard)],
    );
    let (backup, folder) = (place.backup(), place.folder.path().join("restored"));
    let restored = restore::restore(&backup, &at(MOMENT_MS), &folder)
        .await
        .unwrap();
    assert_eq!((restored.orders(), restored.gap.channels.len()), (1, 1));
    must_be_the_later_order(&restored.gap.channels[0].lines);
}

#[tokio::test]
async fn of_two_later_copies_the_one_that_came_by_the_last_move_counts() {
    let place = Place::selling(Vec::new(), Vec::new());
    for (stale, newest) in [(1, 2), (2, 1)] {
        let mut cut = Cut::at(&place.backup(), MOMENT_MS).await.unwrap();
        let mut moved = cut.later_groups[&1].clone();
        // The log of its new group is shorter than that of its old one.
        moved.sales[0].applied_index = sale_index(1, 1);
        cut.later_groups = [(stale, cut.groups[&1].clone()), (newest, moved)].into();
        must_be_the_later_order(&mend(&mut cut).unwrap().gap);
    }
}

#[test]
fn a_drill_passes_although_its_moment_falls_into_the_pause_of_a_move() {
    let place = Place::selling(Vec::new(), vec![(LATER_MS, fence())]);
    place.drill(u64::MAX).unwrap();
    let sealed = place.store.read(layout::DRILL).unwrap();
    let drill: log::BackupDrill = layout::unseal(layout::DRILL, &sealed).unwrap();
    assert_eq!(drill.orders, 2);
}

#[tokio::test]
async fn a_release_that_was_taken_back_later_stays_so_and_none_is_widened() {
    let put = |name: &str, buckets| log::PutRelease {
        name: name.into(),
        seed: vec![7; 16].into(),
        buckets,
        ..Default::default()
    };
    let returned = |name| log::PutRelease {
        returned: "too slow".into(),
        ..put(name, 500)
    };
    let later = [
        put("off", 0),
        put("lowered", 100),
        put("raised", 900),
        returned("returned"),
        log::PutRelease {
            is_removed: true,
            ..put("removed", 500)
        },
    ];
    let names = later
        .iter()
        .map(|it| it.name.as_str())
        .chain(["behind a hole"]);
    let mut changes: Vec<_> = names
        .map(|name| (BEGUN_MS, Change::PutRelease(put(name, 500))))
        .collect();
    let known = Place::selling(changes.clone(), Vec::new())
        .backup()
        .map()
        .unwrap()
        .releases;
    for put in later.into_iter().chain([put("new", 500)]) {
        let revision = known.get(&put.name).map_or(0, |known| known.revision);
        changes.push((
            LATER_MS,
            Change::PutRelease(log::PutRelease { revision, ..put }),
        ));
    }
    let place = Place::selling(changes, Vec::new());
    let unreached = Change::PutRelease(returned("behind a hole"));
    place.log(ROOT_GROUP, 100, [map_entry((LATER_MS, unreached))]);

    let mut cut = Cut::at(&place.backup(), MOMENT_MS).await.unwrap();
    assert_eq!(cut.map.releases, known);
    let notes = mend(&mut cut).unwrap().notes;
    let releases = cut.map.releases.values();
    assert_eq!(
        Vec::from_iter(releases.map(|it| (it.name.as_str(), it.buckets, it.returned.as_str()))),
        [
            ("behind a hole", 500, "too slow"),
            ("lowered", 100, ""),
            ("off", 0, ""),
            ("raised", 500, ""),
            ("returned", 500, "too slow"),
        ]
    );
    let count = |start| notes.iter().filter(|it| it.starts_with(start)).count();
    assert_eq!(
        ["kept: feature", "undone: feature"].map(count),
        [5, 2],
        "{notes:?}"
    );
}

#[tokio::test]
async fn hole_after_the_restore_point_is_reported() {
    let place = Place::selling(Vec::new(), Vec::new());
    place.log(1, 100, purchase(COMPLETE_MS, 3).map(sale_entry));
    let folder = place.folder.path().join("restored");
    let restored = restore::restore(&place.backup(), &at(MOMENT_MS), &folder).await;
    assert!(
        restored
            .unwrap()
            .to_string()
            .contains("are NOT in gap.json")
    );
}

#[tokio::test]
async fn unfenced_copy_names_what_the_running_cluster_still_needs() {
    let key = log::PutKey {
        key_id: "lost".into(),
        operator: true,
        hash: vec![1].into(),
        ..Default::default()
    };
    let revocation = log::RevokeKey {
        key_id: "lost".into(),
    };
    let changes = vec![
        (BEGUN_MS, Change::PutKey(key)),
        (LATER_MS, Change::RevokeKey(revocation)),
    ];
    let place = Place::selling(changes, Vec::new());
    let later = [
        command(LATER_MS, 90, Command::SetTicketSecret { secret: [7; 32] }),
        command(LATER_MS, 91, domain::command::Service::CancelEvent.into()),
    ];
    place.log(1, 7, later.map(sale_entry));
    let directory = place.folder.path().join("scratch");
    let restored = restore::restore(&place.backup(), &at(MOMENT_MS), &directory).await;
    let said = restored.unwrap().to_string();
    for step in [
        "pause event 7 now",
        "test a ticket code of event 7",
        "revoke key lost again",
    ] {
        assert!(said.contains(step), "{said}");
    }
}

#[tokio::test]
async fn user_who_changed_the_password_later_is_kept() {
    let user = |password: &str| log::PutKey {
        key_id: "anna".into(),
        access: Some(log::Access {
            role: log::Role::Sre.into(),
            password_hash: password.into(),
            ..Default::default()
        }),
        ..Default::default()
    };
    let replace = log::ReplaceKey {
        before: Some(user("old").into()),
        after: Some(user("new").into()),
    };
    let changes = vec![
        (
            BEGUN_MS,
            Change::RaiseLevel(cluster::level::write(3).unwrap()),
        ),
        (BEGUN_MS, Change::PutKey(user("old"))),
        (LATER_MS, Change::ReplaceKey(replace)),
    ];
    let place = Place::selling(changes, Vec::new());
    let directory = place.folder.path().join("scratch");
    let restored = restore::restore(&place.backup(), &at(MOMENT_MS), &directory).await;
    let said = restored.unwrap().to_string();
    assert!(
        said.contains(" 0 keys revoked") && said.contains("check the roles of anna"),
        "{said}"
    );
}
