//! `onsale ctl gift-cards`: lists, finds and blocks an organiser's gift cards, and sets up their issue.

use clap::{Args, Subcommand};
use onsale_api::gift_cards::{ChangeGiftCard, GiftCardQuery};
use onsale_api::requests::VoucherCode;
use onsale_core::ids::SaleId;

use crate::client::Client;
use crate::reports::report;
use crate::{Output, api};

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
        event_id: SaleId,
    },
    /// Turn an event's vouchers into gift cards with the same codes.
    Convert {
        /// The event's ID.
        event_id: SaleId,
    },
}

impl Owner {
    fn query(self, page: Option<u32>) -> GiftCardQuery {
        GiftCardQuery { organiser: self.organiser, test_mode: self.test_mode, page }
    }
}

pub fn run(client: &Client, verb: Verb) -> anyhow::Result<Output> {
    let set_status = |card_number, owner: Owner, body| {
        let applied = client.json(&api::SetGiftCardStatus { card_number, query: owner.query(None), body })?;
        anyhow::Ok(report(applied, "log_index", &[]))
    };
    Ok(match verb {
        Verb::List { page, owner } => report(
            client.json(&api::ListGiftCards { query: owner.query(page.or(Some(u32::MAX))) })?,
            "next_page",
            &[
                ("liability", "currency amount"),
                ("cards", "number code_ending currency issued balance reserved is_blocked"),
            ],
        ),
        Verb::Show { code, owner } => report(
            client.json(&api::LookUpGiftCard { query: owner.query(None), body: VoucherCode { code } })?,
            "number currency issued balance reserved is_blocked is_disputed is_honoured",
            &[("entries", "kind event_id order_id credited debited written_off is_suspended")],
        ),
        Verb::Honour { number, undo, owner } => {
            set_status(number, owner, ChangeGiftCard { is_blocked: None, is_honoured: Some(!undo) })?
        }
        Verb::Block { number, undo, owner } => {
            set_status(number, owner, ChangeGiftCard { is_blocked: Some(!undo), is_honoured: None })?
        }
        Verb::Sell { event_id } => report(client.json(&api::SellGiftCards { event_id })?, "log_index", &[]),
        Verb::Convert { event_id } => {
            report(client.json(&api::ConvertVouchers { event_id })?, "converted skipped", &[])
        }
    })
}
