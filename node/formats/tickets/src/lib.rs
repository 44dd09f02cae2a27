//! Creates and verifies ticket codes: static signed codes, which existing scanners can read, and rotating codes for
//! phones. Both are derived on demand from the event's secret, and are never stored.
//!
//! The event's sale decides whether a ticket is admitted. Without a network, a `Scanner` decides from an offline
//! bundle. `wallet` puts codes into Apple and Google passes, and `pdf` into printable tickets.

mod bitmap;
pub mod bundle;
mod cache;
mod code_keys;
mod derived;
mod draw;
mod gate_name;
mod id;
mod keyboard;
mod letters;
mod number;
pub mod pdf;
pub mod picture;
pub mod picture_metadata;
pub mod rotating;
mod scanner;
pub mod signed;
mod verdict;
pub mod wallet;

pub use code_keys::CodeKeys;
pub use draw::{png, svg};
pub use gate_name::gate_name;
pub use id::TicketId;
pub use keyboard::recover_season_code;
pub use scanner::Scanner;
pub use verdict::{Claim, DOCUMENT_DIFFERS, DOCUMENT_NEEDED, DocumentError, NAME_MATCHES_MAX, Verdict};

use std::sync::{Arc, OnceLock};

use hmac::{Hmac, KeyInit as _, Mac as _};
use sha2::Sha256;

use derived::Derived;
use onsale_core::ids::SaleId;
use onsale_units::{Message, message};
use rotating::Rotating;

/// The secret from which all of an event's ticket codes are derived.
#[derive(Clone)]
pub struct EventKey {
    event_id: SaleId,
    secret: [u8; 32],
    derived: OnceLock<Arc<Derived>>,
}

/// The content of a verified code. It is valid only while it has the ticket's current generation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct VerifiedCode {
    pub ticket: TicketId,
    /// The index of the ticket type. Always 0 for a rotating code, which does not contain it.
    pub kind: u16,
    /// Whether it is a rotating code, which changes every 15 seconds so that screenshots expire.
    pub is_rotating: bool,
}

/// The reason why a code is not valid for an event.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}", Message::from(*self))]
pub enum CodeError {
    Unreadable,
    Forged,
    AnotherEvent,
    Stale,
    NoNumber,
    WrongNumber,
}

impl From<CodeError> for Message {
    fn from(error: CodeError) -> Message {
        match error {
            CodeError::Unreadable => message!("gate.unknown"),
            CodeError::Forged => message!("gate.forged"),
            CodeError::AnotherEvent => message!("gate.other"),
            CodeError::Stale => message!("gate.expired"),
            CodeError::NoNumber => message!("gate.number"),
            CodeError::WrongNumber => message!("gate.typo"),
        }
    }
}

impl EventKey {
    pub fn new(event_id: SaleId, secret: [u8; 32]) -> EventKey {
        EventKey { event_id, secret, derived: OnceLock::new() }
    }

    pub fn event_id(&self) -> SaleId {
        self.event_id
    }

    fn derived(&self) -> &Derived {
        self.derived.get_or_init(|| Derived::of(self.secret))
    }

    /// Returns the public key as scanners take it: base64 of its PEM text.
    pub fn scanner_key(&self) -> String {
        signed::scanner_key(self.derived().public().as_bytes())
    }

    /// Returns a ticket's static code. `kind` is the index of its ticket type.
    pub fn code(&self, ticket: TicketId, kind: u16) -> String {
        // The payload has pretix's field names. `item` counts from 1.
        let payload = signed::Payload {
            seed: ticket.to_string(),
            item: i64::from(kind) + 1,
            subevent: self.event_id.0 as i64,
            ..signed::Payload::default()
        };
        self.derived().sign(&payload)
    }

    /// Returns what a phone needs to show the ticket's rotating code.
    pub fn rotating(&self, ticket: TicketId) -> Rotating {
        Rotating::new(ticket, self.derived().rotating)
    }

    /// Returns the token with which an Apple pass asks for its updates. It reveals no code.
    pub fn pass_token(&self, ticket: TicketId) -> String {
        hex::encode(&derive(self.secret, &format!("apple pass {} {ticket}", self.event_id))[..16])
    }

    pub fn verify(&self, code: &str, now_ms: u64) -> Result<VerifiedCode, CodeError> {
        self.code_keys().verify(code, now_ms, 0)
    }

    pub fn code_keys(&self) -> CodeKeys {
        CodeKeys { event_id: self.event_id, public: self.derived().public(), rotating: self.derived().rotating }
    }
}

/// Derives a key for one purpose. It reveals nothing about the keys for other purposes.
fn derive(secret: [u8; 32], purpose: &str) -> [u8; 32] {
    // HMAC pads its key with zeros to the block size anyway, and a full block allows the infallible constructor.
    let mut block = [0; 64];
    block[..32].copy_from_slice(&secret);
    let mut mac = Hmac::<Sha256>::new(&block.into());
    mac.update(purpose.as_bytes());
    mac.finalize().into_bytes().into()
}
