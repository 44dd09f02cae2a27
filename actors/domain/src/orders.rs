//! What an event records about an order: its tickets, payment, funds, personal data, notifications and links to other
//! orders. Later subjects decide what happens to an order, and keep these records.

pub mod basket_part;
pub(crate) mod checkout_terms;
pub mod collection;
pub mod corrections;
mod funds;
pub mod gifts;
mod group_records;
mod history;
mod links;
pub mod outbox;
pub mod parties;
pub mod partner_feed;
mod payments;
pub mod purchase;
pub mod saved_passes;
pub mod season_part;
pub(crate) mod season_table;
pub mod ticket_numbers;
pub(crate) mod ticket_records;
pub(crate) mod tickets;
pub mod till;
pub mod vault;

pub use group_records::{Group, GroupMembership, GroupStage};
pub use history::{OrderEnding, OrderHistory};
pub use links::Lineage;
pub use payments::{PaymentCounts, PaymentTask, Step};
pub use ticket_records::{Offer, TicketIndexKey, TicketRecord};
