//! Reads invented exports of banks, with and without a mapping.

use onsale_sheets::mapping::{Mapping, Mappings};
use onsale_statements::statement::{self, BalanceCheck, Skip, Statement};
use onsale_statements::transfers::day_of;
use onsale_statements::{Options, RowKind};

const IBAN: &str = "DE89370400440532013000";

fn given(rules: &[&str]) -> Mappings {
    Mappings { given: Mapping::from_rules(rules).unwrap(), ..Mappings::default() }
}

/// Reads a file in which `@` stands for a date.
fn read_with(file: &str, mappings: &Mappings) -> std::io::Result<Statement> {
    let options = Options { currency: Some("EUR".into()), ..Options::default() };
    statement::read(file.replace('@', "2026-09-04").as_bytes(), &options, mappings)
}

fn read(file: &str, rules: &[&str]) -> Statement {
    read_with(file, &given(rules)).unwrap()
}

/// Returns the amounts of a file that must be read without an error.
#[track_caller]
fn amounts(file: &str, rules: &[&str]) -> Vec<i64> {
    let read = read(file, rules);
    assert!(
        read.unreadable.is_empty() && read.reading.refusal().is_none(),
        "{file}: {:?} {:?}",
        read.unreadable,
        read.reading.refusal()
    );
    read.bookings.iter().map(|it| it.row.amount).collect()
}

fn with_column(heading: &str, value: &str) -> String {
    format!("Date;Amount;Reference;{heading}\n@;40.00;Tickets;{value}")
}

#[test]
fn titles_and_further_headers_apply_to_the_rows_below() {
    let file = |between: &str| format!("Date;Text;Amount\n@;Rent;-4.00\n\n{between}\n@;Tickets;40.00");
    for title in ["Pending transactions", "Vorgemerkte Umsätze\nDate;Text;Amount"] {
        assert_eq!(amounts(&file(title), &[]), [-400]);
    }
    for title in ["Pending transactions are left out", "Pending\nBooked"] {
        assert_eq!(amounts(&file(title), &[]), [-400, 4000]);
    }
    for title in ["Currency:;CZK", "All amounts in CZK", "Date;Text;Amount (CZK)"] {
        assert_eq!(read(&file(title), &[]).bookings[1].row.currency, "CZK");
    }
    assert!(read(&file("Date;Text;Debit;Credit"), &[]).unreadable[0].cause.contains("other columns"));
}

#[test]
fn negated_statuses_foreign_signs_and_returns_are_not_payments() {
    for (heading, value) in [("X", "Non contabilizzato"), ("X", "Kč"), ("Buchungstext", "Rücküberweisung")] {
        let read = read(&with_column(heading, value).replace("40", "+40"), &[]);
        assert!(read.bookings.iter().all(|it| it.row.kind == RowKind::Returned), "{value}");
    }
}

#[test]
fn known_directions_and_harmless_columns_need_no_mapping() {
    for (heading, value, amount) in [
        ("Transaction Type", "Withdrawal", -4000),
        ("Type", "Direct Debit", -4000),
        ("Type", "Deposit", 4000),
        ("借贷标志", "借 Dr", -4000),
        ("\" \"", "S", -4000),
        ("\" \"", "H", 4000),
        ("Sign", "-", -4000),
        ("Name", "Offen", 4000),
        ("Payer", "Soll", 4000),
        ("Name", "Balance", 4000),
        ("Branch", "Harbour", 4000),
        ("Reversed", "No", 4000),
    ] {
        assert_eq!(amounts(&with_column(heading, value), &[]), [amount], "{value}");
    }
    assert!(read(&with_column("Branch", "Harbour"), &[]).reading.notes[0].contains("4 (Branch)"));
}

