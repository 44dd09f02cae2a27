//! Carries messages from one actor to another, in order and exactly once.
//!
//! The sender keeps each packet until it is acknowledged, and every batch starts with the oldest. The receiver skips the
//! packets that it has seen, so a batch may be repeated, arrive late, or come from a former leader.

use std::collections::BTreeMap;
use std::sync::Arc;

use onsale_core::bugs::{Bug, planted};
use onsale_core::ids::SaleId;
use onsale_core::stored;
use onsale_core::stored::Stored as _;

use super::{Protocol, Serial};
use crate::command::{Message, Service};
use crate::sale::Sale;

/// A longer message is split, so that a batch always fits a command record.
const PACKET_BYTES_MAX: usize = 24_000;
/// The most bytes of messages in a batch.
const BATCH_BYTES_MAX: usize = 32_000;
/// The most packets that one command applies, so that buyers' commands are not delayed.
const BATCH_PACKETS_MAX: usize = 128;

/// An encoded message, or a piece of a long one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Packet {
    pub serial: Serial,
    /// The position of `bytes` in the message.
    pub offset: u32,
    pub is_last: bool,
    pub bytes: Arc<Vec<u8>>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Batch {
    pub from: SaleId,
    pub to: SaleId,
    pub packets: Vec<Packet>,
}

/// The receiving end of a channel.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Channel {
    /// The highest number received in each of the sender's epochs.
    pub received: BTreeMap<u64, u64>,
    /// The beginning of a long message.
    pub partial: Vec<u8>,
}

stored!(Packet: serial offset is_last bytes);
stored!(Batch: from to packets);
stored!(Channel: received partial);

impl Channel {
    /// Returns the message that a new packet completes.
    pub fn accept(&mut self, packet: &Packet) -> Option<Message> {
        let Serial { epoch, number } = packet.serial;
        let received = self.received.entry(epoch).or_default();
        if number <= *received && !planted(Bug::DuplicateDelivered) {
            return None;
        }
        let follows = received.saturating_add(1) == number;
        *received = number;
        let mut bytes = core::mem::take(&mut self.partial);
        if packet.offset == 0 {
            bytes.clear();
        } else if !follows || packet.offset as usize != bytes.len() {
            // A restore has lost an earlier piece. The sender's resolver restates what the message said.
            return None;
        }
        bytes.extend_from_slice(&packet.bytes);
        if packet.is_last {
            return Message::from_bytes(&bytes);
        }
        self.partial = bytes;
        None
    }
}

impl Batch {
    pub fn delivery(&self) -> Service {
        Service::DeliverMessages { batch: self.clone() }
    }

    /// Returns the command for the sender, once the receiver has applied the batch or is known not to exist.
    pub fn acknowledgement(&self, is_gone: bool) -> Service {
        Service::AcknowledgeMessages {
            peer: self.to,
            up_to: self.packets.last().map(|it| it.serial).unwrap_or_default(),
            is_gone,
        }
    }
}

impl Protocol {
    /// `from` is this actor's ID.
    pub fn deliveries(&self, from: SaleId) -> impl Iterator<Item = Batch> {
        self.outgoing.keys().map(move |to| self.next_batch(from, *to))
    }

    pub fn next_batch(&self, from: SaleId, to: SaleId) -> Batch {
        let queue = self.outgoing.get(&to).into_iter().flatten();
        let mut size = 0_usize;
        let packets = queue.enumerate().take_while(|(count, packet)| {
            size = size.saturating_add(packet.bytes.len());
            // The directory keeps no partial message, and its batches need not fit a record.
            let must_follow = to == super::DIRECTORY && packet.offset > 0;
            must_follow || (*count < BATCH_PACKETS_MAX && size <= BATCH_BYTES_MAX)
        });
        let packets = packets.map(|(_, packet)| packet.clone()).collect();
        Batch { from, to, packets }
    }
}

impl Sale {
    /// Queues a message. It is as durable as the command that is being applied.
    pub(crate) fn send(&mut self, to: SaleId, message: Message) {
        let bytes = message.to_bytes();
        self.digest = xxhash_rust::xxh3::xxh3_64_with_seed(&bytes, self.digest ^ to.0);
        let offsets = (0_usize..).step_by(PACKET_BYTES_MAX);
        for (offset, piece) in offsets.zip(bytes.chunks(PACKET_BYTES_MAX)) {
            let packet = Packet {
                serial: self.next_serial(),
                offset: offset as u32,
                is_last: offset.saturating_add(piece.len()) == bytes.len(),
                bytes: Arc::new(piece.to_vec()),
            };
            let queue = self.protocol_mut().outgoing.entry(to).or_default();
            queue.push_back(packet);
        }
    }
}
