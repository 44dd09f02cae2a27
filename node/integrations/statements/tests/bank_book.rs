//! Each booking counts once in the bank book, and doubt leaves it open.

use onsale_core::ids::{OrderId, SaleId};
use onsale_core::orders::Money;
use onsale_domain::payments::slow::transfer::Transfer;
use onsale_domain::reconciliation::bank::Reason::*;
use onsale_domain::reconciliation::bank::{EventOrder, Excerpt, Reason};
use onsale_statements::transfers::book::{Decision, Draft, ManualEntry, Transfers};
use onsale_statements::transfers::lines::{keys, lines};
use onsale_statements::{Options, statement};

const ORDER: EventOrder = (SaleId(1), OrderId(1));
const REFERENCE: &str = "RF1834679ACDEFHJ";

/// Returns a file for rows such as `04 50 @ B1`: a day in September, euros, a text with `@` for the reference, and an ID.
fn file(format: &str, rows: &str) -> String {
    if format == "balance" {
        return format!("Date,Amount (EUR),Reference,Balance\n2026-09-04,50.00,{REFERENCE},{rows}.00\n");
    }
    if format == "camt54" {
        return file("camt", rows).replace("CstmrStmt", "CstmrDbtCdtNtfctn").replace("Stmt", "Ntfctn");
    }
    let rows = rows.split(", ").map(|row| {
        let mut words = row.split(' ');
        let [day, amount, text, id] = [(); 4].map(|()| words.next().unwrap_or_default());
        let text = text.replace('@', REFERENCE).replace('_', " ");
        let (side, size) = amount.strip_prefix('-').map_or(("CRDT", amount), |it| ("DBIT", it));
        match format {
            "camt" => format!(
                "<Ntry><Amt Ccy='EUR'>{size}</Amt><CdtDbtInd>{side}</CdtDbtInd><Sts>BOOK</Sts><BookgDt><Dt>2026-09-{day}</Dt>\
                 </BookgDt><AcctSvcrRef>{id}</AcctSvcrRef><AddtlNtryInf>{text}</AddtlNtryInf></Ntry>"
            ),
            _ if id == "Reversed" => format!("{day}/09/2026,{amount},{text},{id}\n"),
            _ => format!("{day}/09/2026,{amount},{text},Booked\n"),
        }
    });
    let rows = String::from_iter(rows);
    match format {
        "camt" => {
            format!("<Document><BkToCstmrStmt><Stmt>{rows}</Stmt></BkToCstmrStmt></Document>")
        }
        _ => format!("Date,Amount (EUR),Reference,Status\n{rows}"),
    }
}

/// Runs steps for an order of 100 euros. Returns the euros that it counts, and the reasons of the open bookings.
fn run(steps: &str) -> (i64, Vec<Reason>) {
    let (mut book, mut entries) = (Excerpt::default(), Vec::<(String, Money)>::new());
    let total = |entries: &[(String, Money)]| entries.iter().map(|it| it.1.amount).sum::<i64>();
    let euros = |text: &str| Money::new("EUR", text.parse::<i64>().unwrap() * 100);
    for step in steps.split("; ") {
        let transfer = Transfer {
            reference: REFERENCE.into(),
            price: euros("100"),
            is_awaited: total(&entries) < 10_000,
            held: vec![Money::new("EUR", total(&entries))],
            entries: entries.clone(),
            ..Transfer::default()
        };
        let transfers = Transfers::from([(ORDER, transfer)]);
        let mut draft = Draft::new(book.clone(), &transfers);
        let (verb, rest) = step.split_once(' ').unwrap_or((step, ""));
        let count = Decision::Count { order: Some(ORDER), amount: None };
        match verb {
            "forget" => book = Excerpt::default(),
            "refund" => entries.push((String::new(), euros(rest))),
            "count" => draft.decide(book.count - 1, count, 0).unwrap(),
            "reopen" => draft.decide(0, Decision::Reopen, 0).unwrap(),
            "dismiss" => draft.decide(book.count - 1, Decision::Dismiss, 0).unwrap(),
            "hand" => draft.add_manual(&ManualEntry {
                order: ORDER,
                name: format!("manual/2026-09-{}", rest.replace(' ', "/")),
                date: jiff::civil::date(2026, 9, rest[..2].parse().unwrap()),
                is_dated: true,
                is_additional: true,
                money: euros(&rest[3..]),
            }),
            _ => {
                let order = if verb == "swapped" { "month-first" } else { "day-first" };
                let options = Options { date_order: order.parse().ok(), ..Options::default() };
                let file = file(verb, rest).into_bytes();
                let statement = statement::read(&file, &options, &Default::default()).unwrap();
                let (lines, mut excerpt) = (lines(&file, &statement, &transfers), book.clone());
                excerpt.bookings.retain(|it| !it.keys().is_disjoint(&keys(&lines)));
                draft = Draft::new(excerpt, &transfers);
                draft.add_statement(&lines);
            }
        }
        for booking in draft.changes() {
            assert!(booking.is_valid(), "{steps}: {booking:?}");
            let new = booking.counted_shares().iter().filter(|it| !transfers[&ORDER].has(&it.name));
            entries.extend(new.map(|it| (it.name.clone(), Money::new("EUR", it.amount))));
            book.bookings.retain(|it| it.number != booking.number);
            book.bookings.push(booking);
            book.count = book.bookings.len() as u32;
        }
    }
    (total(&entries) / 100, book.bookings.iter().filter_map(|it| it.reason()).collect())
}

