//! `OfferGift` and `AcceptGift`: a buyer offers a ticket to another person, who accepts it.

use onsale_core::ids::{OrderId, SaleId};
use onsale_domain::command::Service;
use onsale_engine::input::{EncryptedCommand, Violations};
use onsale_proto::channel::v1 as pb;
use tonic::{Request, Status};

use super::AfterSale;
use crate::call::Call;
use crate::privacy::{seal_optional, seal_person};
use crate::sales::execute_command;
use crate::{references, status};

/// Returns a ticket's order and its index there.
fn parse_ticket(violations: &mut Violations, order_id: &[u8], place: u32) -> (OrderId, u16) {
    let order = OrderId(violations.uuid("order_id", order_id));
    (order, violations.ticket_index("place", place))
}

impl AfterSale {
    pub async fn offer_gift(
        &self,
        mut request: Request<pb::OfferGiftRequest>,
    ) -> Result<pb::OfferGiftResponse, Status> {
        references::accept(&self.port, &mut request).await?;
        let (call, message) = (Call::new(&request), request.into_inner());
        let mut violations = Violations::default();
        let (order, place) = parse_ticket(&mut violations, &message.order_id, message.place);
        let person = violations.notification_contact("recipient", &message.recipient.unwrap_or_default());
        if person.mail.is_empty() {
            violations.add("recipient.mail", "is missing");
        }
        violations.finish(()).map_err(status::bad_request)?;
        let event_id = SaleId(message.event_id);
        let recipient = seal_person(&self.port, &call, event_id, &person).await?;
        let service = Service::OfferGift { order, place, recipient };
        let log_index = self.submit(&call, event_id, &message.idempotency_key, service).await?;
        Ok(pb::OfferGiftResponse { log_index })
    }

    pub async fn accept_gift(
        &self,
        mut request: Request<pb::AcceptGiftRequest>,
    ) -> Result<pb::AcceptGiftResponse, Status> {
        references::accept(&self.port, &mut request).await?;
        let (call, message) = (Call::new(&request), request.into_inner());
        let event_id = SaleId(message.event_id);
        let mut violations = Violations::default();
        let (order, place) = parse_ticket(&mut violations, &message.order_id, message.place);
        let holder = violations.holder(&message.holder, &message.document, &message.subject);
        let recipient = message.recipient.as_ref().map(|it| violations.notification_contact("recipient", it));
        violations.finish(()).map_err(status::bad_request)?;
        let holder = seal_optional(&self.port, &call, event_id, holder.as_ref()).await?;
        let recipient = seal_optional(&self.port, &call, event_id, recipient.as_ref()).await?;
        let service = Service::AcceptGift { order, place, gift: message.gift_id, holder, recipient };
        let log_index = self.submit(&call, event_id, &message.idempotency_key, service).await?;
        Ok(pb::AcceptGiftResponse { log_index })
    }

    async fn submit(&self, call: &Call, event_id: SaleId, key: &[u8], service: Service) -> Result<u64, Status> {
        let key = Some(key.to_vec());
        Ok(execute_command(&self.port, call, EncryptedCommand { event_id, key, service }).await?.log_index)
    }
}
