//! Lists the bank transfers that an event awaits, and records the money that arrives for them.

use std::sync::Arc;

use onsale_admin::LocalNode;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::operations::money::bank_transfers::{
    BankTransfer, BankTransfers, ListBankTransfers, RecordBankReceipt,
};
use onsale_api::problem::{Problem, Reason};
use onsale_api::text::{id_text, time_text};
use onsale_auth::role::Right;
use onsale_core::ids::{OrderId, SaleId};
use onsale_core::orders::{Money, Payment, Stage};
use onsale_core::rejection::Rejection;
use onsale_domain::payments::slow::transfer::Transfer;
use onsale_domain::reconciliation::bank::AMOUNT_MAX;
use onsale_engine::privacy::PersonSearch;
use onsale_statements::transfers::book::{ManualEntry, Transfers};
use onsale_statements::transfers::manual_booking_name;
use onsale_units::text::fold;
use onsale_units::{Message, message};

use crate::MoneyAdmin;
use crate::bank_book::{Book, Edit, is_in_future, today};

const ROWS_MAX: usize = 1_000;

pub(crate) fn routes(routes: &mut Routes<'_, MoneyAdmin>) {
    routes.add(MoneyAdmin::list_bank_transfers);
    routes.add(MoneyAdmin::record_bank_receipt);
}

impl MoneyAdmin {
    async fn list_bank_transfers(
        &self,
        call: &Call,
        ListBankTransfers { event_id, query: request }: ListBankTransfers,
    ) -> Answer<BankTransfers> {
        let node = &*self.node;
        let input = request.search.unwrap_or_default();
        let search = fold(&input).to_uppercase();
        // Buyers' details are encrypted, so searching them needs the master key, and the caller's permission.
        let master_key = if call.caller.role.may(Right::ReadPersonal) && !search.is_empty() {
            let replica = node.fresh_replica(event_id).await?;
            node.event_master_key(&replica).await?
        } else {
            None
        };
        let person = master_key.map(|master_key| PersonSearch::new(master_key, event_id, input.trim()));
        let order = u128::from_str_radix(&search, 16).ok().map(OrderId);
        let list = node.query(event_id, move |sale, _| {
            let matches = |payment: &&Payment| match search.as_str() {
                // Without a search term, list the transfers that are still awaited.
                "" => payment.is_processing(),
                part => {
                    order == Some(payment.order)
                        || reference(payment).contains(part)
                        || person.as_ref().is_some_and(|person| sale.payers(payment.order).any(|it| person.matches(it)))
                }
            };
            let mut found = Vec::from_iter(sale.bank_transfers().filter(matches));
            found.sort_unstable_by_key(|payment| (payment.slow_deadline_ms(), payment.order));
            let awaited = sale.bank_transfers().filter(|it| it.is_processing());
            BankTransfers { awaited: awaited.count(), transfers: found.into_iter().take(ROWS_MAX).map(view).collect() }
        });
        list.await
    }

