//! The `HttpCall` extractor, which authenticates and authorizes a request, and reads its body and idempotency key.
//!
//! A handler passes its work to `HttpCall`, which runs it on the main runtime and records it in the audit log. If only
//! another node can do the work, `HttpCall` forwards the request to that node.

mod input;
pub(crate) mod recording;

use std::sync::Arc;
use std::time::Duration;

use actix_web::dev::Payload;
use actix_web::http::header::{AUTHORIZATION, HeaderName, HeaderValue};
use actix_web::http::{Method, StatusCode};
use actix_web::{FromRequest, HttpMessage as _, HttpRequest, HttpResponse, web};
use bytes::Bytes;
use futures::TryStreamExt as _;
use futures::future::{BoxFuture, LocalBoxFuture};
use onsale_admin::order_scope::Subject;
use onsale_admin::routes::Call;
use onsale_admin::safeguard::Requester;
use onsale_api::call::{Answer, Caller, Refusal};
use onsale_api::operation::{Incoming, MessageIds, Operation, Policy};
use onsale_api::problem::{Problem, Reason};
use onsale_api::text::id_text;
use onsale_auth::role::{Right, Role};
use onsale_cluster::author;
use onsale_cluster::components::ClientIdentity;
use onsale_core::ids::{HoldId, IdempotencyKey, OrderId, SaleId};
use onsale_engine::forward::{CALLER_HEADER, ForwardError, ForwardedRequest, HOP_HEADER, MESSAGE_IDS_HEADER};
use onsale_engine::trace::{CallSpan, TRACE_HEADER, with_span};
use onsale_platform::Subjects;

pub use self::input::Body;
use self::input::{bearer, header, parse_key, read_body};
use self::recording::Recorder;
use crate::state::{AnyResult, AppState, task_failed};

/// The body size limit, unless the route's policy allows a large body.
const SMALL_BODY_BYTES: usize = 1 << 20;

const BODY_TIMEOUT: Duration = Duration::from_secs(60);

/// The key ID of a joining node in logs and forwarded requests. No real key or user can have it.
const JOINING: &str = "a node that joins";

pub type Response = Result<HttpResponse, Problem>;

/// An authorized request, with its body.
#[derive(Clone)]
pub struct HttpCall {
    pub(crate) app: Arc<AppState>,
    pub(crate) request: HttpRequest,
    pub(crate) body: Bytes,
    /// The key is generated if the caller sends none. A forwarded request keeps it.
    pub(crate) key: IdempotencyKey,
}

/// The result of work on this node, or the response of the node to which the request was forwarded.
pub enum Handled<T> {
    Local(T),
    Remote(HttpResponse),
}

/// A boxed future, so that the dispatch code is compiled once instead of once per route.
type Pending<'a, T> = LocalBoxFuture<'a, Result<T, Problem>>;

/// Returns the key or token of a request: the one in its header, or else its session cookie. It is not verified.
pub(crate) fn credential(request: &HttpRequest, admin: &Subjects) -> Result<String, Problem> {
    let token = bearer(request).or_else(|missing| crate::cookie::session_token(request, admin).ok_or(missing));
    token.map(str::to_owned)
}

pub(crate) fn message_ids(request: &HttpRequest) -> MessageIds {
    if request.headers().contains_key(MESSAGE_IDS_HEADER) { MessageIds::Listed } else { MessageIds::Omitted }
}

impl FromRequest for HttpCall {
    type Error = Problem;
    type Future = Pending<'static, HttpCall>;

    fn from_request(request: &HttpRequest, payload: &mut Payload) -> Self::Future {
        let request = request.clone();
        let payload = payload.take();
        Box::pin(async move {
            let call = HttpCall::without_body(&request)?;
            let caller = call.authenticate()?;
            call.check_access(&caller)?;
            let requester = Requester::new(&call.app.admin.node, &caller, call.key);
            request.extensions_mut().insert(requester);
            request.extensions_mut().insert(caller);
            let body = call.read_body(payload).await?;
            let call = HttpCall { body, ..call };
            recording::attach_author(&call)?;
            recording::store_in_advance(&call).await?;
            Ok(call)
        })
    }
}

impl HttpCall {
    fn without_body(request: &HttpRequest) -> Result<HttpCall, Problem> {
        let app = request
            .app_data::<web::Data<AppState>>()
            .map(|app| Arc::clone(app))
            .ok_or_else(|| Problem::new(Reason::Internal, "the HTTP server is not initialised"))?;
        let key = match header(request, "idempotency-key") {
            None => app.make_key(),
            Some(text) => parse_key(text)?,
        };
        Ok(HttpCall { app, request: request.clone(), body: Bytes::new(), key })
    }

    pub(crate) fn policy(&self) -> Result<Policy, Problem> {
        // A path outside the route table gets its policy from `require`.
        crate::policy::policy_of(&self.request)
            .or_else(|| self.request.extensions().get().copied())
            .ok_or_else(|| Problem::new(Reason::Internal, "the route has no access policy"))
    }

