//! Adds an uploaded bank statement to the organiser's bank book, and reports what each line did. The file is not
//! stored, except for the encrypted texts of the bookings that staff must decide.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures::FutureExt as _;
use onsale_admin::routes::{Call, Routes};
use onsale_admin::type_erased::blocking;
use onsale_api::call::Answer;
use onsale_api::ledger::format_amount;
use onsale_api::operations::money::bank_transfers::{
    LineOutcome, StatementLine, StatementOptions, StatementReport, StatementResult, UploadBankStatement,
    UploadEventStatement,
};
use onsale_api::problem::Problem;
use onsale_api::text::id_text;
use onsale_core::ids::SaleId;
use onsale_domain::reconciliation::bank::{AMOUNT_MAX, Booking, EventOrder, Reason, Share, Status};
use onsale_statements::statement::{self, Reading};
use onsale_statements::transfers::book::{Transfers, is_manual};
use onsale_statements::transfers::day_of;
use onsale_statements::transfers::lines::{self, Line};
use onsale_statements::{Options, Row};
use onsale_units::Message;
use tokio::sync::Semaphore;

use crate::MoneyAdmin;
use crate::bank_book::{Book, Edit, decimals, is_in_future};

/// From ISO 4217.
const NO_CURRENCY: &str = "XXX";

/// Bounds the memory for unpacked statements.
static READERS: Semaphore = Semaphore::const_new(2);

pub(crate) fn routes(routes: &mut Routes<'_, MoneyAdmin>) {
    routes.add(MoneyAdmin::upload_event_statement);
    routes.add(MoneyAdmin::upload_bank_statement);
}

impl MoneyAdmin {
    /// Records each booking that quotes a reference of the event. After an interruption, the same file records the rest.
    async fn upload_event_statement(
        &self,
        _: &Call,
        UploadEventStatement { event_id, query: options, file }: UploadEventStatement,
    ) -> Answer<StatementResult> {
        let book = Book::of_event(&self.node, event_id).await?;
        add_to_book(book, Some(event_id), options, file).boxed().await
    }

    async fn upload_bank_statement(
        &self,
        call: &Call,
        UploadBankStatement { query: options, file }: UploadBankStatement,
    ) -> Answer<StatementResult> {
        let book = Book::of_organiser(&self.node, options.organiser.clone(), &call.caller)?;
        add_to_book(book, None, options, file).boxed().await
    }
}

async fn add_to_book(
    mut book: Book<'_>,
    event: Option<SaleId>,
    options: StatementOptions,
    file: bytes::Bytes,
) -> Answer<StatementResult> {
    book.is_dry_run = options.dry_run;
    let (mut transfers, unread_events) = book.other_transfers(event).await?;
    if let Some(event) = event {
        transfers.extend(book.transfers_in(event).await?);
    }
    let before = Arc::new(transfers);
    let (found, mut lines, reading) = read(&book, event, &options, file, &before).await?;
    let only_event = event.filter(|_| !options.all_events);
    let mut accepted = Vec::new();
    for mut line in found {
        // The currency may only have been assumed from this event.
        let is_foreign = event.is_some_and(|it| line.is_for_other_events(it))
            && line.booking.orders.iter().any(|it| before[it].price.currency != line.booking.money.currency);
        if is_foreign || line.row.currency == NO_CURRENCY {
            lines.push(plain_line(&line.row, LineOutcome::NoMatch, "upload the file for an event in its currency"));
        } else if is_in_future(book.node, day_of(&line.row)) {
            let detail = "the date is in the future. Check the order of day and month, or upload it once it is booked";
            lines.push(plain_line(&line.row, LineOutcome::Unreadable, detail));
        } else if !(-AMOUNT_MAX..=AMOUNT_MAX).contains(&line.row.amount) {
            lines.push(plain_line(&line.row, LineOutcome::Unreadable, "the amount is too large. Check its column"));
        } else {
            if only_event.is_some_and(|it| line.is_for_other_events(it)) && line.booking.reason().is_none() {
                line.booking.status = Status::Open { reason: Reason::OtherEvent };
            }
            accepted.push(line);
        }
    }
    let (keys, accepted) = blocking(move || (lines::keys(&accepted), Arc::new(accepted))).await?;
    let texts = Vec::from_iter(accepted.iter().map(|it| text_of(&it.row)));
    let to_add = Arc::clone(&accepted);
    let edit: Edit = Arc::new(move |draft| Ok(draft.add_statement(&to_add)));
    let (bookings, sent) = book.update(keys, &before, edit, &texts).await?;
    let orders = Vec::from_iter(sent.iter().map(|it| it.order));
    let after = book.transfers_of(orders).await?;

    let mut outcomes = Outcomes { before: &before, after, only_event, added: BTreeMap::new() };
    let (mut other_debits, mut open) = (0, 0);
    for (line, booking) in accepted.iter().zip(bookings) {
        let Some(booking) = booking else {
            other_debits += 1;
            continue;
        };
        open += u32::from(book.is_stored && booking.reason().is_some());
        lines.extend(outcomes.of_line(&line.row, &booking));
    }
    lines.sort_by_key(|line| line.line);
    let mut counts = BTreeMap::new();
    for line in &lines {
        *counts.entry(line.outcome).or_default() += 1;
    }
    let currencies = lines.iter().map(|it| &it.currency).filter(|it| !it.is_empty());
    Ok(StatementResult {
        decimals: currencies.map(|it| (it.clone(), decimals(it))).collect(),
        report: StatementReport { counts, lines },
        reading,
        other_debits,
        open,
        unread_events: unread_events.iter().map(|id| id.0).collect(),
    })
}

