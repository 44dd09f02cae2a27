//! `onsale ctl transactions`: shows the work that is pending between events and organisers, and runs the resolver.

use std::collections::BTreeSet;

use onsale_api::transactions::{ITEMS_MAX, ResolverQuery, ResolverStarted, TransactionList, name_actor, name_work};
use onsale_core::ids::SaleId;

use crate::client::Client;
use crate::{Output, api, tables};

#[derive(clap::Subcommand, Debug)]
pub enum Verb {
    /// List undelivered messages, open transactions and discrepancies, oldest first.
    List,
    /// Complete, compensate or report partial work. This runs by itself after a loss of data, and is safe to repeat.
    Resolve {
        /// Run it only in the event or organiser with this ID.
        #[arg(long, value_name = "ID")]
        actor: Option<SaleId>,
    },
    /// Remove a discrepancy that you have dealt with.
    Dismiss {
        /// Discrepancy ID, from `transactions list`.
        id: String,
    },
}

pub fn run(client: &Client, verb: Verb) -> anyhow::Result<Output> {
    match verb {
        Verb::List => Output::rendered(&client.send(&api::ListTransactions {})?, describe),
        Verb::Resolve { actor } => {
            let started = resolve(client, actor)?;
            let actors = tables::pluralise(started.actors, "actor");
            let text =
                format!("the resolver has started in {actors}. See its results with `onsale ctl transactions list`");
            Output::new(&started, text)
        }
        Verb::Dismiss { id } => {
            client.execute(&api::DismissDiscrepancy { discrepancy_id: id.clone() })?;
            Ok(Output::done(&format!("discrepancy {id} is dismissed")))
        }
    }
}

pub fn resolve(client: &Client, actor: Option<SaleId>) -> anyhow::Result<ResolverStarted> {
    let started = client.send(&api::StartResolver { query: ResolverQuery { actor_id: actor.map(|id| id.0) } })?;
    anyhow::ensure!(
        started.unreachable_actors.is_empty(),
        "cannot start the resolver in {}: there was no answer in time. Check `onsale ctl groups list`, and repeat \
         the command with --actor",
        name_actors(&started.unreachable_actors)
    );
    Ok(started)
}

fn name_actors(ids: &BTreeSet<u64>) -> String {
    Vec::from_iter(ids.iter().copied().map(SaleId).map(name_actor)).join(", ")
}

fn describe(list: &TransactionList) -> String {
    let mut table = tables::new_table(&["actor", "age (s)", "state", "waits for", "work"]);
    for work in &list.pending {
        table.add_row([
            name_actor(SaleId(work.actor_id)),
            tables::number(work.age_s),
            work.state.clone(),
            name_actors(&work.peers.iter().copied().collect()),
            name_work(&tables::pluralise(work.count, &work.subject), &work.orders),
        ]);
    }
    let mut lines = vec![if list.pending.is_empty() { "nothing is pending".into() } else { table.to_string() }];
    for found in &list.discrepancies {
        let (id, age_s) = (&found.discrepancy_id, found.age_s);
        lines.push(format!("discrepancy {id}, {age_s} s old:\n  {}", found.detail));
    }
    if list.pending.len().max(list.discrepancies.len()) >= ITEMS_MAX {
        lines.push(format!("only the oldest {ITEMS_MAX} are listed"));
    }
    if !list.unreachable_actors.is_empty() {
        let actors = name_actors(&list.unreachable_actors);
        lines.push(format!("incomplete: cannot read {actors}"));
    }
    lines.join("\n")
}
