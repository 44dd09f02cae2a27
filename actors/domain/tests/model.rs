//! Property tests of the whole sale, including random commands checked against a naive reference model.
//!
//! Proptest chooses, shrinks and prints each test's seed. To reproduce a failure, pass the seed to the function that
//! the test calls.

// The purity lints are meant for the library. Tests print their seeds.
#![allow(clippy::disallowed_macros)]

mod best_available;
mod buyer_limit;
mod eviction;
mod fuzz;
mod image;
mod random;
mod reference;
mod seating;
mod steps;
mod walk;
