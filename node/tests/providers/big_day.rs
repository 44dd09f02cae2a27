//! Fetches a PayPal statement that has more transactions than one search returns.

use std::path::Path;
use std::sync::Arc;

use payments::account::AccountConfig;
use payments::account::wire::Message;
use serde_json::json;

use crate::providers::server::{Reply, Request, Server};
use crate::providers::stage::Stage;
use crate::providers::twins::paypal::Paypal;
use crate::providers::twins::{Books, Twin};

/// They lie at both edges of the day, and on both sides of its middle.
const TIMES: [&str; 5] = ["00:00:00", "05:00:00", "11:59:59", "12:00:00", "23:59:59"];

/// A PayPal whose searches return at most two transactions.
struct Crowded;

impl Twin for Crowded {
    fn account(&self, api: &str, folder: &Path) -> Option<AccountConfig> {
        Paypal.account(api, folder)
    }

    fn answer(&self, books: &mut Books, request: &Request) -> Reply {
        if request.path() != "/v1/reporting/transactions" {
            return Paypal.answer(books, request);
        }
        let asked = request.fields();
        let times = TIMES.iter().map(|time| format!("2026-09-01T{time}Z"));
        let found = times
            .filter(|at| asked["start_date"] <= *at && *at <= asked["end_date"])
            .map(|at| {
                json!({ "transaction_info": {
                "transaction_event_code": "T0006",
                "transaction_initiation_date": at,
                "transaction_amount": { "currency_code": "EUR", "value": "50.00" },
            } })
            });
        match Vec::from_iter(found) {
            found if found.len() > 2 => Reply::json(400, json!({ "name": "RESULTSET_TOO_LARGE" })),
            found => Reply::json(
                200,
                json!({ "transaction_details": found, "total_pages": 1 }),
            ),
        }
    }

    fn refund_news(&self, _: &Books, _: usize) -> Option<Message> {
        None
    }
}

#[test]
fn big_day_is_split_without_gaps_or_overlaps() {
    let (mut stage, server) = (Stage::new("paypal"), Server::start(|_| Arc::new(Crowded)));
    let account = Crowded.account(&server.books().api, stage.folder.path());
    stage.restart(|config| config.account = account);
    let file = stage
        .provider()
        .real()
        .unwrap()
        .statement(jiff::civil::date(2026, 9, 1));
    let file = String::from_utf8(file.unwrap()).unwrap();
    assert_eq!(TIMES.map(|time| file.matches(time).count()), [1; 5]);
}
