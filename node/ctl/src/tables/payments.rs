//! Payments that are not at rest.

use comfy_table::CellAlignment;
use onsale_api::responses::{Charge, Payment, Payments};

use super::with;

pub fn payments(list: &Payments) -> String {
    let Payments {
        open,
        owing,
        unmatched,
        payments,
    } = list;
    let counts = format!(
        "{open} pending at their provider, {owing} with a refund due, {unmatched} unmatched"
    );
    if payments.is_empty() {
        return counts;
    }
    let mut table = with(&[
        "event",
        "order",
        "state",
        "provider",
        "minor units",
        "currency",
        "charge",
        "charge state",
    ]);
    for payment in payments {
        let Payment {
            event_id,
            order_id,
            state,
            provider,
            amount,
            currency,
            is_open: _,
            charges,
        } = payment;
        let row = |amount: i64, currency: &str, charge: &str, is: &str| {
            let event = event_id.map_or(String::new(), |event_id| event_id.to_string());
            let amount = amount.to_string();
            [
                &event, order_id, state, provider, &amount, currency, charge, is,
            ]
            .map(str::to_owned)
        };
        if charges.is_empty() {
            table.add_row(row(*amount, currency, "", "pending"));
        }
        for Charge {
            charge,
            amount,
            currency,
            state,
            failed_refunds: _,
        } in charges
        {
            table.add_row(row(*amount, currency, charge, state));
        }
    }
    if let Some(column) = table.column_mut(4) {
        column.set_cell_alignment(CellAlignment::Right);
    }
    format!("{table}\n{counts}")
}
