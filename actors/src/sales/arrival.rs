//! A sale on its way to a group. The group's state is only the pieces; each replica builds the sale from them on the side, as
//! they come, so that neither the group's other sales nor the end of the move wait for that.

use std::collections::VecDeque;
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use cluster::level::{self, Level};
use domain::Sale;
use domain::change::Change;
use prost::Message as _;
use proto::log::v1 as log;
use tokio::sync::{oneshot, watch};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::Sales;
use super::snapshot::part_to_proto;
use crate::codec::snapshot::read;
use crate::faults::Faults;
use crate::sale::{Creation, SalePart, apply_part};

/// The last changes that come along, for watchers that are a little behind.
const CHANGES_KEPT: usize = 16_384;

pub(super) struct Arrival {
    pub number: u32,
    pub received: u64,
    pub has_vault: bool,
    pub is_whole: bool,
    /// The time of its last piece; 0 after a snapshot, which does not keep it.
    pub at_ms: u64,
    /// Over all pieces.
    pub digest: u64,
    pieces: watch::Sender<Vec<log::MovePiece>>,
    /// The bytes that the builder has applied, or why it has stopped.
    progress: Progress,
    built: oneshot::Receiver<Built>,
}

pub(super) type Progress = watch::Receiver<Result<Applied, String>>;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Applied {
    bytes: u64,
    is_whole: bool,
}

pub(super) struct Built {
    pub sale: Box<Sale>,
    pub creation: Arc<Creation>,
    pub recent: VecDeque<Change>,
    /// The sale's count of erasures in the first message. If it has risen, the pieces hold what is erased.
    pub erasures_before: u64,
}

/// Returns the first message of a move's pieces.
pub(crate) fn encode_head(part: &SalePart, level: Level) -> Option<Vec<u8>> {
    let head = log::GroupSnapshot {
        sales: vec![part_to_proto(part, level).ok()?],
        log_level: level::write(level),
        ..log::GroupSnapshot::default()
    };
    Some(head.encode_length_delimited_to_vec())
}

impl Arrival {
    pub fn begin(number: u32, sales: &Sales) -> Arrival {
        let (pieces, coming) = watch::channel(Vec::new());
        let (report, progress) = watch::channel(Ok(Applied::default()));
        let (done, built) = oneshot::channel();
        let faults = sales.around.faults;
        sales.background().run("arrival", async move {
            match build(coming, &report, &faults).await {
                // The arrival may have been discarded.
                Ok(built) => drop(done.send(built)),
                Err(why) => drop(report.send_replace(Err(why))),
            }
        });
        Arrival {
            number,
            received: 0,
            has_vault: false,
            is_whole: false,
            at_ms: 0,
            digest: number.into(),
            pieces,
            progress,
            built,
        }
    }

    /// Takes the piece that comes next, and no other.
    pub fn add(&mut self, piece: log::MovePiece, at_ms: u64) {
        if self.is_whole || piece.offset != self.received {
            return;
        }
        self.received += piece.bytes.len() as u64;
        self.at_ms = at_ms;
        self.has_vault |= piece.has_vault;
        self.is_whole = piece.digest.is_some();
        self.digest = xxh3_64_with_seed(&piece.bytes, self.digest);
        self.pieces.send_modify(|pieces| pieces.push(piece));
    }

    pub fn pieces(&self) -> Vec<log::MovePiece> {
        self.pieces.borrow().clone()
    }

    /// Resolves once this replica has applied what has been received so far.
    pub fn applied(&self) -> impl Future<Output = Result<(), String>> + use<> {
        let mut progress = self.progress.clone();
        let goal = Applied {
            bytes: self.received,
            is_whole: self.is_whole,
        };
        async move {
            let is_reached = |now: &Result<Applied, _>| !now.as_ref().is_ok_and(|now| *now < goal);
            match progress.wait_for(is_reached).await {
                Ok(reached) => reached.clone().map(drop),
                Err(_) => Err("the copy was not built".into()),
            }
        }
    }

