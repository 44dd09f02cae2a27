//! The Raft state machine of a group of sales. It splits each committed entry into per-sale *parts*, and delivers them
//! to the sales' actors. It also creates and deletes sales, and builds the group's snapshots and digests.

pub(super) mod copies;
mod forecast;
mod recency;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use async_trait::async_trait;
use bytes::Bytes;
use futures::future::{BoxFuture, Shared};
use futures::{FutureExt as _, TryStreamExt as _};
use onsale_cluster::group::Group;
use onsale_cluster::machine::{ByteStream, Captured, Committed, Encode, Machine, MachineError};
use onsale_core::features::Feature;
use onsale_core::ids::SaleId;
use onsale_domain::Sale;
use onsale_domain::command::CommandKind;
use onsale_domain::sale::audit_log::AuditLog;
use onsale_log::peer::v1::Inventory;
use onsale_log::v1 as log;
use onsale_map::level::Level;
use onsale_map::{GroupId, Term, level, sale_index};
use prost::Message as _;
use tokio::sync::{Mutex, oneshot};
use xxhash_rust::xxh3::Xxh3;

use self::copies::{Copies, MoveState};
use self::forecast::Forecast;
use self::recency::Recency;
use super::deleted::DeletedSales;
use super::level::GroupLevel;
use super::snapshot::{GroupReader, bad_snapshot, capture_group, unreadable_archive};
use super::{AuditScope, CreateFailure, Sales};
use crate::codec::entry::CommandsPart;
use crate::codec::record::{Records, kind_number};
use crate::codec::{rules, venue};
use crate::sale::{Creation, Delivery, DeliveryBody, Origin, ReadFailure, SaleHandle, SpawnArgs, spawn};

/// An entry of this age is being replayed, and no caller waits for it.
const REPLAY_AGE_MS: u64 = 30_000;
/// The bytes that are replayed between two rounds of archiving.
const REPLAY_ROUND_BYTES: u64 = 4 << 20;

/// The sales of one replica of a group. Its registry is modified only in log order.
pub struct GroupSales {
    group: GroupId,
    handle: Arc<dyn Group>,
    sales: Arc<Sales>,
    /// The log level as of the last delivered entry.
    level: GroupLevel,
    is_leader: AtomicBool,
    /// Whether a proposal to raise the level is in flight.
    raising: Arc<AtomicBool>,
    /// The index of the last entry that erased personal data.
    erased_index: AtomicU64,
    /// Whether this group has ever taken part in a move.
    has_moves: AtomicBool,
    delivered_bytes: AtomicU64,
    registry: Mutex<Registry>,
}

#[derive(Default)]
struct Registry {
    sales: BTreeMap<SaleId, SaleHandle>,
    /// Each sale's digest, cached until its next delivery, so that a group's digest does not wake thousands of idle
    /// sales.
    digests: BTreeMap<SaleId, SaleDigest>,
    recency: Recency,
    deleted: DeletedSales,
    /// The state of the sales that move between this group and others.
    copies: Copies,
    term: Option<Term>,
}

type SaleDigest = Shared<oneshot::Receiver<u64>>;

impl Registry {
    /// Returns the digests of all sales as of the last delivered entry, in order of ID.
    async fn digests(&mut self) -> Result<Vec<(SaleId, SaleDigest)>, MachineError> {
        let mut digests = Vec::with_capacity(self.sales.len());
        for (id, sale) in &self.sales {
            let digest = match self.digests.get(id) {
                Some(cached) => cached.clone(),
                None => {
                    let pending = sale.digest().await?.shared();
                    self.digests.insert(*id, pending.clone());
                    pending
                }
            };
            digests.push((*id, digest));
        }
        Ok(digests)
    }
}

impl GroupSales {
    pub(super) fn new(group: GroupId, handle: Arc<dyn Group>, sales: Arc<Sales>) -> GroupSales {
        GroupSales {
            group,
            handle,
            sales,
            level: GroupLevel::default(),
            is_leader: AtomicBool::new(false),
            raising: Arc::default(),
            erased_index: AtomicU64::new(0),
            has_moves: AtomicBool::new(false),
            delivered_bytes: AtomicU64::new(0),
            registry: Mutex::default(),
        }
    }

