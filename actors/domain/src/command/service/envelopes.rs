//! Accesses the envelopes (encrypted personal data) in commands, and normalizes commands for idempotency checks.

use std::sync::Arc;

use crate::command::{CommandKind, Service};
use crate::orders::till::Tender;
use crate::orders::vault::Envelope;

impl Service {
    /// Returns the personal data that the command carries.
    pub fn envelope_mut(&mut self) -> Option<&mut Arc<Envelope>> {
        use Service::*;
        match self {
            GiveTicket { holder, .. } | DescribeTicket { holder, .. } => holder.as_mut(),
            DescribeOrder { contact, .. } | SellAtCounter { contact, .. } => contact.as_mut(),
            ResolveMessages { resolution } => resolution.contact.as_mut(),
            NoteReversal { note, .. } => note.as_mut(),
            CorrectContact { correction } => Some(&mut correction.contact),
            RefundAtCounter { params } => params.note.as_mut(),
            ExchangeAtCounter { params } => params.note.as_mut(),
            AskReminder { contact } | ReserveHold { contact, .. } => Some(contact),
            _ => None,
        }
    }

    fn tender_mut(&mut self) -> Option<&mut Tender> {
        use Service::*;
        match self {
            PayOut { tender, .. } | SellAtCounter { tender, .. } => Some(tender),
            RefundAtCounter { params } => Some(&mut params.tender),
            ExchangeAtCounter { params } => Some(&mut params.tender),
            _ => None,
        }
    }

    /// Returns an encoding that is the same for every retry, or `None` if the command needs no normalizing. Retries can
    /// differ, because each is encrypted with a new key, and its `Tender` names the clerk's current cash session.
    pub fn canonical_bytes(&self) -> Option<Vec<u8>> {
        use CommandKind::*;
        // The buyer may sign in between two attempts.
        if let Service::DescribeBuyer { order, hold, contact, holders, group, .. } = self {
            let unchecked = Service::DescribeCheckout {
                order: *order,
                hold: *hold,
                contact: Some(Arc::clone(contact)),
                holders: holders.clone(),
                group: *group,
            };
            return unchecked.canonical_bytes();
        }
        let has_tender = matches!(self.kind(), PayOut | SellAtCounter | RefundAtCounter | ExchangeAtCounter);
        let may_have_envelopes = matches!(
            self.kind(),
            GiveTicket
                | SendTicket
                | OfferGift
                | AcceptGift
                | DescribeCheckout
                | DescribeTicket
                | SetAnswers
                | DescribeOrder
                | ReserveHold
                | ResolveMessages
                | NoteReversal
        );
        let mut canonical = (may_have_envelopes || has_tender).then(|| self.clone())?;
        if let Some(tender) = canonical.tender_mut() {
            (tender.session, tender.seller) = Default::default();
        }
        let envelopes: Vec<&mut Arc<Envelope>> = match &mut canonical {
            Service::DescribeCheckout { contact, holders, .. } => {
                holders.iter_mut().map(|(_, holder)| holder).chain(contact).collect()
            }
            Service::SendTicket { holder, recipient, .. } => holder.iter_mut().chain([recipient]).collect(),
            Service::OfferGift { recipient, .. } => vec![recipient],
            Service::AcceptGift { holder, recipient, .. } => holder.iter_mut().chain(recipient).collect(),
            Service::SetAnswers { answers, .. } => answers.iter_mut().map(|(_, it)| it).collect(),
            // A cleared tender must be encoded even without an envelope. Other commands without one are unchanged.
            other if has_tender => Vec::from_iter(other.envelope_mut()),
            other => vec![other.envelope_mut()?],
        };
        for envelope in envelopes {
            *envelope = Arc::new(envelope.for_request_hash());
        }
        Some(onsale_core::stored::Stored::to_bytes(&canonical))
    }
}
