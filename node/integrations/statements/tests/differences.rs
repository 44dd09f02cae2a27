//! Plants discrepancies in sandbox statements, and checks that each yields one difference of the right kind.
//!
//! Orders are our records, and CSV rows are the payment provider's.

use onsale_statements::DifferenceKind::*;
use onsale_statements::{Difference, DifferenceKind, Kind, Movement, Options, Order, Summary, reconcile};

/// 2026-09-01 12:00 UTC.
const NOON: u64 = 1_788_264_000_000;
const DAY: u64 = 86_400_000;

/// Returns our record of an order that was paid with 50.00 EUR, for a fee of 0.30.
fn order(name: &str, at_ms: u64) -> Order {
    let charge = Movement {
        kind: Kind::Charge,
        provider_id: format!("ch_{name}"),
        amount: 5000,
        currency: "EUR".into(),
        at_ms,
        is_done: true,
        fee: Some(30),
    };
    Order { reference: name.into(), tickets: 2, is_paid: true, movements: vec![charge] }
}

fn refunded(name: &str, amount: i64, is_done: bool) -> Order {
    let mut order = order(name, NOON);
    order.movements.push(Movement {
        kind: Kind::Refund,
        provider_id: format!("ch_{name}/1"),
        amount,
        is_done,
        fee: None,
        ..order.movements[0].clone()
    });
    order
}

/// Returns the statement row that agrees with `order(name, at_ms)`.
fn charge(name: &str, at_ms: u64) -> String {
    format!("{at_ms},charge,{name},ch_{name},5000,EUR,30\n")
}

/// Returns a refund's row if the amount is negative, or else the row with which a failed refund comes back.
fn refund(name: &str, amount: i64) -> String {
    let kind = if amount < 0 { "refund" } else { "refund_failed" };
    format!("2026-09-01T13:00:00Z,{kind},{name},ch_{name}/1,{amount},EUR,0\n")
}

fn run(files: &[String], orders: &[Order]) -> (Vec<Difference>, Summary) {
    run_with(files, orders, &Options::default())
}

fn run_with(files: &[String], orders: &[Order], options: &Options) -> (Vec<Difference>, Summary) {
    let dir = tempfile::tempdir().unwrap();
    let paths: Vec<_> = (0..files.len()).map(|index| dir.path().join(format!("{index}.csv"))).collect();
    for (path, rows) in paths.iter().zip(files) {
        let csv = format!("time,kind,payment,id,amount,currency,fee\n{rows}");
        std::fs::write(path, csv).unwrap();
    }
    let mut diffs = Vec::new();
    let orders = orders.iter().cloned().map(Ok);
    let (summary, _) = reconcile(&paths, orders, options, &Default::default(), |it| diffs.push(it)).unwrap();
    diffs.sort_by_key(|difference| difference.reference.clone());
    (diffs, summary)
}

fn kinds(diffs: &[Difference]) -> Vec<(&str, DifferenceKind)> {
    diffs.iter().map(|it| (&*it.reference, it.kind)).collect()
}

#[test]
fn ten_discrepancies_are_found_among_many_correct_payments() {
    // Each of the payments `a` to `j` has one discrepancy, which the first assertion names. `j` is the broken row.
    let mut rows = [
        charge("a", NOON),
        charge("c", NOON).replace("5000,EUR,30", "4000,EUR,25"),
        charge("d", NOON).replace("EUR", "USD"),
        charge("e", NOON).replace(",30", ",31"),
        charge("f", NOON) + &refund("f", -100),
        charge("g", NOON).replace("ch_g", "ch_again") + &charge("g", NOON),
        charge("h", NOON) + &refund("h", -5000),
        charge("i", NOON),
        charge("j", NOON).replace("5000", "5ooo"),
    ]
    .concat();
    let mut orders = ["b", "c", "d", "e", "g", "j"].map(|name| order(name, NOON)).to_vec();
    orders.extend([refunded("f", -100, false), refunded("h", -5000, true), Order { tickets: 0, ..order("i", NOON) }]);
    // Add enough rows to spill to the temporary files.
    for number in 0..30_000 {
        rows += &charge(&format!("n{number}"), NOON);
        orders.push(order(&format!("n{number}"), NOON));
    }
    let (diffs, summary) = run(&[rows], &orders);
    assert_eq!(
        kinds(&diffs),
        [
            ("", BrokenRow),
            ("a", AtProviderOnly),
            ("b", WithUsOnly),
            ("c", Amount),
            ("d", Currency),
            ("e", Fee),
            ("f", State),
            ("g", Twice),
            ("h", TicketWithoutPayment),
            ("i", PaymentWithoutTicket)
        ]
    );
    let message = diffs[0].to_string();
    assert!(message.contains("0.csv:13): column amount: \"5ooo\""));
    // The unmatched row `a` and the unmatched order `b` look alike, so `b` is proposed as the match.
    assert_eq!(diffs[1].proposal.as_deref(), Some("b, ch_b"));
    assert_eq!(diffs[7].provider_id, "ch_again");
    assert_eq!((summary.rows, summary.matched), (30_011, 30_005));
    let json = serde_json::to_value(&summary).unwrap();
    assert_eq!(json["differences"]["with_us_only"], 1);
}

