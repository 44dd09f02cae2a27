//! The outbox: notifications to deliver, and each destination's *position*, which is its progress through them.
//!
//! A ticket's *place* is its index in its order.

mod add_buyer_email;
mod record_attempts;
mod record_delivery;
mod rewind_post;
mod undelivered;

use onsale_core::features::Feature;
use onsale_core::ids::OrderId;
use onsale_core::{stored, stored_as};
pub use record_attempts::Attempts;
pub use record_delivery::Delivery;
pub use undelivered::{CAUSE_MAX, RETRYING_MAX, UndeliveredMessage};

use crate::orders::vault::Origin;
use crate::sale::Sale;

/// A pending or delivered notification. Its message is rendered from the state at the time of sending.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OutboxEntry {
    pub at_ms: u64,
    /// The number of the order, the reminder, the visitor or the posting, counted from 0.
    pub subject: u32,
    pub topic: OutboxTopic,
    /// One bit for each channel, such as email, that has delivered its message. Recorded from log level 3 on.
    pub delivered: u8,
    /// Whether it was created with `Feature::StableMessageIds`.
    pub has_stable_id: bool,
}

impl OutboxEntry {
    /// The bits of `delivered` that can stand for a channel.
    pub(crate) const CHANNELS: u8 = 0x7f;

    #[inline]
    pub(crate) fn new(level: u32, at_ms: u64, subject: u32, topic: OutboxTopic) -> OutboxEntry {
        OutboxEntry {
            at_ms,
            subject,
            topic,
            delivered: 0,
            has_stable_id: Feature::StableMessageIds.is_active_at(level),
        }
    }
}

const STABLE_ID_FLAG: u8 = 0x80;

struct StoredEntry {
    at_ms: u64,
    subject: u32,
    topic: OutboxTopic,
    /// `delivered`, with `STABLE_ID_FLAG`.
    flags: u8,
}

impl From<OutboxEntry> for StoredEntry {
    fn from(entry: OutboxEntry) -> StoredEntry {
        let OutboxEntry { at_ms, subject, topic, delivered, has_stable_id } = entry;
        let flags = delivered | if has_stable_id { STABLE_ID_FLAG } else { 0 };
        StoredEntry { at_ms, subject, topic, flags }
    }
}

