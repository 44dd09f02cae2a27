//! `SessionService`: a bidirectional stream that carries many calls per message, for high-volume partners. Calls are
//! either *nested* protobuf messages or *packed* in a binary layout (see `split`).
//!
//! Polling a [`Session`] for responses also reads its requests, so a partner that stops reading is no longer read from.
//! Reading also slows down to keep refusals within their rate limit. A flood therefore has a bounded cost, and backs up
//! in the partner's own connection.
//!
//! A sale receives its calls in order. The exceptions are calls that are resent after a leadership change, holds with
//! seat labels, and joins that wait for a CAPTCHA service.

mod labels;
mod own_ids;
mod replies;
pub(crate) mod split;

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use futures::Stream;
use futures::future::BoxFuture;
use onsale_actors::calls::Calls;
use onsale_actors::codec::record;
use onsale_actors::trace::Context as TraceContext;
use onsale_auth::{Caller, OrganiserScope};
use onsale_core::ids::SaleId;
use onsale_core::rejection::Rejection;
use onsale_engine::gateway::{EntryPoint, Gateway};
use onsale_engine::input::{self, CallerIdentity, InputError, ToRecord};
use onsale_engine::routing::peer::ReaderIdentity;
use onsale_engine::trace::{CallSpan, STATE_HEADER, TRACE_HEADER};
use onsale_proto::channel::v1::session_call::Call;
use onsale_proto::channel::v1::session_result::Result as Outcome;
use onsale_proto::channel::v1::session_service_server::SessionService;
use onsale_proto::channel::v1::{
    FailureReason, SessionCall, SessionFailed, SessionRequest, SessionResponse, StatusManyRequest,
};
use tokio::time::{Instant, Sleep, sleep};
use tonic::{Code, Request, Response, Status, Streaming};
use tonic_types::FieldViolation;

use self::replies::{Additions, Replies};
use self::split::{SaleBatch, Splitter};
use crate::meter::CallMeter;
use crate::metrics::{CallEncoding, Method};
use crate::payment_page::Page;
use crate::references::KeyScope;
use crate::seat_labels::Labelled as _;
use crate::stream_end::partner_stream_end;
use crate::waiting_room::{Admission, CaptchaCheck, CaptchaError, Refusal, VISITORS_MAX};
use crate::{Partners, deadline, policy, status, unary};

#[derive(Clone)]
pub struct Sessions {
    pub partners: Partners,
    pub admission: Admission,
}

#[tonic::async_trait]
impl SessionService for Sessions {
    type SessionStream = Session;

    async fn session(&self, request: Request<Streaming<SessionRequest>>) -> Result<Response<Session>, Status> {
        let partners = self.partners.clone();
        let caller = partners.caller(&request)?;
        let timeout = deadline::timeout(request.metadata())?;
        let ending = partner_stream_end(&partners, Method::SESSION, caller.clone(), None, timeout);
        let identity = CallerIdentity::of(&caller);
        let header = |name| request.metadata().get(name)?.to_str().ok();
        let trace_parent = partners.tracer.stream_context(header(TRACE_HEADER), || header(STATE_HEADER));
        let mut splitter = Splitter::new(identity, Arc::clone(&partners.pass_keys));
        let screening = partners.clone();
        splitter.slow_joins(move |sale| screening.challenges_everybody(sale, identity.partner));
        if caller.organiser_scope() != OrganiserScope::default() {
            let (partners, caller) = (partners.clone(), caller.clone());
            splitter.restrict(move |sale| partners.check_visible(&caller, sale).is_ok());
        }
        Ok(Response::new(Session {
            explains_rejections: header("onsale-rejections") == Some("results"),
            trace_parent,
            span: None,
            gateway: partners.gateway.with_entry_point(EntryPoint::Session),
            meter: CallMeter::begin(&partners.metrics, Method::SESSION),
            requests: request.into_inner(),
            parked: None,
            scope: None,
            is_reading: true,
            end_signal: Box::pin(ending),
            deadline: deadline::for_stream(timeout),
            final_status: None,
            splitter,
            admission: self.admission.clone(),
            replies: Replies::new(partners.config.session_calls),
            unpaced_refusals: 0,
            pause: None,
            keys_version: partners.auth.version(),
            caller,
            identity,
            scratch: Vec::new(),
            partners,
        }))
    }
}

