//! Refunds: making them at the counter, paying them out, and settling those that a provider does not make.

pub mod counter;
pub mod notes;
pub mod owed;
pub mod provider;
mod void;
