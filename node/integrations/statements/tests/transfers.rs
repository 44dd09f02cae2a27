//! Matches bank statements with awaited transfers.

use onsale_core::ids::{OrderId, SaleId};
use onsale_core::orders::Money;
use onsale_domain::payments::slow::transfer::Transfer;
use onsale_domain::reconciliation::bank::{EventOrder, Excerpt, Reason, Status};
use onsale_statements::transfers::book::{self, Draft, Transfers};
use onsale_statements::transfers::lines;
use onsale_statements::{Options, statement};

use self::Verdict::*;

const A: &str = "RF1834679ACDEFHJ";
const B: &str = "RF10KMNPRTUVWXY3";
const OTHER_EVENT: &str = "RF35YXW9V7U6T4R3";
/// A booking's name: the day, the amount, and its rank among equal bookings.
const FIRST_BOOKING: &str = "2026-09-04/5000EUR/1";

/// What becomes of a line, or of one order's share of it.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Verdict {
    /// The money is to be recorded under this name.
    New(String),
    /// The booking is already recorded.
    Known,
    /// Staff have recorded this amount for it.
    RecordedByHand(i64),
    /// The money was reversed or refunded.
    Returned,
    /// A person must confirm the order.
    Similar,
    /// A person must divide the money between orders.
    Ambiguous,
    NoMatch,
    Unreadable(String),
}

/// Matches a file against two orders of 50.00 each: order 0 has the reference `A`, and order 1 has `B`. Order 0 already
/// has `bookings` (name, cents). Returns the order and the verdict for each line.
fn verdicts(file: &str, bookings: &[(&str, i64)]) -> Vec<(Option<usize>, Verdict)> {
    let transfers = Transfers::from_iter([(0, A, bookings), (1, B, &[][..])].map(|(id, reference, bookings)| {
        let transfer = Transfer {
            reference: reference.into(),
            price: Money::new("EUR", 5000),
            is_awaited: bookings.iter().map(|(_, cents)| cents).sum::<i64>() < 5000,
            entries: bookings.iter().map(|&(name, cents)| (name.to_owned(), Money::new("EUR", cents))).collect(),
            ..Transfer::default()
        };
        ((SaleId(1), OrderId(id)), transfer)
    }));
    let options = Options { currency: Some("EUR".into()), ..Options::default() };
    let statement = statement::read(file.as_bytes(), &options, &Default::default()).unwrap();
    assert!(statement.reading.refusal().is_none(), "{file}");
    let lines = lines::lines(file.as_bytes(), &statement, &transfers);
    let mut verdicts =
        Vec::from_iter(statement.unreadable.into_iter().map(|it| (None, Unreadable(it.cause.into_text()))));
    let position = |(_, OrderId(id)): EventOrder| Some(id as usize);
    let mut draft = Draft::new(Excerpt::default(), &transfers);
    for (line, number) in lines.iter().zip(draft.add_statement(&lines)) {
        let Some(booking) = number.map(|number| draft.get(number)) else {
            continue;
        };
        for share in &booking.shares {
            let verdict = if book::is_manual(&share.name) {
                RecordedByHand(share.amount)
            } else if transfers[&share.order].has(&share.name) {
                Known
            } else {
                New(share.name.clone())
            };
            verdicts.push((position(share.order), verdict));
        }
        let verdict = match booking.reason() {
            None if booking.status == Status::Recorded => continue,
            None | Some(Reason::Returned | Reason::Debit) => Returned,
            Some(Reason::NoMatch | Reason::OtherEvent) => NoMatch,
            Some(Reason::Ambiguous) => Ambiguous,
            Some(Reason::Similar | Reason::Refused) => Similar,
            Some(Reason::Duplicate) => draft.manual_amount(booking).map_or(Similar, RecordedByHand),
        };
        if line.parts.is_empty() {
            verdicts.push((None, verdict.clone()));
        }
        for part in line.parts.iter().filter(|it| book::lacks_share(booking, it.order)) {
            verdicts.push((position(part.order), verdict.clone()));
        }
    }
    verdicts
}

fn csv(amount: &str, text: &str) -> String {
    format!("Date,Amount,Reference\n2026-09-04,{amount},{text}\n")
}

fn new_booking(order: usize, name: &str) -> (Option<usize>, Verdict) {
    (Some(order), New(name.into()))
}

#[test]
fn mangled_reference_pays_and_a_typing_error_is_only_suggested() {
    for text in [
        &format!("SVWZ+Tickets{A}thanks"),
        "rf00 34679-acd efhj",
        "RF18 3467 9ACD EFH",
        "３４６７９ACDEFHJ",
        "\"34679A\nCDEFHJ\"",
    ] {
        assert_eq!(verdicts(&csv("50", text), &[]), [new_booking(0, FIRST_BOOKING)], "{text}");
    }
    for text in ["34679ACDEFH", "34679CADEFHJ", "34879ACDEFHJ"] {
        assert_eq!(verdicts(&csv("50", text), &[]), [(Some(0), Similar)], "{text}");
    }
    assert_eq!(verdicts(&csv("50", "Invoice 34679"), &[]), [(None, NoMatch)]);
}