pub struct Session {
    partners: Partners,
    admission: Admission,
    gateway: Gateway,
    meter: CallMeter,
    caller: Caller,
    /// The partner and channel that are written into each command record.
    identity: CallerIdentity,
    /// The version of the key set against which the caller's key was last checked.
    keys_version: u64,
    requests: Streaming<SessionRequest>,
    parked: Option<own_ids::Parked>,
    /// `None` until a call has a reference.
    scope: Option<Result<KeyScope, Status>>,
    is_reading: bool,
    /// The caller wants all rejections as nested results, with the details of a unary call.
    explains_rejections: bool,
    /// Resolves when the server has to end the stream, for example at its deadline or at shutdown.
    end_signal: BoxFuture<'static, Status>,
    /// The stream's deadline. No response could be delivered after it, so no call is attempted.
    deadline: Option<Instant>,
    /// Sent after all outstanding calls have been answered.
    final_status: Option<Status>,
    splitter: Splitter,
    replies: Replies,
    /// The refused calls that have not yet been counted against the refusal rate limit.
    unpaced_refusals: usize,
    /// Suspends reading while that limit is exceeded.
    pause: Option<Pin<Box<Sleep>>>,
    scratch: Vec<u8>,
    /// The parent span of every message, if the caller requested tracing.
    trace_parent: Option<TraceContext>,
    /// The span of the message that is being handled.
    span: Option<Arc<CallSpan>>,
}

impl Session {
    fn poll_response(&mut self, cx: &mut Context<'_>) -> Poll<Option<Result<SessionResponse, Status>>> {
        loop {
            if let Poll::Ready(response) = self.replies.poll_message(cx) {
                return Poll::Ready(Some(Ok(response)));
            }
            if !self.is_reading {
                if !self.replies.is_idle() {
                    return Poll::Pending;
                }
                let end = self.final_status.take();
                let code = end.as_ref().map_or(Code::Ok, Status::code);
                self.meter.set_code(code);
                return Poll::Ready(end.map(Err));
            }
            if let Poll::Ready(status) = self.end_signal.as_mut().poll(cx) {
                self.stop_reading(Some(status));
                continue;
            }
            if self.poll_throttle(cx).is_pending() {
                return Poll::Pending;
            }
            match self.poll_request(cx) {
                Poll::Ready(Some(Ok(request))) => match self.handle(request) {
                    Ok(None) => {}
                    Ok(Some(response)) => return Poll::Ready(Some(Ok(response))),
                    Err(status) => self.stop_reading(Some(status)),
                },
                Poll::Ready(Some(Err(error))) => {
                    let bytes_max = self.partners.config.message_bytes_max;
                    let detailed = status::from_transport_error(&error, bytes_max);
                    self.stop_reading(Some(detailed.unwrap_or(error)));
                }
                Poll::Ready(None) => self.stop_reading(None),
                Poll::Pending => return Poll::Pending,
            }
        }
    }

    fn stop_reading(&mut self, end: Option<Status>) {
        self.is_reading = false;
        self.span = None;
        self.flush();
        self.final_status = self.final_status.take().or(end);
    }

