//! The part of a join that waits for a CAPTCHA service. `entry.rs` prepares it; a call alone and a
//! session finish it before the join goes to the sale.

use std::sync::Arc;

use onsale_auth::captcha::{Captcha, Finding, Shown, WhenDown};
use onsale_engine::feature_flags::FeatureFlag;
use proto::channel::v1::{FailureReason, SessionChallenge};
use tokio::time::{Instant, timeout_at};
use tonic::Status;

use crate::status;

/// The delay that a join is given when its token was not checked.
const RETRY_MS: u32 = 1000;

/// A token that is still to be checked.
#[must_use]
pub struct Check {
    pub(super) captcha: Arc<Captcha>,
    pub(super) shown: Shown,
    /// The proof of work that the join lacks, should the service be down.
    pub(super) work: Option<SessionChallenge>,
    /// The release that gives this visitor a challenge, and counts how it ends.
    pub(super) release: Option<Arc<FeatureFlag>>,
}

/// The reason why a join does not go on after its check.
pub enum Unmet {
    Challenge(SessionChallenge),
    /// With the delay before a retry, in milliseconds.
    Failed(FailureReason, u32),
}

/// Returns what a shop needs to show the widget.
pub(super) fn widget(captcha: &Captcha, refused: &str) -> SessionChallenge {
    SessionChallenge {
        captcha: captcha.config.service.name().into(),
        site_key: captcha.config.site_key.clone(),
        action: captcha.config.action.clone(),
        refused: refused.into(),
        ..SessionChallenge::default()
    }
}

impl Check {
    pub async fn finish(mut self, until: Instant) -> Result<(), Unmet> {
        let release = self.release.take();
        let checked = self.ask(until).await;
        match (release, &checked) {
            (Some(release), Ok(())) => release.observe_join(true),
            (Some(release), Err(_)) => release.observe_challenge(),
            (None, _) => {}
        }
        checked
    }

    async fn ask(self, until: Instant) -> Result<(), Unmet> {
        let Check {
            captcha,
            shown,
            work,
            release: _,
        } = self;
        let finding = timeout_at(until, Arc::clone(&captcha).check(shown)).await;
        match finding.map_err(|_| Unmet::Failed(FailureReason::DeadlinePassed, 0))? {
            Some(Finding::Passed) => Ok(()),
            Some(Finding::Refused(why)) => Err(Unmet::Challenge(widget(&captcha, why))),
            Some(Finding::Down(_)) if captcha.config.when_down == WhenDown::Work => {
                work.map_or(Ok(()), |work| Err(Unmet::Challenge(work)))
            }
            // A flood of tokens must not buy the easier challenge.
            Some(Finding::Down(_)) | None => Err(Unmet::Failed(FailureReason::Busy, RETRY_MS)),
        }
    }
}

impl From<Unmet> for Status {
    fn from(unmet: Unmet) -> Status {
        match unmet {
            Unmet::Challenge(asked) => status::challenge_required(asked),
            Unmet::Failed(reason, retry_ms) => status::failed(reason, retry_ms),
        }
    }
}
