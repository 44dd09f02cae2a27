//! Converts a session's packed calls into command records, grouped by sale. All records of a message share one buffer,
//! so nothing is allocated per call or per sale. The two layouts are documented at `onsale.channel.v1.SessionRequest`
//! and `onsale.log.v1.Commands`.
//!
//! Invalid commands are refused here, in the sender's own task, because the sale's leader reads only a record's header
//! before it is in the log.

use std::collections::HashMap;
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use onsale_actors::calls::CallIds;
use onsale_actors::codec::answer::{DecidedAt, put_failed, put_rejected};
use onsale_actors::codec::command::{OPTIONS_LEVEL, Scratch, decode_body, may_be_packed};
use onsale_actors::codec::record;
use onsale_auth::enqueue::JoinPolicy;
use onsale_auth::pass::PassKeys;
use onsale_core::ids::SaleId;
use onsale_core::rejection::{PassFault, Rejection};
use onsale_core::waiting_room::options::SLOW_CLASS;
use onsale_domain::command::CommandKind;
use onsale_engine::input::{self, CallerIdentity};
use onsale_engine::shedding::Shedder;
use onsale_proto::channel::v1::FailureReason;

use crate::policy;

pub(crate) const CALL_HEADER_LEN: usize = 32;
/// In a join's body, the priority class follows the visitor's ID.
const JOIN_CLASS_AT: usize = 16;
/// Up to this many slots are searched linearly. Above that, `slot_by_sale` is used.
const LINEAR_MAX: usize = 8;
/// Calls are held back for the next message only below these sizes: for any one sale, and for all.
const GATHERED_SALE_BYTES: usize = 4 << 10;
const GATHERED_BYTES: usize = 256 << 10;

/// Records for one sale and the ids of their calls.
#[derive(Debug)]
pub struct SaleBatch {
    pub sale: SaleId,
    pub records: Bytes,
    pub call_ids: CallIds,
}

/// The totals of one sale's collected calls.
struct Slot {
    sale: SaleId,
    records_len: usize,
    calls: usize,
}

/// One call of a message: its sale's slot, and the length of its record.
struct CollectedCall {
    slot: usize,
    call_id: u32,
    len: usize,
}

const ID_LEN: usize = 4;

/// The error for a call that is truncated before its ID, and so cannot be answered.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the packed calls end in the middle of a call's header")]
pub struct TruncatedCall;

/// Splits the messages of one stream, and reuses its buffers between them.
pub struct Splitter {
    caller: CallerIdentity,
    keys: Arc<dyn PassKeys>,
    /// Set while the node sheds calls.
    shedder: Option<Arc<Shedder>>,
    /// The event of this message's last join, and whether joining it needs a token.
    last_join: Option<(SaleId, bool)>,
    /// Set for a caller that does not reach every event.
    is_visible: Option<Box<dyn Fn(SaleId) -> bool + Send + Sync>>,
    /// The event of this message that has last passed that check.
    last_visible: Option<SaleId>,
    /// Tells whether all of the caller's visitors to an event must solve a CAPTCHA.
    needs_captcha: Option<Box<dyn Fn(SaleId) -> bool + Send + Sync>>,
    slots: Vec<Slot>,
    /// The calls in arrival order. `records` has their records in the same order.
    calls_in_order: Vec<CollectedCall>,
    records: Vec<u8>,
    slot_by_sale: HashMap<SaleId, usize>,
    scratch: Scratch,
    /// The packed answers to calls that were refused here.
    refusals: Vec<u8>,
    refusal_count: u32,
}

impl Splitter {
    pub fn new(caller: CallerIdentity, keys: Arc<dyn PassKeys>) -> Splitter {
        Splitter {
            caller,
            keys,
            shedder: None,
            last_join: None,
            is_visible: None,
            last_visible: None,
            needs_captcha: None,
            slots: Vec::new(),
            calls_in_order: Vec::new(),
            records: Vec::new(),
            slot_by_sale: HashMap::new(),
            scratch: Scratch::default(),
            refusals: Vec::new(),
            refusal_count: 0,
        }
    }

