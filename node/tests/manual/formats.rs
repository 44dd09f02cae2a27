//! Checks the reference page of each file format that organisers write against the format's parser.
//!
//! An unknown key is put into each table of each example, and the parser's error lists the keys that it accepts there.
//! Each of those needs a row and an example, so the keys inside a new table are found too.

use std::collections::BTreeSet;
use std::process::Command;

use onsale_api::timestamp;
use onsale_core::ids::PartnerId;
use toml::{Table, Value};

use super::page;
use crate::support::program::ONSALE;

const PROBE: &str = "no_such_key";

#[test]
fn price_list_reference_has_every_key() {
    assert_complete(&["reference/price-lists", "organiser/prices"], read_prices);
}

#[test]
fn price_list_reference_has_every_kind_of_rule() {
    let error = read_prices(&format!("rule.kind = '{PROBE}'")).unwrap_err();
    let (kinds, text) = (suggested_names(&error), page("docs/reference/price-lists.md"));
    assert_eq!(first_column(&text, "Kind"), kinds);
    assert!(!kinds.is_empty(), "{error}");
    for kind in kinds {
        assert!(text.contains(&format!("kind = \"{kind}\"")), "{kind} needs an example");
    }
}

#[test]
fn policy_reference_has_every_key() {
    let names = |names: &str| names.split(',').map(String::from).collect::<Vec<_>>();
    let seated = names("Terrace,Coach 1 (Hamburg – Hannover),Coach 1 (Hannover – Kassel)");
    let standing = names("Weekend,Friday,Saturday,Sunday,Camping,Yearly card,2083-03-02 10:00");
    let context = onsale_prices::policy::PolicyContext {
        currency: onsale_prices::Currency::from_code("EUR"),
        types: names("adult,child,press,crew"),
        rules: names("friends"),
        seats: [vec![Some(80); seated.len()], vec![None; standing.len()]].concat(),
        sections: [seated, standing].concat(),
        partners: (1..).map(PartnerId).zip(names("Kiosk,City Radio")).collect(),
        destinations: names("email,accounting"),
        starts_at_ms: 3_567_225_600_000,
        time_zone: "Europe/Berlin".into(),
        defaults: Default::default(),
    };
    let pages =
        ["reference/event-policy", "organiser/ticket-types", "organiser/refunds", "box-office/offline-box-office"];
    let starts = onsale_prices::SlotStart::from_names(&context.sections);
    assert_complete(&pages, |text| {
        let policy = onsale_prices::policy::read(text, &context, &starts, timestamp::parse);
        policy.map(drop).map_err(|errors| errors.to_string())
    });
}

#[test]
fn sketch_reference_has_every_key() {
    assert_complete(&["reference/seating-plans"], |text| {
        let plan = onsale_plan::to_plan_json(text.into())
            .and_then(|json| onsale_plan::read(&json, &onsale_plan::Options::default()));
        plan.map(drop).map_err(|error| error.to_string())
    });
}

#[test]
fn event_file_reference_has_every_key() {
    let directory = tempfile::tempdir().unwrap();
    let events = directory.path().join("events");
    std::fs::create_dir(&events).unwrap();
    let file = events.join("event.toml");
    // A valid file gets as far as its plan, which is missing, so the program never calls a node.
    let missing_plan = events.join("../plans/theatre.json").display().to_string();
    assert_complete(&["reference/event-files"], |text| {
        std::fs::write(&file, text).unwrap();
        let output = Command::new(ONSALE).args(["ctl", "events", "apply"]).arg(&file).output().unwrap();
        let error = String::from_utf8(output.stderr).unwrap();
        if error.contains(&missing_plan) { Ok(()) } else { Err(error) }
    });
}

fn read_prices(text: &str) -> Result<(), String> {
    let list = onsale_prices::PriceList::read(text, timestamp::parse);
    list.map(drop).map_err(|errors| errors.to_string())
}

/// Parses the examples of all pages, and compares the rows of the first page with the parser's keys.
fn assert_complete(pages: &[&str], read: impl Fn(&str) -> Result<(), String>) {
    let texts = Vec::from_iter(pages.iter().map(|name| page(&format!("docs/{name}.md"))));
    let (mut accepted, mut shown) = (BTreeSet::<String>::new(), BTreeSet::new());
    for example in texts.iter().flat_map(|text| examples(text)) {
        let text = toml::to_string(&example).unwrap();
        assert_eq!(read(&text), Ok(()), "{text}");
        for (prefix, probed) in probes(&Value::Table(example), "", &mut shown) {
            let text = toml::to_string(probed.as_table().unwrap()).unwrap();
            // Tables such as [prices] take the organiser's own names.
            let error = read(&text).err().unwrap_or_default();
            if error.contains("unknown key") || error.contains("unknown field") {
                accepted.extend(suggested_names(&error).iter().map(|key| format!("{prefix}{key}")));
            }
        }
    }
    assert!(!accepted.is_empty(), "the parser lists no keys");
    let rows = first_column(&texts[0], "Key");
    for (keys, problem) in [
        (&accepted - &rows, "have no row"),
        (&rows - &accepted, "are unknown to the parser"),
        (&accepted - &shown, "have no example"),
    ] {
        assert!(keys.is_empty(), "docs/{}.md: {keys:?} {problem}", pages[0]);
    }
}

/// Returns a page's TOML blocks. Each inherits the top-level keys that it omits from the first.
fn examples(text: &str) -> Vec<Table> {
    let mut examples: Vec<Table> = Vec::new();
    for rest in text.split("```toml").skip(1) {
        let (block, _) = rest.split_once("```").unwrap();
        let mut example = examples.first().cloned().unwrap_or_default();
        example.extend(block.parse::<Table>().unwrap());
        examples.push(example);
    }
    examples
}

/// Returns one copy of the value per table in it, with `PROBE` added to that table. Adds every key to `shown`.
fn probes(value: &Value, prefix: &str, shown: &mut BTreeSet<String>) -> Vec<(String, Value)> {
    let mut copies = Vec::new();
    if let Value::Table(table) = value {
        let with = |key: &str, inner: Value| {
            let mut copy = table.clone();
            copy.insert(key.to_owned(), inner);
            Value::Table(copy)
        };
        copies.push((prefix.to_owned(), with(PROBE, Value::Integer(1))));
        for (key, inner) in table {
            shown.insert(format!("{prefix}{key}"));
            for (prefix, probed) in probes(inner, &format!("{prefix}{key}."), shown) {
                copies.push((prefix, with(key, probed)));
            }
        }
    }
    for (at, item) in value.as_array().into_iter().flatten().enumerate() {
        for (prefix, probed) in probes(item, prefix, shown) {
            let mut copy = value.clone();
            copy[at] = probed;
            copies.push((prefix, copy));
        }
    }
    copies
}

/// Returns the names that an error offers in place of `PROBE`.
fn suggested_names(error: &str) -> BTreeSet<String> {
    let (_, rest) = error.split_once(", expected ").unwrap();
    let list = rest.lines().next().unwrap().trim_start_matches("one of");
    let names = list.split([' ', ',', ':', '`']).filter(|name| !matches!(*name, "" | "or"));
    names.map(String::from).collect()
}

/// Returns the names in the first column of the tables with this first heading.
fn first_column(text: &str, heading: &str) -> BTreeSet<String> {
    let header = format!("| {heading} |");
    let tables = text.split("\n\n").filter(|table| table.starts_with(&header));
    let rows = tables.flat_map(|table| table.lines().skip(2));
    rows.map(|row| row.split('`').nth(1).unwrap().to_owned()).collect()
}
