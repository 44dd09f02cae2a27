//! The route table, to which each handler module adds its routes. The router, the permission checks, the OpenAPI
//! document and the metric labels are all derived from it.

mod docs;

use std::collections::BTreeMap;
use std::rc::Rc;

use actix_web::http::Method;
use actix_web::web::{self, ServiceConfig};
use actix_web::{Handler, Resource, Route};
use futures::future::LocalBoxFuture;
use onsale_api::problem::Problem;

use crate::call::{Call, Response};
use crate::policy::{Policies, Policy};

pub use self::docs::{RouteBuilder, RouteDocs};

/// A type-erased handler, so that actix's generic code is compiled once instead of once per handler.
type AnyHandler = Rc<dyn Fn(Call) -> LocalBoxFuture<'static, Response>>;

#[cfg(not(test))]
fn erase(handler: impl Handler<(Call,), Output = Response>) -> AnyHandler {
    Rc::new(move |call| Box::pin(handler.call((call,))))
}

/// Unit tests only read the table. With the handlers, their harness would compile most of the node a second time.
#[cfg(test)]
fn erase(_: impl Handler<(Call,), Output = Response>) -> AnyHandler {
    Rc::new(|_| unreachable!("a handler needs a node: test it in node/tests"))
}

fn route(method: Method, handler: AnyHandler) -> Route {
    web::method(method).to(move |call: Call| {
        let response = handler(call.clone());
        async move { Ok::<_, Problem>(crate::revocation::guard(call, response.await?)) }
    })
}

pub struct Endpoint {
    pub method: Method,
    pub path: &'static str,
    /// `None` if the route needs no key.
    pub policy: Option<Policy>,
    pub docs: RouteDocs,
    route: Route,
}

#[derive(Default)]
pub struct RouteTable {
    endpoints: Vec<Endpoint>,
    /// The OpenAPI tag of the routes that are added next.
    tag: &'static str,
}

macro_rules! methods {
    ($($name:ident $method:ident),+) => { $(
        pub fn $name<H>(&mut self, path: &'static str, policy: Policy, handler: H) -> RouteBuilder<'_>
        where
            H: Handler<(Call,), Output = Response>,
        {
            let route = route(Method::$method, erase(handler));
            self.draft(Method::$method, path, Some(policy), route)
        }
    )+ };
}

impl RouteTable {
    methods!(get GET, post POST, put PUT, patch PATCH, delete DELETE);

    /// Adds a route that needs no key. `to` gives the route its handler.
    pub fn public(&mut self, method: Method, path: &'static str, to: fn(Route) -> Route) -> RouteBuilder<'_> {
        let route = to(web::method(method.clone()));
        self.draft(method, path, None, route)
    }

    /// Adds the routes of one module under an OpenAPI tag.
    pub fn add(&mut self, tag: &'static str, add: fn(&mut RouteTable)) {
        self.tag = tag;
        add(self);
    }

    fn draft(&mut self, method: Method, path: &'static str, policy: Option<Policy>, route: Route) -> RouteBuilder<'_> {
        RouteBuilder::new(self.tag, move |docs| {
            self.endpoints.push(Endpoint { method, path, policy, docs, route });
        })
    }

    pub fn iter(&self) -> impl Iterator<Item = &Endpoint> {
        self.endpoints.iter()
    }

    /// Returns the method, path and policy of each route that needs a key.
    pub fn policies(&self) -> Vec<(String, &'static str, Policy)> {
        let guarded = |endpoint: &Endpoint| Some((endpoint.method.to_string(), endpoint.path, endpoint.policy?));
        let mut policies: Vec<_> = self.iter().filter_map(guarded).collect();
        policies.sort_by_key(|(_, path, _)| *path);
        policies
    }

    /// Registers the routes. `resource` creates the resource for a path, with its fallback for unsupported methods.
    pub fn configure(self, config: &mut ServiceConfig, resource: fn(&str) -> Resource) {
        let mut by_path: BTreeMap<_, Vec<Endpoint>> = BTreeMap::new();
        for endpoint in self.endpoints {
            by_path.entry(endpoint.path).or_default().push(endpoint);
        }
        for (path, endpoints) in by_path {
            let policies = endpoints.iter().map(|endpoint| (endpoint.method.clone(), endpoint.policy));
            let base = resource(path).app_data(Policies(policies.collect()));
            let routes = endpoints.into_iter().map(|endpoint| endpoint.route);
            config.service(routes.fold(base, Resource::route));
        }
    }
}
