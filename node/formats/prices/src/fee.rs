//! Reads the fees of a price list.

use onsale_core::price::{Fee, FeePer};

use super::empty::has_empty_value;
use super::fields::{Reader, Value};
use super::read::one_of;
use super::rule::{self, Scope};

/// Returns `None` for an invalid fee, and for one that nobody pays.
pub fn read(value: &Value<'_>, scope: &Scope<'_>, tax_ppm: u32, reader: &mut Reader<'_>) -> Option<Fee> {
    let mut fields = reader.table(value)?;
    let name = fields.require("name", reader).and_then(|name| reader.text(name));
    let (amount, share_ppm) = match fields.require("amount", reader) {
        Some(value) if is_percentage(value, reader) => (None, reader.percent(value)),
        Some(value) => {
            let amount = reader.amount(value, scope.currency);
            let note = "The fee is charged as it is written";
            reader.check_step(value, amount.unwrap_or(0), scope.currency, note);
            (amount, None)
        }
        None => (None, None),
    };
    let per = [("ticket", FeePer::Ticket), ("order", FeePer::Order)];
    let mut fee = Fee {
        name: name.unwrap_or_default(),
        amount: amount.unwrap_or(0),
        share_ppm: share_ppm.unwrap_or(0),
        per: one_of(fields.get("per"), per, reader).unwrap_or_default(),
        tax_ppm: fields.get("tax").and_then(|tax| reader.percent(tax)).unwrap_or(tax_ppm),
        channels: rule::channels(fields.get("channels"), reader),
        types: rule::types(fields.get("types"), scope, reader),
        on_free_tickets: false,
        by_post: reader.flag(fields.get("by_post")).unwrap_or(false),
    };
    if let Some(value) = fields.get("on_free_tickets") {
        fee.on_free_tickets = reader.flag(Some(value)).unwrap_or(false);
        if fee.on_free_tickets && share_ppm.is_some() {
            reader.error(value.span(), "a percentage of a free ticket is zero: use a fixed amount, or remove this key");
        }
    }
    let is_charged = !has_empty_value(&mut fields, &["channels", "types"]);
    fields.finish(reader);
    is_charged.then_some(fee)
}

/// Returns whether a fee's amount is a percentage. Earlier releases ignored `%`, so in a stored list an invalid
/// percentage such as `"150%"` remains a fixed amount.
fn is_percentage(value: &Value<'_>, reader: &Reader<'_>) -> bool {
    value
        .get_ref()
        .as_str()
        .is_some_and(|text| text.contains(['%', '％', '٪']) && (!reader.is_stored() || super::percent(text).is_ok()))
}
