//! Tests the return of a season ticket whose dates refund 80 % of their 20.00.

use std::sync::Arc;

use onsale_core::features::Feature;
use onsale_core::order::OrderState::{Cancelled, Paid};
use onsale_core::orders::{Charge, Dispute, DisputeStage, TicketMatch};
use onsale_core::rejection::Rejection;
use onsale_domain::command::Service;
use onsale_domain::event::policy::{Policy, RefundTier, ReturnPolicy};

use super::paid::{TOTAL, awaiting_payment, charge_name, dispute};
use super::simulation::{EVENTS, ORDER, START_MS, Simulation};
use super::{CANCEL, begin, commands, crashes_at, scan};

const RETURN: Service = Service::CancelSeason { order: ORDER, by_tiers: true };

fn paid_with_tiers() -> Simulation {
    let mut sim = awaiting_payment(Feature::HIGHEST_LEVEL);
    let refund_tiers = vec![RefundTier { before_ms: 0, share_ppm: 800_000, fee: 0 }];
    let returns = Some(ReturnPolicy { refund_tiers, with_fees: false, never: Vec::new(), exchange: None });
    let policy = Arc::new(Policy { starts_at_ms: 2 * START_MS, returns, ..Policy::default() });
    for event in 0..EVENTS {
        sim.apply_ok(event, Service::SetPolicy { policy: Arc::clone(&policy) });
    }
    sim.charge(TOTAL, &[]);
    sim.finish();
    sim
}

fn owed(sim: &Simulation) -> i64 {
    sim.sales[0].payment(ORDER).unwrap().charges.iter().map(Charge::owed).sum()
}

#[test]
fn return_refunds_each_date_by_its_tier_despite_any_crash() {
    let mut sim = paid_with_tiers();
    assert_eq!(sim.apply(0, CANCEL), Err(Rejection::RefundTooSmall { refund: 1_600 }));
    for crashes in (0..commands(Feature::HIGHEST_LEVEL)).flat_map(crashes_at) {
        let mut sim = sim.clone();
        begin(&mut sim, RETURN, &crashes);
        sim.finish();
        sim.assert_replay_is_harmless();
        assert_eq!(sim.orders(), [Some(Cancelled); EVENTS]);
        assert_eq!((owed(&sim), sim.season().is_returned()), (3_200, true), "{crashes:?}");
        assert_eq!(sim.apply(0, RETURN), Err(Rejection::OrderCancelled));
    }
}

#[test]
fn used_date_refuses_the_whole_return() {
    let mut sim = paid_with_tiers();
    sim.apply_ok(1, scan());
    sim.apply_ok(0, RETURN);
    sim.finish();
    assert_eq!(sim.orders(), [Some(Paid); EVENTS]);
    assert_eq!((owed(&sim), sim.season().is_returned()), (0, false));
}

#[test]
fn chargeback_after_a_return_takes_the_money_that_was_kept() {
    let mut sim = paid_with_tiers();
    sim.apply_ok(0, RETURN);
    sim.finish();
    sim.apply_ok(0, dispute(DisputeStage::Lost));
    assert_eq!(sim.settle_refunds(), [0; 0]);
    assert!(sim.sales.iter().all(|sale| sale.ledger().balances().count() == 0));
}

#[test]
fn partial_chargeback_leaves_a_season_ticket_valid_and_comes_off_its_refund() {
    let mut sim = paid_with_tiers();
    for stage in [DisputeStage::Open, DisputeStage::Lost] {
        let dispute = Dispute { stage, amount: 2_500, fee: 0 };
        sim.apply_ok(0, Service::RecordDispute { order: ORDER, charge: charge_name(), dispute });
        sim.finish();
    }
    assert_eq!(sim.orders(), [Some(Paid); EVENTS]);
    assert_eq!(owed(&sim), 0);
    assert!(!sim.sales[1].is_disputed(ORDER));
    sim.apply_ok(0, RETURN);
    sim.finish();
    // The second date refunds 16.00, of which the buyer already has 5.00.
    assert_eq!(owed(&sim), 1_100);
}

#[test]
fn lost_return_ends_every_date_and_is_not_refunded_again() {
    // The second date's refund is found before or after that date has asked for it again.
    for is_found_late in [false, true] {
        let mut sim = paid_with_tiers();
        assert_eq!(sim.report_lost_refund(0, 1_600), Some(TicketMatch::Guessed));
        if is_found_late {
            sim.finish();
            assert_eq!(owed(&sim), 1_600);
        }
        assert_ne!(sim.report_lost_refund(1, 1_600), Some(TicketMatch::None));
        sim.finish();
        assert_eq!(sim.orders(), [Some(Cancelled); EVENTS]);
        assert_eq!((owed(&sim), sim.season().is_idle()), (0, true));
        assert_eq!(sim.sales[0].payment(ORDER).unwrap().charges[0].refunded(), 3_200);
    }
}

#[test]
fn no_date_can_refuse_a_lost_return() {
    let mut sim = paid_with_tiers();
    sim.apply_ok(1, scan());
    assert_eq!(sim.report_lost_refund(0, 1_600), Some(TicketMatch::Guessed));
    sim.finish();
    assert_eq!(sim.orders(), [Some(Cancelled); EVENTS]);
}

#[test]
fn lost_refund_that_may_be_for_any_date_is_left_to_staff() {
    for amount in [700, 1_000, 2_000] {
        let mut sim = paid_with_tiers();
        assert_eq!(sim.report_lost_refund(0, amount), Some(TicketMatch::None));
        sim.finish();
        assert_eq!(sim.orders(), [Some(Paid); EVENTS]);
    }
}
