//! The way in: who calls, how much may be sent, under which key; then the hand-over from actix's
//! workers to the main runtime, and to another node when only that one can answer. Decides nothing
//! about events.

mod input;
pub(crate) mod recording;

use std::any::Any;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use actix_web::dev::Payload;
use actix_web::http::header::{AUTHORIZATION, ContentType, HeaderName, HeaderValue};
use actix_web::{FromRequest, HttpMessage as _, HttpRequest, HttpResponse, web};
use bytes::Bytes;
use cluster::author;
use cluster::components::Certified;
use domain::ids::{HoldId, IdempotencyKey, OrderId};
use futures::TryStreamExt as _;
use futures::future::{BoxFuture, LocalBoxFuture};
use onsale_admin::{Admin, Subject};
use onsale_api::operation::{Answer, Operator, Refusal};
use onsale_api::problem::{Problem, Reason};
use onsale_api::text::id_text;
use onsale_auth::role::{Right, Role};
use onsale_engine::forward::{CALLER_HEADER, HOP_HEADER, Hop, HopFailure};
use onsale_engine::trace::{CallSpan, TRACE_HEADER, within};
use serde::Serialize;
use serde::de::DeserializeOwned;

pub use self::input::Small;
pub(crate) use self::input::read_query;
use self::input::{bearer, header, read, read_key};
use self::recording::Recorder;
use crate::policy::Policy;
use crate::state::AppState;

/// Largest body of a call that carries no plan.
const SMALL_BODY_BYTES: usize = 1 << 20;

/// Time for a body to arrive, and for a call to be answered.
const BODY_LIMIT: Duration = Duration::from_secs(60);
const CALL_LIMIT: Duration = Duration::from_secs(30);

/// The name of a joining node in logs and hops. No key and no person can have it.
const JOINING: &str = "a node that joins";

/// A call of an operator: authorized, its body read.
#[derive(Clone)]
pub struct Call {
    pub(crate) app: Arc<AppState>,
    pub(crate) request: HttpRequest,
    pub(crate) body: Bytes,
    /// Given by the caller or made here; travels over the hop.
    pub(crate) key: IdempotencyKey,
}

/// Where a call was answered.
pub enum Reached<T> {
    Here(T),
    There(HttpResponse),
}

/// A call's answer to come. Boxed, so that the way to it is compiled once and not for each of the routes.
type Pending<'a, T> = LocalBoxFuture<'a, Result<T, Problem>>;

type AnyResult = Box<dyn Any + Send>;

impl FromRequest for Call {
    type Error = Problem;
    type Future = Pin<Box<dyn Future<Output = Result<Call, Problem>>>>;

    fn from_request(request: &HttpRequest, payload: &mut Payload) -> Self::Future {
        let request = request.clone();
        let payload = payload.take();
        Box::pin(async move {
            let call = Call::unread(&request)?;
            let operator = call.authorize()?;
            call.must_be_allowed(&operator)?;
            request.extensions_mut().insert(operator);
            let body = call.read(payload).await?;
            let call = Call { body, ..call };
            recording::open(&call)?;
            Ok(call)
        })
    }
}

impl Call {
    fn unread(request: &HttpRequest) -> Result<Call, Problem> {
        let app = request
            .app_data::<web::Data<AppState>>()
            .map(|app| Arc::clone(app))
            .ok_or_else(|| Problem::new(Reason::Internal, "the HTTP server is not initialised"))?;
        let key = match header(request, "idempotency-key") {
            None => app.make_key(),
            Some(text) => read_key(text)?,
        };
        Ok(Call {
            app,
            request: request.clone(),
            body: Bytes::new(),
            key,
        })
    }

    pub(crate) fn policy(&self) -> Result<Policy, Problem> {
        // Each row has one.
        Policy::of(&self.request)
            .or_else(|| self.request.extensions().get().copied())
            .ok_or_else(|| Problem::new(Reason::Internal, "the route has no access policy"))
    }

