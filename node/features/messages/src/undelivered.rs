//! Reports the progress of notifications, and lets staff correct, resend or dismiss undelivered messages. Also sets the
//! destination of an event's default email.

use std::sync::Arc;

use futures::future::BoxFuture;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::operations::messages::undelivered::{
    DismissMessages, GetDeliveryReport, RedeliverMessages, ResendMessages,
};
use onsale_api::privacy::Person;
use onsale_api::problem::{Problem, Reason};
use onsale_api::requests::{self, SelectMessages};
use onsale_api::responses::{self, Applied, PostReport};
use onsale_api::text::{id_text, time_text};
use onsale_auth::role::Right;
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_core::rejection::Rejection;
use onsale_delivery::dispatcher::{NO_SERVER, backlog};
use onsale_domain::command::Service;
use onsale_domain::orders::outbox::{OutboxTopic, RETRYING_MAX, SlowPaymentStage, UndeliveredMessage};
use onsale_domain::orders::vault::Envelope;
use onsale_domain::tickets::Resolution;
use onsale_post::PayloadKind;

use crate::MessageAdmin;

pub(crate) fn routes(routes: &mut Routes<'_, MessageAdmin>) {
    routes.add(MessageAdmin::get_delivery_report);
    routes.add(MessageAdmin::redeliver_messages);
    routes.add(MessageAdmin::resend_messages);
    routes.add(MessageAdmin::dismiss_messages);
}

impl MessageAdmin {
    async fn resend_messages(
        &self,
        call: &Call,
        ResendMessages { event_id, destination, body }: ResendMessages,
    ) -> Answer<Applied> {
        let resolution = Resolution { destination, sequence: body.sequence, is_dismissal: false, contact: None };
        self.resolve_messages(event_id, call.key, resolution, body).await
    }

    async fn dismiss_messages(
        &self,
        call: &Call,
        DismissMessages { event_id, destination, body }: DismissMessages,
    ) -> Answer<Applied> {
        let resolution = Resolution { destination, sequence: body.sequence, is_dismissal: true, contact: None };
        self.resolve_messages(event_id, call.key, resolution, body).await
    }

