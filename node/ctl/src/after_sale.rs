//! `onsale ctl` for what follows a purchase: policy, returns, gates, post and unusual orders.

use std::path::PathBuf;

use anyhow::Context as _;
use clap::Subcommand;
use onsale_api::responses::Applied;
use serde_json::{Value, json};

use crate::client::Client;
use crate::operations::escape;
use crate::reports::report;
use crate::{Shown, tables};

#[derive(Subcommand, Debug)]
pub enum AfterSaleCommand {
    /// An event's rules for entry, returns, resale, commission and post.
    #[command(subcommand)]
    Policy(Policy),
    /// Tickets that come back; postponed and cancelled events.
    #[command(subcommand)]
    Returns(Returns),
    /// Show how many tickets have entered, and the conflicts of gates without a network.
    Entries {
        /// The event's number.
        event: u64,
    },
    /// Webhooks and notices.
    #[command(subcommand)]
    Post(Post),
    /// List the unusual orders that nobody has looked at.
    Unusual {
        /// The event's number.
        event: u64,
        /// First mark all up to this number as looked at.
        #[arg(long, value_name = "NUMBER")]
        reviewed: Option<u32>,
    },
}

#[derive(Subcommand, Debug)]
pub enum Policy {
    /// Set the policy from a file like config/policies/theatre.toml. Orders keep the terms they were bought under.
    Set {
        /// The event's number.
        event: u64,
        /// The policy, in TOML.
        file: PathBuf,
    },
    /// Print the policy in force.
    Show {
        /// The event's number.
        event: u64,
    },
}

#[derive(Subcommand, Debug)]
pub enum Returns {
    /// Show what has come back and how far a cancellation has got, or one order with its tickets.
    Show {
        /// The event's number.
        event: u64,
        /// The order's id.
        order: Option<String>,
    },
    /// Refund tickets of an order in full, whatever the policy says.
    TakeBack {
        /// The event's number.
        event: u64,
        /// The order's id.
        order: String,
        /// The tickets' places in the order, like 1,3. The default is all.
        #[arg(long, value_delimiter = ',')]
        places: Vec<u16>,
        /// The reason, for the operators' log.
        #[arg(long)]
        reason: String,
    },
    /// Move the event. Buyers are told and may return their tickets in full; nothing is refunded unasked.
    Postpone {
        /// The event's number.
        event: u64,
        /// The new start, like 2027-06-01T19:30+02:00.
        #[arg(long)]
        to: String,
        /// The end of full refunds.
        #[arg(long)]
        answer_until: String,
    },
    /// Cancel the event and refund every order. Nothing undoes this.
    CancelEvent {
        /// The event's number.
        event: u64,
        /// The event's name, as a guard against a wrong number.
        #[arg(long)]
        name: String,
    },
}

#[derive(Subcommand, Debug)]
pub enum Post {
    /// Show how far each destination has got.
    Show {
        /// The event's number.
        event: u64,
    },
    /// Send letters again, under their old ids.
    Rewind {
        /// The event's number.
        event: u64,
        /// The destination's name.
        destination: String,
        /// The sequence number of the last letter that need not be sent again; 0 sends all.
        #[arg(long)]
        through: u32,
    },
}

pub fn run(client: &Client, noun: AfterSaleCommand) -> anyhow::Result<Shown> {
    Ok(match noun {
        AfterSaleCommand::Returns(verb) => returns(client, verb)?,
        AfterSaleCommand::Policy(Policy::Set { event, file }) => {
            let text = std::fs::read(&file).with_context(|| file.display().to_string())?;
            let applied: Applied = client.put_text(&format!("/v1/events/{event}/policy"), text)?;
            Shown::new(
                &applied,
                format!("event {event} has the policy; earlier orders keep their terms"),
            )?
        }
        AfterSaleCommand::Policy(Policy::Show { event }) => {
            let told: Value = client.get(&format!("/v1/events/{event}/policy"))?;
            let source = told["source"].as_str().filter(|source| !source.is_empty());
            Shown::new(&told, source.unwrap_or("# The event has no policy.").into())?
        }
        AfterSaleCommand::Entries { event } => {
            let conflicts = ("conflicts", "ticket reason gate at earlier_gate earlier_at");
            report(
                client.get(&format!("/v1/events/{event}/gate"))?,
                "tickets entered",
                &[conflicts],
            )
        }
        AfterSaleCommand::Post(Post::Show { event }) => {
            let columns = "destination through waiting waiting_since set_aside last_trouble";
            report(
                client.get(&format!("/v1/events/{event}/post"))?,
                "",
                &[("destinations", columns)],
            )
        }
        AfterSaleCommand::Post(Post::Rewind {
            event,
            destination,
            through,
        }) => {
            let path = format!("/v1/events/{event}/post/{}/rewind", escape(&destination));
            client.order("POST", &path, &json!({ "through": through }))?;
            run(client, AfterSaleCommand::Post(Post::Show { event }))?
        }
        AfterSaleCommand::Unusual { event, reviewed } => {
            let path = format!("/v1/events/{event}/unusual");
            if let Some(through) = reviewed {
                client.order(
                    "POST",
                    &format!("{path}/review"),
                    &json!({ "through": through }),
                )?;
            }
            report(
                client.get(&path)?,
                "waiting",
                &[("orders", "number order_id at detail")],
            )
        }
    })
}

fn returns(client: &Client, verb: Returns) -> anyhow::Result<Shown> {
    let told = match verb {
        Returns::Show {
            event,
            order: Some(order),
        } => {
            let told = client.get(&format!("/v1/events/{event}/orders/{}", escape(&order)))?;
            let lines = "state total returned refund_due refunded resale_profit is_disputed";
            let tickets = (
                "tickets",
                "number ticket_type place price holder entries is_blocked",
            );
            return Ok(report(
                told,
                lines,
                &[tickets, ("receipts", "destination text")],
            ));
        }
        Returns::TakeBack {
            event,
            order,
            places,
            reason,
        } => {
            let path = format!("/v1/events/{event}/orders/{}/take-back", escape(&order));
            let applied: Applied =
                client.post(&path, &json!({ "places": places, "reason": reason }))?;
            return Shown::new(&applied, tables::applied(&applied));
        }
        Returns::Show { event, order: None } => {
            client.get(&format!("/v1/events/{event}/returns"))?
        }
        Returns::Postpone {
            event,
            to,
            answer_until,
        } => {
            let body = json!({ "starts_at": to, "answer_until": answer_until });
            client.post(&format!("/v1/events/{event}/postpone"), &body)?
        }
        Returns::CancelEvent { event, name } => client.post(
            &format!("/v1/events/{event}/cancel"),
            &json!({ "name": name }),
        )?,
    };
    let lines =
        "fate answer_until orders orders_to_go refunds_under_way returned_tickets exchanged resold";
    Ok(report(told, lines, &[]))
}