#[test]
fn doubt_stops_a_row_until_it_is_mapped() {
    for (heading, value, rules, expected) in [
        ("Type", "Credit transfer", &["4:credit TRANSFER=outgoing"][..], &[-4000][..]),
        ("Type", "Deposit refund", &["4:Deposit refund=outgoing"], &[-4000]),
        ("Debit/Credit", "", &["4:=incoming"], &[4000]),
        ("Suunta", "Otto", &["D=direction", "D:Otto=outgoing"], &[-4000]),
        ("Wer", "Offen", &["4=other"], &[4000]),
        ("Category", "Refund", &["4=ignore"], &[4000]),
        ("Bank transaction type", "Giro", &["4:Giro=signed"], &[4000]),
        ("Flag", "1", &["4=ignore"], &[4000]),
        ("Category", "Withdrawal", &["4=direction"], &[-4000]),
        ("Buchungstext", "SEPA-Lastschrift", &["4=direction"], &[-4000]),
        ("Note", "Rejected", &["4=status"], &[]),
        ("Status", "Held", &["4:Held=not_booked"], &[]),
        ("Currency", "Kr", &["4:Kr=SEK"], &[4000]),
    ] {
        let file = with_column(heading, value);
        let unaided = read(&file, &[]);
        assert!(unaided.bookings.is_empty(), "{file}");
        assert!(unaided.unreadable[0].cause.contains(heading), "{file}");
        assert!(!unaided.reading.mapping.unwrap().is_complete(), "{file}");
        assert_eq!(amounts(&file, rules), expected, "{file}");
        assert!(read(&file, rules).reading.mapping.unwrap().is_complete(), "{file}");
    }
}

#[test]
fn damaged_or_contradictory_rows_are_not_booked() {
    for file in [
        "Date,Reference,Amount\n@,Tickets,40,50",
        "Date,Reference,Amount,Status\n@,Tickets,40",
        "Date,Reference,Amount\n,Tickets,40",
        "Date,Reference,Amount\n@;Tickets;40",
        "Date;Reference;Credit;Otto\n@;Refund;;40",
        "Date;Reference;Amount ($)\n@;Tickets;40",
        "Date;Reference;Amount\n@;Tickets;1.000",
        "Date;Reference;Amount;Card\n@;Coffee;4.00;**12",
        "Date;Reference;Amount;Balance\n@;Tickets;40;140\n2026-09-05;Refund;40;100",
    ] {
        let read = read(file, &[]);
        assert!(read.bookings.is_empty() && !read.unreadable.is_empty(), "{file}");
    }
}

#[test]
fn every_row_is_a_booking_or_is_counted() {
    let file = format!(
        "Account:;{IBAN}\nOpening balance:;100.00 CHF\n\nDate;Text;Debit;Credit;Status;Transaction ID\n\
         @;Transfer;;40.00;Booked;T-1\n;Tickets;;;;\n@;Other;;40.00;Rejected;T-2\n;Lost;;;;\n@;Interest;;0;Booked;T-3\n\
         @;Back;;5.00;Reversed;4.2E+27\nTotal;;0;45.00;;\n@;Closing balance;;145.00;;\nErrors excepted"
    );
    let Statement { bookings, unreadable, reading } = read(&file, &[]);
    let [first, second] = &bookings[..] else { panic!("{unreadable:?}") };
    assert_eq!(
        [&first.row.hints, &first.id, &first.account, &first.row.currency],
        ["Transfer Tickets", "T-1", IBAN, "CHF"]
    );
    assert_eq!((second.row.kind, &*second.id), (RowKind::Returned, ""));
    let skipped =
        [(Skip::NotBooked, 1), (Skip::Balance, 3), (Skip::Remark, 3), (Skip::Continuation, 1), (Skip::Zero, 1)];
    assert_eq!((reading.skipped, reading.balances), (skipped.into(), BalanceCheck::Match));
    assert_eq!(read(&file.replace("145", "146"), &[]).reading.balances, BalanceCheck::Differ);
}

