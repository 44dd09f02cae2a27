//! The after-sale commands of `onsale ctl`: `policy`, `returns`, `check-ins`, `notifications` and `unusual`.

use std::path::PathBuf;

use clap::Subcommand;
use onsale_api::requests::{CancelEvent, Goodwill, Postpone, TakeBack, TestMessage, Through, VoidTickets};
use onsale_core::ids::SaleId;

use crate::client::{Client, parameter};
use crate::reports::report;
use crate::undelivered::{self, Messages};
use crate::{Output, api, check_in, unchanged};

#[derive(Subcommand, Debug)]
pub enum AfterSaleCommand {
    /// Manage an event's policy for entry, refunds, resale, commission and notifications.
    #[command(subcommand)]
    Policy(Policy),
    /// Refund tickets, and postpone or cancel events.
    #[command(subcommand)]
    Returns(Returns),
    /// Show the number of check-ins, and conflicts between offline gates.
    CheckIns {
        /// Event ID or unique name.
        event: SaleId,
    },
    /// Inspect and redeliver webhooks, emails and SMS messages.
    #[command(subcommand)]
    Notifications(Notifications),
    /// List unusual orders that have not been reviewed.
    Unusual {
        /// Event ID or unique name.
        event: SaleId,
        /// First mark the entries up to this number as reviewed.
        #[arg(long, value_name = "NUMBER")]
        reviewed: Option<u32>,
    },
}

#[derive(Subcommand, Debug)]
pub enum Policy {
    /// Set the policy from a file. Existing orders keep their purchase terms.
    Set {
        /// Event ID or unique name.
        event: SaleId,
        /// Policy file (TOML), such as `config/policies/theatre.toml`.
        #[arg(required_unless_present = "reset")]
        file: Option<PathBuf>,
        /// Return to the default rules instead. Invited partners keep their commission.
        #[arg(long, conflicts_with = "file")]
        reset: bool,
    },
    /// Print the current policy.
    Show {
        /// Event ID or unique name.
        event: SaleId,
    },
}

#[derive(Subcommand, Debug)]
pub enum Returns {
    /// Show refund totals and the progress of a cancellation, or one order with its tickets.
    Show {
        /// Event ID or unique name.
        event: SaleId,
        /// Order ID.
        order: Option<String>,
    },
    /// Refund an order's tickets in full, regardless of the policy.
    Refund {
        /// Event ID or unique name.
        event: SaleId,
        /// Order ID.
        order: String,
        /// Positions of the tickets in the order, such as 1,3. Defaults to all tickets.
        #[arg(long, value_delimiter = ',')]
        places: Vec<u16>,
        /// Reason for the refund, which is stored encrypted with the order.
        #[arg(long)]
        reason: String,
    },
    /// Refund any amount of an order. Its tickets stay valid.
    Goodwill {
        /// Event ID or unique name.
        event: SaleId,
        /// Order ID.
        order: String,
        /// Amount to refund, such as 12.50.
        amount: String,
        /// Reason for the refund, which is stored encrypted with the order.
        #[arg(long)]
        reason: String,
        /// Refund the amount although the order has already got it within the last 24 hours.
        #[arg(long)]
        repeat: bool,
    },
    /// Cancel an order's tickets without a refund.
    Void {
        /// Event ID or unique name.
        event: SaleId,
        /// Order ID.
        order: String,
        /// Positions of the tickets in the order, such as 1,3. Defaults to all tickets.
        #[arg(long, value_delimiter = ',')]
        places: Vec<u16>,
        /// Reason for the cancellation, which is stored encrypted with the order.
        #[arg(long)]
        reason: String,
        /// Leave the other dates of a season ticket valid.
        #[arg(long)]
        single_date: bool,
    },
    /// Postpone the event. Buyers are notified and can request a full refund.
    Postpone {
        /// Event ID or unique name.
        event: SaleId,
        /// New start time, such as 2027-06-01T19:30+02:00.
        #[arg(long)]
        to: String,
        /// Deadline for requesting a full refund.
        #[arg(long)]
        answer_until: String,
    },
    /// Cancel the event and refund every order. This cannot be undone.
    CancelEvent {
        /// Event ID or unique name.
        event: SaleId,
        /// The event's name, as confirmation.
        #[arg(long)]
        name: String,
    },
}

#[derive(Subcommand, Debug)]
pub enum Notifications {
    /// Show the delivery progress of each destination, and the undelivered messages.
    Show {
        /// Event ID or unique name.
        event: SaleId,
    },
    /// Send a test email or SMS from the node, and report any error.
    Test {
        /// Email address, or phone number for an SMS destination.
        to: String,
        /// Destination name. Defaults to the first email destination.
        #[arg(long)]
        destination: Option<String>,
    },
    /// Resend one undelivered message, or all failed ones.
    Resend {
        #[command(flatten)]
        messages: Messages,
        /// First replace the recipient's email address or phone number.
        #[arg(long, value_name = "ADDRESS", conflicts_with = "all")]
        to: Option<String>,
    },
    /// Give up on one undelivered message, or on all failed ones.
    Dismiss(Messages),
    /// Redeliver notifications with their original IDs.
    Redeliver {
        /// Event ID or unique name.
        event: SaleId,
        /// Destination name.
        destination: String,
        /// Redeliver everything after this sequence number. Use 0 to redeliver all notifications.
        #[arg(long)]
        through: u32,
    },
}

