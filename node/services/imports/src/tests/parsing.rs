//! Tests that imports accept the layouts, encodings and spellings of real spreadsheets, and report invalid rows.

use std::io::{Cursor, Write as _};

use onsale_domain::administration::import::Item;

use super::*;
use crate::dates::ParsedDate;

/// Returns each item with its event and the name of its person.
fn items(theatre: &Theatre, query: Value, file: impl AsRef<[u8]>) -> Vec<(SaleId, Item, Option<String>)> {
    let (report, changes) = theatre.preview(query, &file);
    assert!(report.errors.is_empty(), "{:?} in {}", report.errors, String::from_utf8_lossy(file.as_ref()));
    let mut items = Vec::new();
    for (event_id, planned) in changes.by_event {
        for entry in planned {
            let name = entry.person.map(|person| person.name.clone());
            items.push((event_id, entry.item, name));
        }
    }
    items
}

/// Builds an XLSX file. In `cells`, `STYLE=NUMBER` is a numeric cell. Style 1 is a date, and style 2 is an amount.
fn workbook(settings: &str, cells: &str) -> Vec<u8> {
    let cell = |text: &str| match text.split_once('=') {
        Some((style, number)) => format!("<c s='{style}'><v>{number}</v></c>"),
        None => format!("<c t='inlineStr'><is><t>{text}</t></is></c>"),
    };
    let row = |line: &str| format!("<row>{}</row>", String::from_iter(line.split(',').map(cell)));
    let sheet = |cells: &str| String::from_iter(cells.lines().map(row));
    let mut archive = zip::ZipWriter::new(Cursor::new(Vec::new()));
    for (name, text) in [
        ("workbook.xml", format!("<workbookPr {settings}/><sheet name='Notes' r:id='a'/><sheet name='Sales' r:id='b'/>")),
        ("_rels/workbook.xml.rels", "<Relationship Id='a' Target='a.xml'/><Relationship Id='b' Target='b.xml'/>".into()),
        ("styles.xml", "<numFmt numFmtId='164' formatCode='0.00;[Red]0.00'/><cellXfs><xf/><xf numFmtId='22'/><xf numFmtId='164'/></cellXfs>".into()),
        ("a.xml", sheet("Exported by Bo")),
        ("b.xml", sheet(cells)),
    ] {
        archive.start_file(format!("xl/{name}"), zip::write::SimpleFileOptions::default()).unwrap();
        archive.write_all(text.as_bytes()).unwrap();
    }
    archive.finish().unwrap().into_inner()
}

#[test]
fn layouts_encodings_and_spellings_give_the_same_order() {
    let theatre = Theatre::new();
    let plain = "Barcode,Date,Section,Row,Seat,Price,Name\n004711,2027-03-02,Stalls,B,7,19.99,Zoë Groß\n";
    let expected = items(&theatre, kind("orders"), plain);
    // The date selects the second event.
    assert_eq!(Vec::from_iter(expected.iter().map(|it| it.0)), [SaleId(2)]);
    // In order: German in Windows-1252 with a title and a total, UTF-16 with tabs, American, Chinese with a refunded
    // row, a repeated header, and workbooks with the 1900 and 1904 date systems.
    let files: [Vec<u8>; 7] = [
        b"Verkauf;;\r\n\r\nStrichcode;Datum;Reihe;Platz;Preis (EUR);Vorname;Nachname\r\n;;\r\n'004711;2.3.27;b;07;19,99 \x80;Zo\xeb;Gro\xdf\r\nSumme;;;;19,99\r\n".into(),
        format!("\u{feff}{plain}").replace(',', "\t").encode_utf16().flat_map(u16::to_le_bytes).collect(),
        "name,SEAT,price,Date,Time,barcode\nZoë  Groß,\"Stalls, Row B, Seat 7\",€19.99,3/2/2027,7:30 PM,4711.0\n\nPrinted on 5 May\n".into(),
        "条码,日期,座位,票价,姓名,状态\n4711,2027年3月2日,B排7座,1.999E+01,Zoë Groß,已支付\n4712,2027年3月2日,B排7座,5,Bo,已退票\n".into(),
        format!("{plain}{}\n", plain.lines().next().unwrap()).into(),
        workbook("", "Barcode,Date,Seat,Price,Name\n0=4711,1=46448.8125,B7,2=19.989999999999998,Zoë Groß"),
        workbook("date1904='1'", "Barcode,Date,Seat,Price,Name\n2=4711,1=44986,B-7,0=19.99,Zoë Groß"),
    ];
    for file in files {
        let text = String::from_utf8_lossy(&file);
        assert_eq!(items(&theatre, kind("orders"), &file), expected, "{text}");
    }
    let roman = json!({ "kind": "orders", "map": ["encoding=macintosh"] });
    let file = b"Barcode,Date,Seat,Price,Name\n4711,2027-03-02,B7,19.99,Zo\x91 Gro\xa7\n";
    assert_eq!(items(&theatre, roman, file), expected);
    // Another file with these headings is detected again.
    let layout = theatre.preview(kind("orders"), "Barcode,Date,Seat,Price,Name\n4711,2027-03-02,B7,19.99,Zoe\n").0;
    let saved = json!({ "kind": "orders", "saved": { (layout.mapping.layout): { "encoding": "macintosh" } } });
    let file = b"Barcode,Date,Seat,Price,Name\n4711,2027-03-02,B7,19.99,Zo\xeb Gro\xdf\n";
    assert_eq!(items(&theatre, saved, file), expected);
    let mapped = json!({ "kind": "orders", "columns": "barcode:1,event_date:B,seat:3,price:4,name:5" });
    for header in ["", "Kod,Dzień,Miejsce,Cena,Klient\n"] {
        let file = format!("{header}4711,02/03/2027,B7,19.99,Zoë Groß\n");
        assert_eq!(items(&theatre, mapped.clone(), file), expected);
    }
}

