//! Sends one email or SMS outside any outbox, so that an operator can check a destination's settings.

use std::sync::Arc;

use domain::ids::IdempotencyKey;
use onsale_api::operation::Answer;
use onsale_api::problem::{Problem, Reason};
use onsale_api::requests::TestMessage;
use onsale_api::responses::TestMessageSent;
use post::{About, Carries, DestinationConfig, Letter, Notice, SmsService, Undelivered};

use crate::Admin;

impl Admin {
    /// Makes one attempt from this node, even if the destination's circuit breaker is open.
    pub async fn send_test_message(
        &self,
        key: IdempotencyKey,
        request: TestMessage,
    ) -> Answer<TestMessageSent> {
        let destination = choose(&self.parts.settings.destinations, &request)?
            .name
            .clone();
        let adapter = self.parts.courier.adapter(&destination);
        let adapter = adapter
            .ok_or_else(|| Problem::new(Reason::Internal, "the destination has no adapter"))?;
        let turn = Arc::clone(&self.test_messages)
            .try_acquire_owned()
            .map_err(|_| {
                Problem::new(
                    Reason::Busy,
                    "the node is sending other test messages. Try again in a moment",
                )
            })?;
        let node_id = self.parts.cluster.node_id();
        let message = Letter {
            id: format!("test-{:032x}", key.0),
            kind: "onsale.test".into(),
            source: format!("/v1/nodes/{node_id}"),
            at_ms: self.parts.components.wall.now_ms(),
            notice: Some(Notice {
                to: request.to.trim().into(),
                name: String::new(),
                language: String::new(),
                event: String::new(),
                order: String::new(),
                about: About::Test,
                details: Default::default(),
            }),
            ..Default::default()
        };
        let sending = crate::apart(move || {
            let _turn = turn;
            adapter.deliver(&message)
        });
        let (why, advice) = match sending.await? {
            Ok(_) => {
                return Ok(TestMessageSent {
                    destination,
                    node_id,
                });
            }
            Err(Undelivered::Refused(why)) => (why, "Check the recipient"),
            Err(Undelivered::Deferred { why, .. }) => {
                (why, "Check the recipient, or try again later")
            }
            Err(Undelivered::Later { why, .. }) => {
                (why, "Check the server and the destination's settings")
            }
        };
        let why = format!("node {node_id} cannot send through {destination:?}: {why}. {advice}");
        Err(Problem::new(Reason::Conflict, why).into())
    }
}

/// Finds the destination, and checks that it can reach the recipient.
fn choose<'a>(
    all: &'a [DestinationConfig],
    request: &TestMessage,
) -> Result<&'a DestinationConfig, Problem> {
    let destination = match &request.destination {
        Some(name) => all.iter().find(|one| one.name.eq_ignore_ascii_case(name.trim())).ok_or_else(|| {
            let names = Vec::from_iter(all.iter().map(|one| &one.name));
            Problem::bad_request(format!("destination: is not configured on this node, which has {names:?}"))
        })?,
        None => all.iter().find(|one| one.carries == Carries::Mail).ok_or_else(|| {
            let why = "no email server is configured in notifications.destinations. Add one there, or set one up \
                 and test it under Settings in the console";
            Problem::new(Reason::Conflict, why)
        })?,
    };
    let to = request.to.trim();
    let checked = match destination.carries {
        Carries::Mail => units::email::to_ascii(to)
            .map(drop)
            .map_err(|why| format!("to: is not a valid email address, because {why}")),
        Carries::Sms if destination.service == Some(SmsService::Aliyun) => Err(
            "destination: Alibaba Cloud sends only approved templates. Place an order to test it"
                .into(),
        ),
        Carries::Sms => units::phone::read(to)
            .map(drop)
            .map_err(|why| format!("to: is not a valid phone number, because {why}")),
        _ => Err("destination: must carry email or SMS".into()),
    };
    checked.map(|()| destination).map_err(Problem::bad_request)
}
