//! Receives a sale that is moving to this group. Only the raw *pieces* are replicated state. Each replica rebuilds the
//! sale from them in the background as they arrive, so that this delays neither the group's other sales nor the move's
//! end.
//!
//! The pieces are chunks of one stream of length-delimited messages: the sale's image (the *head*), and then the log
//! entries applied since. Only the last piece has a digest, which the rebuilt sale must match.

use std::collections::VecDeque;
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use onsale_core::change::Change;
use onsale_domain::Sale;
use onsale_log::v1 as log;
use onsale_map::level;
use onsale_map::level::Level;
use prost::Message as _;
use tokio::sync::{oneshot, watch};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::Sales;
use super::snapshot::part_to_proto;
use crate::codec::snapshot::read;
use crate::faults::Faults;
use crate::sale::{Creation, SalePart, apply_part};

/// The number of recent changes that are carried over, for watchers that are slightly behind.
const CHANGES_KEPT: usize = 16_384;

pub(super) struct IncomingMove {
    pub number: u32,
    pub received: u64,
    /// Whether the pieces contain personal data.
    pub has_vault: bool,
    pub is_complete: bool,
    /// The time of its last piece; 0 after a snapshot, which does not keep it.
    pub at_ms: u64,
    /// The hash of all pieces so far.
    pub digest: u64,
    pieces: watch::Sender<Vec<log::MovePiece>>,
    /// The bytes that the builder has applied, or why it has stopped.
    progress: Progress,
    rebuilt: oneshot::Receiver<RebuiltSale>,
}

pub(super) type Progress = watch::Receiver<Result<Applied, String>>;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Applied {
    bytes: u64,
    is_complete: bool,
}

pub(super) struct RebuiltSale {
    pub sale: Box<Sale>,
    pub creation: Arc<Creation>,
    pub recent: VecDeque<Change>,
    /// The sale's erasure count in the initial image. If it has risen since, the pieces contain erased data.
    pub erasures_before: u64,
}

/// Encodes the image of a sale, which is the first message of a move.
pub(crate) fn encode_head(part: &SalePart, level: Level) -> Option<Vec<u8>> {
    let head = log::GroupSnapshot {
        sales: vec![part_to_proto(part, level).ok()?],
        log_level: level::to_proto(level),
        ..log::GroupSnapshot::default()
    };
    Some(head.encode_length_delimited_to_vec())
}

impl IncomingMove {
    pub fn begin(number: u32, sales: &Sales) -> IncomingMove {
        let (pieces, incoming) = watch::channel(Vec::new());
        let (report, progress) = watch::channel(Ok(Applied::default()));
        let (done, rebuilt) = oneshot::channel();
        let faults = sales.context.faults;
        sales.background().run("arrival", async move {
            match build(incoming, &report, &faults).await {
                // The receiver is gone if the move was abandoned.
                Ok(rebuilt) => drop(done.send(rebuilt)),
                Err(error) => drop(report.send_replace(Err(error))),
            }
        });
        IncomingMove {
            number,
            received: 0,
            has_vault: false,
            is_complete: false,
            at_ms: 0,
            digest: number.into(),
            pieces,
            progress,
            rebuilt,
        }
    }

    /// Appends a piece, unless it is a duplicate or out of order.
    pub fn add(&mut self, piece: log::MovePiece, at_ms: u64) {
        if self.is_complete || piece.offset != self.received {
            return;
        }
        self.received += piece.bytes.len() as u64;
        self.at_ms = at_ms;
        self.has_vault |= piece.has_vault;
        self.is_complete = piece.digest.is_some();
        self.digest = xxh3_64_with_seed(&piece.bytes, self.digest);
        self.pieces.send_modify(|pieces| pieces.push(piece));
    }

    pub fn pieces(&self) -> Vec<log::MovePiece> {
        self.pieces.borrow().clone()
    }

    /// Resolves once this replica has applied what has been received so far.
    pub fn applied(&self) -> impl Future<Output = Result<(), String>> + use<> {
        let mut progress = self.progress.clone();
        let goal = Applied { bytes: self.received, is_complete: self.is_complete };
        async move {
            let is_reached_or_failed = |it: &Result<Applied, _>| !it.as_ref().is_ok_and(|it| *it < goal);
            match progress.wait_for(is_reached_or_failed).await {
                Ok(reached) => reached.clone().map(drop),
                Err(_) => Err("the copy was not built".into()),
            }
        }
    }

