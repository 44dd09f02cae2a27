//! Lists a period's charges, refunds and disputes at Stripe, a hundred with each request.

use std::collections::BTreeSet;

use serde_json::Value;

use super::charges::{add_refund, is_captured};
use super::{Stripe, payment_id};
use crate::account::Failure;
use crate::account::changes::{Changes, Charges};
use crate::account::rows::PAGES_MAX;
use crate::account::text::{id, query};

/// Covers a difference between the clocks, and objects that are listed late.
const LAG_S: u64 = 300;

pub fn list(stripe: &Stripe, from_s: u64) -> Result<Changes, Failure> {
    let (period, changes) = Changes::of_lists(from_s, stripe.context.transport.now_s(), LAG_S);
    let created = query([("created[gte]", period.start.to_string()), ("created[lt]", period.end.to_string())]);
    let mut charges = Charges::default();
    let own = |charge: &Value| payment_id(charge).filter(|_| is_captured(charge));
    stripe.list(&format!("/v1/charges?{created}"), PAGES_MAX, |charge| {
        if let Some(payment) = own(charge) {
            charges.add(payment, stripe.parse_charge(charge)?);
        }
        Ok(())
    })?;

    // The charges that need requests of their own.
    let mut to_fetch = BTreeSet::new();
    let mut fetch_later = |charge: &Value| to_fetch.extend(id(charge).ok().map(str::to_owned));
    stripe.list(&format!("/v1/refunds?{created}&expand%5B%5D=data.charge"), PAGES_MAX, |refund| {
        let charge = &refund["charge"];
        match own(charge) {
            Some(payment) => add_refund(charges.add(payment, stripe.parse_charge(charge)?), refund)?,
            None => fetch_later(charge),
        }
        Ok(())
    })?;
    stripe.list(&format!("/v1/disputes?{created}"), PAGES_MAX, |dispute| {
        fetch_later(&dispute["charge"]);
        Ok(())
    })?;
    // An older refund that fails, and an older dispute that moves money, appear only in the balance.
    for kind in ["refund_failure", "adjustment"] {
        let path = format!("/v1/balance_transactions?{created}&type={kind}&expand%5B%5D=data.source");
        stripe.list(&path, PAGES_MAX, |entry| {
            fetch_later(&entry["source"]["charge"]);
            Ok(())
        })?;
    }
    for charge in &to_fetch {
        charges.replace(stripe.fetch_charge(charge, true)?);
    }
    Ok(Changes { payments: charges.into_statuses(), ..changes })
}
