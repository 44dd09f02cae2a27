//! Tests re-applying a *recording*, the changes that a sale made after a restore point, to the restored sale. The
//! random histories include returns, exchanges, resales, vouchers, disputes, leases and scans.
//!
//! `branch(seed, shared_steps, variant, more_steps)` builds a random sale. Sales of one seed share their first steps,
//! and then diverge by variant: 1 is the recorded history, and 2 is what happens after the restore. In a merge's
//! report, `unfit` has the orders that could not be re-applied, and `renumbered` those whose tickets got new codes.

use std::collections::BTreeSet;

use onsale_backup::reapply::{Choices, Recording, Report};
use onsale_chaos_tests::after_sale::branch;
use onsale_core::features::Feature;
use onsale_core::ids::{ChannelId, IdempotencyKey, OrderId, PartnerId};
use onsale_core::order::OrderState;
use onsale_core::orders::OrderCursor;
use onsale_domain::Sale;
use onsale_domain::command::{Command, Request};
use onsale_domain::orders::partner_feed::{OrderUpdate, Update};
use onsale_domain::sale::invariants;

const SEEDS: u64 = 150;

struct History {
    seed: u64,
    /// The sale at the restore point, and at the end of the recording.
    base: Sale,
    last: Sale,
    recording: Recording,
}

/// Returns the number of steps before the restore point.
fn base_steps(seed: u64) -> usize {
    seed as usize * 7 % 120
}

fn histories() -> impl Iterator<Item = History> {
    (0..SEEDS).map(|seed| {
        let [base, last] = [0, 120].map(|more| branch(seed, base_steps(seed), 1, more).unwrap());
        let recording = Recording::new(base.export(), last.export()).unwrap();
        let text = recording.encode().unwrap();
        History { seed, base, last, recording: Recording::decode(&text).unwrap() }
    })
}

impl History {
    /// Merges the recording into a sale, and checks that a second merge changes nothing.
    fn merge(&self, current: &Sale, choices: &Choices) -> (Sale, Report) {
        let merge = |sale: &Sale| {
            let merged = self.recording.merge(&sale.export(), choices, sale.now_ms());
            merged.unwrap_or_else(|reason| panic!("seed {}: {reason:#}", self.seed))
        };
        let (sale, report) = merge(current);
        let (_, second) = merge(&sale);
        assert!(second.changes_nothing(), "seed {}: {second:?}", self.seed);
        (sale, report)
    }

    fn assert_complete(&self, sale: &Sale) {
        let (seed, last) = (self.seed, &self.last);
        assert_eq!(invariants::check(sale), [], "seed {seed}");
        assert_eq!(sale.counts().orders, last.counts().orders, "seed {seed}");
        for order in last.orders() {
            assert_eq!(view(sale, order.id), view(last, order.id), "seed {seed}");
        }
        assert!(sale.ledger().balances().eq(last.ledger().balances()), "seed {seed}");
        assert_eq!(sale.export().payments, last.export().payments, "seed {seed}");
        assert_eq!(sale.after_sale_header().tally, last.after_sale_header().tally, "seed {seed}");
        assert_eq!(sale.policy(), self.base.policy(), "seed {seed}");
        assert!(fed_scans(sale).is_superset(&fed_scans(last)), "seed {seed}");
    }
}

/// Returns the scans in the partners' feeds, and checks that every refund is there too.
fn fed_scans(sale: &Sale) -> BTreeSet<(OrderId, u16, u64)> {
    let (mut scans, mut refunds) = (BTreeSet::new(), BTreeSet::new());
    for partner in BTreeSet::from_iter(sale.orders().map(|it| it.partner)) {
        let mut cursor = OrderCursor::default();
        while let Some((next, update)) = sale.step_feed(partner, cursor, sale.feed_end()) {
            match update {
                Some(Update::Order(order, OrderUpdate::Refund { index, .. })) => {
                    refunds.insert((order, index));
                }
                Some(Update::Order(order, OrderUpdate::Scan { place, scan })) => {
                    scans.insert((order, place, scan.id));
                }
                _ => {}
            }
            cursor = next;
        }
    }
    if sale.has(Feature::PartnerFeed) {
        let recorded: usize = sale.orders().map(|it| sale.reversals(it.id).len()).sum();
        assert_eq!(refunds.len(), recorded, "the feed lacks a refund");
    }
    scans
}

