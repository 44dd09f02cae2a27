//! Sends one email or SMS outside any outbox, so that an operator can check a destination's settings.

use std::sync::Arc;

use onsale_admin::refusals::{conflict, internal};
use onsale_admin::routes::{Call, Routes};
use onsale_admin::staff_email::StaffEmail;
use onsale_api::call::Answer;
use onsale_api::operations::messages::emails::SendTestMessage;
use onsale_api::problem::{Problem, Reason};
use onsale_api::requests::TestMessage;
use onsale_api::responses::TestMessageSent;
use onsale_post::{DestinationConfig, Notice, NoticeKind, Notification, PayloadKind, SmsService};

use crate::MessageAdmin;
use crate::mail_probe::MailError;

pub(crate) fn routes(routes: &mut Routes<'_, MessageAdmin>) {
    routes.add(MessageAdmin::send_test_message);
}

impl MessageAdmin {
    /// Makes one attempt from this node, even if the destination's circuit breaker is open.
    async fn send_test_message(
        &self,
        call: &Call,
        SendTestMessage { body: request }: SendTestMessage,
    ) -> Answer<TestMessageSent> {
        let destination = find_destination(&self.node.parts.settings.destinations, &request)?.name.clone();
        let adapter = self.node.dispatcher().adapter(&destination);
        let adapter = adapter.ok_or_else(|| internal("the destination has no adapter"))?;
        let busy = "the node is sending other test messages. Try again in a moment";
        let permit =
            Arc::clone(&self.test_messages).try_acquire_owned().map_err(|_| Problem::new(Reason::Busy, busy))?;
        let node_id = self.node.parts.cluster.node_id();
        let message = Notification {
            id: format!("test-{:032x}", call.key.0),
            kind: "onsale.test".into(),
            source: format!("/v1/nodes/{node_id}"),
            at_ms: self.node.now_ms(),
            notice: Some(Notice {
                to: request.to.trim().into(),
                name: String::new(),
                language: String::new(),
                event: String::new(),
                order: String::new(),
                about: NoticeKind::Test,
                details: Default::default(),
            }),
            ..Default::default()
        };
        let sending = onsale_admin::type_erased::blocking(move || {
            let _permit = permit;
            StaffEmail::deliver(&*adapter, &message)
        });
        let Err(MailError { cause, remedy, .. }) = sending.await?.map_err(MailError::from) else {
            return Ok(TestMessageSent { destination, node_id });
        };
        Err(conflict(format!("node {node_id} cannot send through {destination:?}: {cause}. {remedy}")))
    }
}

/// Finds the destination, and checks that it can reach the recipient.
fn find_destination<'a>(all: &'a [DestinationConfig], request: &TestMessage) -> Result<&'a DestinationConfig, Problem> {
    let destination = match &request.destination {
        Some(name) => all.iter().find(|it| it.name.eq_ignore_ascii_case(name.trim())).ok_or_else(|| {
            let names = Vec::from_iter(all.iter().map(|it| &it.name));
            Problem::bad_request(format!("destination: is not configured on this node, which has {names:?}"))
        })?,
        None => all.iter().find(|it| it.carries == PayloadKind::Email).ok_or_else(|| {
            let reason = "no email server is configured in notifications.destinations. Add one there, or set one up \
                 and test it under Settings in the console";
            Problem::new(Reason::Conflict, reason).permanent()
        })?,
    };
    let to = request.to.trim();
    let result = match destination.carries {
        PayloadKind::Email => onsale_units::email::to_ascii(to)
            .map(drop)
            .map_err(|reason| format!("to: is not a valid email address, because {reason}")),
        PayloadKind::Sms if destination.service == Some(SmsService::Aliyun) => {
            Err("destination: Alibaba Cloud sends only approved templates. Place an order to test it".into())
        }
        PayloadKind::Sms => onsale_units::phone::read(to)
            .map(drop)
            .map_err(|reason| format!("to: is not a valid phone number, because {reason}")),
        _ => Err("destination: must carry email or SMS".into()),
    };
    result.map(|()| destination).map_err(Problem::bad_request)
}
