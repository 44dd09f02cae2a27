//! A season ticket is sold in all its events or in none, whichever leader dies at whichever step.

mod league;
mod paid;

use domain::check_in::Scan;
use domain::command::{Command, Service};
use domain::ids::{HoldId, OrderId, PartnerId, SaleId};
use domain::order::OrderState::{Cancelled, Paid};
use domain::outcome::{SeatRun, SeatRuns};
use domain::price::Word;
use domain::rejection::Rejection;
use domain::season::{DECIDE_WITHIN_MS, PINNED_MS, Refusal, Standing, StepReply};
use domain::{Sale, TicketNumber};

use self::league::{
    CRASHES, Crash, EVENTS, HOLD, League, Meddle, ORDER, PARTNER, START_MS, TTL_MS, buy, payment,
};

/// The commands of a round without trouble: a pin and a settlement for each other event, the decision and the end.
const COMMANDS: usize = 2 * EVENTS;
const CANCEL: Service = Service::CancelSeason { order: ORDER };

/// Returns no crash, and each kind of crash at one command.
fn crashes_at(at: usize) -> impl Iterator<Item = Vec<(usize, Crash)>> {
    let each = CRASHES.map(|crash| vec![(at, crash)]);
    each.into_iter().chain([Vec::new()])
}

/// Returns each crash at each command, alone and with each later one, also among the commands that the first makes necessary.
fn single_and_double_crashes() -> Vec<Vec<(usize, Crash)>> {
    let mut all = vec![Vec::new()];
    for first in (0..COMMANDS).flat_map(crashes_at).flatten() {
        all.push(vec![first]);
        let later = (first.0 + 1..COMMANDS + EVENTS).flat_map(crashes_at);
        all.extend(later.flatten().map(|second| vec![first, second]));
    }
    all
}

/// Begins a round as a partner does whose first answer was lost with its leader.
fn begin(league: &mut League, command: Service, crashes: &[(usize, Crash)]) {
    let (key, sent) = (league.key(), league.sent.len());
    league.crashes = (crashes.iter().map(|(at, crash)| (sent + at, *crash))).collect();
    for _ in 0..2 {
        league.replace(0);
        let begun = league.ask_as(0, (PARTNER, key), command.clone().into());
        assert_eq!(begun, Ok(()));
    }
}

fn bought() -> League {
    let mut league = League::with_holds();
    league.must(0, buy());
    league.finish();
    assert_eq!(league.sent.len(), COMMANDS);
    league
}

fn refusal(event: usize, why: Rejection) -> Option<Refusal> {
    let event = SaleId(event as u64);
    Some(Refusal { event, why })
}

fn scan() -> Service {
    Service::RecordScan {
        ticket: TicketNumber::default(),
        generation: 0,
        scan: Scan::default(),
    }
}

fn confirm(hold: HoldId, order: OrderId) -> Command<'static> {
    let payment = payment();
    Command::ConfirmHold {
        hold,
        order,
        payment,
    }
}

#[test]
fn a_purchase_outlives_any_one_or_two_crashes() {
    let held = League::with_holds();
    for crashes in single_and_double_crashes() {
        let mut league = held.clone();
        begin(&mut league, buy(), &crashes);
        league.finish();
        assert_eq!(league.orders(), [Some(Paid); EVENTS], "{crashes:?}");
        assert!(
            crashes
                .first()
                .is_none_or(|(at, _)| *at < league.sent.len())
        );
        league.echo();
        for sale in &league.sales {
            assert_eq!((sale.counts().sold, sale.counts().held), (2, 0));
        }
    }
}

#[test]
fn a_cancellation_outlives_any_one_or_two_crashes() {
    let bought = bought();
    for crashes in single_and_double_crashes() {
        let mut league = bought.clone();
        begin(&mut league, CANCEL, &crashes);
        league.finish();
        assert_eq!(league.orders(), [Some(Cancelled); EVENTS], "{crashes:?}");
        league.echo();
        assert!(league.sales.iter().all(|sale| sale.counts().free == 10));
        assert_eq!(league.ask(0, CANCEL), Err(Rejection::OrderCancelled));
    }
}

