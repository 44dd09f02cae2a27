//! The pure sale through its public interface.
//!
//! All modules share one binary, because Cargo links each test binary separately and runs them one at a time.

mod at_prices;
mod model;
mod policy;
mod prices;
mod purity;
mod scripts;
mod waiting_room;
