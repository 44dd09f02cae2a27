//! `onsale ctl organisers`: lists, moves and unfreezes the actors that hold organisers' state.

use anyhow::Context as _;
use clap::Subcommand;
use onsale_api::requests::MoveEvent;
use onsale_api::responses::OrganiserActorList;
use serde_json::json;

use crate::client::Client;
use crate::{Output, tables};

const PATH: &str = "/v1/organiser-actors";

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
    let list: OrganiserActorList = client.get(PATH)?;
    let path = |name: &str, action: &str| {
        let mut actors = list.organisers.iter();
        let actor = actors.find(|it| it.organiser == name || it.actor_id.to_string() == name);
        let path = actor.map(|it| format!("{PATH}/{}/{action}", it.actor_id));
        path.with_context(|| format!("{name:?} has no actor. See `onsale ctl organisers list`"))
    };
    match verb {
        Verb::List => {
            let mut table = tables::new_table(&["actor", "organiser", "group", "state"]);
            for it in &list.organisers {
                let (id, group) = (it.actor_id.to_string(), it.group_id.to_string());
                table.add_row([id, format!("{:?}", it.organiser), group, it.state.clone()]);
            }
            Output::new(&list, table.to_string())
        }
        Verb::Move { organiser, to } => {
            client.call("POST", &path(&organiser, "move")?, &MoveEvent { group: to })?;
            Ok(Output::done(&format!("{organiser:?} is in group {to}")))
        }
        Verb::Release { organiser } => {
            client.call("POST", &path(&organiser, "release")?, &json!({}))?;
            Ok(Output::done(&format!("{organiser:?} is not frozen now")))
        }
    }
}