#[test]
fn only_booked_credits_count_in_every_layout() {
    for file in [
        "Konto;1\n\nBuchungstag;Verwendungszweck;Betrag;Waehrung;Info\n04.09.26;@;50,00;EUR;Umsatz gebucht\n05.09.26;@;50,00;EUR;Umsatz vorgemerkt",
        "Buchungsdatum;Verwendungszweck;Betrag (€)\n04.09.2026;@;50,00 €\n04.09.2026;x;-50,00 €",
        "Buchungstag;Vorgang/Verwendungszweck;Umsatz;Soll/Haben\n4.9.2026;@;50;H\n4.9.2026;x;50;S",
        "Datum,Af Bij,Bedrag (EUR),Mededelingen\n20260904,Bij,\"50,00\",@\n20260904,Af,\"50,00\",x",
        "Date,Description,Paid out,Paid in\n4 Sep 2026,@,,50.00\n4 Sep 2026,x,50.00,\nTotal,,50,50",
        "交易日期,收入金额,支出金额,附言\n2026年9月4日,50,0,@",
    ] {
        assert_eq!(verdicts(&file.replace('@', A), &[]), [new_booking(0, FIRST_BOOKING)], "{file}");
    }
}

#[test]
fn overlapping_statement_adds_only_the_second_payment() {
    assert_eq!(
        verdicts(&csv("50", A).repeat(2), &[(FIRST_BOOKING, 5000)]),
        [(Some(0), Known), new_booking(0, "2026-09-04/5000EUR/2")]
    );
}

#[test]
fn money_recorded_by_hand_does_not_count_again() {
    for amount in ["50", "48"] {
        assert_eq!(verdicts(&csv(amount, A), &[("manual/2026-09-01/rest", 5000)]), [(Some(0), RecordedByHand(5000))]);
    }
    // For a partly paid order, a manual entry matches only if it is at most three days older than the line.
    let half = csv("25", A);
    assert_eq!(verdicts(&half, &[("manual/2026-09-01/1", 2500)]), [(Some(0), RecordedByHand(2500))]);
    assert_eq!(verdicts(&half, &[("manual/2026-08-31/1", 2500)]), [new_booking(0, "2026-09-04/2500EUR/1")]);
}

#[test]
fn transfer_for_several_orders_is_divided_only_if_it_adds_up() {
    assert_eq!(
        verdicts(&csv("100", &[A, B].concat()), &[]),
        [new_booking(0, FIRST_BOOKING), new_booking(1, FIRST_BOOKING)]
    );
    for (amount, other) in [("90", B), ("50", OTHER_EVENT), ("100", OTHER_EVENT)] {
        assert_eq!(verdicts(&csv(amount, &[A, other].concat()), &[]), [(None, Ambiguous)]);
    }
}

#[test]
fn batch_pays_each_order_except_a_reversed_one() {
    let part = |text: &str| {
        format!(
            "<TxDtls><Amt Ccy='EUR'>50</Amt><RmtInf><Ustrd>{}</Ustrd><Ustrd>{}</Ustrd></RmtInf></TxDtls>",
            &text[..7],
            &text[7..]
        )
    };
    let entry = |head: &str, parts: String| {
        format!(
            "<Ntry>{head}<BookgDt><Dt>2026-09-04</Dt></BookgDt><NtryDtls>{parts}</NtryDtls><AddtlNtryInf>{B}</AddtlNtryInf></Ntry>"
        )
    };
    let file = format!(
        "<Document><BkToCstmrStmt><Stmt>{}{}</Stmt></BkToCstmrStmt></Document>",
        entry("<Amt Ccy='EUR'>100</Amt><CdtDbtInd>CRDT</CdtDbtInd>", part(B) + &part(A)),
        entry("<Amt Ccy='EUR'>50</Amt><CdtDbtInd>DBIT</CdtDbtInd><RvslInd>true</RvslInd>", part(B)),
    );
    assert_eq!(verdicts(&file, &[]), [(Some(1), Returned), new_booking(0, FIRST_BOOKING), (Some(1), Returned)]);
}

#[test]
fn debit_that_quotes_the_reference_cancels_its_credit() {
    let file = csv("50", A) + &csv("-50", &format!("RETURN {A}"));
    assert_eq!(verdicts(&file, &[]), vec![(Some(0), Returned); 2]);
    assert_eq!(verdicts(&file, &[(FIRST_BOOKING, 5000)]), [(Some(0), Known), (Some(0), Returned)]);
}
