//! Reports the delivery state of the messages about one order.

use onsale_api::call::Answer;
use onsale_api::responses::{MessageState, OrderMessage};
use onsale_core::ids::SaleId;
use onsale_delivery::dispatcher::CHANNELS;
use onsale_delivery::messages::Draft;
use onsale_domain::Sale;
use onsale_domain::orders::outbox::UndeliveredMessage;
use onsale_post::PayloadKind;

use crate::BoxOfficeAdmin;

/// The name and kind of each of an event's destinations.
pub(crate) struct Channels(Vec<(String, PayloadKind)>);

impl BoxOfficeAdmin {
    pub(crate) async fn message_channels(&self, event_id: SaleId) -> Answer<Channels> {
        let read = self.node.query(event_id, |sale, _| {
            let header = sale.after_sale_header();
            let names = header.positions.iter().map(|it| it.destination.clone());
            (Vec::from_iter(names), header.uses_default_email())
        });
        let ((names, is_default), organiser) = (read.await?, self.node.event_entry(event_id)?.organiser);
        let dispatcher = self.node.dispatcher();
        let channels = names.into_iter().filter_map(|name| {
            // An event that uses the default email destination follows its organiser's current default.
            let default = is_default.then(|| dispatcher.default_email(&organiser, &name));
            let kind = dispatcher.kind(default.unwrap_or(&name))?;
            Some((name, kind))
        });
        Ok(Channels(channels.collect()))
    }
}

impl Channels {
    pub(crate) fn has_email(&self) -> bool {
        self.0.iter().any(|(_, kind)| *kind == PayloadKind::Email)
    }

    pub(crate) fn has_sms(&self) -> bool {
        self.0.iter().any(|(_, kind)| *kind == PayloadKind::Sms)
    }

    /// Returns the messages of an outbox entry, counted from 0. There is at most one for each channel.
    pub fn messages(&self, sale: &Sale, index: u32) -> Vec<OrderMessage> {
        let sequence = index + 1;
        // A bit for each channel that has delivered the entry.
        let delivered = sale.outbox_entry(index).map_or(0, |it| it.delivered);
        let cause_in = |list: &[UndeliveredMessage]| {
            let found = list.binary_search_by_key(&sequence, |it| it.sequence);
            Some(list[found.ok()?].cause.to_string())
        };
        Vec::from_iter(CHANNELS.into_iter().filter_map(|(kind, bit, channel)| {
            let names = self.0.iter().filter(|(_, own)| *own == kind);
            // A position is a destination's progress through the outbox, with its undelivered messages.
            let positions = Vec::from_iter(names.filter_map(|(name, _)| sale.position(name)));
            let failed = positions.iter().find_map(|it| cause_in(&it.failed));
            let retried = positions.iter().find_map(|it| cause_in(&it.retrying));
            let is_waiting = retried.is_some() || positions.iter().any(|it| it.next < sequence);
            let is_needed = || Draft::read(sale, index, kind, None).is_some();
            let state = if failed.is_some() {
                MessageState::Failed
            } else if delivered & bit != 0 && retried.is_none() {
                MessageState::Sent
            } else if is_waiting && is_needed() {
                MessageState::Waiting
            } else if kind != PayloadKind::Email || !is_needed() {
                // Of the messages that were never sent, only an email that was due is worth showing.
                return None;
            } else if sale.after_sale_header().default_email.is_empty() {
                // Log level 3 introduced both `default_email` and delivery records, so this event has no records.
                MessageState::Unknown
            } else {
                MessageState::NotSent
            };
            Some(OrderMessage { sequence, channel, state, cause: failed.or(retried).unwrap_or_default() })
        }))
    }
}
