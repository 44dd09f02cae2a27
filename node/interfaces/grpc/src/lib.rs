//! The partners' gRPC services. Each authenticates, converts, hands the call to the engine, and converts back.
//!
//! [`serve`] runs them on an injected listener. [`for_peers`] offers their reads to nodes that have no replica of an event.

mod after_sale;
mod buying;
mod call;
mod catalogue;
mod config;
mod contacts;
mod deadline;
mod direct;
mod ending;
mod feature_flags;
mod feed_position;
mod guard;
mod inventory;
mod listener;
mod meter;
mod metrics;
mod offer;
mod order_details;
mod order_list;
mod orders;
mod output;
mod payment_page;
mod payments;
pub mod policy;
mod prices;
mod privacy;
mod probe;
mod profile;
mod reads;
mod reasons;
mod sales;
mod season;
mod seat_map_page;
mod seat_maps;
mod seats;
mod server;
mod session;
mod shops;
mod sign_in;
mod slow_calls;
mod staleness;
pub mod status;
mod tickets;
mod unary;
mod vault;
mod waiting_room;

use std::sync::Arc;
use std::time::Duration;

use cluster::components::WallClock;
use domain::ids::{ChannelId, PartnerId, SaleId};
use onsale_auth::challenge::{Challenge, ProofOfWork};
use onsale_auth::pass::PassKeys;
use onsale_auth::risk::{RiskScorer, Rules};
use onsale_auth::{Authenticator, Bound, Caller, Joins, RateLimit};
use onsale_engine::gateway::{Entry, Gateway};
use onsale_engine::routing::Router;
use onsale_engine::routing::peer::{READER, Reader};
use onsale_engine::shedding::Shedder;
use onsale_engine::trace::{CallSpan, Tracer};
use onsale_engine::wait_times::WaitTimes;
use proto::channel::v1::FailureReason;
use tokio::sync::watch;
use tonic::{Request, Status};

/// Partners' bytes on their way to command records, without a node behind them: for whoever feeds
/// them anything.
pub mod records {
    pub use crate::session::split::{CutOff, ForSale, Splitter, count};
    pub use onsale_auth::pass::NoPassKeys;
    pub use onsale_engine::input::{Stamp, ToRecord};
}

pub use self::config::{Config, PartnerConfig};
pub use self::metrics::RpcMetrics;
pub use self::server::{ServeFailure, for_peers, serve};

/// What all services of the partner listener share. Cheap to clone.
#[derive(Clone)]
pub struct Partners {
    config: Arc<Config>,
    door: Authenticator,
    limit: Arc<RateLimit<PartnerId>>,
    reports: Arc<RateLimit<PartnerId>>,
    probes: Arc<RateLimit<PartnerId>>,
    /// How fast calls in sessions are refused.
    refusals: Arc<RateLimit<PartnerId>>,
    joins: Arc<Joins>,
    shedder: Arc<Shedder>,
    pass_keys: Arc<dyn PassKeys>,
    risk: Arc<dyn RiskScorer>,
    challenge: Arc<dyn Challenge>,
    gateway: Gateway,
    router: Arc<dyn Router>,
    wall: Arc<dyn WallClock>,
    going_down: watch::Receiver<bool>,
    metrics: Arc<RpcMetrics>,
    tracer: Tracer,
    waits: Arc<WaitTimes>,
}

impl Partners {
    /// `going_down` turns true when the node shuts down: streams then end, new calls are refused.
    #[allow(clippy::too_many_arguments)] // one each of what a node has
    pub fn new(
        config: Config,
        door: Authenticator,
        pass_keys: Arc<dyn PassKeys>,
        gateway: Gateway,
        router: Arc<dyn Router>,
        wall: Arc<dyn WallClock>,
        going_down: watch::Receiver<bool>,
        metrics: RpcMetrics,
        tracer: Tracer,
        waits: Arc<WaitTimes>,
    ) -> Partners {
        Partners {
            limit: Arc::new(RateLimit::per_second(config.calls_per_s)),
            reports: Arc::new(RateLimit::per_second(config.reports_per_s)),
            refusals: Arc::new(RateLimit::per_second(config.refusals_per_s)),
            probes: Arc::new(RateLimit::per_second(probe::CALLS_PER_S)),
            joins: Arc::new(Joins::new(config.joins)),
            shedder: Arc::new(Shedder::new(gateway.clone())),
            risk: Arc::new(Rules::new(config.risk)),
            challenge: Arc::new(ProofOfWork),
            pass_keys,
            config: Arc::new(config),
            door,
            gateway: gateway.entered_by(Entry::Unary),
            router,
            wall,
            going_down,
            metrics: Arc::new(metrics),
            tracer,
            waits,
        }
    }

