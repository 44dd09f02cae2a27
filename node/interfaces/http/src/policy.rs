//! Who may call a route, and how the route is treated.

use actix_web::HttpRequest;
use actix_web::http::Method;
use onsale_auth::role::Right;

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
    /// A read that leaves an audit record, whatever its right.
    pub is_recorded: bool,
    /// Whether the route covers all partners' orders in its event, which closes it to outside points of sale. By
    /// default, it does if it needs a permission for orders and its path names none.
    pub covers_all_orders: Option<bool>,
}

/// The policy of a route for those whose role has this right.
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
    pub const fn with_plan(mut self) -> Policy {
        self.takes_plan = true;
        self
    }

    pub const fn recorded(mut self) -> Policy {
        self.is_recorded = true;
        self
    }

    pub const fn all_orders(mut self, covers: bool) -> Policy {
        self.covers_all_orders = Some(covers);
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

    /// Returns the policy of the route that a request has come to. Each route that takes a `Call` has one.
    pub fn of(request: &HttpRequest) -> Option<Policy> {
        let policies = request.app_data::<Policies>();
        let row = policies.and_then(|Policies(rows)| {
            let mut rows = rows.iter();
            rows.find(|(method, _)| method == request.method())
        });
        row.and_then(|(_, policy)| *policy)
    }
}

/// The policies of one path, by method.
pub(crate) struct Policies(pub Vec<(Method, Option<Policy>)>);

/// Returns the methods of the path that a request has come to, if rows made it.
pub fn methods(request: &HttpRequest) -> Option<String> {
    let Policies(rows) = request.app_data()?;
    let methods: Vec<&str> = rows.iter().map(|(method, _)| method.as_str()).collect();
    Some(methods.join(", "))
}