    /// Handles one message, and returns the responses that are available immediately.
    fn handle(&mut self, request: SessionRequest) -> Result<Option<SessionResponse>, Status> {
        self.check_key()?;
        // A session may be older than a takeover.
        crate::guard::check_recovered(&*self.partners.router)?;
        self.partners.metrics.observe_session_message();
        let SessionRequest { calls, packed } = request;
        self.splitter.apply_shedding(&self.partners.shedder);
        let tracer = &self.partners.tracer;
        let span = tracer.message("session_message", self.trace_parent.as_ref());
        // Held-back packed calls must not share a batch with traced or nested calls.
        if span.is_some() || !calls.is_empty() {
            self.flush();
        }
        self.span = span;
        let mut response = SessionResponse::default();
        if !calls.is_empty() {
            self.handle_nested(calls);
            if let Some((refusals, count)) = self.splitter.take_refused() {
                self.observe_refusals(count);
                response.results.extend(replies::results(&refusals, None));
            }
        }
        if !packed.is_empty() {
            self.handle_packed(&packed)?;
            if let Some((refusals, count)) = self.splitter.take_refused() {
                self.observe_refusals(count);
                response.packed = refusals;
            }
        }
        self.span = None;
        let has_results = !response.results.is_empty() || !response.packed.is_empty();
        Ok(has_results.then_some(response))
    }

    fn handle_packed(&mut self, packed: &[u8]) -> Result<(), Status> {
        // Calls held back from earlier messages are not yet registered in `replies`, but will need room there too.
        let held_back = self.splitter.collected();
        let mut capacity = self.replies.capacity().saturating_sub(held_back);
        let mut wait_ms = self.partners.config.busy_retry_ms;
        if self.partners.call_limit.is_on() {
            let calls = split::count(packed);
            if let Err(limit) = self.partners.call_limit.check(self.identity.partner, calls) {
                capacity = 0;
                wait_ms = millis(limit.retry_after);
            }
        }
        if let Err(error) = self.splitter.collect_packed(packed, capacity, wait_ms) {
            // Discard the calls of this malformed message, and keep those of earlier ones.
            self.splitter.truncate(held_back);
            let violation = FieldViolation::new("packed", error.to_string());
            return Err(status::bad_request(vec![violation]));
        }
        // Calls that are spread thinly over many sales are held back until `flush`. Others are submitted now.
        if self.span.is_some() || !self.splitter.is_scattered() {
            self.submit(CallEncoding::Packed, None);
        }
        Ok(())
    }

    /// Submits the packed calls that were held back to be batched with other messages that had already arrived. A batch
    /// for one sale costs about the same regardless of its size.
    fn flush(&mut self) {
        if self.splitter.collected() > 0 {
            self.submit(CallEncoding::Packed, None);
        }
    }

