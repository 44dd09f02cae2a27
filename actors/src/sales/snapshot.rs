//! Encodes and decodes each sale's part of its group's snapshot.
//!
//! A *frozen* sale has stopped after a panic, and is stored as its last checkpoint plus a journal of the commands
//! since.

use std::io;
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use onsale_cluster::machine::{Captured, MachineError};
use onsale_cluster::piece::{Piece, Segment};
use onsale_core::ids::SaleId;
use onsale_log::v1 as log;
use onsale_map::level::Level;
use prost::Message as _;
use prost::encoding::{DecodeContext, WireType, decode_key, encode_key, encode_varint, skip_field};

use super::budget::GROUP_ALLOWANCE;
use crate::codec::snapshot::chapters::encode_prices;
use crate::codec::snapshot::{SnapshotDecodeError, read, to_proto, write};
use crate::sale::{
    ArchivedSale, Creation, FeedMarks, FreezeState, Frozen, JournalEntry, SaleContext, SalePart, StateImage,
};

/// The field number of `GroupSnapshot::sales`.
const SALES_TAG: u32 = 1;

/// Encodes one sale in the legacy snapshot format, as audits read it.
pub fn encode_sale(sale: SaleId, layout: Bytes, exported: &crate::sale::Exported) -> log::SaleSnapshot {
    log::SaleSnapshot {
        sale_id: sale.0,
        applied_index: exported.applied_index,
        layout,
        contents: Some(to_proto(&exported.state)),
        frozen: None,
        feed_marks: Vec::new(),
        chapters: encode_prices(&exported.state).into_iter().collect(),
    }
}

/// Returns a group's snapshot as one piece for each sale, followed by `rest`. Protobuf merges concatenated messages
/// when it decodes them. Only reading an archived sale can fail.
pub(super) fn capture_group(
    parts: Vec<SalePart>,
    level: Level,
    rest: impl Fn() -> log::GroupSnapshot + Send + Sync + 'static,
) -> Captured {
    Arc::new(move |number: usize| match parts.get(number) {
        Some(part) => Some(part_to_piece(part, level).map_err(unreadable_archive)),
        None => (number == parts.len()).then(|| Ok(Piece::from(Bytes::from(rest().encode_to_vec())))),
    })
}

pub(super) fn unreadable_archive(error: io::Error) -> MachineError {
    tracing::error!(%error, "cannot read an archived sale");
    MachineError::Stopped
}

/// Encodes a `GroupSnapshot` with one sale. An archived sale is copied as it is stored, and gives the same message.
fn part_to_piece(part: &SalePart, level: Level) -> io::Result<Piece> {
    let StateImage::Archived(archived) = &part.body else {
        let group = log::GroupSnapshot { sales: vec![part_to_proto(part, level)?], ..log::GroupSnapshot::default() };
        return Ok(Piece::from(Bytes::from(group.encode_to_vec())));
    };
    let stored = archived.segment()?;
    // The feed marks are the last field, and the only one that the archive lacks.
    let feed_marks = feed_marks_to_proto(&part.feed_marks, level);
    let tail = log::SaleSnapshot { feed_marks, ..log::SaleSnapshot::default() }.encode_to_vec();
    let mut head = Vec::<u8>::new();
    encode_key(SALES_TAG, WireType::LengthDelimited, &mut head);
    encode_varint(stored.plain_len() + tail.len() as u64, &mut head);
    Ok(Piece(vec![Segment::Plain(head.into()), stored, Segment::Plain(tail.into())]))
}

fn feed_marks_to_proto(marks: &FeedMarks, level: Level) -> Vec<u64> {
    if onsale_core::features::Feature::PartnerFeed.is_active_at(level) { marks.to_words() } else { Vec::new() }
}

/// Decodes a group's snapshot as it arrives. It buffers one sale at a time.
pub(super) struct GroupReader<'a> {
    context: &'a SaleContext,
    buffer: BytesMut,
    parts: Vec<SalePart>,
    rest: log::GroupSnapshot,
    allowance: usize,
}