    /// Proposes to raise the group to the cluster's log level, if this node leads it.
    pub(super) fn raise_level(&self, target: Level) {
        let Some(raise) = level::to_proto(target) else {
            return;
        };
        if self.level.get() >= target
            || !self.is_leader.load(Ordering::Acquire)
            || self.raising.swap(true, Ordering::AcqRel)
        {
            return;
        }
        let body = log::part::Body::RaiseLevel(raise);
        // The entry concerns no sale and has no caller, so both IDs are 0.
        let entry = self.sales.entry(SaleId(0), 0, body);
        let raising = Arc::clone(&self.raising);
        // If this fails, the next tick retries.
        let reply = Box::new(move |_| raising.store(false, Ordering::Release));
        let term = self.handle.leadership().term;
        if self.handle.propose(term, entry, reply).is_err() {
            self.raising.store(false, Ordering::Release);
        }
    }

    /// Returns whether the group's level lets its sales propose.
    pub(super) fn is_served(&self) -> bool {
        self.level.get() >= self.sales.served_level.get()
    }

    /// Returns the term in which the group's sales lead, if they do.
    fn sales_term(&self, registry: &Registry) -> Option<Term> {
        registry.term.filter(|_| self.is_served() && !self.sales.is_stopped.load(Ordering::Acquire))
    }

    pub(super) async fn republish_term(&self) {
        let registry = self.registry.lock().await;
        if registry.term.is_some() {
            self.publish_term(&registry).await;
        }
    }

    async fn publish_term(&self, registry: &Registry) {
        let term = self.sales_term(registry);
        for sale in registry.sales.values() {
            if sale.set_leader_term(term).await.is_err() {
                tracing::error!(group = self.group, sale = sale.id().0, "a sale actor has stopped");
            }
        }
    }

    pub(crate) fn group(&self) -> GroupId {
        self.group
    }

    /// Returns the audit logs of the wanted sales, after confirming leadership.
    pub(super) async fn audit_logs(
        &self,
        scope: AuditScope,
        wanted: impl Fn(SaleId) -> bool,
    ) -> Result<Vec<(SaleId, Arc<AuditLog>)>, ReadFailure> {
        self.handle.read_barrier().await?;
        let registry = self.registry.lock().await;
        let deleted = registry.deleted.iter().filter(|(id, _)| scope != AuditScope::Undeleted && wanted(*id));
        let mut audit_logs: Vec<_> = deleted.cloned().collect();
        let live = registry.sales.values().filter(|sale| wanted(sale.id()));
        // Skip copies that a move has stopped (`fenced_by` is its number), because the sale may have advanced in
        // another group.
        let live = live.filter(|sale| registry.copies.get(sale.id()).fenced_by == 0);
        let live: Vec<SaleHandle> = live.cloned().collect();
        drop(registry);
        for sale in live {
            match sale.peek(Sale::audit_log).await {
                Err(ReadFailure::Frozen) if scope == AuditScope::Unfrozen => {}
                read => audit_logs.push((sale.id(), Arc::new(read?))),
            }
        }
        Ok(audit_logs)
    }