    /// Validates and submits nested calls. `capacity` counts how many more may be outstanding, and the rest get BUSY. A
    /// detailed error is queued like any other answer, so it needs capacity too.
    fn handle_nested(&mut self, calls: Vec<SessionCall>) {
        let mut capacity = self.replies.capacity();
        let mut wait_ms = self.partners.config.busy_retry_ms;
        if let Err(limit) = self.partners.call_limit.check(self.identity.partner, calls.len()) {
            capacity = 0;
            wait_ms = millis(limit.retry_after);
        }
        let mut additions = Additions::default();
        let is_shedding = self.partners.shedder.is_shedding();
        for SessionCall { call_id, mut call } in calls {
            if let Some(command) = call.as_ref().and_then(as_command)
                && self.partners.check_visible(&self.caller, command.event_id()).is_err()
            {
                self.splitter.refuse(call_id, FailureReason::UnknownEvent, 0);
                continue;
            }
            // Reads are always counted.
            let class = call.as_ref().and_then(policy::class_of_nested).filter(|class| is_shedding || class.is_read());
            if let Err(shed) = self.partners.shedder.admit(class) {
                self.splitter.refuse(call_id, FailureReason::Busy, shed.retry_after_ms);
                continue;
            }
            if call.as_ref().is_some_and(is_unary_only) && capacity > 0 {
                let reason =
                    "a session does not accept a contact, holders or `rejoin`. Send this request as a unary call";
                let violations = vec![FieldViolation::new("call", reason)];
                capacity -= self.refuse(call_id, Refusal::Malformed(violations));
                continue;
            }
            let reference = match self.take_reference(&mut call) {
                Ok(reference) => reference,
                // The call is refused below.
                Err(_) if capacity == 0 => None,
                Err(error) => {
                    self.observe_refusals(1);
                    self.replies.responder(call_id, 1).answer(failure(&error, wait_ms));
                    capacity -= 1;
                    continue;
                }
            };
            // A caller that sends a reference does not know the ID that it creates, so the answer includes it.
            let id = reference.as_ref().and(call.as_ref()).and_then(own_ids::created_id);
            if capacity > 0
                && let Some(Call::PlaceHold(hold)) = &mut call
                && hold.labelled_event().is_some()
            {
                self.spawn_labelled_hold(call_id, std::mem::take(hold), reference, id);
                capacity -= 1;
                continue;
            }
            additions.ids.extend(id.map(|id| (call_id, id)));
            // Prepare a payment's page now, so that its URL can be added to the answer.
            if let Some(Call::StartPayment(start)) = &mut call {
                match Page::new(start, &self.partners) {
                    Ok(page) if page.check_available().is_err() => {
                        let wait_ms = status::PROVIDER_SUSPENDED_RETRY_MS;
                        self.splitter.refuse(call_id, FailureReason::Busy, wait_ms);
                        continue;
                    }
                    Ok(page) => _ = additions.pages.insert(call_id, page),
                    // The call is refused below.
                    Err(_) if capacity == 0 => {}
                    Err(violations) => {
                        capacity -= self.refuse(call_id, Refusal::Malformed(violations));
                        continue;
                    }
                }
            }
            // Screen a waiting-room join, which may leave a CAPTCHA to verify.
            let mut captcha_check = None;
            if capacity > 0
                && let Some(Call::Join(join)) = &mut call
            {
                match self.partners.screen_join(self.identity, join) {
                    Ok(captcha) => captcha_check = captcha,
                    Err(error) => {
                        capacity -= self.refuse(call_id, error);
                        continue;
                    }
                }
            }
            if let Some(Call::Status(request)) = call {
                capacity = capacity.saturating_sub(self.spawn_status(call_id, request, capacity, wait_ms));
                continue;
            }
            // Encode the call as a command record, and collect it for its sale.
            self.scratch.clear();
            let keys = self.partners.pass_keys.as_ref();
            let encoded = call.as_ref().and_then(as_command).map(|request| {
                input::encode(request, self.identity, keys, &mut self.scratch)?;
                if let Some(reference) = &reference {
                    self.scratch = reference.attach(&self.scratch).map_err(InputError::Malformed)?;
                }
                Ok::<_, InputError>(request.event_id())
            });
            match encoded {
                Some(Err(InputError::PassInvalid(fault))) => {
                    self.splitter.reject(call_id, Rejection::PassInvalid { fault });
                }
                None => self.splitter.refuse(call_id, FailureReason::BadRequest, 0),
                Some(_) if capacity == 0 => {
                    self.splitter.refuse(call_id, FailureReason::Busy, wait_ms);
                }
                Some(Err(InputError::Malformed(violations))) => {
                    capacity -= self.refuse(call_id, Refusal::Malformed(violations));
                }
                Some(Ok(_)) if self.needs_upgrade() => {
                    let reason = "uses a feature that is unavailable until the cluster's upgrade is \
                         finished";
                    let violations = vec![FieldViolation::new("call", reason)];
                    capacity -= self.refuse(call_id, Refusal::Malformed(violations));
                }
                Some(Ok(sale)) => {
                    capacity -= 1;
                    match captcha_check {
                        None => self.splitter.record(sale, call_id, &self.scratch),
                        Some(check) => self.spawn_join(check, sale, call_id),
                    }
                }
            }
        }
        let has_additions = !additions.pages.is_empty() || !additions.ids.is_empty();
        self.submit(CallEncoding::Nested, has_additions.then(|| Arc::new(additions)));
    }

