//! Edits a transport line: its stops, timetable, fares and vehicles.
//!
//! A sale charges a multiple of the list price for each trip. The list price is therefore the greatest common divisor
//! of the fares that the organiser enters.

mod vehicles;

use std::collections::BTreeMap;

use onsale_core::inventory::STOPS_MAX;
use onsale_prices::Currency;
use onsale_units::message;
use schemars::JsonSchema;
use serde::Deserialize;
use serde_json::{Value, json};

use super::draft::{Draft, items, strings};
use crate::price_list::categories;
use crate::problem::{Problem, invalid};
use crate::sets::set_of;
use crate::time_zone::Zone;

/// The whole line of a ferry, coach or train.
#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct LineEdit {
    /// In the order of travel. Once tickets are sold, stops can only be renamed.
    pub stops: Vec<String>,
    /// The local time at each stop, such as `06:24`. The first one must be the event's start, or stay as it is saved.
    #[serde(default)]
    pub times: Vec<String>,
    /// The time zone of each stop, such as `Europe/Helsinki`. An empty one is the event's, as the first must be.
    #[serde(default)]
    pub time_zones: Vec<String>,
    /// For each stop but the last, the fare to each later stop, for the first ticket type in the first vehicle's class.
    /// An empty through fare is the sum of its legs.
    pub fares: Vec<Vec<String>>,
    /// The percentage of the fare that each ticket type pays. The others keep their share.
    #[serde(default)]
    pub percents: BTreeMap<String, u16>,
    /// All vehicles, coaches or decks. Those that are left out are retired.
    pub vehicles: Vec<VehicleEdit>,
}

#[derive(Clone, Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct VehicleEdit {
    /// The product ID of an existing vehicle.
    pub id: Option<u16>,
    pub name: String,
    /// Seats are added and retired at the back.
    pub capacity: u32,
    /// The seats in each row of a new vehicle, or 0 for unnumbered places.
    #[serde(default)]
    pub row_seats: u8,
    /// The price category. It defaults to the current one, or else to the vehicle's name.
    pub class: Option<String>,
    /// The percentage of the fare that its class costs. By default, the class keeps its share.
    pub percent: Option<u16>,
}

impl LineEdit {
    /// Refuses a new time at the first stop. Later times count from the event's start, so they would move instead.
    pub(super) fn check_departure(&self, zone: &Zone, start_ms: i64, policy: &Value) -> Result<(), Problem> {
        let clock = |text: &str| {
            let mut parts = text.trim().split([':', '.']).map(str::parse::<u8>);
            parts.next()?.ok().zip(parts.next()?.ok())
        };
        let start = zone.civil(start_ms).strftime("%H:%M").to_string();
        let saved = items(&policy["line"]).find_map(|line| strings(&line["times"]).next());
        let first = self.times.first().and_then(|it| clock(it));
        if start_ms == 0 || [None, clock(&start), saved.and_then(clock)].contains(&first) {
            Ok(())
        } else {
            invalid(format!(
                "times: the first stop's time must be that of the departure, {start}. To move the departure, change the event's date"
            ))
        }
    }
}

pub(super) fn apply(draft: &mut Draft, line: &LineEdit) -> Result<(), Problem> {
    let stops = Vec::from_iter(line.stops.iter().map(|it| it.trim().to_owned()));
    if !(2..=STOPS_MAX).contains(&stops.len()) || !are_names(&stops) {
        return invalid(message!("line.stops", STOPS_MAX));
    }
    let currency = draft.prices["currency"].as_str().and_then(Currency::from_code);
    let currency = currency.ok_or_else(|| Problem::bad_request("currency: a line needs a currency, such as EUR"))?;
    let fares = read_fares(&line.fares, &stops, &currency)?;
    let unit = fares.iter().flatten().copied().fold(0, gcd);
    let total: i128 = fares.iter().map(|row| row[0]).sum();
    if fares.iter().flatten().chain([&total]).any(|fare| fare / unit > u16::MAX.into()) {
        return invalid(message!("line.precise"));
    }
    let base = first_class(draft);
    let coaches = vehicles::apply(draft, &stops, &line.vehicles)?;
    set_prices(draft, line, &coaches, base.as_deref(), unit, &currency)?;

    // The policy lists each leg's fare, and the through fares that differ from the sum of their legs.
    let multiple = |fare: i128| (fare / unit).to_string();
    let mut through = Vec::new();
    for (from, row) in fares.iter().enumerate() {
        for (to, fare) in (from + 1..).zip(row) {
            if *fare != fares[from..to].iter().map(|row| row[0]).sum::<i128>() {
                through.push(json!({ "from": stops[from], "to": stops[to], "fare": multiple(*fare) }));
            }
        }
    }
    let legs = Vec::from_iter(fares.iter().map(|row| multiple(row[0])));
    let mut table = json!({ "stops": stops, "fares": legs });
    if !line.times.is_empty() {
        table["times"] = json!(line.times);
    }
    let zones = own_zones(&line.time_zones, &stops, &draft.zone)?;
    if !zones.is_empty() {
        table["time_zones"] = zones.into();
    }
    if !through.is_empty() {
        table["through"] = through.into();
    }
    draft.policy["line"] = table;
    Ok(())
}