#[test]
fn whatever_happens_to_one_hold_at_any_step_all_are_sold_or_none() {
    let meddlings: [(&str, Meddle); 8] = [
        ("expires", |league, _| league.pass(TTL_MS)),
        ("is silent too long", |league, event| {
            league.down = Some(event).filter(|event| *event > 0);
        }),
        ("is released", |league, event| {
            let _any = league.ask(event, Command::ReleaseHold { hold: HOLD });
        }),
        ("loses a place", |league, event| {
            let seats = SeatRuns::One(SeatRun {
                section: 0,
                count: 1,
                first: 0,
            });
            let _any = league.ask(event, Command::ReleaseSeats { hold: HOLD, seats });
        }),
        ("is bought alone", |league, event| {
            let _any = league.ask(event, confirm(HOLD, OrderId(99)));
        }),
        ("waits for a provider", |league, event| {
            let (order, provider) = (OrderId(99), Word::new("sandbox").expect("is short"));
            let _any = league.ask(
                event,
                Command::StartPayment {
                    hold: HOLD,
                    order,
                    provider,
                },
            );
        }),
        ("loses its order's id", |league, event| {
            league.hold(event, HoldId(99));
            let _any = league.ask(event, confirm(HoldId(99), ORDER));
        }),
        ("is in a trial that begins again", |league, event| {
            if league.sales[event].order(ORDER).is_none() {
                let _any = league.ask(event, Command::ReopenSale);
            }
        }),
    ];
    let held = League::with_holds();
    for (name, meddle) in meddlings {
        let mut standings = Vec::new();
        for (at, event) in (0..COMMANDS).flat_map(|at| (0..EVENTS).map(move |event| (at, event))) {
            for crashes in crashes_at(at) {
                let case = format!("hold {event} {name} before command {at}, {crashes:?}");
                let mut league = held.clone();
                league.meddling = Some((at, event, meddle));
                begin(&mut league, buy(), &crashes);
                if (0..4).all(|_| league.step()) {
                    league.pass(DECIDE_WITHIN_MS);
                    league.step();
                }
                league.down = None;
                league.finish();
                league.echo();
                league.pass(TTL_MS);

                let is_sold = league.season().standing == Standing::Sold;
                assert_eq!(is_sold, league.season().refusal.is_none(), "{case}");
                for sale in &league.sales {
                    let part = sale.order(ORDER).filter(|order| order.hold == HOLD);
                    let places = part.map(|order| order.seats.seats());
                    assert_eq!(places, is_sold.then_some(2), "{case}");
                    assert_eq!(sale.counts().held, 0, "{case}");
                }
                standings.push(is_sold);
            }
        }
        assert!(standings.contains(&true), "{name}: never sold");
        let is_harmless = name.contains("trial");
        assert_eq!(standings.contains(&false), !is_harmless, "{name}");
    }
}

#[test]
fn a_silent_event_ends_the_purchase_and_the_holds_get_their_deadlines_back() {
    let mut league = League::with_holds();
    league.must(
        1,
        Command::ExtendHold {
            hold: HOLD,
            ttl_ms: 60_000,
        },
    );
    league.down = Some(2);
    league.must(0, buy());
    league.pass(0);
    league.step();
    league.pass(DECIDE_WITHIN_MS - 1);
    league.step();
    let deadlines = |league: &League| {
        let holds = league.sales.iter().map(|sale| sale.hold(HOLD));
        holds
            .map(|hold| Some(hold?.deadline_ms))
            .collect::<Vec<_>>()
    };
    assert_eq!(deadlines(&league), [Some(PINNED_MS), Some(PINNED_MS), None]);

    league.pass(1);
    league.step();
    league.step();
    league.pass(1);
    assert_eq!(
        league.season().refusal,
        refusal(2, Rejection::SeasonTimedOut)
    );
    assert_eq!(deadlines(&league), [None, Some(START_MS + 60_000), None]);
    assert!(
        league.sales[0].has_seasons_due(),
        "the silent one has to be told"
    );

    // It is deleted instead.
    let errand = league.sales[0].season_errand(ORDER).expect("is due");
    let end = errand.conclude(&[StepReply::Done, StepReply::Gone], league.now_ms);
    league.must(0, end.expect("nobody else waits"));
    assert!(!league.sales[0].has_seasons_due());
}

