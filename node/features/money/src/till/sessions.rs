//! Opens, joins, reports on and closes cash sessions. A session (a *till*) covers one cash drawer from opening to
//! counting. Its organiser stores it as a list of steps.

use std::cmp::Reverse;

use onsale_admin::LocalNode;
use onsale_admin::commands::seller;
use onsale_admin::refusals::rejected;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::operation::Id;
use onsale_api::operations::money::till::{
    CashRecord, CloseCashSession, GetTillReport, JoinTill, ListTills, OpenCashSession, PaymentMethod,
    RecordCashMovement, TakingsQuery, TillList, TillReport, TillSession,
};
use onsale_api::problem::{Problem, Reason};
use onsale_api::requests;
use onsale_api::text::{id_text, time_text};
use onsale_auth::role::Right;
use onsale_core::features::Feature;
use onsale_core::rejection::Rejection;
use onsale_domain::box_office::tills;
use onsale_domain::box_office::tills::{Action, GetSession, ListSessions, Session, Step};
use onsale_domain::command::Service;
use onsale_engine::organisers::Freshness;
use onsale_map::MapRejection;
use onsale_units::message;

use super::{Till, clerk_name, current, is_visible};
use crate::MoneyAdmin;

const AMOUNT_MAX: i64 = 1_000_000_000_000;
const PAGE_SIZE: usize = 30;

pub(crate) fn routes(routes: &mut Routes<'_, MoneyAdmin>) {
    routes.add(MoneyAdmin::list_tills);
    routes.add(MoneyAdmin::open_cash_session);
    routes.add(MoneyAdmin::get_till_report);
    routes.add(MoneyAdmin::join_till);
    routes.add(MoneyAdmin::record_cash_movement);
    routes.add(MoneyAdmin::close_cash_session);
}

impl MoneyAdmin {
    async fn get_till_report(
        &self,
        call: &Call,
        GetTillReport { till_id: Id(id) }: GetTillReport,
    ) -> Answer<TillReport> {
        self.till_report(call, id).await
    }

    /// Lists the open sessions that the caller may see, and a page of the closed ones.
    async fn list_tills(&self, call: &Call, ListTills { query }: ListTills) -> Answer<TillList> {
        let caller = &call.caller;
        let node = &*self.node;
        // The page token is the ID of the page's first session.
        let first = query.page.as_deref().map(|id| requests::id("page", id));
        let query = ListSessions {
            clerk: (!caller.role.may(Right::ReadMoney)).then(|| caller.key_id.clone()),
            first: first.transpose()?.unwrap_or(u128::MAX),
            count: PAGE_SIZE as u16 + 1,
        };
        let owners = node.record_owners(caller.organiser.as_deref());
        let mut tills = Vec::new();
        for (owner, sessions) in node.read_each(owners, &query, Freshness::PreferLatest).await {
            let visible = sessions?.into_iter().filter(|it| is_visible(it, caller));
            tills.extend(visible.map(|session| Till { organiser: owner.clone(), session }));
        }
        tills.sort_by_key(|till| Reverse(till.session.id));
        let is_open = |till: &Till| till.session.closing().is_none();
        let (open, closed): (Vec<_>, Vec<_>) = tills.into_iter().partition(is_open);
        let view = |till| view(node, till);
        Ok(TillList {
            current: current(&open, caller).map(|till| id_text(till.session.id)),
            next_page: closed.get(PAGE_SIZE).map(|till| id_text(till.session.id)),
            open: open.iter().map(view).collect(),
            closed: closed.iter().take(PAGE_SIZE).map(view).collect(),
        })
    }

    async fn open_cash_session(&self, call: &Call, OpenCashSession { body }: OpenCashSession) -> Answer<TillSession> {
        requests::validate_text("name", &body.name)?;
        let currency = body.currency.trim().to_uppercase();
        if onsale_units::currency::exponent(&currency).is_none() {
            return Err(Problem::bad_request("currency: must be an ISO 4217 code, such as EUR").into());
        }
        let session = Session {
            id: call.key.0,
            name: match body.name.trim() {
                "" => clerk_name(&self.node, &call.caller.key_id),
                name => name.to_owned(),
            },
            partner: seller(&call.caller).0,
            currency,
            test_mode: body.test_mode,
            steps: Vec::new(),
        };
        let mut step = self.till_step(call, Action::Open);
        step.amount = in_range("float", body.float, 0)?;
        let (organiser, query) = (call.caller.tenant().to_owned(), GetSession { id: call.key.0 });
        if self.node.other_owner(&organiser, &query).await.is_some() {
            return Err(rejected(MapRejection::BadValue).into());
        }
        self.append_step(call, Till { organiser, session: session.into() }, step).await
    }

