//! The running node behind the HTTP API: turns its calls into reads of this node's replicas,
//! changes of the cluster map, and commands that travel through the gateway like partners' own.
//! Decides nothing; what only another node can do it names.

pub(crate) mod attention;
mod audit;
mod books;
mod brakes;
mod catalogue;
mod checkout;
mod commands;
mod counter;
mod describe;
mod documents;
mod events;
mod forecast;
mod gate;
mod invitations;
mod leases;
mod log_in;
mod members;
mod moves;
mod office;
mod order_list;
mod payments;
mod people;
mod policy;
mod price_trials;
mod prices;
mod privacy;
mod queue;
mod reads;
mod real_names;
mod reapply;
mod refusals;
mod rehearsal;
mod reinstate;
mod releases;
mod reports;
pub(crate) mod retention;
mod search;
mod seats;
mod session;
mod standby;
mod strays;
mod tickets;
mod upgrade;

use std::sync::Arc;

use cluster::Cluster;
use cluster::components::Components;
use subtle::ConstantTimeEq as _;
use tokio::sync::{Mutex, Semaphore, watch};

pub(crate) use self::order_list::OrderWalk;

use super::logs::Logs;
use super::place::Place;
use crate::access::password::Passwords;
use crate::access::{Door, Identity, Refused};
use crate::config::Config;
use crate::forecast::Book;
use crate::forecast::price::Desk;
use crate::gateway::Gateway;
use crate::http::api::{Health, Operator};
use crate::http::forward::Forward;
use crate::http::problem::{Problem, Reason};
use crate::providers::{Outside, Providers};
use crate::recommend::Recommendations;
use crate::trace::Tracer;
pub use audit::Sealed;
pub use checkout::Checkout;
use index::Index;

/// What a node's administration works with.
pub struct Parts {
    pub cluster: Cluster,
    pub place: Arc<Place>,
    pub gateway: Gateway,
    pub mover: Arc<actors::moves::Mover>,
    pub shedder: Arc<crate::shed::Shedder>,
    pub breakers: crate::breaker::Breakers,
    pub door: Door,
    /// `None`: switched off.
    pub index: Option<Index>,
    pub forecasts: Arc<Book>,
    pub components: Components,
    pub config: Config,
    /// True when the node is about to stop.
    pub leaving: watch::Receiver<bool>,
    pub courier: Arc<crate::office::courier::Courier>,
    pub logs: Logs,
    pub tracer: Tracer,
}

pub struct Admin {
    parts: Parts,
    /// Plans are large: one is read at a time.
    importing: Semaphore,
    /// New partners get their numbers one after the other.
    numbering: Mutex<()>,
    /// A price list is put as long as its event starts when it did: one or the other changes at a time.
    pricing: Mutex<()>,
    /// Price proposals that wait for a decision.
    desk: Desk,
    recommendations: Recommendations,
    outside: Outside,
    trees: audit::TreesByGroup,
    passwords: Passwords,
    names: crate::grpc::SeatNames,
    venues: gate::Venues,
    catalogue: crate::catalogue::Catalogue,
    first_link: session::FirstLink,
    rehearsals: Arc<Semaphore>,
}

fn known(identity: Identity) -> Operator {
    Operator {
        key_id: identity.key_id.to_string(),
        role: identity.role,
        organiser: identity.organiser,
        sells_as: identity
            .partner
            .map(|partner| (partner.id, partner.channel)),
    }
}

pub(super) fn refused(refused: Refused) -> Problem {
    let reason = match refused {
        Refused::Unknown => Reason::NotReady,
        _ => Reason::Unauthenticated,
    };
    Problem::new(reason, refused.to_string())
}

impl Admin {
    pub fn new(parts: Parts) -> Admin {
        Admin {
            outside: Outside {
                providers: Providers::behind(&parts.config.payment, &parts.breakers),
                forward: Forward::new(Arc::clone(&parts.components.net)),
            },
            parts,
            importing: Semaphore::new(1),
            numbering: Mutex::new(()),
            pricing: Mutex::new(()),
            desk: Desk::default(),
            recommendations: Recommendations::default(),
            trees: Default::default(),
            passwords: Passwords::default(),
            names: Default::default(),
            venues: Default::default(),
            catalogue: Default::default(),
            first_link: Default::default(),
            rehearsals: Arc::new(Semaphore::new(rehearsal::AT_ONCE)),
        }
    }

    pub fn health(&self) -> Health {
        let cluster = &self.parts.cluster;
        Health {
            node_id: cluster.node_id(),
            is_ready: !*self.parts.leaving.borrow() && cluster.ready(),
            stranger: cluster.stranger().map(|why| why.to_string()),
            stopped_groups: cluster.stopped_groups(),
            disputed_groups: cluster.disputed_groups(),
        }
    }

    pub fn authorize(&self, token: &str) -> Result<Operator, Problem> {
        let first = self.parts.config.http.operator_key.as_bytes();
        if !first.is_empty() && bool::from(first.ct_eq(token.as_bytes())) {
            return Ok(known(Identity::first_operator()));
        }
        let identity = self.parts.door.identify(Some(&format!("Bearer {token}")));
        let identity =
            identity.or_else(|refused| self.session_of_first_operator(token).ok_or(refused));
        let identity = identity.map_err(refused)?;
        self.first_link.end();
        Ok(known(identity))
    }

    /// Whoever a certificate has named.
    pub fn authorize_certified(&self, key_id: &str) -> Result<Operator, Problem> {
        self.parts
            .door
            .certified(key_id)
            .map(known)
            .map_err(refused)
    }

    /// Checks once more what `Call::credentials` has returned.
    pub fn authorize_again(&self, (header, value): &(String, String)) -> Result<Operator, Problem> {
        match value.trim_start().split_once(' ') {
            Some((_bearer, token)) if header == "authorization" => self.authorize(token.trim()),
            _ => self.authorize_certified(value),
        }
    }

    /// Returns whether a node belongs to the cluster. A removed one still has its certificate.
    pub fn is_member(&self, node_id: u64) -> bool {
        self.parts.cluster.map().nodes.contains_key(&node_id)
    }

    /// Refuses an event of another organiser as one that there is not.
    pub fn must_be_of(&self, event_id: u64, organiser: &str) -> Result<(), Problem> {
        match self.entry(event_id)?.organiser == organiser {
            true => Ok(()),
            false => Err(Problem::unknown_event(event_id)),
        }
    }

    /// Returns whether a node that asks to join with this token knows the cluster's secret.
    pub fn knows_secret(&self, token: &str) -> bool {
        let secret = self.parts.config.cluster.secret.as_bytes();
        !secret.is_empty() && bool::from(secret.ct_eq(token.as_bytes()))
    }

    /// Returns Unix milliseconds: the time of a key made at the edge.
    pub fn now_ms(&self) -> u64 {
        self.parts.components.wall.now_ms()
    }
}
