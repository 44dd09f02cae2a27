//! Short runs of each layer of fault injection.
//!
//! All modules share one binary, because Cargo links each test binary separately and runs them one at a time.

mod bugs;
mod domain;
mod fuzz;
mod judge;
mod load;
mod model;
mod procs;
mod product;
mod reapply;
mod seeds;
mod sim;