    /// Records money that staff have seen on the account.
    async fn record_bank_receipt(
        &self,
        call: &Call,
        RecordBankReceipt { event_id, order_id: order, body: receipt }: RecordBankReceipt,
    ) -> Answer<BankTransfer> {
        let node = &*self.node;
        let payment = read(node, event_id, order).await?;
        let unpaid = payment.money.amount.saturating_sub(payment.received());
        let amount = receipt.amount.unwrap_or(unpaid);
        let day = match &receipt.booked_on {
            Some(text) => text
                .trim()
                .parse()
                .map_err(|_| Problem::bad_request(format!("booked_on: {text:?} is not a date like 2026-09-04")))?,
            None => today(node),
        };
        if is_in_future(node, day) {
            let reason = format!("booked_on: {day} is in the future. Use the date on the statement");
            return Err(Problem::bad_request(reason).into());
        }
        // A booking's name deduplicates it, so that two people who enter the same receipt record it once. An amount without
        // a date could be a second instalment, so only the request's idempotency key identifies it.
        let name = match (receipt.amount, &receipt.booked_on) {
            (None, _) => manual_booking_name(day, "rest"),
            (Some(amount), Some(_)) => manual_booking_name(day, &amount.to_string()),
            (Some(_), None) => manual_booking_name(day, &id_text(call.key.0)),
        };
        let transfer = Transfer::of(&payment).unwrap_or_default();
        if transfer.has(&name) {
            return Ok(view(&payment));
        }
        // The date decides whether this money has to be refunded, so do not fall back on a default amount or date.
        if !payment.is_processing() && (receipt.amount.is_none() || receipt.booked_on.is_none()) {
            let reason = "the order no longer awaits a transfer. To record money for it, give its \
             amount and booking date";
            return Err(Problem::new(Reason::Conflict, reason).permanent().into());
        }
        if !(1..=AMOUNT_MAX).contains(&amount) {
            return Err(Problem::bad_request(format!("amount: must be between 1 and {AMOUNT_MAX} minor units")).into());
        }
        let money = Money { amount, ..payment.money };
        let book = Book::of_event(node, event_id).await?;
        let is_dated = receipt.booked_on.is_some();
        let entry = ManualEntry {
            order: (event_id, order),
            name,
            date: day,
            is_dated,
            is_additional: is_dated || receipt.amount.is_none() || !book.is_stored,
            money,
        };
        let (keys, transfers) = (entry.keys(), Arc::new(Transfers::from([(entry.order, transfer)])));
        let edit: Edit = Arc::new(move |draft| {
            draft.add_manual(&entry);
            Ok(Vec::new())
        });
        let (_, sent) = book.update(keys, &transfers, edit, &[]).await?;
        let payment = read(node, event_id, order).await?;
        let transfer = Transfer::of(&payment).unwrap_or_default();
        if sent.iter().any(|it| !transfer.has(&it.name)) {
            let reason = "the order has not counted the money yet. Check the order and the open bookings before you enter it again";
            return Err(Problem::new(Reason::Conflict, reason).into());
        }
        Ok(view(&payment))
    }
}

async fn read(node: &LocalNode, event_id: SaleId, order: OrderId) -> Answer<Payment> {
    let payment = node.query(event_id, move |sale, _| sale.payment(order).cloned());
    let transfer = payment.await?.filter(|it| it.transfer().is_some());
    Ok(transfer.ok_or_else(|| Problem::rejected(Rejection::UnknownPayment))?)
}

fn reference(payment: &Payment) -> &str {
    payment.transfer().map_or("", |it| &it.reference)
}

/// Explains why buyers cannot pay into a policy's account, if it is a Swiss or Liechtenstein QR-IBAN.
pub fn qr_iban_problem(policy: &onsale_domain::event::policy::Policy) -> Option<Message> {
    let iban = &policy.bank_transfer.as_ref()?.account.iban;
    let is_qr = matches!((iban.get(..2)?, iban.get(4..6)?), ("CH" | "LI", "30" | "31"));
    is_qr.then(|| message!("bank.qr_iban", iban))
}

fn view(payment: &Payment) -> BankTransfer {
    let same_currency = payment.charges.iter().filter(|it| it.money.currency == payment.money.currency);
    let reversed: i64 = same_currency.clone().filter(|it| it.is_lost()).map(|it| it.disputed()).sum();
    BankTransfer {
        order_id: id_text(payment.order.0),
        hold_id: id_text(payment.hold.0),
        reference: reference(payment).into(),
        state: match payment.stage {
            Stage::Awaiting => "awaiting",
            Stage::Paid if reversed == 0 => "paid",
            Stage::Paid | Stage::Over | Stage::Unknown => "over",
        },
        amount: payment.money.amount,
        received: payment.received() - reversed,
        refund_due: same_currency.map(|it| it.owed()).sum(),
        currency: payment.money.currency().into(),
        deadline: time_text(payment.slow_deadline_ms()),
    }
}
