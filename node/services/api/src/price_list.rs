//! Decodes and parses uploaded price lists, and checks them against an event's seat map.

use std::collections::BTreeSet;

use onsale_core::price::{List, Rule};
use onsale_prices::PriceList;
use onsale_proto::channel::v1::{SeatMap, Section};

use crate::price_preview::with_event;
use crate::problem::{Problem, invalid};
use crate::sets::set_of;
use crate::timestamp;

/// Resolves a price list for an event. Each category that has seats must have prices, and rules may only refer to
/// existing sections. `starts_at_ms` is 0 if the event has no date.
pub fn for_event(source: &PriceList, map: &SeatMap, starts_at_ms: i64) -> Result<List, Problem> {
    let (list, mut errors, mut unpriced) = with_event(map, starts_at_ms, |event| {
        let (list, unmatched) = source.for_event(event, &onsale_plan::slots::starts(map));
        (list, unmatched.section_errors(event), unmatched.without_price)
    });
    let in_use = categories_in_use(map);
    unpriced.retain(|name| in_use.contains(name.as_str()));
    if !unpriced.is_empty() {
        errors.push(format!(
            "these categories have no price: {}. Add their prices, or write `NAME = {{}}` \
             for a category that is not for sale",
            unpriced.join(", ")
        ));
    }
    if errors.is_empty() { Ok(list) } else { invalid(errors.join("; ")) }
}

/// The rules whose single-use codes keep covering any number of tickets when a new price list omits `tickets_per_use`.
/// All other rules get a default limit.
#[derive(Clone, Debug)]
pub enum KeptCodes {
    /// No limit can be stored until the upgrade is finished.
    All,
    /// The IDs of the rules that have no limit in the stored list.
    Of(Vec<String>),
}

impl Default for KeptCodes {
    fn default() -> KeptCodes {
        KeptCodes::Of(Vec::new())
    }
}

impl KeptCodes {
    pub fn new(stored: Option<&onsale_core::orders::PriceList>, has_safe_defaults: bool) -> KeptCodes {
        if !has_safe_defaults {
            return KeptCodes::All;
        }
        let stored = stored.filter(|it| unlimited_codes(&it.list).next().is_some());
        let ids = stored.and_then(|it| Some(read_stored(&it.source).ok()?.unlimited_codes_in(&it.list)));
        KeptCodes::Of(ids.unwrap_or_default())
    }

    pub fn apply(&self, list: &mut PriceList) {
        list.keep_unlimited_codes(|id| match self {
            KeptCodes::All => true,
            KeptCodes::Of(ids) => ids.iter().any(|it| it.eq_ignore_ascii_case(id)),
        });
    }
}

/// Returns the rules whose single-use codes cover any number of tickets, each with its ID and its default limit.
pub fn unlimited_codes(list: &List) -> impl Iterator<Item = (&str, &Rule, u16)> {
    let unlimited = list.terms.rules().iter().zip(&list.limits).filter(|(rule, _)| rule.tickets_per_use.is_none());
    unlimited
        .filter_map(|(rule, limits)| Some((limits.id.as_str(), rule, onsale_prices::personal_code_size(rule, limits)?)))
}

/// Returns the categories that have seats or standing places.
pub fn categories_in_use(map: &SeatMap) -> BTreeSet<&str> {
    let numbers = set_of(map.sections.iter().filter(|it| !it.retired).flat_map(categories));
    numbers.into_iter().filter_map(|number| Some(map.categories.get(number as usize)?.name.as_str())).collect()
}

pub(crate) fn categories(section: &Section) -> BTreeSet<u32> {
    let seats = section.rows.iter().flat_map(|row| &row.seats).filter(|seat| !seat.retired);
    let standing = section.rows.is_empty().then_some(section.category);
    set_of(seats.map(|seat| seat.category).chain(standing))
}

pub fn decode_text(file: &[u8]) -> Result<String, Problem> {
    decode(file, "a price list", onsale_prices::BYTES_MAX)
}

pub fn policy_text(file: &[u8]) -> Result<String, Problem> {
    decode(file, "a policy", onsale_prices::policy::BYTES_MAX)
}

/// Refuses the mistakes that only a stored policy, or a copy of one, may still have.
pub fn check_uploaded_policy(file: &[u8]) -> Result<(), Problem> {
    onsale_prices::check_policy_conditions(&policy_text(file)?).or_else(|errors| invalid(errors.join("; ")))
}

fn decode(file: &[u8], kind: &str, bytes_max: usize) -> Result<String, Problem> {
    // UTF-16 takes up to twice the bytes. The parser checks the exact limit.
    if file.len() > 2 * bytes_max {
        return invalid(format!("{kind} can be at most {bytes_max} bytes"));
    }
    let text = onsale_units::file::decode(file).map_err(|cause| Problem::bad_request(cause.to_string()))?;
    Ok(text.into_owned())
}

/// Reads a list that a sale already has.
pub fn read_stored(text: &str) -> Result<PriceList, Problem> {
    PriceList::read_stored(text, timestamp::parse).map_err(|errors| Problem::internal(errors.join("\n")))
}

pub fn read(text: &str) -> Result<PriceList, Problem> {
    PriceList::read(text, timestamp::parse).map_err(|errors| Problem::bad_request(errors.join("; ")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unusable_policy_file_is_refused_with_its_cause() {
        for (file, cause) in [(&b"\n# Th\xe9\xe2tre"[..], "line 2 is neither UTF-8"), (b"PK\x03\x04", "XLSX")] {
            let detail = policy_text(file).unwrap_err().detail;
            assert!(detail.contains(cause), "{detail}");
        }
    }

    #[test]
    fn personal_code_of_an_earlier_release_stays_unlimited_until_its_size_is_stated() {
        let file = |size: &str| {
            let rule = format!("rule = {{ id = 'a', kind = 'percent', off = 50, uses_per_code = 1{size} }}");
            format!("currency = 'EUR'\ntype.id = 'adult'\nprices.A = 5\n{rule}")
        };
        let save = |source: String, kept: KeptCodes| {
            let mut parsed = read(&source).unwrap();
            kept.apply(&mut parsed);
            onsale_core::orders::PriceList { list: parsed.list, source }
        };
        let mut stored = save(file(""), KeptCodes::new(None, false));
        for (size, expected) in
            [("", None), (", tickets_per_use = 2", Some(2)), (", tickets_per_use = 'unlimited'", None), ("", Some(1))]
        {
            stored = save(file(size), KeptCodes::new(Some(&stored), true));
            assert_eq!(stored.list.terms.rules()[0].tickets_per_use, expected, "{size}");
        }
    }

    #[test]
    fn stored_list_stays_readable() {
        let source = "currency = 'EUR'\ntype.id = 'adult'\nprices.A = '$5'";
        assert!(read(source).unwrap_err().detail.starts_with("line 3"));
        assert_eq!(read_stored(source).unwrap().list.prices, [[Some(500)]]);
        let marked = read_stored(&format!("\u{feff}{source}")).unwrap();
        assert_eq!(marked.list.prices, [[Some(500)]]);
    }
}
