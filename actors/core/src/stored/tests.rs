//! Tests that adding fields to a stored record keeps its released encoding, and that encodings stay canonical.
//!
//! In `stored!`, `[ID: TAG field]` declares extension fields. Those that are set are encoded as a *block*: a marker,
//! each 16-bit tag with its value, and the tag 0. An enum variant's marker is `0xfe` and its number. `added` is an
//! older way to append fields.

use super::*;

/// Checks that a value is written as these bytes, and is read back from them.
#[track_caller]
pub fn assert_bytes<T: Stored + PartialEq + core::fmt::Debug>(value: T, bytes: &[u8]) {
    assert_eq!(value.to_bytes(), bytes);
    assert_eq!(T::from_bytes(bytes), Some(value));
}

#[derive(Debug, PartialEq)]
struct Row {
    name: String,
    count: u16,
}

stored!(Row: name; added 1: count);

fn row(count: u16) -> Row {
    let name = "a".to_owned();
    Row { name, count }
}

#[test]
fn an_unset_added_field_leaves_the_released_bytes() {
    assert_eq!(row(0).to_bytes(), [1, 0, 0, 0, b'a']);
}

#[test]
fn rows_with_and_without_added_fields_share_a_list() {
    let rows = vec![row(0), row(7), row(0)];
    assert_eq!(Vec::from_bytes(&rows.to_bytes()), Some(rows));
}

#[test]
fn a_needless_marker_is_refused() {
    // The marker announces `count`, but its value is the default 0. Accepting that would give one row two encodings.
    let bytes = [&marker(1)[..], &row(0).to_bytes(), &[0, 0]].concat();
    assert_eq!(Row::from_bytes(&bytes), None);
}

/// `Row` one release later.
#[derive(Debug, PartialEq)]
struct NotedRow {
    name: String,
    count: u16,
    note: u8,
}

/// A struct that begins with an extended one, and has gained fields in two releases.
#[derive(Debug, PartialEq)]
struct Page {
    row: NotedRow,
    width: u8,
    mark: Option<Mark>,
}

#[derive(Debug, PartialEq)]
enum Mark {
    Plain,
    Coloured { hue: u8, shade: u8, is_bold: bool },
}

#[derive(Debug, PartialEq)]
struct Keyed {
    key: [u8; 8],
    is_open: bool,
    note: u8,
}

stored!(NotedRow: [65001: 1 note] name; added 1: count);
stored!(Page: [65002 bounded: 1 width, 2 mark] row);
stored!(Mark: 1 Plain, 2 Coloured { hue [1 shade, 2 is_bold] });
stored!(Keyed: key [65003: 1 note] is_open);

fn noted(count: u16, note: u8) -> NotedRow {
    let name = "a".to_owned();
    NotedRow { name, count, note }
}

fn coloured(shade: u8, is_bold: bool) -> Mark {
    Mark::Coloured { hue: 9, shade, is_bold }
}

/// Returns a page for every combination of set and unset fields.
fn pages() -> Vec<Page> {
    let page = |bits: u8| Page {
        row: noted((bits & 1).into(), bits & 2),
        width: bits & 4,
        mark: (bits & 8 != 0).then(|| coloured(bits & 16, bits & 32 != 0)),
    };
    (0..64).map(page).collect()
}

#[test]
fn unset_extensions_leave_the_released_bytes() {
    for count in [0, 7] {
        let released = row(count).to_bytes();
        assert_eq!(noted(count, 0).to_bytes(), released);
        assert_eq!(NotedRow::from_bytes(&released), Some(noted(count, 0)));
    }
    assert_eq!(coloured(0, false).to_bytes(), [2, 9]);
    assert_eq!(Mark::Plain.to_bytes(), [1]);
}

#[test]
fn block_holds_only_the_fields_that_are_set() {
    // The bytes 0xe9, 0xfd are `NotedRow`'s ID, 65001, in little-endian order.
    let marker = [0xff, 0xfe, 0xfe, 0xfe, 0xe9, 0xfd, 0, 0x80];
    // Tag 1, the value 5 and the end tag come before the released bytes.
    let expected = [&marker[..], &[1, 0, 5, 0, 0], &row(0).to_bytes()].concat();
    assert_eq!(noted(0, 5).to_bytes(), expected);
    // The marker (0xfe, 2), a tag with its value, the end tag (0, 0), and the released bytes (2, 9).
    assert_eq!(coloured(5, false).to_bytes(), [0xfe, 2, 1, 0, 5, 0, 0, 2, 9]);
    assert_eq!(coloured(0, true).to_bytes(), [0xfe, 2, 2, 0, 1, 0, 0, 2, 9]);
}

#[test]
fn nested_records_of_all_generations_share_a_list() {
    assert_eq!(Vec::from_bytes(&pages().to_bytes()), Some(pages()));
}

#[test]
fn key_that_equals_the_marker_stays_a_key() {
    for note in [0, 5] {
        let (key, is_open) = (extension::marker(65003), true);
        let keyed = Keyed { key, is_open, note };
        assert_eq!(Keyed::from_bytes(&keyed.to_bytes()), Some(keyed));
    }
}

#[test]
fn unknown_or_redundant_extensions_are_refused() {
    assert_eq!(Row::from_bytes(&noted(0, 5).to_bytes()), None);
    // `Mark::Plain` has no extension fields, so it cannot have a block.
    assert_eq!(Mark::from_bytes(&[0xfe, 1, 1, 0, 5, 0, 0, 1]), None);
    for (problem, block) in [
        ("empty", &[][..]),
        ("unknown tag", &[3, 0, 1]),
        ("default value", &[1, 0, 0]),
        ("repeated", &[1, 0, 5, 1, 0, 5]),
        ("out of order", &[2, 0, 1, 1, 0, 5]),
    ] {
        let bytes = [&[0xfe, 2], block, &[0, 0, 2, 9]].concat();
        assert_eq!(Mark::from_bytes(&bytes), None, "{problem}");
    }
}

#[test]
fn damaged_record_is_refused_or_canonical() {
    for bytes in pages().iter().map(Page::to_bytes) {
        for at in 0..bytes.len() {
            assert_eq!(Page::from_bytes(bytes.split_at(at).0), None);
            for byte in [0, 1, 2, 0xfe, 0xff] {
                let mut damaged = bytes.clone();
                damaged.splice(at..=at, [byte]);
                // Damage may produce another valid page, but only as that page's one true encoding.
                assert!(Page::from_bytes(&damaged).is_none_or(|page| page.to_bytes() == damaged));
            }
        }
    }
}
