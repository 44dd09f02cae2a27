//! Lists the money owed to buyers, and records its payment.

use anyhow::Context as _;
use clap::Subcommand;
use onsale_api::debt_kind::DebtKind;
use onsale_api::ledger::format_amount;
use onsale_api::requests::{self, DebtPaid, DebtQuery, RefundPaid};
use onsale_api::responses::Applied;
use onsale_api::text::id_text;
use onsale_core::ids::SaleId;
use serde_json::Value;

use crate::client::{Client, parameter};
use crate::reports::{report, rows};
use crate::{Output, api};

#[derive(Subcommand, Debug)]
pub enum Debts {
    /// List money owed to buyers: refunds by a seller or by bank transfer, vouchers of a cancelled event and resale profits.
    Owed {
        /// Event ID or unique name.
        event: SaleId,
        /// Only this order ID, debt ID or voucher code.
        id: Option<String>,
        /// Only the refunds that this partner ID must pay. 0 is the organiser's counter.
        #[arg(long)]
        partner: Option<u32>,
    },
    /// Record that money owed to a buyer was paid. This does not move any money.
    MarkPaid {
        /// Event ID or unique name.
        event: SaleId,
        /// Kind of debt.
        kind: DebtKind,
        /// Debt ID, as listed by `money owed`.
        id: String,
        /// Amount that was paid, such as 12.50.
        amount: String,
        /// Pay a resale profit before the event has ended, although a refund of the resale would reverse it.
        #[arg(long)]
        early: bool,
    },
    /// Record that a partner has paid all the refunds that it owes.
    MarkRefundsPaid {
        /// Event ID or unique name.
        event: SaleId,
        /// Partner ID, or 0 for the organiser's counter.
        #[arg(long)]
        partner: u32,
    },
}

pub fn run(client: &Client, verb: Debts) -> anyhow::Result<Output> {
    match verb {
        Debts::Owed { event, id, partner } => {
            // A voucher's code is hashed here, so that it appears in no URL. It can have several keys, which are tried
            // in order until one finds a debt.
            let ids =
                id.map(|id| requests::id("id", &id).map_or_else(|_| onsale_api::voucher::keys(&id), |id| vec![id]));
            let mut ids = ids.into_iter().flatten();
            let mut owed = list(client, event, ids.next(), partner)?;
            while owed["count"] == 0
                && let Some(id) = ids.next()
            {
                owed = list(client, event, Some(id), partner)?;
            }
            if let Some(amount @ 1..) = owed["unassigned"].as_i64() {
                eprintln!(
                    "{} of the resale profits was already paid with `money record`, which names no seller. \
                     Mark those sellers as paid before you pay any others",
                    format_amount(amount, owed["currency"].as_str().unwrap_or_default())
                );
            }
            let columns = ("debts", "kind debt_id amount partner_id reference order_id due_at");
            if rows(&owed["transfer_refunds"]).next().is_none() {
                return Ok(report(owed, "total", &[columns]));
            }
            let transfers = ("transfer_refunds", "event_id order_id amount reference pay_from");
            let mut output = report(owed.clone(), "transfer_refunds_total", &[transfers]);
            output.table += "\nTransfer these back from the account that received them.\n\
                Record each with `payments record-refund EVENT_ID ORDER_ID`.";
            if owed["count"] != 0 {
                output.table = format!("{}\n\n{}", report(owed, "total", &[columns]).table, output.table);
            }
            Ok(output)
        }
        Debts::MarkPaid { event, kind, id, amount, early } => {
            Output::applied(&mark_paid(client, event, &id, DebtPaid { kind, amount, early })?, "marked as paid")
        }
        Debts::MarkRefundsPaid { event, partner } => {
            anyhow::ensure!(
                !client.has_idempotency_key(),
                "this command sends one request per refund, and is safe to repeat. Omit --idempotency-key"
            );
            let owed = list(client, event, None, Some(partner))?;
            let currency = owed["currency"].as_str().unwrap_or_default();
            let money = |amount: &Value| format_amount(amount.as_i64().unwrap_or(0), currency);
            for debt in rows(&owed["debts"]) {
                let id = debt["debt_id"].as_str().unwrap_or_default();
                let paid = DebtPaid { kind: DebtKind::Refund, amount: money(&debt["amount"]), early: false };
                mark_paid(client, event, id, paid)
                    .with_context(|| format!("stopped at order {id}. Repeat the command to continue"))?;
            }
            let total = money(&owed["total"]);
            let text = format!("refunds marked as paid: {} ({total})", owed["count"]);
            Ok(Output::new(&owed, text)?.unchanged_if(owed["count"] == 0, "the partner owes no refunds"))
        }
    }
}

/// Reads all pages of the list.
fn list(client: &Client, event: SaleId, id: Option<u128>, partner_id: Option<u32>) -> anyhow::Result<Value> {
    let mut debts = Vec::new();
    loop {
        let query = DebtQuery { debt_id: id.map(id_text), partner_id, offset: debts.len() as u32 };
        let mut page = client.json(&api::ListDebts { event_id: event, query })?;
        debts.extend(rows(&page["debts"]).cloned());
        if debts.len() as u64 >= page["count"].as_u64().unwrap_or(0) {
            page["debts"] = debts.into();
            return Ok(page);
        }
    }
}

fn mark_paid(client: &Client, event_id: SaleId, id: &str, body: DebtPaid) -> anyhow::Result<Applied> {
    // Refunds use the order's route, because box offices and organisers lack the permission for the general debts
    // route.
    if body.kind == DebtKind::Refund {
        let body = RefundPaid { amount: body.amount };
        client.send(&api::MarkRefundPaid { event_id, order_id: parameter("order_id", id)?, body })
    } else {
        client.send(&api::MarkDebtPaid { event_id, debt_id: parameter("debt_id", id)?, body })
    }
}
