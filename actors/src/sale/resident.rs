//! The summaries that an actor keeps in memory while its sale is archived, and their encoding for the archive.
//!
//! Only the build of the program that wrote them reads them, so the encoding may change freely.

use std::ops::Range;
use std::sync::Arc;

use onsale_core::ids::{ChannelId, PartnerId, Revision};
use onsale_core::outcome::SeatRun;
use onsale_core::rejection::Phase;
use onsale_core::rules::SaleRules;
use onsale_core::seating::Purpose;
use onsale_core::stored::Stored;
use onsale_core::waiting_room::{RoomPhase, VisitorCounts};
use onsale_domain::Sale;
use onsale_domain::event::policy::Seller;
use onsale_domain::money::ledger::Leg;
use onsale_domain::money::partner_money::PartnerSummary;
use onsale_domain::orders::PaymentCounts;
use onsale_domain::sale::after_sale::TicketCounts;
use onsale_domain::sale::{AfterSaleCounts, Counts};
use onsale_log::v1 as log;
use onsale_map::level::Level;
use prost::Message as _;

use super::references::Fingerprints;
use super::view::{FreezeState, Remarks, SaleStats, Summary};
use super::waiting_room::RoomView;
use crate::codec::rules;

pub(super) struct Resident {
    /// The time, by the node's clock, for which the summaries were computed.
    pub made_ms: u64,
    pub has_vault: bool,
    pub level: Level,
    pub summary: Summary,
    pub stats: SaleStats,
    pub references: Fingerprints,
    pub remarks: Remarks,
    pub audit_period_ms: (u64, u64),
    pub partners: Arc<PartnerSummary>,
}

impl Resident {
    pub fn new(sale: &Sale, now_ms: u64) -> Resident {
        Resident {
            made_ms: now_ms,
            has_vault: sale.image().has_vault(),
            level: sale.level(),
            summary: Summary::new(sale, now_ms),
            stats: SaleStats::new(sale, 0, now_ms),
            references: Fingerprints::new(sale.extensions()),
            remarks: Remarks::new(sale),
            audit_period_ms: sale.audit_log().period_ms(),
            partners: Arc::new(sale.partner_summary()),
        }
    }

    pub fn encode(&self) -> Vec<u8> {
        let mut out = Vec::new();
        self.write(&mut out);
        out
    }

    pub fn decode(mut bytes: &[u8]) -> Option<Resident> {
        Resident::read(&mut bytes).filter(|_| bytes.is_empty())
    }
}

/// Like `Stored`, which this crate cannot implement for the views of the core and the domain.
trait Field: Sized {
    fn write(&self, out: &mut Vec<u8>);

    fn read(bytes: &mut &[u8]) -> Option<Self>;
}

/// Encodes types as `Stored` does.
macro_rules! stored_fields {
    ($( $type:ty ),+) => {$(
        impl Field for $type {
            fn write(&self, out: &mut Vec<u8>) {
                Stored::put(self, out);
            }

            fn read(bytes: &mut &[u8]) -> Option<Self> {
                Stored::take(bytes)
            }
        }
    )+};
}

/// Encodes structs field by field. A field that is not listed does not compile.
macro_rules! struct_fields {
    ($( $type:ident: $( $field:ident )+; )+) => {$(
        impl Field for $type {
            fn write(&self, out: &mut Vec<u8>) {
                $( Field::write(&self.$field, out); )+
            }

            fn read(bytes: &mut &[u8]) -> Option<Self> {
                Some($type { $( $field: Field::read(bytes)?, )+ })
            }
        }
    )+};
}

/// Encodes enums without fields as numbers.
macro_rules! enum_fields {
    ($( $type:ident: $( $number:literal $variant:ident )+; )+) => {$(
        impl Field for $type {
            fn write(&self, out: &mut Vec<u8>) {
                out.push(match self {
                    $( $type::$variant => $number, )+
                });
            }

            fn read(bytes: &mut &[u8]) -> Option<Self> {
                match <u8 as Stored>::take(bytes)? {
                    $( $number => Some($type::$variant), )+
                    _ => None,
                }
            }
        }
    )+};
}

stored_fields!(bool, u16, u32, u64, String, (u64, u64), Fingerprints, TicketCounts);
stored_fields!(Vec<(ChannelId, u32)>, Vec<Leg>, Vec<PartnerId>, Vec<SeatRun>, Vec<Seller>);

struct_fields! {
    Resident: made_ms has_vault level summary stats references remarks audit_period_ms partners;
    Summary: phase counts revision applied_index digest now_ms next_deadline_ms rules frozen leads waiting_commands
        in_flight;
    Counts: free held sold blocked holds orders orders_cancelled remembered;
    FreezeState: log_index command why;
    SaleStats: phase counts oversold_seats orphan_seats channel_seats after_sale payments room;
    AfterSaleCounts: tally imbalance unusual overdue_leases set_aside outbox_lag_ms;
    PaymentCounts: open owing unmatched;
    RoomView: applied_index now_ms sale_phase phase is_paused is_closed lobby_at_ms open_at_ms pass_ttl_ms pass_tickets
        census free held sold later finds_enough;
    VisitorCounts: joined waiting released active served expired left removed;
    Remarks: note purposes including_sold blocked is_cancelled has_waiting_room;
    Purpose: name seats;
    PartnerSummary: partners sellers balances period_ms;
}

enum_fields! {
    Phase: 0 Announced 1 Open 2 Paused 3 Closed;
    RoomPhase: 0 Gathering 1 AwaitsBeacon 2 Open;
}

/// Encodes a type as another that it converts to and from.
macro_rules! converted_fields {
    ($( $type:ty as $other:ty: |$value:ident| $to:expr, $from:expr; )+) => {$(
        impl Field for $type {
            fn write(&self, out: &mut Vec<u8>) {
                let $value = self;
                <$other as Stored>::put(&$to, out);
            }

            fn read(bytes: &mut &[u8]) -> Option<Self> {
                let $value = <$other as Stored>::take(bytes)?;
                $from
            }
        }
    )+};
}

converted_fields! {
    usize as u64: |it| *it as u64, usize::try_from(it).ok();
    Revision as u64: |it| it.0, Some(Revision(it));
    Range<u64> as (u64, u64): |it| (it.start, it.end), Some(it.0..it.1);
    SaleRules as Vec<u8>: |it| rules::to_proto(it).encode_to_vec(),
        rules::from_proto(&log::SaleRules::decode(it.as_slice()).ok()?);
}

impl<T: Field> Field for Option<T> {
    fn write(&self, out: &mut Vec<u8>) {
        self.is_some().write(out);
        if let Some(value) = self {
            value.write(out);
        }
    }

    fn read(bytes: &mut &[u8]) -> Option<Self> {
        if bool::read(bytes)? { T::read(bytes).map(Some) } else { Some(None) }
    }
}

impl Field for Vec<Purpose> {
    fn write(&self, out: &mut Vec<u8>) {
        self.len().write(out);
        for purpose in self {
            purpose.write(out);
        }
    }

    fn read(bytes: &mut &[u8]) -> Option<Self> {
        (0..usize::read(bytes)?).map(|_| Purpose::read(bytes)).collect()
    }
}

impl Field for Arc<PartnerSummary> {
    fn write(&self, out: &mut Vec<u8>) {
        PartnerSummary::write(self, out);
    }

    fn read(bytes: &mut &[u8]) -> Option<Self> {
        PartnerSummary::read(bytes).map(Arc::new)
    }
}
