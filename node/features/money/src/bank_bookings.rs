//! Lists the bookings in an organiser's bank book. Staff decide the *open* ones, whose money no order has taken.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt as _;
use futures::future::{BoxFuture, join_all};
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Caller};
use onsale_api::operation::Id;
use onsale_api::operations::money::bank_transfers::{
    BankBooking, BankBookings, BookingAction, BookingDecision, BookingOrder, DecideBankBooking, ListBankBookings,
};
use onsale_api::problem::{self, Problem};
use onsale_api::responses::Matter;
use onsale_api::text::id_text;
use onsale_auth::role::Right;
use onsale_core::ids::{OrderId, SaleId};
use onsale_domain::reconciliation::bank::{Booking, Key, ReadBook, Reason, Status, Texts};
use onsale_engine::organisers::Freshness;
use onsale_engine::routing::Router as _;
use onsale_statements::transfers::book::Decision;
use onsale_statements::transfers::date_of;

use crate::MoneyAdmin;
use crate::bank_book::{Book, Edit, decimals, organisers};

const PAGE_SIZE: u32 = 100;
const ATTENTION_TIMEOUT: Duration = Duration::from_secs(1);

pub(crate) fn routes(routes: &mut Routes<'_, MoneyAdmin>) {
    routes.add(MoneyAdmin::list_bank_bookings);
    routes.add(MoneyAdmin::decide_bank_booking);
}

impl MoneyAdmin {
    async fn list_bank_bookings(
        &self,
        call: &Call,
        ListBankBookings { query }: ListBankBookings,
    ) -> Answer<BankBookings> {
        let caller = &call.caller;
        let organisers = Vec::from_iter(organisers(&self.node, caller));
        let organiser =
            onsale_admin::caller::organiser(query.organiser, caller)?.or_else(|| organisers.first().cloned());
        let book =
            Book { node: &self.node, organiser: organiser.unwrap_or_default(), is_stored: true, is_dry_run: false };
        let (skip, limit) = (query.page.saturating_mul(PAGE_SIZE), PAGE_SIZE);
        let read = if query.all { ReadBook::All { skip, limit } } else { ReadBook::Open { skip, limit } };
        let excerpt = book.read(read).await?;
        let total = if query.all { excerpt.count } else { excerpt.open_count };
        Ok(BankBookings {
            bookings: views(&book, caller, &excerpt.bookings, &excerpt.texts).await,
            organiser: book.organiser,
            organisers,
            open: excerpt.open_count,
            next_page: (skip.saturating_add(limit) < total).then(|| query.page + 1),
        })
    }

    async fn decide_bank_booking(
        &self,
        call: &Call,
        DecideBankBooking { booking_id: Id(id), body: request }: DecideBankBooking,
    ) -> Answer<BankBooking> {
        let book = Book::of_organiser(&self.node, request.organiser.clone(), &call.caller)?;
        let reason = "the organiser has no such booking. List the bookings for their IDs";
        let unknown = || Problem::new(problem::Reason::UnknownPath, reason);
        let mut keys = BTreeSet::from([Key::Id { id }.digest()]);
        let by_id = ReadBook::Keys { keys: Vec::from_iter(keys.clone()) };
        let booking = book.read(by_id).await?.bookings.pop().ok_or_else(unknown)?;
        let (decision, number) = (decision_of(&request, booking.money.amount > 0)?, booking.number);
        let orders = match decision {
            Decision::Count { order: Some(order), .. } => vec![order],
            _ => Vec::from_iter(booking.all_orders()),
        };
        keys.extend(orders.iter().map(|&order| Key::Order { order }.digest()));
        let transfers = Arc::new(book.transfers_of(orders).await?);
        let request_id = call.key.0;
        let edit: Edit = Arc::new(move |draft| draft.decide(number, decision, request_id).map(|()| vec![Some(number)]));
        let (mut decided, _) = book.update(keys, &transfers, edit, &[]).await?;
        let decided = decided.pop().flatten().map(Arc::new);
        Ok(views(&book, &call.caller, decided.as_slice(), &Texts::new()).await.pop().ok_or_else(unknown)?)
    }

    /// Returns an issue for each organiser with open bookings. It names the event of the most urgent, or else the
    /// organiser's newest.
    pub fn open_bookings<'a>(&'a self, caller: &'a Caller) -> BoxFuture<'a, Vec<Matter>> {
        Box::pin(async move {
            if !caller.role.may(Right::ReadMoney) {
                return Vec::new();
            }
            let names = self.node.organisers_visible_to(caller);
            let reads = Vec::from_iter(names.into_iter().map(|it| self.open_bookings_of(it).boxed()));
            join_all(reads).await.into_iter().flatten().collect()
        })
    }

