//! Parses the top level of a price list: its currency, taxes, ticket types and prices. Also checks that the parts
//! agree.

use std::collections::BTreeSet;

use onsale_core::price::{
    CATEGORIES_MAX, FEES_MAX, Limits, List, RULES_MAX, TYPES_MAX, TaxRounding, TaxRoundingLevel, Taxes, Terms,
    TermsError, TicketType,
};
use onsale_units::message;
use onsale_units::text::Names;
use toml::de::DeTable;

use super::empty::has_empty_value;
use super::fields::{Fields, Reader, Value, lowercase_non_ascii};
use super::list::PriceList;
use super::rule::{self, Scope};
use super::section::Sections;
use super::slot::Zone;
use super::{BYTES_MAX, Currency, Diagnostic, ParseErrors, fee};

pub fn read(text: &str, mut reader: Reader<'_>) -> Result<PriceList, ParseErrors> {
    if text.len() > BYTES_MAX {
        let message = format!("a price list can be at most {BYTES_MAX} bytes");
        return Err(ParseErrors(vec![Diagnostic { line: 1, column: 1, what: message.into() }]));
    }
    let (table, errors) = DeTable::parse_recoverable(text);
    for (number, error) in errors.iter().enumerate() {
        let hint = ". Put quotes around names with spaces or accents, and around amounts like \"65,50\"";
        let hint = if number == 0 { hint } else { "" };
        reader.error(error.span().unwrap_or(0..0), format!("{}{hint}", error.message()));
    }
    if !errors.is_empty() {
        return Err(ParseErrors(reader.into_errors()));
    }
    let list = price_list(Fields::root(&table), &mut reader);
    let errors = reader.into_errors();
    match list {
        Some(list) if errors.is_empty() => Ok(list),
        _ => Err(ParseErrors(errors)),
    }
}

/// Returns `None` only after recording an error.
fn price_list(mut fields: Fields<'_, '_>, reader: &mut Reader<'_>) -> Option<PriceList> {
    let currency = currency(&mut fields, reader);
    // `tax_ppm` is the default tax rate in parts per million: 19 % is 190,000.
    let (taxes, tax_ppm) = taxes(fields.get("tax"), reader);
    let (types, unsold) = ticket_types(&mut fields, &currency, tax_ppm, reader);
    // The floor is the lowest price after discounts.
    let floor = fields.get("floor");
    let prices = fields.require("prices", reader);
    let fees = tables(fields.get("fee"), FEES_MAX, reader);
    let zone = fields.get("zone");
    let presale_until_ms = presale(fields.get("presale"), reader).unwrap_or(0);
    let rule_tables = tables(fields.get("rule"), RULES_MAX, reader);
    let mut scope = Scope {
        currency: &currency,
        types: &types,
        type_names: Names::new(types.iter().map(|kind| &kind.id)),
        best_of: Vec::new(),
        sections: Sections::default(),
        has_zone: zone.is_some(),
        // Cleared when a discount amount is not a multiple of the step, the smallest amount that can be charged.
        is_in_steps: true.into(),
    };
    let floor = floor.and_then(|floor| scope.discount_amount(floor, reader)).unwrap_or(0);
    let (categories, mut prices) = categories(prices, &scope, reader);
    for row in &mut prices {
        unsold.iter().for_each(|kind| row[*kind] = None);
    }
    let fees = fees.into_iter().filter_map(|value| fee::read(value, &scope, tax_ppm, reader)).collect();
    let zone = zone
        .and_then(|value| Zone::read(&reader.text(value)?).map_err(|reason| reader.error(value.span(), reason)).ok());

    // Read the discount rules into parallel lists, with one element for each rule.
    let (mut limits, mut rules, mut slots) = (Vec::new(), Vec::new(), Vec::new());
    let (mut spans, mut rules_with_default_limit) = (Vec::new(), Vec::new());
    for value in rule_tables {
        if let Some(parsed) = rule::read(value, &mut scope, reader) {
            let id = &parsed.limits.id;
            let is_same = |other: &Limits| other.id.eq_ignore_ascii_case(id);
            if !id.is_empty() && limits.iter().any(is_same) {
                reader.error(value.span(), message!("terms.rule", id));
            }
            rules_with_default_limit.extend(parsed.has_default_limit.then_some(rules.len()));
            limits.push(parsed.limits);
            rules.push(parsed.rule);
            slots.push(parsed.slot);
            spans.push(value.span());
        }
    }
    let sections = scope.sections.finish(reader);
    fields.finish(reader);

    // Check the rules against each other.
    let terms = Terms::new(currency.step, floor, rules);
    let terms = terms.map_err(|error| match error {
        TermsError::BestOfApart { rule } => {
            let span = spans.get(rule).cloned().unwrap_or(0..0);
            reader.error(span, "rules with the same best_of must be next to each other");
        }
        // Both have already been reported at their position in the file.
        TermsError::TooManyRules | TermsError::Amount => {
            reader.error(0..0, "there are too many rules, or an amount is out of range")
        }
    });
    let mut terms = terms.ok()?;
    // If every discount amount is a multiple of the step, use the current ("corrected") arithmetic, which discounts in
    // whole steps. Otherwise keep the arithmetic of release 0.2.
    terms.set_corrected(scope.is_in_steps.get());
    let list = List {
        currency: currency.code,
        decimals: currency.exponent as u8,
        taxes,
        types,
        prices,
        fees,
        limits,
        terms,
        presale_until_ms,
    };
    let mut list =
        PriceList { list, categories, sections, zone, slots, rules_with_default_limit, warnings: reader.warnings() };
    list.allow_corrected(true);
    Some(list)
}

