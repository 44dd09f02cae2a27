//! The `Call` extractor, which authenticates and authorizes a request, and reads its body and idempotency key.
//!
//! A handler passes its work to `Call`, which runs it on the main runtime and records it in the audit log. If only
//! another node can do the work, `Call` forwards the request to that node.
//!
//! An `Operator` is any authenticated caller.

mod input;
pub(crate) mod recording;

use std::any::Any;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use actix_web::dev::Payload;
use actix_web::http::header::{AUTHORIZATION, ContentType, HeaderName, HeaderValue};
use actix_web::{FromRequest, HttpMessage as _, HttpRequest, HttpResponse, HttpResponseBuilder, web};
use bytes::Bytes;
use futures::TryStreamExt as _;
use futures::future::{BoxFuture, LocalBoxFuture};
use onsale_admin::safeguard::Requester;
use onsale_admin::{Admin, Subject};
use onsale_api::operation::{Answer, Operator, Refusal};
use onsale_api::problem::{Problem, Reason};
use onsale_api::text::id_text;
use onsale_auth::role::{Right, Role};
use onsale_cluster::author;
use onsale_cluster::components::ClientIdentity;
use onsale_domain::ids::{HoldId, IdempotencyKey, OrderId};
use onsale_engine::forward::{CALLER_HEADER, ForwardError, ForwardedRequest, HOP_HEADER, MESSAGE_IDS_HEADER};
use onsale_engine::trace::{CallSpan, TRACE_HEADER, with_span};
use serde::Serialize;
use serde::de::DeserializeOwned;

pub use self::input::Body;
pub(crate) use self::input::parse_query;
use self::input::{bearer, header, parse_key, read_body};
use self::recording::Recorder;
use crate::policy::Policy;
use crate::state::AppState;

/// The body size limit, unless the route's policy allows a large body.
const SMALL_BODY_BYTES: usize = 1 << 20;

const BODY_TIMEOUT: Duration = Duration::from_secs(60);
const CALL_TIMEOUT: Duration = Duration::from_secs(30);

/// The key ID of a joining node in logs and forwarded requests. No real key or user can have it.
const JOINING: &str = "a node that joins";

pub type Response = Result<HttpResponse, Problem>;

/// An authorized request, with its body.
#[derive(Clone)]
pub struct Call {
    pub(crate) app: Arc<AppState>,
    pub(crate) request: HttpRequest,
    pub(crate) body: Bytes,
    /// The key is generated if the caller sends none. A forwarded request keeps it.
    pub(crate) key: IdempotencyKey,
    /// How long the work may take.
    pub(crate) timeout: Duration,
}

/// The result of work on this node, or the response of the node to which the request was forwarded.
pub enum Handled<T> {
    Local(T),
    Remote(HttpResponse),
}

/// A boxed future, so that the dispatch code is compiled once instead of once per route.
type Pending<'a, T> = LocalBoxFuture<'a, Result<T, Problem>>;

type AnyResult = Box<dyn Any + Send>;

/// Converts the panic of a spawned task into an error for the caller.
pub(crate) fn task_failed(_: tokio::task::JoinError) -> Problem {
    let detail = "the request failed unexpectedly: check the node's log";
    Problem::new(Reason::Internal, detail)
}

/// Returns the key or token of a request: the one in its header, or else its session cookie. It is not verified.
pub(crate) fn credential(request: &HttpRequest, admin: &Admin) -> Result<String, Problem> {
    let token = bearer(request).or_else(|missing| crate::cookie::session_token(request, admin).ok_or(missing));
    token.map(str::to_owned)
}

fn wants_message_ids(request: &HttpRequest) -> bool {
    request.headers().contains_key(MESSAGE_IDS_HEADER)
}

fn to_json(body: &impl Serialize, with_message_ids: bool) -> Result<Vec<u8>, Problem> {
    let json = if with_message_ids { onsale_units::message::to_json(body) } else { serde_json::to_vec(body) };
    json.map_err(|error| Problem::new(Reason::Internal, error.to_string()))
}

