//! `onsale ctl shed` and `onsale ctl breakers`: manual control of load shedding and circuit breakers.

use clap::{Args, Subcommand};
use onsale_api::local_time;
use onsale_api::requests::{SetBreaker, SetShedding};
use onsale_api::shedding::Class;

use crate::client::Client;
use crate::reports::report;
use crate::{Output, api};

#[derive(Args, Debug)]
pub struct Shed {
    /// Shed this class and all classes listed before it. Omit it to show what is being shed.
    #[arg(value_enum, requires = "time")]
    class: Option<Class>,
    /// Duration, such as 90s, 10m or 2h. The maximum is one day.
    #[arg(long = "for", value_name = "DURATION", value_parser = seconds, requires = "class")]
    time: Option<u32>,
    /// End manual shedding. Overloaded nodes continue to shed automatically.
    #[arg(long, conflicts_with_all = ["class", "time"])]
    pub off: bool,
}

#[derive(Subcommand, Debug)]
pub enum Breakers {
    /// List the circuit breakers of the node at --url.
    List,
    /// Stop all nodes from calling a service. Payments and notifications wait.
    Open {
        /// Breaker name, from `breakers list`.
        name: String,
        /// Duration, such as 90s, 10m or 2h. The maximum is one day.
        #[arg(long = "for", value_name = "DURATION", value_parser = seconds)]
        time: u32,
    },
    /// Let all nodes call a service again. The breaker reopens if the service still fails.
    Close {
        /// Breaker name, from `breakers list`.
        name: String,
    },
}

pub fn shed(client: &Client, Shed { class, time, off }: Shed) -> anyhow::Result<Output> {
    let shedding = if off || class.is_some() {
        let request = SetShedding { through: class, for_s: time };
        client.send(&api::OverrideShedding { body: request })?
    } else {
        client.send(&api::GetShedding {})?
    };
    let until = shedding.until.as_deref().map(local_time::utc_and_local);
    let text = format!(
        "shed manually, on all nodes: {}{}\nshed automatically, on node {}: {}",
        classes(shedding.by_hand),
        until.map_or_else(String::new, |until| format!(", until {until}")),
        shedding.node_id,
        classes(shedding.by_pressure),
    );
    Output::new(&shedding, text)
}

pub fn breakers(client: &Client, verb: Breakers) -> anyhow::Result<Output> {
    let set = |name, open_for_s| client.json(&api::OverrideBreaker { body: SetBreaker { name, open_for_s } });
    let list = match verb {
        Breakers::List => client.json(&api::ListBreakers {})?,
        Breakers::Open { name, time } => set(name, Some(time))?,
        Breakers::Close { name } => set(name, None)?,
    };
    let columns = "name state until failures deferred";
    Ok(report(list, "node_id", &[("breakers", columns)]))
}

/// Lists the classes of calls that are shed: all up to and including `last`.
pub fn classes(last: Option<Class>) -> String {
    let Some(last) = last else {
        return "nothing".into();
    };
    let shed = Class::ALL.into_iter().filter(|class| *class <= last);
    shed.map(Class::name).collect::<Vec<_>>().join(", ")
}

/// Parses a duration. The unit is required, because a bare number would be ambiguous.
fn seconds(text: &str) -> Result<u32, String> {
    onsale_units::duration::seconds(text)
        .and_then(|seconds| seconds.try_into().ok())
        .ok_or_else(|| "must be a whole number with a unit, such as 90s, 10min or 1d".into())
}
