//! What the API takes as the price list of an event.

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
    forgotten.retain(|name| has_places(map, name));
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

/// Returns whether a category has seats or standing places.
fn has_places(map: &SeatMap, name: &str) -> bool {
    let is_meant = |category: u32| {
        let known = map.categories.get(category as usize);
        known.is_some_and(|category| category.name == name)
    };
    map.sections.iter().any(|section| {
        let mut seats = section.rows.iter().flat_map(|row| &row.seats);
        match section.rows.is_empty() {
            true => is_meant(section.category),
            false => seats.any(|seat| is_meant(seat.category)),
        }
    })
}

pub fn text(file: &[u8]) -> Result<String, Problem> {
    let text = plan::encoding::utf8(file).into_owned();
    String::from_utf8(text).map_err(|_| {
        let why = "the price list is neither UTF-8 nor UTF-16: save it as UTF-8";
        Problem::bad_request(why)
    })
}

pub fn read(text: &str) -> Result<PriceList, Problem> {
    PriceList::read(text, timestamp::read)
        .map_err(|faults| Problem::new(Reason::BadRequest, faults.to_string().replace('\n', "; ")))
}