impl From<StoredEntry> for OutboxEntry {
    fn from(StoredEntry { at_ms, subject, topic, flags }: StoredEntry) -> OutboxEntry {
        let (delivered, has_stable_id) = (flags & OutboxEntry::CHANNELS, flags & STABLE_ID_FLAG != 0);
        OutboxEntry { at_ms, subject, topic, delivered, has_stable_id }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OutboxTopic {
    Placed,
    /// The buyer's addresses were set or changed. The flags say which are new.
    Addressed {
        paper: bool,
        /// Always false from log level 3 on, which has `Invoiced`.
        invoice: bool,
    },
    /// A ticket got a new code.
    Reissued,
    /// Replaces `Reissued` from log level 3 on.
    CodeChanged {
        place: u16,
        cause: CodeChange,
    },
    /// Tickets were returned for this refund, and for this credit towards other tickets.
    Returned {
        amount: i64,
        credit: i64,
    },
    /// The status of a refund or dispute changed at the provider.
    PaymentChanged,
    EventMoved,
    EventCancelled,
    Reminder,
    Posting,
    /// Replaces `Returned` from log level 3 on. The number is an index into `Sale::reversals`.
    Reversed {
        number: u32,
    },
    /// The recipient of a gift gets this code of the ticket.
    Given {
        place: u16,
        generation: u16,
    },
    /// `EventMoved` for the recipient of a gift.
    GiftMoved {
        place: u16,
    },
    /// `EventCancelled` for the recipient of a gift.
    GiftCancelled {
        place: u16,
    },
    /// A gift went to somebody else. The number is that of the previous recipient's contact in the vault.
    GiftPassedOn {
        place: u16,
        contact: u32,
    },
    /// The recipient of a gift has declined it or given it back. The message goes to the buyer.
    GiftCameBack {
        place: u16,
    },
    /// The recipient of a sold gift card gets its code. Only email carries this.
    GiftCardSent {
        place: u16,
    },
    /// The holder of a season ticket is invited to renew it. Only email carries this.
    RenewalInvited,
    /// A membership card ends soon, and has not been renewed. Only email carries this.
    MembershipEnding {
        place: u16,
    },
    /// A ticket of the order has other times or another label than before.
    TicketsChanged,
    /// `TicketsChanged` for the recipient of a gift.
    GiftChanged {
        place: u16,
    },
    /// The order's buying group is complete, so its tickets admit. Only email and SMS carry this.
    GroupComplete,
    /// This payment for an exchange of the order's tickets is refunded, because the exchange failed. Only email carries
    /// this.
    ExchangeFailed {
        amount: i64,
    },
    /// The buyer has withdrawn from the purchase of goods that they had collected. Only email carries this.
    GoodsWithdrawn,
    /// A day of the buyer's pass is cancelled. Only email carries this.
    PassShortened,
    /// A ticket got its holder's name after the buyer had been sent it. Only email carries this.
    HolderNamed {
        place: u16,
    },
    /// A visitor of the waiting room has a pass until this time.
    Admitted {
        until_ms: u64,
    },
    /// `Admitted` for a visitor who gave the contact while too few tickets were left.
    AvailableAgain {
        until_ms: u64,
    },
    /// A resale offer is reserved for a visitor until this time.
    ResaleReserved {
        until_ms: u64,
    },
    /// A visitor has a place on the waiting list.
    WaitlistJoined,
    /// The order has no number yet, so the subject is `u32::MAX`. Its ID is in bytes to keep all entries small.
    SlowPayment {
        order: [u8; 16],
        stage: SlowPaymentStage,
    },
    /// An invoice or a credit note was issued. The number is an index into `Sale::invoices`.
    Invoiced {
        number: u32,
    },
}

/// A destination's progress through the outbox.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OutboxCursor {
    pub destination: String,
    /// The number of outbox entries that have been processed.
    pub next: u32,
    /// The sequence number of the last message that was sent, counted from 1.
    pub previous: u32,
    /// The sequence numbers of messages that the destination refused before log level 3.
    pub set_aside: Vec<u32>,
    /// The messages before `next` that await a retry, ordered by sequence number.
    pub retrying: Vec<UndeliveredMessage>,
    /// The messages that failed permanently, by sequence number.
    pub failed: Vec<UndeliveredMessage>,
    /// The number of failed messages for which the list had no room.
    pub failed_unlisted: u32,
}

/// The reason for a message about a bank debit or a bank transfer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SlowPaymentStage {
    Started,
    Reminder,
    /// A part of the price has arrived.
    Underpaid,
    /// The seats were released.
    Lapsed,
    /// The debit failed, and the hold can be paid in another way.
    Failed,
    Cancelled,
}

/// The reason why a ticket got a new code.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CodeChange {
    /// The old code was lost, or somebody else has seen it.
    Replaced,
    Given,
    /// The ticket was offered for resale. See `Offer::price`.
    Offered {
        price: i64,
    },
    Withdrawn,
}

/// An order that staff should review.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FlaggedOrder {
    pub order: OrderId,
    pub at_ms: u64,
    pub why: Anomaly,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Anomaly {
    PaidSlowly { after_ms: u64 },
    ManyTries { tries: u32 },
    SharedAddress { orders: u32 },
}