    /// Identifies the caller by a session cookie, a client certificate or a bearer token. On routes that allow it, a
    /// joining node may use its node certificate or the cluster's secret.
    fn authenticate(&self) -> Result<Caller, Problem> {
        let team = &self.app.admin.team;
        let authorization = header(&self.request, AUTHORIZATION.as_str());
        let joining_node =
            || Caller { key_id: JOINING.into(), role: Role::Operator.into(), organiser: None, sells_as: None };
        if let Some(token) = self.session() {
            crate::cookie::check_csrf(&self.request)?;
            return team.authorize(token);
        }
        let lets_nodes_join = self.policy()?.admits_new_nodes;
        match self.request.conn_data::<ClientIdentity>() {
            Some(ClientIdentity::Key(key_id)) if authorization.is_none() => {
                return team.authorize_certified(key_id);
            }
            Some(ClientIdentity::Node(node)) => match header(&self.request, CALLER_HEADER) {
                None | Some(JOINING) if lets_nodes_join => return Ok(joining_node()),
                // A cluster member forwarded this request. It has verified the caller's client certificate, which
                // cannot be passed on, so it names the caller's key in a header instead.
                Some(key_id) if self.app.admin.node.is_member(*node) => return team.authorize_certified(key_id),
                _ => {}
            },
            _ => {}
        }
        let token = bearer(&self.request)?;
        if lets_nodes_join && team.knows_secret(token) {
            return Ok(joining_node());
        }
        team.authorize(token)
    }

    /// Repeats the checks that admitted the call.
    pub(crate) fn reauthorize(&self) -> Result<(), Problem> {
        self.check_access(&self.authenticate()?)
    }

    /// Checks the caller of a path that is not in the route table.
    pub(crate) fn require(request: &HttpRequest, policy: Policy) -> Result<(), Problem> {
        request.extensions_mut().insert(policy);
        HttpCall::without_body(request)?.reauthorize()
    }

    /// Returns the event and the orders in it that the path refers to, if any.
    fn subject(&self) -> Option<(SaleId, Subject)> {
        let (event_id, policy) = (self.param("event_id").parse().ok()?, self.policy().ok()?);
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
    fn check_access(&self, caller: &Caller) -> Result<(), Problem> {
        let policy = self.policy()?;
        let event_id = self.param("event_id").parse().ok();
        // This path is exempt, because the console learns from it that a second factor must be set up.
        if self.request.path() != "/v1/session" {
            self.app.admin.team.check_enrolment(caller)?;
        }
        if self.app.admin.node.agent_of(caller).is_some() {
            if !policy.admits_agents {
                return Err(onsale_box_office::counter::not_for_agents());
            }
            if let Some(event_id) = event_id {
                self.app.admin.team.check_agent_event(caller, event_id)?;
            }
        }
        // A phone that is paired as a scanner is limited by its pairing.
        onsale_box_office::pairing::check_paired_access(&self.app.admin.node, caller, policy.right, event_id)?;
        // A caller limited to one organiser may use that organiser's events, and routes that enforce the limit
        // themselves.
        if let Some(organiser) = &caller.organiser {
            let event = self.request.match_info().get("event_id");
            match event.map(str::parse) {
                Some(Ok(event_id)) if policy.admits_former_organisers => {
                    self.app.admin.events.check_past_owner(event_id, organiser)?;
                }
                Some(Ok(event_id)) => self.app.admin.node.check_event_owner(event_id, organiser)?,
                // The handler reports the malformed ID.
                Some(Err(_)) => {}
                None if policy.is_organiser_scoped => {}
                None => {
                    let detail = format!(
                        "this request applies to the whole cluster, but the key is limited \
                         to the events of {organiser:?}"
                    );
                    return Err(Problem::new(Reason::Forbidden, detail));
                }
            }
        }
        if caller.role.may(policy.right) {
            return Ok(());
        }
        let detail = match caller.role {
            role if role == Role::Partner => "a partner's key works only with the gRPC API: use a staff key".into(),
            role => {
                format!("this request requires the permission {}, which the role {role} does not have", policy.right)
            }
        };
        Err(Problem::new(Reason::Forbidden, detail).with("right", policy.right))
    }

    pub fn caller(&self) -> Result<Caller, Problem> {
        let caller = self.request.extensions().get::<Caller>().cloned();
        caller.ok_or_else(|| Problem::new(Reason::Internal, "the request was not authenticated"))
    }

    async fn read_body(&self, payload: Payload) -> Result<Bytes, Problem> {
        let max = if self.policy()?.has_large_body { self.app.plan_bytes_max } else { SMALL_BODY_BYTES };
        read_body(&self.request, payload, max, BODY_TIMEOUT).await
    }

    pub(crate) fn incoming(&self) -> Incoming<'_> {
        let parameters = self.request.match_info().iter().collect();
        Incoming { parameters, query: self.request.query_string(), body: &self.body }
    }

    /// Reads the request as the operation that it matched.
    pub(crate) fn operation<O: Operation>(&self) -> Result<O, Problem> {
        O::read(&self.incoming())
    }