#[test]
fn overlap_counts_once_but_duplicate_within_a_file_is_reported() {
    let both = charge("a", NOON) + &charge("b", NOON).repeat(2);
    let files = [charge("b", NOON), both.clone(), both];
    let (diffs, summary) = run(&files, &[order("a", NOON), order("b", NOON)]);
    assert_eq!(kinds(&diffs), [("b", Twice)]);
    // Three of the seven rows count, with a fee of 30 each. The other four repeat rows of another file.
    assert_eq!((summary.repeated, summary.fees["EUR"]), (4, 90));
}

#[test]
fn missing_day_is_reported_once_and_period_edges_are_ignored() {
    // A minute before midnight, so the provider may list the payment on the next day.
    let late = NOON + DAY / 2 - 60_000;
    let orders = [
        order("before", NOON - DAY),
        order("a", NOON),
        order("late", late),
        order("b", NOON + DAY),
        order("c", NOON + DAY),
        order("d", NOON + 2 * DAY),
        order("last", late + 2 * DAY),
    ];
    // The statements cover the first and the third day. `before` and `last` count as outside that period.
    let files = [charge("a", NOON), charge("d", NOON + 2 * DAY)];
    let (diffs, summary) = run(&files, &orders);
    assert_eq!(kinds(&diffs), [("", DayMissing)]);
    assert_eq!(summary.outside, 2);
    assert!(diffs[0].detail.contains("2026-09-02 (our transactions: 3"));
    let options = Options { from_ms: Some(0), ..Options::default() };
    let (diffs, _) = run_with(&files, &orders, &options);
    assert_eq!(kinds(&diffs), [("", DayMissing); 2]);
}

#[test]
fn statement_that_was_saved_during_its_day_ends_there() {
    const HOUR: u64 = 3_600_000;
    let orders = [order("listed", NOON), order("lost", NOON + HOUR), order("later", NOON + 3 * HOUR)];
    // A file cannot have been saved before its own rows, so that time is ignored.
    for (saved_ms, missing) in [(NOON + 2 * HOUR, 1), (NOON + DAY, 2), (NOON - HOUR, 2)] {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, format!("time,kind,payment,id,amount,currency,fee\n{}", charge("listed", NOON))).unwrap();
        file.as_file().set_modified(std::time::UNIX_EPOCH + std::time::Duration::from_millis(saved_ms)).unwrap();
        let (files, orders) = ([file.path().to_owned()], orders.iter().cloned().map(Ok));
        let (summary, _) = reconcile(&files, orders, &Options::default(), &Default::default(), drop).unwrap();
        assert_eq!((summary.differences[&WithUsOnly], summary.outside), (missing, 2 - missing));
    }
}

#[test]
fn an_empty_statement_does_not_agree_with_paid_orders() {
    let (diffs, _) = run(&[String::new()], &[order("a", NOON)]);
    assert_eq!(kinds(&diffs), [("", DayMissing)]);
}

#[test]
fn failed_refund_cancels_out_unless_recorded_as_done() {
    let rows = ["a", "b", "c"].map(|name| charge(name, NOON) + &refund(name, -100) + &refund(name, 100));
    let orders = [order("a", NOON), refunded("b", -100, true), refunded("c", -100, false)];
    let (diffs, summary) = run(&rows, &orders);
    assert_eq!((kinds(&diffs), summary.awaited), (vec![("b", State)], 1));
}

#[test]
fn ids_find_orders_and_prefixes_skip_other_events() {
    let rows = [
        charge("x1", NOON).replace(",x1,", ",,"),
        refund("x1", -100).replace(",x1,", ",typo,"),
        charge("x2", NOON),
        charge("y1", NOON),
    ];
    let options = Options { prefixes: vec!["x".into()], ..Options::default() };
    let (diffs, summary) = run_with(&rows, &[refunded("x1", -100, true)], &options);
    assert_eq!(kinds(&diffs), [("x2", AtProviderOnly)]);
    assert_eq!((summary.matched, summary.skipped), (2, 1));
    assert_eq!(summary.fees["EUR"], 60);
}

