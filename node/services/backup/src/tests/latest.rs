//! Tests restoring the latest state from logs that end at different times.
//!
//! A season ticket is bought and cancelled by two-phase commit, which its first event coordinates. `next_season_step`
//! returns the coordinator's next step, whose `asks` are commands for the other events. Partner 0 is the system itself.

use onsale_core::ids::{HoldId, OrderId, PartnerId, SaleId};
use onsale_core::order::OrderState;
use onsale_core::outcome::Outcome;
use onsale_core::payment_reference::PaymentReference;
use onsale_domain::Sale;
use onsale_domain::command::{Command, Service};
use onsale_domain::orders::season_part::SeasonStatus;
use onsale_domain::packages::seasons::StepReply;
use onsale_log::v1 as log;
use onsale_map::{Assignment, Move, MoveStage};

use super::carry_over::{COMPLETE_MS, EVENT, LATER_MS, POINT_MS, fence, purchase, sale_entry};
use super::*;
use crate::carry_over::{apply, prepare};
use crate::cut::{RestoreState, unpack};

#[tokio::test]
async fn newest_copy_of_a_moved_event_wins_regardless_of_the_map() {
    let fixture = Fixture::backup_with_sales(Vec::new(), vec![(LATER_MS, fence())]);
    let earlier_state = RestoreState::at(&fixture.backup(), POINT_MS).await.unwrap();
    let older = earlier_state.groups[&1].clone();
    let mut state = RestoreState::latest(&fixture.backup()).await.unwrap();
    let mut arrived = state.groups[&1].clone();
    // The copy in group 2 arrived by move number 1, and is not fenced for another move.
    (arrived.moved[0].came_by, arrived.moved[0].fenced_by) = (1, 0);
    state.later_groups = [(1, older), (2, arrived)].into();
    let (from, to, stage) = (1, 2, MoveStage::Copying);
    let assignment = |group, came_by, moving| Assignment { group, came_by, moves: 1, moving, ..Assignment::default() };
    // The map's assignments still show the event being copied from group 1 to group 2.
    state.map.assignments.insert(EVENT, assignment(1, 0, Some(Move { from, to, stage })));

    converge::settle_sales(&fixture.backup(), COMPLETE_MS, &mut state.later_groups).unwrap();
    state.groups.clone_from(&state.later_groups);
    let report = prepare(&mut state).unwrap();
    converge::settle_map(&mut state);
    assert_eq!((report.orders[&SaleId(EVENT)], report.gap.len()), (2, 0));
    assert_eq!(state.map.assignment(EVENT), Some(assignment(2, 1, None)));
    assert_eq!(state.map.sales[&EVENT].group, 2);
    assert!(state.groups[&1].sales.is_empty());
    assert_eq!(Map::decode(state.map.encode()).unwrap(), state.map);
}

#[tokio::test]
async fn upgrade_that_the_root_log_lacks_is_reported() {
    let fixture = Fixture::backup_with_sales(Vec::new(), Vec::new());
    let mut state = RestoreState::latest(&fixture.backup()).await.unwrap();
    let root = state.later_map.log_level();
    for (level, is_reported) in [(root, false), (root + 1, true)] {
        state.later_groups.get_mut(&1).unwrap().log_level = onsale_map::level::to_proto(level);
        assert_eq!(converge::describe_lost_upgrade(&state).is_some(), is_reported);
    }
}

const ORDER: OrderId = OrderId(9);
const SHOP: PartnerId = PartnerId(1);

/// Buys and cancels a season ticket over three events as their leaders would. Returns each event's successive states.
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
    for command in [buy, Service::CancelSeason { order: ORDER, by_tiers: false }] {
        send(&mut histories, SaleId(1), SHOP, command);
        while let Some(step) = histories[0].last().unwrap().next_season_step(ORDER) {
            for (event, request) in step.commands.clone() {
                send(&mut histories, event, PartnerId(0), request);
            }
            // Both other events have succeeded, so the coordinator can conclude the step.
            let conclusion = step.conclude(&[StepReply::Done; 2], 0).unwrap();
            send(&mut histories, step.home, PartnerId(0), conclusion);
        }
    }
    histories
}

#[tokio::test]
async fn reissue_of_an_older_season_ticket_outlasts_lost_data_and_a_deleted_first_event() {
    let fixture = Fixture::backup_with_sales(Vec::new(), Vec::new());
    let [hold, _] = purchase(COMPLETE_MS, 9);
    fixture.log(1, 7, [sale_entry(hold)]);
    let state = RestoreState::latest(&fixture.backup()).await.unwrap();
    let held = unpack(&state.groups[&1].sales[0]).unwrap();
    let mut sales = season_histories(held.clone(), held).map(|history| {
        let is_sold = |sale: &Sale| sale.tickets(ORDER).is_ok() && sale.season(ORDER).unwrap().is_idle();
        let mut sale = history.into_iter().find(is_sold).unwrap();
        sale.raise_level(onsale_map::level::HIGHEST);
        apply(&mut sale, PartnerId(0), Command::SetTicketSecret { secret: [1; 32] });
        sale
    });
    let relay = |sales: &mut [Sale; 3], deleted: u64| {
        for from in (0..3).cycle().take(12) {
            for batch in Vec::from_iter(sales[from].protocol().deliveries(SaleId(from as u64 + 1))) {
                let is_gone = batch.to.0 == deleted;
                if !is_gone {
                    apply(&mut sales[batch.to.0 as usize - 1], PartnerId(0), batch.delivery().into());
                }
                apply(&mut sales[from], PartnerId(0), batch.acknowledgement(is_gone).into());
            }
        }
    };
    let card = |sale: &Sale| {
        let ticket = sale.tickets(ORDER).unwrap()[0];
        (ticket.generation, sale.season_code(&ticket).unwrap())
    };
    let (reissue, before) = (Command::ReissueTicket { order: ORDER, place: 0 }, sales[2].clone());
    apply(&mut sales[1], SHOP, reissue.clone());
    relay(&mut sales, 0);
    let reissued = card(&sales[1]);
    assert!(sales.iter().all(|sale| card(sale) == reissued));

    sales[2] = before;
    for sale in &mut sales {
        let resolve = Service::Resolve { epoch: sale.now_ms(), since_ms: 0 };
        apply(sale, PartnerId(0), resolve.into());
    }
    relay(&mut sales, 0);
    assert_eq!(card(&sales[2]), reissued);

    apply(&mut sales[2], SHOP, reissue);
    relay(&mut sales, 1);
    assert_eq!(card(&sales[1]), card(&sales[2]));
    assert_ne!(card(&sales[1]).1, reissued.1);
}

