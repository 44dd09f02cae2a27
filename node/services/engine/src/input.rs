//! Validates partners' requests and encodes them as *command records*, the form in which commands are logged. An error
//! names every invalid field. `requests` has the conversion of each message type.
//!
//! Only stateless checks belong here, such as lengths, ranges and required fields. The sale decides whether a seat
//! exists or is requested twice.

/// Implements `ToRecord::event_id` and `ToRecord::key` from a message's fields.
macro_rules! event_and_key {
    () => {
        fn event_id(&self) -> SaleId {
            SaleId(self.event_id)
        }

        fn key(&self) -> Option<&[u8]> {
            Some(&self.idempotency_key)
        }
    };
}

mod after_sale;
mod checkout;
mod lists;
mod personal;
mod requests;
mod season;

use onsale_actors::codec::command::place_hold::SEATS_MAX;
use onsale_actors::codec::record;
use onsale_auth::enqueue::JoinPolicy;
use onsale_auth::pass::{self, PassKeys, Purpose};
use onsale_auth::token::read_token;
use onsale_auth::{Caller, buyer};
use onsale_core::ids::{ChannelId, IdempotencyKey, PartnerId, SaleId, VisitorId};
use onsale_core::rejection::PassFault;
use onsale_domain::command::{Command, Request, Service};
use onsale_proto::channel::v1::JoinRequest;
use onsale_units::Message;
use tonic_types::FieldViolation;

pub use self::checkout::{Checkout, EncryptedCommand, second_key};
pub use self::lists::{CommandBuffers, read_buyer, read_trip, read_types};
pub use self::personal::{HasPersonalData, WithEnvelope};
pub use self::season::SeasonHold;

/// Returns the request for a command that the node itself sends, which has no partner, channel or idempotency key.
pub(crate) fn node_request(command: Service) -> Request<'static> {
    Request {
        partner: PartnerId(0),
        channel: ChannelId(0),
        key: IdempotencyKey::NONE,
        hash: 0,
        command: command.into(),
    }
}

/// The caller's identity, which is written into each record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CallerIdentity {
    pub partner: PartnerId,
    pub channel: ChannelId,
}

impl CallerIdentity {
    pub fn of(caller: &Caller) -> CallerIdentity {
        CallerIdentity { partner: caller.partner, channel: caller.channel }
    }
}

/// Collects the invalid fields of a request. Each reading method validates one field and returns its value. If the
/// field is invalid, it records that and returns a placeholder.
#[derive(Default, Debug)]
pub struct Violations(Vec<FieldViolation>);

impl Violations {
    pub fn add(&mut self, field: &str, description: impl Into<Message>) {
        self.0.push(FieldViolation::new(field, description.into().into_text()));
    }

    /// Returns `value` if no field was invalid.
    pub fn finish<T>(self, value: T) -> Result<T, Vec<FieldViolation>> {
        if self.0.is_empty() { Ok(value) } else { Err(self.0) }
    }

    pub fn uuid(&mut self, field: &str, bytes: &[u8]) -> u128 {
        match <[u8; 16]>::try_from(bytes) {
            Ok(bytes) if bytes != [0; 16] => u128::from_be_bytes(bytes),
            Ok(_) => {
                self.add(field, "must not be all zero");
                0
            }
            Err(_) => {
                self.add(field, format!("must be a UUID of 16 bytes, but has {}", bytes.len()));
                0
            }
        }
    }

    /// An idempotency key must be a UUIDv7, because its timestamp is read.
    fn key(&mut self, field: &str, bytes: &[u8]) -> u128 {
        const HINT: &str = "Calls that change a hold or an order accept your own ID in `reference` instead";
        if bytes.is_empty() {
            self.add(field, format!("must be a UUIDv7 of 16 bytes, but is missing. {HINT}"));
            return 0;
        }
        let key = self.uuid(field, bytes);
        let version = key >> 76 & 0xf;
        if key != 0 && version != 7 {
            self.add(field, format!("must be a UUIDv7, but is version {version}. {HINT}"));
        }
        key
    }

    fn uuid_or(&mut self, field: &str, bytes: &[u8], default: u128) -> u128 {
        if bytes.is_empty() { default } else { self.uuid(field, bytes) }
    }

    /// Reads an opaque key of up to 16 bytes, padded with zeros.
    pub(crate) fn padded_key(&mut self, field: &str, bytes: &[u8]) -> u128 {
        let mut padded = [0; 16];
        match padded.get_mut(..bytes.len()) {
            Some(front) => front.copy_from_slice(bytes),
            None => self.add(field, onsale_units::message!("order.bytes", 16)),
        }
        u128::from_be_bytes(padded)
    }

    /// Reads a buyer's ID of up to 255 bytes.
    pub fn buyer(&mut self, field: &str, bytes: &[u8]) -> u128 {
        buyer::key(bytes).unwrap_or_else(|| {
            self.add(field, onsale_units::message!("order.bytes", buyer::ID_BYTES_MAX));
            0
        })
    }