    async fn deliver_part(&self, registry: &mut Registry, index: u64, part: log::Part) -> Result<(), MachineError> {
        let log::Part { sale_id, at_ms, proposer, proposal, body } = part;
        let sale = SaleId(sale_id);
        let body = match body {
            Some(log::part::Body::Commands(log::Commands { count, records })) => {
                self.check_records(index, &records)?;
                DeliveryBody::Commands { count, records }
            }
            Some(log::part::Body::Document(document)) => {
                check_kind(document.kind).map_err(|why| MachineError::Unreadable { index, why })?;
                DeliveryBody::Document(Box::new(document))
            }
            Some(log::part::Body::ReleaseSale(log::ReleaseSale {})) => DeliveryBody::Unfreeze,
            Some(log::part::Body::RaiseLevel(raise)) => {
                let raised = level::from_proto(Some(&raise))
                    .map_err(|error| MachineError::Unreadable { index, why: error.to_string() })?;
                let was_served = self.is_served();
                self.level.raise(raised);
                if !was_served && self.sales_term(registry).is_some() {
                    self.publish_term(registry).await;
                }
                return Ok(());
            }
            Some(log::part::Body::CreateSale(create)) => {
                let created = self.create(registry, index, sale, create).await;
                self.sales.report_creation(proposer, proposal, created);
                return Ok(());
            }
            Some(log::part::Body::DeleteSale(log::DeleteSale { principal })) => {
                return self.delete(registry, index, at_ms, sale, principal.to_vec()).await;
            }
            Some(log::part::Body::MoveStep(step)) => {
                return self.apply_step(registry, index, at_ms, sale, step).await;
            }
            None => {
                // This version does not know the kind of part. Skipping it would cause divergence, so stop.
                let why = NEWER_VERSION_ERROR.to_owned();
                return Err(MachineError::Unreadable { index, why });
            }
        };
        let delivery = Delivery { index, at_ms, proposer, proposal, level: self.level.get(), body, committed_at: None };
        self.enqueue(registry, sale, delivery).await
    }

    /// Delivers an entry that has only commands. `parts` borrow from `payload`.
    async fn deliver_commands(
        &self,
        index: u64,
        payload: &Bytes,
        parts: Vec<CommandsPart<'_>>,
    ) -> Result<(), MachineError> {
        let mut registry = self.registry.lock().await;
        let sales = parts.iter().filter_map(|part| registry.sales.get(&SaleId(part.sale_id)));
        // Do all lookups before prefetching, so that the cache misses overlap.
        let sales: Vec<&SaleHandle> = sales.collect();
        for sale in &sales {
            sale.shared.prefetch();
        }
        for part in parts {
            self.check_records(index, part.records)?;
            let delivery = Delivery {
                index,
                at_ms: part.at_ms,
                proposer: part.proposer,
                proposal: part.proposal,
                level: self.level.get(),
                body: DeliveryBody::Commands { count: part.count, records: payload.slice_ref(part.records) },
                committed_at: None,
            };
            self.enqueue(&mut registry, SaleId(part.sale_id), delivery).await?;
        }
        Ok(())
    }

    /// Fails on an unknown kind of command, and records the entry's index if it erases personal data.
    fn check_records(&self, index: u64, records: &[u8]) -> Result<(), MachineError> {
        if check_kinds(records).map_err(|why| MachineError::Unreadable { index, why })? {
            self.erased_index.store(index, Ordering::Release);
        }
        Ok(())
    }

    /// Queues a delivery for its sale, with the group's log index converted to the sale's.
    async fn enqueue(&self, registry: &mut Registry, sale: SaleId, mut delivery: Delivery) -> Result<(), MachineError> {
        registry.digests.remove(&sale);
        let Some(handle) = registry.sales.get(&sale) else {
            // The sale does not exist here, so the part has no effect and no caller to answer.
            return Ok(());
        };
        registry.recency.record(handle, delivery.index);
        let context = &self.sales.context;
        // Each group numbers its own log. Including `came_by`, the number of the move that brought the sale here, keeps
        // the sale's index rising across moves.
        delivery.index = sale_index(registry.copies.get(sale).came_by, delivery.index);
        // Callers also wait for what this node proposed before it lost the leadership.
        let is_awaited = registry.term.is_some() || delivery.proposer == context.proposer;
        Ok(handle.deliver(delivery, is_awaited, &context.active).await?)
    }

