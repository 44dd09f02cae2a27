//! Lists the money that is owed to buyers and that no payment provider will pay out.

use std::collections::BTreeMap;

use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::debt_kind::DebtKind;
use onsale_api::operations::money::ledger::ListDebts;
use onsale_api::requests;
use onsale_api::responses::{self, DebtList, DebtTotal, TransferRefund};
use onsale_api::text::{id_text, time_text};
use onsale_core::ids::{PartnerId, SaleId};
use onsale_core::orders::{Money, Payment};
use onsale_domain::Sale;
use onsale_domain::money::Debt;
use onsale_domain::sale::after_sale::EventStatus;

use super::holders::iban_holder;
use crate::MoneyAdmin;
use crate::payment_list::ROWS_MAX;

pub(crate) fn routes(routes: &mut Routes<'_, MoneyAdmin>) {
    routes.add(MoneyAdmin::list_debts);
}

/// The number and the sum of an event's debts of each kind.
pub struct DebtTotals {
    /// Resale profit that is still listed as debts, but was paid out without naming its sellers. `kinds` excludes it.
    unassigned: i64,
    currency: String,
    kinds: BTreeMap<DebtKind, (u64, i64)>,
}

impl DebtTotals {
    pub fn read(sale: &Sale) -> DebtTotals {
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
        DebtTotals { unassigned, currency: crate::currency(sale).0, kinds }
    }

    pub fn count(&self, kind: DebtKind) -> u64 {
        self.kinds.get(&kind).map_or(0, |(count, _)| *count)
    }

    /// Returns the totals, then the bank transfers that each holder must pay back. `owner` is the event's organiser.
    pub fn rows(&self, sale: &Sale, owner: &str) -> Vec<DebtTotal> {
        let rows = self.kinds.iter().map(|(kind, (count, amount))| DebtTotal {
            kind: *kind,
            currency: self.currency.clone(),
            count: *count,
            amount: *amount,
            organiser: None,
        });
        let mut transfers = BTreeMap::<_, (u64, i64)>::new();
        for (payment, money) in owed_transfers(sale) {
            let key = (holder(sale, payment).unwrap_or(owner), money.currency().to_owned());
            let (count, sum) = transfers.entry(key).or_default();
            (*count, *sum) = (*count + 1, sum.saturating_add(money.amount));
        }
        let transfers = transfers.into_iter().map(|((organiser, currency), (count, amount))| DebtTotal {
            kind: DebtKind::Refund,
            organiser: Some(organiser.into()),
            currency,
            count,
            amount,
        });
        rows.chain(transfers).collect()
    }
}

impl MoneyAdmin {
    async fn list_debts(&self, _: &Call, ListDebts { event_id, query }: ListDebts) -> Answer<DebtList> {
        let id = query.debt_id.as_deref().map(|id| requests::id("debt_id", id)).transpose()?;
        let partner = query.partner_id.map(|id| self.partner_id(id)).transpose()?;
        let is_wanted = move |sale: &Sale, debt: &Debt| {
            id.is_none_or(|id| id == DebtKind::of(debt.creditor).1)
                && (partner.is_none() || partner == payer(sale, debt))
        };
        let list = self.node.query(event_id, move |sale, now_ms| {
            let (mut rows, mut count, mut total) = (Vec::new(), 0_u64, 0_i64);
            for debt in sale.debts().filter(|debt| is_wanted(sale, debt)) {
                (count, total) = (count + 1, total.saturating_add(debt.amount));
                // `count` and `total` cover all matching debts. Only `rows` is limited to the requested page.
                if count > u64::from(query.offset) && rows.len() < ROWS_MAX {
                    rows.push(row(sale, debt, now_ms));
                }
            }
            let DebtTotals { currency, unassigned, .. } = DebtTotals::read(sale);
            // Unassigned payouts belong to no particular debt, so they reduce only the unfiltered total.
            if id.is_none() && partner.is_none() {
                total -= unassigned;
            }
            let mut transfer_refunds = if partner.is_none() { transfer_rows(sale, event_id, id) } else { Vec::new() };
            let amounts = transfer_refunds.iter().filter(|row| row.currency == currency).map(|row| row.amount);
            let transfer_refunds_total = amounts.fold(0, i64::saturating_add);
            transfer_refunds.truncate(ROWS_MAX);
            DebtList { currency, count, total, unassigned, debts: rows, transfer_refunds, transfer_refunds_total }
        });
        list.await
    }
}

