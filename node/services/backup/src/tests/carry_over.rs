//! Tests how a restore handles moves, feature flags and API keys. Also has the helpers that write logs entry by entry.

use onsale_actors::codec::{record, rules, venue};
use onsale_api::gap::Line;
use onsale_api::text::id_text;
use onsale_core::hold_request::{CategoryChoice, HoldLine, PlaceHold};
use onsale_core::ids::{BuyerId, ChannelId, HoldId, IdempotencyKey, OrderId, PartnerId};
use onsale_core::payment_reference::PaymentReference;
use onsale_core::rules::SaleRules;
use onsale_core::venue::{Attributes, RowPlan, SeatPlan, SectionPlan, Venue};
use onsale_domain::command::{Command, Request};
use onsale_log::v1 as log;
use onsale_log::v1::map_change::Change;
use onsale_log::v1::move_step::Step;
use onsale_log::v1::part::Body;
use onsale_map::{GroupId, ROOT_GROUP, sale_index};
use prost::Message as _;

use super::*;
use crate::carry_over::prepare;
use crate::cut::RestoreState;

pub const EVENT: u64 = 7;
/// The event is created at this time and sells order 1 then.
pub const START_MS: u64 = 1_700_000_000_000;
/// The restore point.
pub(crate) const POINT_MS: u64 = START_MS + 1_000;
/// The time of order 2.
pub(crate) const LATER_MS: u64 = START_MS + 2_000;
/// All groups are backed up until then.
pub(crate) const COMPLETE_MS: u64 = START_MS + 3_000;

impl Fixture {
    /// Returns a backup in which the event sells twice in group 1, and group 2 has no event. The timed `changes` are
    /// appended to the cluster map's log, and the `steps` of a move to group 1's. Without them, the next free log
    /// indexes of groups 0, 1 and 2 are 6, 7 and 1.
    pub(crate) fn backup_with_sales(changes: Vec<(u64, Change)>, steps: Vec<(u64, Step)>) -> Fixture {
        let (fixture, level) = (Fixture::new(), || onsale_map::level::to_proto(2).unwrap());
        let node = log::PutNode {
            node_id: 1,
            peer_address: "127.0.0.1:0".into(),
            state: log::NodeState::Active.into(),
            ..Default::default()
        };
        let group = |group_id| Change::PutGroup(log::PutGroup { group_id, replicas: vec![1], expected_epoch: 0 });
        let (sale_id, state) = (EVENT, log::SaleState::Opened.into());
        let founding = [
            Change::PutNode(node),
            Change::RaiseLevel(level()),
            group(1),
            group(2),
            Change::ReserveSale(log::ReserveSale { sale_id, group_id: 1, ..Default::default() }),
            Change::SetSaleState(log::SetSaleState { sale_id, state }),
        ];
        let changes = founding.map(|change| (START_MS, change)).into_iter().chain(changes);
        fixture.log(ROOT_GROUP, 0, changes.map(map_entry));

        let mut parts = vec![
            (START_MS, Body::RaiseLevel(level())),
            (START_MS, creation()),
            command(START_MS, 1, Command::OpenSale),
        ];
        parts.extend(purchase(START_MS, 1));
        parts.extend(purchase(LATER_MS, 2));
        for (at_ms, step) in steps {
            let step = Some(step);
            parts.push((at_ms, Body::MoveStep(log::MoveStep { number: 1, step })));
        }
        fixture.log(1, 0, parts.into_iter().map(sale_entry));
        fixture.log(2, 0, [sale_entry((START_MS, Body::RaiseLevel(level())))]);
        fixture
    }

    pub fn drill(&self, max_loss_s: u64) -> anyhow::Result<()> {
        let open = || Backup::of(self.store.clone());
        drill::drill(open, self.dir.path(), max_loss_s)
    }

    /// Writes entries as one chunk, from the index `first` on.
    pub fn log(&self, group: GroupId, first: u64, payloads: impl IntoIterator<Item = Bytes>) -> String {
        self.log_until(group, first, COMPLETE_MS, payloads)
    }

    pub(crate) fn log_until(
        &self,
        group: GroupId,
        first: u64,
        as_of_ms: u64,
        payloads: impl IntoIterator<Item = Bytes>,
    ) -> String {
        let entries =
            (first..).zip(payloads).map(|(index, payload)| BackupEntry { index, term: 1, payload, written_ms: 0 });
        let chunk =
            BackupChunk { entries: entries.collect(), written_ms: COMPLETE_MS + 60_000, ..BackupChunk::default() };
        let last = first + chunk.entries.len() as u64 - 1;
        let name = Object::Chunk(Chunk { first, last, as_of_ms }).name(group);
        self.store.put(&name, layout::encode(&name, &chunk)).unwrap();
        name
    }
}

