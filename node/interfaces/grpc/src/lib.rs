//! The partners' gRPC services. Each authenticates, converts, hands the call to the engine, and converts back.
//!
//! [`serve`] runs them on an injected listener. [`for_peers`] offers their reads to nodes that have no replica of an event.

mod account;
mod after_sale;
mod answers;
mod basket;
mod buying;
mod call;
mod catalogue;
mod codec;
mod config;
mod connect;
mod consents;
mod contacts;
mod corrections;
mod deadline;
mod direct;
mod error_details;
mod feature_flags;
mod feed_position;
mod gift_cards;
mod goods;
mod guard;
mod handlers;
mod inventory;
mod invoices;
mod json;
mod lazy;
mod listener;
mod members;
mod meter;
mod metrics;
mod multiplex;
mod offer;
mod order_details;
mod order_list;
mod orders;
mod output;
mod partner_limit;
mod payment_page;
mod payments;
mod peer;
pub mod policy;
mod prices;
mod privacy;
mod probe;
mod profile;
mod reads;
mod references;
mod referrals;
mod revoked_tokens;
mod routes;
mod sales;
mod season;
mod seat_labels;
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
mod stream_end;
mod tickets;
mod timed_body;
mod unary;
mod vault;
mod visits;
mod waiting_room;
mod webhooks;

use std::sync::Arc;
use std::time::Duration;

use onsale_auth::challenge::{Challenge, ProofOfWork};
use onsale_auth::pass::PassKeys;
use onsale_auth::risk::{RiskScorer, Rules};
use onsale_auth::{Authenticator, Caller, JoinLimiter, OrganiserScope, RateLimit};
use onsale_cluster::components::WallClock;
use onsale_core::ids::{ChannelId, PartnerId, SaleId};
use onsale_engine::gateway::{EntryPoint, Gateway};
use onsale_engine::routing::Router;
use onsale_engine::routing::peer::{READER_HEADER, ReaderIdentity};
use onsale_engine::shedding::Shedder;
use onsale_engine::trace::{CallSpan, Tracer};
use onsale_engine::wait_times::WaitTimes;
use onsale_proto::channel::v1::FailureReason;
use tokio::sync::watch;
use tonic::Status;

/// The conversion of partners' bytes into command records, exposed so that it can be fuzzed without a node.
pub mod records {
    pub use onsale_auth::pass::NoPassKeys;
    pub use onsale_engine::input::{CallerIdentity, ToRecord};

    pub use crate::session::split::{SaleBatch, Splitter, TruncatedCall, count};
}

use self::call::RequestHead;
pub use self::config::{Config, PartnerConfig};
pub use self::metrics::RpcMetrics;
use self::partner_limit::PartnerLimit;
pub use self::server::{ServeFailure, for_peers, serve};
pub use self::webhooks::feed_entry_json;

/// The state that all services on the partner port share. Cheap to clone.
#[derive(Clone)]
pub struct Partners {
    config: Arc<Config>,
    auth: Authenticator,
    call_limit: Arc<PartnerLimit>,
    report_limit: Arc<PartnerLimit>,
    probe_limit: Arc<RateLimit<PartnerId>>,
    /// Limits the rate at which session calls are refused.
    refusal_limit: Arc<RateLimit<PartnerId>>,
    joins: Arc<JoinLimiter>,
    labels: Arc<seat_labels::LabelCache>,
    revocations: Arc<onsale_engine::revocations::Revocations>,
    shedder: Arc<Shedder>,
    pass_keys: Arc<dyn PassKeys>,
    risk: Arc<dyn RiskScorer>,
    challenge: Arc<dyn Challenge>,
    gateway: Gateway,
    router: Arc<dyn Router>,
    clock: Arc<dyn WallClock>,
    shutdown: watch::Receiver<bool>,
    metrics: Arc<RpcMetrics>,
    tracer: Tracer,
    waits: Arc<WaitTimes>,
}

impl Partners {
    /// When `shutdown` becomes true, streams end and new calls are refused.
    #[allow(clippy::too_many_arguments)] // Each is a separate component of the node.
    pub fn new(
        config: Config,
        auth: Authenticator,
        pass_keys: Arc<dyn PassKeys>,
        gateway: Gateway,
        router: Arc<dyn Router>,
        wall: Arc<dyn WallClock>,
        shutdown: watch::Receiver<bool>,
        metrics: RpcMetrics,
        tracer: Tracer,
        waits: Arc<WaitTimes>,
    ) -> Partners {
        Partners {
            call_limit: Arc::new(PartnerLimit::new(config.calls_per_s, &router)),
            report_limit: Arc::new(PartnerLimit::new(config.reports_per_s, &router)),
            refusal_limit: Arc::new(RateLimit::per_second(config.refusals_per_s)),
            probe_limit: Arc::new(RateLimit::per_second(probe::CALLS_PER_S)),
            joins: Arc::new(JoinLimiter::new(config.joins)),
            shedder: Arc::new(Shedder::new(gateway.clone())),
            risk: Arc::new(Rules::new(config.risk)),
            challenge: Arc::new(ProofOfWork),
            labels: Arc::default(),
            revocations: Arc::default(),
            pass_keys,
            config: Arc::new(config),
            auth,
            gateway: gateway.with_entry_point(EntryPoint::Unary),
            router,
            clock: wall,
            shutdown,
            metrics: Arc::new(metrics),
            tracer,
            waits,
        }
    }