    /// Creates a sale. The outcome depends only on the venue and rules, so all replicas agree.
    async fn create(
        &self,
        registry: &mut Registry,
        index: u64,
        id: SaleId,
        create: log::CreateSale,
    ) -> Result<(), CreateFailure> {
        if registry.sales.contains_key(&id) || registry.copies.is_arriving(id) {
            return Ok(());
        }
        let log::CreateSale { layout, venue: plan, rules: sale_rules, hash_seed } = create;
        let invalid = |reason: &str| CreateFailure::Invalid(reason.to_owned());
        let level = self.level.get();
        let (mut sale, layout) = if id.is_organiser() && plan.is_none() {
            let name = str::from_utf8(&layout).map_err(|_| invalid("name"))?;
            let organiser = Sale::named_organiser(name, hash_seed);
            (organiser.map_err(|_| invalid("venue"))?, Bytes::new())
        } else {
            let plan = plan.as_ref().and_then(venue::from_proto).ok_or_else(|| invalid("venue"))?;
            let sale_rules = sale_rules.as_ref().and_then(rules::from_proto).ok_or_else(|| invalid("rules"))?;
            let result = catch_unwind(AssertUnwindSafe(|| Sale::new(&plan, sale_rules, hash_seed, level)))
                .map_err(|_| invalid("the sale's logic panicked"))?;
            let sale = result.map_err(|error| CreateFailure::Invalid(format!("{error:?}")))?;
            (sale, layout)
        };
        // An organiser starts at the first level that has organisers.
        sale.raise_level(level);
        let args = SpawnArgs {
            id,
            creation: Arc::new(Creation { layout }),
            applied_index: index,
            level: self.level.clone(),
            origin: Origin::Created(Box::new(sale)),
        };
        self.spawn_sale(registry, args).await.map_err(|_| CreateFailure::Unknown)
    }

    /// Deletes a sale if it is unused, and keeps its audit log. Every replica decides on the same state.
    async fn delete(
        &self,
        registry: &mut Registry,
        index: u64,
        at_ms: u64,
        id: SaleId,
        principal: Vec<u8>,
    ) -> Result<(), MachineError> {
        let is_fenced = registry.copies.get(id).fenced_by > 0;
        let Some(handle) = registry.sales.get(&id).filter(|_| !is_fenced) else {
            return Ok(());
        };
        let part = handle.loaded_part().await?;
        if part.body.is_unused() {
            if Feature::PastPeriods.is_active_at(self.level.get())
                && handle.read(|sale| sale.has_financial_records()).await?
            {
                return Ok(());
            }
            let audit_log = handle.read(move |sale| sale.final_audit_log(at_ms, principal)).await?;
            registry.deleted.add(id, audit_log);
            // The vault holds personal data, which must now be removed from the log and snapshots too.
            if part.body.has_vault() {
                self.erased_index.store(index, Ordering::Release);
            }
            self.remove(registry, id);
        }
        Ok(())
    }

    /// Replaces the state with a snapshot that has been read to its end.
    async fn install(&self, reader: GroupReader<'_>) -> Result<(), MachineError> {
        let (parts, rest) = reader.finish()?;
        let log::GroupSnapshot { sales: _, log_level, retired: deleted, erased_index, moved, arrivals } = rest;
        let level = level::from_proto(log_level.as_ref()).map_err(bad_snapshot)?;
        let deleted = DeletedSales::read(&deleted)
            .ok_or_else(|| bad_snapshot("the audit logs of deleted sales are not valid"))?;
        // Everything has been validated, so a bad snapshot cannot leave a partly restored state.
        let mut registry = self.registry.lock().await;
        registry.deleted = deleted;
        self.level.raise(level);
        self.erased_index.store(erased_index, Ordering::Release);
        registry.digests.clear();
        registry.recency.clear();
        let restored = BTreeSet::from_iter(parts.iter().map(|part| part.sale));
        let is_gone = |id: &SaleId| !restored.contains(id);
        let removed: Vec<SaleId> = registry.sales.keys().copied().filter(is_gone).collect();
        for id in removed {
            self.remove(&mut registry, id);
        }
        registry.copies = Copies::from_proto(&moved, arrivals, &self.sales);
        self.has_moves.store(!registry.copies.is_empty(), Ordering::Release);
        for part in parts {
            match registry.sales.get(&part.sale).cloned() {
                Some(handle) => {
                    handle.restore(part).await?;
                    self.publish_fence(&registry, &handle).await?;
                }
                None => {
                    let args = SpawnArgs {
                        id: part.sale,
                        creation: part.creation,
                        applied_index: part.applied_index,
                        level: self.level.clone(),
                        origin: Origin::Restored(part.body, part.feed_marks),
                    };
                    self.spawn_sale(&mut registry, args).await?;
                }
            }
        }
        Ok(())
    }