pub fn map_entry((at_ms, change): (u64, Change)) -> Bytes {
    let change = log::MapChange { at_ms, change: Some(change), ..Default::default() };
    let changes = vec![change];
    log::MapEntry { changes }.encode_to_vec().into()
}

pub(crate) fn sale_entry((at_ms, body): (u64, Body)) -> Bytes {
    let part = log::Part { sale_id: EVENT, at_ms, body: Some(body), ..Default::default() };
    log::Entry { parts: vec![part] }.encode_to_vec().into()
}

pub fn creation() -> Body {
    let seats =
        (0..4).map(|x| SeatPlan { x, y: 0, category: 0, attributes: Attributes::default(), aisle_after: x == 3 });
    let rows = vec![RowPlan { seats: seats.collect() }];
    let sections = vec![SectionPlan::Seated { focal_x: 0, focal_y: 0, rows }];
    Body::CreateSale(log::CreateSale {
        venue: Some(venue::to_proto(&Venue { sections })),
        rules: Some(rules::to_proto(&SaleRules::default())),
        ..Default::default()
    })
}

/// Returns a batch with one command. Its idempotency key is a UUIDv7 made of `at_ms` and `number`.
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

/// Returns the hold and the confirmation that buy one seat. The hold, order and buyer all have this ID.
pub fn purchase(at_ms: u64, id: u128) -> [(u64, Body); 2] {
    let (hold, order) = (HoldId(id), OrderId(id));
    let request = PlaceHold {
        token: None,
        options: None,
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
    let confirm = Command::ConfirmHold { hold, order, payment: PaymentReference::new(b"paid").unwrap() };
    [command(at_ms, 2, Command::PlaceHold(request)), command(at_ms, 3, confirm)]
}

pub(crate) fn restore_options_at(at_ms: u64) -> restore::Options {
    restore::Options { at_ms: Some(at_ms), ..Default::default() }
}

/// Returns the step that stops an event in its old group for a move. `came_by: 0` means that it has not moved before.
pub fn fence() -> Step {
    Step::Fence(log::FenceSale { came_by: 0 })
}

#[track_caller]
fn assert_only_later_order(lines: &[Line]) {
    let text = serde_json::to_string(lines).unwrap();
    assert!(lines.len() == 1 && text.contains(&id_text(2)), "{text}");
}

#[tokio::test]
async fn event_in_transit_between_groups_is_not_treated_as_deleted() {
    let discard = Step::Discard(log::DiscardCopy {});
    let steps = vec![(COMPLETE_MS + 1, fence()), (COMPLETE_MS + 2, discard)];
    let fixture = Fixture::backup_with_sales(Vec::new(), steps);
    let options = restore_options_at(POINT_MS);
    let restored = fixture.restore(&options).await.unwrap();
    assert_eq!((restored.orders(), restored.gap.channels.len()), (1, 1));
    assert_only_later_order(&restored.gap.channels[0].lines);
}

#[tokio::test]
async fn copy_from_the_last_move_is_the_later_state() {
    let fixture = Fixture::backup_with_sales(Vec::new(), Vec::new());
    for (stale, newest) in [(1, 2), (2, 1)] {
        let mut state = RestoreState::at(&fixture.backup(), POINT_MS).await.unwrap();
        let mut moved = state.later_groups[&1].clone();
        // The moved copy is at index 1 after its first move. It must win, although its old group's log is longer.
        moved.sales[0].applied_index = sale_index(1, 1);
        state.later_groups = [(stale, state.groups[&1].clone()), (newest, moved)].into();
        assert_only_later_order(&prepare(&mut state).unwrap().gap);
    }
}

#[test]
fn drill_passes_while_an_event_is_fenced_for_a_move() {
    let fixture = Fixture::backup_with_sales(Vec::new(), vec![(LATER_MS, fence())]);
    fixture.drill(u64::MAX).unwrap();
    let bytes = fixture.store.read(layout::DRILL).unwrap();
    let drill: log::BackupDrill = layout::decode(layout::DRILL, &bytes).unwrap();
    assert_eq!(drill.orders, 2);
}

#[tokio::test]
async fn feature_flag_keeps_later_reductions_but_not_increases() {
    // The log calls a feature flag a *release*. `buckets` is its share of buyers, and `returned` the reason for a
    // rollback.
    let put = |name: &str, buckets| log::PutRelease {
        name: name.into(),
        seed: vec![7; 16].into(),
        buckets,
        ..Default::default()
    };
    let rolled_back = |name| log::PutRelease { returned: "too slow".into(), ..put(name, 500) };
    // Each flag has 500 buckets at the restore point, and is named after what happens to it later.
    let later = [
        put("off", 0),
        put("lowered", 100),
        put("raised", 900),
        rolled_back("returned"),
        log::PutRelease { is_removed: true, ..put("removed", 500) },
    ];
    let names = later.iter().map(|it| it.name.as_str()).chain(["behind a hole"]);
    let mut changes: Vec<_> = names.map(|name| (START_MS, Change::PutRelease(put(name, 500)))).collect();
    let unchanged = Fixture::backup_with_sales(changes.clone(), Vec::new());
    let initial = unchanged.backup().map().unwrap().feature_flags;
    for put in later.into_iter().chain([put("new", 500)]) {
        let revision = initial.get(&put.name).map_or(0, |flag| flag.revision);
        let change = Change::PutRelease(log::PutRelease { revision, ..put });
        changes.push((LATER_MS, change));
    }
    let fixture = Fixture::backup_with_sales(changes, Vec::new());
    // Writing at index 100 leaves a hole in the log before this change.
    let after_hole = Change::PutRelease(rolled_back("behind a hole"));
    fixture.log(ROOT_GROUP, 100, [map_entry((LATER_MS, after_hole))]);

    let mut state = RestoreState::at(&fixture.backup(), POINT_MS).await.unwrap();
    assert_eq!(state.map.feature_flags, initial);
    let notes = prepare(&mut state).unwrap().notes;
    let flags = state.map.feature_flags.values();
    assert_eq!(
        Vec::from_iter(flags.map(|it| (it.name.as_str(), it.buckets, it.returned.as_str()))),
        [
            ("behind a hole", 500, "too slow"),
            ("lowered", 100, ""),
            ("off", 0, ""),
            ("raised", 500, ""),
            ("returned", 500, "too slow"),
        ]
    );
    let count = |start| notes.iter().filter(|it| it.starts_with(start)).count();
    let counts = ["kept: feature", "undone: feature"].map(count);
    assert_eq!(counts, [5, 2], "{notes:?}");
}

#[tokio::test]
async fn hole_after_the_restore_point_is_reported() {
    let fixture = Fixture::backup_with_sales(Vec::new(), Vec::new());
    fixture.log(1, 100, purchase(COMPLETE_MS, 3).map(sale_entry));
    let options = restore_options_at(POINT_MS);
    let restored = fixture.restore(&options).await.unwrap();
    assert!(restored.to_string().contains("are NOT in gap.json"));
}

#[tokio::test]
async fn unfenced_copy_lists_manual_steps_for_the_running_cluster() {
    let key = log::PutKey { key_id: "lost".into(), operator: true, hash: vec![1].into(), ..Default::default() };
    let revocation = log::RevokeKey { key_id: "lost".into() };
    let changes = vec![(START_MS, Change::PutKey(key)), (LATER_MS, Change::RevokeKey(revocation))];
    let fixture = Fixture::backup_with_sales(changes, Vec::new());
    let later = [
        command(LATER_MS, 90, Command::SetTicketSecret { secret: [7; 32] }),
        command(LATER_MS, 91, onsale_domain::command::Service::CancelEvent.into()),
    ];
    fixture.log(1, 7, later.map(sale_entry));
    let options = restore_options_at(POINT_MS);
    let output = fixture.restore(&options).await.unwrap().to_string();
    for step in ["pause event 7 now", "test a ticket code of event 7", "revoke key lost again"] {
        assert!(output.contains(step), "{output}");
    }
}

#[tokio::test]
async fn user_who_changed_the_password_later_is_kept() {
    let user = |password: &str| log::PutKey {
        key_id: "anna".into(),
        access: Some(log::Access { role: log::Role::Sre.into(), password_hash: password.into(), ..Default::default() }),
        ..Default::default()
    };
    let replace = log::ReplaceKey { before: Some(user("old").into()), after: Some(user("new").into()) };
    let changes = vec![
        (START_MS, Change::RaiseLevel(onsale_map::level::to_proto(3).unwrap())),
        (START_MS, Change::PutKey(user("old"))),
        (LATER_MS, Change::ReplaceKey(replace)),
    ];
    let fixture = Fixture::backup_with_sales(changes, Vec::new());
    let options = restore_options_at(POINT_MS);
    let output = fixture.restore(&options).await.unwrap().to_string();
    assert!(output.contains(" 0 keys revoked"), "{output}");
    assert!(output.contains("check the roles of anna"), "{output}");
}
