//! A file as a price list: each part in its own sequence, and what does not fit together.

use std::collections::BTreeSet;

use domain::price::{
    self, CATEGORIES_MAX, FEES_MAX, Limits, List, Per, RULES_MAX, Round, TYPES_MAX, Taxes, Terms,
    TicketType,
};
use toml::de::DeTable;
use units::message;
use units::text::Names;

use super::fields::{Fields, Reader, Value, lower};
use super::list::PriceList;
use super::rule::{self, Known};
use super::section::Sections;
use super::slot::Zone;
use super::{BYTES_MAX, Currency, Fault, Faults, fee};

pub fn read(text: &str, mut reader: Reader<'_>) -> Result<PriceList, Faults> {
    if text.len() > BYTES_MAX {
        let what = format!("a price list can be at most {BYTES_MAX} bytes");
        return Err(Faults(vec![Fault {
            line: 1,
            column: 1,
            what,
        }]));
    }
    let (table, errors) = DeTable::parse_recoverable(text);
    for (number, error) in errors.iter().enumerate() {
        let hint = match number {
            0 => {
                ". Put quotes around names with spaces or accents, and around amounts like \
                 \"65,50\""
            }
            _ => "",
        };
        let what = format!("{}{hint}", error.message());
        reader.fault(error.span().unwrap_or(0..0), what);
    }
    if !errors.is_empty() {
        return Err(Faults(reader.faults()));
    }
    let list = whole(Fields::of(&table), &mut reader);
    let faults = reader.faults();
    match list {
        Some(list) if faults.is_empty() => Ok(list),
        _ => Err(Faults(faults)),
    }
}

/// `None` only where something was noted.
fn whole(mut fields: Fields<'_, '_>, reader: &mut Reader<'_>) -> Option<PriceList> {
    let currency = currency(&mut fields, reader);
    let (taxes, tax_ppm) = taxes(fields.get("tax"), reader);
    let types = ticket_types(&mut fields, tax_ppm, reader);
    let floor = fields.get("floor");
    let prices = fields.need("prices", reader);
    let fees = many(fields.get("fee"), FEES_MAX, reader);
    let zone = fields.get("zone");
    let values = many(fields.get("rule"), RULES_MAX, reader);
    let mut known = Known {
        currency: &currency,
        types: &types,
        type_names: Names::new(types.iter().map(|kind| &kind.id)),
        best_of: Vec::new(),
        sections: Sections::default(),
        has_zone: zone.is_some(),
        is_in_steps: true.into(),
    };
    let floor = floor
        .and_then(|floor| known.discount_amount(floor, reader))
        .unwrap_or(0);
    let (categories, prices) = categories(prices, &known, reader);
    let fees = fees.into_iter();
    let fees = fees
        .filter_map(|value| fee::read(value, &known, tax_ppm, reader))
        .collect();
    let zone = zone.and_then(|value| {
        let zone = Zone::read(&reader.text(value)?);
        zone.map_err(|why| reader.fault(value.span(), why)).ok()
    });
    let (mut limits, mut rules, mut slots) = (Vec::new(), Vec::new(), Vec::new());
    let mut places = Vec::new();
    for value in values {
        if let Some(read) = rule::read(value, &mut known, reader) {
            let id = &read.limits.id;
            let is_same = |other: &Limits| other.id.eq_ignore_ascii_case(id);
            if !id.is_empty() && limits.iter().any(is_same) {
                reader.fault(value.span(), message!("terms.rule", id));
            }
            limits.push(read.limits);
            rules.push(read.rule);
            slots.push(read.slot);
            places.push(value.span());
        }
    }
    let sections = known.sections.all(reader);
    fields.end(reader);
    let terms = Terms::new(currency.step, floor, rules);
    let terms = terms.map_err(|fault| match fault {
        price::Fault::BestOfApart { rule } => {
            let at = places.get(rule).cloned().unwrap_or(0..0);
            reader.fault(at, "rules with the same best_of must be next to each other");
        }
        // Both were looked at where they stand.
        price::Fault::TooManyRules | price::Fault::Amount => reader.fault(
            0..0,
            "there are too many rules, or an amount is out of range",
        ),
    });
    let mut terms = terms.ok()?;
    terms.set_corrected(known.is_in_steps.get());
    let list = List {
        currency: currency.code,
        decimals: currency.exponent as u8,
        taxes,
        types,
        prices,
        fees,
        limits,
        terms,
    };
    Some(PriceList {
        list,
        categories,
        sections,
        zone,
        slots,
        warnings: reader.warnings(),
    })
}

