//! Lists the money that is owed to buyers and that no payment provider will pay out.

use std::collections::BTreeMap;

use domain::Sale;
use domain::after_sale::Debt;
use onsale_api::ledger::DebtKind;
use onsale_api::operation::Answer;
use onsale_api::requests::{self, DebtQuery};
use onsale_api::text::id_text;
use serde_json::{Value, json};

use crate::Admin;
use crate::money::payment_list::ROWS_MAX;

/// The number and the sum of an event's debts of each kind.
pub(crate) struct DebtTotals {
    /// Resale profit that is still listed as debts, but was paid out without naming its sellers. `kinds` excludes it.
    unassigned: i64,
    currency: String,
    kinds: BTreeMap<DebtKind, (u64, i64)>,
}

impl DebtTotals {
    pub(crate) fn read(sale: &Sale) -> DebtTotals {
        let mut kinds = BTreeMap::<_, (u64, i64)>::new();
        for debt in sale.debts() {
            let (kind, _id) = DebtKind::of(debt.creditor);
            let (count, sum) = kinds.entry(kind).or_default();
            (*count, *sum) = (*count + 1, sum.saturating_add(debt.amount));
        }
        // A payout that names no seller reduces the profit owed, but settles no listed debt. If the debts add up to 900
        // and only 600 is still owed, 300 is unassigned and the reported sum is 600.
        let mut unassigned = 0;
        if let Some((_, sum)) = kinds.get_mut(&DebtKind::ResaleProfit) {
            unassigned = sum.saturating_sub(sale.profit_owed()).max(0);
            *sum -= unassigned;
        }
        DebtTotals {
            unassigned,
            currency: crate::money::currency(sale).0,
            kinds,
        }
    }

    pub(crate) fn count(&self, kind: DebtKind) -> u64 {
        self.kinds.get(&kind).map_or(0, |(count, _)| *count)
    }

    pub(crate) fn json(&self) -> Value {
        let rows = self.kinds.iter().map(|(kind, (count, amount))| {
            json!({ "kind": kind, "currency": self.currency, "count": count, "amount": amount })
        });
        rows.collect()
    }
}

impl Admin {
    pub async fn debts(&self, event_id: u64, query: DebtQuery) -> Answer<Value> {
        let id = query.debt_id.as_deref();
        let id = id.map(|id| requests::id("debt_id", id)).transpose()?;
        let partner = query.partner_id.map(|id| self.partner_id(id)).transpose()?;
        let is_wanted = move |debt: &Debt| {
            id.is_none_or(|id| id == DebtKind::of(debt.creditor).1)
                && (partner.is_none() || partner == debt.partner)
        };
        let list = self.query(event_id, move |sale, _| {
            let (mut rows, mut count, mut total) = (Vec::new(), 0, 0_i64);
            for debt in sale.debts().filter(is_wanted) {
                (count, total) = (count + 1, total.saturating_add(debt.amount));
                // `count` and `total` cover all matching debts. Only `rows` is limited to the requested page.
                if count > query.offset && rows.len() < ROWS_MAX {
                    rows.push(row(sale, debt));
                }
            }
            let DebtTotals { currency, unassigned, .. } = DebtTotals::read(sale);
            // Unassigned payouts belong to no particular debt, so they reduce only the unfiltered total.
            if id.is_none() && partner.is_none() {
                total -= unassigned;
            }
            json!({ "currency": currency, "count": count, "total": total, "unassigned": unassigned, "debts": rows })
        });
        list.await
    }
}

fn row(sale: &Sale, debt: Debt) -> Value {
    let (kind, id) = DebtKind::of(debt.creditor);
    // Show the order's payment reference if there is one, except for a voucher, which keeps its own reference.
    let order = debt.order.filter(|_| kind != DebtKind::Voucher);
    let reference = order
        .and_then(|id| sale.order(id))
        .map_or(debt.reference, |order| {
            String::from_utf8_lossy(order.payment.as_bytes()).into_owned()
        });
    json!({
        "kind": kind,
        "debt_id": id_text(id),
        "amount": debt.amount,
        "partner_id": debt.partner.map(|partner| partner.0),
        "order_id": debt.order.map(|order| id_text(order.0)),
        "reference": reference,
    })
}
