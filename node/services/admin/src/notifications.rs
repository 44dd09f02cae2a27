//! Webhooks, emails and text messages from the outboxes of the sales that this node leads.

pub mod dispatcher;
pub use self::dispatcher::Dispatcher;
mod invoices;
mod letterhead;
mod links;
mod mail_server;
mod message_id;
#[doc(hidden)]
pub use self::links::{LinkTarget, OwnShop};
mod messages;
mod notices;
mod order_messages;
pub use self::order_messages::Channels;
mod preview;
mod reversals;
mod staff_email;
pub use self::staff_email::StaffEmail;
mod test_message;
mod undelivered;
