//! Tells buyers and other systems where the money of a refund or a cancellation went.

use domain::after_sale::{EventStatus, Reversal, ReversalReason};
use onsale_api::ledger::shown;
use post::{About, Carries, RefundMethod, TicketOutcome};
use serde_json::{Value, json};

/// Returns whether a kind of destination is told of a reversal.
pub fn is_for(carries: Carries, reversal: &Reversal) -> bool {
    match carries {
        Carries::Orders => true,
        Carries::Invoices => reversal.amount() + reversal.credit + reversal.disputed > 0,
        Carries::Mail | Carries::Sms => {
            reversal.amount() > 0
                || matches!(
                    reversal.reason,
                    ReversalReason::Voided | ReversalReason::Dispute
                )
        }
        Carries::Paper | Carries::Accounting => false,
    }
}

/// Adds a reversal to a message's payload.
pub fn describe(data: &mut Value, carries: Carries, reversal: &Reversal) {
    // A chargeback is not a refund, but it needs a credit note too.
    let written_off = if carries == Carries::Invoices {
        reversal.disputed
    } else {
        0
    };
    data["amount"] = (reversal.amount() + written_off).into();
    data["credit"] = reversal.credit.into();
    data["charged_back"] = reversal.disputed.into();
    data["refund"] = json!({
        "provider": reversal.to_provider,
        "seller": reversal.by_partner,
        "voucher": reversal.to_voucher,
    });
    data["reason"] = json!(match reversal.reason {
        ReversalReason::Requested => "requested",
        ReversalReason::Imposed => "imposed",
        ReversalReason::Goodwill => "goodwill",
        ReversalReason::Voided => "voided",
        ReversalReason::Dispute => "chargeback",
        ReversalReason::Unsold => "unsold",
    });
}

pub fn notice(reversal: &Reversal, currency: &str, status: EventStatus) -> About {
    let voucher = if status == EventStatus::Cancelled {
        RefundMethod::VoucherPayout
    } else {
        RefundMethod::Voucher
    };
    let parts = [
        (RefundMethod::Provider, reversal.to_provider),
        (RefundMethod::Seller, reversal.by_partner),
        (voucher, reversal.to_voucher),
    ];
    let parts = parts.into_iter().filter(|(_, amount)| *amount > 0);
    About::Reversal {
        amount: shown(reversal.amount(), currency),
        refunds: parts
            .map(|(method, amount)| (method, shown(amount, currency)))
            .collect(),
        tickets: match reversal.reason {
            ReversalReason::Goodwill => TicketOutcome::Unchanged,
            ReversalReason::Voided => TicketOutcome::Voided(reversal.tickets),
            ReversalReason::Dispute => TicketOutcome::ChargedBack,
            ReversalReason::Requested | ReversalReason::Imposed | ReversalReason::Unsold => {
                TicketOutcome::Returned
            }
        },
    }
}
