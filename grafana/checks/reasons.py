"""What may be missing or empty, and why."""

# Metrics on no board.
ON_NO_BOARD = {
    "onsale_trace_calls_total": "only needed to find out why a trace is missing",
    "onsale_trace_calls_over_limit_total": "as onsale_trace_calls_total",
    "onsale_trace_spans_total": "as onsale_trace_calls_total",
}

# Expressions that may have no data in a short, healthy sale, by a part of them.
MAY_BE_EMPTY = [
    ("ALERTS{", "no alert is firing"),
    ("onsale_shop_", "the demo's buyers do not visit the shop"),
    ("onsale_raft_snapshot_write_seconds", "a short sale writes too little log to trigger a snapshot"),
    ("onsale_raft_snapshot_install_seconds", "as onsale_raft_snapshot_write_seconds"),
]

# Series that a node does not have yet when it has just started: they come with the first call.
COME_WITH_USE = {
    "onsale_rpc_requests_total": "appears after the first call with that method and code",
    "onsale_http_calls_total": "appears after the first request to a route",
    "onsale_http_call_seconds": "appears after the first request to a route",
    "onsale_shop_responses_total": "a shop without settings starts at its first visit",
    "onsale_shop_engine_calls_total": "as onsale_shop_responses_total",
    "onsale_shop_can_sell": "as onsale_shop_responses_total",
    "onsale_shop_problem": "as onsale_shop_responses_total",
    "onsale_shop_requests_total": "as onsale_shop_responses_total",
    "onsale_shop_request_seconds": "as onsale_shop_responses_total",
    "onsale_shop_steps_total": "as onsale_shop_responses_total",
    "onsale_certificate_left_seconds": "exported only by nodes with TLS",
    "onsale_certificates_unusable": "exported only by nodes with TLS",
    "onsale_tls_refused_total": "exported only by nodes with TLS",
}
