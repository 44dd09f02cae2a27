//! Tickets and money that go back: returns, cancellations and refunds, in this event and in those that share its
//! payment.

mod add_ons;
mod cancel_order;
pub mod contract;
mod delay_refund;
pub mod groups;
mod loans;
mod note_reversal;
mod occupied;
mod premium;
mod record_manual_refund;
pub(crate) mod record_outside_refund;
mod record_refund;
mod refund_amount;
mod refund_charge;
mod refund_to_gift_card;
mod remainder;
pub(crate) mod removal;
mod retry_refund;
mod return_tickets;
mod reversal;
mod season_refunds;
mod stop_refund;
mod take_back;
mod terms;
mod void_tickets;
pub mod withdraw_order;
mod withheld;

pub(crate) use loans::sell::BasketShare;
pub(crate) use record_manual_refund::ManualRefund;
pub use removal::ReturnQuote;
