//! Tests each payment provider against a local mock that follows the provider's documentation. No live service is
//! called.
//!
//! ```text
//! suite, quirks ─ the node's provider code ───┐
//! checkout ─ a real node, a browser, the CLI ─┴─ test_env ─ server (injects faults) ─ mock_apis
//! ```

pub mod accounts;
pub mod browser;
mod budget;
mod checkout;
mod comparison;
mod external_refunds;
mod fixture;
mod hosted_pages;
pub mod keys;
mod large_statement;
mod limits;
pub mod mock_apis;
mod payment_link;
mod probes;
mod quirks;
mod refusals;
mod rehearsal;
mod safety;
mod server;
mod suite;
pub mod test_env;
mod transcript;

/// Generates a module of tests for each provider, from functions that take the provider's name.
macro_rules! for_providers {
    ($($provider:ident)+: $tests:tt) => { $(for_providers!(@one $provider $tests);)+ };
    (@one $provider:ident [$($file:ident::$test:ident),+ $(,)?]) => {
        mod $provider {
            $(#[test] fn $test() { crate::providers::$file::$test(stringify!($provider)); })+
        }
    };
}

for_providers!(sandbox stripe paypal alipay wechatpay unionpay: [
    suite::payment_is_started_paid_and_refunded,
    suite::fault_at_any_request_duplicates_nothing,
    suite::closing_ends_an_unpaid_payment_and_finds_a_paid_one,
    suite::repeated_and_late_webhooks_report_the_same_charge,
    suite::forged_webhooks_are_rejected,
    suite::pending_refund_finishes_later,
    suite::reused_refund_number_reports_the_lost_refund_and_pays_nothing,
    suite::amounts_and_order_numbers_respect_the_providers_limits,
    checkout::a_node_sells_refunds_and_reconciles,
    comparison::what_only_the_provider_knows_is_recorded_once,
]);
