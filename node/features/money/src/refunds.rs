//! Refunds: making them at the counter, paying them out, and settling those that a provider does not make.

pub mod counter;
pub mod notes;
pub(crate) mod orders;
pub(crate) mod owed;
pub(crate) mod provider;
mod void;
