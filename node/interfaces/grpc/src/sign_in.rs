//! `SendLink`: emails a shop's sign-in link, whether or not the address has any orders.

use domain::ids::{IdempotencyKey, SaleId};
use onsale_api::privacy::Person;
use onsale_engine::input::Violations;
use onsale_engine::notifier::{NotQueued, SignInEmail};
use proto::channel::v1::{FailureReason, SendLinkRequest, SendLinkResponse};
use tonic::{Request, Status};

use crate::{Entrance, privacy, profile, status};

const CODE_BYTES_MAX: usize = 32;
const BUSY_RETRY_MS: u32 = 2_000;

pub(crate) fn send_link(
    entrance: &Entrance,
    request: &Request<SendLinkRequest>,
) -> Result<SendLinkResponse, Status> {
    let partners = privacy::partners(entrance)?;
    let (caller, asked) = (partners.admitted(request)?, request.get_ref());
    let organiser = if asked.event_id == 0 {
        let map = partners
            .router
            .cluster()
            .map(cluster::Cluster::map)
            .unwrap_or_default();
        caller
            .organiser
            .as_deref()
            .unwrap_or_else(|| profile::default_organiser(&map))
            .to_owned()
    } else {
        let event = partners.router.event(SaleId(asked.event_id));
        let event = event.filter(|event| caller.bound().knows(&event.organiser));
        event
            .ok_or_else(|| status::failed(FailureReason::UnknownEvent, 0))?
            .organiser
    };
    let mut check = Violations::default();
    let email = SignInEmail {
        partner: caller.partner,
        key: IdempotencyKey(check.uuid("idempotency_key", &asked.idempotency_key)),
        at_ms: partners.wall.now_ms(),
        organiser,
        to: recipient(asked, &mut check),
        code: asked.code.clone(),
        valid_minutes: asked.valid_minutes,
    };
    if asked.code.len() > CODE_BYTES_MAX
        || !asked
            .code
            .bytes()
            .all(|it| it.is_ascii_alphanumeric() || it == b'-')
    {
        check.add(
            "code",
            format!("must be at most {CODE_BYTES_MAX} ASCII letters, digits and hyphens"),
        );
    }
    if !(2..=1_440).contains(&asked.valid_minutes) {
        check.add("valid_minutes", "must be 2 to 1440");
    }
    check.none(()).map_err(status::bad_request)?;
    match partners.config.notifier.queue_sign_in(email) {
        Ok(()) => Ok(SendLinkResponse {}),
        Err(NotQueued::NoServer) => Err(status::no_email_server()),
        Err(NotQueued::Busy) => Err(status::failed(FailureReason::Busy, BUSY_RETRY_MS)),
        Err(NotQueued::OverLimit(over)) => Err(status::too_many_emails(over)),
    }
}

fn recipient(asked: &SendLinkRequest, check: &mut Violations) -> Person {
    let to = Person {
        mail: check.line("mail", &asked.mail),
        language: check.line("language", &asked.language),
        order_url: asked.url.trim().into(),
        ..Person::default()
    };
    for (field, text) in [("mail", &to.mail), ("url", &to.order_url)] {
        if text.is_empty() {
            check.add(field, "must not be empty");
        }
    }
    for (field, fault) in to.faults() {
        check.add(field.trim_start_matches("order_"), fault);
    }
    to
}
