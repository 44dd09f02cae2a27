//! Builds the router from the declared operations. Most are answered by a use case of a feature crate. Those that need
//! cookies, pages or the connection itself have a handler in this crate.

use std::collections::BTreeMap;
use std::rc::Rc;

use actix_web::http::header::{HeaderName, HeaderValue};
use actix_web::http::{Method, StatusCode};
use actix_web::web::{self, ServiceConfig};
use actix_web::{Handler, HttpResponse, Resource, Route};
use futures::future::LocalBoxFuture;
use onsale_admin::routes::RouteMap;
use onsale_api::operation::{Operation, Reply, ReplyBody};
use onsale_api::operations;
use onsale_api::problem::{Problem, Reason};

use crate::call::{Handled, HttpCall, Response};
use crate::policy::Policies;

/// Marks a response that may be out of date or incomplete, because a group is down.
const STALE_HEADER: &str = "onsale-stale";

/// A type-erased handler, so that actix's generic code is compiled once instead of once per handler.
type AnyHandler = Rc<dyn Fn(HttpCall) -> LocalBoxFuture<'static, Response>>;

/// The operations that this crate handles itself, by method and path.
#[derive(Default)]
pub struct Handlers(BTreeMap<(&'static str, &'static str), Route>);

impl Handlers {
    pub fn add<O: Operation>(&mut self, handler: impl Handler<(HttpCall,), Output = Response>) {
        self.0.insert((O::METHOD, O::PATH), guarded(Rc::new(move |call| Box::pin(handler.call((call,))))));
    }

    /// Adds an operation that needs no key. `to` gives the route its handler.
    pub fn add_public<O: Operation>(&mut self, to: fn(Route) -> Route) {
        self.0.insert((O::METHOD, O::PATH), to(web::route()));
    }

    /// Panics unless each operation has either a route or a handler.
    pub fn assert_complete_with(&self, routes: &RouteMap) {
        for operation in operations::all() {
            let key = (operation.method, operation.path);
            assert!(routes.contains_key(&key) != self.0.contains_key(&key), "{key:?} needs one use case or handler");
        }
    }

    /// Registers every operation. `resource` creates the resource for a path, with its fallback for other methods.
    pub fn configure(mut self, config: &mut ServiceConfig, resource: fn(&str) -> Resource) {
        let mut by_path: BTreeMap<_, (Policies, Vec<Route>)> = BTreeMap::new();
        for operation in operations::all() {
            let key = (operation.method, operation.path);
            let method = Method::from_bytes(operation.method.as_bytes()).expect("is an HTTP method");
            let route = self.0.remove(&key).unwrap_or_else(|| guarded(Rc::new(move |call| Box::pin(run(call, key)))));
            let (policies, routes) = by_path.entry(operation.path).or_insert((Policies(Vec::new()), Vec::new()));
            policies.0.push((method.clone(), operation.policy));
            routes.push(route.method(method));
        }
        for (path, (policies, routes)) in by_path {
            config.service(routes.into_iter().fold(resource(path).app_data(policies), Resource::route));
        }
    }
}

fn guarded(handler: AnyHandler) -> Route {
    web::to(move |call: HttpCall| {
        let response = handler(call.clone());
        async move {
            let mut response = response.await?;
            if call.request.method() == Method::GET
                && let Ok(caller) = call.caller()
                && call.app.admin.node.may_be_stale(&caller, call.param("event_id").parse().ok())
            {
                response.headers_mut().insert(HeaderName::from_static(STALE_HEADER), HeaderValue::from_static("true"));
            }
            Ok::<_, Problem>(crate::revocation::guard(call, response))
        }
    })
}

/// Answers a request with the use case for its method and path.
async fn run(call: HttpCall, key: (&'static str, &'static str)) -> Response {
    let route = call.app.routes.get(&key).ok_or_else(|| Problem::new(Reason::Internal, "the route has no use case"))?;
    let work = route(&call.incoming(), call.for_use_case()?)?;
    call.run_boxed(work).await.map(respond)
}

pub(crate) fn respond(handled: Handled<Reply>) -> HttpResponse {
    match handled {
        Handled::Local(reply) => response(reply),
        Handled::Remote(response) => response,
    }
}

pub(crate) fn response(reply: Reply) -> HttpResponse {
    let mut response = HttpResponse::build(StatusCode::from_u16(reply.status).expect("is an HTTP status"));
    for header in reply.headers {
        response.insert_header(header);
    }
    match reply.body {
        ReplyBody::Empty => response.finish(),
        ReplyBody::Whole(contents) => response.body(contents),
        ReplyBody::Stream(chunks) => response.streaming(chunks),
    }
}