/// Reads `presale = { until = … }`, and returns its end.
fn presale(value: Option<&Value<'_>>, reader: &mut Reader<'_>) -> Option<u64> {
    let mut fields = reader.table(value?)?;
    let until_ms = fields.require("until", reader).and_then(|until| reader.timestamp(until));
    fields.finish(reader);
    until_ms
}

/// Falls back to euros if the currency is invalid, so that the rest of the file is still checked.
fn currency(fields: &mut Fields<'_, '_>, reader: &mut Reader<'_>) -> Currency {
    let value = fields.require("currency", reader);
    let found = value.and_then(|value| {
        let code = reader.text(value)?;
        let found = Currency::from_code(&code);
        if found.is_none() {
            reader.error(value.span(), format!("{code:?} is not a valid currency: use an ISO 4217 code like EUR"));
        }
        let successor = found.as_ref().and_then(|it| onsale_units::currency::successor(&it.code));
        if let Some(successor) = successor.filter(|_| !reader.is_stored()) {
            reader.error(value.span(), format!("{code:?} has been withdrawn from ISO 4217: use {successor}"));
        }
        found
    });
    let mut currency = found.unwrap_or(Currency { code: "EUR".into(), exponent: 2, step: 1 });
    // The step is kept in minor units: 0.05 in francs is 5. After an error, 1 lets the checks continue.
    if let Some(value) = fields.get("step") {
        let step = reader.amount(value, &currency).unwrap_or(1);
        if step == 0 {
            reader.error(value.span(), message!("money.positive"));
        }
        currency.step = step.max(1);
    }
    currency
}

/// Reads `tax = 19`, or a table with further settings. Returns the settings, and the default rate in millionths.
fn taxes(value: Option<&Value<'_>>, reader: &mut Reader<'_>) -> (Taxes, u32) {
    let mut taxes = Taxes { included: true, per: TaxRoundingLevel::Rate, round: TaxRounding::HalfUp };
    let Some(value) = value else {
        return (taxes, 0);
    };
    if !value.get_ref().is_table() {
        return (taxes, reader.percent(value).unwrap_or(0));
    }
    let Some(mut fields) = reader.table(value) else {
        return (taxes, 0);
    };
    let rate = fields.require("rate", reader).and_then(|rate| reader.percent(rate));
    taxes.included = reader.flag(fields.get("included")).unwrap_or(true);
    let per = [("rate", TaxRoundingLevel::Rate), ("ticket", TaxRoundingLevel::Ticket)];
    taxes.per = one_of(fields.get("per"), per, reader).unwrap_or(taxes.per);
    let round = [("half_up", TaxRounding::HalfUp), ("down", TaxRounding::Down)];
    taxes.round = one_of(fields.get("round"), round, reader).unwrap_or(taxes.round);
    fields.finish(reader);
    (taxes, rate.unwrap_or(0))
}

pub(crate) fn one_of<T: Copy, const N: usize>(
    value: Option<&Value<'_>>,
    words: [(&str, T); N],
    reader: &mut Reader<'_>,
) -> Option<T> {
    let value = value?;
    let word = reader.text(value)?;
    let found = words.iter().find(|(it, _)| it.eq_ignore_ascii_case(&word));
    if found.is_none() {
        let allowed = words.map(|(it, _)| it).join(" or ");
        reader.error(value.span(), format!("expected {allowed}, found {word:?}"));
    }
    found.map(|(_, choice)| *choice)
}

/// Returns the elements of an array of tables, and reports an error if there are more than `max`.
fn tables<'a, 'i>(value: Option<&'a Value<'i>>, max: usize, reader: &mut Reader<'_>) -> Vec<&'a Value<'i>> {
    let values = value.map_or(Vec::new(), |value| reader.list(value));
    if let Some(first) = values.get(max) {
        reader.error(first.span(), message!("terms.many", max));
    }
    values.into_iter().take(max).collect()
}

