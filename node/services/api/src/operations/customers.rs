//! Customers, members and personal data.

pub mod directory;
pub mod marketing;
pub mod members;
pub mod privacy;
pub mod reports;
