//! Rate, error and duration metrics of partner calls.
//!
//! Labels come from closed sets: the known methods and the gRPC codes. Session metrics are updated once per message,
//! never per call.

use std::sync::OnceLock;
use std::time::Duration;

use onsale_proto::{PARTNER_METHODS, partner_method};
use prometheus::{
    Histogram, HistogramVec, IntCounter, IntCounterVec, IntGauge, IntGaugeVec, Registry,
    register_histogram_vec_with_registry, register_int_counter_vec_with_registry, register_int_counter_with_registry,
    register_int_gauge_vec_with_registry, register_int_gauge_with_registry,
};
use tonic::Code;

use crate::policy::{POLICIES, Policy};

const HEALTH_PATH: &str = "/grpc.health.v1.Health/Check";
/// The labels for health checks and unknown methods.
const OTHERS: [&str; 2] = ["health", "other"];
const METHOD_COUNT: usize = PARTNER_METHODS.len() + OTHERS.len();

/// Indexed by gRPC status code.
const CODES: [&str; 17] = [
    "OK",
    "CANCELLED",
    "UNKNOWN",
    "INVALID_ARGUMENT",
    "DEADLINE_EXCEEDED",
    "NOT_FOUND",
    "ALREADY_EXISTS",
    "PERMISSION_DENIED",
    "RESOURCE_EXHAUSTED",
    "FAILED_PRECONDITION",
    "ABORTED",
    "OUT_OF_RANGE",
    "UNIMPLEMENTED",
    "INTERNAL",
    "UNAVAILABLE",
    "DATA_LOSS",
    "UNAUTHENTICATED",
];

/// Histogram buckets. The latency objective for holds, 250 ms, is a boundary, so compliance needs no interpolation.
const BUCKETS: [f64; 12] = [0.000_5, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 5.0];

/// Services and RPCs that many nodes never serve. A duration histogram costs 15 time series, so theirs are created only
/// by the first call.
const RARE_SERVICES: [&str; 14] = [
    "/onsale.channel.v1.AdmissionService/JoinBatch",
    "/onsale.channel.v1.MultiplexService/",
    "/onsale.channel.v1.AccountService/",
    "/onsale.channel.v1.BasketService/",
    "/onsale.channel.v1.SalesService/ProbeSales",
    "/onsale.channel.v1.SalesService/FindOrders",
    "/onsale.channel.v1.SalesService/HoldAddOns",
    "/onsale.channel.v1.CatalogueService/GetOffer",
    "/onsale.channel.v1.CatalogueService/GetFlags",
    "/onsale.channel.v1.CatalogueService/GetProfile",
    "/onsale.channel.v1.CatalogueService/GetUpload",
    "/onsale.channel.v1.AfterSaleService/",
    "/onsale.channel.v1.SeasonService/",
    "/onsale.channel.v1.WebhookService/",
];

/// The rpcs whose gauge is created by their first call, to save time series. Users expect the others from the start.
const LAZY_GAUGES: [&str; 42] = [
    "accept_gift",
    "announce_shop",
    "attach_referral",
    "change_waitlist_place",
    "check_member",
    "confirm_consent",
    "correct_contact",
    "create_webhook",
    "delete_webhook",
    "disown_order",
    "exchange_date",
    "find_orders",
    "get_basket",
    "get_contact",
    "get_invoices",
    "get_renewal",
    "get_statement",
    "get_waitlist_place",
    "give_back_gift",
    "hold_add_ons",
    "join_batch",
    "list_consents",
    "list_revoked_tokens",
    "list_webhooks",
    "multiplex",
    "offer_gift",
    "probe_sales",
    "quote_date_exchange",
    "read_feed",
    "recall_gift",
    "redeliver_webhook",
    "report_visits",
    "revoke_token",
    "rotate_webhook_secret",
    "set_answers",
    "start_basket_payment",
    "sync_apple_pass",
    "test_webhook",
    "update_webhook",
    "watch_feed",
    "withdraw_consent",
    "withdraw_order",
];

/// An index into `PARTNER_METHODS` followed by `OTHERS`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Method(usize);