/// Formats what a buyer and a gate can observe of an order. A ticket's code follows from its number, order and
/// generation.
fn view(sale: &Sale, id: OrderId) -> String {
    let tickets = sale.tickets(id).unwrap_or_default();
    let ticket_records = Vec::from_iter(tickets.iter().map(|it| {
        let stub = sale.ticket_record(it.number).map(|stub| (&stub.scans, stub.offer, stub.is_given));
        (stub, sale.holder(it.number))
    }));
    let total = sale.price_of_order(id).map(|it| it.price.total);
    format!("{:?}", (sale.order(id), &tickets, ticket_records, total, sale.funds(id), sale.contact(id)))
}

#[test]
fn recording_brings_back_every_ticket_and_the_ledger() {
    for history in histories() {
        let (sale, report) = history.merge(&history.base, &Choices::default());
        assert!(report.unfit.is_empty(), "seed {}: {report:?}", history.seed);
        history.assert_complete(&sale);
        assert_eq!(sale.export().purposes, history.last.export().purposes);
        let recorded = history.last.ledger().postings();
        assert!(sale.ledger().postings().eq(recorded));
    }
}

#[test]
fn skipped_order_shifts_no_number_and_can_come_back_later() {
    let mut restored = 0;
    for history in histories() {
        let History { seed, base, last, .. } = &history;
        let changed_orders: Vec<OrderId> =
            last.orders().map(|it| it.id).filter(|id| base.order(*id) != last.order(*id)).collect();
        let skipped = changed_orders[*seed as usize % changed_orders.len()];
        let choices = Choices { skipped: [skipped.0].into(), ..Choices::default() };
        let (sale, report) = history.merge(base, &choices);
        for id in changed_orders {
            let is_excluded = id == skipped || report.unfit.contains_key(&id);
            restored += u64::from(!is_excluded);
            assert_eq!(view(&sale, id), view(if is_excluded { base } else { last }, id), "seed {seed}");
        }
        history.assert_complete(&history.merge(&sale, &Choices::default()).0);
    }
    assert!(restored > 5 * SEEDS, "{restored}");
}

#[test]
fn sales_since_the_restore_stay_and_codes_change_only_if_allowed() {
    let (mut restored, mut renumbered) = (0, 0);
    for (history, allows_new_codes) in histories().zip([false, false, true].into_iter().cycle()) {
        let History { seed, base, last, .. } = &history;
        let current = branch(*seed, base_steps(*seed), 2, 1 + *seed as usize % 20).unwrap();
        let choices = Choices { skipped: BTreeSet::new(), allows_new_codes };
        let (sale, report) = history.merge(&current, &choices);
        assert!(allows_new_codes || report.renumbered.is_empty());
        renumbered += report.renumbered.len();
        // Orders that were placed after the restore are untouched.
        let current_ids = current.orders().map(|it| it.id);
        for id in current_ids.filter(|id| last.order(*id).is_none()) {
            assert_eq!(view(&sale, id), view(&current, id), "seed {seed}");
        }
        // An order that only the recording has is either re-applied or reported as unfit.
        let recorded_ids = last.orders().map(|it| it.id);
        for id in recorded_ids.filter(|id| current.order(*id).or(base.order(*id)).is_none()) {
            assert_eq!(sale.order(id).is_none(), report.unfit.contains_key(&id), "seed {seed}");
            if sale.order(id).is_some() && !report.renumbered.contains(&id) {
                assert_eq!(view(&sale, id), view(last, id), "seed {seed}");
                restored += 1;
            }
        }
        // The ledger is only appended to.
        let mut postings = current.ledger().postings().zip(sale.ledger().postings());
        assert!(postings.all(|(before, after)| before == after), "seed {seed}");
    }
    assert!(restored > 3 * SEEDS && renumbered > 0, "{restored} {renumbered}");
}

