//! The sales of one group as a replicated machine: hands committed parts to their owners' queues.

pub(super) mod copies;
mod stock;

use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use async_trait::async_trait;
use bytes::Bytes;
use cluster::group::Group;
use cluster::level::{self, Level};
use cluster::machine::{Committed, Encode, Machine, MachineFault};
use cluster::map::sale_index;
use cluster::types::{GroupId, Term};
use domain::Sale;
use domain::audit_log::AuditLog;
use domain::command::CommandKind;
use domain::ids::SaleId;
use futures::FutureExt as _;
use futures::future::{BoxFuture, Shared};
use prost::Message as _;
use proto::cluster::v1::Inventory;
use proto::log::v1 as log;
use tokio::sync::{Mutex, oneshot};
use xxhash_rust::xxh3::Xxh3;

use self::copies::{Copies, Moved};
use self::stock::Stock;
use super::level::GroupLevel;
use super::retired::Retired;
use super::snapshot::{encode_group, part_from_proto};
use super::{AuditScope, CreateFailure, Sales};
use crate::codec::entry::CommandsPart;
use crate::codec::record::{Records, kind_number};
use crate::codec::{rules, venue};
use crate::sale::{
    Body, Creation, Delivery, DeliveryBody, Origin, ReadFailure, SaleHandle, SpawnArgs, spawn,
};

/// One replica's sales of a group. Its registry is touched in log sequence only.
pub struct GroupSales {
    group: GroupId,
    handle: Arc<dyn Group>,
    sales: Arc<Sales>,
    /// That of the group's log, after everything delivered.
    level: GroupLevel,
    leads: AtomicBool,
    /// A part that raises the level is under way.
    raising: Arc<AtomicBool>,
    /// See `Machine::erased`.
    erased: AtomicU64,
    /// A move has reached this group at some time.
    has_moves: AtomicBool,
    registry: Mutex<Registry>,
}

#[derive(Default)]
struct Registry {
    sales: BTreeMap<SaleId, SaleHandle>,
    /// What each sale answered last, or will: asked again only after another delivery, so that
    /// thousands of idle sales are not woken for every digest of their group.
    digests: BTreeMap<SaleId, SaleDigest>,
    retired: Retired,
    copies: Copies,
    term: Option<Term>,
}

type SaleDigest = Shared<oneshot::Receiver<u64>>;