    /// Spawns a task that submits the join in `scratch` once its CAPTCHA has been verified.
    fn spawn_join(&mut self, check: CaptchaCheck, sale: SaleId, call_id: u32) {
        let responder = self.replies.responder(call_id, 1);
        let (gateway, record, deadline) = (self.gateway.clone(), self.scratch.clone(), self.deadline());
        self.partners.metrics.observe_session_calls(CallEncoding::Nested, 1);
        tokio::spawn(async move {
            responder.answer(match check.finish(deadline).await {
                Ok(()) => {
                    let answer = unary::submit(&gateway, sale, record, deadline, None).await;
                    replies::result(answer, None, None)
                }
                Err(CaptchaError::Challenge(challenge)) => Outcome::Challenge(challenge),
                Err(CaptchaError::Failed(reason, retry_after_ms)) => Outcome::Failed(SessionFailed {
                    reason: reason.into(),
                    retry_after_ms,
                    detail: "the CAPTCHA was not checked".into(),
                }),
            });
        });
    }

    /// Returns whether the record in `scratch` needs a newer version of the replicated log's rules (its log level) than
    /// the cluster has enabled.
    fn needs_upgrade(&self) -> bool {
        let header = record::split(&self.scratch).map(|(header, _)| header);
        header.is_some_and(|header| header.level() > self.partners.router.log_level())
    }

    /// Responds to a call with an error. Returns how much of the session's capacity the response occupies.
    fn refuse(&mut self, call_id: u32, error: Refusal) -> usize {
        let outcome = match error {
            Refusal::UnknownEvent => {
                self.splitter.refuse(call_id, FailureReason::UnknownEvent, 0);
                return 0;
            }
            Refusal::OverLimit(limit) => {
                let wait_ms = millis(limit.retry_after);
                self.splitter.refuse(call_id, FailureReason::Busy, wait_ms);
                return 0;
            }
            Refusal::PassInvalid(fault) => {
                self.splitter.reject(call_id, Rejection::PassInvalid { fault });
                return 0;
            }
            Refusal::Malformed(violations) => Outcome::Failed(SessionFailed {
                reason: FailureReason::BadRequest.into(),
                retry_after_ms: 0,
                detail: status::describe(&violations),
            }),
            Refusal::Challenge(challenge) => Outcome::Challenge(challenge),
        };
        self.observe_refusals(1);
        self.replies.responder(call_id, 1).answer(outcome);
        1
    }

    /// Spawns a task that reads queue positions. Returns how much of the session's capacity the call occupies.
    fn spawn_status(&mut self, call_id: u32, request: StatusManyRequest, capacity: usize, wait_ms: u32) -> usize {
        let calls = request.visitors.len();
        if !(1..=VISITORS_MAX).contains(&calls) {
            self.splitter.refuse(call_id, FailureReason::BadRequest, 0);
            return 0;
        }
        if calls > capacity {
            self.splitter.refuse(call_id, FailureReason::Busy, wait_ms);
            return 0;
        }
        let responder = self.replies.responder(call_id, calls as u32);
        let reader = ReaderIdentity::of(&self.caller);
        let deadline = self.deadline();
        let admission = self.admission.clone();
        tokio::spawn(async move {
            let result = admission.read_places(reader, request, deadline).await;
            responder.answer(match result {
                Ok(places) => Outcome::Status(places),
                Err(status) => Outcome::Failed(SessionFailed {
                    reason: failure_reason(&status).into(),
                    retry_after_ms: wait_ms,
                    detail: status.message().to_owned(),
                }),
            });
        });
        calls
    }

    /// Returns the deadline for a call that arrives now.
    fn deadline(&self) -> Instant {
        let limit = Instant::now() + self.partners.config.timeout;
        self.deadline.map_or(limit, |deadline| deadline.min(limit))
    }

