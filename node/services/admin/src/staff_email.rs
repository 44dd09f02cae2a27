//! Sends emails to staff, such as invitations. They are sent immediately and never stored.

use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::future::BoxFuture;
use onsale_api::problem::{Problem, Reason};
use onsale_auth::secret::random;
use onsale_engine::notifier::Notifications as _;
use onsale_engine::profile::Profile;
use onsale_post::{Adapter, DeliveryError, Details, Notice, NoticeKind, Notification, Organiser};

use crate::LocalNode;
use crate::refusals::internal;
use crate::type_erased::blocking;

const WAIT_MAX: Duration = Duration::from_secs(5);
/// How long a caller waits for a mail server. An HTTP call ends after 30 seconds.
const SEND_TIMEOUT: Duration = Duration::from_secs(20);

#[derive(Clone, Default)]
pub struct StaffEmail {
    /// The recipient's organiser, which chooses the server and the sender's name.
    pub organiser: String,
    pub to: String,
    pub name: String,
    pub language: String,
    /// A table of the language files, with `title`, `text`, and `button` if there is a link.
    pub occasion: &'static str,
    pub values: Vec<(&'static str, String)>,
    pub link: String,
    /// The link gives more rights than an organiser has, so it must not pass through an organiser's server.
    pub is_privileged: bool,
}

impl StaffEmail {
    /// Makes one blocking attempt, which is short enough for a request and for the runtime's threads.
    pub fn deliver(adapter: &dyn Adapter, message: &Notification) -> Result<(), DeliveryError> {
        adapter.deliver_by(message, Instant::now() + SEND_TIMEOUT).map(drop)
    }
}

impl LocalNode {
    /// Returns whether a mail server is set up for an organiser.
    pub fn sends_email(&self, organiser: &str) -> bool {
        self.dispatcher().sends_email(organiser, &[])
    }

    /// Sends an email, without retrying.
    pub async fn send_staff_email(&self, email: StaffEmail) -> Result<(), Problem> {
        let adapter = self.dispatcher().staff_adapter(&email.organiser, email.is_privileged);
        let adapter = adapter.map_err(|reason| Problem::new(Reason::Conflict, reason))?;
        match self.attempt_email(adapter, email).await? {
            // A slow server already has the email, and another attempt would deliver it twice.
            Err(error) if !error.is_unconfirmed() => {
                let reason = format!("cannot send the email: {}", error.reason());
                Err(Problem::new(Reason::Conflict, reason))
            }
            _ => Ok(()),
        }
    }

    /// Sends through `adapter`. The inner result is the mail server's answer.
    pub fn attempt_email(
        &self,
        adapter: Arc<dyn Adapter>,
        email: StaffEmail,
    ) -> BoxFuture<'_, Result<Result<(), DeliveryError>, Problem>> {
        Box::pin(async move {
            // An organiser whose server is slow delays only its own emails, and occupies one thread.
            let busy = "another email is still being sent. Try again in a moment";
            let permit = self.staff_emails.lock(email.organiser.clone());
            let permit = tokio::time::timeout(WAIT_MAX, permit).await;
            let permit = permit.map_err(|_| Problem::new(Reason::Busy, busy))?;
            let message = self.staff_message(email)?;
            blocking(move || {
                let _permit = permit;
                StaffEmail::deliver(&*adapter, &message)
            })
            .await
        })
    }

    pub(crate) fn staff_message(&self, email: StaffEmail) -> Result<Notification, Problem> {
        let to = email.to.trim().to_owned();
        onsale_units::email::to_ascii(&to)
            .map_err(|reason| Problem::bad_request(format!("to: is not a valid email address, because {reason}")))?;
        let id = random::<16>().map_err(internal)?;
        let profile = Profile::listed(&self.map(), &email.organiser);
        let details = Details {
            languages: self.dispatcher().resources().languages.clone(),
            link: email.link,
            organiser: Organiser {
                name: profile.name,
                address: profile.address,
                email: profile.email,
                ..Organiser::default()
            },
            ..Details::default()
        };
        Ok(Notification {
            id: format!("staff-{}", hex::encode(id)),
            kind: format!("onsale.staff.{}", email.occasion),
            source: format!("/v1/nodes/{}", self.parts.cluster.node_id()),
            at_ms: self.now_ms(),
            notice: Some(Notice {
                to,
                name: email.name,
                language: email.language,
                event: String::new(),
                order: String::new(),
                about: NoticeKind::Phrased { occasion: email.occasion, values: email.values },
                details,
            }),
            ..Notification::default()
        })
    }
}