impl FromRequest for Call {
    type Error = Problem;
    type Future = Pin<Box<dyn Future<Output = Result<Call, Problem>>>>;

    fn from_request(request: &HttpRequest, payload: &mut Payload) -> Self::Future {
        let request = request.clone();
        let payload = payload.take();
        Box::pin(async move {
            let call = Call::without_body(&request)?;
            let operator = call.authenticate()?;
            call.check_access(&operator)?;
            let requester = Requester::new(&call.app.admin, &operator, call.key);
            request.extensions_mut().insert(requester);
            request.extensions_mut().insert(operator);
            let body = call.read_body(payload).await?;
            let call = Call { body, ..call };
            recording::attach_author(&call)?;
            recording::store_in_advance(&call).await?;
            Ok(call)
        })
    }
}

impl Call {
    fn without_body(request: &HttpRequest) -> Result<Call, Problem> {
        let app = request
            .app_data::<web::Data<AppState>>()
            .map(|app| Arc::clone(app))
            .ok_or_else(|| Problem::new(Reason::Internal, "the HTTP server is not initialised"))?;
        let key = match header(request, "idempotency-key") {
            None => app.make_key(),
            Some(text) => parse_key(text)?,
        };
        Ok(Call { app, request: request.clone(), body: Bytes::new(), key, timeout: CALL_TIMEOUT })
    }

    pub(crate) fn policy(&self) -> Result<Policy, Problem> {
        // A path outside the route table gets its policy from `require`.
        Policy::of(&self.request)
            .or_else(|| self.request.extensions().get().copied())
            .ok_or_else(|| Problem::new(Reason::Internal, "the route has no access policy"))
    }

    /// Identifies the caller by a session cookie, a client certificate or a bearer token. On routes that allow it, a
    /// joining node may use its node certificate or the cluster's secret.
    fn authenticate(&self) -> Result<Operator, Problem> {
        let admin = &self.app.admin;
        let authorization = header(&self.request, AUTHORIZATION.as_str());
        let joining_node =
            || Operator { key_id: JOINING.into(), role: Role::Operator.into(), organiser: None, sells_as: None };
        if let Some(token) = self.session() {
            crate::cookie::check_csrf(&self.request)?;
            return admin.authorize(token);
        }
        let lets_nodes_join = self.policy()?.lets_nodes_join;
        match self.request.conn_data::<ClientIdentity>() {
            Some(ClientIdentity::Key(key_id)) if authorization.is_none() => {
                return admin.authorize_certified(key_id);
            }
            Some(ClientIdentity::Node(node)) => match header(&self.request, CALLER_HEADER) {
                None | Some(JOINING) if lets_nodes_join => return Ok(joining_node()),
                // A cluster member forwarded this request. It has verified the caller's client certificate, which
                // cannot be passed on, so it names the caller's key in a header instead.
                Some(key_id) if admin.is_member(*node) => return admin.authorize_certified(key_id),
                _ => {}
            },
            _ => {}
        }
        let token = bearer(&self.request)?;
        if lets_nodes_join && admin.knows_secret(token) {
            return Ok(joining_node());
        }
        admin.authorize(token)
    }

    /// Repeats the checks that admitted the call.
    pub(crate) fn reauthorize(&self) -> Result<(), Problem> {
        self.check_access(&self.authenticate()?)
    }

    /// Checks the caller of a path that is not in the route table.
    pub(crate) fn require(request: &HttpRequest, policy: Policy) -> Result<(), Problem> {
        request.extensions_mut().insert(policy);
        Call::without_body(request)?.reauthorize()
    }

    /// Returns the event and the orders in it that the path refers to, if any.
    fn subject(&self) -> Option<(u64, Subject)> {
        let (event_id, policy) = (self.numeric_param("event_id").ok()?, self.policy().ok()?);
        let id = |name| onsale_api::requests::id(name, self.request.match_info().get(name)?).ok();
        let is_about_orders = matches!(policy.right, Right::ReadOrders | Right::ManageOrders);
        let subject = match (id("order_id"), id("hold_id")) {
            (Some(order), _) => Subject::Order(OrderId(order)),
            (_, Some(hold)) => Subject::Hold(HoldId(hold)),
            _ if policy.covers_all_orders.unwrap_or(is_about_orders) => Subject::AllOrders,
            _ => return None,
        };
        Some((event_id, subject))
    }

