//! Sends webhooks, emails and text messages from the outboxes of the sales that this node leads.
//!
//! The [`dispatcher`] takes entries from an outbox, `messages` decides what each destination gets, and `notices`
//! writes an email or SMS from the `order_details`. What staff do about messages is in `onsale_messages`.

pub mod context;
pub mod dispatcher;
mod invoice_files;
mod invoices;
pub mod links;
mod message_id;
pub mod messages;
mod notices;
pub mod order_details;
mod reversals;
