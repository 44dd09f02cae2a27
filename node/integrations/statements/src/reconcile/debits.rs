//! Recognises the statement rows of pending and failed bank debits. Stripe lists a debit as a charge when it is
//! submitted, and reverses it with a second row if it fails.

use std::collections::HashSet;

use crate::{Kind, Order, Row, RowKind};

#[derive(Default)]
pub struct Debits {
    /// The ID of each failed charge, or else our reference, with the amount.
    failed: HashSet<(String, i64)>,
}

impl Debits {
    pub fn record_failure(&mut self, row: &Row) {
        if row.is_failed_charge()
            && let Some(name) = row.identifiers().find(|name| row.provider_id.is_empty() || *name == row.provider_id)
        {
            self.failed.insert((name.into(), -row.amount));
        }
    }

    /// Returns whether the row belongs to a pending or failed debit that we have not counted as paid either.
    pub fn is_unpaid(&self, row: &Row, order: Option<&Order>) -> bool {
        let charges = || order.into_iter().flat_map(|order| &order.movements).filter(|ours| ours.kind == Kind::Charge);
        let has_failed = |name: &str| self.failed.contains(&(name.into(), row.amount));
        let is_recorded_as_paid = || {
            charges().any(|ours| ours.is_done && (ours.provider_id == row.provider_id || ours.provider_id.is_empty()))
        };
        let is_recorded_as_pending = || charges().any(|ours| !ours.is_done && ours.amount == row.amount);
        row.kind == RowKind::Charge
            && !is_recorded_as_paid()
            && (row.is_pending
                || row.is_failed_charge()
                || row.identifiers().any(has_failed)
                || is_recorded_as_pending())
    }
}
