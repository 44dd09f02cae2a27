//! Released names of modules and items that have since been renamed. New code does not use them.
//!
//! Each `in_*` module holds the old names within a module that kept its own name and re-exports them.

pub use crate::{
    ChargeDisposition as Lot, ChargeHistory as Later, OrderUpdates as OrderNews,
    TicketCodes as Gate,
};

pub mod books {
    pub use crate::ledger::{Ledger as Books, *};
}

pub mod entry {
    pub use crate::check_in::{CheckInPolicy as Entry, EntryRule as Way, *};
}

pub mod office {
    pub use crate::after_sale::{
        AfterSaleHeader as Desk, AfterSaleState as OfficeState, Anomaly as Oddity,
        EventStatus as Fate, OutboxEntry as News, OutboxTopic as What, TicketRecord as Stub, *,
    };
}

pub mod room {
    pub use crate::waiting_room::{WaitingRoom as Room, *};
}

pub mod trail {
    pub use crate::audit_log::{AuditLog as Trails, *};
}

pub(crate) mod in_policy {
    pub use crate::policy::{RefundTier as Rung, TransferPolicy as Handover};
}

pub(crate) mod in_price {
    pub use crate::price::{PurchaseOptions as Wishes, TicketChoice as TicketWish};
}

pub(crate) mod in_sale {
    pub use crate::sale::AfterSaleCounts as OfficeCounts;
}

pub(crate) mod in_season {
    pub use crate::season::{SeasonStep as Errand, StepReply as Heard};
}

pub(crate) mod in_vault {
    pub use crate::vault::VaultHeader as Ledger;
}
