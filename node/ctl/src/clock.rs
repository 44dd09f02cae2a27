//! `onsale ctl clock`: shows each node's time, or confirms a time that a node treats as provisional.

use clap::Subcommand;
use onsale_api::requests::ConfirmClock;
use onsale_api::responses::NodeList;
use serde_json::{Value, json};

use crate::Output;
use crate::client::Client;
use crate::reports::report;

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
    let list: NodeList = client.get("/v1/nodes")?;
    let mut nodes = Vec::new();
    for node in list.nodes {
        let path = format!("/v1/nodes/{}/clock", node.node_id);
        nodes.push(match (client.get::<Value>(&path), &verb) {
            (Ok(_), Some(Clock::Confirm { time })) => {
                let time = time.clone();
                client.post(&format!("{path}/confirm"), &ConfirmClock { time })?
            }
            (Ok(status), _) => status,
            // One node that is down must not hide the others, or keep them from being confirmed.
            (Err(error), _) => json!({ "node_id": node.node_id, "state": "unknown", "error": format!("{error:#}") }),
        });
    }
    let columns = "node_id state system_time confirmed_time error";
    Ok(report(json!({ "nodes": nodes }), "", &[("nodes", columns)]))
}
