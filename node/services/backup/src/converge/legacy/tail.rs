//! Reads the steps of exchanges and imports from the ends of the logs, because an event's state drops them once its own
//! part is done.

use onsale_actors::codec::command::Scratch;
use onsale_actors::codec::record::{self, Records};
use onsale_core::ids::SaleId;
use onsale_domain::command::{CommandKind, Service};
use onsale_log::v1 as log;
use onsale_map::ROOT_GROUP;
use prost::Message as _;

use crate::Backup;
use crate::cut::decode_service;
use crate::layout::Damage;
use crate::read_ahead::ReadAhead;

/// Visits each step with its event and time, from `from_ms` or somewhat earlier. A step may have been refused.
pub fn read(backup: &Backup, from_ms: u64, mut visit: impl FnMut(SaleId, u64, &Service)) -> anyhow::Result<()> {
    for group in backup.groups().into_iter().filter(|it| *it != ROOT_GROUP) {
        let mut chunks = backup.history(group)?.outer_chunks();
        // Skip the chunks that were complete before `from_ms`. An `as_of_ms` of 0 means that the time is unknown.
        let last_older = chunks.iter().rposition(|(chunk, _)| (1..from_ms).contains(&chunk.as_of_ms));
        chunks.drain(..last_older.map_or(0, |last| last + 1));
        for (_, chunk) in ReadAhead::new(&backup.store, group, chunks) {
            // The replay succeeded without this chunk, so it can be skipped.
            if chunk.as_ref().is_err_and(|error| error.is::<Damage>()) {
                continue;
            }
            let entries = chunk?.entries.into_iter().flat_map(|entry| log::Entry::decode(entry.payload));
            for part in entries.flat_map(|entry| entry.parts) {
                read_part(&part, &mut visit);
            }
        }
    }
    Ok(())
}

fn read_part(part: &log::Part, visit: &mut impl FnMut(SaleId, u64, &Service)) {
    let Some(log::part::Body::Commands(commands)) = &part.body else {
        return;
    };
    let kinds = [CommandKind::Rebook as u8, CommandKind::Import as u8];
    for bytes in Records::new(&commands.records) {
        if kinds.contains(&record::kind_number(bytes))
            && let Some(service) = decode_service(bytes, &mut Scratch::default())
        {
            visit(SaleId(part.sale_id), part.at_ms, &service);
        }
    }
}