#[test]
fn a_pin_that_comes_after_its_refusal_pins_nothing() {
    let mut league = League::with_holds();
    league.must(1, Command::ReleaseHold { hold: HOLD });
    begin(&mut league, buy(), &[(1, Crash::ReceiverBefore)]);
    league.finish();
    assert_eq!(league.season().refusal, refusal(1, Rejection::HoldReleased));
    league.replace(2);
    let (event, late) = league.sent[1].clone();
    assert_eq!(league.deliver(event, &late), Err(Rejection::SeasonTimedOut));
    league.must(2, confirm(HOLD, OrderId(99)));
}

#[test]
fn of_two_leaders_the_first_decision_in_the_log_counts() {
    let decide = |refusal| Service::DecideSeason {
        order: ORDER,
        round: 0,
        refusal,
    };
    let no = refusal(1, Rejection::SeasonTimedOut);
    for (first, second, orders) in [(None, no, Some(Paid)), (no, None, None)] {
        let mut league = League::with_holds();
        begin(&mut league, buy(), &[(EVENTS - 1, Crash::SenderBefore)]);
        league.step();
        league.must(0, decide(first));
        league.must(0, decide(second));
        league.finish();
        assert_eq!(league.orders(), [orders; EVENTS]);
    }
}

#[test]
fn a_ticket_that_enters_at_any_step_is_never_refunded() {
    let bought = bought();
    let mut refused = 0;
    for (at, event) in (0..COMMANDS).flat_map(|at| (0..EVENTS).map(move |event| (at, event))) {
        for crashes in crashes_at(at) {
            let mut league = bought.clone();
            let enter: Meddle = |league, event| _ = league.ask(event, scan());
            league.meddling = Some((COMMANDS + at, event, enter));
            begin(&mut league, CANCEL, &crashes);
            league.finish();
            league.echo();
            if league.sales[event].desk().tally.entered == 0 {
                assert_eq!(league.orders(), [Some(Cancelled); EVENTS]);
                continue;
            }
            refused += 1;
            assert_eq!(league.orders(), [Some(Paid); EVENTS]);
            assert_eq!(
                league.season().refusal,
                refusal(event, Rejection::TicketUsed)
            );
            league.must(0, scan());
        }
    }
    assert!(refused > 0);
}

#[test]
fn a_part_goes_back_alone_only_by_the_organiser() {
    let mut league = bought();
    let (order, first_event_id) = (ORDER, 0);
    let alone = Err(Rejection::PartOfSeason { first_event_id });
    for event in 0..EVENTS {
        assert_eq!(league.ask(event, Command::CancelOrder { order }), alone);
        let some = Service::ReturnTickets {
            order,
            places: vec![0],
            refund_least: 0,
        };
        assert_eq!(league.ask(event, some), alone);
    }
    assert_eq!(league.ask(1, CANCEL), alone);
    let stranger = (PartnerId(2), league.key());
    let refused = league.ask_as(0, stranger, CANCEL.into());
    assert_eq!(refused, Err(Rejection::OrderOfAnotherPartner));

    league.must(1, Service::CancelEvent);
    league.must(1, Service::SweepOrders);
    assert_eq!(league.orders(), [Some(Paid), Some(Cancelled), Some(Paid)]);
    league.must(0, CANCEL);
    assert_eq!(league.ask(0, CANCEL), Err(Rejection::SeasonUnderWay));
    league.finish();
    assert_eq!(league.orders(), [Some(Cancelled); EVENTS]);
}

#[test]
fn a_trial_forgets_its_season_tickets() {
    let mut league = bought();
    league.must(1, Command::ReopenSale);
    league.hold(1, HOLD);
    league.must(1, confirm(HOLD, ORDER));
    league.replace(1);
    league.must(0, CANCEL);
    league.finish();
    // The new order only shares the id.
    assert_eq!(
        league.orders(),
        [Some(Cancelled), Some(Paid), Some(Cancelled)]
    );
}

#[test]
fn the_hash_covers_season_tickets_and_a_pin_without_its_record_is_not_restored() {
    let mut league = League::with_holds();
    league.must(0, buy());
    let mut state = league.sales[0].export();
    state.seasons.clear();
    assert_ne!(state.hash(), league.sales[0].full_hash());
    let fault = Sale::restore(state).err();
    assert_eq!(fault, Some(domain::state::StateFault::Seasons));
}
