//! Partners' messages to command records. Bad input ends here, each bad field named. What each message says is in
//! `input/requests.rs`.
//!
//! Checks what needs no knowledge of the sale: lengths, ranges, what must not be empty. Whether a
//! seat exists, or is asked for twice, the sale decides.

mod after_sale;
mod checkout;
mod lists;
mod personal;
mod requests;
mod season;

use actors::codec::command::place_hold::SEATS_MAX;
use actors::codec::record;
use domain::Feature;
use domain::command::{Command, Request};
use domain::ids::{ChannelId, IdempotencyKey, PartnerId, SaleId, VisitorId};
use domain::rejection::PassFault;
use onsale_auth::Caller;
use onsale_auth::enqueue::JoinPolicy;
use onsale_auth::pass::{self, PassKeys, Purpose};
use onsale_auth::token::read_token;
use proto::channel::v1::JoinRequest;
use tonic_types::FieldViolation;

pub use self::checkout::{Checkout, Prepared, second_key};
pub use self::lists::Lists;
pub use self::lists::{read_buyer, read_trip, read_types};
pub use self::personal::{Personal, Sealed};

/// Who a record is stamped with.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stamp {
    pub partner: PartnerId,
    pub channel: ChannelId,
}

impl Stamp {
    pub fn of(caller: &Caller) -> Stamp {
        Stamp {
            partner: caller.partner,
            channel: caller.channel,
        }
    }
}

/// The fields of a request that cannot be taken.
#[derive(Default, Debug)]
pub struct Violations(Vec<FieldViolation>);

impl Violations {
    pub fn add(&mut self, field: &str, description: impl Into<String>) {
        self.0.push(FieldViolation::new(field, description));
    }

    /// Ends a reading: the value, if nothing was wrong.
    pub fn none<T>(self, value: T) -> Result<T, Vec<FieldViolation>> {
        if self.0.is_empty() {
            Ok(value)
        } else {
            Err(self.0)
        }
    }

    pub fn uuid(&mut self, field: &str, bytes: &[u8]) -> u128 {
        match <[u8; 16]>::try_from(bytes) {
            Ok(bytes) if bytes != [0; 16] => u128::from_be_bytes(bytes),
            Ok(_) => {
                self.add(field, "must not be all zero");
                0
            }
            Err(_) => {
                self.add(
                    field,
                    format!("must be a UUID of 16 bytes, but has {}", bytes.len()),
                );
                0
            }
        }
    }

    /// Any other UUID would be taken for one of a wrong time.
    fn key(&mut self, field: &str, bytes: &[u8]) -> u128 {
        let key = self.uuid(field, bytes);
        let version = key >> 76 & 0xf;
        if key != 0 && version != 7 {
            self.add(field, format!("must be a UUIDv7, but is version {version}"));
        }
        key
    }

    fn uuid_or(&mut self, field: &str, bytes: &[u8], default: u128) -> u128 {
        if bytes.is_empty() {
            default
        } else {
            self.uuid(field, bytes)
        }
    }

    /// An opaque key of up to 16 bytes.
    pub fn padded(&mut self, field: &str, bytes: &[u8]) -> u128 {
        let mut padded = [0; 16];
        match padded.get_mut(..bytes.len()) {
            Some(front) => front.copy_from_slice(bytes),
            None => self.add(field, "must be at most 16 bytes"),
        }
        u128::from_be_bytes(padded)
    }

    /// As a buyer, but there is no visitor without a key.
    pub fn visitor(&mut self, field: &str, bytes: &[u8]) -> VisitorId {
        let visitor = self.padded(field, bytes);
        if bytes.len() <= 16 && visitor == 0 {
            self.add(field, "must not be empty or all zero");
        }
        VisitorId(visitor)
    }

    pub fn byte(&mut self, field: &str, value: u32) -> u8 {
        u8::try_from(value).unwrap_or_else(|_| {
            self.add(field, "must be 0 to 255");
            0
        })
    }

    pub fn section(&mut self, field: &str, section: u32) -> u16 {
        u16::try_from(section).unwrap_or_else(|_| {
            self.add(field, "must be at most 65,535");
            0
        })
    }

    fn quantity(&mut self, field: &str, quantity: u32) -> u16 {
        match u16::try_from(quantity) {
            Ok(quantity) if (1..=SEATS_MAX).contains(&usize::from(quantity)) => quantity,
            _ => {
                self.add(
                    field,
                    format!("must be 1 to {SEATS_MAX}, but is {quantity}"),
                );
                0
            }
        }
    }
}

pub type Refused = Vec<FieldViolation>;

/// A partner's request that becomes a command record.
pub trait ToRecord {
    fn event_id(&self) -> u64;

    /// The partner's idempotency key; `None`: such a request has none.
    fn key(&self) -> Option<&[u8]>;