/// Reading goes on in euros where the currency is none, so that the rest is looked at too.
fn currency(fields: &mut Fields<'_, '_>, reader: &mut Reader<'_>) -> Currency {
    let value = fields.need("currency", reader);
    let found = value.and_then(|value| {
        let code = reader.text(value)?;
        let found = Currency::of(&code);
        if found.is_none() {
            reader.fault(
                value.span(),
                format!("{code:?} is not a valid currency: use an ISO 4217 code like EUR"),
            );
        }
        found
    });
    let mut currency = found.unwrap_or(Currency {
        code: "EUR".into(),
        exponent: 2,
        step: 1,
    });
    if let Some(value) = fields.get("step") {
        let step = reader.amount(value, &currency).unwrap_or(1);
        if step == 0 {
            reader.fault(value.span(), message!("money.positive"));
        }
        currency.step = step.max(1);
    }
    currency
}

/// `tax = 19`, or a table that also says whether prices contain it.
fn taxes(value: Option<&Value<'_>>, reader: &mut Reader<'_>) -> (Taxes, u32) {
    let mut taxes = Taxes {
        included: true,
        per: Per::Rate,
        round: Round::HalfUp,
    };
    let Some(value) = value else {
        return (taxes, 0);
    };
    if !value.get_ref().is_table() {
        return (taxes, reader.percent(value).unwrap_or(0));
    }
    let Some(mut fields) = reader.table(value) else {
        return (taxes, 0);
    };
    let rate = fields
        .need("rate", reader)
        .and_then(|rate| reader.percent(rate));
    if let Some(included) = fields.get("included") {
        taxes.included = reader.flag(included).unwrap_or(true);
    }
    let per = [("rate", Per::Rate), ("ticket", Per::Ticket)];
    taxes.per = one_of(fields.get("per"), per, reader).unwrap_or(taxes.per);
    let round = [("half_up", Round::HalfUp), ("down", Round::Down)];
    taxes.round = one_of(fields.get("round"), round, reader).unwrap_or(taxes.round);
    fields.end(reader);
    (taxes, rate.unwrap_or(0))
}

pub fn one_of<T: Copy, const N: usize>(
    value: Option<&Value<'_>>,
    words: [(&str, T); N],
    reader: &mut Reader<'_>,
) -> Option<T> {
    let value = value?;
    let word = reader.text(value)?;
    let mut known = words.iter();
    let found = known.find(|(known, _)| known.eq_ignore_ascii_case(&word));
    if found.is_none() {
        let known = words.map(|(known, _)| known).join(" or ");
        reader.fault(value.span(), format!("expected {known}, found {word:?}"));
    }
    found.map(|(_, meant)| *meant)
}

/// The tables of an array of tables.
fn many<'a, 'i>(
    value: Option<&'a Value<'i>>,
    max: usize,
    reader: &mut Reader<'_>,
) -> Vec<&'a Value<'i>> {
    let values = value.map_or(Vec::new(), |value| reader.list(value));
    if let Some(first) = values.get(max) {
        reader.fault(first.span(), message!("terms.many", max));
    }
    values.into_iter().take(max).collect()
}

