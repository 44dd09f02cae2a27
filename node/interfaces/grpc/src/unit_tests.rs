//! The root of this crate's unit tests. It lists only the modules that have some, because a harness of the whole
//! library would compile every service a second time. `.ci/tiers.py` fails if such a module is missing here.

// The callers of these modules are in the library, which is checked for unused code.
#![allow(dead_code)]

mod connect {
    mod cache;
}
mod deadline;
mod direct;
mod feed_position;
mod json;
mod listener {
    mod authority;
    mod executor;
}
mod metrics;
mod partner_limit;
mod policy;
mod references {
    mod key;
}
mod seat_map_page;
mod seat_maps;
mod session {
    mod split;
}
pub mod status;
mod waiting_room {
    mod position;
}