    async fn open_bookings_of(&self, organiser: String) -> Option<Matter> {
        let (client, query) = (self.node.organiser_client(), ReadBook::Open { skip: 0, limit: 1 });
        let read = client.query(&organiser, &query, Freshness::Any);
        let excerpt = tokio::time::timeout(ATTENTION_TIMEOUT, read).await.ok()?.ok()?;
        let map = self.node.map();
        let events = excerpt.bookings.first()?.orders.iter().filter_map(|(event, _)| map.sales.get(&event.0));
        let event = events.chain(map.sales.values().rev()).find(|it| it.organiser == organiser)?;
        Some(Matter {
            what: "bank_bookings",
            count: excerpt.open_count.into(),
            event_id: event.sale_id,
            name: event.name.clone(),
            starts_at: self.node.view(event).starts_at_local,
        })
    }
}

fn decision_of(request: &BookingDecision, is_credit: bool) -> Result<Decision, Problem> {
    use BookingAction::*;
    let refuse = |reason: &str| Err(Problem::bad_request(reason));
    let order = match (request.event_id, &request.order_id) {
        (Some(event), Some(order)) => Some((SaleId(event), OrderId(onsale_api::requests::id("order_id", order)?))),
        (None, None) => None,
        _ => return refuse("event_id and order_id: give both or neither"),
    };
    let amount = request.amount;
    match request.action {
        AcceptReversal if is_credit => refuse("action: this booking is a credit. Assign it, pay it back or dismiss it"),
        Assign | PayBack if !is_credit => refuse("action: this booking is a debit. Accept the reversal or dismiss it"),
        Assign | AcceptReversal => Ok(Decision::Count { order, amount }),
        _ if order.is_some() || amount.is_some() => {
            refuse("action: it applies to all unassigned money. Leave out the order and the amount")
        }
        PayBack => Ok(Decision::PayBack),
        Dismiss => Ok(Decision::Dismiss),
        Reopen => Ok(Decision::Reopen),
    }
}

async fn views(book: &Book<'_>, caller: &Caller, bookings: &[Arc<Booking>], texts: &Texts) -> Vec<BankBooking> {
    let orders = Vec::from_iter(bookings.iter().flat_map(|it| it.all_orders()));
    // An event that does not answer must not hide the list.
    let transfers = book.transfers_of(orders).await.unwrap_or_default();
    let has_texts = caller.role.may(Right::Refund) && !texts.is_empty();
    let master = has_texts.then(|| book.node.router().master_file().open().ok()).flatten();
    let (map, actor) = (book.node.map(), SaleId::of_organiser(&book.organiser));
    let view = |booking: &Arc<Booking>| {
        let mut shares = BTreeMap::from_iter(booking.orders.iter().map(|it| (*it, 0)));
        for share in &booking.shares {
            *shares.entry(share.order).or_default() += share.amount;
        }
        let orders = shares.into_iter().map(|((event, order), amount)| {
            let entry = map.sales.get(&event.0).filter(|it| it.organiser == book.organiser);
            BookingOrder {
                event_id: event.0,
                event_name: entry.map(|it| it.name.clone()).unwrap_or_default(),
                order_id: id_text(order.0),
                reference: transfers.get(&(event, order)).map(|it| it.reference.clone()).unwrap_or_default(),
                amount,
            }
        });
        let mut ids = booking.sources.iter().map(|it| &it.bank_id);
        let text = master.as_ref().and_then(|it| Some(it.decrypt_person(actor, texts.get(&booking.id)?).ok()?.name));
        BankBooking {
            booking_id: id_text(booking.id),
            account: booking.account.clone(),
            bank_id: ids.find(|it| !it.is_empty()).cloned().unwrap_or_default(),
            booked_on: date_of(booking.day).to_string(),
            amount: booking.money.amount,
            unassigned: booking.unassigned(),
            currency: booking.money.currency().into(),
            decimals: decimals(booking.money.currency()),
            state: state_name(booking.status),
            reason: booking.reason().map(reason_name),
            text: text.unwrap_or_default(),
            orders: orders.collect(),
        }
    };
    bookings.iter().map(view).collect()
}

fn state_name(status: Status) -> &'static str {
    match status {
        Status::Open { .. } => "open",
        Status::Recorded => "recorded",
        Status::Refund => "refund",
        Status::Cancelled => "cancelled",
        Status::Replaced => "replaced",
        Status::PaidBack => "paid_back",
        Status::Dismissed => "dismissed",
    }
}

fn reason_name(reason: Reason) -> &'static str {
    match reason {
        Reason::NoMatch => "no_match",
        Reason::Similar => "similar",
        Reason::Ambiguous => "ambiguous",
        Reason::Duplicate => "possible_duplicate",
        Reason::Returned => "returned",
        Reason::Debit => "debit",
        Reason::OtherEvent => "other_event",
        Reason::Refused => "refused",
    }
}