fn ticket_types(
    fields: &mut Fields<'_, '_>,
    tax_ppm: u32,
    reader: &mut Reader<'_>,
) -> Vec<TicketType> {
    let value = fields.need("type", reader);
    let values = many(value, TYPES_MAX, reader);
    if let (Some(value), []) = (value, &values[..]) {
        reader.fault(value.span(), "a price list needs at least one ticket type");
    }
    let mut types: Vec<TicketType> = Vec::new();
    for value in values {
        let Some(mut fields) = reader.table(value) else {
            continue;
        };
        let id = fields.need("id", reader).and_then(|id| reader.id(id));
        let id = id.unwrap_or_default();
        // Calls name it in any case.
        let id = match lower(&id) == id {
            true => id,
            false => lower(&id).to_ascii_lowercase(),
        };
        if rule::position(&id, &types).is_some() {
            reader.fault(value.span(), format!("duplicate ticket type ID {id:?}"));
        }
        let tax = fields.get("tax").and_then(|tax| reader.percent(tax));
        let most = fields
            .get("most")
            .and_then(|most| reader.count(most, 1..1_001));
        let names = names(fields.get("name"), &id, reader);
        let (from_ms, until_ms) = reader.period(&mut fields);
        types.push(TicketType {
            names,
            id,
            tax_ppm: tax.unwrap_or(tax_ppm),
            most: most.unwrap_or(0) as u16,
            from_ms,
            until_ms,
            who: rule::who(&mut fields, reader),
        });
        fields.end(reader);
    }
    types
}

/// One name, or one for each language.
fn names(value: Option<&Value<'_>>, id: &str, reader: &mut Reader<'_>) -> Vec<(String, String)> {
    let Some(value) = value else {
        return vec![(String::new(), id.to_owned())];
    };
    if !value.get_ref().is_table() {
        let name = reader.text(value).unwrap_or_default();
        return vec![(String::new(), name)];
    }
    let names = reader
        .table(value)
        .map_or(Vec::new(), |fields| fields.all());
    if names.is_empty() {
        reader.warn(
            value.span(),
            "the table is empty: add a name like { en = \"Adult\" }, or remove the key",
        );
    }
    let names = names.into_iter();
    names
        .filter_map(|(language, _, name)| Some((language.to_owned(), reader.text(name)?)))
        .collect()
}

fn categories(
    prices: Option<&Value<'_>>,
    known: &Known<'_>,
    reader: &mut Reader<'_>,
) -> (Vec<String>, Vec<Vec<Option<i64>>>) {
    let Some(prices) = prices.and_then(|prices| reader.table(prices)) else {
        return (Vec::new(), Vec::new());
    };
    let all = prices.all();
    if all.len() > CATEGORIES_MAX || all.is_empty() {
        let what = format!("[prices] must have 1 to {CATEGORIES_MAX} categories");
        reader.fault(prices.at(), what);
    }
    let (mut categories, mut prices): (Vec<String>, _) = (Vec::new(), Vec::new());
    let mut seen = BTreeSet::new();
    for (name, at, value) in all.into_iter().take(CATEGORIES_MAX) {
        if !seen.insert(name.trim().to_lowercase()) {
            reader.fault(at, format!("{name:?} is listed twice"));
        }
        categories.push(name.trim().to_owned());
        prices.push(by_type(value, known, reader));
    }
    (categories, prices)
}

/// A price for each type, or one for all.
fn by_type(value: &Value<'_>, known: &Known<'_>, reader: &mut Reader<'_>) -> Vec<Option<i64>> {
    let Known {
        types, currency, ..
    } = known;
    if !value.get_ref().is_table() {
        let price = price_in_steps(value, currency, reader);
        return vec![price; types.len()];
    }
    let mut prices = vec![None; types.len()];
    let of = reader
        .table(value)
        .map_or(Vec::new(), |fields| fields.all());
    for (id, at, value) in of {
        let place = known
            .find_type(id)
            .and_then(|at| prices.get_mut(usize::from(at)));
        match place {
            Some(place) => {
                if place.is_some() {
                    reader.warn(at, format!("{id:?} is listed twice"));
                }
                *place = price_in_steps(value, currency, reader);
            }
            None => reader.fault(at, rule::unknown(id, types)),
        }
    }
    prices
}

fn price_in_steps(value: &Value<'_>, currency: &Currency, reader: &mut Reader<'_>) -> Option<i64> {
    let price = reader.amount(value, currency)?;
    if let Some(why) = currency.off_step(price).filter(|_| !reader.is_stored()) {
        reader.fault(value.span(), why);
    }
    Some(price)
}
