//! What stands before a visitor who comes to a room: how often anybody may come, the partner's token,
//! and what comes like a bot. The same for a call alone and for one in a session.

use std::sync::Arc;

use domain::ids::{SaleId, VisitorId};
use domain::rejection::PassFault;
use domain::waiting_room::options::SLOW_CLASS;
use onsale_api::feature_flags::Behaviour;
use onsale_auth::OverLimit;
use onsale_auth::bugs::{Bug, planted};
use onsale_auth::captcha::{Asks, Shown};
use onsale_auth::challenge::Asked;
use onsale_auth::risk::{Arrival, HARDNESS_FIRST, Verdict};
use onsale_engine::feature_flags::Buyer;
use onsale_engine::input::{self, Stamp, Violations};
use proto::channel::v1::{JoinRequest, SessionChallenge};
use tokio::time::Instant;
use tonic_types::FieldViolation;

use super::check::{self, Check};
use crate::Partners;

/// Why a visitor does not come in now; nothing was tried.
pub enum Obstacle {
    Malformed(Vec<FieldViolation>),
    UnknownEvent,
    OverLimit(OverLimit),
    PassInvalid(PassFault),
    /// Meet it, and join again.
    Challenge(SessionChallenge),
}

/// The one visitor a request names.
pub fn one(bytes: &[u8]) -> Result<VisitorId, Vec<FieldViolation>> {
    let mut violations = Violations::default();
    let visitor = violations.visitor("visitor", bytes);
    violations.none(visitor)
}

/// An address's or a device's hash as it is counted; what is too long for one is refused with the rest.
fn mark(hash: &[u8]) -> Option<u128> {
    let mut padded = [0; 16];
    padded.get_mut(..hash.len())?.copy_from_slice(hash);
    (!hash.is_empty()).then_some(u128::from_be_bytes(padded))
}

impl Partners {
    /// Lets a visitor go on to the sale, in the class that is theirs. A returned check must pass first.
    pub fn let_join(
        &self,
        Stamp { partner, channel }: Stamp,
        message: &mut JoinRequest,
    ) -> Result<Option<Check>, Obstacle> {
        let visitor = one(&message.visitor).map_err(Obstacle::Malformed)?;
        let event = SaleId(message.event_id);
        // Nothing is noted of who comes to what is no event.
        if !self.knows(event) {
            return Err(Obstacle::UnknownEvent);
        }
        let address = mark(&message.address_hash);
        self.joins
            .check(event, partner, visitor, address)
            .map_err(Obstacle::OverLimit)?;
        let (keys, now_ms) = (self.pass_keys.as_ref(), self.wall.now_ms());
        input::enter(message, partner, keys, now_ms).map_err(Obstacle::PassInvalid)?;
        let comer = Arrival {
            event,
            partner,
            visitor,
            address,
            device: mark(&message.device_hash),
            now: Instant::now(),
        };
        let buyer = Buyer {
            event,
            partner,
            channel,
            key: visitor.0,
        };
        let releases = self.gateway.releases();
        let Some((release, is_on)) = releases.find(Behaviour::JoinChallenge, &buyer) else {
            return self.challenge_due(&comer, None, message);
        };
        let released = u8::try_from(release.put.value).ok().filter(|_| is_on);
        let mut due = self.challenge_due(&comer, released, message);
        match &mut due {
            Err(_) if is_on => release.observe_challenge(),
            Ok(Some(check)) if is_on => check.release = Some(release),
            _ => release.observe_join(is_on),
        }
        due
    }

    /// Asks for the challenge that a visitor has to meet. `released` is its hardness for one who would be welcome.
    fn challenge_due(
        &self,
        comer: &Arrival,
        released: Option<u8>,
        message: &mut JoinRequest,
    ) -> Result<Option<Check>, Obstacle> {
        let (event, partner, visitor) = (comer.event, comer.partner, comer.visitor);
        let captcha = self.config.captchas.find(event, partner);
        let asks_all = captcha.is_some_and(|captcha| captcha.config.asks == Asks::Everybody);
        let hardness = match self.risk.judge(comer) {
            Verdict::Welcome if asks_all => HARDNESS_FIRST,
            Verdict::Welcome => match released {
                Some(hardness) => hardness,
                None => return Ok(None),
            },
            Verdict::Prove { hardness } => hardness,
            Verdict::Slow { hardness } => {
                if !planted(Bug::SlowIsWelcome) {
                    message.priority_class = SLOW_CLASS.into();
                }
                hardness
            }
        };
        let work = self.work_due(comer, hardness, message);
        let Some(captcha) = captcha else {
            return work.map_or(Ok(None), |work| Err(Obstacle::Challenge(work)));
        };
        if message.captcha_token.is_empty() {
            return Err(Obstacle::Challenge(check::widget(captcha, "")));
        }
        Ok(Some(Check {
            captcha: Arc::clone(captcha),
            shown: Shown {
                event,
                partner,
                visitor,
                token: message.captcha_token.clone(),
            },
            work,
            release: None,
        }))
    }

    fn knows(&self, event: SaleId) -> bool {
        let router = &self.router;
        router.replica(event).is_some() || router.event(event).is_some()
    }

    /// Returns the proof of work that is asked for, unless the join brings it.
    fn work_due(
        &self,
        comer: &Arrival,
        hardness: u8,
        message: &JoinRequest,
    ) -> Option<SessionChallenge> {
        let keys = self.pass_keys.pass_keys();
        // Without a key there is no room either: the sale says so.
        let key = keys.first()?;
        let now_ms = self.wall.now_ms();
        let mut secret = key.secret;
        if planted(Bug::ChallengeOfNode) {
            secret[0] ^= self.tracer.node_id() as u8;
        }
        let is_met = self.challenge.is_met(&Asked {
            secret: &secret,
            event: comer.event,
            visitor: comer.visitor,
            hardness,
            answer: &message.proof_of_work,
            now_ms,
        });
        if is_met {
            return None;
        }
        let (event, visitor) = (comer.event, comer.visitor);
        let challenge = self.challenge.ask(&secret, event, visitor, now_ms);
        Some(SessionChallenge {
            challenge,
            hardness: hardness.into(),
            ..SessionChallenge::default()
        })
    }
}
