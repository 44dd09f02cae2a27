//! `SessionService`: many calls per message, many messages outstanding, for big partners.
//!
//! One object drives a stream both ways: polled for answers, it also reads requests. So requests
//! are read only while answers are taken, and a partner that stops reading is not read from.
//! A partner whose calls are refused is read no faster than the node means to refuse: a flood costs what
//! that costs, and fills the partner's own connection.
//! Calls of one sale reach its owner in the sequence they came (after a leadership change, those
//! that are sent again may come later than their neighbours, and so does a join that waits for a CAPTCHA service).

mod replies;
pub(crate) mod split;

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use actors::calls::Calls;
use actors::codec::record;
use actors::trace::Context as TraceContext;
use domain::ids::SaleId;
use domain::rejection::Rejection;
use futures::Stream;
use futures::future::BoxFuture;
use onsale_auth::{Bound, Caller};
use onsale_engine::gateway::{Entry, Gateway};
use onsale_engine::input::{self, NotTaken, Stamp, ToRecord};
use onsale_engine::routing::peer::Reader;
use onsale_engine::trace::{CallSpan, STATE_HEADER, TRACE_HEADER};
use proto::channel::v1::session_call::Call;
use proto::channel::v1::session_result::Result as Outcome;
use proto::channel::v1::session_service_server::SessionService;
use proto::channel::v1::{
    FailureReason, SessionCall, SessionFailed, SessionRequest, SessionResponse, StatusManyRequest,
};
use tokio::time::{Instant, Sleep, sleep};
use tonic::{Code, Request, Response, Status, Streaming};
use tonic_types::FieldViolation;

use self::replies::{Pages, Replies};
use self::split::{ForSale, Splitter};
use crate::ending::ending;
use crate::meter::Counted;
use crate::metrics::{Form, Method};
use crate::payment_page::Page;
use crate::waiting_room::{Admission, Check, Obstacle, Unmet, VISITORS_MAX};
use crate::{Partners, deadline, policy, status, unary};

/// The session service of a node.
#[derive(Clone)]
pub struct Sessions {
    pub partners: Partners,
    pub admission: Admission,
}

#[tonic::async_trait]
impl SessionService for Sessions {
    type SessionStream = Session;

    async fn session(
        &self,
        request: Request<Streaming<SessionRequest>>,
    ) -> Result<Response<Session>, Status> {
        let partners = self.partners.clone();
        let caller = partners.caller(&request)?;
        let ends_after = deadline::timeout(request.metadata())?;
        let ending = ending(&partners, Method::SESSION, caller.clone(), None, ends_after);
        let stamp = Stamp::of(&caller);
        let header = |name| request.metadata().get(name)?.to_str().ok();
        let asked = partners
            .tracer
            .asked(header(TRACE_HEADER), || header(STATE_HEADER));
        Ok(Response::new(Session {
            asked,
            traced: None,
            gateway: partners.gateway.entered_by(Entry::Session),
            counted: Counted::begin(&partners.metrics, Method::SESSION),
            requests: request.into_inner(),
            reading: true,
            ending: Box::pin(ending),
            until: deadline::of_stream(ends_after),
            end: None,
            splitter: Splitter::new(stamp, Arc::clone(&partners.pass_keys)),
            admission: self.admission.clone(),
            replies: Replies::new(partners.config.session_calls),
            refused: 0,
            rest: None,
            key_checked_at: partners.door.version(),
            caller,
            stamp,
            scratch: Vec::new(),
            partners,
        }))
    }
}

/// One partner's stream.
pub struct Session {
    partners: Partners,
    admission: Admission,
    gateway: Gateway,
    counted: Counted,
    caller: Caller,
    stamp: Stamp,
    /// The version of the keys that the caller's was last checked against.
    key_checked_at: u64,
    requests: Streaming<SessionRequest>,
    reading: bool,
    /// Resolves when the stream is over by itself: its deadline, or the node goes down.
    ending: BoxFuture<'static, Status>,
    /// No call is worth trying any more after this: nobody would be there to be told.
    until: Option<Instant>,
    /// Told once what is outstanding has been answered.
    end: Option<Status>,
    splitter: Splitter,
    replies: Replies,
    /// Calls refused whose share of the rate of refusals is still to be had, and until when nothing is read
    /// for want of it.
    refused: usize,
    rest: Option<Pin<Box<Sleep>>>,
    scratch: Vec<u8>,
    /// Whose trace each message is part of, where the stream asked for it.
    asked: Option<TraceContext>,
    /// The span of the message that is being taken.
    traced: Option<Arc<CallSpan>>,
}