    /// Returns the risk scorer for waiting-room joins, so that the outcomes of holds can be reported to it.
    pub fn risk(&self) -> Arc<dyn RiskScorer> {
        Arc::clone(&self.risk)
    }

    pub fn shedder(&self) -> Arc<Shedder> {
        Arc::clone(&self.shedder)
    }

    fn caller(&self, request: &dyn RequestHead) -> Result<Caller, Status> {
        let caller = request.extensions().get().cloned();
        caller.ok_or_else(|| status::internal("internal error: the request was not authenticated"))
    }

    fn deadline(&self, request: &dyn RequestHead) -> Result<tokio::time::Instant, Status> {
        deadline::for_call(request.metadata(), self.config.timeout)
    }

    /// Counts the call against the partner's rate limit, and returns the caller.
    fn admit(&self, request: &dyn RequestHead) -> Result<Caller, Status> {
        let caller = self.caller(request)?;
        self.call_limit.check(caller.partner, 1).map_err(status::over_limit)?;
        Ok(caller)
    }

    /// Reports another organiser's event as unknown if the caller is restricted to one organiser.
    fn check_visible(&self, caller: &Caller, sale: SaleId) -> Result<(), Status> {
        let scope = caller.organiser_scope();
        let is_visible = || self.router.event(sale).is_some_and(|event| scope.can_access(&event.organiser));
        if scope == OrganiserScope::default() || is_visible() { Ok(()) } else { Err(status::unknown_event()) }
    }

    /// Like `admit`, for a reporting call. These have their own rate limit, and are refused first when the node is
    /// overloaded, so that selling continues.
    fn admit_report(&self, request: &dyn RequestHead) -> Result<Caller, Status> {
        let caller = self.caller(request)?;
        self.report_limit.check(caller.partner, 1).map_err(status::over_limit)?;
        if self.gateway.is_over_half_full() {
            Err(status::failed(FailureReason::Busy, self.config.busy_retry_ms))
        } else {
            Ok(caller)
        }
    }
}

/// Parses the header `PARTNER/CHANNEL`, in which a forwarding node names the reader.
fn forwarded_reader(request: &dyn RequestHead) -> Option<ReaderIdentity> {
    let (partner, channel) = request.metadata().get(READER_HEADER)?.to_str().ok()?.split_once('/')?;
    Some(ReaderIdentity {
        partner: PartnerId(partner.parse().ok()?),
        channel: ChannelId(channel.parse().ok()?),
        bound: OrganiserScope::default(),
    })
}

fn call_span(request: &dyn RequestHead) -> Option<Arc<CallSpan>> {
    request.extensions().get().cloned()
}

/// The purpose of a call, which selects its rate limit and its priority under load.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CallCategory {
    Selling,
    Reporting,
}

#[derive(Clone)]
#[allow(clippy::large_enum_variant)] // A service holds only one.
pub enum Port {
    /// The partner port. API keys are checked, and reads may be forwarded to another node.
    Partners(Partners),
    /// The peer port. The forwarding node has checked the key and names the partner. Reads are never forwarded again,
    /// so they cannot loop.
    Peers(Arc<dyn Router>),
}

impl Port {
    /// Returns the partner port's state, or fails on the peer port.
    fn partners(&self) -> Result<&Partners, Status> {
        match self {
            Port::Partners(partners) => Ok(partners),
            Port::Peers(_) => Err(Status::unimplemented("this method is not available on the peer port")),
        }
    }

    /// Admits a read, and returns the partner for which it is made.
    fn admit_reader(&self, category: CallCategory, request: &dyn RequestHead) -> Result<ReaderIdentity, Status> {
        match self {
            Port::Partners(partners) => {
                let caller = match category {
                    CallCategory::Selling => partners.admit(request)?,
                    CallCategory::Reporting => partners.admit_report(request)?,
                };
                Ok(ReaderIdentity::of(&caller))
            }
            Port::Peers(_) => forwarded_reader(request)
                .ok_or_else(|| Status::unauthenticated("the forwarded request has no partner ID")),
        }
    }

    fn router(&self) -> &Arc<dyn Router> {
        match self {
            Port::Partners(partners) => &partners.router,
            Port::Peers(router) => router,
        }
    }

    fn timeout(&self) -> Duration {
        match self {
            Port::Partners(partners) => partners.config.timeout,
            Port::Peers(_) => Duration::from_secs(5),
        }
    }
}
