use std::io::{Cursor, Write as _};

use crate::mapping::Mapping;
use crate::{Options, Table};

const FIELDS: [(&str, &[&str]); 3] = [("name", &[]), ("status", &[]), ("price", &[])];

/// Returns each row's cells, or its error.
fn rows(file: impl AsRef<[u8]>) -> Vec<String> {
    let table = Table::read(file.as_ref(), &FIELDS, &Options::default()).unwrap();
    let rows = table.rows().map(|row| {
        row.error(&[])
            .map(onsale_units::Message::into_text)
            .unwrap_or_else(|| Vec::from_iter(row.cells.iter().map(|it| &*it.text)).join("|"))
    });
    rows.collect()
}

fn refusal(file: &[u8]) -> String {
    crate::read(file).unwrap_err().to_string()
}

fn zip(parts: &[(&str, &str)]) -> Vec<u8> {
    let mut zip = zip::ZipWriter::new(Cursor::new(Vec::new()));
    for (name, text) in parts {
        zip.start_file(*name, zip::write::SimpleFileOptions::default()).unwrap();
        zip.write_all(text.as_bytes()).unwrap();
    }
    zip.finish().unwrap().into_inner()
}

/// Builds a workbook whose parts have unusual names. `=5` is a formula with that result, and `@0` a shared string.
fn xlsx(csv: &str, merged: &[&str], settings: &str) -> Vec<u8> {
    let cell = |text: &str| match text.split_at_checked(1) {
        Some(("=", result)) => format!("<c><f>A1</f><v>{result}</v></c>"),
        Some(("@", index)) => format!("<c t='s'><v>{index}</v></c>"),
        _ => format!("<c t='inlineStr'><v>9</v><is><t>{text}</t></is></c>"),
    };
    let rows = csv.lines().map(|line| format!("<row>{}</row>", String::from_iter(line.split(',').map(cell))));
    let merged = merged.iter().map(|it| format!("<mergeCell ref='{it}'/>"));
    zip(&[
        ("_rels/.rels", "<Relationship Type='x/officeDocument' Target='b/book.xml'/>"),
        ("b\\book.xml", &format!("<sheet name='a' id='1'/>{settings}")),
        (
            "b/_rels/book.xml.rels",
            "<Relationship Id='1' Target='../s.xml'/><Relationship Type='x/sharedStrings' Target='texts.xml'/>",
        ),
        ("b/Texts.xml", "<si><t>Ann_x000D_</t></si><si><t>a_x005F_x000D_b_x</t></si>"),
        ("s.xml", &String::from_iter(rows.chain(merged))),
    ])
}

#[test]
fn parts_are_found_by_their_relationships() {
    assert_eq!(rows(xlsx("name,status\n@0,@1", &[], "")), ["Ann|a_x000D_b_x"]);
    assert!(refusal(&xlsx("@2", &[], "")).contains("text is missing"));
}

#[test]
fn merged_cells_apply_to_each_row_but_amounts_are_not_repeated() {
    let csv = "name,status,price\nA,refunded,1\nB,hidden,2\n\nC,,3\nD,,4";
    assert_eq!(rows(xlsx(csv, &["B2:B5"], "")), ["A|refunded|1", "B|refunded|2", "C|refunded|3", "D|4"]);
    let errors = rows(xlsx("name,price\nA,80\nB,", &["B2:B3"], ""));
    assert!(errors.len() == 2 && errors.iter().all(|it| it.contains("merged")), "{errors:?}");
}

#[test]
fn a_formula_gives_zero_only_if_it_was_calculated() {
    assert_eq!(rows(xlsx("name,price\nA,=0\nB,=5", &[], "")), ["A|0", "B|5"]);
    let alone = |settings| rows(xlsx("name,price\nA,=0", &[], settings)).concat();
    assert_eq!(alone("<calcPr/>"), "A|0");
    assert!(alone("<calcPr fullCalcOnLoad='1'/>").contains("no usable result"));
}

#[test]
fn subtotals_are_skipped_and_similar_names_are_not() {
    let count = |line| rows(format!("name,status,price\nStalls,A,12\nStalls,B,14\n{line}\nCircle,A,10")).len();
    for line in [
        "Stalls total,,26",
        "Summe Stalls,,25",
        "Stalls,Total,26",
        ",,26",
        "Stalls汇总,,26",
        "Total downstairs,,26",
        "Total seats:,,36",
    ] {
        assert_eq!(count(line), 3, "{line}");
    }
    for line in ["Total Theatre,,2", "Summer,,26", "Ann,Total,26", ",,15", "Total Theatre,A,26"] {
        assert_eq!(count(line), 4, "{line}");
    }
    assert_eq!(rows("name,price\nA,2\nB,3\nInsgesamt,5").len(), 2);
    assert_eq!(count("Ann,Total,1\nBo,Total,1"), 5);
}

