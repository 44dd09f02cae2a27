//! Renders a JSON response as `name: value` lines and tables, with amounts in major units.

use onsale_api::ledger;
use serde_json::Value;

use crate::Output;

/// The fields that hold money in minor units.
const AMOUNTS: &str = "counter_cash in_own_accounts share paid transfer_refunds_total net gross refunds commission \
    collected_by_others opening settled kept unassigned refundable issued balance reserved \
    credited debited written_off refund_owed resale_premium amount price total tax before sold \
    returned transferred owed received refund_due refunded resale_profit";

/// The fields that hold timestamps, which are shown in the venue's time zone.
const TIMES: &str = "due_at at earlier_at answer_until deadline until waiting_since next_attempt counted_from";

/// Renders the fields named in `lines`, and the arrays named in `tables`. For example,
/// `report(json, "total", &[("debts", "kind amount")])` gives the line `total: …` and a two-column table of debts.
pub fn report(json: Value, lines: &str, tables: &[(&str, &str)]) -> Output {
    let cell = |row: &Value, field: &str| {
        let is_in = |fields: &str| fields.split(' ').any(|it| it == field);
        let currency = row["currency"].as_str().or(json["currency"].as_str());
        match (row[field].as_i64(), currency) {
            (Some(amount), Some(currency)) if is_in(AMOUNTS) => ledger::format_amount(amount, currency),
            _ if is_in(TIMES) && row[field].is_string() => crate::venue_time::show(&plain(&row[field])),
            // Prefer the ticket number that staff type, which includes check letters.
            _ if field == "number" && row["typed_number"].is_string() => plain(&row["typed_number"]),
            _ => plain(&row[field]),
        }
    };

    let lines = lines.split_whitespace().map(|field| (title(field), cell(&json, field)));
    let lines = lines.filter(|(_, text)| !text.is_empty());
    let mut parts: Vec<String> = lines.map(|(title, text)| format!("{title}: {text}")).collect();
    for (list, columns) in tables {
        let Some(rows) = json[list].as_array().filter(|rows| !rows.is_empty()) else {
            parts.push(format!("no {list}"));
            continue;
        };
        let titles: Vec<String> = columns.split_whitespace().map(title).collect();
        let mut table = crate::tables::new_table(&titles.iter().map(String::as_str).collect::<Vec<_>>());
        for row in rows {
            table.add_row(columns.split_whitespace().map(|field| cell(row, field)));
        }
        parts.push(table.trim_fmt());
    }
    Output { table: parts.join("\n"), json, unchanged: None }
}

/// Returns the items of an array. Any other value has none.
pub fn rows(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

/// Returns the heading for a field of the API.
fn title(field: &str) -> String {
    let standard = match field {
        "at" => "time",
        "before" | "opening" => "opening balance",
        "answer_until" => "refund deadline",
        "earlier_at" => "earlier time",
        "fate" => "status",
        "last_trouble" => "last error",
        "orders_to_go" => "orders left to process",
        "readings" => "reads",
        "refund_owed" => "refund to be paid by the seller",
        "refunds_under_way" => "pending refunds",
        "texts" => "data",
        other => other,
    };
    standard.trim_start_matches("is_").replace('_', " ")
}

fn plain(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::Bool(flag) => if *flag { "yes" } else { "no" }.into(),
        Value::String(text) => onsale_units::text::safe_line(text).into_owned(),
        Value::Array(items) => items.iter().map(plain).collect::<Vec<_>>().join(", "),
        other => other.to_string(),
    }
}
