//! Screens a visitor who joins a waiting room: rate limits, the partner's enqueue token, and bot detection. Unary calls
//! and sessions share these checks.
//!
//! `hardness` is the difficulty of a proof of work. `planted` enables a deliberate bug for mutation tests.

use std::sync::Arc;

use onsale_api::feature_flags::Behaviour;
use onsale_auth::OverLimit;
use onsale_auth::bugs::{Bug, planted};
use onsale_auth::captcha::{ChallengeScope, Submission};
use onsale_auth::challenge::Solution;
use onsale_auth::risk::{HARDNESS_MIN, JoinAttempt, Verdict};
use onsale_core::ids::{PartnerId, SaleId, VisitorId};
use onsale_core::rejection::PassFault;
use onsale_core::waiting_room::options::SLOW_CLASS;
use onsale_engine::feature_flags::Buyer;
use onsale_engine::input::{self, CallerIdentity, Violations};
use onsale_proto::channel::v1::{JoinRequest, SessionChallenge};
use tokio::time::Instant;
use tonic_types::FieldViolation;

use super::captcha::{self, CaptchaCheck};
use crate::Partners;

/// The reason why a call was refused before it reached the sale.
pub enum Refusal {
    Malformed(Vec<FieldViolation>),
    UnknownEvent,
    OverLimit(OverLimit),
    PassInvalid(PassFault),
    /// The visitor must solve this challenge and join again.
    Challenge(SessionChallenge),
}

pub(crate) fn parse_visitor(bytes: &[u8]) -> Result<VisitorId, Vec<FieldViolation>> {
    let mut violations = Violations::default();
    let visitor = violations.visitor("visitor", bytes);
    violations.finish(visitor)
}

/// Pads the hash of an address or a device to a rate-limit key. A hash that is too long fails validation later.
fn limit_key(hash: &[u8]) -> Option<u128> {
    let mut padded = [0; 16];
    padded.get_mut(..hash.len())?.copy_from_slice(hash);
    (!hash.is_empty()).then_some(u128::from_be_bytes(padded))
}

impl Partners {
    /// Screens a join and sets its priority class. If a check is returned, it must pass before the join is submitted.
    pub(crate) fn screen_join(
        &self,
        CallerIdentity { partner, channel }: CallerIdentity,
        message: &mut JoinRequest,
    ) -> Result<Option<CaptchaCheck>, Refusal> {
        let visitor = parse_visitor(&message.visitor).map_err(Refusal::Malformed)?;
        let event = SaleId(message.event_id);
        // No rate-limit state is created for unknown events.
        if !self.has_event(event) {
            return Err(Refusal::UnknownEvent);
        }
        let address = limit_key(&message.address_hash);
        self.joins.check(event, partner, visitor, address).map_err(Refusal::OverLimit)?;
        let (keys, now_ms) = (self.pass_keys.as_ref(), self.clock.now_ms());
        input::authorise_join(message, partner, keys, now_ms).map_err(Refusal::PassInvalid)?;
        let attempt = JoinAttempt {
            event,
            partner,
            visitor,
            address,
            device: limit_key(&message.device_hash),
            now: Instant::now(),
        };
        let buyer = Buyer { event, partner, channel, key: visitor.0 };
        // A feature flag can extend challenges to a share of all visitors. It counts the outcomes with and without it.
        let flags = self.gateway.feature_flags();
        let Some((flag, is_on)) = flags.find(Behaviour::JoinChallenge, &buyer) else {
            return self.require_challenge(&attempt, None, message);
        };
        let flag_hardness = u8::try_from(flag.put.value).ok().filter(|_| is_on);
        let mut result = self.require_challenge(&attempt, flag_hardness, message);
        // A pending CAPTCHA check takes the flag along, because its outcome is not known yet.
        match &mut result {
            Err(_) if is_on => flag.observe_challenge(),
            Ok(Some(check)) if is_on => check.flag = Some(flag),
            _ => flag.observe_join(is_on),
        }
        result
    }

