//! Builds one node's data directory from a backup, offline. The backup is only read.
//!
//! A `RestoreState` has the state at the restore point, and in its `later_…` fields the state at the end of the backup.
//! The *gap* lists the changes that were acknowledged in between, which the restore reinstates. The node takes the
//! remaining steps of the recovery when it starts, and the cluster map records them.

use std::fmt;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, bail, ensure};
use onsale_api::gap::Gap;
use onsale_api::requests::Acknowledged;
use onsale_cluster::restore::Contents;
use onsale_log::v1::{Recovery, RecoveryKind, RecoveryNote, RecoveryStep};
use onsale_map::{ExpelledDir, Fencing, Map, NodeEntry, NodeState, add_recovery_notes};

use crate::carry_over::{CarriedOver, prepare};
use crate::cut::RestoreState;
use crate::encrypted::EncryptedSamples;
use crate::fence::predecessor::Predecessor;
use crate::gap::{self, GAP_FILE};
use crate::scratch::Scratch;
use crate::target::Target;
use crate::{Backup, claim, converge, format_time, generations, later_orders, now_ms, organisers, premature};

pub struct Options {
    /// The restore point, or `None` for the latest state.
    pub at_ms: Option<u64>,
    /// The node that will run on the directory. It defaults to the backed-up cluster's first active node.
    pub node: Option<NodeEntry>,
    /// That node's `log.segment_mib`.
    pub segment_mib: u64,
    /// Whether that node permanently stops the nodes of the backed-up cluster. If not, it is a test copy.
    pub fences: bool,
    /// Whether the operator reviews the gap and reinstates it. Sales and doors stay closed until then.
    pub is_reviewed: bool,
}

impl Default for Options {
    fn default() -> Options {
        Options {
            at_ms: None,
            node: None,
            segment_mib: onsale_cluster::log::Config::default().segment_bytes >> 20,
            fences: false,
            is_reviewed: false,
        }
    }
}

pub struct Restored {
    pub data_dir: PathBuf,
    pub node: NodeEntry,
    pub at_ms: u64,
    pub carried_over: CarriedOver,
    /// The changes that were acknowledged after the restore point.
    pub gap: Gap,
    pub digests: u64,
    /// The nodes that the restored one fences off.
    pub fenced: Vec<ExpelledDir>,
    pub is_copy: bool,
    /// Whether it is an unfenced copy of an earlier point, whose gap file may be meant for a running cluster.
    pub is_earlier_copy: bool,
    /// Whether the recovery waits for `orders reinstate`.
    pub awaits_review: bool,
}

/// A restore, with the details that the commands need.
pub struct Outcome {
    pub restored: Restored,
    pub encrypted: EncryptedSamples,
    /// Where a restore in place has moved the old data.
    pub set_aside: Option<PathBuf>,
    /// After a restore in place, the nodes that are promoted when they join.
    rejoining: Option<Vec<u64>>,
}

pub async fn restore(backup: &Backup, options: &Options, dir: &Path) -> Result<Restored> {
    Ok(restore_in_detail(backup, options, dir).await?.restored)
}

pub async fn restore_in_detail(backup: &Backup, options: &Options, dir: &Path) -> Result<Outcome> {
    restore_into(backup, options, Target::begin(dir)?).await
}