/// Returns the policy's rows for the stops that are not in the event's time zone.
fn own_zones(names: &[String], stops: &[String], event_zone: &Zone) -> Result<Vec<Value>, Problem> {
    if !names.is_empty() && names.len() != stops.len() {
        return invalid(format!("time_zones: needs one entry for each of the {} stops, or none", stops.len()));
    }
    let mut rows = Vec::new();
    for (stop, name) in stops.iter().zip(names).filter(|(_, name)| !name.trim().is_empty()) {
        let zone = Zone::find(name).ok_or_else(|| Problem::bad_request(message!("input.zone", name)))?;
        if zone.name() != event_zone.name() {
            rows.push(json!({ "stop": stop, "zone": zone.name() }));
        }
    }
    Ok(rows)
}

/// Returns whether names are distinct, and neither empty nor too long.
fn are_names<'a>(names: impl IntoIterator<Item = &'a String>) -> bool {
    let mut seen = set_of([String::new()]);
    names.into_iter().all(|name| {
        name.len() <= onsale_core::price::ID_MAX && seen.insert(onsale_core::check_in::normalize_name(name))
    })
}

/// Returns the fares in minor units, indexed as `[from][to - from - 1]`.
fn read_fares(texts: &[Vec<String>], stops: &[String], currency: &Currency) -> Result<Vec<Vec<i128>>, Problem> {
    let text = |from: usize, to: usize| {
        let cell = texts.get(from).and_then(|row| row.get(to - from - 1));
        cell.map_or("", |it| it.trim())
    };
    let amount = |from: usize, to: usize| match onsale_prices::amount(text(from, to), currency) {
        Ok(fare @ 1..) => Ok(i128::from(fare)),
        _ => invalid(message!("line.fare", stops[from], stops[to])),
    };
    let legs: Vec<i128> = (1..stops.len()).map(|to| amount(to - 1, to)).collect::<Result<_, _>>()?;
    let fare = |from, to| {
        if text(from, to).is_empty() { Ok(legs[from..to].iter().sum()) } else { amount(from, to) }
    };
    (0..legs.len()).map(|from| (from + 1..stops.len()).map(|to| fare(from, to)).collect()).collect()
}

/// Returns the class of the first vehicle before the edit. The other classes' prices are relative to it.
fn first_class(draft: &Draft) -> Option<String> {
    let coaches = draft.inventory.line.as_ref()?.coaches.iter();
    let mut sections = coaches.map(|legs| &draft.map.sections[usize::from(legs[0])]);
    let category = categories(sections.find(|it| !it.retired)?).pop_first()?;
    Some(draft.map.categories[category as usize].name.clone())
}

/// Sets each list price to `unit` times the ratios of its class and its ticket type. A ratio is a numerator and a
/// denominator, and comes from the request's percentage or else from the old prices.
fn set_prices(
    draft: &mut Draft,
    line: &LineEdit,
    first_sections: &[usize],
    base: Option<&str>,
    unit: i128,
    currency: &Currency,
) -> Result<(), Problem> {
    let before = draft.prices.clone();
    let types = before["type"].as_array().into_iter().flatten();
    let types = Vec::from_iter(types.filter_map(|it| it["id"].as_str()));
    let mut classes = Vec::<(&str, Option<u16>)>::new();
    for (vehicle, section) in line.vehicles.iter().zip(first_sections) {
        for category in categories(&draft.map.sections[*section]) {
            let name = draft.map.categories[category as usize].name.as_str();
            match classes.iter_mut().find(|(other, _)| *other == name) {
                Some((_, percent)) => *percent = percent.or(vehicle.percent),
                None => classes.push((name, vehicle.percent)),
            }
        }
    }

    let old = |class: &str, kind: &str| {
        let amount = onsale_prices::amount(before["prices"][class][kind].as_str()?, currency);
        amount.ok().map(i128::from)
    };
    let full = |class: &str| old(class, types.first()?).filter(|price| *price > 0);
    let base = base.filter(|name| full(name).is_some());
    let share = |percent: u16| (i128::from(percent), 100);
    for (class, percent) in classes {
        let (class_part, class_whole) = percent.map(share).or(full(class).zip(base.and_then(full))).unwrap_or((1, 1));
        // A new class takes the ratios of its ticket types from the base class.
        let model = Some(class).filter(|it| full(it).is_some()).or(base);
        let mut row = serde_json::Map::new();
        for &kind in &types {
            let kept = model.map_or(Some((1, 1)), |model| old(model, kind).zip(full(model)));
            let Some((type_part, type_whole)) = line.percents.get(kind).copied().map(share).or(kept) else {
                continue;
            };
            let (scaled, divisor) = ((unit * class_part).checked_mul(type_part), class_whole * type_whole);
            let price = scaled.filter(|it| it % divisor == 0).and_then(|it| i64::try_from(it / divisor).ok());
            let price = price.ok_or_else(|| Problem::bad_request(message!("line.fraction", kind, class)))?;
            row.insert(kind.into(), currency.format_amount(price).into());
        }
        draft.prices["prices"][class] = Value::Object(row);
    }
    Ok(())
}

fn gcd(a: i128, b: i128) -> i128 {
    if b == 0 { a } else { gcd(b, a % b) }
}