    /// Enables emails to buyers for a new event. Its policy can turn them off.
    pub fn start_default_email(&self, event_id: SaleId) -> BoxFuture<'_, Answer<()>> {
        Box::pin(
            async move { self.set_default_email(event_id, self.default_email(event_id, NO_SERVER)?).await.map(drop) },
        )
    }

    async fn set_default_email(&self, event_id: SaleId, destination: String) -> Answer<Applied> {
        self.node.run_service(event_id, IdempotencyKey::NONE, Service::SetDefaultEmail { destination }).await
    }

    fn default_email(&self, event_id: SaleId, current: &str) -> Answer<String> {
        let organiser = self.node.event_entry(event_id)?.organiser;
        Ok(self.node.dispatcher().default_email(&organiser, current).to_owned())
    }

    /// Returns the server that has been configured for an event since its last message, if any.
    async fn new_default_email(&self, event_id: SaleId) -> Answer<Option<String>> {
        let read = self.node.query(event_id, |sale, _| {
            (sale.after_sale_header().uses_default_email()).then(|| sale.after_sale_header().default_email.clone())
        });
        let Some(current) = read.await? else { return Ok(None) };
        Ok(Some(self.default_email(event_id, &current)?).filter(|new| *new != current))
    }

    /// Stores a new default destination in the sale, so that commands can use the name that the report shows.
    async fn sync_default_email(&self, event_id: SaleId) -> Answer<()> {
        if let Some(destination) = self.new_default_email(event_id).await? {
            let busy = || Problem::new(Reason::Busy, "the event's emails are passing to a new mail server. Try again");
            backlog::rewind(&self.node.fresh_replica(event_id).await?).await.ok_or_else(busy)?;
            self.set_default_email(event_id, destination).await?;
        }
        Ok(())
    }

    /// Reports each destination's progress, and lists the undelivered messages.
    async fn get_delivery_report(
        &self,
        call: &Call,
        GetDeliveryReport { event_id }: GetDeliveryReport,
    ) -> Answer<PostReport> {
        // A box office may be confined to its partner's orders.
        let shows_orders = call.caller.role.may(Right::ReadOrders) && !call.caller.role.is_clerk();
        let new_default = self.new_default_email(event_id).await?;
        let read = self.node.query(event_id, |sale, _| {
            // Each destination has its own position in the outbox.
            let positions = sale.after_sale_header().positions.iter().map(|position| {
                let oldest = sale.outbox_entry(position.oldest_waiting());
                (position.clone(), sale.failed_messages(position), oldest)
            });
            let is_default = sale.after_sale_header().uses_default_email();
            (Vec::from_iter(positions), sale.outbox_len(), is_default)
        });
        let (positions, entries, is_default) = read.await?;
        let (mut destinations, mut messages) = (Vec::new(), Vec::new());
        for (position, failed, oldest) in positions {
            let name = new_default.as_ref().unwrap_or(&position.destination);
            let has_error = oldest.is_some() || !failed.is_empty();
            destinations.push(responses::Destination {
                destination: name.clone(),
                is_default,
                through: position.next,
                waiting: entries.saturating_sub(position.next) + position.retrying.len() as u32,
                waiting_since: oldest.map(|entry| time_text(entry.at_ms)),
                failed: position.failed_count(),
                set_aside: Vec::from_iter(failed.iter().map(|message| message.sequence)),
                last_trouble: has_error.then(|| self.node.dispatcher().last_error(name, event_id)),
            });
            let kind = self.node.dispatcher().kind(name);
            let has_address = matches!(kind, Some(PayloadKind::Email | PayloadKind::Sms));
            let row = |message: &UndeliveredMessage, is_retried: bool| {
                let due_ms = Some(message.due_ms).filter(|due_ms| is_retried && *due_ms > 0);
                responses::UndeliveredMessage {
                    destination: name.clone(),
                    sequence: message.sequence,
                    order_id: message.order.filter(|_| shows_orders).map(|order| id_text(order.0)),
                    state: if is_retried { "retrying" } else { "failed" }.into(),
                    attempts: message.attempts.max(1),
                    next_attempt: due_ms.map(time_text),
                    cause: message.cause.as_str().into(),
                    has_address,
                }
            };
            messages.extend(failed.iter().map(|message| row(message, false)));
            // Messages without a cause are in flight, or wait for an earlier message of their order.
            let retried = position.retrying.iter().filter(|it| !it.cause.is_empty());
            messages.extend(retried.map(|message| row(message, true)));
        }
        Ok(PostReport { destinations, undelivered: messages })
    }

    /// Sends everything after a sequence number again.
    async fn redeliver_messages(
        &self,
        call: &Call,
        RedeliverMessages { event_id, destination, body }: RedeliverMessages,
    ) -> Answer<Applied> {
        self.sync_default_email(event_id).await?;
        self.node.run_service(event_id, call.key, Service::RewindPost { destination, next: body.through }).await
    }

    /// Resends or dismisses messages. `to` first replaces the recipient's email address or phone number.
    async fn resolve_messages(
        &self,
        event_id: SaleId,
        key: IdempotencyKey,
        mut resolution: Resolution,
        SelectMessages { sequence, all, to }: SelectMessages,
    ) -> Answer<Applied> {
        if all == sequence.is_some() {
            return Err(Problem::bad_request("give either `sequence` or `all`").into());
        }
        if let Some(to) = &to {
            requests::require_text("to", to)?;
            if all || resolution.is_dismissal {
                return Err(Problem::bad_request("to: can be given only when one message is resent").into());
            }
        }
        self.sync_default_email(event_id).await?;
        let name = resolution.destination.clone();
        let read = self.node.query(event_id, move |sale, _| {
            let position = sale.position(&name)?;
            let message = sequence.and_then(|sequence| sale.undelivered(position, sequence));
            let has_others = (message.as_ref()).is_some_and(|it| has_other_failures(&position.failed, it));
            let count = position.retrying.len() + position.failed_count() as usize;
            Some((message, has_others, count))
        });
        let (message, has_others, count) =
            read.await?.ok_or_else(|| Problem::rejected(Rejection::UnknownDestination))?;
        if let (Some(sequence), None) = (sequence, &message) {
            let reason = format!(
                "message {sequence} is not on the list of undelivered messages. It may have been delivered or \
                 dismissed; `onsale ctl notifications show {event_id}` shows the list"
            );
            return Err(Problem::new(Reason::Conflict, reason).permanent().into());
        }
        if let Some((message, to)) = message.zip(to) {
            resolution.contact =
                Some(self.corrected_contact(event_id, &resolution.destination, message, to.trim()).await?);
        }
        // Without a sequence number, the request covers every undelivered message, which may be more than can be
        // retried at once.
        let is_partial = sequence.is_none() && !resolution.is_dismissal && count > RETRYING_MAX;
        let mut applied = self.node.run_service(event_id, key, Service::ResolveMessages { resolution }).await?;
        applied.warnings.extend(is_partial.then(|| {
            format!("at most {RETRYING_MAX} messages are retried at a time. Repeat this when they have been sent")
                .into()
        }));
        applied.warnings.extend(has_others.then(|| {
            format!("the order has other failed messages. `onsale ctl notifications show {event_id}` lists them").into()
        }));
        Ok(applied)
    }

    /// Moves the purchase of a buyer's undelivered email to a corrected address.
    async fn move_purchase_of(&self, event_id: SaleId, message: &UndeliveredMessage, to: &str) -> Answer<()> {
        let (sequence, order) = (message.sequence, message.order);
        let read = self.node.query(event_id, move |sale, _| {
            let entry = sale.outbox_entry(sequence - 1)?;
            let awaited = sale.slow_payment_of(entry).filter(|_| sale.guest(entry).is_some());
            let order = order.filter(|_| !entry.topic.is_for_guest()).or(awaited.map(|it| it.order))?;
            sale.contact_entry(order).map(|_| (order, entry.topic))
        });
        if let Some((order, topic)) = read.await? {
            // If the first email failed, the old address has no codes to revoke. Resending corrects this order itself,
            // so its command, which is the last, is dropped.
            let is_first = matches!(
                topic,
                OutboxTopic::Addressed { .. } | OutboxTopic::SlowPayment { stage: SlowPaymentStage::Started, .. }
            );
            let mut commands = self.customers.address_change(event_id, order, to, is_first.then_some(true)).await?;
            if is_first {
                commands.pop();
            }
            onsale_customers::contacts::send_in_order(&self.node, IdempotencyKey::NONE, commands).await?;
        }
        Ok(())
    }

    async fn corrected_contact(
        &self,
        event_id: SaleId,
        destination: &str,
        message: UndeliveredMessage,
        to: &str,
    ) -> Answer<Arc<Envelope>> {
        let address: fn(&mut Person) -> &mut String = match self.node.dispatcher().kind(destination) {
            Some(PayloadKind::Email) => |person| &mut person.mail,
            Some(PayloadKind::Sms) => |person| &mut person.phone,
            _ => return Err(Problem::bad_request("to: only an email or an SMS has an address to correct").into()),
        };
        let mut candidate = Person::default();
        *address(&mut candidate) = to.to_owned();
        if let Some((_, reason)) = candidate.errors().into_iter().next() {
            return Err(Problem::bad_request(reason.prefixed("to")).into());
        }
        if !candidate.mail.is_empty() {
            self.move_purchase_of(event_id, &message, to).await?;
        }
        let replica = self.node.fresh_replica(event_id).await?;
        let read = self.node.read(&replica, move |sale, _| {
            // Sequence numbers start at 1, and outbox indices at 0.
            let entry = sale.outbox_entry(message.sequence - 1)?;
            if entry.topic.is_for_guest() {
                return sale.guest(entry).cloned();
            }
            sale.vault().get(sale.after_sale_record(message.order?)?.contact?).cloned()
        });
        let Some((contact, master)) = read.await?.zip(self.node.event_master_key(&replica).await?) else {
            let reason = "the address cannot be corrected, because the message is a reminder, is out of date, or its \
                 contact details were erased. Resend it unchanged, or dismiss it";
            return Err(Problem::new(Reason::Conflict, reason).permanent().into());
        };
        let mut person = master.decrypt_person(event_id, &contact.envelope).map_err(Problem::rejected)?;
        *address(&mut person) = to.to_owned();
        self.node.encrypt_person(event_id, contact.partner, &person).await
    }
}

fn has_other_failures(failed: &[UndeliveredMessage], message: &UndeliveredMessage) -> bool {
    message.order.is_some() && failed.iter().any(|it| it.order == message.order && it.sequence != message.sequence)
}

#[cfg(test)]
mod tests {
    use onsale_core::ids::OrderId;

    use super::*;

    #[test]
    fn only_failures_of_the_same_order_are_pointed_out() {
        let orders = [(1, Some(7)), (2, Some(8)), (3, Some(7)), (4, None), (5, None)];
        let failed = orders.map(|(sequence, order)| UndeliveredMessage {
            sequence,
            order: order.map(OrderId),
            ..UndeliveredMessage::default()
        });
        let found = failed.each_ref().map(|it| has_other_failures(&failed, it));
        assert_eq!(found, [true, false, true, false, false]);
    }
}