// An entry begins with a timestamp, which is far too small to be mistaken for the marker of the `added` fields.
stored!(StoredEntry: at_ms subject topic; added 61: flags);
stored_as! {
    OutboxEntry: |entry| StoredEntry::from(*entry), Some(<StoredEntry as Into<OutboxEntry>>::into(entry));
}
// The topics under `write` have no tag of their own, and are stored as impossible values of other topics.
stored!(OutboxTopic: 1 Placed, 2 Addressed { paper invoice }, 3 Reissued, 20 CodeChanged { place cause },
    4 Returned { amount credit }, 5 PaymentChanged, 6 EventMoved,
    7 EventCancelled, 8 Reminder, 9 Posting, 10 Reversed { number },
    12 Given { place generation }, 13 GiftMoved { place }, 14 GiftCancelled { place }, 15 Admitted { until_ms },
    16 AvailableAgain { until_ms }, 18 Invoiced { number }, 22 GiftPassedOn { place contact },
    23 HolderNamed { place }, 27 ResaleReserved { until_ms }, 30 SlowPayment { order stage },
    90 TicketsChanged, 91 GiftChanged { place }, 92 GroupComplete, 93 ExchangeFailed { amount },
    60 MembershipEnding { place },
    70 GiftCardSent { place },
    120 GoodsWithdrawn;
    write
        Self::RenewalInvited => Self::HolderNamed { place: 0xffff },
        Self::PassShortened => Self::HolderNamed { place: 0xfffe },
        Self::GiftCameBack { place } => Self::GiftPassedOn { place: *place, contact: u32::MAX },
        Self::WaitlistJoined => Self::AvailableAgain { until_ms: u64::MAX };
    read
        Self::HolderNamed { place: 0xffff } => Self::RenewalInvited,
        Self::HolderNamed { place: 0xfffe } => Self::PassShortened,
        Self::GiftPassedOn { place, contact: u32::MAX } => Self::GiftCameBack { place },
        Self::AvailableAgain { until_ms: u64::MAX } => Self::WaitlistJoined
);
stored!(OutboxCursor: destination next previous set_aside; added 20: retrying failed failed_unlisted);
stored!(CodeChange: 1 Replaced, 2 Given, 3 Offered { price }, 4 Withdrawn);
stored!(SlowPaymentStage: 1 Started, 2 Reminder, 3 Underpaid, 4 Lapsed, 5 Failed, 6 Cancelled);
stored!(FlaggedOrder: order at_ms why);
stored!(Anomaly: 1 PaidSlowly { after_ms }, 2 ManyTries { tries }, 3 SharedAddress { orders });

impl OutboxTopic {
    /// Returns whether this topic may have stood for an invoice or a credit note at log level 2.
    #[inline]
    pub(crate) fn is_level_2_invoicing(self) -> bool {
        matches!(self, OutboxTopic::Addressed { invoice: true, .. } | OutboxTopic::Returned { .. })
    }

    /// Returns whether the copies of the order's tickets that are kept outside, such as wallet passes, may be outdated.
    /// Each change has one such entry for the order, so those for guests do not count.
    pub fn changes_description(self) -> bool {
        use OutboxTopic::*;
        match self {
            TicketsChanged | EventMoved | EventCancelled | PassShortened | Reissued => true,
            HolderNamed { .. } | CodeChanged { .. } | Returned { .. } | Reversed { .. } => true,
            Placed | Addressed { .. } | PaymentChanged | Posting | Invoiced { .. } | SlowPayment { .. } => false,
            Given { .. } | GiftMoved { .. } | GiftChanged { .. } | GiftCancelled { .. } => false,
            GiftPassedOn { .. } | GiftCameBack { .. } | GroupComplete | ExchangeFailed { .. } => false,
            Reminder | RenewalInvited | MembershipEnding { .. } | GiftCardSent { .. } => false,
            Admitted { .. } | AvailableAgain { .. } | ResaleReserved { .. } | WaitlistJoined => false,
            GoodsWithdrawn => false,
        }
    }

    /// Returns whether the message goes to `Sale::guest`. Only email and SMS carry these.
    pub fn is_for_guest(self) -> bool {
        use OutboxTopic::{GiftCameBack, GiftCancelled, GiftMoved, GiftPassedOn, Given};
        self.is_for_visitor()
            || matches!(self, OutboxTopic::SlowPayment { .. } | OutboxTopic::GiftCardSent { .. })
            || matches!(self, OutboxTopic::GiftChanged { .. })
            || matches!(
                self,
                Given { .. } | GiftMoved { .. } | GiftCancelled { .. } | GiftPassedOn { .. } | GiftCameBack { .. }
            )
    }