/// Returns the ticket types, and the indices of those that nobody can buy.
fn ticket_types(
    fields: &mut Fields<'_, '_>,
    currency: &Currency,
    tax_ppm: u32,
    reader: &mut Reader<'_>,
) -> (Vec<TicketType>, Vec<usize>) {
    let value = fields.require("type", reader);
    let values = tables(value, TYPES_MAX, reader);
    if let (Some(value), []) = (value, &values[..]) {
        reader.error(value.span(), "a price list needs at least one ticket type");
    }
    let (mut types, mut unsold): (Vec<TicketType>, _) = (Vec::new(), Vec::new());
    for value in values {
        let Some(mut fields) = reader.table(value) else {
            continue;
        };
        let id = fields.require("id", reader).and_then(|id| reader.id(id)).unwrap_or_default();
        // Callers may send the ID in any case, but a sale folds only ASCII letters.
        let id = if lowercase_non_ascii(&id) == id { id } else { lowercase_non_ascii(&id).to_ascii_lowercase() };
        if rule::type_index(&id, &types).is_some() {
            reader.error(value.span(), format!("duplicate ticket type ID {id:?}"));
        }
        let tax = fields.get("tax").and_then(|tax| reader.percent(tax));
        let max = fields.get("most").and_then(|max| reader.count(max, 1..1_001));
        let names = names(fields.get("name"), &id, reader);
        let (from_ms, until_ms) = reader.period(&mut fields);
        unsold.extend(has_empty_value(&mut fields, &["members", "channels"]).then_some(types.len()));
        types.push(TicketType {
            names,
            id,
            tax_ppm: tax.unwrap_or(tax_ppm),
            most: max.unwrap_or(0) as u16,
            from_ms,
            until_ms,
            audience: rule::audience(&mut fields, reader),
            pay_up_to: fields.get("pay_up_to").and_then(|most| reader.amount(most, currency)),
        });
        fields.finish(reader);
    }
    (types, unsold)
}

/// Reads a ticket type's name, or its translations, as `(language, name)` pairs.
fn names(value: Option<&Value<'_>>, id: &str, reader: &mut Reader<'_>) -> Vec<(String, String)> {
    let Some(value) = value else {
        return vec![(String::new(), id.to_owned())];
    };
    if !value.get_ref().is_table() {
        let name = reader.text(value).unwrap_or_default();
        return vec![(String::new(), name)];
    }
    let names = reader.table(value).map_or(Vec::new(), |fields| fields.entries());
    if names.is_empty() {
        reader.warn(value.span(), "the table is empty: add a name like { en = \"Adult\" }, or remove the key");
    }
    names.into_iter().filter_map(|(language, _, name)| Some((language.to_owned(), reader.text(name)?))).collect()
}

/// Reads `[prices]`. Returns the category names, and the prices by category and ticket type.
fn categories(
    prices: Option<&Value<'_>>,
    scope: &Scope<'_>,
    reader: &mut Reader<'_>,
) -> (Vec<String>, Vec<Vec<Option<i64>>>) {
    let Some(prices) = prices.and_then(|prices| reader.table(prices)) else {
        return (Vec::new(), Vec::new());
    };
    let entries = prices.entries();
    if entries.len() > CATEGORIES_MAX || entries.is_empty() {
        reader.error(prices.span(), format!("[prices] must have 1 to {CATEGORIES_MAX} categories"));
    }
    let (mut categories, mut prices): (Vec<String>, _) = (Vec::new(), Vec::new());
    let mut unique = BTreeSet::new();
    for (name, span, value) in entries.into_iter().take(CATEGORIES_MAX) {
        if !unique.insert(name.trim().to_lowercase()) {
            reader.error(span, format!("{name:?} is listed twice"));
        }
        categories.push(name.trim().to_owned());
        prices.push(by_type(value, scope, reader));
    }
    (categories, prices)
}

/// Reads a category's prices: either a table by ticket type, or one amount for all types.
fn by_type(value: &Value<'_>, scope: &Scope<'_>, reader: &mut Reader<'_>) -> Vec<Option<i64>> {
    let (types, currency) = (scope.types, scope.currency);
    if !value.get_ref().is_table() {
        let price = price_in_steps(value, currency, reader);
        return vec![price; types.len()];
    }
    let mut prices = vec![None; types.len()];
    let entries = reader.table(value).map_or(Vec::new(), |fields| fields.entries());
    for (id, span, value) in entries {
        let price = scope.find_type(id).and_then(|at| prices.get_mut(usize::from(at)));
        match price {
            Some(price) => {
                if price.is_some() {
                    reader.warn(span, format!("{id:?} is listed twice"));
                }
                *price = price_in_steps(value, currency, reader);
            }
            None => reader.error(span, rule::unknown_type(id, types)),
        }
    }
    prices
}

fn price_in_steps(value: &Value<'_>, currency: &Currency, reader: &mut Reader<'_>) -> Option<i64> {
    let price = reader.amount(value, currency)?;
    // A list that is already stored must stay readable, so only new lists are checked.
    if let Some(reason) = currency.step_error(price).filter(|_| !reader.is_stored()) {
        reader.error(value.span(), reason);
    }
    Some(price)
}
