//! Webhooks, emails and text messages from the outboxes of the sales that this node leads.

pub mod dispatcher;
pub use self::dispatcher::Dispatcher;
mod messages;
mod reversals;
