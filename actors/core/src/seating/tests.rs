//! Tests the orphan and oversold counters by setting seat states directly, including states that no command produces.

use super::*;
use crate::ids::{BuyerId, PartnerId};
use crate::outcome::SeatRun;
use crate::venue::{RowPlan, SeatPlan, SectionPlan};

fn seating(section: SectionPlan) -> Seating {
    let venue = Venue { sections: vec![section] };
    Seating::new(&venue, SaleRules::default(), 1).expect("a valid venue")
}

#[test]
fn stranded_single_seats_are_counted() {
    let row = |seats: usize| RowPlan { seats: vec![SeatPlan::default(); seats] };
    let mut seating = seating(SectionPlan::Seated {
        focal_x: 0,
        focal_y: 0,
        // The first row spans several bitmap words. A row of one seat never counts as an orphan.
        rows: vec![row(130), row(3), row(1)],
    });
    assert_eq!(seating.orphan_seats(), 0);
    let mut take = |first, count| {
        let run = SeatRun { section: 0, first, count };
        seating.seats.transition(run, SeatState::Free, SeatState::Held);
        seating.orphan_seats()
    };
    assert_eq!(take(1, 1), 1, "the first of the row");
    assert_eq!(take(62, 1), 1);
    assert_eq!(take(64, 1), 2, "the last of a word");
    assert_eq!(take(66, 1), 3, "the second of a word");
    assert_eq!(take(128, 1), 4, "the last of the row");
    assert_eq!(take(131, 1), 6, "both neighbours");
}

#[test]
fn oversold_seats_are_counted() {
    let mut seating = seating(SectionPlan::General { capacity: 10, category: 0 });
    assert_eq!(seating.oversold_seats(), 0);
    seating.usage.add(PartnerId(1), BuyerId(1), ChannelId(1), LimitUsage::from_seats(2));
    assert_eq!(seating.oversold_seats(), 2, "usage without held seats");
    for general in &mut seating.seats.generals {
        general.sold = 13;
    }
    assert_eq!(seating.oversold_seats(), 5, "three more above capacity");
}

#[test]
fn buyer_who_has_only_add_ons_has_no_count() {
    let rules = SaleRules { buyer_limit: 4, ..SaleRules::default() };
    let mut usage = Usage::new(1, &rules, FIRST_LEVEL);
    let add_on = LimitUsage { tickets: 0, places: 1 };
    usage.add(PartnerId(1), BuyerId(1), ChannelId(1), add_on);
    assert_eq!(usage.sorted(), (vec![], vec![(ChannelId(1), 1)]));
}