    /// Who judges those that join, to be told what became of holds.
    pub fn risk(&self) -> Arc<dyn RiskScorer> {
        Arc::clone(&self.risk)
    }

    pub fn shedder(&self) -> Arc<Shedder> {
        Arc::clone(&self.shedder)
    }

    /// Returns the partner that the guard has let in.
    fn caller<T>(&self, request: &Request<T>) -> Result<Caller, Status> {
        let caller = request.extensions().get().cloned();
        caller.ok_or_else(|| status::internal("internal error: the request was not authenticated"))
    }

    /// The partner that calls, if it may call once more at this moment.
    fn admitted<T>(&self, request: &Request<T>) -> Result<Caller, Status> {
        let caller = self.caller(request)?;
        self.limit
            .check(caller.partner, 1)
            .map_err(status::over_limit)?;
        Ok(caller)
    }

    /// Refuses an event of another organiser, to who sells for one, as one that there is not.
    fn must_know(&self, caller: &Caller, sale: SaleId) -> Result<(), Status> {
        let bound = caller.bound();
        let knows = || {
            self.router
                .event(sale)
                .is_some_and(|event| bound.knows(&event.organiser))
        };
        match bound == Bound::default() || knows() {
            true => Ok(()),
            false => Err(status::failed(FailureReason::UnknownEvent, 0)),
        }
    }

    /// The same for a call that only reports: it has a rate of its own, and goes first when the node
    /// is crowded, so that selling goes on.
    fn admitted_to_report<T>(&self, request: &Request<T>) -> Result<Caller, Status> {
        let caller = self.caller(request)?;
        self.reports
            .check(caller.partner, 1)
            .map_err(status::over_limit)?;
        match self.gateway.is_crowded() {
            true => Err(status::failed(
                FailureReason::Busy,
                self.config.busy_retry_ms,
            )),
            false => Ok(caller),
        }
    }
}

/// The span of a call, where it is traced.
fn traced<T>(request: &Request<T>) -> Option<Arc<CallSpan>> {
    request.extensions().get().cloned()
}

/// What a call is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lane {
    Selling,
    Reporting,
}

/// Where a service is mounted.
#[derive(Clone)]
pub enum Entrance {
    /// The partner listener: keys are checked, reads may be passed on to another node.
    Partners(Partners),
    /// The peer listener: the peer has checked the key and names the partner. Reads are answered
    /// here or not at all, so that they cannot travel in circles.
    Peers(Arc<dyn Router>),
}

impl Entrance {
    fn reader<T>(&self, lane: Lane, request: &Request<T>) -> Result<Reader, Status> {
        match self {
            Entrance::Partners(partners) => {
                let caller = match lane {
                    Lane::Selling => partners.admitted(request)?,
                    Lane::Reporting => partners.admitted_to_report(request)?,
                };
                Ok(Reader::of(&caller))
            }
            Entrance::Peers(_) => request
                .metadata()
                .get(READER)
                .and_then(|value| value.to_str().ok()?.split_once('/'))
                .and_then(|(partner, channel)| {
                    Some(Reader {
                        partner: PartnerId(partner.parse().ok()?),
                        channel: ChannelId(channel.parse().ok()?),
                        bound: Bound::default(),
                    })
                })
                .ok_or_else(|| Status::unauthenticated("the forwarded request has no partner ID")),
        }
    }

    fn router(&self) -> &Arc<dyn Router> {
        match self {
            Entrance::Partners(partners) => &partners.router,
            Entrance::Peers(router) => router,
        }
    }

    fn timeout(&self) -> Duration {
        match self {
            Entrance::Partners(partners) => partners.config.timeout,
            Entrance::Peers(_) => Duration::from_secs(5),
        }
    }
}