#[test]
fn amounts_keep_the_currency_of_their_format() {
    use crate::workbook::{Value, Workbook};
    for (format, expected) in [
        ("#,##0.00 [$CZK]", "12.5 CZK"),
        ("[Red][$Kč-405]0;-0", "12.5 Kč"),
        (r#"_-* 0.00\ "€"_-"#, "12.5 €"),
        (r"0.00\ _€", "12.501"),
        (r#"0 "seats""#, "12.501"),
    ] {
        let mut book = Workbook::new(60);
        book.add_format(200, format);
        book.add_style(200).unwrap();
        assert!(matches!(book.number("12.501", 0), Value::Inexact(text) if &*text == expected), "{format}");
    }
}

#[test]
fn whole_numbers_lose_their_point_zero_unless_the_column_has_fractions() {
    assert_eq!(rows("name;status;price\n1.0;1.0;1.000\n2,0;1.1;2.000"), ["1|1.0|1.000", "2|1.1|2.000"]);
}

#[test]
fn open_document_cells_are_read_by_value_and_bounded() {
    let ods = |rows: &str| {
        let header =
            "<table-row><table-cell><p>name</p></table-cell><table-cell><p>status</p></table-cell></table-row>";
        zip(&[("content.xml", &format!("<table name='a'>{header}{rows}</table>"))])
    };
    let file = ods("<table-row>
        <table-cell value-type='float' value='7'><p>007</p></table-cell>
        <table-cell number-rows-spanned='2'><annotation><p>x</p></annotation><p>a<s/><span>b</span>c</p></table-cell>
        <table-cell value-type='currency' currency='CZK' value='1200.5'><p>1.200,50</p></table-cell>
        <table-cell value-type='date' date-value='2027-02-01'><p>1/2/27</p></table-cell>
        <table-cell value-type='time' time-value='PT19H30M00S' number-columns-repeated='2'/></table-row>
        <table-row><table-cell><p>B</p></table-cell><covered-table-cell/></table-row>
        <table-row number-rows-repeated='1000000'><table-cell number-columns-repeated='16000'/></table-row>");
    assert_eq!(rows(file), ["007|a bc|1200.5 CZK|2027-02-01|19:30|19:30", "B|a bc"]);
    let formula = "<table-row><table-cell formula='of:=2+2'/></table-row>";
    assert!(rows(ods(formula)).concat().contains("no usable result"));
    let large = "<table-row number-rows-repeated='3000000'><table-cell><p>a</p></table-cell></table-row>";
    assert!(refusal(&ods(large)).contains("cells"));
}

#[test]
fn xls_records_are_read_and_a_truncated_file_is_refused() {
    let records = |records: &[(u16, &[u8])]| {
        Vec::from_iter(
            records
                .iter()
                .flat_map(|(kind, data)| [&kind.to_le_bytes(), &(data.len() as u16).to_le_bytes(), *data].concat()),
        )
    };
    let globals = |offset: u8| {
        records(&[
            (0x809, b"\0\x06\x05\0"),
            (0x85, &[offset, 0, 0, 0, 0, 0, 1, 0, b'a']),
            // The third string continues with wide characters.
            (0xfc, b"\0\0\0\0\0\0\0\0\x04\0\0name\x05\0\0price\x03\0\0Li"),
            (0x3c, b"\x01\x4e\x67"),
            (0x0a, b""),
        ])
    };
    let mut stream = globals(globals(0).len() as u8);
    stream.extend(records(&[
        (0x809, b"\0\x06\x10\0"),
        (0xfd, &[0, 0, 0, 0, 0, 0, 0, 0, 0, 0]),
        (0xfd, &[0, 0, 1, 0, 0, 0, 1, 0, 0, 0]),
        (0xfd, &[1, 0, 0, 0, 0, 0, 2, 0, 0, 0]),
        (0xbd, &[1, 0, 1, 0, 0, 0, 50 << 2 | 3, 0, 0, 0, 0, 0, 0, 0, 0xf0, 0x3f, 2, 0]),
        (0x27e, &[2, 0, 1, 0, 0, 0, 0xfe, 0xff, 0xff, 0xff]),
        (0xe5, &[1, 0, 1, 0, 2, 0, 0, 0, 0, 0]),
        (0x0a, b""),
    ]));
    let xls = |stream: &[u8]| {
        let mut file = cfb::CompoundFile::create(Cursor::new(Vec::new())).unwrap();
        file.create_stream("Workbook").unwrap().write_all(stream).unwrap();
        file.into_inner().into_inner()
    };
    assert_eq!(rows(xls(&stream)), ["Li李|0.5|1", "Li李|-1"]);
    for length in (6..stream.len()).step_by(3) {
        assert!(refusal(&xls(&stream[..length])).contains("incomplete"));
    }
}

#[test]
fn mapping_names_only_a_known_encoding_and_stores_none_by_default() {
    let mapping = Mapping::from_rules(&["encoding=windows-1250"]).unwrap();
    assert!(!mapping.is_empty());
    assert_eq!(Mapping::from_json(&mapping.to_json()), Ok(mapping));
    assert_eq!(Mapping::default().to_json(), r#"{"columns":{},"values":{}}"#);
    for error in [
        Mapping::from_rules(&["encoding=utf-16"]),
        Mapping::from_json(r#"{"encoding": "ansi"}"#).map_err(|it| it.into_text()),
    ] {
        assert!(error.unwrap_err().contains("not a supported encoding"));
    }
}
