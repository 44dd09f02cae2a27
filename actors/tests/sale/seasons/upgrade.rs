//! Tests that a round survives the change to transactions at any step, whichever event's group is raised first.

use onsale_core::features::Feature;
use onsale_core::order::OrderState::{Cancelled, Paid};
use onsale_core::orders::DisputeStage;
use onsale_domain::command::{Command, Service};
use onsale_domain::replay::seasons::DECIDE_WITHIN_MS;

use super::paid::{TOTAL, awaiting_payment, dispute, paid, take_back};
use super::simulation::{Crash, EVENTS, HOLD, Interference, ORDER, Simulation, buy};
use super::{CANCEL, commands, crashes_at};

const NEW: u32 = Feature::Protocol.level();
const OLD: u32 = NEW - 1;

fn raise_all(sim: &mut Simulation) {
    sim.sales.iter_mut().for_each(|sale| sale.raise_level(NEW));
}

#[test]
fn work_that_began_before_the_upgrade_is_finished_after_it() {
    let mut buying = awaiting_payment(OLD);
    buying.charge(TOTAL, &[]);
    let mut refused = buying.clone();
    refused.apply_ok(2, Command::ReleaseHold { hold: HOLD });
    let after = |event, command: Service| {
        let mut sim = paid(OLD);
        sim.apply_ok(event, command);
        sim
    };
    let raise: Interference = |sim, event| sim.sales[event].raise_level(NEW);
    for (start, orders, refund) in [
        (buying, Some(Paid), 0),
        (refused, None, TOTAL),
        (after(0, CANCEL), Some(Cancelled), TOTAL),
        (after(1, take_back(&[0])), Some(Paid), 1_000),
        (after(0, dispute(DisputeStage::Lost)), Some(Cancelled), 0),
    ] {
        for (at, event) in (0..commands(OLD)).flat_map(|at| [(at, 0), (at, 1)]) {
            for crashes in crashes_at(at) {
                let mut sim = start.clone();
                sim.schedule_crashes(&crashes);
                sim.interference = Some((sim.sent.len() + at, event, raise));
                (0..3).for_each(|_| _ = sim.step());
                raise_all(&mut sim);
                let refunded: i64 = sim.settle_refunds().iter().sum();
                let case = format!("event {event} raised at {at}, {crashes:?}");
                assert_eq!((sim.orders(), refunded), (vec![orders; EVENTS], refund), "{case}");
                assert_eq!(sim.findings(), [], "{case}");
            }
        }
    }
}

#[test]
fn decision_from_before_the_upgrade_cannot_overrule_the_transaction() {
    let mut sim = Simulation::with_holds(OLD);
    sim.apply_ok(0, buy());
    sim.schedule_crashes(&[(EVENTS - 1, Crash::SenderBefore)]);
    sim.step();
    let (_, decision) = sim.sent[EVENTS - 1].clone();
    raise_all(&mut sim);
    sim.apply_ok(0, Service::AdvanceSeasons);
    sim.apply_ok(0, decision);
    sim.advance(DECIDE_WITHIN_MS);
    sim.finish();
    assert_eq!(sim.orders(), [None; EVENTS]);
}

#[test]
fn pin_from_before_the_upgrade_cannot_lock_a_hold_after_the_abort() {
    let mut sim = Simulation::with_holds(OLD);
    sim.apply_ok(0, buy());
    let step = sim.sales[0].next_season_step(ORDER).expect("is due");
    raise_all(&mut sim);
    sim.apply_ok(1, Command::ReleaseHold { hold: HOLD });
    sim.finish();
    sim.hold(1, HOLD);
    for (event, pin) in &step.commands {
        assert!(sim.deliver(event.0 as usize, pin).is_err());
    }
}
