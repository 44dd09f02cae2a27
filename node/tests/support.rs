//! Launchers and clients that the tests share. The mock servers are a crate of their own, in `support/mocks`.

pub mod nodes;
pub mod partner;
pub mod program;
