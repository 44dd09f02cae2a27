//! Wraps every replica's state machine, and checks that all replicas apply the same entry at each index, across
//! restarts. Only a forced takeover may replace entries, and only within the period that its operator accepted.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use async_trait::async_trait;
use bytes::Bytes;
use futures::future::BoxFuture;
use onsale_actors::{SaleMachines, Sales};
use onsale_cluster::group::Group;
use onsale_cluster::machine::{Committed, Encode, Machine, MachineError, Machines};
use onsale_log::peer::v1::Inventory;
use onsale_map::{GroupId, Term};
use xxhash_rust::xxh3::xxh3_64;

use super::computer::host_name;
use super::sites::WEST;
use super::trace::Trace;

/// The entries that any replica has applied during the run.
#[derive(Clone, Default)]
pub struct ApplyMonitor {
    state: Arc<Mutex<State>>,
}

#[derive(Default)]
struct State {
    entries: BTreeMap<(GroupId, u64), Entry>,
    violations: Vec<String>,
    /// The last index in each snapshot, by its group and hash.
    snapshots: BTreeMap<(GroupId, u64), u64>,
    /// The period whose entries a forced takeover may lose. It is set when the first site, `WEST`, is lost.
    lost_ms: Option<RangeInclusive<u64>>,
}

struct Entry {
    term: Term,
    digest: u64,
    /// The first host that applied the entry, and when it did.
    first_host: String,
    first_ms: u64,
    payload: Bytes,
}

impl ApplyMonitor {
    /// Returns a node's state machines, wrapped so that they report to this monitor.
    pub(crate) fn machines(&self, sales: Arc<Sales>, host: &str, trace: &Trace) -> Arc<dyn Machines> {
        Arc::new(MonitoredMachines {
            machines: SaleMachines(sales),
            monitor: self.clone(),
            host: host.to_owned(),
            trace: trace.clone(),
        })
    }

    pub fn violations(&self) -> Vec<String> {
        self.lock().violations.clone()
    }

    /// Returns every applied entry as `(group, index, payload)`, in each group's log order.
    pub fn entries(&self) -> Vec<(GroupId, u64, Bytes)> {
        let state = self.lock();
        let entries = state.entries.iter();
        entries.map(|((group, index), entry)| (*group, *index, entry.payload.clone())).collect()
    }

    /// Returns a group's log, with the simulated time at which each entry was first applied.
    pub(crate) fn log_of(&self, group: GroupId) -> Vec<(u64, Committed)> {
        let (state, mut term) = (self.lock(), 0);
        let log = state.entries.range((group, 0)..=(group, u64::MAX));
        // What a forced takeover has lost stays behind the end of the new history, with a lower term.
        log.take_while(|(_, entry)| std::mem::replace(&mut term, entry.term) <= entry.term)
            .map(|(&(group, index), entry)| {
                let (term, payload) = (entry.term, entry.payload.clone());
                (entry.first_ms, Committed { group, term, index, payload })
            })
            .collect()
    }

    /// Returns the simulated time that a forced takeover may lose, once the first site is lost.
    pub(crate) fn lost_ms(&self) -> Option<RangeInclusive<u64>> {
        self.lock().lost_ms.clone()
    }

    /// Ends the first site's history.
    pub(crate) fn lose_site(&self, now_ms: u64) {
        self.lock().lost_ms = Some(now_ms..=now_ms);
    }

    /// Allows the loss of entries that the first site applied since this time.
    pub(crate) fn accept_loss(&self, since_ms: u64) {
        if let Some(lost_ms) = &mut self.lock().lost_ms {
            *lost_ms = since_ms.min(*lost_ms.start())..=*lost_ms.end();
        }
    }

