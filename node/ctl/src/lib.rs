//! `onsale ctl`: the cluster API from a shell, as tables or as JSON. Knows only the HTTP API; the
//! things it does without a node are to check seating plans and price lists, and to sell from a lease.

mod after_sale;
mod apply;
mod args;
mod audit;
pub mod check_in;
mod client;
mod compat;
mod events;
mod feature_flags;
mod files;
mod leases;
mod ledger;
mod nodes;
mod operations;
mod payments;
mod plans;
mod prices;
mod privacy;
mod problems;
mod reinstate;
mod replacement;
mod reports;
mod rollout;
mod shedding;
mod standby;
mod tables;
mod tickets;
mod top;
pub mod verify_queue;
mod waiting_room;

#[cfg(test)]
mod tests;

#[doc(hidden)]
pub use compat::*;

use std::io::Write as _;

use onsale_auth::trust::Trust;
use serde::Serialize;

use self::client::Client;

pub use args::Args;

/// What a command has to show, in both forms.
struct Shown {
    json: serde_json::Value,
    table: String,
}

impl Shown {
    fn new<T: Serialize>(value: &T, table: String) -> anyhow::Result<Shown> {
        Ok(Shown {
            json: serde_json::to_value(value)?,
            table,
        })
    }

    /// A command that has nothing to say but that it worked.
    fn done(said: &str) -> Shown {
        Shown {
            json: serde_json::json!({ "done": said }),
            table: said.to_owned(),
        }
    }
}

pub fn run(args: Args) -> anyhow::Result<()> {
    let Args {
        url,
        key,
        authority,
        certificate,
        json,
        idempotency_key,
        noun,
    } = args;
    let trust = Trust {
        authority: authority.as_deref(),
        shows: certificate.as_deref(),
    };
    let client = Client::new(&url, &key, trust, idempotency_key.as_deref())?;
    let shown = match noun {
        args::Noun::Events { verb } => events::run(&client, verb)?,
        args::Noun::Plan { verb } => plans::run(verb)?,
        args::Noun::Prices { verb } => prices::run(&client, verb)?,
        args::Noun::Tickets { verb } => tickets::run(&client, verb)?,
        args::Noun::Payments { verb } => payments::run(&client, verb)?,
        args::Noun::AfterSaleCommand(noun) => after_sale::run(&client, noun)?,
        args::Noun::Money(verb) => ledger::run(&client, verb, json)?,
        args::Noun::Audit(verb) => audit::run(&client, verb)?,
        args::Noun::Leases(verb) => leases::run(&client, verb)?,
        args::Noun::Orders { verb } => operations::orders(&client, verb, json)?,
        args::Noun::Holds { verb } => operations::holds(&client, verb)?,
        args::Noun::Privacy(verb) => privacy::run(&client, verb)?,
        args::Noun::Queue { verb } => waiting_room::run(&client, verb)?,
        args::Noun::Partners { verb } => operations::partners(&client, verb)?,
        args::Noun::Keys { verb } => operations::keys(&client, verb)?,
        args::Noun::Nodes { verb } => operations::nodes(&client, verb)?,
        args::Noun::Standby(verb) => standby::run(&client, verb)?,
        args::Noun::Upgrade { verb } => operations::upgrade(&client, verb)?,
        args::Noun::Rollout(asked) => rollout::run(&client, asked)?,
        args::Noun::Release(verb) => feature_flags::run(&client, verb)?,
        args::Noun::Shed(asked) => shedding::shed(&client, asked)?,
        args::Noun::Breakers(verb) => shedding::breakers(&client, verb)?,
        args::Noun::Groups { verb } => operations::groups(&client, verb)?,
        args::Noun::Top(top) => top::run(&client, top, json)?,
        args::Noun::Observe { sale } => operations::observe(&client, sale)?,
    };
    let text = match json {
        true => serde_json::to_string_pretty(&shown.json)?,
        false => shown.table,
    };
    match writeln!(std::io::stdout(), "{text}") {
        // Whoever read has seen enough: `| head`.
        Err(error) if error.kind() == std::io::ErrorKind::BrokenPipe => Ok(()),
        written => Ok(written?),
    }
}