impl Registry {
    /// The digests of all sales after what was delivered so far, in the sequence of their ids.
    async fn digests(&mut self) -> Result<Vec<(SaleId, SaleDigest)>, MachineFault> {
        let mut digests = Vec::with_capacity(self.sales.len());
        for (id, sale) in &self.sales {
            let digest = match self.digests.get(id) {
                Some(known) => known.clone(),
                None => {
                    let asked = sale.digest().await.map_err(|_| MachineFault::Stopped)?;
                    let asked = asked.shared();
                    self.digests.insert(*id, asked.clone());
                    asked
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
            leads: AtomicBool::new(false),
            raising: Arc::default(),
            erased: AtomicU64::new(0),
            has_moves: AtomicBool::new(false),
            registry: Mutex::default(),
        }
    }

    /// On the leader: brings the group's log to the level that the cluster has reached.
    pub(super) fn raise_level(&self, reached: Level) {
        let Some(raise) = level::write(reached) else {
            return;
        };
        if self.level.get() >= reached
            || !self.leads.load(Ordering::Acquire)
            || self.raising.swap(true, Ordering::AcqRel)
        {
            return;
        }
        let entry = self
            .sales
            .entry(SaleId(0), 0, log::part::Body::RaiseLevel(raise));
        let raising = Arc::clone(&self.raising);
        // Raised or not: the next tick looks again.
        let reply = Box::new(move |_| raising.store(false, Ordering::Release));
        let term = self.handle.leadership().term;
        if self.handle.propose(term, entry, reply).is_err() {
            self.raising.store(false, Ordering::Release);
        }
    }

    pub(crate) fn group(&self) -> GroupId {
        self.group
    }

    /// See `Sales::trails`.
    pub(super) async fn trails(
        &self,
        scope: AuditScope,
        wanted: impl Fn(SaleId) -> bool,
    ) -> Result<Vec<(SaleId, Arc<AuditLog>)>, ReadFailure> {
        let proof = self.handle.read_barrier().await;
        proof.map_err(ReadFailure::Unproved)?;
        let registry = self.registry.lock().await;
        let retired = registry.retired.iter();
        let retired = retired.filter(|(id, _)| scope != AuditScope::Undeleted && wanted(*id));
        let mut trails: Vec<_> = retired.cloned().collect();
        let live = registry.sales.values().filter(|sale| wanted(sale.id()));
        let live = live.filter(|sale| registry.copies.of(sale.id()).fenced_by == 0);
        let live: Vec<SaleHandle> = live.cloned().collect();
        drop(registry);
        for sale in live {
            match sale.peek(Sale::trails).await {
                Err(ReadFailure::Frozen) if scope == AuditScope::Unfrozen => {}
                read => trails.push((sale.id(), Arc::new(read?))),
            }
        }
        Ok(trails)
    }

    async fn deliver_part(
        &self,
        registry: &mut Registry,
        index: u64,
        part: log::Part,
    ) -> Result<(), MachineFault> {
        let log::Part {
            sale_id,
            at_ms,
            proposer,
            proposal,
            body,
        } = part;
        let sale = SaleId(sale_id);
        let body = match body {
            Some(log::part::Body::Commands(log::Commands { count, records })) => {
                self.check_records(index, &records)?;
                DeliveryBody::Commands { count, records }
            }
            Some(log::part::Body::Document(document)) => {
                check_kind(document.kind).map_err(|why| MachineFault::Unreadable { index, why })?;
                DeliveryBody::Document(Box::new(document))
            }
            Some(log::part::Body::ReleaseSale(log::ReleaseSale {})) => DeliveryBody::Release,
            Some(log::part::Body::RaiseLevel(raise)) => {
                let raised =
                    level::read(Some(&raise)).map_err(|later| MachineFault::Unreadable {
                        index,
                        why: later.to_string(),
                    })?;
                self.level.raise(raised);
                return Ok(());
            }
            Some(log::part::Body::CreateSale(create)) => {
                let created = self.create(registry, index, sale, create).await;
                self.sales.created(proposer, proposal, created);
                return Ok(());
            }
            Some(log::part::Body::DeleteSale(log::DeleteSale { byline })) => {
                return self
                    .delete(registry, index, at_ms, sale, byline.to_vec())
                    .await;
            }
            Some(log::part::Body::MoveStep(step)) => {
                return self.apply_step(registry, index, at_ms, sale, step).await;
            }
            None => {
                // A kind of part this version does not know: stop rather than skip.
                let why = LATER_VERSION.to_owned();
                return Err(MachineFault::Unreadable { index, why });
            }
        };
        let delivery = Delivery {
            index,
            at_ms,
            proposer,
            proposal,
            level: self.level.get(),
            body,
            committed_at: None,
        };
        self.hand_over(registry, sale, delivery).await
    }

    /// Delivers an entry that has only commands. `parts` borrow from `payload`.
    async fn deliver_commands(
        &self,
        index: u64,
        payload: &Bytes,
        parts: Vec<CommandsPart<'_>>,
    ) -> Result<(), MachineFault> {
        let mut registry = self.registry.lock().await;
        let sales = parts
            .iter()
            .filter_map(|part| registry.sales.get(&SaleId(part.sale_id)));
        // All lookups come first, so that nothing stands between the cache misses.
        let sales: Vec<&SaleHandle> = sales.collect();
        for sale in &sales {
            sale.shared.warm();
        }
        for part in parts {
            self.check_records(index, part.records)?;
            let delivery = Delivery {
                index,
                at_ms: part.at_ms,
                proposer: part.proposer,
                proposal: part.proposal,
                level: self.level.get(),
                body: DeliveryBody::Commands {
                    count: part.count,
                    records: payload.slice_ref(part.records),
                },
                committed_at: None,
            };
            self.hand_over(&mut registry, SaleId(part.sale_id), delivery)
                .await?;
        }
        Ok(())
    }

    fn check_records(&self, index: u64, records: &[u8]) -> Result<(), MachineFault> {
        if check_kinds(records).map_err(|why| MachineFault::Unreadable { index, why })? {
            self.erased.store(index, Ordering::Release);
        }
        Ok(())
    }

    /// Queues a delivery for its sale, with the group's log index converted to the sale's.
    async fn hand_over(
        &self,
        registry: &mut Registry,
        sale: SaleId,
        mut delivery: Delivery,
    ) -> Result<(), MachineFault> {
        registry.digests.remove(&sale);
        let Some(handle) = registry.sales.get(&sale) else {
            // A part for a sale that was never created here is a rejection without anybody to tell.
            return Ok(());
        };
        let around = &self.sales.around;
        delivery.index = sale_index(registry.copies.of(sale).came_by, delivery.index);
        // Callers also wait for what this node proposed before it lost the leadership.
        let is_awaited = registry.term.is_some() || delivery.proposer == around.proposer;
        let queued = handle.deliver(delivery, is_awaited, &around.active).await;
        queued.map_err(|_| MachineFault::Stopped)
    }

    /// Every replica comes to the same decision: the venue and the rules are all there is.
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
        let log::CreateSale {
            layout,
            venue: plan,
            rules: sale_rules,
            hash_seed,
        } = create;
        let invalid = |why: &str| CreateFailure::Invalid(why.to_owned());
        let plan = plan
            .as_ref()
            .and_then(venue::from_proto)
            .ok_or_else(|| invalid("venue"))?;
        let sale_rules = sale_rules
            .as_ref()
            .and_then(rules::from_proto)
            .ok_or_else(|| invalid("rules"))?;
        let made = catch_unwind(AssertUnwindSafe(|| Sale::new(&plan, sale_rules, hash_seed)))
            .map_err(|_| invalid("the sale's logic panicked"))?;
        let mut sale = made.map_err(|fault| CreateFailure::Invalid(format!("{fault:?}")))?;
        sale.raise_level(self.level.get());
        let birth = SpawnArgs {
            id,
            creation: Arc::new(Creation { layout }),
            applied_index: index,
            level: self.level.clone(),
            origin: Origin::Created(Box::new(sale)),
        };
        self.settle(registry, birth)
            .await
            .map_err(|_| CreateFailure::Unknown)
    }

    /// Forgets a sale that nobody has anything of; any other stays. Every replica decides it on the same state.
    async fn delete(
        &self,
        registry: &mut Registry,
        index: u64,
        at_ms: u64,
        id: SaleId,
        byline: Vec<u8>,
    ) -> Result<(), MachineFault> {
        let is_fenced = registry.copies.of(id).fenced_by > 0;
        let Some(handle) = registry.sales.get(&id).filter(|_| !is_fenced) else {
            return Ok(());
        };
        let part = handle
            .awake_part()
            .await
            .map_err(|_| MachineFault::Stopped)?;
        if part.body.is_unused() {
            let trails = handle.read(move |sale| sale.last_trails(at_ms, byline));
            let trails = trails.await.map_err(|_| MachineFault::Stopped)?;
            registry.retired.keep(id, trails);
            if part.body.has_vault() {
                self.erased.store(index, Ordering::Release);
            }
            self.forget(registry, id);
        }
        Ok(())
    }

    fn forget(&self, registry: &mut Registry, id: SaleId) {
        registry.digests.remove(&id);
        registry.copies.set(id, Moved::default());
        if let Some(handle) = registry.sales.remove(&id) {
            self.sales.leave(&handle);
        }
    }

    async fn settle(&self, registry: &mut Registry, birth: SpawnArgs) -> Result<(), MachineFault> {
        let around = self.sales.around.clone();
        let supervisor = self.sales.supervisor.clone();
        let handle = spawn(birth, around, Arc::clone(&self.handle), supervisor)
            .await
            .map_err(|_| MachineFault::Stopped)?;
        if registry.term.is_some() {
            handle
                .lead(registry.term)
                .await
                .map_err(|_| MachineFault::Stopped)?;
        }
        registry.sales.insert(handle.id(), handle.clone());
        self.show(registry, &handle).await
    }
}

/// Why a replica stops at an entry that it could only pass over.
const LATER_VERSION: &str = "a later version of onsale wrote it: start that version on this node";

/// Refuses records of a kind that this version does not know. A replica that went on without such a
/// command would hold another state than those that carried it out. A malformed record of a known kind
/// is another matter: every version rejects it alike.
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
    let known = u8::try_from(number).ok().and_then(CommandKind::from_number);
    match known {
        Some(_) => Ok(()),
        None => Err(format!("a command of kind {number}: {LATER_VERSION}")),
    }
}

