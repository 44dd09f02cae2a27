//! The commands that record scans at a door. `onsale_core::check_in` has the rules of entry.

mod check_out;
mod record_check;
mod record_scan;
mod record_visit;
mod undo_scan;