    /// Refuses later packed calls with UNKNOWN_EVENT unless their event is visible.
    pub(crate) fn restrict(&mut self, is_visible: impl Fn(SaleId) -> bool + Send + Sync + 'static) {
        self.is_visible = Some(Box::new(is_visible));
    }

    /// A packed join cannot carry a CAPTCHA token. Where it would need one, it gets the lowest priority instead.
    pub(crate) fn slow_joins(&mut self, needs_captcha: impl Fn(SaleId) -> bool + Send + Sync + 'static) {
        self.needs_captcha = Some(Box::new(needs_captcha));
    }

    /// Applies load shedding to the next message, if the node is shedding.
    pub(crate) fn apply_shedding(&mut self, shedder: &Arc<Shedder>) {
        self.shedder = shedder.is_shedding().then(|| Arc::clone(shedder));
    }

    /// Collects the packed calls of a message, and returns how many were accepted. Calls beyond `capacity` get BUSY.
    ///
    /// A call with an invalid length gets BAD_REQUEST and ends its message, because the start of the next is unknown.
    pub fn collect_packed(&mut self, packed: &[u8], capacity: usize, busy_ms: u32) -> Result<usize, TruncatedCall> {
        let mut rest = packed;
        let mut accepted = 0;
        self.last_join = None;
        self.last_visible = None;
        // A record is no longer than its call.
        self.records.reserve(packed.len());
        while !rest.is_empty() {
            // The header: length (bytes 0..2), kind (2), reserved (3), call ID (4..8), event ID (8..16) and idempotency
            // key (16..32).
            let head: &[u8; 8] = rest.first_chunk().ok_or(TruncatedCall)?;
            let call_id = u32::from_le_bytes([head[4], head[5], head[6], head[7]]);
            let len = usize::from(u16::from_le_bytes([head[0], head[1]]));
            let parts = (len >= CALL_HEADER_LEN).then(|| rest.split_at_checked(len)).flatten();
            let Some((call, after)) = parts else {
                self.refuse(call_id, FailureReason::BadRequest, 0);
                break;
            };
            rest = after;
            let kind = valid_kind(call);
            if let (Some(shedder), Some(kind)) = (&self.shedder, kind)
                && let Err(shed) = shedder.admit(policy::class_of_packed(kind))
            {
                self.refuse(call_id, FailureReason::Busy, shed.retry_after_ms);
                continue;
            }
            match kind {
                None => self.refuse(call_id, FailureReason::BadRequest, 0),
                Some(_) if accepted == capacity => self.refuse(call_id, FailureReason::Busy, busy_ms),
                Some(kind) => accepted += usize::from(self.add_call(call_id, kind, call)),
            }
        }
        Ok(accepted)
    }

    /// Returns the number of calls that wait for `take_sales`.
    pub fn collected(&self) -> usize {
        self.calls_in_order.len()
    }

    /// Returns whether the collected calls are spread so thinly over sales that the next message should join them.
    pub(crate) fn is_scattered(&self) -> bool {
        self.slots.len() > LINEAR_MAX
            && self.records.len() < GATHERED_BYTES
            && self.slots.iter().all(|slot| slot.records_len < GATHERED_SALE_BYTES)
    }

    /// Keeps only the first `calls` of those collected.
    pub fn truncate(&mut self, calls: usize) {
        for call in self.calls_in_order.drain(calls..) {
            let slot = &mut self.slots[call.slot];
            slot.calls -= 1;
            slot.records_len -= call.len;
            self.records.truncate(self.records.len() - call.len);
        }
        while let Some(slot) = self.slots.pop_if(|slot| slot.calls == 0) {
            self.slot_by_sale.remove(&slot.sale);
        }
    }

    /// Adds a record that is already encoded.
    pub fn record(&mut self, sale: SaleId, call_id: u32, record: &[u8]) {
        self.records.extend_from_slice(record);
        self.track(sale, call_id, record.len());
    }

    /// Answers a call with a failure, without sending it to a sale.
    pub fn refuse(&mut self, call_id: u32, reason: FailureReason, retry_after_ms: u32) {
        put_failed(call_id, reason, retry_after_ms, &mut self.refusals);
        self.refusal_count += 1;
    }