/// Returns the readable and the unreadable lines, and saves the mapping of the columns.
async fn read(
    book: &Book<'_>,
    event: Option<SaleId>,
    options: &StatementOptions,
    file: bytes::Bytes,
    transfers: &Arc<Transfers>,
) -> Answer<(Vec<Line>, Vec<StatementLine>, Reading)> {
    let given = |text: &Option<String>| text.clone().filter(|it| !it.is_empty());
    let date_order = given(&options.date_order).map(|it| it.parse::<onsale_statements::DateOrder>());
    let read_options = Options {
        date_order: date_order.transpose().map_err(Problem::bad_request)?,
        currency: given(&options.currency).or_else(|| default_currency(event, transfers)),
        ..Options::default()
    };
    let account = onsale_units::text::fold(options.account.as_deref().unwrap_or_default()).to_uppercase();
    let mappings = book.node.mappings(&book.organiser, options.mapping.as_deref()).await?;
    let (permit, transfers) = (READERS.acquire().await, Arc::clone(transfers));
    let read = blocking(move || {
        let _permit = permit;
        let mut statement = statement::read(&file, &read_options, &mappings)?;
        for booking in statement.bookings.iter_mut().filter(|it| it.account.is_empty()) {
            booking.account.clone_from(&account);
        }
        Ok((lines::lines(&file, &statement, &transfers), statement, mappings))
    });
    let refuse = |why: Message| Problem::bad_request(onsale_units::message!("payments.statement", why));
    let (lines, statement, mappings) = read.await?.map_err(refuse)?;
    // A caller that knows about mappings gets a proposal from a dry run.
    let wants_proposal = options.dry_run && (event.is_none() || options.all_events || options.mapping.is_some());
    if let Some(why) = statement.reading.refusal().filter(|_| !wants_proposal) {
        return Err(refuse(why).into());
    }
    if let Some(proposal) = statement.reading.mapping.as_ref().filter(|_| !options.dry_run) {
        book.node.save_mapping(&book.organiser, &mappings, &proposal.layout).await?;
    }
    let unreadable = statement.unreadable.into_iter().map(|it| {
        plain_line(&Row { line: it.line, hints: it.text, ..Row::default() }, LineOutcome::Unreadable, it.cause)
    });
    Ok((lines, unreadable.collect(), statement.reading))
}

fn default_currency(event: Option<SaleId>, transfers: &Transfers) -> Option<String> {
    let own = transfers.iter().find(|(order, _)| Some(order.0) == event).map(|it| it.1.price.currency());
    let mut all = transfers.values().map(|it| it.price.currency());
    let only = all.next().filter(|first| all.all(|it| it == *first));
    own.or(only).or(event.map(|_| NO_CURRENCY)).map(str::to_owned)
}

/// Derives each line's outcome from the orders' transfers before and after the upload.
struct Outcomes<'a> {
    before: &'a Transfers,
    /// The orders that were sent money.
    after: Transfers,
    only_event: Option<SaleId>,
    /// The money of earlier lines.
    added: BTreeMap<EventOrder, i64>,
}

