//! Tests the waiting room through its public interface.
//!
//! `ordering` covers queue positions and their proof, `parties` admission when few tickets remain, `sale` the effect on
//! holds, and `pace` the admission rate. `reference` compares the room with a naive model.

mod ordering;
mod pace;
mod parties;
mod reference;
mod sale;