    /// Screens a visitor who cannot answer a challenge, and so joins the slow class instead of getting one.
    pub(crate) fn screen_without_challenge(&self, partner: PartnerId, visitor: VisitorId, message: &mut JoinRequest) {
        let event = SaleId(message.event_id);
        let (address, device) = (limit_key(&message.address_hash), limit_key(&message.device_hash));
        // No state is created for unknown events.
        if (address.is_some() || device.is_some()) && !self.has_event(event) {
            return;
        }
        let verdict = self.risk.judge(&JoinAttempt { event, partner, visitor, address, device, now: Instant::now() });
        if verdict != Verdict::Allow || self.challenges_everybody(event, partner) {
            message.priority_class = SLOW_CLASS.into();
        }
    }

    /// Returns whether all of a partner's visitors must solve a CAPTCHA.
    pub(crate) fn challenges_everybody(&self, event: SaleId, partner: PartnerId) -> bool {
        self.config.captchas.find(event, partner).is_some_and(|it| it.config.asks == ChallengeScope::Everybody)
    }

    /// Determines the visitor's challenge. `flag_hardness` is set if a feature flag also challenges low-risk visitors.
    fn require_challenge(
        &self,
        attempt: &JoinAttempt,
        flag_hardness: Option<u8>,
        message: &mut JoinRequest,
    ) -> Result<Option<CaptchaCheck>, Refusal> {
        let (event, partner, visitor) = (attempt.event, attempt.partner, attempt.visitor);
        let captcha = self.config.captchas.find(event, partner);
        let is_for_everyone = captcha.is_some_and(|captcha| captcha.config.asks == ChallengeScope::Everybody);
        // A low-risk visitor normally gets no challenge. A suspicious one does, and a very
        // suspicious one also gets the lowest priority.
        let hardness = match self.risk.judge(attempt) {
            Verdict::Allow if is_for_everyone => HARDNESS_MIN,
            Verdict::Allow => match flag_hardness {
                Some(hardness) => hardness,
                None => return Ok(None),
            },
            Verdict::Challenge { hardness } => hardness,
            Verdict::Demote { hardness } => {
                if !planted(Bug::SlowIsWelcome) {
                    message.priority_class = SLOW_CLASS.into();
                }
                hardness
            }
        };
        // A configured CAPTCHA replaces the proof of work, which remains as its fallback.
        let work = self.required_work(attempt, hardness, message);
        let Some(captcha) = captcha else {
            return work.map_or(Ok(None), |work| Err(Refusal::Challenge(work)));
        };
        if message.captcha_token.is_empty() {
            return Err(Refusal::Challenge(captcha::widget(captcha, "")));
        }
        Ok(Some(CaptchaCheck {
            captcha: Arc::clone(captcha),
            token: Submission { event, partner, visitor, token: message.captcha_token.clone() },
            fallback_work: work,
            flag: None,
        }))
    }

    fn has_event(&self, event: SaleId) -> bool {
        let router = &self.router;
        router.replica(event).is_some() || router.event(event).is_some()
    }

    /// Returns a proof-of-work challenge, unless the join already has a valid solution.
    fn required_work(&self, attempt: &JoinAttempt, hardness: u8, message: &JoinRequest) -> Option<SessionChallenge> {
        let keys = self.pass_keys.pass_keys();
        // Without a key there is no waiting room, and the sale rejects the join.
        let key = keys.first()?;
        let now_ms = self.clock.now_ms();
        let mut secret = key.secret;
        if planted(Bug::ChallengeOfNode) {
            secret[0] ^= self.tracer.node_id() as u8;
        }
        let is_solved = self.challenge.is_solved(&Solution {
            secret: &secret,
            event: attempt.event,
            visitor: attempt.visitor,
            hardness,
            answer: &message.proof_of_work,
            now_ms,
        });
        if is_solved {
            return None;
        }
        let (event, visitor) = (attempt.event, attempt.visitor);
        let challenge = self.challenge.issue(&secret, event, visitor, now_ms);
        Some(SessionChallenge { challenge, hardness: hardness.into(), ..SessionChallenge::default() })
    }
}
