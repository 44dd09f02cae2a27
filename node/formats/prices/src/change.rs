//! Changes prices in the TOML source of a price list, preserving its comments and formatting.

use std::collections::BTreeMap;
use std::ops::Range;

use toml::de::{DeTable, DeValue};

use super::fields::Value;
use super::{PriceList, amount};

/// A price change for one category, in minor units.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change<'a> {
    pub category: &'a str,
    /// The expected current price of the list's first ticket type.
    pub from: i64,
    pub to: i64,
}

/// The reason why a change cannot be applied.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct ChangeError(pub String);

impl PriceList {
    /// Applies price changes to `text`, which must be this list's source. The prices of other ticket types change in
    /// proportion, rounded to the currency's step.
    pub fn change(&self, text: &str, changes: &[Change<'_>]) -> Result<String, ChangeError> {
        let table = DeTable::parse(text).map_err(|error| ChangeError(error.to_string()))?;
        let is_prices = |name: &str| name.eq_ignore_ascii_case("prices");
        let prices = table.get_ref().iter().find(|(key, _)| is_prices(key.get_ref()));
        let prices = prices.and_then(|(_, prices)| prices.get_ref().as_table());
        let prices = prices.ok_or_else(|| ChangeError("the price list has no [prices] table".into()))?;
        let rows: BTreeMap<&str, _> = prices.iter().map(|(name, row)| (name.get_ref().trim(), row)).collect();
        let categories = onsale_units::text::Names::new(&self.categories);
        let mut edits: Vec<(Range<usize>, String)> = Vec::new();
        for change in changes {
            let Change { category, from, to } = *change;
            let index = categories.find(category).map(|index| index as u16);
            let listed = index.and_then(|index| self.list.list_price(index, 0));
            let currency = self.currency();
            match listed {
                // Already applied, so a retry changes nothing.
                Some(price) if price == to => continue,
                Some(price) if price == from => {}
                Some(price) => {
                    let price = currency.format_amount(price);
                    return Err(ChangeError(format!("the price of {category} has changed: it now costs {price}")));
                }
                None => return Err(ChangeError(format!("{category} has no price in the price list"))),
            }
            let row = index.and_then(|index| rows.get(self.categories[usize::from(index)].as_str()));
            let Some(row) = row else { continue };
            for value in amounts(row) {
                let Some(old) = scalar(value) else { continue };
                let old = amount::stored_amount(&old, &currency).map_err(|it| ChangeError(it.into_text()))?;
                let new = rescale(old, from, to, currency.step);
                edits.push((value.span(), format!("\"{}\"", currency.format_amount(new))));
            }
        }
        edits.sort_by_key(|(span, _)| span.start);
        edits.dedup_by_key(|(span, _)| span.start);
        let (mut output, mut copied) = (String::new(), 0);
        for (span, amount) in edits {
            output.extend([&text[copied..span.start], &amount]);
            copied = span.end;
        }
        Ok(output + &text[copied..])
    }
}

/// Returns a category's amounts: either one for all ticket types, or one for each.
fn amounts<'a, 'i>(row: &'a Value<'i>) -> Vec<&'a Value<'i>> {
    match row.get_ref() {
        DeValue::Table(types) => types.iter().map(|(_, value)| value).collect(),
        _ => vec![row],
    }
}

fn scalar(value: &Value<'_>) -> Option<String> {
    match value.get_ref() {
        DeValue::String(text) => Some(text.to_string()),
        DeValue::Integer(number) => Some(number.as_str().to_owned()),
        DeValue::Float(number) => Some(number.as_str().to_owned()),
        _ => None,
    }
}

/// Multiplies `amount` by `to / from`, and rounds half up to a multiple of `step`.
fn rescale(amount: i64, from: i64, to: i64, step: i64) -> i64 {
    // The first ticket type's own price becomes exactly `to`. If that type was free, there is no ratio to apply.
    if amount == from || from <= 0 {
        return if amount == from { to } else { amount };
    }
    let unit = i128::from(from) * i128::from(step);
    let exact = i128::from(amount) * i128::from(to);
    let steps = (2 * exact + unit) / (2 * unit);
    i64::try_from(steps * i128::from(step)).unwrap_or(amount)
}