    fn authorize(&self) -> Result<Operator, Problem> {
        let admin = &self.app.admin;
        let shown = header(&self.request, AUTHORIZATION.as_str());
        let joins = || Operator {
            key_id: JOINING.into(),
            role: Role::Operator.into(),
            organiser: None,
            sells_as: None,
        };
        if let Some(token) = self.session() {
            crate::cookie::must_be_meant(&self.request)?;
            return admin.authorize(token);
        }
        let lets_nodes_join = self.policy()?.lets_nodes_join;
        match self.request.conn_data::<Certified>() {
            Some(Certified::Key(key_id)) if shown.is_none() => {
                return admin.authorize_certified(key_id);
            }
            Some(Certified::Node(node)) => match header(&self.request, CALLER_HEADER) {
                None | Some(JOINING) if lets_nodes_join => return Ok(joins()),
                // That node has verified the caller's certificate.
                Some(key_id) if admin.is_member(*node) => return admin.authorize_certified(key_id),
                _ => {}
            },
            _ => {}
        }
        let token = bearer(&self.request)?;
        if lets_nodes_join && admin.knows_secret(token) {
            return Ok(joins());
        }
        admin.authorize(token)
    }

    /// Repeats the checks that admitted the call.
    pub(crate) fn authorize_again(&self) -> Result<(), Problem> {
        self.must_be_allowed(&self.authorize()?)
    }

    /// Checks the caller of a path that is not in the route table.
    pub(crate) fn require(request: &HttpRequest, policy: Policy) -> Result<(), Problem> {
        request.extensions_mut().insert(policy);
        Call::unread(request)?.authorize_again()
    }

    /// Returns the event and the orders in it that the path refers to, if any.
    fn subject(&self) -> Option<(u64, Subject)> {
        let (event_id, policy) = (self.number("event_id").ok()?, self.policy().ok()?);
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
        crate::cookie::cookie(&self.request, &self.app.admin)
    }

    /// What callers of one organiser may not know of is not there; then their role counts.
    fn must_be_allowed(&self, operator: &Operator) -> Result<(), Problem> {
        let policy = self.policy()?;
        let event_id = self.text("event_id").parse().ok();
        onsale_admin::box_office::pairing::must_allow(
            &self.app.admin,
            operator,
            policy.right,
            event_id,
        )?;
        if let Some(own) = &operator.organiser {
            let event = self.request.match_info().get("event_id");
            match event.map(str::parse) {
                Some(Ok(event_id)) => self.app.admin.must_be_of(event_id, own)?,
                // Says itself what is wrong with it.
                Some(Err(_)) => {}
                None if policy.knows_organisers => {}
                None => {
                    let why = format!(
                        "this request applies to the whole cluster, but the key is limited \
                         to the events of {own:?}"
                    );
                    return Err(Problem::new(Reason::Forbidden, why));
                }
            }
        }
        if operator.role.may(policy.right) {
            return Ok(());
        }
        let why = match operator.role {
            role if role == Role::Partner => {
                "a partner's key works only with the gRPC API: use a staff key".into()
            }
            role => format!(
                "this request requires the permission {}, which the role {role} does not \
                 have",
                policy.right
            ),
        };
        Err(Problem::new(Reason::Forbidden, why).with("right", policy.right))
    }

    /// Who calls.
    pub fn operator(&self) -> Result<Operator, Problem> {
        let operator = self.request.extensions().get::<Operator>().cloned();
        operator.ok_or_else(|| Problem::new(Reason::Internal, "the request was not authenticated"))
    }

    /// At most as much as the route takes, within a time limit.
    async fn read(&self, payload: Payload) -> Result<Bytes, Problem> {
        let max = match self.policy()?.takes_plan {
            true => self.app.plan_bytes_max,
            false => SMALL_BODY_BYTES,
        };
        read(&self.request, payload, max, BODY_LIMIT).await
    }

    /// The body as JSON.
    pub fn json<'a, T: serde::Deserialize<'a>>(&'a self) -> Result<T, Problem> {
        if self.body.is_empty() {
            return Err(Problem::bad_request("a JSON body is required"));
        }
        serde_json::from_slice(&self.body)
            .map_err(|error| Problem::bad_request(format!("body: {error}")))
    }

    pub fn query<T: DeserializeOwned>(&self) -> Result<T, Problem> {
        read_query(self.request.query_string()).map_err(Problem::bad_request)
    }

    /// A number in the path.
    pub fn number<T: std::str::FromStr>(&self, name: &str) -> Result<T, Problem> {
        let text = self.text(name);
        text.parse()
            .map_err(|_| Problem::bad_request(format!("{name}: {text:?} is not a number")))
    }

    /// A text in the path.
    pub fn text(&self, name: &str) -> &str {
        self.request.match_info().get(name).unwrap_or("")
    }