    /// Removes and returns the collected calls, grouped by sale.
    pub fn take_sales(&mut self) -> Vec<SaleBatch> {
        self.slot_by_sale.clear();
        let sales = match self.slots.as_slice() {
            [slot] => vec![SaleBatch {
                sale: slot.sale,
                records: std::mem::take(&mut self.records).into(),
                call_ids: self.calls_in_order.iter().map(|call| call.call_id).collect(),
            }],
            _ => self.group_by_sale(),
        };
        self.slots.clear();
        self.calls_in_order.clear();
        self.records.clear();
        sales
    }

    /// Puts the records and ids of each sale side by side into one buffer that they share.
    fn group_by_sale(&self) -> Vec<SaleBatch> {
        let mut sorted = BytesMut::zeroed(self.records.len() + self.calls_in_order.len() * ID_LEN);
        let mut offsets = Vec::with_capacity(self.slots.len());
        let mut end = 0;
        for slot in &self.slots {
            let (records_at, ids_at) = (end, end + slot.records_len);
            end = ids_at + slot.calls * ID_LEN;
            offsets.push((records_at, ids_at));
        }
        let mut rest = self.records.as_slice();
        for call in &self.calls_in_order {
            let (record, after) = rest.split_at(call.len);
            rest = after;
            let (records_at, ids_at) = &mut offsets[call.slot];
            sorted[*records_at..][..call.len].copy_from_slice(record);
            sorted[*ids_at..][..ID_LEN].copy_from_slice(&call.call_id.to_le_bytes());
            *records_at += call.len;
            *ids_at += ID_LEN;
        }
        let mut sorted = sorted.freeze();
        let for_sale = |slot: &Slot| SaleBatch {
            sale: slot.sale,
            records: sorted.split_to(slot.records_len),
            call_ids: CallIds::packed(sorted.split_to(slot.calls * ID_LEN)).unwrap_or_default(),
        };
        self.slots.iter().map(for_sale).collect()
    }

    /// Removes and returns the answers to refused calls, and their number.
    pub fn take_refused(&mut self) -> Option<(Bytes, u32)> {
        let count = std::mem::take(&mut self.refusal_count);
        (count > 0).then(|| (std::mem::take(&mut self.refusals).into(), count))
    }

    /// Answers a call with a rejection, without sending it to a sale.
    pub fn reject(&mut self, call_id: u32, rejection: Rejection) {
        put_rejected(call_id, DecidedAt::default(), rejection, &mut self.refusals);
        self.refusal_count += 1;
    }

    /// Returns whether this partner's joins need an enqueue token, which a packed call cannot carry.
    fn needs_token(&mut self, sale: SaleId) -> bool {
        match self.last_join {
            Some((last, needs_token)) if last == sale => needs_token,
            _ => {
                let policy = JoinPolicy::of(self.keys.as_ref(), sale, self.caller.partner);
                self.last_join = Some((sale, policy.requires_token()));
                policy.requires_token()
            }
        }
    }

