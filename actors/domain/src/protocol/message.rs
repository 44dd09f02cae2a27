//! The messages that actors send each other. They contain no personal data, so an erasure need not reach them.

use super::{Serial, TransactionId, Update};
use crate::change::Change;
use crate::ids::SaleId;
use crate::sale::Sale;
use crate::shared_codes::{ToEvent, ToOrganiser};

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Message {
    /// What is left of the sender's share of each season ticket's payment.
    SeasonShares {
        shares: Vec<(crate::ids::OrderId, i64)>,
    },
    SeasonDispute {
        order: crate::ids::OrderId,
        status: crate::season::DisputeStatus,
    },
    Offer { offer: Serial, body: ToEvent },
    OfferUse { offer: Serial, body: ToOrganiser },
    Transaction { id: TransactionId, update: Update },
}

stored!(Message:
    1 Transaction { id update },
    10 SeasonShares { shares },
    11 SeasonDispute { order status },
    30 Offer { offer body },
    31 OfferUse { offer body },
);

impl Sale {
    /// Applies a message from the actor `from` to this one, `to`. A receiver cannot refuse, but it can reply.
    pub(crate) fn receive(
        &mut self,
        from: SaleId,
        to: SaleId,
        message: Message,
        changes: &mut Vec<Change>,
    ) {
        match message {
            Message::SeasonShares { shares } => self.receive_season_shares(from, &shares),
            Message::SeasonDispute { order, status } => self.note_dispute(order, from, status),
            Message::Offer { offer, body } => self.receive_offer((from, offer), to, body),
            Message::OfferUse { offer, body } => self.receive_offer_use(from, offer, body),
            Message::Transaction { id, update } => {
                self.receive_update(from, to, id, update, changes);
            }
        }
    }

    /// Sends again what peers know only from the messages of this actor, because either side may have lost some since
    /// `since_ms`. Every kind of message needs a line here.
    pub(crate) fn restate(&mut self, _actor: SaleId, since_ms: u64, changes: &mut Vec<Change>) {
        self.retry_lost_trade_ins(changes);
        self.restate_transactions(since_ms, changes);
        self.restate_seasons();
        self.restate_shares();
        self.restate_offers();
    }

    /// Ends everything that waits for a peer which does not exist.
    pub(crate) fn forget_peer(&mut self, peer: SaleId, changes: &mut Vec<Change>) {
        self.abandon_transactions(peer, changes);
        self.abandon_shares(peer);
        self.forget_offer_event(peer);
    }
}
