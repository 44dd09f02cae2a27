//! Tests the readers with providers' original files, with copies re-saved by other programs, and with damaged files.

use std::io::{Read, Write};
use std::path::{Path, PathBuf};

use encoding_rs::{GBK, WINDOWS_1252};
use onsale_sheets::mapping::Mappings;
use onsale_statements::{Error, Item, Options, Row};
use serde_json::{Value, json};

const SAMPLES: [(&str, &str); 5] = [
    ("stripe", "stripe_payout.csv"),
    ("alipay", "alipay_bill.zip"),
    ("wechat", "wechatpay_trade.csv"),
    ("paypal", "paypal_settlement.csv"),
    ("camt", "bank_camt053.xml"),
];

fn samples() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/samples")
}

/// Returns the text of a sample, which is UTF-8 or a zipped GBK file.
fn text(path: &Path) -> String {
    if let Ok(text) = std::fs::read_to_string(path) {
        return text.replace(['\u{feff}', '\r'], "");
    }
    let mut archive = zip::ZipArchive::new(std::fs::File::open(path).unwrap()).unwrap();
    let mut bytes = Vec::new();
    let mut member = archive.by_index(0).unwrap();
    member.read_to_end(&mut bytes).unwrap();
    GBK.decode(&bytes).0.replace('\r', "")
}

/// Returns the rows without their line numbers, and the errors.
fn read(bytes: impl AsRef<[u8]>) -> Result<(Vec<Row>, Vec<Item>), Error> {
    let mut file = tempfile::NamedTempFile::new().unwrap();
    file.write_all(bytes.as_ref()).unwrap();
    let (mut rows, mut errors) = (Vec::new(), Vec::new());
    onsale_statements::read(file.path(), &Options::default(), &Mappings::default(), |item| match item {
        Item::Row(row) => rows.push(Row { line: 0, ..row }),
        Item::Period { .. } => {}
        error => errors.push(error),
    })?;
    Ok((rows, errors))
}

/// Asserts that other encodings, separators, line endings and compression give the same rows.
fn assert_survives_resaving(text: &str) {
    let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    gzip.write_all(text.as_bytes()).unwrap();
    let legacy = if text.contains('单') { GBK } else { WINDOWS_1252 };
    let marked = format!("\u{feff}{text}");
    let forms: [Vec<u8>; 9] = [
        gzip.finish().unwrap(),
        legacy.encode(text).0.into(),
        marked.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        marked.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        marked.into(),
        text.replace(',', ";").into(),
        text.replace('\n', "\r\n\r\n").into(),
        text.replace('\n', "\r").into(),
        text.replace('\n', "\n,,,\n").replace("currency", "Currency").into(),
    ];
    for (index, form) in forms.iter().enumerate() {
        let resaved = read(form).unwrap();
        assert_eq!(resaved, read(text).unwrap(), "form {index} of {text}");
    }
}

#[test]
fn the_samples_give_the_expected_rows_in_every_form() {
    let dir = samples();
    let expected: Value = serde_json::from_str(&text(&dir.join("rows.json"))).unwrap();
    for (name, file) in SAMPLES {
        let (rows, errors) = read(std::fs::read(dir.join(file)).unwrap()).unwrap();
        let expected = expected[name].as_array().unwrap();
        assert_eq!((rows.len(), errors), (expected.len(), vec![]), "{name}");
        for (row, expected) in rows.iter().zip(expected) {
            // `theirs` is the provider's ID and `ours` is our reference. `rows.json` has major currency units and
            // negative fees, while a row has cents, and positive fees in thousandths of a cent.
            let field = |key: &str| expected[key].as_str().unwrap();
            let scaled = |key, by: f64| (field(key).parse::<f64>().unwrap() * by).round() as i64;
            assert_eq!(
                json!([row.kind, row.provider_id, row.currency]),
                json!([field("kind"), field("theirs"), field("currency")])
            );
            assert_eq!((row.amount, row.fee_milli), (scaled("gross", 1e2), scaled("fee", -1e5)));
            let time = jiff::Timestamp::from_millisecond(row.at_ms as i64).unwrap();
            assert!(time.to_string().starts_with(field("when")));
            match field("ours") {
                "NOTPROVIDED" => assert_eq!(row.reference, ""),
                ours if !row.refund.is_empty() => assert_eq!(row.refund, ours),
                ours if row.reference.is_empty() => assert_eq!(row.hints.trim(), ours),
                ours => assert_eq!(row.reference, ours),
            }
        }
        assert_survives_resaving(&text(&dir.join(file)));
    }
}