    /// Lets archiving keep up while old entries are replayed, which can finish sales much faster than a timer notices.
    async fn pace_replay(&self, payload: &Bytes) {
        let len = payload.len() as u64;
        if self.delivered_bytes.fetch_add(len, Ordering::Relaxed) % REPLAY_ROUND_BYTES + len < REPLAY_ROUND_BYTES {
            return;
        }
        let clock = &self.sales.context.clock;
        let parts = log::Entry::decode(payload.clone()).unwrap_or_default().parts;
        let age_ms = parts.first().map_or(0, |it| clock.now_ms().saturating_sub(it.at_ms));
        if !self.is_leader() && (age_ms > REPLAY_AGE_MS || !clock.is_set()) {
            Box::pin(self.sales.archive_excess(|_| 0)).await;
        }
    }

    fn remove(&self, registry: &mut Registry, id: SaleId) {
        registry.recency.clear();
        registry.digests.remove(&id);
        registry.copies.set(id, MoveState::default());
        if let Some(handle) = registry.sales.remove(&id) {
            self.sales.remove(&handle);
        }
    }

    async fn spawn_sale(&self, registry: &mut Registry, args: SpawnArgs) -> Result<(), MachineError> {
        let context = self.sales.context.clone();
        let supervisor = self.sales.supervisor.clone();
        let handle =
            spawn(args, context, Arc::clone(&self.handle), supervisor).await.map_err(|_| MachineError::Stopped)?;
        if let Some(term) = self.sales_term(registry) {
            handle.set_leader_term(Some(term)).await?;
        }
        registry.sales.insert(handle.id(), handle.clone());
        registry.recency.clear();
        self.publish_fence(registry, &handle).await
    }
}

/// The error with which a replica stops at an entry that it does not understand.
const NEWER_VERSION_ERROR: &str = "a later version of onsale wrote it: start that version on this node";

/// Fails on a record of an unknown kind, because a replica that skipped it would diverge from those that applied it. A
/// malformed record of a known kind is safe, because every version rejects it.
///
/// Returns whether one of the records erases personal data.
fn check_kinds(records: &[u8]) -> Result<bool, String> {
    let mut erases = false;
    for number in Records::new(records).map(kind_number) {
        match CommandKind::from_number(number) {
            Some(kind) => erases |= kind.erases(),
            None => check_kind(number.into())?,
        }
    }
    Ok(erases)
}

fn check_kind(number: u32) -> Result<(), String> {
    match u8::try_from(number).ok().and_then(CommandKind::from_number) {
        Some(_) => Ok(()),
        None => Err(format!("a command of kind {number}: {NEWER_VERSION_ERROR}")),
    }
}

/// Detects unknown fields by their length, since decoding drops them. Entries that contain only commands are skipped
/// for speed; `check_kinds` covers those.
fn has_unknown_fields(entry: &log::Entry, len: usize) -> bool {
    let is_commands = |part: &log::Part| matches!(part.body, Some(log::part::Body::Commands(_)));
    !entry.parts.iter().all(is_commands) && entry.encoded_len() != len
}

#[async_trait]
impl Machine for GroupSales {
    async fn deliver(&self, entry: Committed) -> Result<(), MachineError> {
        let Committed { group: _, term: _, index, payload } = entry;
        self.pace_replay(&payload).await;
        if let Some(parts) = CommandsPart::parse_entry(&payload) {
            return self.deliver_commands(index, &payload, parts).await;
        }
        let unreadable = |why: String| MachineError::Unreadable { index, why };
        let len = payload.len();
        let entry = log::Entry::decode(payload).map_err(|error| unreadable(error.to_string()))?;
        if has_unknown_fields(&entry, len) {
            return Err(unreadable(NEWER_VERSION_ERROR.to_owned()));
        }
        let mut registry = self.registry.lock().await;
        for part in entry.parts {
            self.deliver_part(&mut registry, index, part).await?;
        }
        Ok(())
    }