    /// Waits for the sale that a whole arrival makes.
    pub async fn finish(self) -> Result<Built, String> {
        self.applied().await?;
        self.built.await.map_err(|ended| ended.to_string())
    }
}

async fn build(
    mut coming: watch::Receiver<Vec<log::MovePiece>>,
    report: &watch::Sender<Result<Applied, String>>,
    faults: &Faults,
) -> Result<Built, String> {
    let (mut unread, mut built, mut next) = (BytesMut::new(), None::<Built>, 0);
    loop {
        let piece = coming.wait_for(|pieces| pieces.len() > next).await;
        let piece = piece.map_err(|_| "the copy was discarded")?[next].clone();
        next += 1;
        unread.extend_from_slice(&piece.bytes);
        while let Some(message) = take_message(&mut unread) {
            match &mut built {
                Some(built) => built.apply(message, faults)?,
                None => {
                    built = Some(Built::read(message)?);
                    // Gives back the room that the first message took.
                    unread = BytesMut::from(&unread[..]);
                }
            }
        }
        let applied = Ok(Applied {
            bytes: piece.offset + piece.bytes.len() as u64,
            is_whole: piece.digest.is_some(),
        });
        let Some(digest) = piece.digest else {
            report.send_modify(|progress| *progress = applied);
            continue;
        };
        let whole = built.filter(|built| unread.is_empty() && built.sale.digest() == digest);
        let whole = whole.ok_or("the copy's digest does not match the sale's")?;
        report.send_modify(|progress| *progress = applied);
        return Ok(whole);
    }
}

/// Returns the sale that some pieces begin with.
pub(super) fn read_head(pieces: &[log::MovePiece]) -> Option<Box<Sale>> {
    let mut unread = BytesMut::new();
    let head = pieces.iter().find_map(|piece| {
        unread.extend_from_slice(&piece.bytes);
        take_message(&mut unread)
    });
    Some(Built::read(head?).ok()?.sale)
}

/// Splits off the next message, if all of it is there.
fn take_message(unread: &mut BytesMut) -> Option<Bytes> {
    let mut rest = &unread[..];
    let len = prost::decode_length_delimiter(&mut rest).ok()?;
    let start = unread.len() - rest.len();
    (rest.len() >= len).then(|| unread.split_to(start + len).split_off(start).freeze())
}

impl Built {
    fn read(message: Bytes) -> Result<Built, String> {
        let head = log::GroupSnapshot::decode(message).map_err(|why| why.to_string())?;
        let level = level::read(head.log_level.as_ref()).map_err(|why| why.to_string())?;
        let [snapshot] = &head.sales[..] else {
            return Err("the copy does not start with exactly one sale".into());
        };
        let sale = read(snapshot.contents.as_ref(), &snapshot.chapters);
        let mut sale = Box::new(sale.map_err(|why| why.to_string())?);
        sale.raise_level(level);
        // Copied, or it would keep the whole message.
        let layout = Bytes::copy_from_slice(&snapshot.layout);
        Ok(Built {
            erasures_before: sale.vault().ledger().erasures,
            sale,
            creation: Arc::new(Creation { layout }),
            recent: VecDeque::new(),
        })
    }

    fn apply(&mut self, message: Bytes, faults: &Faults) -> Result<(), String> {
        let part = log::Part::decode(message).map_err(|why| why.to_string())?;
        let mut changes = Vec::new();
        apply_part(&mut self.sale, &part, &mut changes, faults)?;
        self.recent.extend(changes);
        self.recent
            .drain(..self.recent.len().saturating_sub(CHANGES_KEPT));
        Ok(())
    }

    /// Returns whether the pieces hold personal data that the sale has erased since.
    pub fn has_erased(&self) -> bool {
        self.sale.vault().ledger().erasures != self.erasures_before
    }
}
