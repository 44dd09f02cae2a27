//! Logic for orders and price lists that were stored under earlier rules. The record selects it, not the log level, so
//! it still decides today's commands.
//!
//! Each module names the `Feature` that replaced it. `replay` has the logic that only old log entries need.

mod invoices;
mod order_money;