    /// Reads a visitor's key. Unlike a buyer's, it is required.
    pub fn visitor(&mut self, field: &str, bytes: &[u8]) -> VisitorId {
        let visitor = self.buyer(field, bytes);
        if bytes.len() <= buyer::ID_BYTES_MAX && visitor == 0 {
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
                self.add(field, format!("must be 1 to {SEATS_MAX}, but is {quantity}"));
                0
            }
        }
    }
}

pub type Refused = Vec<FieldViolation>;

/// A partner's request that becomes a command record.
pub trait ToRecord {
    fn event_id(&self) -> SaleId;

    /// Returns the idempotency key, or `None` if this type of request has none.
    fn key(&self) -> Option<&[u8]>;

    /// Builds the command, and adds each invalid field to `violations`. `key` is the default for IDs that the partner
    /// left out. `lists` provides the storage that the command borrows.
    fn command<'a>(&'a self, key: u128, violations: &mut Violations, lists: &'a mut CommandBuffers) -> Command<'a>;

    /// Returns the waiting-room pass sent with the request, or an empty slice.
    fn pass(&self) -> &[u8] {
        &[]
    }

    /// Returns the voucher code as typed, if the request pays with one.
    fn voucher(&self) -> Option<&str> {
        None
    }

    /// Appends the record to `out`, or returns the invalid fields.
    fn to_record(&self, caller: CallerIdentity, out: &mut Vec<u8>) -> Result<(), Refused> {
        let mut violations = Violations::default();
        let key = self.key().map_or(0, |key| violations.key("idempotency_key", key));
        let mut lists = CommandBuffers::default();
        let command = self.command(key, &mut violations, &mut lists);
        let request = Request {
            partner: caller.partner,
            channel: caller.channel,
            key: IdempotencyKey(key),
            hash: 0, // Derived from the record.
            command,
        };
        let start = out.len();
        if violations.0.is_empty() && record::encode(&request, out).is_err() {
            out.truncate(start);
            violations.add("lines", "too long");
        }
        violations.finish(())
    }
}

#[derive(Debug)]
pub enum InputError {
    Malformed(Refused),
    /// The waiting-room pass is invalid, or belongs to someone else.
    PassInvalid(PassFault),
}

/// Appends a request's record to `out`, and verifies and attaches its waiting-room pass, if any.
pub fn encode<M: ToRecord + ?Sized>(
    request: &M,
    caller: CallerIdentity,
    keys: &dyn PassKeys,
    out: &mut Vec<u8>,
) -> Result<(), InputError> {
    let start = out.len();
    request.to_record(caller, out).map_err(InputError::Malformed)?;
    if request.pass().is_empty() {
        return Ok(());
    }
    let event = request.event_id();
    verify_pass(out, start, event, request.pass(), keys).map_err(|error| {
        out.truncate(start);
        InputError::PassInvalid(error)
    })
}

/// Adds the candidate keys of an ambiguous voucher code, for the leader to resolve. Returns `None` if not needed.
pub fn with_voucher_keys(request: &dyn ToRecord, record: &[u8]) -> Option<Vec<u8>> {
    let keys = onsale_api::voucher::keys(request.voucher()?);
    if keys.len() == 1 {
        return None;
    }
    let mut scratch = Default::default();
    record::with_normalized_request(record, &record::decode(record, &mut scratch).ok()?, &keys)
}

/// Verifies a buyer's admission, and notes it in the hold's record at `out[start..]`. `pass` is either a pass from the
/// built-in waiting room, or a token from a trusted waiting room that the partner runs.
pub fn verify_pass(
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
    let Err(error) = checked else {
        record::mark_pass_verified(out.get_mut(start..).unwrap_or_default());
        return Ok(());
    };
    // It is not a valid built-in pass, so try it as a token from the partner's own waiting room.
    let trusted = keys.key_for(Purpose::Room, event, partner).ok_or(error)?;
    let token = read_token(&trusted, pass, event, visitor, keys.latest_ms());
    let token = token.map_err(|token_error| match error {
        // It is not one of our passes, so the token's error is the relevant one.
        PassFault::Unreadable | PassFault::UnknownKey => token_error,
        error => error,
    })?;
    record::put_token(out, start, token);
    Ok(())
}

/// Verifies a visitor's permission to join a waiting room, and sets the priority class that it grants. An invalid
/// visitor key is reported later, when the record is encoded.
pub fn authorise_join(
    join: &mut JoinRequest,
    partner: PartnerId,
    keys: &dyn PassKeys,
    now_ms: u64,
) -> Result<(), PassFault> {
    let mut violations = Violations::default();
    let visitor = violations.visitor("visitor", &join.visitor);
    if violations.finish(()).is_err() {
        return Ok(());
    }
    let policy = JoinPolicy::of(keys, SaleId(join.event_id), partner);
    join.priority_class = policy.verify_join(visitor, &join.enqueue_token, join.priority_class, now_ms)?;
    Ok(())
}

#[cfg(test)]
mod tests;
