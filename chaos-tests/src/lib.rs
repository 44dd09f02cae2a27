//! Faults injected into public surfaces; nothing depends on it.
//!
//! ```text
//!   bin/domain   layer1   the pure domain by seed: replicas of one log beside a naive reference
//!                money    payments by seed, beside a provider's own books
//!                after_sale  gates, returns and books by seed
//!   bin/sim      sim      the whole cluster in one thread by seed
//!   bin/procs    procs    real nodes under real faults
//!   bin/operator operator the manuals' routines by seed, on real nodes that sell
//!   bin/judge    history  what clients saw, checked: nothing sold twice, nothing acknowledged lost
//!   bin/fuzz     fuzz     whatever comes in, fed with anything; cargo fuzz runs the same
//!   bin/load     load     more than three real nodes can do, and memory over time
//!   bin/bugs     bugs     deliberate bugs, and which layer finds them in how many seeds
//! ```

pub mod after_sale;
#[cfg(feature = "bugs")]
pub mod bugs;
pub mod fuzz;
pub mod history;
pub mod layer1;
pub mod load;
pub mod money;
pub mod operator;
pub mod procs;
pub mod sim;