#[test]
fn one_payment_must_cover_all_orders_that_name_it() {
    let rows = [charge("a", NOON).replace("5000,EUR,30", "10000,EUR,60"), charge("b", NOON)];
    let (diffs, _) = run(&rows, &["a", "a", "b", "b"].map(|name| order(name, NOON)));
    assert_eq!(kinds(&diffs), [("b", Amount)]);
}

#[test]
fn broken_row_does_not_affect_other_rows() {
    let long = "x".repeat(100_000);
    for (old, new, cause) in [
        ("5000", "\"5000", "quote"),
        (",30", "", "6 cells"),
        ("charge", "gift", "unknown transaction type"),
        ("ch_a", "4.2E+27", "spreadsheet"),
        ("1788264000000", "01/09/2026 12:00", "year first"),
        ("EUR", &long, "64 KiB"),
    ] {
        let rows = charge("a", NOON).replace(old, new) + &charge("b", NOON);
        let (diffs, summary) = run(&[rows], &[order("a", NOON), order("b", NOON)]);
        assert_eq!((kinds(&diffs), summary.matched), (vec![("", BrokenRow)], 1));
        assert!(diffs[0].detail.contains(cause), "{}", diffs[0]);
    }
}

#[test]
fn unpaid_debit_is_reported_only_if_recorded_as_paid() {
    let failed = |name| charge(name, NOON + DAY).replace("charge", "charge_failed").replace("5000", "-5000");
    let mut awaited = Order { tickets: 0, is_paid: false, ..order("awaited", NOON) };
    awaited.movements[0].is_done = false;
    let rows = [
        charge("bounced", NOON) + &charge("counted", NOON) + &charge("awaited", NOON),
        charge("pending", NOON).replace("charge", "charge_pending"),
        failed("bounced") + &failed("counted") + &failed("earlier"),
    ];
    let (diffs, _) = run(&rows, &[awaited, order("counted", NOON)]);
    assert_eq!(kinds(&diffs), [("counted", AtProviderOnly)]);
    assert!(diffs[0].detail.contains("failed debit"));
}

#[test]
fn pending_row_agrees_with_a_movement_that_finished_later() {
    let rows = [charge("a", NOON).replace("charge", "charge_pending")];
    let (diffs, summary) = run(&rows, &[order("a", NOON)]);
    assert_eq!((diffs, summary.matched), (vec![], 1));
}

#[test]
fn reversal_may_be_listed_as_a_dispute() {
    let rows = [charge("a", NOON) + &refund("a", -100).replace("refund", "dispute")];
    let (diffs, summary) = run(&rows, &[refunded("a", -100, true)]);
    assert_eq!((diffs, summary.matched), (vec![], 2));
}

#[test]
fn partly_settled_dispute_matches_by_its_net_amount() {
    let mut ours = refunded("a", -1000, true);
    ours.movements[1].kind = Kind::Dispute;
    for (recovered, is_right) in [(4000, true), (3000, false)] {
        let rows = charge("a", NOON)
            + &refund("a", -5000).replace("refund", "dispute")
            + &refund("a", recovered).replace("refund_failed", "dispute_won");
        let (diffs, _) = run(&[rows], std::slice::from_ref(&ours));
        assert_eq!(diffs.is_empty(), is_right);
    }
}

#[test]
fn dispute_hold_is_a_difference_only_if_the_dispute_is_unknown() {
    let (hold, release) = (("dispute_hold", -4970), ("dispute_release", 4970));
    let (opened, won) = ((Kind::Dispute, -5000), (Kind::DisputeWon, 5000));
    for (ours, theirs, tickets, expected) in [
        (vec![opened], vec![hold], 0, None),
        (vec![opened, won], vec![hold, release], 2, None),
        (vec![opened], vec![hold, release, ("dispute", -5000)], 0, None),
        (vec![(Kind::Refund, -1000)], vec![hold, release, ("refund", -1000)], 2, None),
        (vec![], vec![hold], 2, Some(AtProviderOnly)),
    ] {
        let (mut order, mut file) = (order("a", NOON), charge("a", NOON));
        order.tickets = tickets;
        for (kind, amount) in ours {
            order.movements.push(Movement { kind, amount, fee: None, ..order.movements[0].clone() });
        }
        for (kind, amount) in &theirs {
            file += &format!("{NOON},{kind},a,ch_a/{kind},{amount},EUR,0\n");
        }
        let (differences, _) = run(&[file], &[order]);
        let kinds = Vec::from_iter(differences.iter().map(|it| it.kind));
        assert_eq!(kinds, Vec::from_iter(expected), "{theirs:?}");
    }
}
