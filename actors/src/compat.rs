//! Released names of modules and items that have since been renamed. New code does not use them.
//!
//! Each `in_*` module holds the old names within a module that kept its own name and re-exports them.

pub mod broker {
    pub use crate::season_coordinator::*;
}

pub mod cashier {
    pub use crate::payment_worker::*;
}

pub mod clerk {
    pub use crate::outbox_worker::{Destinations as Post, *};
}

pub mod shelf {
    pub use crate::archive::{Archive as Shelf, ArchivedBytes as Shelved, *};
}

pub(crate) mod in_codec {
    pub use crate::codec::waiting_room as room;
}

pub(crate) mod in_codec_answer {
    pub use crate::codec::answer::{AnswerDetail as Told, decode_detailed as decode_told};
}

pub(crate) mod in_codec_command {
    pub use crate::codec::command::options as wishes;
}

pub(crate) mod in_codec_record {
    pub use crate::codec::record::{principal as byline, with_principal as with_byline};
}

pub(crate) mod in_feed {
    pub use crate::feed::FeedItem as Fed;
}

pub(crate) mod in_moves {
    pub use crate::moves::ClusterAccess as Road;
}

pub(crate) mod in_sale {
    pub use crate::sale::{FreezeState as Frost, SaleStats as Figures};
}

pub(crate) mod in_sales {
    pub use crate::sales::AuditScope as TrailScope;
}
