//! Fetches a PayPal statement that has more transactions than one search returns.

use std::path::Path;
use std::sync::Arc;

use onsale_payments::account::AccountConfig;
use onsale_payments::account::wire::Message;
use serde_json::json;

use crate::providers::mock_apis::paypal::Paypal;
use crate::providers::mock_apis::{MockApi, Store};
use crate::providers::server::{Reply, Request, Server};
use crate::providers::test_env::TestEnv;

/// Transaction times at both ends of the day, and on both sides of noon.
const TIMES: [&str; 5] = ["00:00:00", "05:00:00", "11:59:59", "12:00:00", "23:59:59"];

/// A mock PayPal that refuses any search with more than two results.
struct LimitedPaypal;

impl MockApi for LimitedPaypal {
    fn account(&self, api: &str, dir: &Path) -> Option<AccountConfig> {
        Paypal.account(api, dir)
    }

    fn respond(&self, store: &mut Store, request: &Request) -> Reply {
        if request.path() != "/v1/reporting/transactions" {
            return Paypal.respond(store, request);
        }
        let query = request.fields();
        let times = TIMES.iter().map(|time| format!("2026-09-01T{time}Z"));
        let rows = times.filter(|at| query["start_date"] <= *at && *at <= query["end_date"]).map(|at| {
            json!({ "transaction_info": {
                "transaction_event_code": "T0006",
                "transaction_initiation_date": at,
                "transaction_amount": { "currency_code": "EUR", "value": "50.00" },
            } })
        });
        match Vec::from_iter(rows) {
            rows if rows.len() > 2 => Reply::json(400, json!({ "name": "RESULTSET_TOO_LARGE" })),
            rows => Reply::json(200, json!({ "transaction_details": rows, "total_pages": 1 })),
        }
    }

    fn refund_webhook(&self, _: &Store, _: usize) -> Option<Message> {
        None
    }
}

#[test]
fn busy_day_is_split_without_gaps_or_overlaps() {
    let mut env = TestEnv::new("paypal");
    let server = Server::start(|_| Arc::new(LimitedPaypal));
    let account = LimitedPaypal.account(&server.store().api, env.dir.path());
    env.restart(|config| config.account = account);
    let file = env.provider().live_account().unwrap().statement(jiff::civil::date(2026, 9, 1));
    let file = String::from_utf8(file.unwrap()).unwrap();
    assert_eq!(TIMES.map(|time| file.matches(time).count()), [1; 5]);
}
