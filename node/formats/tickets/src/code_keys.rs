//! The keys that verify an event's ticket codes. They cannot create a static code, so they may be given to scanners.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use ed25519_dalek::VerifyingKey;
use onsale_core::ids::SaleId;

use crate::bundle::Kit;
use crate::rotating::{self, Rotating};
use crate::{CodeError, VerifiedCode, keyboard, signed};

#[derive(Clone)]
pub struct CodeKeys {
    pub(crate) event_id: SaleId,
    pub(crate) public: VerifyingKey,
    pub(crate) rotating: [u8; 32],
}

impl CodeKeys {
    pub(crate) fn from_bundle(bundle: &Kit) -> Option<CodeKeys> {
        let key = |text: &str| STANDARD.decode(text).ok()?.try_into().ok();
        Some(CodeKeys {
            event_id: SaleId(bundle.event_id),
            public: VerifyingKey::from_bytes(&key(&bundle.public_key)?).ok()?,
            rotating: key(&bundle.rotating_key)?,
        })
    }

    /// Returns an offline bundle that contains only the keys.
    pub fn to_bundle(&self) -> Kit {
        Kit {
            event_id: self.event_id.0,
            public_key: STANDARD.encode(self.public.as_bytes()),
            rotating_key: STANDARD.encode(self.rotating),
            ..Kit::default()
        }
    }

    /// Verifies a static or rotating code at `now_ms`, allowing for a clock error of `slack_s`. A barcode reader may have
    /// typed it with Caps Lock on, or under a German, French or Russian keyboard layout.
    pub fn verify(&self, code: &str, now_ms: u64, slack_s: u64) -> Result<VerifiedCode, CodeError> {
        let code = code.trim();
        let mut error = match self.verify_exact(code, now_ms, slack_s) {
            Err(error @ (CodeError::Unreadable | CodeError::Forged)) => error,
            genuine => return genuine,
        };
        for reading in keyboard::readings(code) {
            match self.verify_exact(&reading, now_ms, slack_s) {
                Err(CodeError::Unreadable) => {}
                Err(CodeError::Forged) => error = CodeError::Forged,
                genuine => return genuine,
            }
        }
        Err(error)
    }

    /// Returns the tickets that a text may be a code of. It verifies nothing, so it can only narrow a search.
    pub fn claimed_tickets(text: &str) -> Vec<crate::TicketId> {
        let claimed = |code: String| match rotating::parse(&code) {
            Some((ticket, _)) => Some(ticket),
            None => signed::unverified(&code)?.seed.parse().ok(),
        };
        let mut readings = keyboard::readings(text);
        readings.push(text.to_owned());
        readings.into_iter().filter_map(claimed).collect()
    }

    fn verify_exact(&self, code: &str, now_ms: u64, slack_s: u64) -> Result<VerifiedCode, CodeError> {
        if let Some((ticket, (password, unix_s))) = rotating::parse(code) {
            Rotating::new(ticket, self.rotating).verify(password, unix_s, now_ms, slack_s)?;
            return Ok(VerifiedCode { ticket, kind: 0, is_rotating: true });
        }
        let payload = signed::verify(code, &[self.public])?;
        // The payload has pretix's field names: `subevent` is the event, `seed` the ticket's ID, and `item` its type
        // plus 1.
        if payload.subevent != self.event_id.0 as i64 {
            return Err(CodeError::AnotherEvent);
        }
        Ok(VerifiedCode {
            ticket: payload.seed.parse().map_err(|()| CodeError::Unreadable)?,
            kind: u16::try_from(payload.item.saturating_sub(1)).unwrap_or(0),
            is_rotating: false,
        })
    }
}