    /// Reads the command, and notes each field that cannot be taken. `key` stands in for an id that was not
    /// chosen; `lists` is room for what the command borrows.
    fn command<'a>(
        &'a self,
        key: u128,
        check: &mut Violations,
        lists: &'a mut Lists,
    ) -> Command<'a>;

    /// What was shown beside the request; empty is none.
    fn pass(&self) -> &[u8] {
        &[]
    }

    /// Returns the voucher code as typed, if the request pays with one.
    fn voucher(&self) -> Option<&str> {
        None
    }

    /// Appends the record to `out`, or names the fields that cannot be taken.
    fn to_record(&self, stamp: Stamp, out: &mut Vec<u8>) -> Result<(), Refused> {
        let mut check = Violations::default();
        let key = self.key();
        let key = key.map_or(0, |key| check.key("idempotency_key", key));
        let mut lists = Lists::default();
        let command = self.command(key, &mut check, &mut lists);
        let request = Request {
            partner: stamp.partner,
            channel: stamp.channel,
            key: IdempotencyKey(key),
            hash: 0, // Follows from the record.
            command,
        };
        let start = out.len();
        if check.0.is_empty() && record::encode(&request, out).is_err() {
            out.truncate(start);
            check.add("lines", "too long");
        }
        check.none(())
    }
}

/// Why a request does not become a record.
#[derive(Debug)]
pub enum NotTaken {
    Malformed(Refused),
    /// The pass that came with it is none, or somebody else's.
    PassInvalid(PassFault),
}

/// Appends the record of a request, with a note of its pass when that is good.
pub fn take<M: ToRecord + ?Sized>(
    request: &M,
    stamp: Stamp,
    keys: &dyn PassKeys,
    out: &mut Vec<u8>,
) -> Result<(), NotTaken> {
    let start = out.len();
    request.to_record(stamp, out).map_err(NotTaken::Malformed)?;
    if request.pass().is_empty() {
        return Ok(());
    }
    let event = SaleId(request.event_id());
    show_pass(out, start, event, request.pass(), keys).map_err(|fault| {
        out.truncate(start);
        NotTaken::PassInvalid(fault)
    })
}

/// Returns a request's record with the possible keys of its voucher, or `None` if the leader has nothing to choose.
pub fn with_voucher_keys(request: &impl ToRecord, record: &[u8], level: u32) -> Option<Vec<u8>> {
    with_keys_of(request.voucher()?, record, level)
}

fn with_keys_of(voucher: &str, record: &[u8], level: u32) -> Option<Vec<u8>> {
    let keys = onsale_api::voucher::keys(voucher);
    if keys.len() == 1 || !Feature::AnySpelling.is_active_at(level) {
        return None;
    }
    let mut scratch = Default::default();
    record::respelled(record, &record::decode(record, &mut scratch).ok()?, &keys)
}

/// Notes in the record of a hold at the end of `out` what its buyer shows: a pass of the room here, or
/// a token of one that the partner runs and is trusted with.
pub fn show_pass(
    out: &mut Vec<u8>,
    start: usize,
    event: SaleId,
    pass: &[u8],
    keys: &dyn PassKeys,
) -> Result<(), PassFault> {
    let record = out.get(start..).unwrap_or_default();
    // Only holds come with a pass, and they name their buyer.
    let (header, body) = record::split(record).ok_or(PassFault::AnotherVisitor)?;
    let buyer = record::buyer(body).ok_or(PassFault::AnotherVisitor)?;
    let visitor = VisitorId(buyer.0);
    let (partner, channel) = (header.partner, header.channel);
    let checked = pass::check(&keys.pass_keys(), pass, event, visitor, partner, channel);
    let Err(fault) = checked else {
        record::note_pass(out.get_mut(start..).unwrap_or_default());
        return Ok(());
    };
    let trusted = keys.key_for(Purpose::Room, event, partner);
    let trusted = trusted.ok_or(fault)?;
    let token = read_token(&trusted, pass, event, visitor, keys.latest_ms());
    let token = token.map_err(|of_token| match fault {
        // No pass of the room here, so it was meant as a token.
        PassFault::Unreadable | PassFault::UnknownKey => of_token,
        fault => fault,
    })?;
    record::put_token(out, start, token);
    Ok(())
}

/// Looks at what lets a visitor join, and puts the class that it names into the request. Who has no key
/// is left to what makes the record.
pub fn enter(
    join: &mut JoinRequest,
    partner: PartnerId,
    keys: &dyn PassKeys,
    now_ms: u64,
) -> Result<(), PassFault> {
    let mut violations = Violations::default();
    let visitor = violations.visitor("visitor", &join.visitor);
    if violations.none(()).is_err() {
        return Ok(());
    }
    let policy = JoinPolicy::of(keys, SaleId(join.event_id), partner);
    join.priority_class =
        policy.enter(visitor, &join.enqueue_token, join.priority_class, now_ms)?;
    Ok(())
}

#[cfg(test)]
mod tests;