    /// Returns the header that names the caller to another node: its key, its session's token, or its certificate's key id.
    pub fn credentials(&self) -> (String, String) {
        let named = self
            .request
            .extensions()
            .get::<Operator>()
            .map(|operator| operator.key_id.clone());
        let shown = header(&self.request, AUTHORIZATION.as_str()).map(str::to_owned);
        match shown.or_else(|| Some(format!("Bearer {}", self.session()?))) {
            Some(shown) => ("authorization".into(), shown),
            None => (CALLER_HEADER.into(), named.unwrap_or_default()),
        }
    }

    pub fn came_over_a_hop(&self) -> bool {
        header(&self.request, HOP_HEADER).is_some()
    }

    fn changes_something(&self) -> bool {
        self.request.method() != actix_web::http::Method::GET
    }

    /// Does the work on the main runtime and answers with its JSON.
    pub fn answer<T, W, F>(&self, work: W) -> Pending<'_, HttpResponse>
    where
        T: Serialize + Send + 'static,
        W: FnOnce(Arc<Admin>) -> F,
        F: Future<Output = Answer<T>> + Send + 'static,
    {
        let work = work(Arc::clone(&self.app.admin));
        self.answer_json(Box::pin(async move {
            let json = serde_json::to_vec(&work.await?);
            Ok(json.map_err(|error| Problem::new(Reason::Internal, error.to_string()))?)
        }))
    }