    async fn join_till(&self, call: &Call, JoinTill { till_id: Id(id) }: JoinTill) -> Answer<TillSession> {
        let till = self.find_till(&call.caller, id).await?;
        self.append_step(call, till, self.till_step(call, Action::Join)).await
    }

    async fn record_cash_movement(
        &self,
        call: &Call,
        RecordCashMovement { till_id: Id(id), body }: RecordCashMovement,
    ) -> Answer<TillSession> {
        let till = self.find_till(&call.caller, id).await?;
        requests::require_text("note", &body.note)?;
        let (amount, note) = (in_range("amount", body.amount, -AMOUNT_MAX)?, body.note);
        if amount == 0 {
            return Err(Problem::bad_request(message!("till.zero")).into());
        }
        // A retry must not fail because of the cash that its first attempt removed.
        let is_new = till.session.closing().is_none() && till.session.steps.iter().all(|step| step.call != call.key.0);
        if amount < 0 && is_new {
            let report = self.till_report(call, id).await?;
            // The takings of an unavailable event may be in the drawer.
            if report.unavailable.is_empty() && report.expected + amount < 0 {
                let problem = Problem::new(Reason::Conflict, message!("till.short")).permanent();
                return Err(problem.with("expected", report.expected).into());
            }
        }
        let mut step = self.till_step(call, Action::MoveCash);
        (step.amount, step.note) = (amount, note);
        self.append_step(call, till, step).await
    }

    async fn close_cash_session(
        &self,
        call: &Call,
        CloseCashSession { till_id: Id(id), body }: CloseCashSession,
    ) -> Answer<TillSession> {
        let till = self.find_till(&call.caller, id).await?;
        requests::validate_text("note", &body.note)?;
        let (amount, note) = (in_range("counted", body.counted, 0)?, body.note);
        let report = self.till_report(call, id).await?;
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
        let records_counts = Feature::FinalClosings.is_active_at(self.node.map().log_level());
        let counted = Some(report.counted()).filter(|it| records_counts && it.len() <= tills::COUNTED_EVENTS_MAX);
        let step = Step { amount, expected, counted, note, ..self.till_step(call, Action::Close) };
        self.append_step(call, till, step).await
    }

    async fn till_report(&self, call: &Call, id: u128) -> Answer<TillReport> {
        let query = TakingsQuery { till_id: Some(id_text(id)), ..TakingsQuery::default() };
        let all = self.all_takings(call, &query).await?;
        let till = self.find_till(&call.caller, id).await?;
        let mut after_closing = Vec::new();
        if till.session.closing().is_some_and(|it| it.counted.is_some()) {
            let query = TakingsQuery { after_closing: true, ..query };
            after_closing = Box::pin(self.all_takings(call, &query)).await?.events;
        }
        let session = view(&self.node, &till);
        let (events, not_counted): (Vec<_>, Vec<_>) = all.events.into_iter().partition(|it| {
            (&it.currency, it.decimals, it.event.test_mode) == (&session.currency, session.decimals, session.test_mode)
        });
        let cash = events.iter().flat_map(|event| &event.totals).filter(|total| total.method == PaymentMethod::Cash);
        let (cash_taken, cash_paid_out) =
            cash.fold((0_i64, 0_i64), |(taken, paid), total| (taken + total.taken, paid + total.paid_out));
        let moved: i64 = session.movements.iter().map(|it| it.amount).sum();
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

    fn till_step(&self, call: &Call, action: Action) -> Step {
        Step {
            action,
            call: call.key.0,
            clerk: call.caller.key_id.clone(),
            at_ms: self.node.now_ms(),
            ..Step::default()
        }
    }

    async fn append_step(&self, call: &Call, till: Till, step: Step) -> Answer<TillSession> {
        let owner = till.organiser.as_str();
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
        self.node.add_house_box_office(&call.caller).await?;
        self.node.write_record(owner, Service::AppendToTill { change }, &errors).await?;
        self.known_tills.update(owner, appended.into());
        let stored = self.find_till_from(&call.caller, owner, till.session.id).await;
        // The step has taken effect, so an error must not suggest otherwise.
        let stored = stored.map_err(|_| Problem::unknown_outcome())?;
        Ok(view(&self.node, &stored))
    }
}

fn in_range(field: &str, amount: i64, min: i64) -> Result<i64, Problem> {
    if !(min..=AMOUNT_MAX).contains(&amount) {
        return Err(Problem::bad_request(format!("{field}: must be between {min} and {AMOUNT_MAX} minor units")));
    }
    Ok(amount)
}

fn view(node: &LocalNode, till: &Till) -> TillSession {
    let (organiser, till) = (till.organiser.clone(), &till.session);
    let record = |step: &Step| CashRecord {
        at: time_text(step.at_ms),
        clerk: clerk_name(node, &step.clerk),
        amount: step.amount,
        note: step.note.clone(),
    };
    let movements = till.steps.iter().filter(|step| step.action == Action::MoveCash);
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