    /// Adds a call. Refuses it and returns `false` if it is malformed, has an invalid pass or lacks a required token.
    fn add_call(&mut self, call_id: u32, kind: CommandKind, call: &[u8]) -> bool {
        let CallerIdentity { partner, channel } = self.caller;
        let mut event_id = [0; 8];
        event_id.copy_from_slice(&call[8..16]);
        let sale = SaleId(u64::from_le_bytes(event_id));
        if let Some(is_visible) = &self.is_visible
            && self.last_visible != Some(sale)
        {
            if !is_visible(sale) {
                self.refuse(call_id, FailureReason::UnknownEvent, 0);
                return false;
            }
            self.last_visible = Some(sale);
        }
        if kind == CommandKind::JoinRoom && self.needs_token(sale) {
            let fault = PassFault::Missing;
            self.reject(call_id, Rejection::PassInvalid { fault });
            return false;
        }
        let mut header = [0; record::HEADER_LEN];
        // A hold with a waiting-room pass is first written as a plain hold. The pass is verified and attached below.
        let (pass, body) = match kind {
            CommandKind::PlaceHoldWithPass => split_pass(&call[CALL_HEADER_LEN..]),
            _ => (None, &call[CALL_HEADER_LEN..]),
        };
        let kind = match pass {
            Some(_) => CommandKind::PlaceHold,
            None => kind,
        };
        let Ok(command) = decode_body(kind, OPTIONS_LEVEL, body, &mut self.scratch) else {
            self.refuse(call_id, FailureReason::BadRequest, 0);
            return false;
        };
        // The record's header: length, kind, required log level, partner, channel and idempotency key.
        let len = (body.len() + record::HEADER_LEN) as u16;
        header[0..2].copy_from_slice(&len.to_le_bytes());
        header[2] = kind as u8;
        header[3] = record::min_level_of(&command);
        header[4..8].copy_from_slice(&partner.0.to_le_bytes());
        header[8..10].copy_from_slice(&channel.0.to_le_bytes());
        header[10..26].copy_from_slice(&call[16..32]);
        let start = self.records.len();
        self.records.extend_from_slice(&header);
        self.records.extend_from_slice(body);
        if kind == CommandKind::JoinRoom && self.needs_captcha.as_ref().is_some_and(|it| it(sale)) {
            self.records[start + record::HEADER_LEN + JOIN_CLASS_AT] = SLOW_CLASS;
        }
        if let Some(pass) = pass {
            let keys = self.keys.as_ref();
            let result = input::verify_pass(&mut self.records, start, sale, pass, keys);
            if let Err(fault) = result {
                self.records.truncate(start);
                self.reject(call_id, Rejection::PassInvalid { fault });
                return false;
            }
        }
        self.track(sale, call_id, self.records.len() - start);
        true
    }

    /// Registers a call whose record was just appended.
    fn track(&mut self, sale: SaleId, call_id: u32, len: usize) {
        let index = self.slot_index(sale);
        let slot = &mut self.slots[index];
        slot.records_len += len;
        slot.calls += 1;
        self.calls_in_order.push(CollectedCall { slot: index, call_id, len });
    }

    /// Finds or creates the sale's slot. Most messages are for one sale, and most calls for the same sale as the last.
    fn slot_index(&mut self, sale: SaleId) -> usize {
        let next = self.slots.len();
        let index = if next <= LINEAR_MAX {
            let existing = self.slots.iter().rposition(|slot| slot.sale == sale);
            existing.unwrap_or(next)
        } else {
            *self.slot_by_sale.entry(sale).or_insert(next)
        };
        if index == next {
            self.slots.push(Slot { sale, records_len: 0, calls: 0 });
            // The slots have just outgrown the linear search, so index them all.
            if index == LINEAR_MAX {
                self.slot_by_sale.extend(self.slots.iter().map(|slot| slot.sale).zip(0..));
            }
        }
        index
    }
}

/// Splits off the waiting-room pass that precedes a hold's body. `valid_kind` has checked the lengths.
fn split_pass(body: &[u8]) -> (Option<&[u8]>, &[u8]) {
    let (len, rest) = body.split_at(2);
    let (pass, body) = rest.split_at(usize::from(u16::from_le_bytes([len[0], len[1]])));
    (Some(pass), body)
}

/// Counts the calls in a message by following their length fields.
pub fn count(packed: &[u8]) -> usize {
    let mut rest = packed;
    let mut calls = 0;
    while let Some(len) = rest.first_chunk() {
        calls += 1;
        let len = usize::from(u16::from_le_bytes(*len)).max(CALL_HEADER_LEN);
        rest = rest.get(len..).unwrap_or(&[]);
    }
    calls
}

/// Returns a call's kind if partners may send it, the reserved byte is zero, and the body has a valid length.
fn valid_kind(call: &[u8]) -> Option<CommandKind> {
    let kind = CommandKind::from_number(call[2]).filter(|_| call[3] == 0)?;
    may_be_packed(kind, &call[CALL_HEADER_LEN..]).then_some(kind)
}

#[cfg(test)]
mod tests;