    /// Returns the token of a browser's session, unless the call names its own key.
    fn session(&self) -> Option<&str> {
        if self.request.headers().contains_key(AUTHORIZATION) {
            return None;
        }
        crate::cookie::session_token(&self.request, &self.app.admin)
    }

    /// Checks the caller's scope, then their role. In that order, another organiser's event appears not to exist.
    fn check_access(&self, operator: &Operator) -> Result<(), Problem> {
        let policy = self.policy()?;
        let event_id = self.param("event_id").parse().ok();
        // The session shows the console that it must ask for the setup of a second factor.
        if self.request.path() != "/v1/session" {
            self.app.admin.check_enrolment(operator)?;
        }
        if self.app.admin.agent_of(operator).is_some() {
            if !crate::policy::admits_agents(&self.request) {
                return Err(onsale_admin::box_office::counter::not_for_agents());
            }
            if let Some(event_id) = event_id {
                self.app.admin.check_agent_event(operator, event_id)?;
            }
        }
        // A phone that is paired as a scanner is limited by its pairing.
        onsale_admin::box_office::pairing::check_paired_access(&self.app.admin, operator, policy.right, event_id)?;
        // A caller limited to one organiser may use that organiser's events, and routes that enforce the limit
        // themselves.
        if let Some(organiser) = &operator.organiser {
            let event = self.request.match_info().get("event_id");
            match event.map(str::parse) {
                Some(Ok(event_id)) if crate::policy::admits_former_organisers(&self.request) => {
                    self.app.admin.check_past_owner(event_id, organiser)?;
                }
                Some(Ok(event_id)) => self.app.admin.check_event_owner(event_id, organiser)?,
                // The handler reports the malformed ID.
                Some(Err(_)) => {}
                None if policy.knows_organisers => {}
                None => {
                    let detail = format!(
                        "this request applies to the whole cluster, but the key is limited \
                         to the events of {organiser:?}"
                    );
                    return Err(Problem::new(Reason::Forbidden, detail));
                }
            }
        }
        if operator.role.may(policy.right) {
            return Ok(());
        }
        let detail = match operator.role {
            role if role == Role::Partner => "a partner's key works only with the gRPC API: use a staff key".into(),
            role => format!(
                "this request requires the permission {}, which the role {role} does not \
                 have",
                policy.right
            ),
        };
        Err(Problem::new(Reason::Forbidden, detail).with("right", policy.right))
    }

    /// Returns the authenticated caller.
    pub fn caller(&self) -> Result<Operator, Problem> {
        let operator = self.request.extensions().get::<Operator>().cloned();
        operator.ok_or_else(|| Problem::new(Reason::Internal, "the request was not authenticated"))
    }

    /// Reads the body, within the route's size limit.
    async fn read_body(&self, payload: Payload) -> Result<Bytes, Problem> {
        // Routes that accept a large upload, such as a seating plan, have a configurable limit.
        let max = if self.policy()?.takes_plan { self.app.plan_bytes_max } else { SMALL_BODY_BYTES };
        read_body(&self.request, payload, max, BODY_TIMEOUT).await
    }

    pub fn json<'a, T: serde::Deserialize<'a>>(&'a self) -> Result<T, Problem> {
        if self.body.is_empty() {
            return Err(Problem::bad_request("a JSON body is required"));
        }
        serde_json::from_slice(&self.body).map_err(|error| Problem::bad_request(format!("body: {error}")))
    }

    pub fn query<T: DeserializeOwned>(&self) -> Result<T, Problem> {
        parse_query(self.request.query_string()).map_err(Problem::bad_request)
    }

    pub fn event_id(&self) -> Result<u64, Problem> {
        self.numeric_param("event_id")
    }

