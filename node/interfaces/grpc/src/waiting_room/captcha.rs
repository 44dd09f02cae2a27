//! Verifies a join's CAPTCHA token with the external service. `entry.rs` prepares the check, and the unary call or the
//! session awaits it before submitting the join.

use std::sync::Arc;

use onsale_auth::captcha::{Captcha, Finding, OutagePolicy, Submission};
use onsale_engine::feature_flags::FeatureFlag;
use onsale_proto::channel::v1::{FailureReason, SessionChallenge};
use tokio::time::{Instant, timeout_at};
use tonic::Status;

use crate::status;

/// The retry delay for a join whose token could not be checked.
const RETRY_MS: u32 = 1000;

/// A token that is still to be checked.
#[must_use]
pub(crate) struct CaptchaCheck {
    pub(super) captcha: Arc<Captcha>,
    pub(super) token: Submission,
    /// The proof of work to require if the service is down, or `None` if the join already has it.
    pub(super) fallback_work: Option<SessionChallenge>,
    /// The feature flag that enabled this visitor's challenge. It counts the outcome.
    pub(super) flag: Option<Arc<FeatureFlag>>,
}

/// The reason why a join did not pass the check.
pub enum CaptchaError {
    Challenge(SessionChallenge),
    /// Includes the retry delay in milliseconds.
    Failed(FailureReason, u32),
}

/// Returns what a shop needs to show the widget.
pub(super) fn widget(captcha: &Captcha, reason: &str) -> SessionChallenge {
    SessionChallenge {
        captcha: captcha.config.service.name().into(),
        site_key: captcha.config.site_key.clone(),
        action: captcha.config.action.clone(),
        refused: reason.into(),
        ..SessionChallenge::default()
    }
}

impl CaptchaCheck {
    pub async fn finish(mut self, deadline: Instant) -> Result<(), CaptchaError> {
        let flag = self.flag.take();
        let result = self.verify(deadline).await;
        match (flag, &result) {
            (Some(flag), Ok(())) => flag.observe_join(true),
            (Some(flag), Err(_)) => flag.observe_challenge(),
            (None, _) => {}
        }
        result
    }

    async fn verify(self, deadline: Instant) -> Result<(), CaptchaError> {
        let CaptchaCheck { captcha, token, fallback_work, flag: _ } = self;
        let verdict = timeout_at(deadline, Arc::clone(&captcha).check(token)).await;
        match verdict.map_err(|_| CaptchaError::Failed(FailureReason::DeadlinePassed, 0))? {
            Some(Finding::Passed) => Ok(()),
            Some(Finding::Refused(reason)) => Err(CaptchaError::Challenge(widget(&captcha, reason))),
            Some(Finding::Down(_)) if captcha.config.when_down == OutagePolicy::Work => {
                fallback_work.map_or(Ok(()), |work| Err(CaptchaError::Challenge(work)))
            }
            // `None` means that the node is too busy to check. That gets no fallback, or flooding it with tokens would
            // unlock the easier challenge.
            Some(Finding::Down(_)) | None => Err(CaptchaError::Failed(FailureReason::Busy, RETRY_MS)),
        }
    }
}

impl From<CaptchaError> for Status {
    fn from(error: CaptchaError) -> Status {
        match error {
            CaptchaError::Challenge(challenge) => status::challenge_required(challenge),
            CaptchaError::Failed(reason, retry_ms) => status::failed(reason, retry_ms),
        }
    }
}
