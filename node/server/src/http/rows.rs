//! Operators' routes as rows: method, path, policy, handler. Each file of handlers has its own.

use std::collections::BTreeMap;
use std::rc::Rc;

use actix_web::http::Method;
use actix_web::web::{self, ServiceConfig};
use actix_web::{Handler, HttpRequest, HttpResponse, Resource, Route};
use futures::future::LocalBoxFuture;

use super::door::Call;
use super::problem::Problem;
use crate::access::role::Right;

type Response = Result<HttpResponse, Problem>;

/// One type for all handlers: actix's machinery around each further one would be compiled again.
type AnyHandler = Rc<dyn Fn(Call) -> LocalBoxFuture<'static, Response>>;

/// Who may call a route, and how much they may send.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Policy {
    pub right: Right,
    /// Callers of one organiser may call it, too, though its path names no event: its handler looks at whose all is.
    pub knows_organisers: bool,
    /// Also a node that joins, with the cluster's secret or its certificate.
    pub lets_nodes_join: bool,
    /// The body may be a plan, or name all seats of one.
    pub takes_plan: bool,
}

/// The policy of a route for those whose role has this right.
pub const fn needs(right: Right) -> Policy {
    Policy {
        right,
        knows_organisers: false,
        lets_nodes_join: false,
        takes_plan: false,
    }
}

impl Policy {
    pub const fn with_plan(mut self) -> Policy {
        self.takes_plan = true;
        self
    }

    pub const fn by_organiser(mut self) -> Policy {
        self.knows_organisers = true;
        self
    }

    pub const fn or_new_node(mut self) -> Policy {
        self.lets_nodes_join = true;
        self
    }

    /// Returns the policy of the route that a request has come to. There is no route without one.
    pub fn of(request: &HttpRequest) -> Option<Policy> {
        let policies = request.app_data::<Policies>();
        let row = policies.and_then(|Policies(rows)| {
            let mut rows = rows.iter();
            rows.find(|(method, _)| method == request.method())
        });
        row.map(|(_, policy)| *policy)
    }
}

/// The policies of one path, by method.
struct Policies(Vec<(Method, Policy)>);

/// Returns the methods of the path that a request has come to, if rows made it.
pub fn methods(request: &HttpRequest) -> Option<String> {
    let Policies(rows) = request.app_data()?;
    let methods: Vec<&str> = rows.iter().map(|(method, _)| method.as_str()).collect();
    Some(methods.join(", "))
}

fn route(method: Method, handler: AnyHandler) -> Route {
    web::method(method).to(move |call: Call| handler(call))
}

#[derive(Default)]
pub struct Rows {
    by_path: BTreeMap<&'static str, Vec<(Method, Policy, Route)>>,
}

impl Rows {
    pub fn get<H>(&mut self, path: &'static str, policy: Policy, handler: H)
    where
        H: Handler<(Call,), Output = Response>,
    {
        self.add(Method::GET, path, policy, handler);
    }

    pub fn post<H>(&mut self, path: &'static str, policy: Policy, handler: H)
    where
        H: Handler<(Call,), Output = Response>,
    {
        self.add(Method::POST, path, policy, handler);
    }

    pub fn put<H>(&mut self, path: &'static str, policy: Policy, handler: H)
    where
        H: Handler<(Call,), Output = Response>,
    {
        self.add(Method::PUT, path, policy, handler);
    }

    pub fn patch<H>(&mut self, path: &'static str, policy: Policy, handler: H)
    where
        H: Handler<(Call,), Output = Response>,
    {
        self.add(Method::PATCH, path, policy, handler);
    }

    pub fn delete<H>(&mut self, path: &'static str, policy: Policy, handler: H)
    where
        H: Handler<(Call,), Output = Response>,
    {
        self.add(Method::DELETE, path, policy, handler);
    }

    fn add<H>(&mut self, method: Method, path: &'static str, policy: Policy, handler: H)
    where
        H: Handler<(Call,), Output = Response>,
    {
        let route = route(
            method.clone(),
            Rc::new(move |call| Box::pin(handler.call((call,)))),
        );
        let rows = self.by_path.entry(path).or_default();
        rows.push((method, policy, route));
    }

    /// Each row: method, path and policy.
    pub fn policies(&self) -> Vec<(String, &'static str, Policy)> {
        let rows = self
            .by_path
            .iter()
            .flat_map(|(path, rows)| rows.iter().map(move |row| (*path, row)));
        rows.map(|(path, (method, policy, _))| (method.to_string(), path, *policy))
            .collect()
    }

    /// Registers the rows; `resource` makes one for a path, with its answer to other methods.
    pub fn configure(self, config: &mut ServiceConfig, resource: fn(&str) -> Resource) {
        for (path, rows) in self.by_path {
            let policies = rows
                .iter()
                .map(|(method, policy, _)| (method.clone(), *policy));
            let made = resource(path).app_data(Policies(policies.collect()));
            let routes = rows.into_iter().map(|(_, _, route)| route);
            config.service(routes.fold(made, Resource::route));
        }
    }
}