#[test]
fn damaged_sample_yields_one_error() {
    let dir = samples();
    // Each amount occurs in the corresponding sample. It is made wrong, then unreadable.
    for ((name, file), amount) in SAMPLES[1..].iter().zip(["256.00", "99.90", "133", "95.83"]) {
        let text = text(&dir.join(file));
        let (all, errors) = read(text.replace(amount, "7")).unwrap();
        assert!(matches!(errors[..], [Item::WrongTotal { .. }]), "{name}: {errors:?}");
        let (rest, errors) = read(text.replace(amount, "x")).unwrap();
        let expected = text.lines().position(|line| line.contains(amount)).unwrap() as u64 + 1;
        assert!(matches!(errors[..], [Item::Broken { line, .. }] if line == expected), "{name}: {errors:?}");
        assert_eq!(rest.len(), all.len() - 1);
        // A truncated file must never lose rows silently.
        for length in (0..text.len()).step_by(7) {
            if let Ok((rows, errors)) = read(&text.as_bytes()[..length]) {
                assert!(rows.len() == all.len() || !errors.is_empty(), "{name} cut at {length}");
            }
        }
    }
}

#[test]
fn a_wechat_bill_survives_a_spreadsheet_that_quotes_every_cell() {
    let dir = samples();
    let text = text(&dir.join("wechatpay_trade.csv"));
    let quoted = text.replace(',', "\",\"").replace('\n', "\"\n\"");
    assert_eq!(read(format!("\"{quoted}\"")).unwrap(), read(text).unwrap());
}

#[test]
fn fees_and_payouts_of_the_samples_add_up() {
    let dir = samples();
    let files = SAMPLES.map(|(_, file)| dir.join(file));
    let (summary, _) =
        onsale_statements::reconcile(&files, std::iter::empty(), &Options::default(), &Mappings::default(), drop)
            .unwrap();
    assert_eq!(json!(summary.fees), json!({"CNY": 214 + 98, "EUR": 2773 + 284}));
    assert_eq!(json!(summary.payouts), json!({"EUR": 27227 + 9583}));
}

#[test]
fn titles_accents_and_cells_of_two_lines_are_read() {
    let text = "September\ntime,kind,payment,id,amount,currency,fee,note\n2026/9/1 8:00,charge,Zoë,ch_1,500,jpy,,\"one\ntwo\"\n";
    let (rows, errors) = read(text).unwrap();
    assert_eq!((rows[0].reference.as_str(), rows[0].amount, errors), ("Zoë", 500, vec![]));
    assert_survives_resaving(text);
}

#[test]
fn transfer_in_camt_version_02_is_matched_by_its_remittance_text() {
    let mut file = tempfile::NamedTempFile::new().unwrap();
    let text = "<Document><BkToCstmrStmt><Stmt><Ntry><Amt Ccy='CHF'>12.5</Amt><CdtDbtInd>CRDT</CdtDbtInd><Sts>BOOK</Sts>\
        <BookgDt><Dt>2026-09-01</Dt></BookgDt><NtryDtls><TxDtls><RmtInf><Ustrd>Rock &amp; roll ORDER77, thanks</Ustrd>\
        </RmtInf></TxDtls></NtryDtls></Ntry></Stmt></BkToCstmrStmt></Document>";
    file.write_all(text.as_bytes()).unwrap();
    let order = r#"{"reference": "ORDER77", "tickets": 1, "is_paid": true, "movements": [{"kind": "charge", "theirs": "",
        "amount": 1250, "currency": "CHF", "at_ms": 1788264000000, "is_done": true}]}"#;
    let orders = std::iter::once(Ok(serde_json::from_str(order).unwrap()));
    let files = [file.path().to_owned()];
    let summary =
        onsale_statements::reconcile(&files, orders, &Options::default(), &Mappings::default(), |it| panic!("{it}"));
    assert_eq!(summary.unwrap().0.matched, 1);
}