    pub(crate) fn for_use_case(&self) -> Result<Call, Problem> {
        Ok(Call {
            caller: self.caller()?,
            key: self.key,
            credentials: self.credentials(),
            query_string: self.request.query_string().into(),
            is_from_console: crate::cookie::is_from_console(&self.request),
            is_forwarded: self.is_forwarded(),
            message_ids: message_ids(&self.request),
        })
    }

    /// Returns a path parameter, or an empty string if the route has none of that name.
    pub fn param(&self, name: &str) -> &str {
        self.request.match_info().get(name).unwrap_or("")
    }

    /// Returns the name and value of the header that identifies the caller to another node.
    pub fn credentials(&self) -> (String, String) {
        let key_id = self.caller().map(|caller| caller.key_id);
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
        self.request.method() != Method::GET
    }

    /// Runs `work` on the main runtime. Each actix worker has its own runtime, which must not own shared connections.
    pub fn run<T, W, F>(&self, work: W) -> Pending<'_, Handled<T>>
    where
        T: Send + 'static,
        W: FnOnce(Arc<Subjects>) -> F,
        F: Future<Output = Answer<T>> + Send + 'static,
    {
        self.run_boxed(Box::pin(work(Arc::clone(&self.app.admin))))
    }

    /// Erases the result's type, so that the task is not compiled again for each type.
    pub(crate) fn run_boxed<T: Send + 'static>(&self, work: BoxFuture<'static, Answer<T>>) -> Pending<'_, Handled<T>> {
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
        let node = Arc::clone(&self.app.admin.node);
        let caller = self.caller()?;
        let subject = self.subject();
        let work = async move {
            // An outside point of sale may only access its own partner's orders and holds.
            if let Some((event_id, subject)) = subject {
                node.check_in_scope(&caller, event_id, subject).await?;
            }
            work.await
        };
        // Carry the trace span and the audit identity into the task.
        let work = with_span(self.span(), work);
        let credential = credential(&self.request, &self.app.admin).unwrap_or_default();
        let work = onsale_admin::confirmation::with_credential(credential, work);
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
        let outcome = actix_web::rt::time::timeout(self.policy()?.timeout, task).await;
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
                let (node, address) = self.survivor_instead_of(node).unwrap_or((node, address));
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

    /// Returns another replica's node and address, if this reads an event whose group is down and `target` is silent.
    fn survivor_instead_of(&self, target: u64) -> Option<(u64, String)> {
        let local = &self.app.admin.node;
        let cluster = &local.parts.cluster;
        let event_id: SaleId = self.param("event_id").parse().ok()?;
        let caller = self.caller().ok()?;
        if self.is_write() || !cluster.is_silent(target) || !local.may_be_stale(&caller, Some(event_id)) {
            return None;
        }
        let map = cluster.map();
        let group = map.sales.get(&event_id.0)?.group;
        let mut replicas = map.groups.get(&group)?.replicas.iter().copied();
        let survivor = replicas.find(|node| *node != cluster.node_id() && !cluster.is_silent(*node))?;
        Some((survivor, map.nodes.get(&survivor)?.http_address.clone()))
    }

    /// Forwards the request to the node that can handle it. A request is forwarded at most once.
    async fn forward(&self, node: u64, address: String) -> Result<HttpResponse, Problem> {
        if self.is_forwarded() || address.is_empty() {
            return Err(Problem::new(
                Reason::NoLeader,
                format!("cannot forward the request to node {node} while the leader is changing: try again shortly"),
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
        headers.retain(|(name, _)| name != "idempotency-key" && name != "authorization");
        headers.push(("idempotency-key".into(), id_text(self.key.0)));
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
        let forward = self.app.admin.node.parts.forward.clone();
        let send = async move { forward.send(&address, request).await };
        let result = self.app.runtime.spawn(send).await;
        let result = result.unwrap_or_else(|error| Err(ForwardError::BrokeOff(error.to_string())));
        let unreachable = |failure: ForwardError| {
            Problem::new(Reason::NodeUnreachable, format!("node {node} {failure}")).with("node_id", node)
        };
        match result {
            // Relay the other node's status, headers and body.
            Ok(upstream) => {
                let status = StatusCode::from_u16(upstream.status).unwrap_or(StatusCode::BAD_GATEWAY);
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
                // This node has the route, so a node that reports an unknown path runs an older version.
                // `require_level` then gives the clearer error that the cluster has not finished upgrading.
                let stream = upstream.into_stream();
                let parts: Vec<Bytes> = stream.try_collect().await.map_err(unreachable)?;
                let body = parts.concat();
                if serde_json::from_slice::<Problem>(&body).is_ok_and(|problem| problem.is(Reason::UnknownPath)) {
                    self.app.admin.node.require_level(onsale_map::level::HIGHEST)?;
                }
                Ok(response.body(body))
            }
            Err(ForwardError::BrokeOff(_)) if self.is_write() => Err(self.unknown_outcome()),
            Err(failure) => Err(unreachable(failure)),
        }
    }
}
