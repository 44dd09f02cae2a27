//! Tests what the resolver makes of a season ticket whose events have each lost the end of their log.

use onsale_core::features::Feature;
use onsale_core::ids::SaleId;
use onsale_core::order::OrderState::{Cancelled, Paid};
use onsale_core::orders::DisputeStage;
use onsale_core::rejection::Rejection;
use onsale_domain::Sale;
use onsale_domain::command::Service;
use onsale_domain::protocol::Finding;

use super::CANCEL;
use super::paid::{TOTAL, awaiting_payment, dispute, paid, take_back};
use super::simulation::{EVENTS, HOLD, ORDER, Simulation, TTL_MS, buy};

const LEVEL: u32 = Feature::Protocol.level();

impl Simulation {
    pub(super) fn resolve(&mut self) {
        self.sent.clear();
        let (epoch, since_ms) = (self.sales[0].protocol().serial.epoch + 1, 0);
        for event in 0..EVENTS {
            self.apply_ok(event, Service::Resolve { epoch, since_ms });
        }
        self.finish();
    }

    pub(super) fn findings(&self) -> Vec<Finding> {
        let all = self.sales.iter().flat_map(|it| &it.protocol().discrepancies);
        all.map(|it| it.finding.clone()).collect()
    }
}

/// Runs the actions, and returns every combination of the states that the events had on the way. An event may also have
/// lost its hold.
pub(super) fn cuts(mut sim: Simulation, actions: [fn(&mut Simulation); 2]) -> Vec<Simulation> {
    let mut expired = sim.clone();
    expired.advance(TTL_MS);
    let mut histories = Vec::from_iter(expired.sales.into_iter().map(|sale| vec![sale]));
    let mut record = |sim: &Simulation| {
        for (history, sale) in histories.iter_mut().zip(&sim.sales) {
            if history.last().map(Sale::digest) != Some(sale.digest()) {
                history.push(sale.clone());
            }
        }
    };
    record(&sim);
    for action in actions {
        action(&mut sim);
        record(&sim);
        sim.apply_ok(0, Service::AdvanceSeasons);
        record(&sim);
        while sim.step() {
            record(&sim);
        }
    }
    let mut cuts = Vec::new();
    for first in &histories[0] {
        for second in &histories[1] {
            for third in &histories[2] {
                sim.sales = vec![first.clone(), second.clone(), third.clone()];
                cuts.push(sim.clone());
            }
        }
    }
    cuts
}

/// Resolves, and checks that the ticket is valid in all events or in none.
fn assert_resolves(sim: &mut Simulation) {
    let parts = Vec::from_iter(sim.sales.iter().map(|it| it.season(ORDER).cloned()));
    let before = sim.orders();
    let has_seats = |sale: &Sale| sale.hold(HOLD).is_some() || sale.order(ORDER).is_some();
    let can_be_sold = sim.sales.iter().all(has_seats);
    sim.resolve();
    let valid = sim.orders().iter().filter(|it| **it == Some(Paid)).count();
    assert!(valid == 0 || valid == EVENTS, "{valid} of {parts:?}");
    let is_idle = |sale: &Sale| sale.season(ORDER).is_none_or(|it| it.is_idle());
    assert!(sim.sales.iter().all(is_idle), "{parts:?}");
    if before.contains(&Some(Cancelled)) {
        assert_eq!(valid, 0, "{parts:?}");
    } else if before.contains(&Some(Paid)) && parts.iter().flatten().all(|it| it.round == 0) {
        assert_eq!(valid == EVENTS, can_be_sold, "{parts:?}");
        assert!(can_be_sold || !sim.findings().is_empty(), "{parts:?}");
    }
}

#[test]
fn ticket_is_valid_in_all_events_or_none_wherever_the_logs_end() {
    let held = Simulation::with_holds(LEVEL);
    for mut sim in cuts(held, [|sim| sim.apply_ok(0, buy()), |sim| sim.apply_ok(0, CANCEL)]) {
        assert_resolves(&mut sim);
    }
}

#[test]
fn buyer_has_the_ticket_or_the_money_wherever_the_logs_end() {
    let awaiting = awaiting_payment(LEVEL);
    for mut sim in cuts(awaiting, [|sim| sim.charge(TOTAL, &[]), |sim| sim.apply_ok(0, CANCEL)]) {
        assert_resolves(&mut sim);
        // The provider reports the charge again, as it does for a payment that is still open.
        sim.charge(TOTAL, &[]);
        sim.sent.clear();
        let refunded: i64 = sim.settle_refunds().iter().sum();
        let is_valid = sim.orders().contains(&Some(Paid));
        assert_eq!(refunded, if is_valid { 0 } else { TOTAL });
    }
}

/// Applies a command to a paid ticket, lets the event `loser` forget its effects, and resolves.
fn after_losing(loser: usize, event: usize, command: Service) -> Simulation {
    let mut sim = paid(LEVEL);
    let backup = sim.sales[loser].clone();
    sim.apply_ok(event, command);
    sim.finish();
    sim.sales[loser] = backup;
    sim.resolve();
    sim
}

#[test]
fn lost_refund_of_a_share_is_made_once() {
    let mut sim = after_losing(0, 1, take_back(&[0]));
    assert_eq!(sim.settle_refunds(), [1_000]);
    sim.resolve();
    assert_eq!((sim.settle_refunds(), sim.findings()), (vec![], vec![]));
}

#[test]
fn lost_return_is_reported_and_can_be_repeated_without_a_second_refund() {
    let mut sim = after_losing(1, 1, take_back(&[0]));
    assert_eq!(sim.findings(), [Finding::Kept { peer: SaleId(1) }]);
    sim.apply_ok(1, take_back(&[0]));
    assert_eq!(sim.settle_refunds(), [1_000]);
}

#[test]
fn dispute_reaches_an_event_that_has_lost_it() {
    let sim = after_losing(1, 0, dispute(DisputeStage::Open));
    assert!(sim.sales[1].is_disputed(ORDER));
    let mut sim = after_losing(1, 0, dispute(DisputeStage::Lost));
    assert_eq!(sim.settle_refunds(), [0; 0]);
    assert_eq!(sim.orders(), [Some(Cancelled); EVENTS]);
}

#[test]
fn chargeback_that_the_first_event_has_lost_is_reported_and_not_refunded() {
    let mut sim = after_losing(0, 0, dispute(DisputeStage::Lost));
    let why = Rejection::OrderDisputed;
    assert_eq!(sim.findings(), [Finding::Lost { why }]);
    assert!(!sim.sales[0].has_payments_due());
    sim.apply_ok(0, dispute(DisputeStage::Lost));
    assert_eq!(sim.settle_refunds(), [0; 0]);
    assert_eq!(sim.orders(), [Some(Cancelled); EVENTS]);
}
