//! Several events that are bought with one payment, all of them or none: season tickets and baskets.

pub mod baskets;
pub mod seasons;
