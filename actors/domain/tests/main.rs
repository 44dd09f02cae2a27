//! Tests the sale's state machine through its public interface.
//!
//! All modules share one binary, because Cargo links each test binary separately and runs them one at a time.

mod model;
mod organiser;
mod policy;
mod priced_sale;
mod prices;
mod purity;
mod scripts;
mod series;
mod waiting_room;
