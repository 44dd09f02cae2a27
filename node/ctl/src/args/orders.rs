//! Arguments of `onsale ctl orders`, `holds`, `tickets` and `payments`.

use clap::{Args as ClapArgs, Subcommand};
use onsale_core::ids::SaleId;

#[derive(ClapArgs, Debug, Default)]
pub struct Search {
    /// Filter by event ID or unique name.
    #[arg(long)]
    pub event: Option<SaleId>,
    /// Filter by partner ID.
    #[arg(long)]
    pub partner: Option<u32>,
    /// Filter by buyer: the partner's key for the buyer, or a UUID.
    #[arg(long)]
    pub buyer: Option<String>,
    /// Filter by state. Orders are paid or cancelled. Holds are held, released, expired or confirmed.
    #[arg(long)]
    pub state: Option<String>,
    /// Only those placed at or after this time, such as 2026-09-01T19:30Z.
    #[arg(long)]
    pub from: Option<String>,
    /// Only those placed before this time.
    #[arg(long)]
    pub to: Option<String>,
    /// Page token from the previous result (`next_page`).
    #[arg(long)]
    pub page: Option<String>,
    /// Results per page, from 1 to 1,000.
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=1000))]
    pub page_size: Option<u32>,
}

#[derive(Subcommand, Debug)]
pub enum Orders {
    /// Search orders.
    List(Search),
    /// Show an order.
    Show {
        /// Order ID (a UUID).
        order: String,
    },
    /// Show an order's answers to the event's questions, or correct one.
    Answers(crate::answers::Args),
    /// Cancel an order on behalf of its partner. The seats are released, and the partner refunds the buyer.
    Cancel(OrderOrHold),
    /// Reapply orders, refunds and scans from after a restore point. Reports conflicting orders and blocks their seats.
    /// Safe to repeat.
    Reinstate(crate::reinstate::Args),
}

#[derive(ClapArgs, Debug)]
pub struct OrderOrHold {
    /// ID of the order or hold (a UUID).
    pub id: String,
    /// Event ID or unique name. Needed only if the ID is not in the search index.
    #[arg(long)]
    pub event: Option<SaleId>,
}

#[derive(Subcommand, Debug)]
pub enum Holds {
    /// Search holds.
    List(Search),
    /// Show a hold.
    Show {
        /// Hold ID (a UUID).
        hold: String,
    },
    /// Release a hold on behalf of its partner. The seats become available immediately.
    Release(OrderOrHold),
}

#[derive(Subcommand, Debug)]
pub enum Tickets {
    /// Verify a ticket code without checking the ticket in. Exits with 1 if it is not valid.
    Check {
        /// Event ID or unique name.
        event: SaleId,
        /// The text in the ticket's QR code.
        code: String,
        /// Exit with 0 for an invalid ticket too, so that only a failed request stops a script.
        #[arg(long)]
        exit_zero: bool,
    },
    /// Print the public key that scanners use to verify the event's codes.
    Key {
        /// Event ID or unique name.
        event: SaleId,
    },
}

#[derive(Subcommand, Debug)]
pub enum Payments {
    /// List pending payments, pending refunds and unmatched funds.
    List {
        /// Event ID or unique name. Omit it to list payments received for unknown events.
        event: Option<SaleId>,
    },
    /// Show an order's charges and the state of their refunds.
    Show {
        /// Event ID or unique name.
        event: SaleId,
        /// Order ID.
        order: String,
    },
    /// Ask the provider again for refunds that have stopped.
    RetryRefund {
        /// Event ID or unique name.
        event: SaleId,
        /// Order ID, from `payments list`.
        #[arg(required_unless_present = "all")]
        order: Option<String>,
        /// Retry every stopped refund that `payments list` shows.
        #[arg(long, conflicts_with_all = ["order", "charge"])]
        all: bool,
        /// The provider's charge ID, if the order has several.
        #[arg(long)]
        charge: Option<String>,
    },
    /// Record a refund that was made another way, so that the provider is not asked for it.
    RecordRefund {
        /// Event ID or unique name.
        event: SaleId,
        /// Order ID, from `payments list`.
        order: String,
        /// How the buyer was paid: from your own funds, or in the provider's dashboard.
        #[arg(long, value_parser = [
            clap::builder::PossibleValue::new("bank").help("You paid from your own funds"),
            clap::builder::PossibleValue::new("provider").help("You refunded in the provider's dashboard"),
        ], ignore_case = true)]
        method: String,
        /// The amount, such as 12.50. The default is all that is due.
        #[arg(long)]
        amount: Option<String>,
        /// The ID of the transfer or refund, without personal data.
        #[arg(long)]
        reference: Option<String>,
        /// The provider's charge ID, if the order has several.
        #[arg(long)]
        charge: Option<String>,
        /// Record it although the provider is still asked for it, or the charge is disputed.
        #[arg(long)]
        force: bool,
    },
    /// Refund an unmatched payment.
    Refund {
        /// Event ID or unique name.
        event: SaleId,
        /// Order ID, from `payments list`.
        order: String,
        /// The provider's charge ID, from `payments list`.
        charge: String,
    },
}