#[test]
fn running_balances_are_checked_in_both_orders() {
    let mut rows = ["@;a;10;110", "@;b;-3;", "@;c;20;127", "@;d;1;130", "@;e;2;130"];
    for _ in 0..2 {
        let file = format!("Date;Text;Amount;Balance\n{}", rows.join("\n"));
        let check = |debit| read(&file.replace("-3", debit), &[]).reading.balances;
        assert_eq!(
            ["-3", "-4", "-3x"].map(check),
            [BalanceCheck::Match, BalanceCheck::Differ, BalanceCheck::Unchecked]
        );
        rows.reverse();
    }
}

#[test]
fn filtered_export_is_read_with_a_note() {
    let file = "Date;Text;Amount;Balance\n@;a;10;110\n@;b;20;127";
    assert_eq!(amounts(file, &[]), [1000, 2000]);
    assert!(read(file, &[]).reading.notes.concat().contains("Line 3 gives the balance as 127.00"));
}

#[test]
fn batch_is_divided_only_if_its_transfers_add_up() {
    let file = "Datum;Text;Einzelbetrag;Belastung;Gutschrift\n@;Batch;;;70\n;First;30;;\n;Second;40;;\n;line;;;";
    assert_eq!(amounts(file, &[]), [3000, 4000]);
    assert_eq!(read(file, &[]).bookings[1].row.hints, "Second line");
    assert_eq!(amounts(&file.replace("40", "41"), &[]), [7000]);
}

#[test]
fn layouts_give_the_same_booking() {
    for file in [
        "Buchungsdatum;Text;Belastungsbetrag (CHF);Gutschriftsbetrag (CHF)\n31.12.2026;x;;1'040.00",
        "Date;Libellé;Débit en CHF;Crédit en CHF;\n31/12/2026;\"VIREMENT\nx\";;1 040,00;",
        "Data;Descrizione;Addebito;Accredito\n=\"31.12.26\";x;;1.040,00",
        "Buchungstag;Valutadatum;Verwendungszweck;Betrag\n31.12;02.01.27;x;1040",
        "交易日期,摘要,记账金额(收入),记账金额(支出),记账币种\n2026-12-31,x,\"1,040.00\",,人民币",
        "Date,Memo,Amount\n2026-12-31,\"x\n2026-12-31,typed by the payer,99\n\",1040.000",
    ] {
        assert_eq!(amounts(file, &[]), [104_000], "{file}");
        assert_eq!(day_of(&read(file, &[]).bookings[0].row).to_string(), "2026-12-31");
    }
}

#[test]
fn saved_mapping_applies_only_to_its_layout() {
    let rules = ["1=date", "2=text", "3=amount"];
    for header in ["", "Päivä;Viesti;Määrä\n"] {
        let file = format!("{header}@;Tickets;40,00\n@;Rent;-9,00");
        let unaided = read(&file, &[]);
        assert!(unaided.reading.refusal().unwrap().contains("date, amount, text"));
        assert_eq!(amounts(&file, &rules), [4000, -900]);
        let saved = Mappings {
            saved: [(unaided.reading.mapping.unwrap().layout, given(&rules).given)].into(),
            ..Mappings::default()
        };
        let count = |file: &str| read_with(file, &saved).unwrap().bookings.len();
        assert_eq!(count(&format!("{header}2026-10-01;Gift;5")), 1);
        assert_eq!(count("@;Gift;5;7"), 0);
    }
}

#[test]
fn invalid_mapping_is_refused() {
    for (rules, cause) in
        [(&["9=date"][..], "4 columns"), (&["2=sum"], "not a field"), (&["2=amount", "4=debit"], "2 and 4")]
    {
        let error = read_with(&with_column("Fee", "1"), &given(rules)).unwrap_err();
        assert!(error.to_string().contains(cause), "{error}");
    }
}

