//! The sealed personal data in services.

use std::sync::Arc;

use super::Service;
use crate::command::CommandKind;
use crate::vault::Envelope;

impl Service {
    /// Returns the personal data that the command brings.
    pub fn envelope_mut(&mut self) -> Option<&mut Arc<Envelope>> {
        use Service::*;
        match self {
            GiveTicket { holder, .. } | DescribeTicket { holder, .. } => holder.as_mut(),
            DescribeOrder { contact, .. } => contact.as_mut(),
            ResolveMessages { resolution } => resolution.contact.as_mut(),
            AskReminder { contact } => Some(contact),
            _ => None,
        }
    }

    /// Returns the bytes that a retry repeats, where they are not the record's: each attempt is sealed under a new key.
    pub fn as_asked(&self) -> Option<Vec<u8>> {
        use CommandKind::*;
        let may_be_sealed = matches!(
            self.kind(),
            GiveTicket
                | SendTicket
                | DescribeCheckout
                | DescribeTicket
                | DescribeOrder
                | ResolveMessages
        );
        let mut asked = may_be_sealed.then(|| self.clone())?;
        let envelopes: Vec<&mut Arc<Envelope>> = match &mut asked {
            Service::DescribeCheckout {
                contact, holders, ..
            } => holders
                .iter_mut()
                .map(|(_, holder)| holder)
                .chain(contact)
                .collect(),
            Service::SendTicket {
                holder, recipient, ..
            } => holder.iter_mut().chain([recipient]).collect(),
            other => vec![other.envelope_mut()?],
        };
        for envelope in envelopes {
            *envelope = Arc::new(envelope.as_asked());
        }
        Some(crate::stored::Stored::to_bytes(&asked))
    }
}
