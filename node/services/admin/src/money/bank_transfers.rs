//! Lists the bank transfers that an event awaits, and records the money that arrives for them.

use std::sync::Arc;

use onsale_api::operation::Answer;
use onsale_api::problem::{Problem, Reason};
use onsale_api::text::{id_text, time_text};
use onsale_domain::ids::{IdempotencyKey, OrderId, SaleId};
use onsale_domain::organiser::bank::{AMOUNT_MAX, Transfer};
use onsale_domain::rejection::Rejection;
use onsale_domain::{Money, Payment, Stage};
use onsale_engine::privacy::PersonSearch;
use onsale_statements::transfers::book::{ManualEntry, Transfers};
use onsale_statements::transfers::manual_booking_name;
use onsale_units::Message;
use onsale_units::text::fold;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Admin;
use crate::money::bank_book::{Book, Edit, is_in_future, today};

const ROWS_MAX: usize = 1_000;

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BankTransferSearch {
    /// An order ID, a part of a reference or, with access to personal data, the buyer's name or email address. It finds
    /// transfers in every state.
    pub search: Option<String>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct BankTransfers {
    /// The number of transfers that the event awaits.
    pub awaited: usize,
    /// At most 1,000, by deadline.
    pub transfers: Vec<BankTransfer>,
}

#[derive(Debug, Serialize, JsonSchema)]
pub struct BankTransfer {
    pub order_id: String,
    /// Releasing this hold cancels an awaited transfer.
    pub hold_id: String,
    pub reference: String,
    /// `awaiting`, `paid` or `over`.
    pub state: &'static str,
    /// The price in minor units.
    pub amount: i64,
    /// The money that has arrived and does not go back.
    pub received: i64,
    pub refund_due: i64,
    pub currency: String,
    pub deadline: String,
}

#[derive(Debug, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct BankReceipt {
    /// Minor units. Defaults to what is still to be paid.
    pub amount: Option<i64>,
    /// The bank's booking date, such as 2026-09-04. The same date and amount are recorded once for an order.
    /// Without it, an amount that a statement paid within three days goes to the list of open bookings.
    pub booked_on: Option<String>,
}

pub async fn list(
    admin: &Admin,
    event_id: u64,
    request: BankTransferSearch,
    reads_personal: bool,
) -> Answer<BankTransfers> {
    let input = request.search.unwrap_or_default();
    let search = fold(&input).to_uppercase();
    // Buyers' details are encrypted, so searching them needs the master key, and the caller's permission.
    let master_key = if reads_personal && !search.is_empty() {
        let replica = admin.fresh_replica(event_id).await?;
        admin.event_master_key(&replica).await?
    } else {
        None
    };
    let person = master_key.map(|master_key| PersonSearch::new(master_key, event_id, input.trim()));
    let order = u128::from_str_radix(&search, 16).ok().map(OrderId);
    let list = admin.query(event_id, move |sale, _| {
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
pub async fn record_by_hand(
    admin: &Admin,
    (event_id, order): (u64, OrderId),
    key: IdempotencyKey,
    receipt: BankReceipt,
) -> Answer<BankTransfer> {
    let payment = read(admin, event_id, order).await?;
    let unpaid = payment.money.amount.saturating_sub(payment.received());
    let amount = receipt.amount.unwrap_or(unpaid);
    let day = match &receipt.booked_on {
        Some(text) => text
            .trim()
            .parse()
            .map_err(|_| Problem::bad_request(format!("booked_on: {text:?} is not a date like 2026-09-04")))?,
        None => today(admin),
    };
    if is_in_future(admin, day) {
        let reason = format!("booked_on: {day} is in the future. Use the date on the statement");
        return Err(Problem::bad_request(reason).into());
    }
    // A booking's name deduplicates it, so that two people who enter the same receipt record it once. An amount without
    // a date could be a second instalment, so only the request's idempotency key identifies it.
    let name = match (receipt.amount, &receipt.booked_on) {
        (None, _) => manual_booking_name(day, "rest"),
        (Some(amount), Some(_)) => manual_booking_name(day, &amount.to_string()),
        (Some(_), None) => manual_booking_name(day, &id_text(key.0)),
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
        let reason = format!("amount: must be between 1 and {AMOUNT_MAX} minor units");
        return Err(Problem::bad_request(reason).into());
    }
    let money = Money { amount, ..payment.money };
    let book = Book::of_event(admin, event_id).await?;
    let is_dated = receipt.booked_on.is_some();
    let entry = ManualEntry {
        order: (SaleId(event_id), order),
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
    let (_, sent) = book.update((keys, &transfers), false, edit, &[]).await?;
    book.wait_for(&sent).await?;
    let payment = read(admin, event_id, order).await?;
    let transfer = Transfer::of(&payment).unwrap_or_default();
    if sent.iter().any(|it| !transfer.has(&it.name)) {
        let reason =
            "the order has not counted the money yet. Check the order and the open bookings before you enter it again";
        return Err(Problem::new(Reason::Conflict, reason).into());
    }
    Ok(view(&payment))
}

async fn read(admin: &Admin, event_id: u64, order: OrderId) -> Answer<Payment> {
    let payment = admin.query(event_id, move |sale, _| sale.payment(order).cloned());
    let transfer = payment.await?.filter(|it| it.transfer().is_some());
    Ok(transfer.ok_or_else(|| Problem::rejected(Rejection::UnknownPayment))?)
}

fn reference(payment: &Payment) -> &str {
    payment.transfer().map_or("", |it| &it.reference)
}

/// Explains why buyers cannot pay into a policy's account, if it is a Swiss or Liechtenstein QR-IBAN.
pub(crate) fn qr_iban_problem(policy: &onsale_domain::policy::Policy) -> Option<Message> {
    let iban = &policy.bank_transfer.as_ref()?.account.iban;
    let is_qr = matches!((iban.get(..2)?, iban.get(4..6)?), ("CH" | "LI", "30" | "31"));
    is_qr.then(|| onsale_units::message!("bank.qr_iban", iban))
}

fn view(payment: &Payment) -> BankTransfer {
    let charges = payment.charges.iter();
    let same_currency = charges.filter(|it| it.money.currency == payment.money.currency);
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
