//! Tools that exercise the product from outside: real nodes on this machine, and load on their public interfaces.
//!
//! ```text
//! demo ─┬─ local   starts nodes as processes, kills and restarts them
//! bench ┴─ load    buyers and visitors over gRPC
//! audit            compares the responses to buyers with each replica, for the demo and the chaos tests
//! crowd            fans and touts in virtual time, without nodes
//! replay           replays a finished on-sale from a backup, optionally with other settings
//! sandbox          a payment provider
//! sandbox_captcha  a CAPTCHA service
//! ```

pub mod audit;
pub mod bench;
pub mod crowd;
pub mod demo;
pub mod load;
pub mod local;
pub mod replay;
pub mod sandbox;
pub mod sandbox_captcha;