impl Outcomes<'_> {
    fn of_line(&mut self, row: &Row, booking: &Booking) -> Vec<StatementLine> {
        let (before, only_event) = (self.before, self.only_event);
        let is_covered = |(event, _): &EventOrder| only_event.is_none_or(|it| it == *event);
        let line = |order: Option<&EventOrder>, amount, outcome: LineOutcome, detail: &str| StatementLine {
            amount,
            order_id: order.map(|(_, id)| id_text(id.0)),
            reference: order.and_then(|it| before.get(it)).map(|it| it.reference.clone()),
            ..plain_line(row, outcome, detail)
        };
        if booking.all_orders().next().is_some() && !booking.all_orders().any(|it| is_covered(&it)) {
            return vec![plain_line(row, LineOutcome::NoMatch, "it belongs to another event")];
        }
        let mut lines = Vec::new();
        for share in booking.shares.iter().filter(|it| is_covered(&it.order)) {
            let (outcome, detail) = self.of_share(share, &row.currency);
            lines.push(line(Some(&share.order), share.amount, outcome, &detail));
        }
        if booking.unassigned() != 0 || lines.is_empty() {
            let is_clear = booking.orders.len() == 1 && booking.reason() != Some(Reason::Ambiguous);
            let order = booking.orders.first().filter(|_| is_clear);
            let entries = order.and_then(|it| before.get(it)).map(|it| &it.entries);
            let has_manual = entries.is_some_and(|all| all.iter().any(|it| is_manual(&it.0)));
            let (outcome, detail) = outcome_of_unassigned(booking.status, has_manual);
            lines.push(line(order, booking.unassigned(), outcome, detail));
        }
        lines
    }

    fn of_share(&mut self, share: &Share, currency: &str) -> (LineOutcome, String) {
        if is_manual(&share.name) {
            let amount = format_amount(share.amount, currency);
            return (
                LineOutcome::RecordedByHand,
                format!("staff recorded {amount}. Check that this is the same money"),
            );
        }
        let Some(before) = self.before.get(&share.order).filter(|it| share.amount > 0 && !it.has(&share.name)) else {
            return (LineOutcome::AlreadyRecorded, String::new());
        };
        // A dry run has no state afterwards.
        let after = self.after.get(&share.order);
        if after.is_some_and(|it| !it.has(&share.name)) {
            return (LineOutcome::Unreadable, "the order has not counted it yet. Upload the file again".into());
        }
        if currency != before.price.currency() {
            let detail = format!("the order is in {}, so the money is unmatched", before.price.currency());
            return (LineOutcome::WrongCurrency, detail);
        }
        let Some(after) = after else { return (LineOutcome::Matched, String::new()) };
        let added = self.added.entry(share.order).or_default();
        let due = before.price.amount - before.received - *added;
        *added += share.amount;
        let difference = format_amount((due - share.amount).abs(), currency);
        if !before.is_awaited && before.is_paid || due <= 0 || !(after.is_awaited || after.is_paid) {
            let detail = "the order was already paid, has ended or can no longer be fulfilled. Refund the money";
            (LineOutcome::RefundDue, detail.into())
        } else if share.amount < due || after.is_awaited {
            (LineOutcome::Underpaid, format!("{difference} is still to be paid"))
        } else if share.amount > due {
            (LineOutcome::Overpaid, format!("the order is paid. Refund {difference}"))
        } else {
            (LineOutcome::Paid, String::new())
        }
    }
}

fn outcome_of_unassigned(status: Status, has_manual_entry: bool) -> (LineOutcome, &'static str) {
    use LineOutcome::*;
    let reason = match status {
        Status::Open { reason } => reason,
        Status::Cancelled => return (Returned, "the bank reversed the credit, so it does not count"),
        Status::PaidBack => return (AlreadyRecorded, "staff paid it back"),
        Status::Dismissed => return (AlreadyRecorded, "staff dismissed it"),
        Status::Recorded | Status::Refund | Status::Replaced => return (AlreadyRecorded, ""),
    };
    match reason {
        Reason::NoMatch | Reason::OtherEvent => (NoMatch, ""),
        Reason::Similar => (Similar, "the reference is not exact. Confirm the order"),
        Reason::Ambiguous => (Ambiguous, "several orders may be meant. Assign each share"),
        Reason::Duplicate if has_manual_entry => {
            (RecordedByHand, "staff may have recorded it. Check that this is the same money")
        }
        Reason::Duplicate => (Ambiguous, "it may repeat a recorded booking. Count it only if it is a second payment"),
        Reason::Returned | Reason::Debit => {
            (Returned, "money went back. Tickets that it paid for are suspended until you decide")
        }
        Reason::Refused => (Unreadable, "not recorded: the order cannot take it"),
    }
}

fn text_of(row: &Row) -> String {
    let text = format!("{} {}", row.hints, row.reference);
    format!("{:.200}", Vec::from_iter(text.split_whitespace()).join(" "))
}

fn plain_line(row: &Row, outcome: LineOutcome, detail: impl Into<Message>) -> StatementLine {
    StatementLine {
        line: row.line,
        booked_on: if row.currency.is_empty() { String::new() } else { day_of(row).to_string() },
        amount: row.amount,
        currency: row.currency.clone(),
        text: text_of(row),
        outcome,
        order_id: None,
        reference: None,
        detail: detail.into(),
    }
}
