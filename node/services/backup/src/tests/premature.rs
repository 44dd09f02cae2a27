//! Restores of a backup in which personal data expired, rightly or too early.

use std::sync::Arc;

use domain::Sale;
use domain::command::Service;
use domain::ids::{HoldId, OrderId};
use domain::vault::Envelope;
use proto::log::v1::part::Body;

use super::carry_over::{COMPLETE_MS, EVENT, LATER_MS, command, purchase, sale_entry};
use super::*;
use crate::carry_over::mend;
use crate::cut::{Cut, unpack};

const YEAR_MS: u64 = 365 * 86_400_000;

/// Order 1 has a contact at the restore point, and order 2 gets one later. Then `rest` follows.
fn with_contacts(rest: Vec<(u64, Body)>) -> Place {
    let contacts = [(LATER_MS, 1), (COMPLETE_MS, 2)].map(|(at_ms, number)| {
        let envelope = Envelope {
            key: vec![1],
            sealed: vec![1],
            print: number,
            ..Default::default()
        };
        let describe = Service::DescribeOrder {
            order: OrderId(number),
            contact: Some(Arc::new(envelope)),
            referral: String::new(),
        };
        command(at_ms, 10, describe.into())
    });
    let place = Place::selling(Vec::new(), Vec::new());
    place.log(1, 7, contacts.into_iter().chain(rest).map(sale_entry));
    place
}

fn expiry(at_ms: u64) -> (u64, Body) {
    command(
        at_ms,
        11,
        Service::ExpireEnvelopes { starts_at_ms: 0 }.into(),
    )
}

fn erasure(number: u32) -> (u64, Body) {
    command(
        COMPLETE_MS,
        12,
        Service::EraseEnvelopes {
            numbers: vec![number],
        }
        .into(),
    )
}

/// Returns the restored event, and the state that `orders reinstate` gets.
async fn finish(place: &Place, mut cut: Cut, at_ms: Option<u64>, starts_ms: u64) -> [Sale; 2] {
    cut.map.sales.get_mut(&EVENT).unwrap().starts_at_ms = starts_ms as i64;
    crate::premature::undo(&place.backup(), &mut cut, at_ms)
        .await
        .unwrap();
    mend(&mut cut).unwrap();
    [cut.groups, cut.later_groups].map(|groups| unpack(&groups[&1].sales[0]).unwrap())
}

#[tokio::test]
async fn only_requested_and_due_erasures_are_repeated() {
    let (now_ms, future_ms) = (now_ms(), now_ms() + 2 * YEAR_MS);
    for (case, rest, starts_ms, held) in [
        ("wrong clock", vec![expiry(future_ms)], now_ms, [1, 2]),
        ("wrong date", vec![expiry(now_ms)], now_ms, [1, 2]),
        ("due", vec![expiry(now_ms)], LATER_MS, [0, 0]),
        (
            "requested",
            vec![erasure(0), expiry(future_ms)],
            now_ms,
            [0, 1],
        ),
    ] {
        let place = with_contacts(rest);
        let cut = Cut::at(&place.backup(), LATER_MS).await.unwrap();
        let sales = finish(&place, cut, Some(LATER_MS), starts_ms).await;
        assert!(
            sales.iter().all(|it| it.now_ms() <= crate::now_ms()),
            "{case}"
        );
        assert_eq!(sales.map(|it| it.vault().held()), held, "{case}");
    }
}

#[tokio::test]
async fn expiry_in_a_hole_is_undone_unless_a_request_may_be_hidden_there() {
    for (hidden, held) in [(None, 1), (Some(erasure(1)), 0)] {
        let whole = with_contacts(hidden.into_iter().chain([expiry(now_ms())]).collect());
        let cut = Cut::at(&whole.backup(), LATER_MS).await.unwrap();
        let [sale, _] = finish(&with_contacts(Vec::new()), cut, Some(LATER_MS), now_ms()).await;
        assert_eq!(sale.vault().held(), held);
    }
}

#[tokio::test]
async fn latest_state_gets_its_time_contacts_and_holds_back() {
    let ([hold, _], future_ms) = (purchase(now_ms(), 3), now_ms() + 2 * YEAR_MS);
    let place = with_contacts(vec![hold, expiry(future_ms)]);
    let cut = Cut::latest(&place.backup()).await.unwrap();
    let [sale, _] = finish(&place, cut, None, now_ms()).await;
    assert!(sale.now_ms() <= now_ms() && sale.hold(HoldId(3)).is_some());
    assert_eq!(sale.vault().held(), 2);
    assert!(domain::invariants::check(&sale).is_empty());
}

#[tokio::test]
async fn quiet_time_before_a_jump_can_be_restored() {
    let place = Place::selling(Vec::new(), Vec::new());
    let (point, folder) = (
        super::carry_over::at(COMPLETE_MS + 60_000),
        place.folder.path().join("data"),
    );
    assert!(
        restore::restore(&place.backup(), &point, &folder)
            .await
            .is_err()
    );
    for (group, index) in [(0, 6), (1, 7), (2, 1)] {
        place.log_until(group, index, now_ms() + YEAR_MS, [Bytes::new()]);
    }
    let restored = restore::restore(&place.backup(), &point, &folder).await;
    assert_eq!(restored.unwrap().orders(), 2);
}

#[tokio::test]
async fn point_in_provisional_time_excludes_what_came_after_it() {
    use super::carry_over::{BEGUN_MS, MOMENT_MS, at};
    let place = Place::selling(Vec::new(), Vec::new());
    let (since_ms, to_ms) = (BEGUN_MS, COMPLETE_MS + YEAR_MS);
    let raise = Body::RaiseLevel(cluster::level::write(cluster::level::HIGHEST).unwrap());
    let skip = command(COMPLETE_MS, 13, Service::SkipGap { since_ms, to_ms }.into());
    place.log_until(1, 7, to_ms, [(COMPLETE_MS, raise), skip].map(sale_entry));
    place.log_until(0, 6, to_ms, [Bytes::new()]);
    place.log_until(2, 1, to_ms, [Bytes::new()]);
    let folder = place.folder.path().join("data");
    let restored = restore::restore(&place.backup(), &at(MOMENT_MS + YEAR_MS), &folder).await;
    assert_eq!(restored.unwrap().orders(), 1);
}
