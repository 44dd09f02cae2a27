//! Builds the commands that offer and accept a gift.

use onsale_core::ids::OrderId;
use onsale_domain::command::Service;
use onsale_engine::input::{EncryptedCommand, Violations};
use onsale_proto::channel::v1 as pb;
use tonic::{Request, Status};

use super::AfterSale;
use crate::call::Call;
use crate::privacy::seal_person;
use crate::sales::execute_command;
use crate::status;

fn ticket(violations: &mut Violations, order_id: &[u8], place: u32) -> (OrderId, u16) {
    let order = OrderId(violations.uuid("order_id", order_id));
    (order, violations.ticket_index("place", place))
}

// Each method returns the log index.
impl AfterSale {
    pub(super) async fn offer(&self, request: Request<pb::OfferGiftRequest>) -> Result<u64, Status> {
        let (call, message) = (Call::new(&request), request.into_inner());
        let mut violations = Violations::default();
        let (order, place) = ticket(&mut violations, &message.order_id, message.place);
        let person = violations.notification_contact("recipient", &message.recipient.unwrap_or_default());
        if person.mail.is_empty() {
            violations.add("recipient.mail", "is missing");
        }
        violations.finish(()).map_err(status::bad_request)?;
        let recipient = seal_person(&self.port, &call, message.event_id, &person).await?;
        let service = Service::OfferGift { order, place, recipient };
        self.submit(&call, message.event_id, &message.idempotency_key, service).await
    }

    pub(super) async fn accept(&self, request: Request<pb::AcceptGiftRequest>) -> Result<u64, Status> {
        let (call, message) = (Call::new(&request), request.into_inner());
        let (event_id, mut violations) = (message.event_id, Violations::default());
        let (order, place) = ticket(&mut violations, &message.order_id, message.place);
        let people = [
            violations.holder(&message.holder, &message.document, &message.subject),
            (message.recipient.as_ref()).map(|it| violations.notification_contact("recipient", it)),
        ];
        violations.finish(()).map_err(status::bad_request)?;
        let mut envelopes = [None, None];
        for (envelope, person) in envelopes.iter_mut().zip(people) {
            if let Some(person) = person {
                *envelope = Some(seal_person(&self.port, &call, event_id, &person).await?);
            }
        }
        let [holder, recipient] = envelopes;
        let service = Service::AcceptGift { order, place, gift: message.gift_id, holder, recipient };
        self.submit(&call, event_id, &message.idempotency_key, service).await
    }

    async fn submit(&self, call: &Call, event_id: u64, key: &[u8], service: Service) -> Result<u64, Status> {
        let key = Some(key.to_vec());
        Ok(execute_command(&self.port, call, EncryptedCommand { event_id, key, service }).await?.log_index)
    }
}
