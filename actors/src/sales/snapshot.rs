//! A sale's part of its group's snapshot, to and from bytes.

use std::io;
use std::sync::Arc;

use bytes::Bytes;
use cluster::level::Level;
use domain::ids::SaleId;
use prost::Message as _;
use proto::log::v1 as log;

use crate::codec::snapshot::chapters::of_prices;
use crate::codec::snapshot::{Unreadable, read, to_proto, write};
use crate::sale::{
    ArchivedSale, Body, Creation, FreezeState, Frozen, JournalEntry, SaleContext, SalePart,
};

/// What stands around a shelved sale in a snapshot: its id, its index and its length.
const FRAME_BYTES_MAX: usize = 64;

/// One sale as it stands in a snapshot; also what an audit reads.
pub fn encode_sale(
    sale: SaleId,
    layout: Bytes,
    exported: &crate::sale::Exported,
) -> log::SaleSnapshot {
    log::SaleSnapshot {
        sale_id: sale.0,
        applied_index: exported.applied_index,
        layout,
        contents: Some(to_proto(&exported.state)),
        frozen: None,
        chapters: of_prices(&exported.state).into_iter().collect(),
    }
}

/// Writes a group's snapshot, one sale after the other, with `rest` behind them. Only a sale that rests can fail it.
pub(super) fn encode_group(
    parts: &[SalePart],
    level: Level,
    rest: &log::GroupSnapshot,
) -> io::Result<Bytes> {
    let stored = parts.iter().map(|part| match &part.body {
        Body::Archived(archived) => archived.len + FRAME_BYTES_MAX,
        Body::Live(_) | Body::Frozen(_) => 0,
    });
    let mut bytes = Vec::with_capacity(stored.sum());
    for part in parts {
        // Messages that follow each other are read as their merge.
        let one = log::GroupSnapshot {
            sales: vec![part_to_proto(part, level)?],
            ..log::GroupSnapshot::default()
        };
        bytes.reserve(one.encoded_len());
        one.encode(&mut bytes)?;
    }
    rest.encode(&mut bytes)?;
    Ok(bytes.into())
}

/// As the log level of the group has it. The bytes of a sale that rests are taken as they are, without building it.
pub(super) fn part_to_proto(part: &SalePart, level: Level) -> io::Result<log::SaleSnapshot> {
    let SalePart {
        sale,
        applied_index,
        creation,
        body,
    } = part;
    let (state, frozen) = match body {
        Body::Live(image) => (image.state(), None),
        Body::Archived(archived) => {
            return Ok(log::SaleSnapshot {
                sale_id: sale.0,
                applied_index: *applied_index,
                ..archived.snapshot()?
            });
        }
        Body::Frozen(Frozen {
            freeze_state,
            checkpoint,
            journal,
        }) => {
            let FreezeState {
                log_index,
                command,
                why,
            } = freeze_state;
            let journal = journal
                .iter()
                .map(|JournalEntry { at_ms, records }| log::JournalEntry {
                    at_ms: *at_ms,
                    records: records.clone(),
                })
                .collect();
            let frozen = log::FrozenSale {
                log_index: *log_index,
                command: *command,
                why: why.clone(),
                journal,
            };
            (checkpoint.state(), Some(frozen))
        }
    };
    Ok(log::SaleSnapshot {
        sale_id: sale.0,
        applied_index: *applied_index,
        layout: creation.layout.clone(),
        frozen,
        ..write(&state, level)
    })
}

/// Reads a part and proves it by restoring it once. A finished sale goes to the shelf before the next is read.
pub(super) fn part_from_proto(
    snapshot: log::SaleSnapshot,
    around: &SaleContext,
) -> Result<SalePart, Unreadable> {
    let sale = read(snapshot.contents.as_ref(), &snapshot.chapters)?;
    let may_rest = snapshot.frozen.is_none().then_some(&sale);
    let archived = may_rest.and_then(|sale| ArchivedSale::of_restored(sale, &snapshot, around));
    let log::SaleSnapshot {
        sale_id,
        applied_index,
        layout,
        contents: _,
        frozen,
        chapters: _,
    } = snapshot;
    // Copied, or it would keep the whole snapshot in memory.
    let layout = Bytes::copy_from_slice(if archived.is_some() { &[] } else { &layout });
    let image = Arc::new(sale.image());
    let body = match frozen {
        None => archived.map_or(Body::Live(image), Body::Archived),
        Some(log::FrozenSale {
            log_index,
            command,
            why,
            journal,
        }) => Body::Frozen(Frozen {
            freeze_state: FreezeState {
                log_index,
                command,
                why,
            },
            checkpoint: image,
            journal: journal
                .into_iter()
                .map(|log::JournalEntry { at_ms, records }| JournalEntry { at_ms, records })
                .collect(),
        }),
    };
    Ok(SalePart {
        sale: SaleId(sale_id),
        applied_index,
        creation: Arc::new(Creation { layout }),
        body,
    })
}
