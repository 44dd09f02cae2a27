//! `SendLink`: emails a shop's sign-in link, whether or not the address has any orders.

use onsale_api::privacy::Person;
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_engine::input::Violations;
use onsale_engine::notifier::{NotQueued, SignInEmail};
use onsale_engine::sellers::hides_draft;
use onsale_proto::channel::v1::{FailureReason, SendLinkRequest, SendLinkResponse};
use tonic::{Request, Status};

use crate::{Port, profile, status};

const CODE_BYTES_MAX: usize = 32;
const BUSY_RETRY_MS: u32 = 2_000;

pub(crate) fn send_link(port: &Port, request: &Request<SendLinkRequest>) -> Result<SendLinkResponse, Status> {
    let partners = port.partners()?;
    let (caller, message) = (partners.admit(request)?, request.get_ref());
    // Without an event (ID 0), the email comes from the caller's organiser, or else the default one.
    let organiser = if message.event_id == 0 {
        let map = partners.router.cluster().map(onsale_cluster::Cluster::map).unwrap_or_default();
        caller.organiser.as_deref().unwrap_or_else(|| profile::default_organiser(&map)).to_owned()
    } else {
        let event = partners.router.event(SaleId(message.event_id));
        let is_hidden = hides_draft(partners.router.as_ref(), SaleId(message.event_id), caller.partner);
        let event = event.filter(|event| !is_hidden && caller.organiser_scope().can_access(&event.organiser));
        event.ok_or_else(status::unknown_event)?.organiser
    };
    let mut violations = Violations::default();
    let email = SignInEmail {
        partner: caller.partner,
        key: IdempotencyKey(violations.uuid("idempotency_key", &message.idempotency_key)),
        at_ms: partners.clock.now_ms(),
        organiser,
        to: recipient(message, &mut violations),
        code: message.code.clone(),
        valid_minutes: message.valid_minutes,
    };
    let is_allowed = |it: u8| it.is_ascii_alphanumeric() || it == b'-';
    if message.code.len() > CODE_BYTES_MAX || !message.code.bytes().all(is_allowed) {
        violations.add("code", format!("must be at most {CODE_BYTES_MAX} ASCII letters, digits and hyphens"));
    }
    if !(2..=1_440).contains(&message.valid_minutes) {
        violations.add("valid_minutes", "must be 2 to 1440");
    }
    violations.finish(()).map_err(status::bad_request)?;
    match partners.config.notifier.queue_sign_in(email) {
        Ok(()) => Ok(SendLinkResponse {}),
        Err(NotQueued::NoServer) => Err(status::no_email_server()),
        Err(NotQueued::Busy) => Err(status::failed(FailureReason::Busy, BUSY_RETRY_MS)),
        Err(NotQueued::OverLimit(limit)) => Err(status::too_many_emails(limit)),
    }
}

fn recipient(message: &SendLinkRequest, violations: &mut Violations) -> Person {
    let to = Person {
        mail: violations.text_line("mail", &message.mail),
        language: violations.text_line("language", &message.language),
        order_url: message.url.trim().into(),
        ..Person::default()
    };
    for (field, text) in [("mail", &to.mail), ("url", &to.order_url)] {
        if text.is_empty() {
            violations.add(field, "must not be empty");
        }
    }
    for (field, error) in to.errors() {
        // The person's `order_url` is the request's `url`.
        violations.add(field.trim_start_matches("order_"), error);
    }
    to
}
