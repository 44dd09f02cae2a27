//! Ties `FORMAT` to the code that lays out the archive's files, because two builds of one version share their files.
//!
//! It pins source text, since no sample event would fill every field. Types that are also part of a sale's state are
//! pinned by the domain's golden tests.

use ring::digest::{SHA256, digest};

use super::FORMAT;

/// Modules in which nearly any change alters the files, such as a filter's choice of bits.
const LAYOUTS: [&str; 5] = [
    include_str!("arrays.rs"),
    include_str!("files.rs"),
    include_str!("order_filter.rs"),
    include_str!("tag_filter.rs"),
    include_str!("../../../../../actors/src/sale/resident.rs"),
];

/// Modules of which only the items with one of the `MARKS` in their first line count.
const WITH_ENCODINGS: [&str; 10] = [
    include_str!("../archive.rs"),
    include_str!("business.rs"),
    include_str!("retention.rs"),
    include_str!("vault.rs"),
    include_str!("../attention.rs"),
    include_str!("../../../api/src/accounting.rs"),
    include_str!("../../../reports/src/buyers.rs"),
    include_str!("../../../reports/src/daily.rs"),
    include_str!("../../../reports/src/summary.rs"),
    include_str!("../../../../../actors/src/sale/references.rs"),
];

const MARKS: [&str; 6] =
    ["stored!(", "Stored for", "LastingSummary for", "Archive for", "const KINDS", "const BLOCK_SIZE"];

/// Returns the items whose first line is wanted, without comments, white space and tests.
fn code(source: &str, is_wanted: impl Fn(&str) -> bool) -> String {
    let (mut code, mut is_inside) = (String::new(), false);
    for line in source.lines().take_while(|line| *line != "mod tests {") {
        if line.starts_with(|it: char| it.is_ascii_alphabetic()) {
            is_inside = is_wanted(line);
        }
        if is_inside && !line.trim_start().starts_with("//") {
            code.extend(line.split_whitespace());
        }
    }
    code
}

#[test]
fn changed_layout_has_a_new_format() {
    let layouts = LAYOUTS.map(|source| code(source, |line| !line.starts_with("use ")));
    let encodings = WITH_ENCODINGS.map(|source| code(source, |line| MARKS.iter().any(|mark| line.contains(mark))));
    assert!(encodings.iter().all(|it| !it.is_empty()), "an encoding has moved; list its new file");
    let hash = digest(&SHA256, [layouts.concat(), encodings.concat()].concat().as_bytes());
    assert_eq!(
        (FORMAT, hex::encode(&hash.as_ref()[..8]).as_str()),
        (1, "3113e102479c6933"),
        "the layout of the archive's files may have changed; raise FORMAT, and update both values here"
    );
}