/// Returns the event's end if it is still ahead. Until then, a cancellation or a refund can reverse a resale profit.
pub(super) fn profits_due_ms(sale: &Sale, now_ms: u64) -> Option<u64> {
    sale.event_ends_ms().filter(|at_ms| now_ms < *at_ms && sale.after_sale_header().status != EventStatus::Cancelled)
}

/// Returns the partner or counter that must pay a debt, or `None` for the platform.
fn payer(sale: &Sale, debt: &Debt) -> Option<PartnerId> {
    let (order, partner) = debt.order.zip(debt.partner)?;
    let seller = if sale.is_imported(order) { PartnerId(0) } else { partner };
    Some(sale.refunding_counter(order).unwrap_or(seller))
}

/// Returns the recorded holder of the account into which a transfer was paid.
fn holder<'a>(sale: &'a Sale, payment: &Payment) -> Option<&'a str> {
    iban_holder(&sale.extensions().holders, &payment.transfer()?.account.iban)
}

/// Returns what must be paid back of each bank transfer to this event.
fn owed_transfers(sale: &Sale) -> impl Iterator<Item = (&Payment, Money)> {
    sale.owing_payments().flat_map(|payment| {
        payment.charges.iter().filter_map(move |charge| {
            let (amount, provider) = (charge.owed(), payment.provider_of(charge));
            (amount > 0 && provider.is(Payment::BANK_TRANSFER)).then_some((payment, Money { amount, ..charge.money }))
        })
    })
}

/// Lists the refunds by bank transfer, including those for which another event has the payment.
fn transfer_rows(sale: &Sale, event_id: SaleId, order: Option<u128>) -> Vec<TransferRefund> {
    let row = |event_id: SaleId, order: u128, money: Money, reference: &str| TransferRefund {
        event_id: event_id.0,
        order_id: id_text(order),
        amount: money.amount,
        currency: money.currency().into(),
        reference: reference.into(),
        pay_from: None,
    };
    let is_wanted = |id: u128| order.is_none_or(|order| order == id);
    let (mut rows, currency) = (Vec::new(), crate::currency(sale).0);
    for (payment, money) in owed_transfers(sale).filter(|(it, _)| is_wanted(it.order.0)) {
        let reference = payment.transfer().map_or("", |it| &it.reference);
        let account = payment.transfer().map(|it| &it.account);
        rows.push(TransferRefund {
            pay_from: account.map(|it| format!("{}, {}", it.holder, it.iban)),
            ..row(event_id, payment.order.0, money, reference)
        });
    }
    for share in sale.borrowed_transfers().filter(|it| it.refund_due > 0 && is_wanted(it.order.0)) {
        let (event, order) = share.lender;
        rows.push(row(event, order.0, Money::new(&currency, share.refund_due), ""));
    }
    rows
}

fn row(sale: &Sale, debt: Debt, now_ms: u64) -> responses::Debt {
    let payer = payer(sale, &debt);
    let (kind, id) = DebtKind::of(debt.creditor);
    // Show the order's payment reference if there is one, except for a voucher, which keeps its own reference.
    let order = debt.order.filter(|_| kind != DebtKind::Voucher);
    let reference = order
        .and_then(|id| sale.order(id))
        .map_or(debt.reference, |order| String::from_utf8_lossy(order.payment.as_bytes()).into_owned());
    let due_ms = profits_due_ms(sale, now_ms).filter(|_| kind == DebtKind::ResaleProfit);
    responses::Debt {
        kind,
        debt_id: id_text(id),
        amount: debt.amount,
        partner_id: payer.map(|partner| partner.0),
        order_id: debt.order.map(|order| id_text(order.0)),
        reference,
        due_at: due_ms.map(time_text),
    }
}
