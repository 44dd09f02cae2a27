//! Opens, joins, reports on and closes cash sessions. A session (a *till*) covers one cash drawer from opening to
//! counting. Its organiser stores it as a list of steps.

use std::cmp::Reverse;

use onsale_api::operation::{Answer, Operator};
use onsale_api::problem::{Problem, Reason};
use onsale_api::requests;
use onsale_api::text::{id_text, time_text};
use onsale_auth::role::Right;
use onsale_cluster::map::MapRejection;
use onsale_domain::Feature;
use onsale_domain::command::Service;
use onsale_domain::ids::{IdempotencyKey, SaleId};
use onsale_domain::organiser::tills::{self, Action, GetSession, ListSessions, Session, Step};
use onsale_domain::rejection::Rejection;
use onsale_engine::organisers::Freshness;
use onsale_units::message;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::events::{Caller, TillEvent};
use super::takings::{self, EventTakings, TakingsQuery};
use super::{PaymentMethod, Till, clerk_name, current, find, find_from, is_visible};
use crate::refusals::rejected;
use crate::{Admin, seller};

const AMOUNT_MAX: i64 = 1_000_000_000_000;
const PAGE_SIZE: usize = 30;

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct OpenTill {
    /// The drawer's name. It defaults to the caller's, and must differ from those of the organiser's open sessions.
    #[serde(default)]
    name: String,
    /// An ISO 4217 code, such as EUR.
    currency: String,
    /// The cash in the drawer, in minor units.
    float: i64,
    /// Counts the money of events in test mode instead of real money.
    #[serde(default)]
    test_mode: bool,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MoveCash {
    /// In minor units: positive for cash that is put into the drawer, and negative for cash that is taken out. No more
    /// than the expected cash can be taken out.
    amount: i64,
    /// The reason. It is stored unencrypted, so it should not name a buyer.
    note: String,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct CloseTill {
    /// The cash in the drawer including the float, in minor units.
    counted: i64,
    /// If given, the session closes only if this is still the expected cash.
    expected: Option<i64>,
    /// Closes the session even if events are unavailable. The stored difference then lacks their payments.
    #[serde(default)]
    allow_incomplete: bool,
    /// It is stored unencrypted, so it should not name a buyer.
    #[serde(default)]
    note: String,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TillQuery {
    /// The `next_page` of the previous response.
    page: Option<String>,
}

#[derive(Serialize, JsonSchema)]
pub struct TillList {
    /// The ID of the session that records the caller's payments.
    current: Option<String>,
    open: Vec<TillSession>,
    /// Up to 30, newest first.
    closed: Vec<TillSession>,
    next_page: Option<String>,
}

/// Amounts are in minor units.
#[derive(Serialize, JsonSchema)]
pub struct TillSession {
    till_id: String,
    name: String,
    /// Empty if the platform's own staff opened it.
    organiser: String,
    currency: String,
    decimals: u8,
    test_mode: bool,
    /// Its amount is the float.
    opening: CashRecord,
    movements: Vec<CashRecord>,
    /// Its amount is the counted cash.
    closing: Option<CashRecord>,
    /// The counted cash less the cash that was expected at closing.
    difference: Option<i64>,
}

#[derive(Default, Serialize, JsonSchema)]
pub(crate) struct CashRecord {
    at: String,
    clerk: String,
    amount: i64,
    note: String,
}

#[derive(Serialize, JsonSchema)]
pub struct TillReport {
    session: TillSession,
    cash_taken: i64,
    cash_paid_out: i64,
    /// The float, plus the movements and `cash_taken`, less `cash_paid_out`.
    expected: i64,
    events: Vec<EventTakings>,
    /// The takings of events whose currency or test mode differs from the session's.
    not_counted: Vec<EventTakings>,
    /// The payments that named the session after it was closed. They are in no till.
    after_closing: Vec<EventTakings>,
    /// The events that could not be read. Their payments are missing.
    unavailable: Vec<TillEvent>,
}

impl TillReport {
    /// Returns the number of payments in each event. All of an unavailable event count once it is back.
    fn counted(&self) -> Vec<(SaleId, u32)> {
        let read = self.events.iter().chain(&self.not_counted);
        let read = read.map(|it| (SaleId(it.event.event_id), it.totals.iter().map(|total| total.count).sum::<u32>()));
        read.chain(self.unavailable.iter().map(|it| (SaleId(it.event_id), u32::MAX))).collect()
    }
}

/// Lists the open sessions that the caller may see, and a page of the closed ones.
pub async fn page(admin: &Admin, caller: &Operator, query: &TillQuery) -> Answer<TillList> {
    // The page token is the ID of the page's first session.
    let first = query.page.as_deref().map(|id| requests::id("page", id));
    let query = ListSessions {
        clerk: (!caller.role.may(Right::ReadMoney)).then(|| caller.key_id.clone()),
        first: first.transpose()?.unwrap_or(u128::MAX),
        count: PAGE_SIZE as u16 + 1,
    };
    let owners = admin.record_owners(caller.organiser.as_deref());
    let mut tills = Vec::new();
    for (owner, sessions) in admin.read_each(owners, &query, Freshness::PreferLatest).await {
        let visible = sessions?.into_iter().filter(|it| is_visible(it, caller));
        tills.extend(visible.map(|session| Till { organiser: owner.clone(), session }));
    }
    tills.sort_by_key(|till| Reverse(till.session.id));
    let is_open = |till: &Till| till.session.closing().is_none();
    let (open, closed): (Vec<Till>, Vec<Till>) = tills.into_iter().partition(is_open);
    let view = |till| view(admin, till);
    Ok(TillList {
        current: current(&open, caller).map(|till| id_text(till.session.id)),
        next_page: closed.get(PAGE_SIZE).map(|till| id_text(till.session.id)),
        open: open.iter().map(view).collect(),
        closed: closed.iter().take(PAGE_SIZE).map(view).collect(),
    })
}

pub async fn open(caller: &Caller, key: IdempotencyKey, body: OpenTill) -> Answer<TillSession> {
    requests::validate_text("name", &body.name, false)?;
    let currency = body.currency.trim().to_uppercase();
    if onsale_units::currency::exponent(&currency).is_none() {
        return Err(Problem::bad_request("currency: must be an ISO 4217 code, such as EUR").into());
    }
    let session = Session {
        id: key.0,
        name: match body.name.trim() {
            "" => clerk_name(&caller.admin, &caller.by.key_id),
            name => name.to_owned(),
        },
        partner: seller(&caller.by).0,
        currency,
        test_mode: body.test_mode,
        steps: Vec::new(),
    };
    let mut step = step(caller, key, Action::Open);
    step.amount = in_range("float", body.float, 0)?;
    let (organiser, query) = (caller.by.tenant().to_owned(), GetSession { id: key.0 });
    if caller.admin.other_owner(&organiser, &query).await.is_some() {
        return Err(rejected(MapRejection::BadValue).into());
    }
    let session = session.into();
    append(caller, Till { organiser, session }, step).await
}

pub async fn join(caller: &Caller, key: IdempotencyKey, id: u128) -> Answer<TillSession> {
    let till = find(&caller.admin, &caller.by, id).await?;
    append(caller, till, step(caller, key, Action::Join)).await
}

pub async fn move_cash(caller: &Caller, key: IdempotencyKey, id: u128, body: MoveCash) -> Answer<TillSession> {
    let till = find(&caller.admin, &caller.by, id).await?;
    requests::validate_text("note", &body.note, true)?;
    let (amount, note) = (in_range("amount", body.amount, -AMOUNT_MAX)?, body.note);
    if amount == 0 {
        return Err(Problem::bad_request(message!("till.zero")).into());
    }
    // A retry must not fail because of the cash that its first attempt removed.
    let is_new = till.session.closing().is_none() && till.session.steps.iter().all(|step| step.call != key.0);
    if amount < 0 && is_new {
        let report = report(caller, id).await?;
        // The takings of an unavailable event may be in the drawer.
        if report.unavailable.is_empty() && report.expected + amount < 0 {
            let problem = Problem::new(Reason::Conflict, message!("till.short")).permanent();
            return Err(problem.with("expected", report.expected).into());
        }
    }
    let mut step = step(caller, key, Action::MoveCash);
    (step.amount, step.note) = (amount, note);
    append(caller, till, step).await
}

pub async fn close(caller: &Caller, key: IdempotencyKey, id: u128, body: CloseTill) -> Answer<TillSession> {
    let till = find(&caller.admin, &caller.by, id).await?;
    requests::validate_text("note", &body.note, false)?;
    let (amount, note) = (in_range("counted", body.counted, 0)?, body.note);
    let report = report(caller, id).await?;
    let (expected, is_open) = (report.expected, till.session.closing().is_none());
    // These checks are skipped for a closed session, so that retrying a successful close does not fail them.
    if is_open
        && !body.allow_incomplete
        && let Some(event) = report.unavailable.first()
    {
        let problem = Problem::new(Reason::Conflict, message!("till.incomplete"));
        return Err(problem.with("event_id", event.event_id).into());
    }
    if is_open && body.expected.is_some_and(|amount| amount != expected) {
        let problem = Problem::new(Reason::TillChanged, message!("till.changed"));
        return Err(problem.with("expected", expected).into());
    }
    let is_final = Feature::FinalClosings.is_active_at(caller.admin.map().log_level());
    let counted = Some(report.counted()).filter(|it| is_final && it.len() <= tills::COUNTED_EVENTS_MAX);
    let step = Step { amount, expected, counted, note, ..step(caller, key, Action::Close) };
    append(caller, till, step).await
}

pub async fn report(caller: &Caller, id: u128) -> Answer<TillReport> {
    let query = TakingsQuery { till_id: Some(id_text(id)), ..TakingsQuery::default() };
    let all = takings::of_all(caller, &query).await?;
    let till = find(&caller.admin, &caller.by, id).await?;
    let mut after_closing = Vec::new();
    if till.session.closing().is_some_and(|it| it.counted.is_some()) {
        let query = TakingsQuery { after_closing: true, ..query };
        after_closing = Box::pin(takings::of_all(caller, &query)).await?.events;
    }
    let session = view(&caller.admin, &till);
    let (events, not_counted): (Vec<EventTakings>, Vec<EventTakings>) = all.events.into_iter().partition(|it| {
        (&it.currency, it.decimals, it.event.test_mode) == (&session.currency, session.decimals, session.test_mode)
    });
    let cash = events.iter().flat_map(|event| &event.totals).filter(|total| total.method == PaymentMethod::Cash);
    let (cash_taken, cash_paid_out) =
        cash.fold((0_i64, 0_i64), |(taken, paid), total| (taken + total.taken, paid + total.paid_out));
    let moved: i64 = session.movements.iter().map(|it| it.amount).sum();
    // The float is the cash at opening. With a float of 100, 50 removed, 300 taken and 20 refunded, expect 330.
    let expected = session.opening.amount + moved + cash_taken - cash_paid_out;
    // A reset deletes test payments, but a closed session keeps the amount with which it was closed.
    let may_be_reset = session.test_mode && cash_taken == 0 && cash_paid_out == 0;
    let expected = match (&session.closing, session.difference) {
        (Some(closing), Some(difference)) if may_be_reset => closing.amount - difference,
        _ => expected,
    };
    Ok(TillReport {
        session,
        cash_taken,
        cash_paid_out,
        expected,
        events,
        not_counted,
        after_closing,
        unavailable: all.unavailable,
    })
}

fn in_range(field: &str, amount: i64, min: i64) -> Result<i64, Problem> {
    if !(min..=AMOUNT_MAX).contains(&amount) {
        let reason = format!("{field}: must be between {min} and {AMOUNT_MAX} minor units");
        return Err(Problem::bad_request(reason));
    }
    Ok(amount)
}

fn step(caller: &Caller, key: IdempotencyKey, action: Action) -> Step {
    Step { action, call: key.0, clerk: caller.by.key_id.clone(), at_ms: caller.admin.now_ms(), ..Step::default() }
}

async fn append(caller: &Caller, till: Till, step: Step) -> Answer<TillSession> {
    let (admin, owner) = (&*caller.admin, till.organiser.as_str());
    let mut appended = Session::clone(&till.session);
    appended.steps.push(step.clone());
    let change = Box::new(Session { steps: vec![step], ..Session::clone(&till.session) });
    let errors = [
        (tills::INVALID, MapRejection::BadValue),
        (tills::NAME_IN_USE, MapRejection::TillAlreadyOpen),
        (tills::CLOSED, MapRejection::TillClosed),
        (Rejection::TooMuchToKeep { max: 0 }, MapRejection::TillLimitReached),
    ];
    // Colleagues who join the session handle money as its partner.
    admin.add_house_box_office(&caller.by).await?;
    let command = Service::AppendToTill { change };
    admin.write_record(owner, command, &errors).await?;
    admin.known_tills.update(owner, appended.into());
    let stored = find_from(admin, &caller.by, owner, till.session.id).await;
    // The step has taken effect, so an error must not suggest otherwise.
    let stored = stored.map_err(|_| Problem::unknown_outcome())?;
    Ok(view(admin, &stored))
}

fn view(admin: &Admin, till: &Till) -> TillSession {
    let (organiser, till) = (till.organiser.clone(), &till.session);
    let record = |step: &Step| CashRecord {
        at: time_text(step.at_ms),
        clerk: clerk_name(admin, &step.clerk),
        amount: step.amount,
        note: step.note.clone(),
    };
    let steps = till.steps.iter();
    let movements = steps.filter(|step| step.action == Action::MoveCash);
    TillSession {
        till_id: id_text(till.id),
        name: till.name.clone(),
        organiser,
        currency: till.currency.clone(),
        decimals: onsale_units::currency::exponent(&till.currency).unwrap_or(0) as u8,
        test_mode: till.test_mode,
        opening: till.steps.first().map(record).unwrap_or_default(),
        movements: movements.map(record).collect(),
        closing: till.closing().map(record),
        difference: till.closing().map(|step| step.amount - step.expected),
    }
}