    pub fn order_id(&self) -> Result<OrderId, Problem> {
        onsale_api::requests::id("order_id", self.param("order_id")).map(OrderId)
    }

    /// Returns a ticket's zero-based index in its order. The path parameter counts from 1.
    pub(crate) fn ticket_index(&self) -> Result<u16, Problem> {
        let index = self.numeric_param::<u16>("place")?.checked_sub(1);
        index.ok_or_else(|| Problem::bad_request(onsale_units::message!("input.one").prefixed("place")))
    }

    /// Parses a numeric path parameter.
    pub(crate) fn numeric_param<T: std::str::FromStr>(&self, name: &str) -> Result<T, Problem> {
        let text = self.param(name);
        text.parse().map_err(|_| Problem::bad_request(format!("{name}: {text:?} is not a number")))
    }

    /// Returns a path parameter, or an empty string if the route has none of that name.
    pub fn param(&self, name: &str) -> &str {
        self.request.match_info().get(name).unwrap_or("")
    }

    /// Returns the name and value of the header that identifies the caller to another node.
    pub fn credentials(&self) -> (String, String) {
        let key_id = self.caller().map(|operator| operator.key_id);
        let authorization = header(&self.request, AUTHORIZATION.as_str()).map(str::to_owned);
        match authorization.or_else(|| Some(format!("Bearer {}", self.session()?))) {
            Some(authorization) => ("authorization".into(), authorization),
            None => (CALLER_HEADER.into(), key_id.unwrap_or_default()),
        }
    }

    pub(crate) fn is_forwarded(&self) -> bool {
        header(&self.request, HOP_HEADER).is_some()
    }

    fn is_write(&self) -> bool {
        self.request.method() != actix_web::http::Method::GET
    }

    /// Runs `work` on the main runtime, and replies with its result as JSON.
    pub fn reply<T, W, F>(&self, work: W) -> Pending<'_, HttpResponse>
    where
        T: Serialize + Send + 'static,
        W: FnOnce(Arc<Admin>) -> F,
        F: Future<Output = Answer<T>> + Send + 'static,
    {
        let work = work(Arc::clone(&self.app.admin));
        let wants_ids = wants_message_ids(&self.request);
        self.reply_json(Box::pin(async move { Ok(to_json(&work.await?, wants_ids)?) }))
    }

    /// Finishes a response whose body may contain messages, for a handler that cannot use [`Call::reply`].
    pub fn respond(&self, response: &mut HttpResponseBuilder, body: &impl Serialize) -> Response {
        let json = to_json(body, wants_message_ids(&self.request))?;
        Ok(response.content_type(ContentType::json()).body(json))
    }

