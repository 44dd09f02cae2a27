//! The keys by which codes are read. They cannot make a static code, so scanners may have them.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use ed25519_dalek::VerifyingKey;

use crate::kit::Kit;
use crate::rotating::{self, Rotating};
use crate::{Fault, Said, signed};

#[derive(Clone)]
pub struct CodeKeys {
    pub(crate) event_id: u64,
    pub(crate) public: VerifyingKey,
    pub(crate) rotating: [u8; 32],
}

impl CodeKeys {
    pub(crate) fn of_kit(kit: &Kit) -> Option<CodeKeys> {
        let key = |text: &str| STANDARD.decode(text).ok()?.try_into().ok();
        Some(CodeKeys {
            event_id: kit.event_id,
            public: VerifyingKey::from_bytes(&key(&kit.public_key)?).ok()?,
            rotating: key(&kit.rotating_key)?,
        })
    }

    /// Returns a kit that has only the keys.
    pub fn kit(&self) -> Kit {
        Kit {
            event_id: self.event_id,
            public_key: STANDARD.encode(self.public.as_bytes()),
            rotating_key: STANDARD.encode(self.rotating),
            ..Kit::default()
        }
    }

    /// Reads either code, as it was shown at this time by a clock that may be `slack_s` off.
    pub fn read(&self, code: &str, now_ms: u64, slack_s: u64) -> Result<Said, Fault> {
        let code = code.trim();
        if let Some((ticket, shown)) = rotating::parts(code) {
            Rotating::new(ticket, self.rotating).is_shown(shown, now_ms, slack_s)?;
            return Ok(Said {
                ticket,
                kind: 0,
                is_rotating: true,
            });
        }
        let payload = signed::read_by(code, &[self.public])?;
        if payload.subevent != self.event_id as i64 {
            return Err(Fault::AnotherEvent);
        }
        Ok(Said {
            ticket: payload.seed.parse().map_err(|()| Fault::Unreadable)?,
            kind: u16::try_from(payload.item.saturating_sub(1)).unwrap_or(0),
            is_rotating: false,
        })
    }
}