#[test]
fn recording_of_another_event_is_refused() {
    let (history, other) = (histories().next().unwrap(), branch(1, 0, 1, 0).unwrap());
    let refusal = history.recording.merge(&other.export(), &Choices::default(), other.now_ms()).unwrap_err();
    assert!(refusal.to_string().contains("belongs to another event"));
}

#[test]
fn refund_that_a_provider_has_paid_is_never_skipped_silently() {
    let mut refunded = 0;
    for history in histories() {
        let refunds = |sale: &Sale, id| {
            let charges = sale.payment(id).into_iter().flat_map(|it| &it.charges);
            let amounts = charges.flat_map(|it| it.refunds()).map(|it| it.amount);
            amounts.sum::<i64>()
        };
        let mut orders = history.base.orders().map(|it| it.id);
        if let Some(id) = orders.find(|id| refunds(&history.last, *id) > refunds(&history.base, *id)) {
            let choices = Choices { skipped: [id.0].into(), ..Choices::default() };
            let (_, report) = history.merge(&history.base, &choices);
            assert!(report.unfit[&id].contains("Put its line back"));
            refunded += 1;
        }
    }
    assert!(refunded > 10, "{refunded}");
}

/// The restored sale already has the first half of the recorded steps. A forced takeover can leave such a copy.
#[test]
fn copy_that_ends_after_the_restore_point_gets_the_missing_tickets() {
    for history in histories() {
        let History { seed, last, .. } = &history;
        let mut copy = branch(*seed, base_steps(*seed), 1, 60).unwrap();
        // The copy's own holds block the seats until they expire.
        let expiry = Request {
            partner: PartnerId(0),
            channel: ChannelId(0),
            key: IdempotencyKey::NONE,
            hash: 0,
            command: Command::ExpireHolds,
        };
        copy.apply(last.now_ms() + 3_600_000, &expiry, &mut Vec::new());
        let (sale, report) = history.merge(&copy, &Choices::default());
        assert!(report.unfit.is_empty(), "seed {seed}: {report:?}");
        assert!(last.orders().all(|it| sale.tickets(it.id) == last.tickets(it.id)), "seed {seed}");
        assert!(sale.ledger().balances().eq(last.ledger().balances()), "seed {seed}");
    }
}

#[test]
fn lost_ticket_secret_changes_codes_only_if_allowed() {
    let History { base, last, .. } = histories().nth(5).unwrap();
    let with_secret = |sale: &Sale, secret| {
        let mut state = sale.export();
        state.ticket_codes.secret = secret;
        state
    };
    let recording = Recording::new(base.export(), with_secret(&last, Some([1; 32]))).unwrap();
    let recording = Recording::decode(&recording.encode().unwrap()).unwrap();
    let valid = last.orders().filter(|it| it.state != OrderState::Cancelled);
    let valid: BTreeSet<OrderId> = valid.map(|it| it.id).collect();
    let lost = Vec::from_iter(valid.iter().filter(|id| base.order(**id).is_none()));
    assert!(!lost.is_empty() && lost.len() < valid.len());
    let merge = |secret, allows_new_codes| {
        let choices = Choices { allows_new_codes, ..Choices::default() };
        let (sale, report) = recording.merge(&with_secret(&base, secret), &choices, base.now_ms()).unwrap();
        assert_eq!(sale.ticket_secret(), secret);
        report
    };
    // Ticket codes are derived from the secret, so they survive only if the restored sale has the recorded one.
    let report = merge(Some([1; 32]), false);
    assert!(report.unfit.is_empty() && report.renumbered.is_empty());
    for secret in [None, Some([2; 32])] {
        let refused = merge(secret, false).unfit;
        assert!(lost.iter().all(|id| refused.contains_key(*id)));
        assert!(refused.values().any(|it| it.contains("ticket secret")));
        assert_eq!(merge(secret, true).renumbered, valid);
    }
}