#[test]
fn unionpay_has_fixed_widths_no_year_and_short_references() {
    let line = |[sent, amount, id, order, fee, kind, original]: [&str; 7]| {
        let gap = "";
        format!(
            "S22{gap:32}{sent}{gap:21}{amount:0>12}{gap:9}{id}{gap:4}{order:<32}{gap:22}{fee:<13}{gap:36}{kind}\
             {gap:54}{original:<21} 售票处\r\n"
        )
    };
    let payment = onsale_payments::PaymentId { event: 1 << 52, order: 7 };
    let short = payment.short().unwrap();
    let (charge, charge_fee) = ("762512312359580000001", "D000000000077");
    let (refund, refund_fee) = ("762601021000000000002", "C000000000017");
    // A charge, its partial refund, and two broken lines: a decimal amount and a truncated record.
    let text = [
        line(["0101000003", "12800", charge, &short, charge_fee, "01", ""]),
        line(["0102100000", "2800", refund, "R1", refund_fee, "04", charge]),
        line(["0102100000", "28.00", refund, "R2", "", "04", charge]),
        "S22 cut off\r\n".into(),
    ]
    .concat();
    for bytes in [text.as_bytes(), &GBK.encode(&text).0] {
        let (rows, errors) = read(bytes).unwrap();
        let values: Vec<_> = rows.iter().map(|row| (row.at_ms, row.amount, row.fee_milli, &*row.hints)).collect();
        assert_eq!(values, [(1_767_196_803_000, 12_800, 77_000, ""), (1_767_319_200_000, -2_800, -17_000, charge)]);
        assert_eq!(rows[0].reference, payment.to_string());
        assert!(matches!(errors[..], [Item::Broken { line: 3, .. }, Item::Broken { line: 4, .. }]), "{errors:?}");
    }
}

#[test]
fn an_unreadable_file_is_refused_with_its_cause() {
    for (text, cause) in [
        ("", "empty"),
        ("a,b\n1,2", "unknown format"),
        ("time,kind,payment,id,currency,fee", "once: amount"),
        ("<!DOCTYPE a><a/>", "DOCTYPE"),
        ("<Document>\n<a>", "line 2: the file ends"),
    ] {
        let message = read(text).unwrap_err().to_string();
        assert!(message.contains(cause), "{message}");
    }
}

#[test]
fn paypal_report_has_hundredths_of_yen_and_older_headers() {
    let text = text(&samples().join("paypal_settlement.csv"));
    assert_eq!(read(text.replace("Transaction Debit", "Transaction  Debit")).unwrap(), read(&text).unwrap());
    let yen = ["284", "133", "9583", "9716"]
        .iter()
        .fold(text.replace("EUR", "JPY"), |text, it| text.replace(it, &format!("{it}00")));
    let (rows, errors) = read(yen).unwrap();
    assert_eq!((rows[0].amount, rows[0].fee_milli), (100, 284_000));
    assert_eq!((rows[1].amount, errors), (-133, vec![]));
}

#[test]
fn wechat_refund_that_failed_is_not_pending() {
    let text = text(&samples().join("wechatpay_trade.csv"));
    let (rows, _) = read(&text).unwrap();
    assert!(rows[2].is_pending);
    let (rows, _) = read(text.replace("PROCESSING", "FAIL")).unwrap();
    assert_eq!(rows[2].kind, onsale_statements::RowKind::RefundFailed);
}