impl<'a> GroupReader<'a> {
    pub fn new(context: &'a SaleContext) -> GroupReader<'a> {
        GroupReader {
            context,
            buffer: BytesMut::new(),
            parts: Vec::new(),
            rest: log::GroupSnapshot::default(),
            allowance: GROUP_ALLOWANCE,
        }
    }

    pub fn push(&mut self, chunk: &[u8]) -> Result<(), MachineError> {
        self.buffer.extend_from_slice(chunk);
        while let Some(len) = first_field_len(&self.buffer) {
            let field = self.buffer.split_to(len).freeze();
            self.rest.merge(field).map_err(bad_snapshot)?;
            if let Some(sale) = self.rest.sales.pop() {
                let part = part_from_proto(sale, &mut self.allowance, self.context);
                self.parts.push(part.map_err(bad_snapshot)?);
            }
        }
        Ok(())
    }

    /// Returns the sales, and the snapshot's other fields.
    pub fn finish(self) -> Result<(Vec<SalePart>, log::GroupSnapshot), MachineError> {
        if !self.buffer.is_empty() {
            return Err(bad_snapshot("it ends in an incomplete or invalid field"));
        }
        Ok((self.parts, self.rest))
    }
}

/// Returns the length of a message's first field, if that is complete.
fn first_field_len(message: &[u8]) -> Option<usize> {
    let mut rest = message;
    let (tag, wire_type) = decode_key(&mut rest).ok()?;
    skip_field(wire_type, tag, &mut rest, DecodeContext::default()).ok()?;
    Some(message.len() - rest.len())
}

pub(super) fn bad_snapshot(reason: impl std::fmt::Display) -> MachineError {
    MachineError::BadSnapshot(reason.to_string())
}

/// Encodes a sale in the format of the group's log level. An archived sale's bytes are copied without rebuilding it.
pub(super) fn part_to_proto(part: &SalePart, level: Level) -> io::Result<log::SaleSnapshot> {
    let SalePart { sale, applied_index, creation, feed_marks, body } = part;
    let feed_marks = feed_marks_to_proto(feed_marks, level);
    let (state, frozen) = match body {
        StateImage::Live(image) => (image.state(), None),
        StateImage::Archived(archived) => return Ok(log::SaleSnapshot { feed_marks, ..archived.snapshot()? }),
        StateImage::Frozen(Frozen { freeze_state, checkpoint, journal }) => {
            let FreezeState { log_index, command, why } = freeze_state;
            let journal = journal
                .iter()
                .map(|JournalEntry { at_ms, records }| log::JournalEntry { at_ms: *at_ms, records: records.clone() })
                .collect();
            let frozen = log::FrozenSale { log_index: *log_index, command: *command, why: why.clone(), journal };
            (checkpoint.state(), Some(frozen))
        }
    };
    Ok(log::SaleSnapshot {
        sale_id: sale.0,
        applied_index: *applied_index,
        layout: creation.layout.clone(),
        frozen,
        feed_marks,
        ..write(&state, level)
    })
}

/// Decodes a sale and validates it by restoring it, unless the archive already has it. A finished sale is archived at
/// once, before the next is decoded.
fn part_from_proto(
    snapshot: log::SaleSnapshot,
    allowance: &mut usize,
    context: &SaleContext,
) -> Result<SalePart, SnapshotDecodeError> {
    let body = match ArchivedSale::reopen(&snapshot, context) {
        Some(archived) => StateImage::Archived(archived),
        None => decode_body(&snapshot, allowance, context)?,
    };
    let is_archived = matches!(body, StateImage::Archived(_));
    let log::SaleSnapshot { sale_id, applied_index, layout, contents: _, frozen: _, chapters: _, feed_marks } =
        snapshot;
    let mut feed_marks =
        FeedMarks::from_words(&feed_marks).unwrap_or_else(|| FeedMarks::new(onsale_map::index_in_group(applied_index)));
    if is_archived {
        feed_marks.shrink_for_archive();
    }
    // Copy the layout, because a slice would keep the whole snapshot alive. An archived sale has its own copy.
    let layout = Bytes::copy_from_slice(if is_archived { &[] } else { &layout });
    Ok(SalePart { sale: SaleId(sale_id), applied_index, feed_marks, creation: Arc::new(Creation { layout }), body })
}

fn decode_body(
    snapshot: &log::SaleSnapshot,
    allowance: &mut usize,
    context: &SaleContext,
) -> Result<StateImage, SnapshotDecodeError> {
    let sale = read(snapshot.contents.as_ref(), &snapshot.chapters)?;
    Ok(match snapshot.frozen.clone() {
        None => match ArchivedSale::from_restored(&sale, snapshot, allowance, context) {
            Some(archived) => StateImage::Archived(archived),
            None => StateImage::Live(Arc::new(sale.image())),
        },
        Some(log::FrozenSale { log_index, command, why, journal }) => StateImage::Frozen(Frozen {
            freeze_state: FreezeState { log_index, command, why },
            checkpoint: Arc::new(sale.image()),
            journal: journal
                .into_iter()
                .map(|log::JournalEntry { at_ms, records }| JournalEntry { at_ms, records })
                .collect(),
        }),
    })
}
