//! Tests of the report's text, JSON and checks.

use super::*;

fn earned(category: &str, channel: u16, price: i64) -> Earned {
    Earned { category: category.into(), ticket_type: "adult".into(), channel, tickets: 1_200, amount: 1_200 * price }
}

fn report() -> Report {
    Report {
        summary: Summary {
            seats_total: 20_000,
            seats_sold: 20_000,
            replicas_agree: true,
            holds_expired: 712,
            split_groups: 9,
            orphan_seats: 14,
            hold_p50_ms: 2.34,
            hold_p99_ms: 9.9,
            sold_per_s: 760.2,
            failover_gap_ms: 2140.4,
            duration_s: 26.3,
            visitors: 100_000,
            admitted: 11_200,
            utilisation: 0.8123,
            paid_orders: 7_544,
            revenue_minor: 123_456_750,
            currency: "EUR".into(),
            tickets_issued: 20_000,
            late_payments: 41,
            auto_refunds: 3,
            seed: 7,
            ..Summary::default()
        },
        venue: "The Bowl".to_owned(),
        parties: 9100,
        orders: 7544,
        hold_max_ms: 2201.0,
        holds: 8900,
        released: 450,
        found_no_seats: 31,
        leftover_orders: 144,
        refusals: BTreeMap::from([(17, 100), (13, 1300), (18, 2)]),
        duplicates: 301,
        retries: 88,
        unknown: 40,
        kills: 1,
        nodes: 3,
        no_shows: 1_100,
        earned: vec![earned("Stalls", 1, 9_500), earned("Stalls", 2, 4_750)],
        admissions: Admissions {
            visitors: 100_000,
            listed: 100_000,
            admitted: 11_200,
            is_verified: true,
            ..Admissions::default()
        },
        findings: Findings {
            replicas: 3,
            replicas_agree: true,
            applied_index: 12_345,
            digest: 0xabcdef,
            ..Findings::default()
        },
        ..Report::default()
    }
}

#[test]
fn text_has_the_expected_layout() {
    let text = "
  SOLD OUT    The Bowl

    seats                     20,000 of 20,000 sold in 26.3 s (760 per second)
    waiting room              100,000 joined, 11,200 admitted, of whom 1,100 did not show up
    admission rate            81% of the limit
    orders                    7,400 in the main sale, 144 for the last single seats
    buyers                    9,100 served; 450 released their seats, 712 never paid, 31 found no seats
    holds                     8,900 placed
    requests rejected         1,402: 1,300 seat taken, 100 no adjacent seats, 2 category sold out
    groups seated apart       9, all with the buyer's consent
    orphan seats              14 single seats were left between groups
    hold latency              p50 2.3 ms, p99 9.9 ms, max 2,201 ms
    nodes killed              1; the longest pause in sales was 2,140 ms
    requests retried          88 after an error, 40 with an unknown outcome
    duplicate requests        301 sent, each got the original response

  Revenue: 1,234,567.50 EUR from 7,544 orders, including fees

    tickets issued            20,000; 41 payments arrived late, of which 3 were refunded
    Stalls                    channel 1: 1,200 tickets, 114,000.00; channel 2: 1,200 tickets, 57,000.00
    after the sale            0 tickets refunded, 0 exchanged
    check-in at two gates     0 admitted; 0 duplicate or voided tickets rejected

  Audit: 3 replicas compared with the confirmations that buyers received

    seats sold twice          0
    confirmed orders lost     0
    replicas                  agree at log index 12,345, digest 0000000000abcdef
    ledger imbalance          0.00 EUR
    paid without a ticket     0
    tickets without payment   0
    check-in errors           0
    payment reconciliation    0 mismatches (self-test: 0 errors injected, 0 missed)
    queue positions lost      0
    queue passes overspent    0
    admitted out of order     0, verified from the draw evidence
";
    assert_eq!(report().text(), text);
    assert_eq!(report().failures(), Vec::<String>::new());
}

#[test]
fn failed_checks_are_reported() {
    let mut broken = report();
    broken.summary.seats_sold -= 1;
    broken.summary.oversold = 1;
    broken.summary.lost_orders = 2;
    broken.findings.replicas = 2;
    broken.inconsistent = 1;
    broken.summary.ledger_imbalance = 1;
    broken.summary.join_lost = 1;
    broken.summary.passes_spent_twice = 1;
    broken.admissions.is_verified = false;
    broken.summary.paid_without_ticket = 1;
    broken.summary.ticket_without_payment = 1;
    assert_eq!(broken.failures().len(), 11);
    assert!(broken.text().contains("NOT SOLD OUT"));
}

#[test]
fn json_has_the_required_keys() {
    let json: serde_json::Value = serde_json::from_str(&report().json()).unwrap();
    for key in "seats_total seats_sold oversold lost_orders replicas_agree holds_expired \
                    split_groups orphan_seats hold_p50_ms hold_p99_ms sold_per_s \
                    failover_gap_ms duration_s visitors admitted admitted_in_sequence \
                    passes_spent_twice join_lost utilisation paid_orders revenue_minor \
                    currency ledger_imbalance tickets_issued late_payments auto_refunds \
                    paid_without_ticket ticket_without_payment entered refused_entries \
                    returned_tickets exchanged recon_mismatches"
        .split_whitespace()
    {
        assert!(!json[key].is_null(), "{key}");
    }
}
