//! `onsale ctl members`: lists membership plans, and lists, imports and changes their cards.

use std::path::PathBuf;

use anyhow::Context as _;
use clap::Subcommand;
use onsale_api::imports::MemberImportQuery;
use onsale_api::members::{ChangeMembership, MemberQuery};
use onsale_core::ids::SaleId;

use crate::client::{Client, parameter};
use crate::reports::report;
use crate::{Output, api};

#[derive(Subcommand, Debug)]
pub enum Verb {
    /// List the membership plans.
    Plans,
    /// List or find the cards of a plan, newest first.
    List {
        /// The plan's event ID.
        event_id: SaleId,
        /// A part of a name, an address or a number.
        search: Option<String>,
        /// The `next_page` of the previous list.
        #[arg(long)]
        page: Option<u32>,
    },
    /// Import members, and update the dates of those that were imported before.
    Import {
        /// The plan's event ID.
        event_id: SaleId,
        /// A CSV or XLSX file.
        file: PathBuf,
        /// Only report what would be imported.
        #[arg(long)]
        preview: bool,
        #[command(flatten)]
        map: crate::mapping::MapArgs,
    },
    /// Change the last day of a membership, or end or resume it. No money moves.
    Change {
        /// The plan's event ID.
        event_id: SaleId,
        /// The card's order ID, from `members list`.
        order_id: String,
        /// The card's position in its order.
        #[arg(long, default_value_t = 1)]
        place: u16,
        /// The new last day, such as 2027-12-31.
        #[arg(long)]
        valid_until: Option<String>,
        /// End the membership.
        #[arg(long, conflicts_with = "resume")]
        end: bool,
        /// Resume a membership that was ended.
        #[arg(long)]
        resume: bool,
    },
}

pub fn run(client: &Client, verb: Verb) -> anyhow::Result<Output> {
    Ok(match verb {
        Verb::Plans => {
            report(client.json(&api::ListMembershipPlans {})?, "", &[("plans", "event_id name organiser is_on_sale")])
        }
        Verb::List { event_id, search, page } => {
            let query = MemberQuery { q: search.unwrap_or_default(), status: None, page: page.or(Some(u32::MAX)) };
            let list = client.json(&api::ListMembers { event_id, query })?;
            report(list, "next_page", &[("members", "order_id place card name email valid_until status")])
        }
        Verb::Import { event_id, file, preview, map } => {
            let query =
                MemberImportQuery { preview, mapping: Some(map.json()?.unwrap_or_default()), ..Default::default() };
            let bytes = std::fs::read(&file).with_context(|| format!("cannot read {}", file.display()))?;
            crate::imports::render_result(client.json(&api::ImportMembers { event_id, query, file: bytes.into() })?)
        }
        Verb::Change { event_id, order_id, place, valid_until, end, resume } => {
            let (order_id, place) = (parameter("order_id", &order_id)?, parameter("place", &place.to_string())?);
            let body = ChangeMembership { valid_from: None, valid_until, is_ended: (end || resume).then_some(end) };
            report(client.json(&api::ChangeMemberCard { event_id, order_id, place, body })?, "log_index", &[])
        }
    })
}
