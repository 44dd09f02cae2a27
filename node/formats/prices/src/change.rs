//! Other prices in a list that somebody has written: only the amounts change, and all else stays as it stands there.

use std::collections::BTreeMap;
use std::ops::Range;

use toml::de::{DeTable, DeValue};

use super::fields::Value;
use super::{PriceList, amount};

/// A category whose price is to change, in minor units.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change<'a> {
    pub category: &'a str,
    /// What a ticket of the list's first type costs there now, and what it is to cost.
    pub from: i64,
    pub to: i64,
}

/// Why a list cannot be changed so.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct Unchanged(pub String);

impl PriceList {
    /// Writes the prices of categories anew into the text that this list was read from. Other types of tickets cost more
    /// or less by the same share, in whole steps.
    pub fn change(&self, text: &str, changes: &[Change<'_>]) -> Result<String, Unchanged> {
        let table = DeTable::parse(text).map_err(|fault| Unchanged(fault.to_string()))?;
        let is_prices = |name: &str| name.eq_ignore_ascii_case("prices");
        let mut fields = table.get_ref().iter();
        let prices = fields.find(|(key, _)| is_prices(key.get_ref()));
        let prices = prices.and_then(|(_, prices)| prices.get_ref().as_table());
        let prices =
            prices.ok_or_else(|| Unchanged("the price list has no [prices] table".into()))?;
        let rows = prices
            .iter()
            .map(|(name, row)| (name.get_ref().trim(), row));
        let rows: BTreeMap<&str, _> = rows.collect();
        let categories = units::text::Names::new(&self.categories);
        let mut edits: Vec<(Range<usize>, String)> = Vec::new();
        for change in changes {
            let Change { category, from, to } = *change;
            let at = categories.find(category).map(|at| at as u16);
            let listed = at.and_then(|at| self.list.listed(at, 0));
            let currency = self.currency();
            match listed {
                Some(now) if now == to => continue,
                Some(now) if now == from => {}
                Some(now) => {
                    let now = currency.show(now);
                    return Err(Unchanged(format!(
                        "the price of {category} has changed: it now costs {now}"
                    )));
                }
                None => {
                    return Err(Unchanged(format!(
                        "{category} has no price in the price list"
                    )));
                }
            }
            let row = at.and_then(|at| rows.get(self.categories[usize::from(at)].as_str()));
            let Some(row) = row else { continue };
            for value in amounts(row) {
                let Some(known) = scalar(value) else { continue };
                let known = amount::stored_amount(&known, &currency).map_err(Unchanged)?;
                let moved = moved(known, from, to, currency.step);
                edits.push((value.span(), format!("\"{}\"", currency.show(moved))));
            }
        }
        edits.sort_by_key(|(at, _)| at.start);
        edits.dedup_by_key(|(at, _)| at.start);
        let (mut changed, mut copied) = (String::new(), 0);
        for (at, amount) in edits {
            changed.extend([&text[copied..at.start], &amount]);
            copied = at.end;
        }
        Ok(changed + &text[copied..])
    }
}

/// The amounts of a category: one for all types, or one each.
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

/// An amount that changes as another does, rounded to a step, halves up.
fn moved(amount: i64, from: i64, to: i64, step: i64) -> i64 {
    if amount == from || from <= 0 {
        return if amount == from { to } else { amount };
    }
    let unit = i128::from(from) * i128::from(step);
    let exact = i128::from(amount) * i128::from(to);
    let steps = (2 * exact + unit) / (2 * unit);
    i64::try_from(steps * i128::from(step)).unwrap_or(amount)
}
