//! Tests the import of promo codes from spreadsheets, and their generation.

use std::io::{Cursor, Write as _};

use serde_json::{Value, json};

use super::*;

/// Returns the codes, or the error message.
fn read_with(file: impl AsRef<[u8]>, options: Value) -> String {
    match read_file(file.as_ref(), &serde_json::from_value(options).unwrap()) {
        Ok(file) => Vec::from_iter(file.codes.values().map(|it| display(it))).join(" "),
        Err(problem) => problem.detail.into_text(),
    }
}

fn read(file: impl AsRef<[u8]>) -> String {
    read_with(file, json!({}))
}

/// Returns a workbook with one cell in each row.
fn workbook(cells: &[&str]) -> Vec<u8> {
    let sheet = format!("<worksheet><row>{}</row></worksheet>", cells.join("</row><row>"));
    let parts = [
        ("workbook.xml", r#"<workbook><sheet name="Guests" r:id="a"/></workbook>"#),
        ("_rels/workbook.xml.rels", r#"<Relationship Id="a" Target="one.xml"/>"#),
        (
            "sharedStrings.xml",
            "<sst><si><t>Code</t></si><si><r><t>R&amp;</t></r><r><t>B1</t></r><rPh><t>x</t></rPh></si></sst>",
        ),
        (
            "styles.xml",
            r#"<s><numFmt numFmtId="164" formatCode="00000"/><cellXfs><xf/><xf numFmtId="164"/><xf numFmtId="14"/></cellXfs></s>"#,
        ),
        ("one.xml", &sheet),
    ];
    let mut archive = zip::ZipWriter::new(Cursor::new(Vec::new()));
    for (name, text) in parts {
        let options = zip::write::SimpleFileOptions::default();
        archive.start_file(format!("xl/{name}"), options).unwrap();
        archive.write_all(text.as_bytes()).unwrap();
    }
    archive.finish().unwrap().into_inner()
}

#[test]
fn csv_layouts_give_the_same_codes() {
    for file in [
        "00712\nAB-12",
        "\u{feff}Code\r\n\r\n00712\r\nab-12\r\nAB12\r\n",
        "Promo codes\rCode\r'00712\rCode\r AB-12 \rTotal of 2 rows\r",
        "Vouchers\n\nName;Promo code;Kind\nLee, Ann;00712;Voucher\n;;\nBo;AB-12;\nCy;;\n",
        "Name,Code\nAnn,00712,\nBo,n/a,\nCy,TBD,\nDi,-,\nEd,AB-12,\n",
        "Name,Code,\nAnn,00712,sent\nBo,AB-12\n",
        "sep=|\nname|code\n\"two\nlines\"|=\"00712\"\nBo|AB-12\n",
        "Ann Lee\t00712\ta@example.org\nBo Li\tAB-12\tb@example.org\n",
    ] {
        assert_eq!(read(file), "00712 AB-12", "{file:?}");
        let marked = format!("\u{feff}{}", file.trim_start_matches('\u{feff}'));
        let utf16: Vec<u8> = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
        assert_eq!(read(utf16), "00712 AB-12", "{file:?}");
    }
    assert_eq!(read(b"code\nGR\xdcN-1\n"), "GRÜN-1");
}

#[test]
fn ambiguous_files_are_refused_with_the_cause() {
    for (file, cause) in [
        ("\n,,\n", "is empty"),
        ("code\n", "no codes below"),
        ("Nummer\nAB-12\nCD-34\n", "looks like a heading"),
        ("AB-12,Anna\nCD-34,Bert\n", "which column"),
        ("code\n\n1.23457E+11\n", "row 3, column 1"),
        ("code\nAB-12\nCD-34\nsent in May\n", "looks like a remark"),
        ("code,name\nAB-12,\"Ann\nCD-34,Bo\n", "row 2: a quotation mark"),
        ("Name,Code\nLee, Ann,A100\n", "row 2 has 3 columns"),
        ("Name,Code,Note\nBo,B200,\nLee, Ann,A100,\n", "row 3 has 4 columns"),
        ("Code\nA100,B200\n", "row 2 has 2 columns"),
        ("Anna,AB-12\nBert,n/a\n", "which column"),
        ("%PDF-1.7", "PDF"),
    ] {
        assert!(read(file).contains(cause), "{file:?}: {}", read(file));
    }
}

#[test]
fn options_resolve_ambiguous_files() {
    assert_eq!(read_with("Nummer\nAB-12\n", json!({ "column": "nummer" })), "AB-12");
    assert_eq!(read_with("Anna,AB-12\n", json!({ "column": "B" })), "AB-12");
    assert_eq!(read_with("COUPON\nAB-12\n", json!({ "no_header": true })), "AB-12 COUPON");
}

#[test]
fn workbook_cells_are_read_as_displayed() {
    // `t="s"` refers to a shared string. Style `s="1"` pads to five digits, and `s="2"` is a date.
    let cells = [
        r#"<c t="s"><v>0</v></c>"#,
        r#"<c t="s"><v>1</v></c>"#,
        r#"<c s="1"><v>712</v></c>"#,
        "<c/>",
        "<c><f>A1+1</f><v>1.23456789012E11</v></c>",
        r#"<c t="inlineStr"><is><t>x9</t></is></c>"#,
    ];
    assert_eq!(read(workbook(&cells)), "00712 123456789012 R&B1 X9");
    assert!(read(workbook(&["<c><f>A1</f><v/></c>"])).contains("without a saved result"));
    for changed in [r#"<c s="2"><v>46000</v></c>"#, "<c><v>1234567890123450</v></c>"] {
        assert!(read(workbook(&[changed])).contains("as text"), "{changed}");
    }
}

#[test]
fn workbook_size_is_bounded_whatever_the_archive_claims() {
    for (claimed, cause) in [(1_u32 << 30, "when unpacked"), (20, "damaged")] {
        let mut file = workbook(&["<c><v>1234</v></c>"]);
        // Overwrite the uncompressed size, at offset 24 of the ZIP's last central directory entry.
        let entry = file.windows(4).rposition(|it| it == b"PK\x01\x02").unwrap();
        file[entry + 24..][..4].copy_from_slice(&claimed.to_le_bytes());
        assert!(read(&file).contains(cause), "{}", read(&file));
    }
}

#[test]
fn generated_codes_depend_only_on_the_secret() {
    let [codes, again, others] = [b"a", b"a", b"b"].map(|secret| generate(secret, "vip-", 500).unwrap());
    assert_eq!((codes.len(), &codes), (500, &again));
    for (key, code) in codes {
        assert!(!others.contains_key(&key) && code.starts_with("VIP-") && code.len() == 18);
        assert_eq!(to_entry(&code), Ok((key, code)));
    }
}
