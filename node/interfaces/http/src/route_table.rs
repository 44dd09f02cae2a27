//! The table of routes: method, path, policy, handler, description. Each file of handlers adds its rows. The router, the
//! check of rights, the OpenAPI document and the labels of metrics all come from it.

mod about;

use std::collections::BTreeMap;
use std::rc::Rc;

use actix_web::http::Method;
use actix_web::web::{self, ServiceConfig};
use actix_web::{Handler, HttpResponse, Resource, Route};
use futures::future::LocalBoxFuture;
use onsale_api::problem::Problem;

use crate::call::Call;
use crate::policy::{Policies, Policy};

pub use self::about::{About, Draft};

type Response = Result<HttpResponse, Problem>;

/// One type for all handlers: actix's machinery around each further one would be compiled again.
type AnyHandler = Rc<dyn Fn(Call) -> LocalBoxFuture<'static, Response>>;

fn route(method: Method, handler: AnyHandler) -> Route {
    web::method(method).to(move |call: Call| {
        let response = handler(call.clone());
        async move {
            response
                .await
                .map(|response| crate::revocation::guard(call, response))
        }
    })
}

pub struct Row {
    pub method: Method,
    pub path: &'static str,
    /// `None`: the route needs no key.
    pub policy: Option<Policy>,
    pub about: About,
    route: Route,
}

#[derive(Default)]
pub struct RouteTable {
    rows: Vec<Row>,
    /// The heading of the rows that are added next.
    part: &'static str,
}

macro_rules! methods {
    ($($name:ident $method:ident),+) => { $(
        pub fn $name<H>(&mut self, path: &'static str, policy: Policy, handler: H) -> Draft<'_>
        where
            H: Handler<(Call,), Output = Response>,
        {
            let handler: AnyHandler = Rc::new(move |call| Box::pin(handler.call((call,))));
            let route = route(Method::$method, handler);
            self.draft(Method::$method, path, Some(policy), route)
        }
    )+ };
}

impl RouteTable {
    methods!(get GET, post POST, put PUT, patch PATCH, delete DELETE);

    /// Adds a route that needs no key. `to` gives the route its handler.
    pub fn open(
        &mut self,
        method: Method,
        path: &'static str,
        to: fn(Route) -> Route,
    ) -> Draft<'_> {
        let route = to(web::method(method.clone()));
        self.draft(method, path, None, route)
    }

    /// Adds the rows of one file under a heading.
    pub fn part(&mut self, heading: &'static str, add: fn(&mut RouteTable)) {
        self.part = heading;
        add(self);
    }

    fn draft(
        &mut self,
        method: Method,
        path: &'static str,
        policy: Option<Policy>,
        route: Route,
    ) -> Draft<'_> {
        Draft::new(self.part, move |about| {
            self.rows.push(Row {
                method,
                path,
                policy,
                about,
                route,
            });
        })
    }

    pub fn iter(&self) -> impl Iterator<Item = &Row> {
        self.rows.iter()
    }

    /// Each row that needs a key: method, path and policy.
    pub fn policies(&self) -> Vec<(String, &'static str, Policy)> {
        let guarded = |row: &Row| Some((row.method.to_string(), row.path, row.policy?));
        let mut policies: Vec<_> = self.iter().filter_map(guarded).collect();
        policies.sort_by_key(|(_, path, _)| *path);
        policies
    }

    /// Registers the rows; `resource` makes one for a path, with its answer to other methods.
    pub fn configure(self, config: &mut ServiceConfig, resource: fn(&str) -> Resource) {
        let mut by_path: BTreeMap<_, Vec<Row>> = BTreeMap::new();
        for row in self.rows {
            by_path.entry(row.path).or_default().push(row);
        }
        for (path, rows) in by_path {
            let policies = rows.iter().map(|row| (row.method.clone(), row.policy));
            let made = resource(path).app_data(Policies(policies.collect()));
            let routes = rows.into_iter().map(|row| row.route);
            config.service(routes.fold(made, Resource::route));
        }
    }
}