pub(crate) async fn restore_into(backup: &Backup, options: &Options, mut target: Target) -> Result<Outcome> {
    if options.fences {
        target.predecessor = Some(Predecessor::observe(&backup.store, target.is_in_place)?);
    }
    let dir = target.dir.clone();
    let mut backup = backup.clone();
    backup.scratch = Scratch(Some(dir.clone()));
    // Replay the backup. Whenever an object turns out to be damaged, retry without it.
    let (mut state, complete_ms) = loop {
        match replay(&backup, options.at_ms).await {
            Err(error) if backup.exclude(&error) => {}
            result => break result?,
        }
    };
    let at_ms = options.at_ms.unwrap_or(complete_ms);
    let node = match &options.node {
        Some(node) => node.clone(),
        None => {
            let first = state.later_map.nodes.values().find(|node| node.state == NodeState::Active);
            let hint = "the backup lists no active node. Pass a node's configuration with --config";
            first.context(hint)?.clone()
        }
    };
    // Correct the replayed state: undo the effects of wrong clocks, finish work that spans groups, and carry over the
    // later changes that must survive a restore.
    let mut notes = Vec::from_iter(backup.damage().map(|damage| format!("skipped: {damage}")));
    notes.extend(premature::undo(&backup, &mut state, options.at_ms).await?);
    notes.extend(converge::settle_sales(&backup, complete_ms, &mut state.later_groups)?);
    notes.extend(converge::describe_lost_upgrade(&state));
    if options.at_ms.is_none() {
        state.groups.clone_from(&state.later_groups);
    } else {
        notes.extend(
            backup.holes().map(|hole| format!("{hole}. Orders and refunds from that point on are NOT in {GAP_FILE}")),
        );
        state.awaits_reinstatement = options.fences;
        state.reinstates = options.fences && !options.is_reviewed;
        later_orders::keep_log_level(&mut state)?;
        organisers::add_later(&mut state)?;
        later_orders::add_later_events(&mut state, &mut notes)?;
        later_orders::keep_events_live(&mut state, &mut notes)?;
    }
    if options.fences {
        state.takeover_term = state.later_map.fencing.with_expelled(&[]).term;
    }
    let mut report = prepare(&mut state)?;
    if options.at_ms.is_none() {
        converge::settle_map(&mut state);
    } else {
        notes.extend(converge::settle_restore_point(&mut state)?);
        if state.reinstates {
            converge::reinstatement::run(&mut state, &mut report)?;
        }
        notes.extend(report.later_books.values().map(|it| {
            let name = &it.name;
            format!(
                "undone: bank bookings of organiser {name:?}. Upload the statements again after reinstating the orders"
            )
        }));
        if !report.recordings.is_empty() {
            later_orders::ensure_two_groups(&mut state);
        }
    }

    // Decide which old nodes rejoin the restored one, and which it fences off.
    let encrypted = EncryptedSamples::sample(&state.map, &state.groups)?;
    let rejoining = target.is_in_place.then(|| {
        let others = state.later_map.nodes.values().filter(|it| it.id != node.id && it.state == NodeState::Active);
        Vec::from_iter(others.map(|it| it.id))
    });
    // The map's `fencing` lists the old data directories that the restored node fences off.
    let mut fenced = Vec::new();
    state.map.fencing = Fencing::default();
    if options.fences {
        fenced = predecessors(&backup, &state.later_map, &mut notes)?;
        state.map.fencing = state.later_map.fencing.with_expelled(&fenced);
    } else {
        // A copy for testing must not write to the real partners and owners.
        state.map.webhooks.clear();
        state.map.owner_emails.clear();
    }
    // The backup continues in a new generation. A copy for testing does not even get its credentials.
    state.map.backup = state.later_map.backup.clone().filter(|_| options.fences);
    report.notes.extend(notes);
    let recovery = recovery_record(options, target.is_in_place, &backup, complete_ms, &report);
    state.map.begin_recovery(recovery);
    let gap = gap::by_channel(
        std::mem::take(&mut report.gap),
        std::mem::take(&mut report.recordings),
        &state.map,
        at_ms,
        complete_ms,
    );

    let context = || format!("cannot create {}", dir.display());
    report.notes.extend(target.write_uploads(&backup.store, &state.map).with_context(context)?);

    // Write the directory. Its logs begin after the highest index in the backup.
    let ends = backup.groups.values().map(|history| history.end());
    drop(state.later_groups);
    let states = state.groups.into_iter();
    let contents = Contents {
        node: node.clone(),
        map: state.map,
        audit_log: state.audit,
        states: states.map(|(group, snapshot)| Ok((group, backup.scratch.encode(snapshot)?))).collect::<Result<_>>()?,
        index: onsale_cluster::restore::first_index_after(ends.max().unwrap_or(0)),
    };
    let others = rejoining.as_deref().unwrap_or_default();
    let set_aside = target.write(contents, options.segment_mib, &gap, others).await.with_context(context)?;
    let restored = Restored {
        data_dir: dir,
        node,
        at_ms,
        carried_over: report,
        gap,
        digests: state.digests,
        fenced,
        is_copy: !options.fences,
        is_earlier_copy: !options.fences && options.at_ms.is_some(),
        awaits_review: options.is_reviewed,
    };
    Ok(Outcome { restored, encrypted, set_aside, rejoining })
}

