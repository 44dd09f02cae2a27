//! A restore of the latest state, from logs that end at different times.

use cluster::map::{Move, MoveStage, Stay};
use domain::Sale;
use domain::command::{Command, PaymentReference, Service};
use domain::ids::{HoldId, OrderId, PartnerId, SaleId};
use domain::order::OrderState;
use domain::outcome::Outcome;
use domain::season::{Standing, StepReply};
use proto::log::v1 as log;

use super::carry_over::{COMPLETE_MS, EVENT, LATER_MS, MOMENT_MS, fence, purchase, sale_entry};
use super::*;
use crate::carry_over::{apply, mend};
use crate::cut::{Cut, unpack};

#[tokio::test]
async fn newest_copy_of_a_moved_event_counts_whatever_the_map_says() {
    let place = Place::selling(Vec::new(), vec![(LATER_MS, fence())]);
    let older = Cut::at(&place.backup(), MOMENT_MS).await.unwrap().groups[&1].clone();
    let mut cut = Cut::latest(&place.backup()).await.unwrap();
    let mut arrived = cut.groups[&1].clone();
    (arrived.moved[0].came_by, arrived.moved[0].fenced_by) = (1, 0);
    cut.later_groups = [(1, older), (2, arrived)].into();
    let (from, to, stage) = (1, 2, MoveStage::Copying);
    let stay = |group, came_by, moving| Stay {
        group,
        came_by,
        moves: 1,
        moving,
        ..Stay::default()
    };
    cut.map
        .stays
        .insert(EVENT, stay(1, 0, Some(Move { from, to, stage })));

    converge::sales(&place.backup(), COMPLETE_MS, &mut cut.later_groups).unwrap();
    cut.groups.clone_from(&cut.later_groups);
    let mended = mend(&mut cut).unwrap();
    converge::map(&mut cut);
    assert_eq!((mended.orders[&EVENT], mended.gap.len()), (2, 0));
    assert_eq!(
        (cut.map.stay(EVENT), cut.map.sales[&EVENT].group),
        (Some(stay(2, 1, None)), 2)
    );
    assert!(cut.groups[&1].sales.is_empty());
    assert_eq!(Map::decode(cut.map.encode()).unwrap(), cut.map);
}

const ORDER: OrderId = OrderId(9);
const SHOP: PartnerId = PartnerId(1);

/// Buys and cancels a season ticket over three events as their leaders would. Returns each state that each event passes.
fn season_histories(without_hold: Sale, with_hold: Sale) -> [Vec<Sale>; 3] {
    let mut histories = [(); 3].map(|()| vec![without_hold.clone(), with_hold.clone()]);
    let send = |histories: &mut [Vec<Sale>; 3], event: SaleId, partner, command: Service| {
        let history = &mut histories[event.0 as usize - 1];
        let mut sale = history.last().unwrap().clone();
        let outcome = apply(&mut sale, partner, Command::from(command));
        assert!(matches!(outcome, Outcome::Done(_)), "{outcome:?}");
        history.push(sale);
    };
    let buy = Service::BuySeason {
        hold: HoldId(9),
        order: ORDER,
        events: [1, 2, 3].map(SaleId).into(),
        payment: PaymentReference::new(b"paid").unwrap(),
    };
    for command in [buy, Service::CancelSeason { order: ORDER }] {
        send(&mut histories, SaleId(1), SHOP, command);
        while let Some(errand) = histories[0].last().unwrap().season_errand(ORDER) {
            for (event, ask) in errand.asks.clone() {
                send(&mut histories, event, PartnerId(0), ask);
            }
            let conclusion = errand.conclude(&[StepReply::Done; 2], 0).unwrap();
            send(&mut histories, errand.home, PartnerId(0), conclusion);
        }
    }
    histories
}

/// Runs the errands that the restored cluster's leaders would.
fn run_errands(sales: &mut [Sale]) {
    for _ in 0..4 {
        let Some(errand) = sales[0].season_errand(ORDER) else {
            return;
        };
        let ask = |(event, ask): &(SaleId, Service)| match apply(
            &mut sales[event.0 as usize - 1],
            PartnerId(0),
            ask.clone().into(),
        ) {
            Outcome::Rejected(why) => StepReply::Refused(why),
            _ => StepReply::Done,
        };
        let heard: Vec<StepReply> = errand.asks.iter().map(ask).collect();
        apply(
            &mut sales[0],
            PartnerId(0),
            errand.conclude(&heard, 0).expect("the round ends").into(),
        );
    }
    panic!("the errands do not end");
}

#[tokio::test]
async fn season_ticket_is_in_all_events_or_none_wherever_the_logs_end() {
    let place = Place::selling(Vec::new(), Vec::new());
    let sale_now =
        async || unpack(&Cut::latest(&place.backup()).await.unwrap().groups[&1].sales[0]).unwrap();
    let without_hold = sale_now().await;
    let [hold, _] = purchase(COMPLETE_MS, 9);
    place.log(1, 7, [sale_entry(hold)]);
    let histories = season_histories(without_hold, sale_now().await);
    let standing = |sale: &Sale| {
        sale.season(ORDER)
            .map_or(Standing::Unsold, |season| season.standing)
    };

    let backup = place.backup();
    let [first, second, third] = &histories;
    let ends = first.iter().flat_map(|a| {
        second
            .iter()
            .flat_map(move |b| third.iter().map(move |c| [a, b, c]))
    });
    for ends in ends {
        let seen = format!("{:?}", ends.map(|sale| sale.season(ORDER)));
        let group = |(sale_id, sale): (u64, &Sale)| {
            let chapters = actors::codec::snapshot::write(&sale.image().state(), 2).chapters;
            let state = log::GroupSnapshot {
                sales: vec![log::SaleSnapshot {
                    sale_id,
                    chapters,
                    ..Default::default()
                }],
                log_level: cluster::level::write(2),
                ..Default::default()
            };
            (sale_id as u32, state)
        };
        let mut groups = (1..).zip(ends).map(group).collect();
        let notes = converge::sales(&backup, u64::MAX, &mut groups).unwrap();
        let mut sales: Vec<Sale> = groups
            .values()
            .map(|state| unpack(&state.sales[0]).unwrap())
            .collect();
        run_errands(&mut sales);

        let is_paid = |sale: &&Sale| {
            sale.order(ORDER)
                .is_some_and(|order| order.state == OrderState::Paid)
        };
        let paid = sales.iter().filter(is_paid).count();
        assert!(paid == 0 || paid == 3, "{paid} parts of {seen}");
        assert!(
            sales
                .iter()
                .all(|sale| sale.season(ORDER).is_none_or(|it| it.is_at_rest())),
            "{seen}"
        );
        let any_was = |was| ends.iter().any(|sale| standing(sale) == was);
        let is_cancelling = ends
            .iter()
            .any(|sale| sale.season(ORDER).is_some_and(|it| it.round > 0));
        if any_was(Standing::Cancelled) {
            assert_eq!(paid, 0, "{seen}");
        } else if any_was(Standing::Sold) && !is_cancelling {
            let knows_it =
                |sale: &&Sale| sale.season(ORDER).is_some() || sale.hold(HoldId(9)).is_some();
            let can_be_sold = ends[0].season(ORDER).is_some() && ends.iter().all(knows_it);
            assert_eq!(
                (paid == 3, notes.is_empty()),
                (can_be_sold, can_be_sold),
                "{seen}"
            );
        }
    }
}
