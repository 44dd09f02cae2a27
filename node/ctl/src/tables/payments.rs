//! Renders pending payments, pending refunds and unmatched funds as tables.

use onsale_api::ledger::format_amount;
use onsale_api::responses::{Charge, Payment, Payments};

use super::{align_right, new_table};

pub fn payments(list: &Payments) -> String {
    let Payments { open, owing, unmatched, stopped, refused, payments } = list;
    let mut counts = format!("{open} pending at their provider, {owing} with a refund due, {unmatched} unmatched");
    for payment in refused {
        counts += &format!("\n{}: {} refused the payment: {}", payment.order_id, payment.provider, payment.refusal);
    }
    if payments.is_empty() {
        return counts;
    }
    let mut text = format!("{}\n{counts}", charges(payments));
    if *stopped > 0 {
        text += &format!(
            "\nOrders with a stopped refund: {stopped}. Use `payments retry-refund` or `payments record-refund`."
        );
    }
    text
}

pub fn charges(payments: &[Payment]) -> String {
    let mut notes = String::new();
    let mut table =
        new_table(&["event", "order", "state", "provider", "minor units", "currency", "charge", "charge state"]);
    for payment in payments {
        let Payment { event_id, order_id, state, provider, amount, currency, is_open: _, refusal, charges } = payment;
        let row = |amount: i64, currency: &str, charge: &str, status: &str| {
            let event = event_id.map_or(String::new(), |event_id| event_id.to_string());
            let amount = amount.to_string();
            [&event, order_id, state, provider, &amount, currency, charge, status].map(str::to_owned)
        };
        if !refusal.is_empty() {
            notes += &format!("\n{order_id}: the payment was refused: {refusal}");
        }
        if charges.is_empty() {
            table.add_row(row(*amount, currency, "", "pending"));
        }
        for charge in charges {
            table.add_row(row(charge.amount, &charge.currency, &charge.charge, &charge.state));
            for note in refund_notes(charge) {
                notes += &format!("\n{order_id}: {note}");
            }
        }
    }
    align_right(&mut table, &[4]);
    format!("{table}{notes}")
}

/// Describes the refunds that have stopped, are delayed, or were made outside Onsale.
fn refund_notes(charge: &Charge) -> Vec<String> {
    let mut notes = Vec::new();
    for (state, refunds) in [("has stopped", &charge.stopped_refunds), ("is delayed", &charge.delayed_refunds)] {
        for refund in refunds {
            let amount = format_amount(refund.amount, &charge.currency);
            let mut note = format!("a refund of {amount} {state}: {}", refund.reason);
            if !refund.request_id.is_empty() {
                note += &format!(" (request ID {})", refund.request_id);
            }
            notes.push(note);
        }
    }
    for refund in &charge.other_refunds {
        let state = if refund.has_failed { "failed" } else { "was made" };
        let method = format!("{} {}", refund.method, refund.reference);
        notes.push(format!(
            "a refund of {} {state} outside Onsale ({})",
            format_amount(refund.amount, &charge.currency),
            method.trim_end()
        ));
    }
    notes
}
