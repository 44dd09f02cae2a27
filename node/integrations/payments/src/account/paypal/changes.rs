//! Lists a period's charges, refunds and disputes at PayPal, from its transaction search.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::{Paypal, from_paypal, statement};
use crate::PaymentId;
use crate::account::changes::{Changes, Charges};
use crate::account::text::string;
use crate::account::{Account as _, Failure};
use crate::sandbox::{Refund, RefundState};

/// The search lags by up to three hours.
const LAG_S: u64 = 4 * 3_600;

pub fn list(paypal: &Paypal, from_s: u64) -> Result<Changes, Failure> {
    let now_s = paypal.context.transport.now_s();
    let (period, changes) = Changes::of_lists(from_s, now_s, LAG_S);
    // PayPal refuses a period of which it has no data yet.
    if changes.until_s == from_s {
        return Ok(changes);
    }
    let mut charges = Charges::default();
    // The captures that need requests of their own, each with its reversals.
    let mut to_fetch: BTreeMap<String, Vec<Value>> = BTreeMap::new();
    statement::visit(paypal, period.start, now_s.min(period.end - 1), |entry| {
        let (code, custom) = (string(&entry["transaction_event_code"]), string(&entry["custom_field"]));
        let (own_id, capture) = (string(&entry["transaction_id"]), string(&entry["paypal_reference_id"]));
        // D is denied, P pending and S successful.
        let has_moved = !matches!(string(&entry["transaction_status"]), "D" | "P");
        // T00xx is a payment, T11xx a refund, reversal or hold, and T12xx a chargeback.
        if code.starts_with("T00")
            && has_moved
            && let Ok(payment) = custom.parse::<PaymentId>()
            && let (amount @ 1.., currency) = from_paypal(&entry["transaction_amount"])?
        {
            charges.of(payment, own_id, currency).amount = amount;
        } else if code == "T1107"
            && entry["transaction_status"] == "S"
            && let Some((payment, number)) = custom.rsplit_once('.')
            && let (Ok(payment), Ok(number)) = (payment.parse::<PaymentId>(), number.parse())
            && let (amount @ ..0, currency) = from_paypal(&entry["transaction_amount"])?
        {
            let refund = Refund { number, state: RefundState::Done, amount: -amount };
            charges.of(payment, capture, currency).refunds.push(refund);
        } else if code.starts_with("T11") || code.starts_with("T12") {
            let is_reversal = code == "T1106" && has_moved && from_paypal(&entry["transaction_amount"])?.0 < 0;
            to_fetch.entry(capture.to_owned()).or_default().extend(is_reversal.then(|| entry.clone()));
        }
        Ok(())
    })?;
    for (capture, reversals) in &to_fetch {
        let mut status = paypal.look_up_charge(capture)?;
        for charge in status.iter_mut().flat_map(|it| &mut it.charges) {
            // An order lists its refunds, but not always its reversals.
            for entry in reversals {
                if charge.outside.iter().all(|it| entry["transaction_id"] != it.id) {
                    let (id, amount) = (&entry["transaction_id"], &entry["transaction_amount"]);
                    let reversal = json!({ "id": id, "status": "COMPLETED", "amount": amount });
                    paypal.add_refund(charge, &reversal, true, &entry["transaction_initiation_date"])?;
                }
            }
        }
        charges.replace(status);
    }
    Ok(Changes { payments: charges.into_statuses(), ..changes })
}