/// Returns the record from which the restored node continues the recovery.
fn recovery_record(
    options: &Options,
    is_in_place: bool,
    backup: &Backup,
    complete_ms: u64,
    report: &CarriedOver,
) -> Recovery {
    let kind = match (options.fences, is_in_place) {
        (false, _) => RecoveryKind::Copy,
        (true, false) => RecoveryKind::Restore,
        (true, true) => RecoveryKind::RestoreInPlace,
    };
    let mut recovery = Recovery {
        kind: kind.into(),
        started_at_ms: now_ms(),
        complete_until_ms: complete_ms,
        restore_point_ms: options.at_ms.unwrap_or(0),
        old_backup: backup.location(),
        step: RecoveryStep::Comparing.into(),
        reinstated_orders: report.reinstated as u64,
        ..Recovery::default()
    };
    if options.is_reviewed {
        recovery.set_step(RecoveryStep::Reinstating);
        recovery.obstacle = format!("the restore ran with --review. Run `onsale ctl orders reinstate` with {GAP_FILE}");
    }
    // The report names the event in each line, so it omits the headings that do so in the command's output.
    let notes = report.notes.iter().filter(|text| !(text.starts_with('"') && text.ends_with(':'))).map(|text| {
        let decision = report.decisions.iter().find(|(_, it)| it == text);
        let needs_action = options.fences && decision.is_some();
        RecoveryNote { sale_id: decision.map_or(0, |(event, _)| event.0), text: text.clone(), needs_action }
    });
    add_recovery_notes(&mut recovery, notes);
    recovery
}

/// Describes what a restore of the latest state would do with work that only some groups' logs contain.
pub async fn partial_work(backup: &Backup) -> Result<Vec<String>> {
    let (mut state, complete_ms) = replay(backup, None).await?;
    converge::settle_sales(backup, complete_ms, &mut state.later_groups)
}

/// Returns the state to restore, and the time until which the backup has everything.
async fn replay(backup: &Backup, at_ms: Option<u64>) -> Result<(RestoreState, u64)> {
    let ends = backup.groups.values().map(|history| history.spans().pop());
    let ends_ms = ends.map(|span| span.map_or(0, |span| span.until_ms));
    let complete_ms = ends_ms.fold(now_ms(), u64::min);
    let first_hole = backup.holes().next();
    let mut state = match (at_ms, first_hole) {
        (None, None) => RestoreState::latest(backup).await?,
        (None, Some(hole)) => bail!("{hole}. With --at you can restore {}", describe_coverage(backup)?),
        (Some(at_ms), _) => {
            let mut backup = backup.clone();
            for history in backup.groups.values_mut() {
                history.redate_future_marks(at_ms);
            }
            let backup = &backup;
            let spans = backup.restore_points()?;
            let is_covered = spans.iter().any(|span| span.contains(at_ms));
            let at = format_time(at_ms);
            let hint = match generations::split(&backup.location()).1 {
                1 => String::new(),
                number => format!(". Times before the last recovery are in --generation {}", number - 1),
            };
            ensure!(is_covered, "{at} cannot be restored: the backup covers {}{hint}", describe_coverage(backup)?);
            let state = RestoreState::at(backup, at_ms).await?;
            // If the log's clock was running behind at `at_ms`, cut at the time that it showed instead.
            match state.facts.provisional_ms(at_ms) {
                Some(log_ms) => RestoreState::at(backup, log_ms).await?,
                None => state,
            }
        }
    };
    state.find_moved(backup, complete_ms).await?;
    Ok((state, complete_ms))
}

fn describe_coverage(backup: &Backup) -> Result<String> {
    let spans = backup.restore_points()?.into_iter();
    let spans = spans.map(|span| format!("{} to {}", format_time(span.from_ms), format_time(span.until_ms)));
    Ok(spans.collect::<Vec<_>>().join(", and "))
}

