//! Looks over the shoulder of every replica: what is delivered at an index of a group must be the
//! same on all of them, in every incarnation, for ever. Only a forced takeover may replace entries, and only those
//! from the moment on that its operator accepted.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use actors::{SaleMachines, Sales};
use async_trait::async_trait;
use bytes::Bytes;
use cluster::group::Group;
use cluster::machine::{Committed, Encode, Machine, MachineFault, Machines};
use cluster::types::{GroupId, Term};
use futures::future::BoxFuture;
use proto::cluster::v1::Inventory;
use xxhash_rust::xxh3::xxh3_64;

use super::computer::name;
use super::sites::WEST;
use super::trace::Trace;

/// What all replicas of a run applied.
#[derive(Clone, Default)]
pub struct Witness {
    seen: Arc<Mutex<Seen>>,
}

#[derive(Default)]
struct Seen {
    entries: BTreeMap<(GroupId, u64), Entry>,
    violations: Vec<String>,
    restores: u64,
    /// The last index in each snapshot, by its group and hash.
    snapshots: BTreeMap<(GroupId, u64), u64>,
    lost_ms: Option<RangeInclusive<u64>>,
}

struct Entry {
    term: Term,
    digest: u64,
    first: String,
    first_ms: u64,
    payload: Bytes,
}

impl Witness {
    /// The machines of a node's sales, watched.
    pub fn machines(&self, sales: Arc<Sales>, host: &str, trace: &Trace) -> Arc<dyn Machines> {
        Arc::new(WatchedMachines {
            machines: SaleMachines(sales),
            witness: self.clone(),
            host: host.to_owned(),
            trace: trace.clone(),
        })
    }

    pub fn violations(&self) -> Vec<String> {
        self.lock().violations.clone()
    }

    /// What was delivered anywhere, in the sequence of each group's log.
    pub fn entries(&self) -> Vec<(GroupId, u64, Bytes)> {
        let seen = self.lock();
        let entries = seen.entries.iter();
        entries
            .map(|((group, index), entry)| (*group, *index, entry.payload.clone()))
            .collect()
    }

    /// States replaced by a snapshot, at a start or by a leader.
    pub fn restores(&self) -> u64 {
        self.lock().restores
    }

    /// Returns the simulated time that a forced takeover may lose, once the first site is lost.
    pub fn lost_ms(&self) -> Option<RangeInclusive<u64>> {
        self.lock().lost_ms.clone()
    }

    /// Ends the first site's history.
    pub fn lose_site(&self, now_ms: u64) {
        self.lock().lost_ms = Some(now_ms..=now_ms);
    }

    /// Allows the loss of what the first site did from a moment on.
    pub fn accept_loss(&self, since_ms: u64) {
        if let Some(lost_ms) = &mut self.lock().lost_ms {
            *lost_ms = since_ms.min(*lost_ms.start())..=*lost_ms.end();
        }
    }

    fn delivered(&self, host: &str, now_ms: u64, entry: &Committed, last: u64) {
        let mut seen = self.lock();
        let digest = xxh3_64(&entry.payload);
        let Committed {
            group, term, index, ..
        } = *entry;
        if index <= last {
            seen.violations.push(format!(
                "{host} was delivered index {index} of group {group} after {last}"
            ));
        }
        if let Some(lost_ms) = seen.lost_ms.clone() {
            if WEST.nodes.iter().any(|id| name(*id) == host) {
                return;
            }
            // The new history has skipped these entries, or has another in their place.
            for at in last + 1..=index {
                let known = seen.entries.get(&(group, at));
                let Some(lost) = known.filter(|known| at < index || known.term != term) else {
                    continue;
                };
                let first_ms = lost.first_ms;
                seen.entries.remove(&(group, at));
                if !lost_ms.contains(&first_ms) {
                    seen.violations.push(format!(
                        "{host} lacks index {at} of group {group} from {first_ms} ms; only {lost_ms:?} may be lost"
                    ));
                }
            }
        }
        match seen.entries.get(&(group, index)) {
            None => {
                let first = host.to_owned();
                let entry = Entry {
                    term,
                    digest,
                    first,
                    first_ms: now_ms,
                    payload: entry.payload.clone(),
                };
                seen.entries.insert((group, index), entry);
            }
            Some(known) if known.term == term && known.digest == digest => {}
            Some(known) => {
                let Entry {
                    term: other_term,
                    digest: other,
                    first,
                    ..
                } = known;
                let found = format!(
                    "index {index} of group {group}: {host} applied term {term} {digest:016x}, \
                     {first} applied term {other_term} {other:016x}"
                );
                seen.violations.push(found);
            }
        }
    }

