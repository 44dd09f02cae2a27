//! What the API takes as the price list of an event.

use std::collections::BTreeSet;

use domain::price::List;
use prices::{Event, PriceList};
use proto::channel::v1::SeatMap;

use crate::problem::{Problem, Reason};
use crate::timestamp;

/// Puts the list beside the event: each category that has seats must have prices, and rules may only be for sections that
/// there are. An event that starts at 0 starts at no known time.
pub fn for_event(written: &PriceList, map: &SeatMap, starts_at_ms: i64) -> Result<List, Problem> {
    let categories = map.categories.iter().map(|known| known.name.as_str());
    let sections = map.sections.iter().map(|known| known.name.as_str());
    let event = Event {
        categories: &categories.collect::<Vec<_>>(),
        sections: &sections.collect::<Vec<_>>(),
        starts_at_ms: (starts_at_ms != 0).then_some(starts_at_ms),
    };
    let (list, unmatched) = written.for_event(&event);
    let mut wrong = unmatched.told_sections(&event);
    let mut forgotten = unmatched.without_price;
    let in_use = categories_in_use(map);
    forgotten.retain(|name| in_use.contains(name.as_str()));
    if !forgotten.is_empty() {
        wrong.push(format!(
            "these categories have no price: {}. Add their prices, or write `NAME = {{}}` \
             for a category that is not for sale",
            forgotten.join(", ")
        ));
    }
    match wrong.is_empty() {
        true => Ok(list),
        false => Err(Problem::bad_request(wrong.join("; "))),
    }
}

/// Returns the categories that have seats or standing places.
pub fn categories_in_use(map: &SeatMap) -> BTreeSet<&str> {
    let mut numbers = BTreeSet::new();
    for section in &map.sections {
        numbers.extend(
            section
                .rows
                .iter()
                .flat_map(|row| &row.seats)
                .map(|seat| seat.category),
        );
        numbers.extend(section.rows.is_empty().then_some(section.category));
    }
    let categories = numbers
        .into_iter()
        .filter_map(|number| map.categories.get(number as usize));
    categories.map(|category| category.name.as_str()).collect()
}

/// Decodes a price list.
pub fn text(file: &[u8]) -> Result<String, Problem> {
    decoded(file, "a price list", prices::BYTES_MAX)
}

/// Decodes a policy.
pub fn policy_text(file: &[u8]) -> Result<String, Problem> {
    decoded(file, "a policy", prices::policy::BYTES_MAX)
}

fn decoded(file: &[u8], what: &str, bytes_max: usize) -> Result<String, Problem> {
    // UTF-16 takes up to twice the bytes. The parser checks the exact limit.
    if file.len() > 2 * bytes_max {
        return Err(Problem::bad_request(format!(
            "{what} can be at most {bytes_max} bytes"
        )));
    }
    plan::encoding::text(file).map_err(Problem::bad_request)
}

/// Reads the source of a list that a sale already has.
pub fn read_stored(text: &str) -> Result<PriceList, Problem> {
    PriceList::read_stored(text, timestamp::read)
        .map_err(|faults| Problem::new(Reason::Internal, faults.to_string()))
}

pub fn read(text: &str) -> Result<PriceList, Problem> {
    PriceList::read(text, timestamp::read)
        .map_err(|faults| Problem::new(Reason::BadRequest, faults.to_string().replace('\n', "; ")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unusable_policy_file_is_refused_with_its_cause() {
        for (file, cause) in [
            (&b"\n# Th\xe9\xe2tre"[..], "line 2 is neither UTF-8"),
            (b"PK\x03\x04", "XLSX"),
        ] {
            let detail = policy_text(file).unwrap_err().detail;
            assert!(detail.contains(cause), "{detail}");
        }
    }

    #[test]
    fn stored_list_stays_readable() {
        let source = "currency = 'EUR'\ntype.id = 'adult'\nprices.A = '$5'";
        assert!(read(source).unwrap_err().detail.starts_with("line 3"));
        assert_eq!(read_stored(source).unwrap().list.prices, [[Some(500)]]);
    }
}