/// Whether an entry has fields that this version does not know: decoded, they are gone, and what is left
/// is shorter than what was read. Commands are looked at by kind, so that a busy sale pays nothing here.
fn says_more(entry: &log::Entry, len: usize) -> bool {
    let is_commands = |part: &log::Part| matches!(part.body, Some(log::part::Body::Commands(_)));
    !entry.parts.iter().all(is_commands) && entry.encoded_len() != len
}

#[async_trait]
impl Machine for GroupSales {
    async fn deliver(&self, entry: Committed) -> Result<(), MachineFault> {
        let Committed {
            group: _,
            term: _,
            index,
            payload,
        } = entry;
        if let Some(parts) = CommandsPart::all_of(&payload) {
            return self.deliver_commands(index, &payload, parts).await;
        }
        let unreadable = |why: String| MachineFault::Unreadable { index, why };
        let len = payload.len();
        let entry = log::Entry::decode(payload).map_err(|why| unreadable(why.to_string()))?;
        if says_more(&entry, len) {
            return Err(unreadable(LATER_VERSION.to_owned()));
        }
        let mut registry = self.registry.lock().await;
        for part in entry.parts {
            self.deliver_part(&mut registry, index, part).await?;
        }
        Ok(())
    }

    async fn snapshot(
        &self,
    ) -> Result<BoxFuture<'static, Result<Encode, MachineFault>>, MachineFault> {
        let registry = self.registry.lock().await;
        let (level, erased_index) = (self.level.get(), self.erased());
        let retired = registry.retired.clone();
        let (moved, arrivals) = registry.copies.write();
        let sales = Arc::clone(&self.sales);
        let mut parts = Vec::with_capacity(registry.sales.len());
        for sale in registry.sales.values() {
            parts.push(sale.barrier().await.map_err(|_| MachineFault::Stopped)?);
        }
        Ok(Box::pin(async move {
            let mut taken = Vec::with_capacity(parts.len());
            for part in parts {
                taken.push(part.await.map_err(|_| MachineFault::Stopped)?);
            }
            let has_resting = taken
                .iter()
                .any(|part| matches!(part.body, Body::Archived(_)));
            let encode = move || {
                let rest = log::GroupSnapshot {
                    sales: Vec::new(),
                    log_level: level::write(level),
                    retired: retired.write(),
                    erased_index,
                    moved,
                    arrivals,
                };
                encode_group(&taken, level, &rest)
            };
            if !has_resting {
                let encode =
                    || encode().unwrap_or_else(|error| unreachable!("no file is read: {error}"));
                return Ok(Box::new(encode) as Encode);
            }
            // Done here, where a file that cannot be read can stop the replica.
            let encoded = sales.background().work("snapshot", encode).await;
            let bytes = encoded.ok_or(MachineFault::Stopped)?.map_err(|error| {
                tracing::error!(%error, "cannot read an archived sale");
                MachineFault::Stopped
            })?;
            Ok(Box::new(move || bytes) as Encode)
        }))
    }

    async fn restore(&self, snapshot: Bytes) -> Result<(), MachineFault> {
        let bad = |why: String| MachineFault::BadSnapshot(why);
        let log::GroupSnapshot {
            sales,
            log_level,
            retired,
            erased_index,
            moved,
            arrivals,
        } = log::GroupSnapshot::decode(snapshot).map_err(|why| bad(why.to_string()))?;
        let level = level::read(log_level.as_ref()).map_err(|later| bad(later.to_string()))?;
        let parts = sales
            .into_iter()
            .map(|sale| {
                part_from_proto(sale, &self.sales.around).map_err(|why| bad(why.to_string()))
            })
            .collect::<Result<Vec<_>, _>>()?;
        let retired = Retired::read(&retired);
        let retired =
            retired.ok_or_else(|| bad("the audit logs of deleted sales are not valid".into()))?;
        let mut registry = self.registry.lock().await;
        registry.retired = retired;
        self.level.raise(level);
        self.erased.store(erased_index, Ordering::Release);
        registry.digests.clear();
        let gone: Vec<SaleId> = registry
            .sales
            .keys()
            .filter(|id| parts.iter().all(|part| part.sale != **id))
            .copied()
            .collect();
        for id in gone {
            self.forget(&mut registry, id);
        }
        registry.copies = Copies::read(&moved, arrivals, &self.sales);
        let has_moves = !registry.copies.is_empty();
        self.has_moves.store(has_moves, Ordering::Release);
        for part in parts {
            match registry.sales.get(&part.sale).cloned() {
                Some(handle) => {
                    let restored = handle.restore(part).await;
                    restored.map_err(|_| MachineFault::Stopped)?;
                    self.show(&registry, &handle).await?;
                }
                None => {
                    let birth = SpawnArgs {
                        id: part.sale,
                        creation: part.creation,
                        applied_index: part.applied_index,
                        level: self.level.clone(),
                        origin: Origin::Restored(part.body),
                    };
                    self.settle(&mut registry, birth).await?;
                }
            }
        }
        Ok(())
    }

    async fn digest(&self) -> Result<BoxFuture<'static, Result<u64, MachineFault>>, MachineFault> {
        let mut registry = self.registry.lock().await;
        let (digests, retired) = (registry.digests().await?, registry.retired.digest());
        let copies = registry.copies.digest();
        Ok(Box::pin(async move {
            let mut hasher = Xxh3::new();
            for (sale, digest) in digests {
                let digest = digest.await.map_err(|_| MachineFault::Stopped)?;
                hasher.update(&sale.0.to_le_bytes());
                hasher.update(&digest.to_le_bytes());
            }
            for more in retired.into_iter().chain(copies) {
                hasher.update(&more.to_le_bytes());
            }
            Ok(hasher.digest())
        }))
    }

    fn erased(&self) -> u64 {
        self.erased.load(Ordering::Acquire)
    }

    fn behind(&self) -> u64 {
        let mut most = 0;
        self.sales.around.active.for_each(|sale| {
            if sale.group() == self.group {
                most = sale.unapplied_entries().max(most);
            }
        });
        most
    }

    async fn inventory(&self, coming: Vec<Bytes>) -> Inventory {
        let mut stock = Stock::of(&*self.registry.lock().await);
        let entries = coming.into_iter().flat_map(log::Entry::decode);
        for part in entries.flat_map(|entry| entry.parts) {
            stock.foresee(part);
        }
        stock.inventory()
    }

    async fn lead(&self, term: Option<Term>) {
        let mut registry = self.registry.lock().await;
        registry.term = term;
        self.leads.store(term.is_some(), Ordering::Release);
        for sale in registry.sales.values() {
            if sale.lead(term).await.is_err() {
                tracing::error!(
                    group = self.group,
                    sale = sale.id().0,
                    "a sale actor has stopped"
                );
            }
        }
    }
}

impl Drop for GroupSales {
    fn drop(&mut self) {
        for handle in self.registry.get_mut().sales.values() {
            self.sales.leave(handle);
        }
    }
}
