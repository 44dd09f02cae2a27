//! Adds up the settlements of several events, each of which is an `onsale_api::responses::Settlement` as JSON.
//!
//! The strings list the fields of its rows: `Party` (in `accounts` and `parties`), `PartnerAmounts`, `Payout` and
//! `DebtTotal`. A new amount must be listed here to be summed, and in `AMOUNTS` in `reports.rs` to be shown as money.

use std::collections::BTreeMap;

use onsale_core::ids::SaleId;
use serde_json::{Value, json};

use crate::Output;
use crate::catalogue::Catalogue;
use crate::reports::{report, rows};

/// The amount fields of a `Party`, from its opening balance (`before`) to its closing one (`owed`).
const SUMS: &str = "before sold returned transferred owed";
const PARTNER_SUMS: &str = "gross refunds commission net collected_by_others opening settled owed";

/// Sums the events' settlements by account, party, payout and debt, and renders them as JSON and as tables.
pub(crate) fn combine(events: &[Value], catalogue: &Catalogue) -> Output {
    let total = |list, keys, sums| add_up(events, list, keys, sums);
    let accounts = total("accounts", "currency account name", SUMS);
    let json = json!({
        "events": events,
        "accounts": accounts,
        "parties": total("parties", "account currency", SUMS),
        "partners": total("partners", "account name currency", PARTNER_SUMS),
        "payouts": total("payouts", "organiser currency", "share tax paid owed counter_cash in_own_accounts net"),
        "debts": total("debts", "organiser kind currency", "count amount"),
    });
    // Only the tables get a total per currency, and each event's title and local times.
    let mut totals = total("accounts", "currency", SUMS);
    for row in &mut totals {
        row["account"] = "total".into();
    }
    let mut events = events.to_vec();
    for event in &mut events {
        let id = SaleId(event["event_id"].as_u64().unwrap_or(0));
        event["performance"] = catalogue.title(id).into();
        for field in ["from", "until"] {
            let time = event[field].as_str();
            let local_time = time.map(|at| match event["time_zone"].as_str() {
                Some(zone) => crate::venue_time::in_zone(at, zone),
                None => catalogue.local_time(id, at),
            });
            event[field] = local_time.into();
        }
    }
    let mut table = report(
        json!({ "events": events, "accounts": ([accounts, totals].concat()) }),
        "",
        &[("events", "event_id from until is_closed performance"), ("accounts", &format!("account name {SUMS}"))],
    )
    .table;
    table += "\nA positive amount is owed to the account. A negative amount is held by it, or due from it.";
    let partner_columns = format!("name {PARTNER_SUMS}");
    for (list, columns, heading) in [
        ("partners", partner_columns.as_str(), "Sales by partner. Here, a positive amount is owed by the partner:"),
        (
            "payouts",
            "organiser share tax paid counter_cash in_own_accounts net",
            "Payouts, if each organiser keeps what it holds. A negative net is due from the organiser:",
        ),
        ("debts", "organiser kind count amount", "Still to be paid to buyers (see `money owed EVENT`):"),
    ] {
        if rows(&json[list]).next().is_some() {
            let part = report(json!({ list: json[list] }), "", &[(list, columns)]);
            table += &format!("\n\n{heading}\n{}", part.table);
        }
    }
    for event in &events {
        for account in rows(&event["unknown_holders"]) {
            table += &format!(
                "\nwarning: event {} counts the removed account {account} as the platform's. \
                 Confirm or correct that with `money set-holder`",
                event["event_id"]
            );
        }
    }
    Output { json, table, unchanged: None }
}

/// Groups the rows of each event's `list` by `keys`, and adds up `sums`. Field names are separated by spaces.
/// The result has only those fields. A missing or misspelt amount counts as 0.
fn add_up(events: &[Value], list: &str, keys: &str, sums: &str) -> Vec<Value> {
    let mut groups = BTreeMap::<Vec<String>, Value>::new();
    for event in events {
        let organiser = event["organiser"].as_str().unwrap_or_default();
        for row in rows(&event[list]) {
            let organiser = row["organiser"].as_str().unwrap_or(organiser);
            let values = keys.split(' ').map(|key| match (key, row[key].as_str()) {
                ("organiser", _) => organiser.to_owned(),
                // These accounts have the same name in every event, but must not be summed across organisers. Partner 0
                // is the organiser's own counter.
                ("account", Some(account @ ("organiser" | "partner:0"))) if !organiser.is_empty() => {
                    format!("{account}:{organiser}")
                }
                (_, value) => value.unwrap_or_default().to_owned(),
            });
            let group = groups
                .entry(values.collect())
                .or_insert_with_key(|values| keys.split(' ').zip(values.clone()).collect());
            for field in sums.split(' ') {
                let [sum, more] = [&group[field], &row[field]].map(|value| value.as_i64().unwrap_or(0));
                group[field] = sum.saturating_add(more).into();
            }
        }
    }
    groups.into_values().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counter_cash_is_added_up_per_organiser() {
        let event = |organiser: &str, cash: i64| {
            let row = |account, owed| json!({ "account": account, "currency": "EUR", "owed": owed });
            json!({ "organiser": organiser, "parties": [row("partner:0", -cash), row("tax:7", 1)] })
        };
        let events = [event("Opera", 10), event("Zoo", 20), event("Opera", 40)];
        let all = combine(&events, &Catalogue::default()).json;
        let owed: Value = rows(&all["parties"]).map(|row| json!([row["account"], row["owed"]])).collect();
        assert_eq!(owed, json!([["partner:0:Opera", -50], ["partner:0:Zoo", -20], ["tax:7", 3]]));
    }
}