impl Session {
    fn poll_response(
        &mut self,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<SessionResponse, Status>>> {
        loop {
            if let Poll::Ready(response) = self.replies.poll_message(cx) {
                return Poll::Ready(Some(Ok(response)));
            }
            if !self.reading {
                if !self.replies.is_idle() {
                    return Poll::Pending;
                }
                let end = self.end.take();
                let code = end.as_ref().map_or(Code::Ok, Status::code);
                self.counted.ended(code);
                return Poll::Ready(end.map(Err));
            }
            if let Poll::Ready(status) = self.ending.as_mut().poll(cx) {
                self.stop_reading(Some(status));
                continue;
            }
            if self.poll_pace(cx).is_pending() {
                return Poll::Pending;
            }
            match Pin::new(&mut self.requests).poll_next(cx) {
                Poll::Ready(Some(Ok(request))) => match self.take(request) {
                    Ok(None) => {}
                    Ok(Some(response)) => return Poll::Ready(Some(Ok(response))),
                    Err(status) => self.stop_reading(Some(status)),
                },
                Poll::Ready(Some(Err(told))) => {
                    let bytes_max = self.partners.config.message_bytes_max;
                    let reasoned = status::of_transport(&told, bytes_max);
                    self.stop_reading(Some(reasoned.unwrap_or(told)));
                }
                Poll::Ready(None) => self.stop_reading(None),
                Poll::Pending => return Poll::Pending,
            }
        }
    }

    fn stop_reading(&mut self, end: Option<Status>) {
        self.reading = false;
        self.traced = None;
        self.submit_gathered();
        self.end = self.end.take().or(end);
    }

    /// Takes one message; returns answers that are there at once.
    fn take(&mut self, request: SessionRequest) -> Result<Option<SessionResponse>, Status> {
        self.check_key()?;
        self.partners.metrics.observe_session_message();
        let SessionRequest { calls, packed } = request;
        let level = self.partners.router.log_level();
        self.splitter.follow_level(level);
        self.splitter.follow_shedder(&self.partners.shedder);
        let tracer = &self.partners.tracer;
        let traced = tracer.message("session_message", self.asked.as_ref());
        if traced.is_some() || !calls.is_empty() {
            self.submit_gathered();
        }
        self.traced = traced;
        let mut response = SessionResponse::default();
        if !calls.is_empty() {
            self.take_nested(calls);
            if let Some((refused, count)) = self.splitter.take_refused() {
                self.observe_refusals(count);
                response.results.extend(replies::results(&refused, None));
            }
        }
        if !packed.is_empty() {
            self.take_packed(&packed)?;
            if let Some((refused, count)) = self.splitter.take_refused() {
                self.observe_refusals(count);
                response.packed = refused;
            }
        }
        self.traced = None;
        let is_answered = !response.results.is_empty() || !response.packed.is_empty();
        Ok(is_answered.then_some(response))
    }

    fn take_packed(&mut self, packed: &[u8]) -> Result<(), Status> {
        let busy_ms = self.partners.config.busy_retry_ms;
        let gathered = self.splitter.collected();
        let mut admitted = self.replies.room().saturating_sub(gathered);
        let mut wait_ms = busy_ms;
        if self.partners.limit.is_on() {
            let calls = split::count(packed);
            if let Err(over) = self.partners.limit.check(self.stamp.partner, calls) {
                admitted = 0;
                wait_ms = millis(over.retry_after);
            }
        }
        if let Err(cut_off) = self.splitter.packed(packed, admitted, wait_ms) {
            self.splitter.truncate(gathered);
            let violation = FieldViolation::new("packed", cut_off.to_string());
            return Err(status::bad_request(vec![violation]));
        }
        if self.traced.is_some() || !self.splitter.is_scattered() {
            self.submit(false, None);
        }
        Ok(())
    }

    /// Submits the packed calls that were kept so that messages which had already arrived could join them. A sale's
    /// calls travel together, at a cost that hardly depends on their number.
    fn submit_gathered(&mut self) {
        if self.splitter.collected() > 0 {
            self.submit(false, None);
        }
    }

    fn take_nested(&mut self, calls: Vec<SessionCall>) {
        let mut room = self.replies.room();
        let mut wait_ms = self.partners.config.busy_retry_ms;
        if let Err(over) = self.partners.limit.check(self.stamp.partner, calls.len()) {
            room = 0;
            wait_ms = millis(over.retry_after);
        }
        let mut pages = Pages::new();
        for SessionCall { call_id, mut call } in calls {
            let class = call.as_ref().and_then(policy::class_of_nested);
            if let Err(shed) = self.partners.shedder.admit(class) {
                self.splitter
                    .refuse(call_id, FailureReason::Busy, shed.retry_after_ms);
                continue;
            }
            let is_unary_only = match &call {
                Some(Call::StartPayment(start)) => {
                    start.contact.is_some() || !start.holders.is_empty()
                }
                Some(Call::Join(join)) => {
                    join.contact.is_some() || !join.holders.is_empty() || join.rejoin
                }
                _ => false,
            };
            if is_unary_only && room > 0 {
                let why = "a session does not accept a contact, holders or `rejoin`. Send this request as a unary call";
                let violations = vec![FieldViolation::new("call", why)];
                room -= self.keep_out(call_id, Obstacle::Malformed(violations));
                continue;
            }
            if let Some(Call::StartPayment(start)) = &mut call {
                match Page::of(start, &self.partners) {
                    Ok(page) if page.must_be_offered().is_err() => {
                        let wait_ms = status::HELD_OFF_RETRY_MS;
                        self.splitter.refuse(call_id, FailureReason::Busy, wait_ms);
                        continue;
                    }
                    Ok(page) => _ = pages.insert(call_id, page),
                    Err(_) if room == 0 => {}
                    Err(violations) => {
                        room -= self.keep_out(call_id, Obstacle::Malformed(violations));
                        continue;
                    }
                }
            }
            let mut check = None;
            if room > 0
                && let Some(Call::Join(join)) = &mut call
            {
                match self.partners.let_join(self.stamp, join) {
                    Ok(due) => check = due,
                    Err(obstacle) => {
                        room -= self.keep_out(call_id, obstacle);
                        continue;
                    }
                }
            }
            let request: Option<&dyn ToRecord> = match &call {
                Some(Call::PlaceHold(request)) => Some(request),
                Some(Call::ExtendHold(request)) => Some(request),
                Some(Call::ReleaseHold(request)) => Some(request),
                Some(Call::ConfirmHold(request)) => Some(request),
                Some(Call::CancelOrder(request)) => Some(request),
                Some(Call::Join(request)) => Some(request),
                Some(Call::Leave(request)) => Some(request),
                Some(Call::StartPayment(request)) => Some(request),
                Some(Call::Status(_)) | None => None,
            };
            if let Some(Call::Status(request)) = call {
                room = room.saturating_sub(self.tell_places(call_id, request, room, wait_ms));
                continue;
            }
            self.scratch.clear();
            let keys = self.partners.pass_keys.as_ref();
            match request.map(|request| {
                let sale = SaleId(request.event_id());
                input::take(request, self.stamp, keys, &mut self.scratch).map(|()| sale)
            }) {
                Some(Err(NotTaken::PassInvalid(fault))) => {
                    self.splitter
                        .reject(call_id, Rejection::PassInvalid { fault });
                }
                None => self.splitter.refuse(call_id, FailureReason::BadRequest, 0),
                Some(_) if room == 0 => {
                    self.splitter.refuse(call_id, FailureReason::Busy, wait_ms);
                }
                Some(Err(NotTaken::Malformed(violations))) => {
                    room -= self.keep_out(call_id, Obstacle::Malformed(violations));
                }
                Some(Ok(_)) if self.says_too_much() => {
                    let why = "uses a feature that is unavailable until the cluster's upgrade is \
                         finished";
                    let violations = vec![FieldViolation::new("call", why)];
                    room -= self.keep_out(call_id, Obstacle::Malformed(violations));
                }
                Some(Ok(sale)) => {
                    room -= 1;
                    match check {
                        None => self.splitter.record(sale, call_id, &self.scratch),
                        Some(check) => self.join_after(check, sale, call_id),
                    }
                }
            }
        }
        let pages = (!pages.is_empty()).then(|| Arc::new(pages));
        self.submit(true, pages);
    }

    /// Sends the record just made to its sale once its CAPTCHA has passed, beside the stream.
    fn join_after(&mut self, check: Check, sale: SaleId, call_id: u32) {
        let errand = self.replies.send_for(call_id, 1);
        let (gateway, record, until) =
            (self.gateway.clone(), self.scratch.clone(), self.deadline());
        self.partners.metrics.observe_session_calls(Form::Nested, 1);
        tokio::spawn(async move {
            errand.answer(match check.finish(until).await {
                Ok(()) => {
                    let answer = unary::ask(&gateway, sale, record, until, None).await;
                    replies::result(answer, None, None)
                }
                Err(Unmet::Challenge(asked)) => Outcome::Challenge(asked),
                Err(Unmet::Failed(reason, retry_after_ms)) => Outcome::Failed(SessionFailed {
                    reason: reason.into(),
                    retry_after_ms,
                    detail: "the CAPTCHA was not checked".into(),
                }),
            });
        });
    }

    /// Returns whether the record just made says what the cluster's upgrade has not come to.
    fn says_too_much(&self) -> bool {
        let header = record::split(&self.scratch).map(|(header, _)| header);
        header.is_some_and(|header| header.level() > self.partners.router.log_level())
    }

    /// Tells a partner what is in the way of a call; returns how many calls that counts for.
    fn keep_out(&mut self, call_id: u32, obstacle: Obstacle) -> usize {
        let said = match obstacle {
            Obstacle::UnknownEvent => {
                self.splitter
                    .refuse(call_id, FailureReason::UnknownEvent, 0);
                return 0;
            }
            Obstacle::OverLimit(over) => {
                let wait_ms = millis(over.retry_after);
                self.splitter.refuse(call_id, FailureReason::Busy, wait_ms);
                return 0;
            }
            Obstacle::PassInvalid(fault) => {
                self.splitter
                    .reject(call_id, Rejection::PassInvalid { fault });
                return 0;
            }
            Obstacle::Malformed(violations) => Outcome::Failed(SessionFailed {
                reason: FailureReason::BadRequest.into(),
                retry_after_ms: 0,
                detail: status::said(&violations),
            }),
            Obstacle::Challenge(asked) => Outcome::Challenge(asked),
        };
        self.observe_refusals(1);
        self.replies.send_for(call_id, 1).answer(said);
        1
    }

    /// Reads places beside the stream; returns how many calls that counts for.
    fn tell_places(
        &mut self,
        call_id: u32,
        request: StatusManyRequest,
        room: usize,
        wait_ms: u32,
    ) -> usize {
        let calls = request.visitors.len();
        if !(1..=VISITORS_MAX).contains(&calls) {
            self.splitter.refuse(call_id, FailureReason::BadRequest, 0);
            return 0;
        }
        if calls > room {
            self.splitter.refuse(call_id, FailureReason::Busy, wait_ms);
            return 0;
        }
        let errand = self.replies.send_for(call_id, calls as u32);
        let reader = Reader {
            partner: self.stamp.partner,
            channel: self.stamp.channel,
            // Who opens a session sells for all.
            bound: Bound::default(),
        };
        let until = self.deadline();
        let admission = self.admission.clone();
        tokio::spawn(async move {
            let told = admission.session_status(reader, request, until).await;
            errand.answer(match told {
                Ok(places) => Outcome::Status(places),
                Err(status) => Outcome::Failed(SessionFailed {
                    reason: why(&status).into(),
                    retry_after_ms: wait_ms,
                    detail: status.message().to_owned(),
                }),
            });
        });
        calls
    }

    /// Of a call that comes now.
    fn deadline(&self) -> Instant {
        let allowed = Instant::now() + self.partners.config.timeout;
        self.until.map_or(allowed, |until| until.min(allowed))
    }

    fn submit(&mut self, nested: bool, pages: Option<Arc<Pages>>) {
        let deadline = self.deadline();
        let mut calls = 0;
        for ForSale {
            sale,
            records,
            call_ids,
        } in self.splitter.take_sales()
        {
            let answers = (self.replies).expect(call_ids.len(), nested, &pages, &self.traced);
            calls += call_ids.len();
            self.gateway.submit_traced(
                sale,
                Calls {
                    records,
                    call_ids,
                    deadline,
                    answers,
                    trace: None,
                },
                self.traced.clone(),
            );
        }
        let form = if nested { Form::Nested } else { Form::Packed };
        self.partners.metrics.observe_session_calls(form, calls);
    }

    fn observe_refusals(&mut self, count: u32) {
        self.partners.metrics.observe_session_refusals(count);
        self.refused += count as usize;
    }

    /// Ready when the refusals of before have had their time.
    fn poll_pace(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        loop {
            if let Some(rest) = &mut self.rest {
                ready!(rest.as_mut().poll(cx));
                self.rest = None;
            }
            self.refused += self.replies.take_refused();
            if self.refused == 0 {
                return Poll::Ready(());
            }
            let Partners { refusals, .. } = &self.partners;
            match refusals.check(self.stamp.partner, self.refused) {
                Ok(()) => self.refused = 0,
                Err(over) => self.rest = Some(Box::pin(sleep(over.retry_after))),
            }
        }
    }

    /// A key that was revoked ends the streams it opened.
    fn check_key(&mut self) -> Result<(), Status> {
        let version = self.partners.door.version();
        if version != self.key_checked_at {
            if !self.partners.door.still_valid(&self.caller) {
                return Err(status::unauthenticated(onsale_auth::Refused::Invalid));
            }
            self.key_checked_at = version;
        }
        Ok(())
    }
}

/// A read's failure in a session's words.
fn why(status: &Status) -> FailureReason {
    match status.code() {
        Code::InvalidArgument | Code::FailedPrecondition => FailureReason::BadRequest,
        Code::NotFound => FailureReason::UnknownEvent,
        Code::DeadlineExceeded => FailureReason::DeadlinePassed,
        _ => FailureReason::NoLeader,
    }
}

fn millis(duration: Duration) -> u32 {
    u32::try_from(duration.as_millis())
        .unwrap_or(u32::MAX)
        .max(1)
}

impl Stream for Session {
    type Item = Result<SessionResponse, Status>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let polled = self.poll_response(cx);
        self.submit_gathered();
        polled
    }
}
