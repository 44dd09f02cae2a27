//! Reports the delivery state of the messages about one order.

use domain::Sale;
use domain::after_sale::UndeliveredMessage;
use onsale_api::operation::Answer;
use onsale_api::responses::{MessageState, OrderMessage};
use post::PayloadKind;

use super::dispatcher::CHANNELS;
use super::messages::Draft;
use crate::Admin;

/// The name and kind of each of an event's destinations.
pub struct Channels(Vec<(String, PayloadKind)>);

impl Admin {
    pub async fn message_channels(&self, event_id: u64) -> Answer<Channels> {
        let read = self.query(event_id, |sale, _| {
            let names =
                (sale.after_sale_header().positions.iter()).map(|it| it.destination.clone());
            (
                Vec::from_iter(names),
                sale.after_sale_header().uses_default_email(),
            )
        });
        let ((names, is_default), organiser) = (read.await?, self.event_entry(event_id)?.organiser);
        let dispatcher = self.dispatcher();
        let channels = names.into_iter().filter_map(|name| {
            let default = is_default.then(|| dispatcher.default_email(&organiser, &name));
            let carries = dispatcher.kind(default.unwrap_or(&name))?;
            Some((name, carries))
        });
        Ok(Channels(channels.collect()))
    }
}

impl Channels {
    pub fn has_email(&self) -> bool {
        self.0
            .iter()
            .any(|(_, carries)| *carries == PayloadKind::Mail)
    }

    pub fn has_sms(&self) -> bool {
        self.0
            .iter()
            .any(|(_, carries)| *carries == PayloadKind::Sms)
    }

    /// Returns the messages of an outbox entry, counted from 0. There is at most one for each channel.
    pub fn messages(&self, sale: &Sale, index: u32) -> Vec<OrderMessage> {
        let (sequence, delivered) = (
            index + 1,
            sale.outbox_entry(index).map_or(0, |it| it.delivered),
        );
        let cause_in = |list: &[UndeliveredMessage]| {
            let at = list
                .binary_search_by_key(&sequence, |it| it.sequence)
                .ok()?;
            Some(list[at].cause.to_string())
        };
        Vec::from_iter(CHANNELS.into_iter().filter_map(|(carries, bit, channel)| {
            let names = self.0.iter().filter(|(_, own)| *own == carries);
            let positions = Vec::from_iter(names.filter_map(|(name, _)| sale.position(name)));
            let failed = positions.iter().find_map(|it| cause_in(&it.failed));
            let retried = positions.iter().find_map(|it| cause_in(&it.retrying));
            let is_waiting = retried.is_some() || positions.iter().any(|it| it.next < sequence);
            let is_needed = || Draft::read(sale, index, carries, None).is_some();
            let state = if failed.is_some() {
                MessageState::Failed
            } else if delivered & bit != 0 && retried.is_none() {
                MessageState::Sent
            } else if is_waiting && is_needed() {
                MessageState::Waiting
            } else if carries != PayloadKind::Mail || !is_needed() {
                return None;
            } else if sale.after_sale_header().default_email.is_empty() {
                // The event is older than log level 3, which began to record deliveries.
                MessageState::Unknown
            } else {
                MessageState::NotSent
            };
            Some(OrderMessage {
                sequence,
                channel,
                state,
                cause: failed.or(retried).unwrap_or_default(),
            })
        }))
    }
}
