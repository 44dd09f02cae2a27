//! Payment providers, each against a twin on this machine that answers as its documentation says. No live service is called.
//!
//! ```text
//! suite, particulars ─ the node's provider code ─┐
//! checkout ─ a real node, a browser, the CLI ────┴─ stage ─ server (faults) ─ twins
//! ```

pub mod accounts;
mod big_day;
mod browser;
mod budget;
mod checkout;
pub mod keys;
mod limits;
mod outside;
mod page;
mod pages;
mod particulars;
mod refusals;
mod server;
mod stage;
mod suite;
mod transcript;
mod twins;
mod venue;

/// Makes a module of tests for each provider from functions that take its name.
macro_rules! for_providers {
    ($($provider:ident)+: $tests:tt) => { $(for_providers!(@one $provider $tests);)+ };
    (@one $provider:ident [$($file:ident::$test:ident),+ $(,)?]) => {
        mod $provider {
            $(#[test] fn $test() { crate::providers::$file::$test(stringify!($provider)); })+
        }
    };
}

for_providers!(sandbox stripe paypal alipay wechatpay unionpay: [
    suite::a_payment_is_begun_paid_and_refunded,
    suite::a_fault_at_any_request_makes_nothing_twice,
    suite::closing_ends_an_unpaid_payment_and_finds_a_paid_one,
    suite::news_mean_the_same_twice_and_late,
    suite::forged_news_are_refused,
    suite::a_refund_is_pending_and_ends_later,
    suite::reused_refund_number_counts_only_what_was_paid,
    suite::reused_refund_number_of_a_whole_refund_pays_the_rest_once,
    suite::amounts_and_order_numbers_keep_to_its_limits,
    checkout::a_node_sells_refunds_and_reconciles,
]);
