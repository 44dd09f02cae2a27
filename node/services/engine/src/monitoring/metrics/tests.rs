//! Tests how the statistics of sales are summed and exported.

use onsale_actors::sale::RoomView;
use onsale_domain::sale::Counts;

use super::*;
use crate::example::open_room;

/// Returns an open sale's statistics. `released` counts all visitors ever admitted, and `admitted` those with an unused
/// pass.
fn stats(waiting: u64, released: u64, admitted: u64, free: u32) -> SaleStats {
    let census =
        VisitorCounts { joined: waiting + released, waiting, released, active: admitted, ..VisitorCounts::default() };
    SaleStats {
        phase: Phase::Open,
        counts: Counts { free, held: 2, sold: 3, holds: 1, orders: 5, orders_cancelled: 2, ..Counts::default() },
        oversold_seats: 0,
        orphan_seats: 1,
        channel_seats: vec![(ChannelId(1), 3), (ChannelId(2), 2)],
        after_sale: Default::default(),
        payments: Default::default(),
        room: Some(RoomView { census, free, ..open_room() }),
    }
}

fn pace(target: u64) -> AdmissionRates {
    AdmissionRates { target, ..AdmissionRates::default() }
}

#[test]
fn sales_and_rooms_are_added_up() {
    let mut totals = Totals::default();
    let (before, now) = (stats(90, 10, 5, 50), stats(80, 30, 5, 50));
    let rates = AdmissionRates { target: 4_000, capacity: 9_000, wait_ms: Some(20_000) };
    totals.add(&now, Some(&PreviousPoll::new(&before)), rates);
    totals.add(&stats(7, 0, 0, 1), None, pace(1_000));
    let [small, middle, large] = totals.by_size;
    let SizeClassTotals { sales, rooms } = small;
    assert_eq!(sales.sales, 2);
    assert_eq!(sales.seats, [51, 4, 6, 0], "free, held, sold, blocked");
    assert_eq!(sales.orders, [6, 4], "paid, cancelled");
    assert_eq!(sales.orphans, 2);
    assert_eq!(rooms.rooms, [0, 0, 2, 0], "both rooms are open");
    assert_eq!(rooms.visitors, [87, 5], "waiting, with an unused pass");
    // Since the previous round, 10 visitors joined and 20 were admitted.
    assert_eq!(rooms.visitor_events, [10, 20, 0, 0, 0, 0]);
    assert_eq!((rooms.target, rooms.capacity), (5_000, 9_000));
    assert_eq!(rooms.wait_ms, Some(20_000), "the longest");
    assert_eq!((middle, large), Default::default());
    let channels = [(ChannelId(1), 6), (ChannelId(2), 4)];
    assert_eq!(totals.channel_seats, BTreeMap::from(channels));
    assert_eq!(totals.phase_changes, [0; 3]);
}

#[test]
fn phase_change_is_counted_only_if_the_previous_phase_is_known() {
    let mut totals = Totals::default();
    let mut closed = stats(0, 9, 0, 5);
    closed.phase = Phase::Closed;
    totals.add(&closed, None, pace(0));
    assert_eq!(totals.phase_changes, [0; 3], "a new leader's first round");
    let open = PreviousPoll::new(&stats(0, 9, 0, 5));
    totals.add(&closed, Some(&open), pace(0));
    totals.add(&closed, Some(&PreviousPoll::new(&closed)), pace(0));
    assert_eq!(totals.phase_changes, [0, 0, 1], "opened, paused, closed");
}

#[test]
fn sold_out_room_has_no_target_rate() {
    let mut totals = Totals::default();
    totals.add(&stats(9, 1, 0, 0), None, pace(60_000));
    assert_eq!(totals.by_size[0].rooms.target, 0);
    totals.add(&stats(9, 1, 0, 1), None, pace(60_000));
    assert_eq!(totals.by_size[0].rooms.target, 60_000);
}

#[test]
fn events_are_grouped_by_size() {
    let mut totals = Totals::default();
    for free in [1_000, 10_000, 100_000] {
        totals.add(&stats(0, 0, 0, free), None, pace(0));
    }
    assert_eq!(totals.by_size.map(|it| it.sales.sales), [1, 1, 1]);
}

#[test]
fn series_is_removed_when_its_group_leaves_the_node() {
    let registry = Registry::new();
    let mut metrics = LeaderMetrics::new(&registry).unwrap();
    let series = || {
        let families = registry.gather();
        let name = "onsale_sale_unapplied_entries";
        let family = families.iter().find(|family| family.name() == name);
        let metrics = family.map(|family| family.get_metric().to_vec());
        let series = metrics.unwrap_or_default().into_iter().map(|metric| {
            let group = metric.get_label()[0].value().to_owned();
            (group, metric.get_gauge().get_value())
        });
        series.collect::<Vec<_>>()
    };
    let totals =
        |unapplied: &[(GroupId, u64)]| Totals { unapplied: unapplied.iter().copied().collect(), ..Totals::default() };
    metrics.update(&totals(&[(1, 0), (2, 700)]));
    assert_eq!(series(), [("1".to_owned(), 0.0), ("2".to_owned(), 700.0)]);
    metrics.update(&totals(&[(1, 3)]));
    assert_eq!(series(), [("1".to_owned(), 3.0)]);
}