/// Also checks that uploading each file again changes nothing.
fn check(euros: i64, open: &[Reason], cases: &[&str]) {
    let again = cases.iter().map(|steps| {
        let files = steps.split("; ").filter(|it| it.starts_with("csv") || it.starts_with("camt"));
        files.fold(steps.to_string(), |all, it| format!("{all}; {it}"))
    });
    let results = cases.iter().map(|it| it.to_string()).chain(again).map(|it| (run(&it), it));
    assert_eq!(Vec::from_iter(results.filter(|it| it.0 != (euros, open.to_vec()))), []);
}

#[test]
fn booking_counts_once_from_any_source() {
    check(
        50,
        &[],
        &[
            "csv 04 50 @; camt 04 50 @_Transfer B1; hand 04 50",
            "camt 04 50 @ B1; camt 05 50 @_Transfer B1",
            "camt54 04 50 @; camt 04 50 @_Transfer",
            "camt 04 50 Credit B1; camt 04 50 @ B1",
            "swapped 04 50 @; csv 04 50 @; camt 04 50 @ B1",
            "hand 03 50; csv 04 50 @; hand 04 50; hand 03 50",
            "csv 04 50 34679CADEFHJ; hand 04 50",
            "csv 04 50 Ada; hand 04 50",
            "csv 04 50 Ada; count; camt 04 50 Credit_Ada B1; hand 04 50",
            "hand 04 50; csv 04 50 Ada; dismiss",
            // An earlier release or a restore leaves orders with money that the book lacks.
            "csv 04 50 @; forget; hand 04 50; camt 04 50 @ B1",
            "hand 04 50; forget; csv 04 50 Ada; count",
        ],
    );
}

#[test]
fn two_payments_count_twice() {
    check(
        100,
        &[],
        &[
            "camt 04 50 @ B1; camt 04 50 @ B2",
            "csv 04 50 @; csv 04 50 @, 04 50 @",
            "csv 04 50 @; csv 05 50 @",
            "camt54 04 50 @ B1; camt 04 50 @ B2, 04 50 @ B1",
            "csv 04 50 @; camt 04 50 @ B2; camt 04 50 @ B1",
            "hand 04 50; csv 03 50 @, 04 50 @",
            "csv 04 50 @; hand 05 50",
            "csv 04 50 @_Ada; csv 04 50 @_Bob; count",
        ],
    );
    check(0, &[NoMatch, NoMatch], &["csv 04 50 Ada; csv 04 50 Bob", "camt 04 50 Ada 1; camt 05 50 Bob 1"]);
}

#[test]
fn possible_duplicate_stays_open() {
    check(
        50,
        &[Duplicate],
        &[
            "csv 04 50 @; camt 05 50 @ B1",
            "camt 04 50 @ B1; camt 24 50 @ B1",
            "balance 120; balance 170",
            "camt54 04 50 @ N1; camt 04 50 @ B1",
            "camt 04 50 @ B1; csv 04 50 Credit",
            "swapped 04 50 @; camt 04 50 @ B1",
            "swapped 04 50 @; forget; csv 04 50 @",
        ],
    );
    check(100, &[Duplicate], &["hand 04 100; csv 04 98 @"]);
}

#[test]
fn reversal_is_remembered_in_any_order() {
    check(50, &[Returned], &["csv 04 50 @; csv 04 50 @ Reversed"]);
    check(0, &[Returned], &["csv 04 50 @ Reversed; csv 04 50 @"]);
    check(
        0,
        &[],
        &[
            "csv 04 50 @, 05 -50 @; csv 04 50 @",
            "csv 05 -50 @; csv 04 50 @",
            "csv 04 50 @; reopen; reopen; count",
            "csv 04 50 @; csv 05 -50 @; count",
            "csv 04 50 @; refund -50; csv 05 -50 @, 05 -900 Rent",
            "csv 04 50 @; csv 05 -50 @; refund -50; count",
        ],
    );
    check(
        50,
        &[Debit],
        &[
            "csv 04 50 @; csv 04 50 @, 05 -50 @",
            "csv 04 50 @; csv 05 -50 Storno",
            "camt 04 50 @ B1; camt 05 -50 Correction B1",
            "csv 04 50 @, 04 50 @; refund -50; csv 05 -50 @, 06 -50 @",
        ],
    );
}
