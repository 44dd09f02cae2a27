//! The access policy of a route: its permission, scope, body size limit and auditing.

use actix_web::HttpRequest;
use actix_web::http::Method;
use onsale_auth::role::Right;

/// The access policy of one route.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Policy {
    pub right: Right,
    /// Whether callers limited to one organiser are allowed although the path names no event. If so, the handler must
    /// enforce that limit.
    pub knows_organisers: bool,
    /// Whether a joining node may call the route with the cluster's secret or its certificate.
    pub lets_nodes_join: bool,
    /// Whether the body may be as large as a seating plan.
    pub takes_plan: bool,
    /// Whether every request leaves an audit record, even a read.
    pub is_recorded: bool,
    /// Whether the route covers all partners' orders in its event, which closes it to outside points of sale. By
    /// default, it does if it needs a permission for orders and its path names none.
    pub covers_all_orders: Option<bool>,
}

/// Returns the default policy for a route that requires this permission.
pub const fn needs(right: Right) -> Policy {
    Policy {
        right,
        knows_organisers: false,
        lets_nodes_join: false,
        takes_plan: false,
        is_recorded: false,
        covers_all_orders: None,
    }
}

impl Policy {
    pub(crate) const fn large_body(mut self) -> Policy {
        self.takes_plan = true;
        self
    }

    pub const fn recorded(mut self) -> Policy {
        self.is_recorded = true;
        self
    }

    /// Overrides the default of `covers_all_orders`.
    pub const fn all_orders(mut self, covers: bool) -> Policy {
        self.covers_all_orders = Some(covers);
        self
    }

    pub(crate) const fn organiser_scoped(mut self) -> Policy {
        self.knows_organisers = true;
        self
    }

    /// Also admits a node that is joining the cluster.
    pub(crate) const fn or_new_node(mut self) -> Policy {
        self.lets_nodes_join = true;
        self
    }

    /// Returns the policy of the route that a request matched. Each route that takes a `Call` has one.
    pub fn of(request: &HttpRequest) -> Option<Policy> {
        let Policies(policies) = request.app_data()?;
        let (_, policy) = policies.iter().find(|(it, _)| it == request.method())?;
        *policy
    }
}

/// Returns whether an event's former organisers may use the route. Its handler must hide what came after them.
pub(crate) fn admits_former_organisers(request: &HttpRequest) -> bool {
    let pattern = request.match_pattern().unwrap_or_default();
    let route = pattern.strip_prefix("/v1/events/{event_id}/");
    matches!(route, Some("revenue" | "takings" | "ledger/settlement"))
}

/// Returns whether an agent may use the route. It is refused all others, whatever their permission.
pub(crate) fn admits_agents(request: &HttpRequest) -> bool {
    let (method, pattern) = (request.method().as_str(), request.match_pattern().unwrap_or_default());
    if let Some(route) = pattern.strip_prefix("/v1/events/{event_id}/orders/{order_id}") {
        matches!(
            (method, route),
            ("GET", "" | "/tickets" | "/receipt" | "/products" | "/season")
                | ("GET" | "PATCH", "/contact" | "/answers")
                | ("POST", "/resend" | "/tickets/{place}/reissue")
                | ("PUT", "/tickets/{place}/holder")
        )
    } else if let Some(route) = pattern.strip_prefix("/v1/events/{event_id}") {
        matches!(
            (method, route),
            ("GET", "" | "/listing" | "/layout" | "/tariff")
                | ("GET", "/products" | "/slots" | "/questions")
                | ("POST", "/counter/holds" | "/counter/orders")
                | ("POST", "/holds/{hold_id}/release")
        )
    } else {
        matches!(
            (method, pattern.as_str()),
            ("GET", "/v1/session" | "/v1/events" | "/v1/live")
                | ("GET", "/v1/profile" | "/v1/uploads/{upload_id}")
                | ("GET", "/v1/reports/orders" | "/v1/reports/tickets")
                | ("GET", "/v1/statement")
        )
    }
}

/// The policies of one path, by method.
pub(crate) struct Policies(pub Vec<(Method, Option<Policy>)>);

/// Returns the `Allow` header for the request's path, if that path is in the route table.
pub(crate) fn allowed_methods(request: &HttpRequest) -> Option<String> {
    let Policies(policies) = request.app_data()?;
    let methods: Vec<&str> = policies.iter().map(|(method, _)| method.as_str()).collect();
    Some(methods.join(", "))
}
