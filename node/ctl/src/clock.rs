//! `onsale ctl clock`: shows each node's time, or confirms a time that a node treats as provisional.

use clap::Subcommand;
use onsale_api::requests::ConfirmClock;
use serde_json::json;

use crate::client::Client;
use crate::reports::report;
use crate::{Output, api};

#[derive(Subcommand, Debug)]
pub enum Clock {
    /// Show each node's time, and whether it is confirmed. This is the default.
    Show,
    /// Confirm a provisional time. Sales then open and close, holds expire, and data is erased as is due by that time.
    Confirm {
        /// The present time by another clock, to within five minutes, such as 2027-01-04T09:30:00+01:00.
        time: String,
    },
}

pub fn run(client: &Client, verb: Option<Clock>) -> anyhow::Result<Output> {
    let list = client.send(&api::ListNodes {})?;
    let mut nodes = Vec::new();
    for node in list.nodes {
        nodes.push(match (client.json(&api::GetClock { node_id: node.node_id }), &verb) {
            (Ok(_), Some(Clock::Confirm { time })) => {
                let time = time.clone();
                client.json(&api::ConfirmNodeClock { node_id: node.node_id, body: ConfirmClock { time } })?
            }
            (Ok(status), _) => status,
            // One node that is down must not hide the others, or keep them from being confirmed.
            (Err(error), _) => json!({ "node_id": node.node_id, "state": "unknown", "error": format!("{error:#}") }),
        });
    }
    let columns = "node_id state system_time confirmed_time error";
    Ok(report(json!({ "nodes": nodes }), "", &[("nodes", columns)]))
}
