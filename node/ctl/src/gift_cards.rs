//! `onsale ctl gift-cards`: lists, finds and blocks an organiser's gift cards, and sets up their issue.

use clap::{Args, Subcommand};
use onsale_units::url::percent_encode;
use serde_json::json;

use crate::Output;
use crate::client::Client;
use crate::reports::report;

#[derive(Args, Debug)]
pub struct Owner {
    /// The organiser, unless your key belongs to one.
    #[arg(long)]
    organiser: Option<String>,
    /// Use the cards of events in test mode.
    #[arg(long)]
    test_mode: bool,
}

#[derive(Subcommand, Debug)]
pub enum Verb {
    /// List the cards, newest first, and the liability.
    List {
        /// The `next_page` of the previous list.
        #[arg(long)]
        page: Option<u32>,
        #[command(flatten)]
        owner: Owner,
    },
    /// Show a card's balance and orders.
    Show {
        /// The card's code.
        code: String,
        #[command(flatten)]
        owner: Owner,
    },
    /// Let the tickets that a card has paid for admit, although its purchase is disputed or was charged back.
    Honour {
        /// The card's number, from `gift-cards list`.
        number: u32,
        /// Suspend them again.
        #[arg(long)]
        undo: bool,
        #[command(flatten)]
        owner: Owner,
    },
    /// Stop a card from paying.
    Block {
        /// The card's number, from `gift-cards list`.
        number: u32,
        /// Let the card pay again.
        #[arg(long)]
        undo: bool,
        #[command(flatten)]
        owner: Owner,
    },
    /// Make each ticket of an undated event a gift card.
    Sell {
        /// The event's ID.
        event_id: u64,
    },
    /// Turn an event's vouchers into gift cards with the same codes.
    Convert {
        /// The event's ID.
        event_id: u64,
    },
}

impl Owner {
    fn path(&self, tail: &str) -> String {
        let organiser = self.organiser.as_ref().map(|it| format!("&organiser={}", percent_encode(it)));
        format!("/v1/gift-cards{tail}?test_mode={}{}", self.test_mode, organiser.unwrap_or_default())
    }
}

pub fn run(client: &Client, verb: Verb) -> anyhow::Result<Output> {
    Ok(match verb {
        Verb::List { page, owner } => report(
            client.get(&format!("{}&page={}", owner.path(""), page.unwrap_or(u32::MAX)))?,
            "next_page",
            &[
                ("liability", "currency amount"),
                ("cards", "number code_ending currency issued balance reserved is_blocked"),
            ],
        ),
        Verb::Show { code, owner } => report(
            client.post(&owner.path("/lookup"), &json!({ "code": code }))?,
            "number currency issued balance reserved is_blocked is_disputed is_honoured",
            &[("entries", "kind event_id order_id credited debited written_off is_suspended")],
        ),
        Verb::Honour { number, undo, owner } => {
            let path = owner.path(&format!("/{number}/status"));
            report(client.put(&path, &json!({ "is_honoured": !undo }))?, "log_index", &[])
        }
        Verb::Block { number, undo, owner } => {
            let path = owner.path(&format!("/{number}/status"));
            report(client.put(&path, &json!({ "is_blocked": !undo }))?, "log_index", &[])
        }
        Verb::Sell { event_id } => {
            let path = format!("/v1/events/{event_id}/gift-card-sales");
            report(client.put_text(&path, Vec::new())?, "log_index", &[])
        }
        Verb::Convert { event_id } => {
            let path = format!("/v1/events/{event_id}/vouchers/convert");
            report(client.post_text(&path, Vec::new())?, "converted skipped", &[])
        }
    })
}