    /// Returns whether the entry's subject is the number of a visitor.
    pub fn is_for_visitor(self) -> bool {
        use OutboxTopic::{Admitted, AvailableAgain, ResaleReserved, WaitlistJoined};
        matches!(self, Admitted { .. } | AvailableAgain { .. } | ResaleReserved { .. } | WaitlistJoined)
    }
}

impl Sale {
    /// Gives each of the event's destinations an outbox position, and drops the positions of removed ones.
    pub(crate) fn sync_positions(&mut self) {
        let (mut names, next) = (self.policy().destinations.clone(), self.outbox_len());
        let header = &mut self.after_sale.header;
        if header.uses_default_email() {
            names.push(header.default_email.clone());
        }
        let positions = &mut header.positions;
        positions.retain(|it| names.contains(&it.destination));
        for name in &names {
            if positions.iter().all(|it| it.destination != *name) {
                positions.push(OutboxCursor { destination: name.clone(), next, ..OutboxCursor::default() });
            }
        }
        // The default was there first, but reports list destinations in the policy's order.
        if !header.default_email.is_empty() {
            positions.sort_by_key(|it| names.iter().position(|name| *name == it.destination));
        }
    }

    /// Appends an entry about an order to the outbox.
    pub(crate) fn notify(&mut self, order: OrderId, topic: OutboxTopic) {
        if topic.changes_description() {
            self.mark_passes_changed(order);
        }
        // Skip the entry if nobody could receive it: no buyer has contact details, and no destination was chosen.
        if self.vault.total_stored() == 0 && !self.after_sale_header().has_chosen_destinations() {
            return;
        }
        if let Some(number) = self.orders.number_of(order) {
            self.after_sale.notify(self.level, self.now_ms, number, topic);
        }
    }

    /// Notifies an admitted visitor who has a contact. The pass ends at `until_ms`.
    pub(crate) fn notify_visitor(&mut self, number: u32, until_ms: u64) {
        let topic = match self.vault.visitor(number).map(|contact| contact.origin) {
            Some(Origin::Visitor { is_waitlisted: true, .. }) => OutboxTopic::AvailableAgain { until_ms },
            Some(_) => OutboxTopic::Admitted { until_ms },
            None => return,
        };
        self.after_sale.notify(self.level, self.now_ms, number, topic);
    }

    pub(crate) fn notify_waitlisted(&mut self, number: u32) {
        match self.vault.visitor(number).map(|contact| contact.origin) {
            Some(Origin::Visitor { is_waitlisted: true, .. }) => {
                self.after_sale.notify(self.level, self.now_ms, number, OutboxTopic::WaitlistJoined);
            }
            // A visitor of the waiting room has taken over the number.
            _ => self.notify_visitor(number, u64::MAX),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::sale::encoding_tests::assert_bytes;

    #[test]
    fn topics_without_a_number_keep_their_bytes() {
        assert_bytes(OutboxTopic::RenewalInvited, &[23, 0xff, 0xff]);
        assert_bytes(OutboxTopic::PassShortened, &[23, 0xfe, 0xff]);
        assert_bytes(OutboxTopic::HolderNamed { place: 0xfffd }, &[23, 0xfd, 0xff]);
        assert_bytes(OutboxTopic::GiftCameBack { place: 2 }, &[22, 2, 0, 0xff, 0xff, 0xff, 0xff]);
        assert_bytes(OutboxTopic::WaitlistJoined, &[[16].as_slice(), &[0xff; 8]].concat());
    }

    #[test]
    fn stable_id_is_stored_with_the_channels() {
        let entry = |delivered, has_stable_id| OutboxEntry {
            at_ms: 5,
            subject: 6,
            topic: OutboxTopic::Placed,
            delivered,
            has_stable_id,
        };
        let plain = [5, 0, 0, 0, 0, 0, 0, 0, 6, 0, 0, 0, 1];
        let marked = |flags: u8| [onsale_core::stored::marker(61).as_slice(), &plain, &[flags]].concat();
        assert_bytes(entry(0, false), &plain);
        assert_bytes(entry(0, true), &marked(0x80));
        assert_bytes(entry(0x11, false), &marked(0x11));
        assert_bytes(entry(0x11, true), &marked(0x91));
    }
}
