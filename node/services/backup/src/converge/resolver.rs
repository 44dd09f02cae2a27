//! Runs the *resolver* offline, in place of the leaders: it delivers the messages between actors until their unfinished
//! transactions have ended. It does no I/O and reads no clock.
//!
//! Each actor stays at its own log time, so no hold expires and no deadline passes. Messages for a peer that cannot take
//! them now, such as the directory, stay queued for the restored cluster.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, ensure};
use onsale_api::transactions::{AffectedOrder, DiscrepancyView, name_work};
use onsale_core::features::Feature;
use onsale_core::ids::SaleId;
use onsale_core::outcome::Outcome;
use onsale_domain::Sale;
use onsale_domain::command::{Message, Service};
use onsale_domain::protocol::{Batch, Channel, DIRECTORY, Packet, Status, TransactionId};
use onsale_domain::sale::extensions::Extensions;

use super::events::Events;
use crate::carry_over::{OPERATOR, apply};

/// The restored cluster begins any rounds of season tickets that are still due after this many.
const ROUNDS_MAX: usize = 1_000;

struct Run<'a, 'b> {
    actors: &'a mut Events<'b>,
    epoch: u64,
    since_ms: u64,
    /// The actors that are in the new epoch.
    started: BTreeSet<SaleId>,
    /// The channels that have packets, as their priority, sender and receiver.
    due: BTreeSet<(u64, SaleId, SaleId)>,
    /// The transactions that were open, each with an actor that knows it.
    open: BTreeMap<TransactionId, SaleId>,
}

/// Resolves what happened since `since_ms`, and returns notes for the operator.
pub fn run(actors: &mut Events<'_>, since_ms: u64, now_ms: u64) -> Result<Vec<String>> {
    let (empty, mut epoch) = (Extensions::default(), now_ms);
    // With the time `u64::MAX`, `import_command_due` also aborts an import that has not timed out yet.
    let involved = actors.find(|it| {
        *it.extensions() != empty || it.can_advance_seasons() || it.import_command_due(u64::MAX).is_some()
    })?;
    for actor in &involved {
        let used = actors.get(*actor)?.map_or(0, |it| it.protocol().serial.epoch);
        epoch = epoch.max(used + 1);
    }
    let mut run =
        Run { actors, epoch, since_ms, started: BTreeSet::new(), due: BTreeSet::new(), open: BTreeMap::new() };
    for actor in involved {
        run.start(actor)?;
    }
    for _ in 0..ROUNDS_MAX {
        while let Some((priority, from, to)) = run.due.pop_first() {
            run.deliver(priority, from, to)?;
        }
        if !run.advance_seasons()? {
            break;
        }
    }
    run.finish()
}

/// Orders packets by the time at which their transactions began. An order can be exchanged only after the transaction
/// that sold it has been redone.
fn priority_of(packet: &Packet) -> u64 {
    match Channel::default().accept(packet) {
        Some(Message::Transaction { id, .. }) => id.serial.number,
        _ => 0,
    }
}

impl Run<'_, '_> {
    /// Starts the actor's resolver once, and returns whether it can take part. Even one that has nothing to restate needs
    /// the new epoch, or its replies would look like the packets that it has lost.
    fn start(&mut self, actor: SaleId) -> Result<bool> {
        let Some(sale) = self.actors.get_mut(actor)?.filter(|it| it.has(Feature::Protocol)) else {
            return Ok(false);
        };
        if self.started.insert(actor) {
            self.open.extend(sale.protocol().open.keys().map(|id| (*id, actor)));
            self.apply(actor, Service::Resolve { epoch: self.epoch, since_ms: self.since_ms })?;
        }
        Ok(true)
    }

    /// Delivers the first packet of a channel, if it still has this priority.
    fn deliver(&mut self, priority: u64, from: SaleId, to: SaleId) -> Result<()> {
        let first = self.actors.get(from)?.and_then(|it| it.protocol().outgoing.get(&to)?.front());
        let Some(packet) = first.filter(|it| priority_of(it) == priority).cloned() else {
            return Ok(());
        };
        let batch = Batch { from, to, packets: vec![packet] };
        let is_gone = if self.start(to)? {
            self.apply(to, batch.delivery())?;
            false
        } else if to != DIRECTORY && !to.is_organiser() && self.actors.get(to)?.is_none() {
            true
        } else {
            return Ok(());
        };
        self.apply(from, batch.acknowledgement(is_gone))
    }

    /// Begins the rounds of season tickets that are due, and returns whether there were any.
    fn advance_seasons(&mut self) -> Result<bool> {
        let mut has_advanced = false;
        for actor in self.started.clone() {
            if self.actors.get(actor)?.is_some_and(Sale::can_advance_seasons) {
                self.apply(actor, Service::AdvanceSeasons)?;
                has_advanced = true;
            }
        }
        Ok(has_advanced)
    }

    fn apply(&mut self, actor: SaleId, command: Service) -> Result<()> {
        let Some(sale) = self.actors.get_mut(actor)? else {
            return Ok(());
        };
        let is_start = matches!(command, Service::Resolve { .. });
        let (before, acknowledged) = (sale.protocol().serial, acknowledged_peer(&command));
        apply_with_imports(sale, actor, command)?;
        // An organiser can have thousands of channels, so decode only the first packets that are new.
        for (peer, queue) in &sale.protocol().outgoing {
            if let Some(first) = queue.front()
                && (is_start || first.serial > before || acknowledged == Some(*peer))
            {
                self.due.insert((priority_of(first), actor, *peer));
            }
        }
        Ok(())
    }

    /// Releases the imports that no transaction has reached, and returns the notes.
    fn finish(self) -> Result<Vec<String>> {
        let mut notes = Vec::new();
        for (id, actor) in self.open {
            let record = self.actors.get(actor)?.and_then(|it| it.protocol().transaction(id));
            notes.extend(record.map(|it| {
                let work = name_work(it.plan.work.name(), &AffectedOrder::list(&it.plan.orders()));
                let mut note = format!("{work} was in progress, and is now {}", it.status.name());
                if it.status == Status::Committed {
                    note += ". If it sold any, send the tickets again, because their codes may have changed";
                }
                note
            }));
        }
        for actor in self.started {
            if let Some(sale) = self.actors.get_mut(actor)?
                && let Some(abort) = sale.import_command_due(u64::MAX)
            {
                apply_with_imports(sale, actor, abort)?;
                notes.push(format!(
                    "an unfinished import into event {actor} is undone. Import the file again, after any `orders reinstate`"
                ));
            }
            if let Some(sale) = self.actors.get(actor)? {
                let new = sale.protocol().discrepancies.iter().filter(|it| it.serial.epoch == self.epoch);
                notes.extend(new.map(|it| DiscrepancyView::new(actor, sale, it, 0).detail));
            }
        }
        Ok(notes)
    }
}

fn acknowledged_peer(command: &Service) -> Option<SaleId> {
    match command {
        Service::AcknowledgeMessages { peer, .. } => Some(*peer),
        _ => None,
    }
}

/// Applies a command, and then the rows of an import that it has decided.
fn apply_with_imports(sale: &mut Sale, actor: SaleId, command: Service) -> Result<()> {
    let mut next = Some(command);
    while let Some(command) = next {
        let outcome = apply(sale, OPERATOR, command.into());
        ensure!(matches!(outcome, Outcome::Done(_)), "cannot resolve the work of actor {actor}: {outcome:?}");
        // At the time 0, no import has timed out, so this only continues a decided one.
        next = sale.import_command_due(0);
    }
    Ok(())
}
