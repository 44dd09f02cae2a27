//! Reads a bank's file as an upload does, and prints the result as JSON: `banks FILE CURRENCY [RULE]...`.
//! The rules are those of `--map`. `public_banks.py` calls it.

use onsale_sheets::mapping::{Mapping, Mappings};
use onsale_statements::{Options, statement};
use serde_json::json;

fn main() -> Result<(), Box<dyn std::error::Error>> {
    let arguments = Vec::from_iter(std::env::args().skip(1));
    let [file, currency, rules @ ..] = &arguments[..] else {
        return Err("usage: banks FILE CURRENCY [RULE]...".into());
    };
    let options = Options { currency: Some(currency.clone()), ..Options::default() };
    let mappings = Mappings { given: Mapping::from_rules(rules)?, ..Mappings::default() };
    let read = statement::read(&std::fs::read(file)?, &options, &mappings)?;
    let bookings = read
        .bookings
        .iter()
        .map(|it| (onsale_statements::transfers::day_of(&it.row).to_string(), it.row.amount, &it.row.currency));
    let errors = read.unreadable.iter().map(|it| format!("line {}: {}", it.line, it.cause));
    let errors = Vec::from_iter(errors.chain(read.reading.refusal().map(|it| it.into_text())));
    println!("{}", json!({"bookings": Vec::from_iter(bookings), "errors": errors, "reading": read.reading}));
    Ok(())
}