    /// Compares an entry with what other replicas applied at its index. `last` is the previous index on this replica.
    fn check_entry(&self, host: &str, now_ms: u64, entry: &Committed, last: u64) {
        let mut state = self.lock();
        let digest = xxh3_64(&entry.payload);
        let Committed { group, term, index, .. } = *entry;
        if index <= last {
            state.violations.push(format!("{host} was delivered index {index} of group {group} after {last}"));
        }
        if let Some(lost_ms) = state.lost_ms.clone() {
            // The lost site's history has ended, so whatever its nodes still apply is irrelevant.
            if WEST.nodes.iter().any(|id| host_name(*id) == host) {
                return;
            }
            // The new history has skipped these entries, or has another in their place.
            for at in last + 1..=index {
                let existing = state.entries.get(&(group, at));
                let Some(lost) = existing.filter(|existing| at < index || existing.term != term) else {
                    continue;
                };
                let first_ms = lost.first_ms;
                state.entries.remove(&(group, at));
                if !lost_ms.contains(&first_ms) {
                    state.violations.push(format!(
                        "{host} lacks index {at} of group {group} from {first_ms} ms; only {lost_ms:?} may be lost"
                    ));
                }
            }
        }
        match state.entries.get(&(group, index)) {
            None => {
                let first_host = host.to_owned();
                let entry = Entry { term, digest, first_host, first_ms: now_ms, payload: entry.payload.clone() };
                state.entries.insert((group, index), entry);
            }
            Some(existing) if existing.term == term && existing.digest == digest => {}
            Some(existing) => {
                let Entry { term: other_term, digest: other, first_host, .. } = existing;
                let violation = format!(
                    "index {index} of group {group}: {host} applied term {term} {digest:016x}, \
                     {first_host} applied term {other_term} {other:016x}"
                );
                state.violations.push(violation);
            }
        }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

struct MonitoredMachines {
    machines: SaleMachines,
    monitor: ApplyMonitor,
    host: String,
    trace: Trace,
}

impl Machines for MonitoredMachines {
    fn machine(&self, group: GroupId, handle: Arc<dyn Group>) -> Arc<dyn Machine> {
        Arc::new(MonitoredMachine {
            group,
            machine: self.machines.machine(group, handle),
            monitor: self.monitor.clone(),
            host: self.host.clone(),
            trace: self.trace.clone(),
            last: Mutex::new(0),
        })
    }
}

struct MonitoredMachine {
    group: GroupId,
    machine: Arc<dyn Machine>,
    monitor: ApplyMonitor,
    host: String,
    trace: Trace,
    /// The last index delivered or restored in this incarnation.
    last: Mutex<u64>,
}

impl MonitoredMachine {
    fn last(&self) -> MutexGuard<'_, u64> {
        self.last.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn event(&self, kind: &str, detail: std::fmt::Arguments<'_>) {
        let group = self.group;
        self.trace.event(&self.host, kind, format_args!("g{group} {detail}"));
    }
}

#[async_trait]
impl Machine for MonitoredMachine {
    async fn deliver(&self, entry: Committed) -> Result<(), MachineError> {
        let (term, index, length) = (entry.term, entry.index, entry.payload.len());
        self.event("apply", format_args!("t{term} i{index} {length} B"));
        {
            let mut last = self.last();
            let now_ms = self.trace.now().as_millis() as u64;
            self.monitor.check_entry(&self.host, now_ms, &entry, *last);
            *last = index;
        }
        self.machine.deliver(entry).await
    }

    async fn snapshot(&self) -> Result<BoxFuture<'static, Result<Encode, MachineError>>, MachineError> {
        self.event("snapshot", format_args!(""));
        let (monitor, group, last) = (self.monitor.clone(), self.group, *self.last());
        let pending = self.machine.snapshot().await?;
        Ok(Box::pin(async move {
            let encode = pending.await?;
            let recording: Encode = Box::new(move || {
                let bytes = encode();
                let key = (group, xxh3_64(&bytes));
                monitor.lock().snapshots.entry(key).or_insert(last);
                bytes
            });
            Ok(recording)
        }))
    }

    async fn digest(&self) -> Result<BoxFuture<'static, Result<u64, MachineError>>, MachineError> {
        self.machine.digest().await
    }

    async fn restore(&self, snapshot: Bytes) -> Result<(), MachineError> {
        self.event("restore", format_args!("{} B", snapshot.len()));
        // Resume from the snapshot's last index, so that the entries it covers do not count as skipped.
        let key = (self.group, xxh3_64(&snapshot));
        let restored = self.monitor.lock().snapshots.get(&key).copied();
        let last = restored.unwrap_or(0).max(*self.last());
        *self.last() = last;
        self.machine.restore(snapshot).await
    }

    async fn inventory(&self, incoming: Vec<Bytes>) -> Inventory {
        self.machine.inventory(incoming).await
    }

    fn backlog(&self) -> u64 {
        self.machine.backlog()
    }

    async fn prepare_transfer(&self) {
        self.machine.prepare_transfer().await;
    }

    async fn lead(&self, term: Option<Term>) {
        match term {
            Some(term) => self.event("lead", format_args!("t{term}")),
            None => self.event("follow", format_args!("")),
        }
        self.machine.lead(term).await;
    }
}