#[test]
fn dates_are_read_in_any_spelling_but_never_guessed() {
    let zone = Zone::find("Europe/Berlin").unwrap();
    let read = |text: &str| {
        let parsed = ParsedDate::parse(text, &zone)?;
        let time = parsed.time.unwrap_or_default();
        Some(parsed.date(None)?.to_datetime(time).to_string())
    };
    for text in
        "20270313|13/3/27|3/13/2027|13-Mar-27|Sat, March 13th, 2027|13. März 2027|2027/3/13|46459|2027-03-13 00:00:00"
            .split('|')
    {
        assert_eq!(read(text).as_deref(), Some("2027-03-13T00:00:00"), "{text}");
    }
    for text in
        "2027-03-13T18:30:00Z|13.03.2027 19.30 Uhr|13 mars 2027 19h30|Mar 13, 2027 7:30 p.m.|2027年3月13日 晚上7点30分"
            .split('|')
    {
        assert_eq!(read(text).as_deref(), Some("2027-03-13T19:30:00"), "{text}");
    }
    for text in ["01/02/2027", "13 March 19:30", "31.02.2027", "soon", ""] {
        assert_eq!(read(text), None, "{text}");
    }
}

#[test]
fn every_invalid_row_is_reported_with_its_cause() {
    let rows = [
        ("1001,2027-03-01,B1,5,,", ""),
        ("1001,2027-03-01,B2,5,,", "row 2 has the same code"),
        ("1002,2027-03-01,B1,5,,", "row 2 has the same seat"),
        ("1003,2027-03-01,A1,5,,", "several places"),
        ("1004,2027-03-01,B11,5,,", "no seat"),
        ("1005,2027-03-01,B3-4,5,,", "admits one person"),
        ("4.00638E+12,2027-03-01,B5,5,,", "rounded"),
        ("1006,2027-03-09,B5,5,,", "no performance"),
        ("1007,01/03/2027,B5,5,,", "two ways"),
        ("1008,2027-03-01,B5,$5,,", "not an amount in EUR"),
        ("1009,2027-03-01,B5,5,pending,", "status"),
        ("1010,2027-03-01,B5,5,,ada@", "not an email address"),
        ("1011,2027-03-01,B5,5,50,,", "too many columns"),
    ];
    let theatre = Theatre::new();
    let lines = rows.map(|row| row.0).join("\n");
    let file = format!("Barcode,Date,Seat,Price,Status,Email\n{lines}");
    let (report, _) = theatre.preview(json!({ "kind": "orders", "map": ["5:=valid"] }), file);
    assert_eq!(report.error_count, rows.len() - 1, "{:?}", report.errors);
    for error in &report.errors {
        // Row 1 is the header, and row 2 is the only valid one.
        assert!(error.row > 2, "{error:?}");
        let (_, cause) = rows[error.row as usize - 2];
        assert!(error.message.contains(cause), "{error:?}");
    }
    for (name, file, cause) in [
        ("house-seats", workbook("", "Row,Seat\nB,1=46026"), "into the date 2026-01-04"),
        ("orders", workbook("", "Barcode,Seat\n0=1234567890123450,B1"), "rounded"),
        ("guests", "Name,Tickets\nAda,20\nBo,20\n".into(), "too few places"),
        ("vouchers", "Code\nGIFT-0001\n".into(), "column with the balances"),
    ] {
        let (report, _) = theatre.preview(kind(name), file);
        let problem = report.must_be_clean().unwrap_err();
        assert!(problem.detail.contains(cause), "{}", problem.detail);
    }
}

#[test]
fn costly_assumptions_are_noted() {
    let theatre = Theatre::new();
    for (name, file, note) in [
        ("orders", workbook("", "Seat\nB1"), "Only the sheet \"Sales\""),
        ("orders", "Order #,Row #,Seat #,Amount\n1,B,1-3,96\n".into(), "for each ticket"),
        ("house-seats", "Row,From,To\nB,1,4\n".into(), "whole row"),
    ] {
        let (report, _) = theatre.preview(kind(name), file);
        assert!(report.notes.concat().contains(note), "{report:?}");
    }
}
