//! Codes of tickets: static ones, which scanners of today read, and rotating ones for phones. Both are computed from an
//! event's secret when somebody asks, and stored nowhere. The event's sale knows whether a ticket is good; without a
//! network a `Scanner` decides by a kit. `wallet` puts the codes into passes for phones, and `pdf` on paper.

mod code_keys;
mod draw;
mod gate_name;
mod id;
pub mod kit;
mod number;
pub mod pdf;
pub mod picture;
pub mod rotating;
mod scanner;
pub mod signed;
mod verdict;
pub mod wallet;

pub use code_keys::CodeKeys;
pub use draw::{png, svg};
pub use gate_name::gate_name;
pub use id::TicketId;
pub use scanner::Scanner;
pub use verdict::{
    Claim, DOCUMENT_DIFFERS, DOCUMENT_NEEDED, DocumentFault, NAMESAKES_MAX, Verdict,
};

use std::sync::OnceLock;

use ed25519_dalek::SigningKey;
use hmac::{Hmac, KeyInit as _, Mac as _};
use sha2::Sha256;

use rotating::Rotating;
use units::message;

/// What the codes of an event's tickets are computed from.
#[derive(Clone)]
pub struct EventKey {
    event_id: u64,
    secret: [u8; 32],
    /// Deriving it takes as long as a signature.
    signing: OnceLock<Box<SigningKey>>,
}

/// What a code says. It is good as long as the ticket's generation is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Said {
    pub ticket: TicketId,
    /// Its type, counted from 0. A rotating code names none, and has 0.
    pub kind: u16,
    /// Changes by the quarter of a minute, so that a picture of it is soon of no use.
    pub is_rotating: bool,
}

/// Why a code is none of the event's.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Fault {
    #[error("{}", message!("gate.unknown"))]
    Unreadable,
    #[error("{}", message!("gate.forged"))]
    Forged,
    #[error("{}", message!("gate.other"))]
    AnotherEvent,
    #[error("{}", message!("gate.expired"))]
    Stale,
    #[error("{}", message!("gate.number"))]
    NoNumber,
    #[error("{}", message!("gate.typo"))]
    WrongNumber,
}

impl EventKey {
    pub fn new(event_id: u64, secret: [u8; 32]) -> EventKey {
        EventKey {
            event_id,
            secret,
            signing: OnceLock::new(),
        }
    }

    pub fn event_id(&self) -> u64 {
        self.event_id
    }

    fn signing_key(&self) -> &SigningKey {
        self.signing
            .get_or_init(|| Box::new(SigningKey::from_bytes(&derive(self.secret, "signed codes"))))
    }

    /// Returns the public key as scanners take it: base64 of its PEM text.
    pub fn scanner_key(&self) -> String {
        signed::scanner_key(&self.signing_key().verifying_key().to_bytes())
    }

    /// Returns the static code of a ticket, whose type is counted from 0.
    pub fn code(&self, ticket: TicketId, kind: u16) -> String {
        let payload = signed::Payload {
            seed: ticket.to_string(),
            item: i64::from(kind) + 1,
            subevent: self.event_id as i64,
            ..signed::Payload::default()
        };
        signed::write(&payload, self.signing_key())
    }

    /// Returns what a phone needs to show the ticket's rotating code.
    pub fn rotating(&self, ticket: TicketId) -> Rotating {
        Rotating::new(ticket, derive(self.secret, "rotating"))
    }

    /// Reads either code, as it was shown at this time.
    pub fn read(&self, code: &str, now_ms: u64) -> Result<Said, Fault> {
        self.code_keys().read(code, now_ms, 0)
    }

    pub fn code_keys(&self) -> CodeKeys {
        CodeKeys {
            event_id: self.event_id,
            public: self.signing_key().verifying_key(),
            rotating: derive(self.secret, "rotating"),
        }
    }
}

/// Returns a secret for one purpose, which tells nothing of the others.
fn derive(secret: [u8; 32], purpose: &str) -> [u8; 32] {
    // A key that fills the block is the same key.
    let mut block = [0; 64];
    block[..32].copy_from_slice(&secret);
    let mut mac = Hmac::<Sha256>::new(&block.into());
    mac.update(purpose.as_bytes());
    mac.finalize().into_bytes().into()
}
