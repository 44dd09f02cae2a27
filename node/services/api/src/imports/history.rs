//! The list of an event's imports, as the API shows it.

use onsale_domain::administration::import::Record;
use schemars::JsonSchema;
use serde::Serialize;

use crate::text::id_text;
use crate::timestamp;

const DATES_STAY: &str = "Dates that the file changed on older cards stay. Import the earlier dates to restore them.";

#[derive(Debug, Serialize, JsonSchema)]
pub struct ImportList {
    /// Newest first.
    pub imports: Vec<PastImport>,
    /// Whether the option `gift_cards` is available. It is always true.
    pub has_gift_cards: bool,
}

/// An import. The counts are those of one event.
#[derive(Debug, Serialize, JsonSchema)]
pub struct PastImport {
    import_id: String,
    imported_at: String,
    /// All events that it has changed.
    event_ids: Vec<u64>,
    /// Tickets or membership cards.
    tickets: u32,
    /// Vouchers or gift cards.
    vouchers: usize,
    house_seats: u32,
    undone_at: Option<String>,
    /// What an undo does not restore, if anything.
    undo_note: Option<&'static str>,
}

impl PastImport {
    pub fn new(record: &Record, is_membership_plan: bool) -> PastImport {
        let blocked = record.blocks.iter().flat_map(|(_, seats)| seats);
        PastImport {
            import_id: id_text(record.id),
            imported_at: timestamp::format(record.at_ms as i64),
            event_ids: record.events.iter().map(|id| id.0).collect(),
            tickets: record.tickets,
            undo_note: (is_membership_plan && record.tickets > 0 && record.redated.is_none()).then_some(DATES_STAY),
            vouchers: record.vouchers.len(),
            house_seats: blocked.map(|run| u32::from(run.count)).sum(),
            undone_at: record.undone_at_ms.map(|at_ms| timestamp::format(at_ms as i64)),
        }
    }
}