    fn answer_json(&self, work: BoxFuture<'static, Answer<Vec<u8>>>) -> Pending<'_, HttpResponse> {
        Box::pin(async move {
            Ok(match self.run_boxed(work).await? {
                Reached::Here(json) => HttpResponse::Ok()
                    .content_type(ContentType::json())
                    .body(json),
                Reached::There(response) => response,
            })
        })
    }

    /// The same for work that has nothing to say.
    pub async fn done<W, F>(&self, work: W) -> Result<HttpResponse, Problem>
    where
        W: FnOnce(Arc<Admin>) -> F,
        F: Future<Output = Answer<()>> + Send + 'static,
    {
        Ok(match self.run(work).await? {
            Reached::Here(()) => HttpResponse::NoContent().finish(),
            Reached::There(response) => response,
        })
    }

    /// Does the work on the main runtime: workers have runtimes of their own, where connections
    /// made for everybody must not live.
    pub fn run<T, W, F>(&self, work: W) -> Pending<'_, Reached<T>>
    where
        T: Send + 'static,
        W: FnOnce(Arc<Admin>) -> F,
        F: Future<Output = Answer<T>> + Send + 'static,
    {
        self.run_boxed(Box::pin(work(Arc::clone(&self.app.admin))))
    }

    /// Hides the type of the result, because each type would be compiled as a task of its own.
    fn run_boxed<T: Send + 'static>(
        &self,
        work: BoxFuture<'static, Answer<T>>,
    ) -> Pending<'_, Reached<T>> {
        let work = async move { Ok(Box::new(work.await?) as AnyResult) };
        let reached: Pending<'_, _> = Box::pin(self.run_any(Box::pin(work)));
        Box::pin(async move {
            Ok(match reached.await? {
                Reached::Here(any) => Reached::Here(*any.downcast().expect("it was boxed as a T")),
                Reached::There(response) => Reached::There(response),
            })
        })
    }

    async fn run_any(
        &self,
        work: BoxFuture<'static, Answer<AnyResult>>,
    ) -> Result<Reached<AnyResult>, Problem> {
        let (admin, by, subject) = (
            Arc::clone(&self.app.admin),
            self.operator()?,
            self.subject(),
        );
        let work = async move {
            if let Some((event_id, subject)) = subject {
                admin.must_handle(&by, event_id, subject).await?;
            }
            work.await
        };
        let work = within(self.traced(), work);
        let work = author::within(recording::author(&self.request), work);
        let work = units::message::Collector::current().scope(work);
        let recorder = Recorder::of(&self.request);
        let task = self.app.runtime.spawn(async move {
            let answer = work.await;
            if let Some(recorder) = recorder {
                if answer.is_ok() {
                    recorder.done().await?;
                } else if matches!(&answer, Err(Refusal::Problem(it)) if it.is(Reason::UnknownOutcome)) {
                    recorder.unknown();
                }
            }
            answer
        });
        let abort = task.abort_handle();
        let ended = actix_web::rt::time::timeout(CALL_LIMIT, task).await;
        if !matches!(ended, Ok(Ok(_)))
            && self.changes_something()
            && let Some(recorder) = Recorder::of(&self.request)
        {
            recorder.unknown();
        }
        match ended {
            Ok(Ok(Ok(value))) => Ok(Reached::Here(value)),
            Ok(Ok(Err(Refusal::Problem(problem)))) => Err(self.with_key(problem)),
            Ok(Ok(Err(Refusal::Elsewhere { node, address }))) => {
                let passed = self.pass(node, address).await;
                passed
                    .map(Reached::There)
                    .map_err(|problem| self.with_key(problem))
            }
            Ok(Err(_panicked)) if self.changes_something() => Err(self.unknown()),
            Ok(Err(_panicked)) => Err(Problem::new(
                Reason::Internal,
                "the request failed unexpectedly: check the node's log",
            )),
            Err(_) => {
                abort.abort();
                Err(if self.changes_something() {
                    self.unknown()
                } else {
                    Problem::new(
                        Reason::DeadlinePassed,
                        "the request timed out after 30 s: try again",
                    )
                })
            }
        }
    }

    /// The span of this call, where it is traced.
    fn traced(&self) -> Option<Arc<CallSpan>> {
        self.request.extensions().get().cloned()
    }

    /// A change that an election interrupted continues only under the same key, which this node may have made.
    fn with_key(&self, problem: Problem) -> Problem {
        let is_interrupted = problem.is(Reason::NoLeader) || problem.is(Reason::UnknownOutcome);
        if is_interrupted && self.changes_something() {
            problem.with("idempotency_key", id_text(self.key.0))
        } else {
            problem
        }
    }

    fn unknown(&self) -> Problem {
        Problem::unknown_outcome().with("idempotency_key", id_text(self.key.0))
    }

    /// Sends the request on to the node that can answer it, once.
    async fn pass(&self, node: u64, address: String) -> Result<HttpResponse, Problem> {
        if self.came_over_a_hop() || address.is_empty() {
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
            // By the node that does the work, which checks the caller again.
            author.set_recorded();
        }
        let headers = self.request.headers().iter();
        let mut headers = Hop::keep(
            headers.filter_map(|(name, value)| Some((name.as_str(), value.to_str().ok()?))),
        );
        headers.retain(|(name, _)| name != "idempotency-key");
        headers.push(("idempotency-key".into(), id_text(self.key.0)));
        headers.retain(|(name, _)| name != "authorization");
        headers.push(self.credentials());
        if let Some(traced) = self.traced() {
            headers.retain(|(name, _)| name != TRACE_HEADER);
            headers.push((TRACE_HEADER.into(), traced.traceparent()));
        }
        let hop = Hop {
            method: self.request.method().to_string(),
            path_and_query: self
                .request
                .uri()
                .path_and_query()
                .map_or("/", |path| path.as_str())
                .to_owned(),
            headers,
            body: self.body.clone(),
        };
        let forward = self.app.forward.clone();
        let sent = self
            .app
            .runtime
            .spawn(async move { forward.send(&address, hop).await })
            .await
            .unwrap_or_else(|error| Err(HopFailure::BrokeOff(error.to_string())));
        let unreachable = |failure: HopFailure| {
            Problem::new(Reason::NodeUnreachable, format!("node {node} {failure}"))
                .with("node_id", node)
        };
        match sent {
            Ok(passed) => {
                let status = actix_web::http::StatusCode::from_u16(passed.status)
                    .unwrap_or(actix_web::http::StatusCode::BAD_GATEWAY);
                let mut response = HttpResponse::build(status);
                for (name, value) in &passed.headers {
                    let name = HeaderName::from_bytes(name.as_bytes());
                    if let (Ok(name), Ok(value)) = (name, HeaderValue::from_str(value)) {
                        response.insert_header((name, value));
                    }
                }
                // Even an empty stream ends with a last chunk, which the client would read as its next response.
                if matches!(passed.status, 204 | 304) {
                    return Ok(response.finish());
                }
                if passed.status != 404 {
                    return Ok(response.streaming(passed.into_stream()));
                }
                let parts: Vec<Bytes> = passed
                    .into_stream()
                    .try_collect()
                    .await
                    .map_err(unreachable)?;
                let body = parts.concat();
                // This node has the route, so a leader without it runs an older version.
                if serde_json::from_slice::<Problem>(&body)
                    .is_ok_and(|problem| problem.is(Reason::UnknownPath))
                {
                    self.app.admin.must_have_reached(cluster::level::HIGHEST)?;
                }
                Ok(response.body(body))
            }
            Err(HopFailure::BrokeOff(_)) if self.changes_something() => Err(self.unknown()),
            Err(failure) => Err(unreachable(failure)),
        }
    }
}