    /// Sends the collected calls to their sales. Their answers have the same encoding.
    fn submit(&mut self, encoding: CallEncoding, additions: Option<Arc<Additions>>) {
        let deadline = self.deadline();
        let mut calls = 0;
        for SaleBatch { sale, records, call_ids } in self.splitter.take_sales() {
            let answers = self.replies.register(call_ids.len(), encoding, &additions, &self.span);
            calls += call_ids.len();
            self.gateway.submit(sale, Calls { records, call_ids, deadline, answers, trace: None }, self.span.clone());
        }
        self.partners.metrics.observe_session_calls(encoding, calls);
    }

    fn observe_refusals(&mut self, count: u32) {
        self.partners.metrics.observe_session_refusals(count);
        self.unpaced_refusals += count as usize;
    }

    /// Becomes ready when the rate limit has allowed all refusals so far.
    fn poll_throttle(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        loop {
            if let Some(pause) = &mut self.pause {
                ready!(pause.as_mut().poll(cx));
                self.pause = None;
            }
            self.unpaced_refusals += self.replies.take_busy_count();
            if self.unpaced_refusals == 0 {
                return Poll::Ready(());
            }
            match self.partners.refusal_limit.check(self.identity.partner, self.unpaced_refusals) {
                Ok(()) => self.unpaced_refusals = 0,
                Err(limit) => self.pause = Some(Box::pin(sleep(limit.retry_after))),
            }
        }
    }

    /// Fails if the caller's key has been revoked since the stream was opened.
    fn check_key(&mut self) -> Result<(), Status> {
        let version = self.partners.auth.version();
        if version != self.keys_version {
            if !self.partners.auth.still_valid(&self.caller) {
                return Err(status::unauthenticated(onsale_auth::Refused::Invalid));
            }
            self.keys_version = version;
        }
        Ok(())
    }
}

/// Returns whether the call sets a field that sessions do not support.
fn is_unary_only(call: &Call) -> bool {
    match call {
        Call::StartPayment(start) => start.contact.is_some() || !start.holders.is_empty(),
        Call::Join(join) => join.contact.is_some() || !join.holders.is_empty() || join.rejoin,
        _ => false,
    }
}

/// Returns `None` for a read.
fn as_command(call: &Call) -> Option<&dyn ToRecord> {
    match call {
        Call::PlaceHold(request) => Some(request),
        Call::ExtendHold(request) => Some(request),
        Call::ReleaseHold(request) => Some(request),
        Call::ConfirmHold(request) => Some(request),
        Call::CancelOrder(request) => Some(request),
        Call::Join(request) => Some(request),
        Call::Leave(request) => Some(request),
        Call::StartPayment(request) => Some(request),
        Call::Status(_) => None,
    }
}

fn failure(error: &Status, wait_ms: u32) -> Outcome {
    let may_retry = error.code() == Code::Unavailable;
    Outcome::Failed(SessionFailed {
        reason: failure_reason(error).into(),
        retry_after_ms: if may_retry { wait_ms } else { 0 },
        detail: error.message().into(),
    })
}

fn failure_reason(status: &Status) -> FailureReason {
    match status.code() {
        Code::InvalidArgument | Code::FailedPrecondition => FailureReason::BadRequest,
        Code::NotFound => FailureReason::UnknownEvent,
        Code::DeadlineExceeded => FailureReason::DeadlinePassed,
        _ => FailureReason::NoLeader,
    }
}

fn millis(duration: Duration) -> u32 {
    u32::try_from(duration.as_millis()).unwrap_or(u32::MAX).max(1)
}

impl Stream for Session {
    type Item = Result<SessionResponse, Status>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let mut polled = self.poll_response(cx);
        if self.explains_rejections
            && let Poll::Ready(Some(Ok(response))) = &mut polled
        {
            replies::explain_rejections(response, self.partners.clock.now_ms());
        }
        // The next poll may be a long time away, so no call may stay held back.
        self.flush();
        polled
    }
}