impl Method {
    pub const PLACE_HOLD: Method = Method(partner_method::PLACE_HOLD);
    pub const CONFIRM_HOLD: Method = Method(partner_method::CONFIRM_HOLD);
    pub(crate) const WATCH_SEATS: Method = Method(partner_method::WATCH_SEATS);
    pub(crate) const WATCH_ORDERS: Method = Method(partner_method::WATCH_ORDERS);
    pub(crate) const WATCH_FEED: Method = Method(partner_method::WATCH_FEED);
    pub(crate) const SESSION: Method = Method(partner_method::SESSION);
    pub(crate) const MULTIPLEX: Method = Method(partner_method::MULTIPLEX);
    pub(crate) const WATCH_PLACE: Method = Method(partner_method::WATCH_PLACE);
    const HEALTH: Method = Method(PARTNER_METHODS.len());
    pub(crate) const OTHER: Method = Method(METHOD_COUNT - 1);

    pub(crate) fn from_path(path: &str) -> Method {
        match PARTNER_METHODS.iter().position(|it| it.path == path) {
            Some(index) => Method(index),
            None if path == HEALTH_PATH => Method::HEALTH,
            None => Method::OTHER,
        }
    }

    /// Returns `Rpc::METHOD` of a partner rpc. That of any other method is larger.
    pub(crate) fn index(self) -> usize {
        self.0
    }

    /// Returns `None` for health, reflection and unknown methods, which need no key.
    pub fn policy(self) -> Option<Policy> {
        POLICIES.get(self.0).copied()
    }

    pub(crate) fn is_partner_rpc(self) -> bool {
        self.0 < PARTNER_METHODS.len()
    }

    /// Streams are counted when they end, not when their response headers are sent.
    pub fn is_stream(self) -> bool {
        PARTNER_METHODS.get(self.0).is_some_and(|method| method.is_stream)
    }

    /// Returns whether the method is frequent and needs little CPU time, so that it can share its connection's task.
    pub(crate) fn is_short(self) -> bool {
        use partner_method as rpc;
        matches!(
            self.0,
            rpc::PLACE_HOLD
                | rpc::EXTEND_HOLD
                | rpc::RELEASE_HOLD
                | rpc::CONFIRM_HOLD
                | rpc::START_PAYMENT
                | rpc::GET_PAYMENT
                | rpc::JOIN
                | rpc::STATUS
                | rpc::MULTIPLEX
        )
    }

    fn is_rare(self) -> bool {
        let path = PARTNER_METHODS.get(self.0).map_or("", |method| method.path);
        RARE_SERVICES.iter().any(|rare| path.starts_with(rare))
    }

    pub(crate) fn label(self) -> &'static str {
        match PARTNER_METHODS.get(self.0) {
            Some(method) => method.label,
            None => OTHERS[self.0 - PARTNER_METHODS.len()],
        }
    }
}

/// The encoding of calls in a session: packed bytes, or nested protobuf messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum CallEncoding {
    Packed,
    Nested,
}

pub struct RpcMetrics {
    requests: IntCounterVec,
    /// Indexed by method and code. Each counter is looked up on first use.
    counters: [[OnceLock<IntCounter>; CODES.len()]; METHOD_COUNT],
    /// `seconds` caches the children of `durations` by method, and `in_flight` those of `gauges`.
    durations: HistogramVec,
    seconds: [OnceLock<Histogram>; METHOD_COUNT],
    gauges: IntGaugeVec,
    in_flight: [OnceLock<IntGauge>; METHOD_COUNT],
    connections: IntGauge,
    session_messages: IntCounter,
    packed_calls: IntCounter,
    nested_calls: IntCounter,
    refused_calls: IntCounter,
}

impl RpcMetrics {
    pub fn new(registry: &Registry) -> prometheus::Result<RpcMetrics> {
        let seconds = register_histogram_vec_with_registry!(
            "onsale_rpc_seconds",
            "Time from request headers to response headers, in seconds. For streams, this is the time to open.",
            &["method"],
            BUCKETS.to_vec(),
            registry
        )?;
        let in_flight = register_int_gauge_vec_with_registry!(
            "onsale_rpc_in_flight",
            "Calls and streams in progress.",
            &["method"],
            registry
        )?;
        let calls = register_int_counter_vec_with_registry!(
            "onsale_session_calls_total",
            "Calls received in sessions and passed to their sales.",
            &["form"],
            registry
        )?;
        let labels: [&str; METHOD_COUNT] = std::array::from_fn(|index| Method(index).label());
        Ok(RpcMetrics {
            requests: register_int_counter_vec_with_registry!(
                "onsale_rpc_requests_total",
                "Completed partner calls and streams.",
                &["method", "code"],
                registry
            )?,
            counters: std::array::from_fn(|_| Default::default()),
            seconds: std::array::from_fn(|index| {
                if Method(index).is_rare() {
                    return OnceLock::new();
                }
                seconds.with_label_values(&[labels[index]]).into()
            }),
            durations: seconds,
            in_flight: std::array::from_fn(|index| {
                if LAZY_GAUGES.contains(&labels[index]) {
                    return OnceLock::new();
                }
                in_flight.with_label_values(&[labels[index]]).into()
            }),
            gauges: in_flight,
            connections: register_int_gauge_with_registry!(
                "onsale_rpc_connections",
                "Open partner connections.",
                registry
            )?,
            session_messages: register_int_counter_with_registry!(
                "onsale_session_messages_total",
                "Messages received in sessions.",
                registry
            )?,
            packed_calls: calls.with_label_values(&["packed"]),
            nested_calls: calls.with_label_values(&["nested"]),
            refused_calls: register_int_counter_with_registry!(
                "onsale_session_refused_calls_total",
                "Session calls refused immediately because they were malformed or exceeded a limit.",
                registry
            )?,
        })
    }