    fn lock(&self) -> MutexGuard<'_, Seen> {
        self.seen.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

struct WatchedMachines {
    machines: SaleMachines,
    witness: Witness,
    host: String,
    trace: Trace,
}

impl Machines for WatchedMachines {
    fn machine(&self, group: GroupId, handle: Arc<dyn Group>) -> Arc<dyn Machine> {
        Arc::new(WatchedMachine {
            group,
            machine: self.machines.machine(group, handle),
            witness: self.witness.clone(),
            host: self.host.clone(),
            trace: self.trace.clone(),
            last: Mutex::new(0),
        })
    }
}

struct WatchedMachine {
    group: GroupId,
    machine: Arc<dyn Machine>,
    witness: Witness,
    host: String,
    trace: Trace,
    /// The last index delivered or restored in this incarnation.
    last: Mutex<u64>,
}

impl WatchedMachine {
    fn last(&self) -> MutexGuard<'_, u64> {
        self.last.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn event(&self, kind: &str, what: std::fmt::Arguments<'_>) {
        let group = self.group;
        self.trace
            .event(&self.host, kind, format_args!("g{group} {what}"));
    }
}

#[async_trait]
impl Machine for WatchedMachine {
    async fn deliver(&self, entry: Committed) -> Result<(), MachineFault> {
        let (term, index, length) = (entry.term, entry.index, entry.payload.len());
        self.event("apply", format_args!("t{term} i{index} {length} B"));
        {
            let mut last = self.last();
            let now_ms = self.trace.now().as_millis() as u64;
            self.witness.delivered(&self.host, now_ms, &entry, *last);
            *last = index;
        }
        self.machine.deliver(entry).await
    }

    async fn snapshot(
        &self,
    ) -> Result<BoxFuture<'static, Result<Encode, MachineFault>>, MachineFault> {
        self.event("snapshot", format_args!(""));
        let (witness, group, last) = (self.witness.clone(), self.group, *self.last());
        let taking = self.machine.snapshot().await?;
        Ok(Box::pin(async move {
            let encode = taking.await?;
            let noting: Encode = Box::new(move || {
                let bytes = encode();
                let key = (group, xxh3_64(&bytes));
                witness.lock().snapshots.entry(key).or_insert(last);
                bytes
            });
            Ok(noting)
        }))
    }

    async fn digest(&self) -> Result<BoxFuture<'static, Result<u64, MachineFault>>, MachineFault> {
        self.machine.digest().await
    }

    async fn restore(&self, snapshot: Bytes) -> Result<(), MachineFault> {
        self.event("restore", format_args!("{} B", snapshot.len()));
        self.witness.lock().restores += 1;
        let key = (self.group, xxh3_64(&snapshot));
        let restored = self.witness.lock().snapshots.get(&key).copied();
        let last = restored.unwrap_or(0).max(*self.last());
        *self.last() = last;
        self.machine.restore(snapshot).await
    }

    async fn inventory(&self, coming: Vec<Bytes>) -> Inventory {
        self.machine.inventory(coming).await
    }

    fn behind(&self) -> u64 {
        self.machine.behind()
    }

    async fn lead(&self, term: Option<Term>) {
        match term {
            Some(term) => self.event("lead", format_args!("t{term}")),
            None => self.event("follow", format_args!("")),
        }
        self.machine.lead(term).await;
    }
}