pub fn run(client: &Client, noun: AfterSaleCommand) -> anyhow::Result<Output> {
    Ok(match noun {
        AfterSaleCommand::Returns(verb) => returns(client, verb)?,
        AfterSaleCommand::Policy(Policy::Set { event, file, reset }) => {
            let text = file.as_deref().map(crate::files::read_policy).transpose()?.unwrap_or_default().into_bytes();
            let set = api::SetPolicy { event_id: event, query: api::PolicyQuery { reset }, file: text.into() };
            let (applied, is_same) =
                unchanged::run_and_compare(client, &api::GetPolicy { event_id: event }, || client.send(&set))?;
            crate::terminal::warn(&applied.warnings);
            // The same text can have a new effect, because it refers to the price list and to partners.
            let outcome =
                if is_same { "the policy is the same as before, and was applied again" } else { "policy set" };
            let text = format!("event {event}: {outcome}. Existing orders keep their purchase terms");
            Output::new(&applied, text)?
        }
        AfterSaleCommand::Policy(Policy::Show { event }) => {
            let response = client.json(&api::GetPolicy { event_id: event })?;
            let source = response["source"].as_str().filter(|it| !it.is_empty());
            let text = source.unwrap_or("# The event has no policy.");
            Output::new(&response, text.into())?
        }
        AfterSaleCommand::CheckIns { event } => {
            let response = client.json(&api::GetGateReport { event_id: event })?;
            report(response, "tickets entered inside", &[("areas", "name inside"), check_in::CONFLICTS])
        }
        AfterSaleCommand::Notifications(verb) => notifications(client, verb)?,
        AfterSaleCommand::Unusual { event, reviewed } => {
            let list = || client.json(&api::ListUnusualOrders { event_id: event });
            let before = reviewed.and_then(|_| list().ok());
            if let Some(through) = reviewed {
                client.execute(&api::ReviewUnusualOrders { event_id: event, body: Through { through } })?;
            }
            let after = list()?;
            let is_same = before.as_ref() == Some(&after);
            report(after, "waiting", &[("orders", "number order_id at detail")])
                .unchanged_if(is_same, "those orders were already reviewed")
        }
    })
}

fn notifications(client: &Client, verb: Notifications) -> anyhow::Result<Output> {
    match verb {
        Notifications::Show { event } => undelivered::show(client, event),
        Notifications::Resend { messages, to } => undelivered::resend(client, messages, to),
        Notifications::Dismiss(messages) => undelivered::dismiss(client, messages),
        Notifications::Test { to, destination } => {
            let sent = client.send(&api::SendTestMessage { body: TestMessage { to: to.clone(), destination } })?;
            let text = format!(
                "destination {:?} accepted a test message to {to} from node {}",
                sent.destination, sent.node_id
            );
            Output::new(&sent, text)
        }
        Notifications::Redeliver { event, destination, through } => {
            client.execute(&api::RedeliverMessages { event_id: event, destination, body: Through { through } })?;
            undelivered::show(client, event)
        }
    }
}

fn returns(client: &Client, verb: Returns) -> anyhow::Result<Output> {
    // `fate` says whether the event is postponed or cancelled, and `orders_to_go` counts the orders left to refund.
    let summary_fields = "fate answer_until orders orders_to_go refunds_under_way unpaid_refunds unpaid_vouchers \
         unpaid_resale_profits returned_tickets exchanged resold";
    let response = match verb {
        Returns::Show { event, order: Some(order) } => {
            let response = client.json(&api::GetOrder { event_id: event, order_id: parameter("order_id", &order)? })?;
            let fields = "state total resale_premium returned refund_due refunded refund_owed kept refundable \
                 resale_profit is_disputed";
            let columns = "number ticket_type place price holder entries is_blocked";
            let lists = [("tickets", columns), ("receipts", "destination text")];
            return Ok(report(response, fields, &lists));
        }
        Returns::Refund { event, order, places, reason } => {
            let refund = api::RefundOrder {
                event_id: event,
                order_id: parameter("order_id", &order)?,
                body: TakeBack { places, reason },
            };
            return Output::applied(&client.send(&refund)?, "refund accepted");
        }
        Returns::Goodwill { event, order, amount, reason, repeat } => {
            let grant = api::GrantGoodwill {
                event_id: event,
                order_id: parameter("order_id", &order)?,
                body: Goodwill { amount, reason, repeat },
            };
            return Output::applied(&client.send(&grant)?, "refund accepted");
        }
        Returns::Void { event, order, places, reason, single_date } => {
            let void = api::VoidOrder {
                event_id: event,
                order_id: parameter("order_id", &order)?,
                body: VoidTickets { places, reason, single_date },
            };
            return Output::applied(&client.send(&void)?, "cancelled without a refund");
        }
        Returns::Show { event, order: None } => client.json(&api::GetReturns { event_id: event })?,
        Returns::Postpone { event, to, answer_until } => {
            let postpone = api::PostponeEvent { event_id: event, body: Postpone { starts_at: to, answer_until } };
            let (response, is_same) =
                unchanged::run_and_compare(client, &api::get_event(event), || client.json(&postpone))?;
            let mut output = report(response, summary_fields, &[]);
            output.table += "\nNo order is refunded automatically. Buyers can request a refund until the deadline.";
            return Ok(output.unchanged_if(is_same, "the event was already postponed with these times"));
        }
        Returns::CancelEvent { event, name } => {
            client.json(&api::CancelEvent { event_id: event, body: CancelEvent { name } })?
        }
    };
    Ok(report(response, summary_fields, &[]))
}
