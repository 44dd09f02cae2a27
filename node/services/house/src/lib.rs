//! The released paths of the box office's use cases, which are defined in `onsale_admin`.

pub use onsale_admin::box_office::{
    attendance, contact, counter, door_list, door_search, exchanges, holders, pairing, receipt,
    reservations, timeline,
};
pub use onsale_admin::money::refunds::{counter as refunds, notes as refund_notes};

pub mod till {
    pub use onsale_admin::money::refunds::owed;
    pub use onsale_admin::money::till::*;
}
