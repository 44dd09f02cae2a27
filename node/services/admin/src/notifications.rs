//! Sends webhooks, emails and text messages from the outboxes of the sales that this node leads.

mod context;
pub mod dispatcher;
mod invoice_pdf;
mod invoices;
mod links;
mod mail_probe;
mod mail_server;
mod mailings;
mod message_id;
mod messages;
mod notices;
mod order_messages;
mod partner_webhooks;
mod preview;
mod reversals;
mod staff_email;
mod test_message;
mod undelivered;

pub use self::dispatcher::Dispatcher;
pub use self::links::{LinkTarget, OwnShop};
pub(crate) use self::staff_email::StaffEmail;
