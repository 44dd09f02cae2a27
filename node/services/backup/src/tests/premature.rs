//! Tests restores of a backup in which personal data expired, on time or too early.
//!
//! An *envelope* is one encrypted personal record, which expires some time after the event's start.
//! `Fixture::backup_with_sales` writes logs for groups 0, 1 and 2, which continue at indexes 6, 7 and 1.

use std::sync::Arc;

use onsale_core::ids::{HoldId, OrderId};
use onsale_domain::Sale;
use onsale_domain::command::Service;
use onsale_domain::orders::vault::Envelope;
use onsale_log::v1::part::Body;

use super::carry_over::{
    COMPLETE_MS, EVENT, LATER_MS, POINT_MS, START_MS, command, purchase, restore_options_at, sale_entry,
};
use super::*;
use crate::carry_over::prepare;
use crate::cut::{RestoreState, unpack};

const YEAR_MS: u64 = 365 * 86_400_000;

/// Returns a backup in which order 1 has a contact at the restore point (`LATER_MS`), and order 2 gets one afterwards.
/// The timestamped commands in `rest` follow.
fn with_contacts(rest: Vec<(u64, Body)>) -> Fixture {
    let contacts = [(LATER_MS, 1), (COMPLETE_MS, 2)].map(|(at_ms, number)| {
        let envelope = Envelope { key: vec![1], sealed: vec![1], fingerprint: number, ..Default::default() };
        let describe = Service::DescribeOrder {
            order: OrderId(number),
            contact: Some(Arc::new(envelope)),
            referral: String::new(),
        };
        command(at_ms, 10, describe.into())
    });
    let fixture = Fixture::backup_with_sales(Vec::new(), Vec::new());
    fixture.log(1, 7, contacts.into_iter().chain(rest).map(sale_entry));
    fixture
}

fn expiry(at_ms: u64) -> (u64, Body) {
    let expire = Service::ExpireEnvelopes { starts_at_ms: 0 };
    command(at_ms, 11, expire.into())
}

fn erasure(number: u32) -> (u64, Body) {
    let numbers = vec![number];
    command(COMPLETE_MS, 12, Service::EraseEnvelopes { numbers }.into())
}

/// Sets the event's start, and undoes premature expiries. Returns the event at the restore point and at the backup's
/// end.
async fn finish_restore(fixture: &Fixture, mut state: RestoreState, at_ms: Option<u64>, starts_ms: u64) -> [Sale; 2] {
    state.map.sales.get_mut(&EVENT).unwrap().starts_at_ms = starts_ms as i64;
    crate::premature::undo(&fixture.backup(), &mut state, at_ms).await.unwrap();
    prepare(&mut state).unwrap();
    [state.groups, state.later_groups].map(|groups| unpack(&groups[&1].sales[0]).unwrap())
}

#[tokio::test]
async fn only_requested_and_due_erasures_are_repeated() {
    let (now_ms, future_ms) = (now_ms(), now_ms() + 2 * YEAR_MS);
    // `remaining` is the number of contacts at the restore point and at the end of the backup.
    for (case, rest, starts_ms, remaining) in [
        ("wrong clock", vec![expiry(future_ms)], now_ms, [1, 2]),
        ("wrong date", vec![expiry(now_ms)], now_ms, [1, 2]),
        ("due", vec![expiry(now_ms)], LATER_MS, [0, 0]),
        ("requested", vec![erasure(0), expiry(future_ms)], now_ms, [0, 1]),
    ] {
        let fixture = with_contacts(rest);
        let state = RestoreState::at(&fixture.backup(), LATER_MS).await.unwrap();
        let sales = finish_restore(&fixture, state, Some(LATER_MS), starts_ms).await;
        assert!(sales.iter().all(|it| it.now_ms() <= crate::now_ms()), "{case}");
        assert_eq!(sales.map(|it| it.vault().live_count()), remaining, "{case}");
    }
}

#[tokio::test]
async fn expiry_in_a_log_gap_is_undone_unless_the_gap_may_hide_a_requested_erasure() {
    for (hidden, remaining) in [(None, 1), (Some(erasure(1)), 0)] {
        // The states come from the complete log, but the log that is searched lacks the expiry and any erasure.
        let complete = with_contacts(hidden.into_iter().chain([expiry(now_ms())]).collect());
        let state = RestoreState::at(&complete.backup(), LATER_MS).await.unwrap();
        let [sale, _] = finish_restore(&with_contacts(Vec::new()), state, Some(LATER_MS), now_ms()).await;
        assert_eq!(sale.vault().live_count(), remaining);
    }
}

#[tokio::test]
async fn latest_state_gets_its_time_contacts_and_holds_back() {
    let ([hold, _], future_ms) = (purchase(now_ms(), 3), now_ms() + 2 * YEAR_MS);
    let fixture = with_contacts(vec![hold, expiry(future_ms)]);
    let state = RestoreState::latest(&fixture.backup()).await.unwrap();
    let [sale, _] = finish_restore(&fixture, state, None, now_ms()).await;
    assert!(sale.now_ms() <= now_ms() && sale.hold(HoldId(3)).is_some());
    assert_eq!(sale.vault().live_count(), 2);
    assert!(onsale_domain::sale::invariants::check(&sale).is_empty());
}

#[tokio::test]
async fn idle_period_before_a_clock_jump_can_be_restored() {
    let fixture = Fixture::backup_with_sales(Vec::new(), Vec::new());
    let point = restore_options_at(COMPLETE_MS + 60_000);
    assert!(fixture.restore(&point).await.is_err());
    // The point lies beyond the backup's end, until each group's log gets an empty entry with a later time.
    for (group, index) in [(0, 6), (1, 7), (2, 1)] {
        fixture.log_until(group, index, now_ms() + YEAR_MS, [Bytes::new()]);
    }
    assert_eq!(fixture.restore(&point).await.unwrap().orders(), 2);
}

#[tokio::test]
async fn point_in_provisional_time_excludes_later_orders() {
    let fixture = Fixture::backup_with_sales(Vec::new(), Vec::new());
    // The log's clock ran a year behind, until `SkipGap` moved it to the confirmed time.
    let (since_ms, to_ms) = (START_MS, COMPLETE_MS + YEAR_MS);
    let raise = Body::RaiseLevel(onsale_map::level::to_proto(onsale_map::level::HIGHEST).unwrap());
    let skip = command(COMPLETE_MS, 13, Service::SkipGap { since_ms, to_ms }.into());
    fixture.log_until(1, 7, to_ms, [(COMPLETE_MS, raise), skip].map(sale_entry));
    fixture.log_until(0, 6, to_ms, [Bytes::new()]);
    fixture.log_until(2, 1, to_ms, [Bytes::new()]);
    let restored = fixture.restore(&restore_options_at(POINT_MS + YEAR_MS)).await;
    assert_eq!(restored.unwrap().orders(), 1);
}