/// Runs the remaining two-phase commit steps, as the restored cluster's leaders would.
fn run_coordinator(sales: &mut [Sale]) {
    for _ in 0..4 {
        let Some(step) = sales[0].next_season_step(ORDER) else {
            return;
        };
        let send = |(event, command): &(SaleId, Service)| {
            let sale = &mut sales[event.0 as usize - 1];
            match apply(sale, PartnerId(0), command.clone().into()) {
                Outcome::Rejected(reason) => StepReply::Refused(reason),
                _ => StepReply::Done,
            }
        };
        let replies: Vec<StepReply> = step.commands.iter().map(send).collect();
        let conclusion = step.conclude(&replies, 0).expect("the round ends");
        apply(&mut sales[0], PartnerId(0), conclusion.into());
    }
    panic!("the season ticket never settles");
}

#[tokio::test]
async fn season_ticket_is_in_all_events_or_none_wherever_the_logs_end() {
    let fixture = Fixture::backup_with_sales(Vec::new(), Vec::new());
    let sale_now = async || {
        let state = RestoreState::latest(&fixture.backup()).await.unwrap();
        unpack(&state.groups[&1].sales[0]).unwrap()
    };
    let without_hold = sale_now().await;
    let [hold, _] = purchase(COMPLETE_MS, 9);
    fixture.log(1, 7, [sale_entry(hold)]);
    let histories = season_histories(without_hold, sale_now().await);
    let status = |sale: &Sale| sale.season(ORDER).map_or(SeasonStatus::Unsold, |season| season.standing);

    // Restore every combination of the three events' states.
    let backup = fixture.backup();
    let [first, second, third] = &histories;
    let combinations = first.iter().flat_map(|a| second.iter().flat_map(move |b| third.iter().map(move |c| [a, b, c])));
    for backed_up in combinations {
        let case = format!("{:?}", backed_up.map(|sale| sale.season(ORDER)));
        let group = |(sale_id, sale): (u64, &Sale)| {
            let chapters = onsale_actors::codec::snapshot::write(&sale.image().state(), 2).chapters;
            let state = log::GroupSnapshot {
                sales: vec![log::SaleSnapshot { sale_id, chapters, ..Default::default() }],
                log_level: onsale_map::level::to_proto(2),
                ..Default::default()
            };
            (sale_id as u32, state)
        };
        let mut groups = (1..).zip(backed_up).map(group).collect();
        let notes = converge::settle_sales(&backup, u64::MAX, &mut groups).unwrap();
        let restored = groups.values().map(|it| unpack(&it.sales[0]).unwrap());
        let mut sales: Vec<Sale> = restored.collect();
        run_coordinator(&mut sales);

        let is_paid = |sale: &&Sale| sale.order(ORDER).is_some_and(|order| order.state == OrderState::Paid);
        let paid = sales.iter().filter(is_paid).count();
        assert!(paid == 0 || paid == 3, "{paid} parts of {case}");
        let is_settled = |sale: &Sale| sale.season(ORDER).is_none_or(|it| it.is_idle());
        assert!(sales.iter().all(is_settled), "{case}");
        // A cancellation in any log must win. A sale must be completed if every event still has its seats.
        let any_was = |expected| backed_up.iter().any(|sale| status(sale) == expected);
        // Round 0 is the purchase, so a later round is a cancellation.
        let is_cancelling = backed_up.iter().any(|sale| sale.season(ORDER).is_some_and(|it| it.round > 0));
        if any_was(SeasonStatus::Cancelled) {
            assert_eq!(paid, 0, "{case}");
        } else if any_was(SeasonStatus::Sold) && !is_cancelling {
            let has_seats = |sale: &&Sale| sale.season(ORDER).is_some() || sale.hold(HoldId(9)).is_some();
            // The coordinator's log must also know of the purchase. Otherwise it is undone, with a note for the
            // operator.
            let can_be_sold = backed_up[0].season(ORDER).is_some() && backed_up.iter().all(has_seats);
            assert_eq!(paid == 3, can_be_sold, "{case}");
            let was_split = any_was(SeasonStatus::Unsold);
            assert_eq!(notes.is_empty(), !was_split, "{case}");
            let asks_to_resend = notes.concat().contains("send the tickets again");
            assert_eq!(asks_to_resend, can_be_sold && was_split, "{case}");
        }
    }
}