fn camt(amount: &str, date: &str, rest: &str) -> String {
    format!(
        "<Document><BkToCstmrStmt><Stmt><Acct><Id><IBAN>{IBAN}</IBAN></Id></Acct><Ntry><Amt Ccy='EUR'>{amount}</Amt>\
         <CdtDbtInd>CRDT</CdtDbtInd><BookgDt><Dt>{date}</Dt></BookgDt>{rest}</Ntry></Stmt></BkToCstmrStmt></Document>"
    )
}

#[test]
fn camt_values_follow_xml_schema() {
    for (amount, cents) in [("40.000", 4000), ("+040.50000", 4050), (".5", 50), ("40.", 4000)] {
        assert_eq!(amounts(&camt(amount, "@", ""), &[]), [cents]);
    }
    assert_eq!(amounts(&camt("40.000", "@", "").replace("EUR", "JPY"), &[]), [40]);
    for date in ["@Z", "@+14:00", "@-05:00", "@T24:00:00"] {
        assert_eq!(day_of(&read(&camt("1", date, ""), &[]).bookings[0].row).to_string(), "2026-09-04");
    }
    for (amount, rest) in [("40.005", ""), ("-40", ""), (".", ""), ("40", "<Sts><Prtry>HELD</Prtry></Sts>")] {
        assert_eq!(read(&camt(amount, "@", rest), &[]).unreadable.len(), 1, "{amount}");
    }
    assert_eq!(read(&camt("40", "@", "<Sts>PDNG</Sts>"), &[]).reading.skipped[&Skip::NotBooked], 1);
}

#[test]
fn camt_batch_gives_each_transfer_an_id() {
    let part = |id| format!("<TxDtls><Refs><AcctSvcrRef>{id}</AcctSvcrRef></Refs><Amt Ccy='EUR'>1</Amt></TxDtls>");
    let rest =
        format!("<AcctSvcrRef>B1</AcctSvcrRef><NtryDtls>{}</NtryDtls>", ["T1", "B1", "NOTPROVIDED"].map(part).concat());
    let bookings = read(&camt("3", "@", &rest), &[]).bookings;
    assert_eq!(Vec::from_iter(bookings.iter().map(|it| &it.id)), ["T1", "B1/2", "B1/3"]);
    assert!(bookings.iter().all(|it| it.account == IBAN));
}

#[test]
fn short_name_of_a_payer_is_kept() {
    let statement = read("Date;Amount;Text;Name\n@;40.00;Tickets;Oma", &[]);
    assert_eq!(statement.bookings[0].row.hints, "Tickets Oma");
}

#[test]
fn legacy_encoding_is_noted_and_a_saved_mapping_overrides_the_guess() {
    let text =
        "Date;Amount;Currency;Reference;Příjemce\n2026-09-04;12,50;EUR;Dvořák;Opera\n2026-09-04;-1;EUR;Fee;Bank\n";
    let file = encoding_rs::WINDOWS_1250.encode(text).0;
    let read = |file: &[u8], mappings: &Mappings| statement::read(file, &Options::default(), mappings).unwrap();
    let is_noted = |it: &Statement| it.reading.notes.iter().any(|note| note.contains("was read as"));
    let is_intact = |it: &Statement| format!("{:?}", it.bookings).contains("Dvořák");
    assert!(is_noted(&read(&file, &Mappings::default())));

    let named = given(&["encoding=windows-1250"]);
    let first = read(&file, &named);
    assert!(is_intact(&first));
    let saved =
        Mappings { saved: [(first.reading.mapping.unwrap().layout, named.given)].into(), ..Mappings::default() };
    let (legacy, unicode) = (read(&file, &saved), read(text.as_bytes(), &saved));
    assert!(is_intact(&legacy) && is_noted(&legacy));
    assert!(is_intact(&unicode) && !is_noted(&unicode));
    assert!(is_noted(&read(b"Date;Amount;Currency;Reference\n2026-09-04;1,00;EUR;M\xfcller\n", &saved)));
}