    /// Waits until the sale has been rebuilt from a complete set of pieces.
    pub async fn finish(self) -> Result<RebuiltSale, String> {
        self.applied().await?;
        self.rebuilt.await.map_err(|error| error.to_string())
    }
}

async fn build(
    mut incoming: watch::Receiver<Vec<log::MovePiece>>,
    report: &watch::Sender<Result<Applied, String>>,
    faults: &Faults,
) -> Result<RebuiltSale, String> {
    let (mut unread, mut rebuilt, mut next) = (BytesMut::new(), None::<RebuiltSale>, 0);
    loop {
        let piece = incoming.wait_for(|pieces| pieces.len() > next).await;
        let piece = piece.map_err(|_| "the copy was discarded")?[next].clone();
        next += 1;
        unread.extend_from_slice(&piece.bytes);
        while let Some(message) = take_message(&mut unread) {
            match &mut rebuilt {
                Some(rebuilt) => rebuilt.apply(message, faults)?,
                None => {
                    rebuilt = Some(RebuiltSale::read(message)?);
                    // Free the large buffer that held the image.
                    unread = BytesMut::from(&unread[..]);
                }
            }
        }
        let applied =
            Ok(Applied { bytes: piece.offset + piece.bytes.len() as u64, is_complete: piece.digest.is_some() });
        let Some(digest) = piece.digest else {
            report.send_modify(|progress| *progress = applied);
            continue;
        };
        let complete = rebuilt.filter(|rebuilt| unread.is_empty() && rebuilt.sale.digest() == digest);
        let complete = complete.ok_or("the copy's digest does not match the sale's")?;
        report.send_modify(|progress| *progress = applied);
        return Ok(complete);
    }
}

/// Decodes the initial image from the pieces.
pub(super) fn read_head(pieces: &[log::MovePiece]) -> Option<Box<Sale>> {
    let mut unread = BytesMut::new();
    let head = pieces.iter().find_map(|piece| {
        unread.extend_from_slice(&piece.bytes);
        take_message(&mut unread)
    });
    Some(RebuiltSale::read(head?).ok()?.sale)
}

/// Splits off the next message, if all of it is there.
fn take_message(unread: &mut BytesMut) -> Option<Bytes> {
    let mut rest = &unread[..];
    let len = prost::decode_length_delimiter(&mut rest).ok()?;
    let start = unread.len() - rest.len();
    (rest.len() >= len).then(|| unread.split_to(start + len).split_off(start).freeze())
}

impl RebuiltSale {
    fn read(message: Bytes) -> Result<RebuiltSale, String> {
        let head = log::GroupSnapshot::decode(message).map_err(|error| error.to_string())?;
        let level = level::of_group(&head).map_err(|error| error.to_string())?;
        let [snapshot] = &head.sales[..] else {
            return Err("the copy does not start with exactly one sale".into());
        };
        let sale = read(snapshot.contents.as_ref(), &snapshot.chapters);
        let mut sale = Box::new(sale.map_err(|error| error.to_string())?);
        sale.raise_level(level);
        // Copy the layout, because a slice would keep the whole message alive.
        let layout = Bytes::copy_from_slice(&snapshot.layout);
        Ok(RebuiltSale {
            erasures_before: sale.vault().header().erasures,
            sale,
            creation: Arc::new(Creation { layout }),
            recent: VecDeque::new(),
        })
    }

    fn apply(&mut self, message: Bytes, faults: &Faults) -> Result<(), String> {
        let part = log::Part::decode(message).map_err(|error| error.to_string())?;
        let mut changes = Vec::new();
        apply_part(&mut self.sale, &part, &mut changes, faults)?;
        self.recent.extend(changes);
        self.recent.drain(..self.recent.len().saturating_sub(CHANGES_KEPT));
        Ok(())
    }

    /// Returns whether the pieces hold personal data that the sale has erased since.
    pub(crate) fn has_erased(&self) -> bool {
        self.sale.vault().header().erasures != self.erasures_before
    }
}