    pub(crate) fn observe_connect(&self) {
        self.connections.inc();
    }

    pub(crate) fn observe_disconnect(&self) {
        self.connections.dec();
    }

    pub(crate) fn observe_begin(&self, method: Method) {
        self.in_flight(method).inc();
    }

    fn in_flight(&self, method: Method) -> &IntGauge {
        self.in_flight[method.0].get_or_init(|| self.gauges.with_label_values(&[method.label()]))
    }

    pub(crate) fn observe_answer(&self, method: Method, elapsed: Duration) {
        self.seconds[method.0]
            .get_or_init(|| self.durations.with_label_values(&[method.label()]))
            .observe(elapsed.as_secs_f64());
    }

    /// `code` is `None` if the call continues as a stream, which is counted when it ends.
    pub(crate) fn observe_end(&self, method: Method, code: Option<Code>) {
        self.in_flight(method).dec();
        let Some(code) = code else { return };
        let code = code as usize;
        self.counters[method.0][code]
            .get_or_init(|| self.requests.with_label_values(&[method.label(), CODES[code]]))
            .inc();
    }

    pub(crate) fn observe_session_message(&self) {
        self.session_messages.inc();
    }

    pub(crate) fn observe_session_calls(&self, form: CallEncoding, calls: usize) {
        let counter = match form {
            CallEncoding::Packed => &self.packed_calls,
            CallEncoding::Nested => &self.nested_calls,
        };
        counter.inc_by(calls as u64);
    }

    pub(crate) fn observe_session_refusals(&self, calls: u32) {
        self.refused_calls.inc_by(calls.into());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn method_labels_are_unique() {
        let mut labels: Vec<_> = (0..METHOD_COUNT).map(|index| Method(index).label()).collect();
        labels.sort_unstable();
        labels.dedup();
        assert_eq!(labels.len(), METHOD_COUNT, "{labels:?}");
        let label = |path| Method::from_path(path).label();
        assert_eq!(label("/onsale.channel.v1.SeatsService/GetSeats"), "get_seats");
        assert_eq!(label(HEALTH_PATH), "health");
        assert_eq!(label("/a.b/C"), "other");
        let session = Method::from_path("/onsale.channel.v1.SessionService/Session");
        assert!(session.is_stream() && !Method::HEALTH.is_stream());
    }

    #[test]
    fn series_count_is_bounded_for_arbitrary_methods() {
        let registry = Registry::new();
        let metrics = RpcMetrics::new(&registry).expect("registers");
        let count = |method, number| {
            metrics.observe_begin(method);
            metrics.observe_answer(method, Duration::ZERO);
            metrics.observe_end(method, Some(Code::from_i32(number)));
        };
        for number in 0..500_000 {
            let path = format!("/odd.v{number}/Call{number}");
            count(Method::from_path(&path), number);
        }
        for method in (0..METHOD_COUNT).map(Method) {
            (0..17).for_each(|code| count(method, code));
        }
        let text = prometheus::TextEncoder::new().encode_to_string(&registry.gather()).expect("is text");
        let series = text.lines().filter(|line| !line.starts_with('#')).count();
        // Each method has 17 status counters, 15 histogram series and a gauge. The rest is a margin.
        assert!(series <= METHOD_COUNT * 34 + 10, "{series}");
    }

    #[test]
    fn code_names_match_their_numbers() {
        for (number, name) in (0..).zip(CODES) {
            let code = format!("{:?}", Code::from_i32(number));
            let plain = name.replace('_', "").to_lowercase();
            assert_eq!(code.to_lowercase(), plain);
        }
    }
}
