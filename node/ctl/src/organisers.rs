//! `onsale ctl organisers`: lists, moves and unfreezes the actors that hold organisers' state.

use anyhow::Context as _;
use clap::Subcommand;
use onsale_api::requests::MoveEvent;
use onsale_core::ids::SaleId;

use crate::client::Client;
use crate::{Output, api, tables};

#[derive(Subcommand, Debug)]
pub enum Verb {
    /// List the organisers' actors with their groups.
    List,
    /// Move an organiser's actor to another group.
    Move {
        /// Name or actor ID, from `organisers list`.
        organiser: String,
        /// Group ID, from `groups list`.
        #[arg(long)]
        to: u32,
    },
    /// Unfreeze an organiser's actor after an internal error.
    Release {
        /// Name or actor ID, from `organisers list`.
        organiser: String,
    },
}

pub fn run(client: &Client, verb: Verb) -> anyhow::Result<Output> {
    let list = client.send(&api::ListOrganiserActors {})?;
    let actor_id = |name: &str| {
        let actor = list.organisers.iter().find(|it| it.organiser == name || it.actor_id.to_string() == name);
        actor
            .map(|it| SaleId(it.actor_id))
            .with_context(|| format!("{name:?} has no actor. See `onsale ctl organisers list`"))
    };
    match verb {
        Verb::List => {
            let mut table = tables::new_table(&["actor", "organiser", "group", "state"]);
            for actor in &list.organisers {
                let (id, group) = (actor.actor_id.to_string(), actor.group_id.to_string());
                table.add_row([id, format!("{:?}", actor.organiser), group, actor.state.clone()]);
            }
            Output::new(&list, table.to_string())
        }
        Verb::Move { organiser, to } => {
            client.execute(&api::MoveOrganiser { actor_id: actor_id(&organiser)?, body: MoveEvent { group: to } })?;
            Ok(Output::done(&format!("{organiser:?} is in group {to}")))
        }
        Verb::Release { organiser } => {
            client.execute(&api::UnfreezeOrganiser { actor_id: actor_id(&organiser)? })?;
            Ok(Output::done(&format!("{organiser:?} is not frozen now")))
        }
    }
}
