//! Describes a *reversal*, such as a refund, exchange or chargeback, to buyers and other systems: what happened to the
//! tickets, and where the money went.

use onsale_domain::sale::after_sale::{EventStatus, Reversal, ReversalReason};
use onsale_post::{NoticeKind, PayloadKind, RefundMethod, TicketOutcome};
use serde_json::{Value, json};

pub(crate) fn is_sent_to(carries: PayloadKind, reversal: &Reversal) -> bool {
    match carries {
        PayloadKind::Orders => true,
        // The law requires an acknowledgement even if nothing is refunded.
        PayloadKind::Email if reversal.reason == ReversalReason::Withdrawn => true,
        PayloadKind::Email | PayloadKind::Sms => {
            reversal.amount() > 0
                || reversal.resale_profit.is_some()
                || is_imposed_without_money(reversal)
                // With no money to report, a buyer still has to learn that their tickets are no longer valid.
                || reversal.tickets > 0
                    && matches!(reversal.reason, ReversalReason::Voided | ReversalReason::Dispute)
        }
        PayloadKind::Paper | PayloadKind::Invoices | PayloadKind::Accounting => false,
    }
}

/// Returns whether tickets were cancelled without the buyer's request and with nothing to refund, as with free tickets.
pub(crate) fn is_imposed_without_money(reversal: &Reversal) -> bool {
    reversal.reason == ReversalReason::Imposed
        && reversal.tickets > 0
        && [reversal.amount(), reversal.credit, reversal.disputed] == [0; 3]
        && reversal.resale_profit.is_none()
}

/// Adds a reversal to a message's payload.
pub fn describe(data: &mut Value, reversal: &Reversal) {
    data["amount"] = reversal.amount().into();
    data["credit"] = reversal.credit.into();
    data["charged_back"] = reversal.disputed.into();
    data["refund"] = json!({
        "provider": reversal.to_provider,
        "seller": reversal.by_partner,
        "voucher": reversal.to_voucher,
    });
    data["reason"] = json!(crate::order_details::reason_name(reversal.reason));
}

pub fn notice(reversal: &Reversal, money: &dyn Fn(i64) -> String, status: EventStatus) -> NoticeKind {
    let voucher = if status == EventStatus::Cancelled { RefundMethod::VoucherPayout } else { RefundMethod::Voucher };
    let parts = [
        (RefundMethod::Provider, reversal.to_provider - reversal.on_hold),
        (RefundMethod::AfterDispute, reversal.on_hold),
        (RefundMethod::Seller, reversal.by_partner),
        (voucher, reversal.to_voucher),
    ];
    let parts = parts.into_iter().filter(|(_, amount)| *amount > 0);
    let resold =
        reversal.resale_profit.map(|profit| TicketOutcome::Resold { profit: (profit > 0).then(|| money(profit)) });
    NoticeKind::Reversal {
        amount: money(reversal.amount()),
        refunds: parts.map(|(method, amount)| (method, money(amount))).collect(),
        tickets: match reversal.reason {
            ReversalReason::Goodwill => TicketOutcome::Unchanged,
            ReversalReason::Voided => TicketOutcome::Voided(reversal.tickets),
            _ if is_imposed_without_money(reversal) => TicketOutcome::Voided(reversal.tickets),
            ReversalReason::Dispute if reversal.tickets > 0 => TicketOutcome::ChargedBack,
            ReversalReason::Requested if reversal.credit > 0 => TicketOutcome::Exchanged,
            ReversalReason::Withdrawn => TicketOutcome::Returned,
            ReversalReason::Dispute | ReversalReason::Requested | ReversalReason::Imposed | ReversalReason::Unsold => {
                resold.unwrap_or(TicketOutcome::Returned)
            }
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn buyer_is_notified_when_staff_cancel_free_tickets() {
        let reversal = Reversal { tickets: 2, ..Reversal::default() };
        assert!(is_sent_to(PayloadKind::Email, &reversal));
        let about = notice(&reversal, &|minor| minor.to_string(), EventStatus::AsPlanned);
        assert!(matches!(about, NoticeKind::Reversal { tickets: TicketOutcome::Voided(2), .. }));
    }

    #[test]
    fn chargeback_of_retained_money_sends_no_second_email() {
        for (tickets, is_sent) in [(1, true), (0, false)] {
            let reversal = Reversal { reason: ReversalReason::Dispute, tickets, disputed: 200, ..Reversal::default() };
            assert_eq!(is_sent_to(PayloadKind::Email, &reversal), is_sent);
        }
    }
}