/// Returns the data directories of the backed-up cluster's nodes.
fn predecessors(backup: &Backup, map: &Map, notes: &mut Vec<String>) -> Result<Vec<ExpelledDir>> {
    let incarnations = claim::incarnations(&backup.store)?;
    let mut dirs = Vec::new();
    for node in map.nodes.values() {
        let before = dirs.len();
        for &(_, incarnation) in incarnations.range((node.id, 0)..=(node.id, u64::MAX)) {
            dirs.push(ExpelledDir { node: node.id, incarnation, peer_address: node.peer_address.clone() });
        }
        if dirs.len() == before {
            notes.push(format!(
                "old node {} cannot be fenced off, because the backup does not identify it. Keep it switched off",
                node.id
            ));
        }
    }
    Ok(dirs)
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.restored.describe(f, self.rejoining.as_deref())
    }
}

impl fmt::Display for Restored {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.describe(f, None)
    }
}

impl Restored {
    pub fn orders(&self) -> usize {
        self.carried_over.orders.values().sum()
    }

    fn describe(&self, f: &mut fmt::Formatter<'_>, rejoining: Option<&[u64]>) -> fmt::Result {
        let report = &self.carried_over;
        let at = onsale_api::local_time::utc_and_local(&format_time(self.at_ms));
        let (events, orders) = (report.orders.len(), self.orders());
        writeln!(f, "restored to {at}: {events} events, {orders} orders; {} digests matched", self.digests)?;
        writeln!(
            f,
            "later changes applied again: {} personal data entries erased, {} keys revoked",
            report.erased, report.revoked
        )?;
        for note in &report.notes {
            writeln!(f, "{note}")?;
        }
        for channel in &self.gap.channels {
            let count = |kinds: &[Acknowledged]| {
                channel.lines.iter().filter(|line| kinds.contains(&line.request.acknowledged)).count()
            };
            writeln!(
                f,
                "acknowledged later to {} (channel {}): {} orders confirmed, {} cancelled, \
                 {} partly returned, {} holds released",
                channel.partner,
                channel.channel,
                count(&[Acknowledged::Confirmed, Acknowledged::ConfirmedAndCancelled]),
                count(&[Acknowledged::Cancelled, Acknowledged::ConfirmedAndCancelled]),
                count(&[Acknowledged::Shrunk]),
                count(&[Acknowledged::Released])
            )?;
        }
        if report.reinstated > 0 {
            writeln!(f, "later orders that came back or changed: {}", report.reinstated)?;
        }
        self.describe_next_steps(f, rejoining)
    }

    fn describe_next_steps(&self, f: &mut fmt::Formatter<'_>, rejoining: Option<&[u64]>) -> fmt::Result {
        let (report, node, dir) = (&self.carried_over, &self.node, self.data_dir.display());
        match rejoining {
            _ if self.is_copy => writeln!(
                f,
                "this is a test copy, which sends no money or messages\n\
                 next: start node {} on {dir}, with other addresses than the original's",
                node.id
            )?,
            Some([]) => writeln!(f, "next: start the node")?,
            Some(others) => writeln!(f, "next: run the same command on nodes {others:?}, then start all nodes")?,
            None => writeln!(
                f,
                "next: start node {} on {dir} with node.peer_address {}\n  \
                 start the other nodes on empty directories, with their old cluster.founders or cluster.join = {:?}",
                node.id, node.peer_address, node.http_address
            )?,
        }
        if self.awaits_review {
            writeln!(f, "  sales and doors stay closed until you run: onsale ctl orders reinstate {dir}/{GAP_FILE}")?;
        } else if !self.is_copy {
            writeln!(
                f,
                "  it compares itself with the payment providers, continues the backup, and then sells\n  \
                 read its report with: onsale ctl recovery show"
            )?;
        }
        write!(
            f,
            "  partners and counters that take the money themselves may have sold more after {}",
            self.gap.complete_until
        )?;
        if !self.fenced.is_empty() {
            let label = |it: &ExpelledDir| format!("{} ({})", it.node, it.peer_address);
            let mut old: Vec<String> = self.fenced.iter().map(label).collect();
            old.dedup();
            write!(
                f,
                "\n  it permanently stops these old nodes: {}\n  one that reaches neither it nor the backup can sell the same \
                 seats: keep them switched off until their data directories are empty",
                old.join(", ")
            )?;
        }
        if self.is_earlier_copy {
            write!(
                f,
                "\nAll of the above applies to this copy only. If you reinstate its orders in a running cluster, you must also:\n  repeat the lost erasures and changes to settings"
            )?;
            for step in &report.manual_steps {
                write!(f, "\n  {step}")?;
            }
        }
        Ok(())
    }
}