#[test]
fn spreadsheet_spellings_give_the_same_row() {
    let row = |time: &str, amount: &str| {
        read(format!("Type;Source;Amount;Fee;Currency;Created (UTC);order (metadata)\nrefund;re_1;{amount};0;jpy;{time};A\nTotal;;{amount};;;;")).unwrap()
    };
    let plain = row("2026-09-13 18:00:00", "-8000");
    let (rows, errors) = &plain;
    assert_eq!((rows[0].amount, &*rows[0].reference), (-8000, "A"));
    assert!(errors.is_empty());
    for time in
        ["13.09.26 18:00", "9/13/2026 6:00 PM", "13/09/2026 18:00", "Sep 13, 2026 18:00", "13-Sep-26 18:00", "46278,75"]
    {
        for amount in ["-8,000", "(¥8,000)", "8.000-", "-8000.00"] {
            assert_eq!(row(time, amount), plain, "{time} {amount}");
        }
    }
}

#[test]
fn one_clear_date_decides_the_order_of_the_others() {
    // Returns how the ambiguous date 01/09/2026 is read, given the date in the other row.
    let first = |other: &str| {
        let (rows, _) = read(format!("Date,Amount (EUR),Memo\n01/09/2026,5,25/12/2026\n{other},5,x")).unwrap();
        rows.first().map(|row| onsale_statements::transfers::day_of(row).to_string())
    };
    assert_eq!(first("13/09/2026").unwrap(), "2026-09-01");
    assert_eq!(first("01/13/2026").unwrap(), "2026-01-09");
    assert_eq!(first("02/09/2026"), None);
}

#[test]
fn fetched_statement_survives_rounded_milliseconds() {
    let (rows, _) =
        read("time,kind,payment,id,amount,currency,fee,time_utc\n1.78826E+12,charge,a,b,5,EUR,0,2026-09-01T12:00:00Z")
            .unwrap();
    assert_eq!(rows[0].at_ms, 1_788_264_000_000);
}

fn zipped(members: &[(&str, &str)]) -> Vec<u8> {
    let mut archive = zip::ZipWriter::new(std::io::Cursor::new(Vec::new()));
    for (name, text) in members {
        archive.start_file(*name, zip::write::SimpleFileOptions::default()).unwrap();
        archive.write_all(text.as_bytes()).unwrap();
    }
    archive.finish().unwrap().into_inner()
}

#[test]
fn workbook_keeps_seconds_and_cents_and_drops_rounded_ids() {
    let texts = |all: &str| all.split(' ').fold(String::new(), |row, it| row + "<c t='str'><v>" + it + "</v></c>");
    let sheet = format!(
        "<s><row>{}</row><row>{}<c><v>2.0260901E+27</v></c><c s='1'><v>46266.999884259259</v></c>\
         <c><v>44.070000000000007</v></c><c><v>44.07</v></c></row></s>",
        texts("商户订单号 业务类型 支付宝交易号 完成时间 订单金额（元） 商家实收（元） 服务费（元）"),
        texts("A 交易"),
    );
    let book = zipped(&[
        ("xl/workbook.xml", "<sheet name='a' id='r'/>"),
        ("xl/_rels/workbook.xml.rels", "<Relationship Id='r' Target='s.xml'/>"),
        ("xl/styles.xml", "<cellXfs><xf/><xf numFmtId='22'/></cellXfs>"),
        ("xl/s.xml", &sheet),
    ]);
    let row = &read(book).unwrap().0[0];
    assert_eq!((&*row.reference, &*row.provider_id, row.amount, row.at_ms), ("A", "", 4407, 1_788_278_390_000));
}

#[test]
fn archive_of_camt_files_counts_each_booking_once() {
    let day = text(&samples().join("bank_camt053.xml"));
    let archive = zipped(&[("1.xml", &day), ("copy.xml", &day), ("2.XML", &day.replace("09-04", "09-05"))]);
    let (archive_rows, _) = read(archive).unwrap();
    let (day_rows, _) = read(day).unwrap();
    assert_eq!(archive_rows.len(), 2 * day_rows.len());
}