    fn reply_json(&self, work: BoxFuture<'static, Answer<Vec<u8>>>) -> Pending<'_, HttpResponse> {
        Box::pin(async move {
            Ok(match self.run_boxed(work).await? {
                Handled::Local(json) => HttpResponse::Ok().content_type(ContentType::json()).body(json),
                Handled::Remote(response) => response,
            })
        })
    }

    /// Runs `work` on the main runtime, and replies with 204 No Content.
    pub(crate) async fn reply_empty<W, F>(&self, work: W) -> Result<HttpResponse, Problem>
    where
        W: FnOnce(Arc<Admin>) -> F,
        F: Future<Output = Answer<()>> + Send + 'static,
    {
        Ok(match self.run(work).await? {
            Handled::Local(()) => HttpResponse::NoContent().finish(),
            Handled::Remote(response) => response,
        })
    }

    /// Runs `work` on the main runtime. Each actix worker has its own runtime, which must not own shared connections.
    pub fn run<T, W, F>(&self, work: W) -> Pending<'_, Handled<T>>
    where
        T: Send + 'static,
        W: FnOnce(Arc<Admin>) -> F,
        F: Future<Output = Answer<T>> + Send + 'static,
    {
        self.run_boxed(Box::pin(work(Arc::clone(&self.app.admin))))
    }

    /// Erases the result's type, so that the task is not compiled again for each type.
    fn run_boxed<T: Send + 'static>(&self, work: BoxFuture<'static, Answer<T>>) -> Pending<'_, Handled<T>> {
        let work = async move { Ok(Box::new(work.await?) as AnyResult) };
        let handled: Pending<'_, _> = Box::pin(self.run_any(Box::pin(work)));
        Box::pin(async move {
            Ok(match handled.await? {
                Handled::Local(any) => Handled::Local(*any.downcast().expect("it was boxed as a T")),
                Handled::Remote(response) => Handled::Remote(response),
            })
        })
    }

    /// Runs `work` with a timeout and audits it. Forwards the request if `work` reports that another node must handle
    /// it.
    async fn run_any(&self, work: BoxFuture<'static, Answer<AnyResult>>) -> Result<Handled<AnyResult>, Problem> {
        let admin = Arc::clone(&self.app.admin);
        let caller = self.caller()?;
        let subject = self.subject();
        let work = async move {
            // An outside point of sale may only access its own partner's orders and holds.
            if let Some((event_id, subject)) = subject {
                admin.check_in_scope(&caller, event_id, subject).await?;
            }
            work.await
        };
        // Carry the trace span and the audit identity into the task.
        let work = with_span(self.span(), work);
        let credential = credential(&self.request, &self.app.admin).unwrap_or_default();
        let work = onsale_admin::with_credential(credential, work);
        let work = author::scope(recording::author(&self.request), work);
        let requester = self.request.extensions().get::<Requester>().cloned();
        let work = Requester::scope(requester, work);
        let recorder = Recorder::for_request(&self.request);
        let task = self.app.runtime.spawn(async move {
            let result = work.await;
            if let Some(recorder) = recorder {
                if result.is_ok() {
                    recorder.record_success().await?;
                } else if matches!(&result, Err(Refusal::Problem(it)) if it.is(Reason::UnknownOutcome)) {
                    recorder.record_unknown_outcome();
                }
            }
            result
        });
        let abort = task.abort_handle();
        let outcome = actix_web::rt::time::timeout(self.timeout, task).await;
        // A write that timed out or panicked may still take effect.
        if !matches!(outcome, Ok(Ok(_)))
            && self.is_write()
            && let Some(recorder) = Recorder::for_request(&self.request)
        {
            recorder.record_unknown_outcome();
        }
        // From the outside in: the timeout, the task's panic, and the work's own result.
        match outcome {
            Ok(Ok(Ok(value))) => Ok(Handled::Local(value)),
            Ok(Ok(Err(Refusal::Problem(problem)))) => Err(self.with_key(problem)),
            Ok(Ok(Err(Refusal::Elsewhere { node, address }))) => {
                let response = self.forward(node, address).await;
                Ok(Handled::Remote(response.map_err(|it| self.with_key(it))?))
            }
            Ok(Err(_panicked)) if self.is_write() => Err(self.unknown_outcome()),
            Ok(Err(panic)) => Err(task_failed(panic)),
            Err(_) => {
                abort.abort();
                Err(if self.is_write() {
                    self.unknown_outcome()
                } else {
                    Problem::new(Reason::DeadlinePassed, "the request timed out after 30 s: try again")
                })
            }
        }
    }

    /// Returns the request's span, if it is traced.
    fn span(&self) -> Option<Arc<CallSpan>> {
        self.request.extensions().get().cloned()
    }

    /// Adds the idempotency key to the error of an interrupted write. A retry needs the same key, which this node may
    /// have generated.
    fn with_key(&self, problem: Problem) -> Problem {
        let is_interrupted = problem.is(Reason::NoLeader) || problem.is(Reason::UnknownOutcome);
        if is_interrupted && self.is_write() { problem.with("idempotency_key", id_text(self.key.0)) } else { problem }
    }

    fn unknown_outcome(&self) -> Problem {
        Problem::unknown_outcome().with("idempotency_key", id_text(self.key.0))
    }

    /// Forwards the request to the node that can handle it. A request is forwarded at most once.
    async fn forward(&self, node: u64, address: String) -> Result<HttpResponse, Problem> {
        if self.is_forwarded() || address.is_empty() {
            return Err(Problem::new(
                Reason::NoLeader,
                format!(
                    "cannot forward the request to node {node} while the leader is changing: \
                     try again shortly"
                ),
            )
            .with("node_id", node));
        }
        if let Some(author) = recording::author(&self.request) {
            // The other node authorizes the caller again, and writes the audit record.
            author.set_recorded();
        }
        // Pass the headers on, with this call's own idempotency key, credentials and trace context.
        let headers = self.request.headers().iter();
        let mut headers = ForwardedRequest::forwardable_headers(
            headers.filter_map(|(name, value)| Some((name.as_str(), value.to_str().ok()?))),
        );
        headers.retain(|(name, _)| name != "idempotency-key");
        headers.push(("idempotency-key".into(), id_text(self.key.0)));
        headers.retain(|(name, _)| name != "authorization");
        headers.push(self.credentials());
        if let Some(span) = self.span() {
            headers.retain(|(name, _)| name != TRACE_HEADER);
            headers.push((TRACE_HEADER.into(), span.traceparent()));
        }
        let path = self.request.uri().path_and_query();
        let request = ForwardedRequest {
            method: self.request.method().to_string(),
            path_and_query: path.map_or("/", |path| path.as_str()).to_owned(),
            headers,
            body: self.body.clone(),
        };
        let forward = self.app.forward.clone();
        let send = async move { forward.send(&address, request).await };
        let result = self.app.runtime.spawn(send).await;
        let result = result.unwrap_or_else(|error| Err(ForwardError::BrokeOff(error.to_string())));
        let unreachable = |failure: ForwardError| {
            Problem::new(Reason::NodeUnreachable, format!("node {node} {failure}")).with("node_id", node)
        };
        match result {
            Ok(upstream) => {
                let status = actix_web::http::StatusCode::from_u16(upstream.status)
                    .unwrap_or(actix_web::http::StatusCode::BAD_GATEWAY);
                let mut response = HttpResponse::build(status);
                for (name, value) in &upstream.headers {
                    let name = HeaderName::from_bytes(name.as_bytes());
                    if let (Ok(name), Ok(value)) = (name, HeaderValue::from_str(value)) {
                        response.insert_header((name, value));
                    }
                }
                // Even an empty stream ends with a last chunk, which the client would read as its next response.
                if matches!(upstream.status, 204 | 304) {
                    return Ok(response.finish());
                }
                if upstream.status != 404 {
                    return Ok(response.streaming(upstream.into_stream()));
                }
                // This node has the route, so if the other node reports an unknown path, it runs an older version.
                // `require_level` then fails with a clearer error: the cluster has not finished upgrading to the newest
                // version of the replicated log's rules.
                let stream = upstream.into_stream();
                let parts: Vec<Bytes> = stream.try_collect().await.map_err(unreachable)?;
                let body = parts.concat();
                if serde_json::from_slice::<Problem>(&body).is_ok_and(|problem| problem.is(Reason::UnknownPath)) {
                    self.app.admin.require_level(onsale_cluster::level::HIGHEST)?;
                }
                Ok(response.body(body))
            }
            Err(ForwardError::BrokeOff(_)) if self.is_write() => Err(self.unknown_outcome()),
            Err(failure) => Err(unreachable(failure)),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use actix_web::test::TestRequest;
    use onsale_units::message::listed_ids;

    use super::*;

    #[test]
    fn success_lists_message_ids_only_on_request() {
        let body = BTreeMap::from([("advice", onsale_units::message!("gate.blocked"))]);
        let listed = |request: TestRequest| {
            let wants_ids = wants_message_ids(&request.to_http_request());
            listed_ids(&to_json(&body, wants_ids).unwrap())
        };
        assert!(listed(TestRequest::get()).is_empty());
        let asking = TestRequest::get().insert_header((MESSAGE_IDS_HEADER, "1"));
        assert_eq!(listed(asking), body["advice"].ids());
    }
}