    async fn snapshot(&self) -> Result<BoxFuture<'static, Result<Encode, MachineError>>, MachineError> {
        let pending = self.capture().await?;
        Ok(Box::pin(async move {
            // Encode now, while an unreadable archive file can still be reported as an error.
            let state = pending.await?;
            let pieces = (0..usize::MAX).map_while(&*state);
            let pieces: Result<Vec<Bytes>, MachineError> =
                pieces.map(|piece| piece?.into_bytes().map_err(unreadable_archive)).collect();
            pieces.map(|pieces| Box::new(move || Bytes::from(pieces.concat())) as Encode)
        }))
    }

    async fn capture(&self) -> Result<BoxFuture<'static, Result<Captured, MachineError>>, MachineError> {
        let registry = self.registry.lock().await;
        let (level, erased_index) = (self.level.get(), self.erased());
        let deleted = registry.deleted.clone();
        let (moved, arrivals) = registry.copies.to_proto();
        // Ask every actor for its state while the registry is locked, so that all capture the same log position.
        let mut parts = Vec::with_capacity(registry.sales.len());
        for sale in registry.sales.values() {
            parts.push(sale.request_snapshot_part().await?);
        }
        Ok(Box::pin(async move {
            let mut images = Vec::with_capacity(parts.len());
            for part in parts {
                images.push(part.await.map_err(|_| MachineError::Stopped)?);
            }
            let rest = move || log::GroupSnapshot {
                sales: Vec::new(),
                log_level: level::to_proto(level),
                retired: deleted.write(),
                erased_index,
                moved: moved.clone(),
                arrivals: arrivals.clone(),
            };
            Ok(capture_group(images, level, rest))
        }))
    }

    async fn restore(&self, snapshot: Bytes) -> Result<(), MachineError> {
        let mut reader = GroupReader::new(&self.sales.context);
        reader.push(&snapshot)?;
        self.install(reader).await
    }

    async fn restore_from(&self, mut state: ByteStream) -> io::Result<()> {
        let mut reader = GroupReader::new(&self.sales.context);
        while let Some(chunk) = state.try_next().await? {
            reader.push(&chunk).map_err(io::Error::other)?;
        }
        self.install(reader).await.map_err(io::Error::other)
    }

    async fn digest(&self) -> Result<BoxFuture<'static, Result<u64, MachineError>>, MachineError> {
        let mut registry = self.registry.lock().await;
        let (digests, deleted) = (registry.digests().await?, registry.deleted.digest());
        let copies = registry.copies.digest();
        Ok(Box::pin(async move {
            let mut hasher = Xxh3::new();
            for (sale, digest) in digests {
                let digest = digest.await.map_err(|_| MachineError::Stopped)?;
                hasher.update(&sale.0.to_le_bytes());
                hasher.update(&digest.to_le_bytes());
            }
            for digest in deleted.into_iter().chain(copies) {
                hasher.update(&digest.to_le_bytes());
            }
            Ok(hasher.digest())
        }))
    }

    fn erased(&self) -> u64 {
        self.erased_index.load(Ordering::Acquire)
    }

    fn backlog(&self) -> u64 {
        let mut max = 0;
        self.sales.context.active.for_each(|sale| {
            if sale.group() == self.group {
                max = sale.unapplied_entries().max(max);
            }
        });
        max
    }

    /// Lists the sales that the group will have once the `unapplied` entries are applied.
    async fn inventory(&self, unapplied: Vec<Bytes>) -> Inventory {
        let mut forecast = Forecast::new(&*self.registry.lock().await);
        for part in unapplied.into_iter().flat_map(log::Entry::decode).flat_map(|entry| entry.parts) {
            forecast.apply(part);
        }
        forecast.inventory()
    }

    async fn prepare_transfer(&self) {
        let sales = Vec::from_iter(self.registry.lock().await.sales.values().cloned());
        crate::outbox_worker::pause(sales).await;
    }

    async fn lead(&self, term: Option<Term>) {
        let mut registry = self.registry.lock().await;
        registry.term = term;
        self.is_leader.store(term.is_some(), Ordering::Release);
        self.publish_term(&registry).await;
    }
}

impl Drop for GroupSales {
    fn drop(&mut self) {
        for handle in self.registry.get_mut().sales.values() {
            self.sales.remove(handle);
        }
    }
}
