//! Verifies an audit export against its own checkpoint and against checkpoints that were saved earlier.
//!
//! The verifier needs no cluster. It reads line by line and stops at the first error. A record that does not match the
//! hash on its line is identified exactly. If a forger has recomputed that hash, only a root hash reveals the change,
//! so the error covers all records since the last matching root.
//!
//! The format calls an audit log a *trail*, a tree head a *seal*, and a run in test mode a *trial*.

mod error;
mod verdict;

use std::collections::BTreeMap;
use std::io::{BufRead, Read as _};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use onsale_api::audit::line::{DONE, Line};
use onsale_api::sets::set_of;
use onsale_api::timestamp;
use onsale_core::ids::SaleId;
use onsale_core::waiting_room::merkle::{Tree, leaf_hash};

pub use self::error::VerifyError;
pub use self::verdict::Verdict;
use crate::export::{FIRST_LINE, KEY_PREFIX, LOG_PREFIX};
use crate::log::{CLUSTER, Name, read_name};
use crate::note::{Checkpoint, Key};

/// Far above the size of any record.
const LINE_BYTES_MAX: u64 = 1 << 20;
/// The maximum number of lines in a checkpoint, including its signatures.
const NOTE_LINES_MAX: usize = 104;

pub struct SavedCheckpoint {
    /// The name to use in error messages.
    pub name: String,
    pub note: String,
}

/// The root hash in base64 that a log must have, and the checkpoint or record that requires it.
struct Head {
    root: String,
    source: String,
}

/// The expected tree heads of one log, by size.
type Heads = BTreeMap<u64, Vec<Head>>;

/// The times at which test data was reset, by event ID and the time of the event's first change.
type Resets = BTreeMap<(SaleId, u64), Vec<u64>>;

pub fn verify(export: impl BufRead, saved: &[SavedCheckpoint], key: Option<&Key>) -> Result<Verdict, VerifyError> {
    let mut file = Reader::new(export)?;
    let (signer, export_note) = file.preamble()?;
    if let Some(key) = key.filter(|key| **key != signer) {
        let (wanted, found) = (key.to_string(), signer.to_string());
        return Err(VerifyError::AnotherSigner { wanted, found });
    }
    let (heads, saved_size) = checkpoints(&signer, &export_note, saved)?;

    // Verify the cluster's log, and collect from it the tree heads that each event's logs must match.
    let mut pending: BTreeMap<String, Heads> = BTreeMap::new();
    let mut saved_sizes: BTreeMap<String, u64> = [(CLUSTER.to_owned(), saved_size)].into();
    if file.heading()?.as_deref() != Some(CLUSTER) {
        return Err(VerifyError::Dropped(CLUSTER.into()));
    }
    let mut records = file.verify_log(CLUSTER, &heads, |line| {
        let Some(head) = line.seal else { return };
        if line.number <= saved_size {
            let size = saved_sizes.entry(head.trail.clone()).or_default();
            *size = head.size.max(*size);
        }
        let source = format!("the tree head in {CLUSTER} record {}", line.number);
        pending.entry(head.trail).or_default().entry(head.size).or_default().push(Head { root: head.root, source });
    })?;

    // Verify the events' logs, and note when test data was reset.
    let (mut log_count, mut resets) = (1, Resets::new());
    while let Some(name) = file.heading()? {
        let line = file.number - 1;
        let heads = pending.remove(&name);
        let heads = heads.ok_or_else(|| VerifyError::Unsealed { log: name.clone(), line })?;
        records += file.verify_log(&name, &heads, |line| {
            if let Some(change) = line.change
                && let Some("reopen_sale" | "leave_test_mode") = change.command.as_deref()
                && change.outcome == DONE
                && let Some((event_id, Name::Changes { created_ms })) = read_name(&name)
            {
                let at_ms = timestamp::parse(&line.at).unwrap_or(0).max(0) as u64;
                resets.entry((event_id, created_ms)).or_default().push(at_ms);
            }
        })?;
        log_count += 1;
    }

    // The logs that are still pending were signed, but are not in the export.
    let ended_trials = set_of(pending.into_keys());
    for name in &ended_trials {
        if !is_reset_test_ledger(name, &resets) {
            return Err(VerifyError::Dropped(name.clone()));
        }
        saved_sizes.remove(name);
    }
    Ok(Verdict {
        key: signer.to_string(),
        key_is_known: key.is_some() || !saved.is_empty(),
        trails: log_count,
        records,
        kept_checkpoints: saved.len(),
        kept_records: saved_sizes.values().sum(),
        ended_trials,
    })
}

/// Returns whether a log is the ledger of a test run that was reset. No other log may be missing from an export.
///
/// Only the name marks a ledger as a test ledger, and a saved checkpoint fixes that name. The key holder can therefore
/// append resets, but cannot turn a real ledger into a test ledger.
fn is_reset_test_ledger(name: &str, resets: &Resets) -> bool {
    let Some((event_id, Name::TestRun { number, created_ms, began_ms })) = read_name(name) else { return false };
    // Event IDs can be reused. If the name has no creation time (0), any event created since the ledger began counts.
    let incarnations = match created_ms {
        0 => (event_id, began_ms)..=(event_id, u64::MAX),
        _ => (event_id, created_ms)..=(event_id, created_ms),
    };
    // The run was reset if the event has more resets than the run's `number`, or one after the run began. Both
    // checks are needed: the count is too low after an unrecorded reset, and timestamps cannot order records within
    // one millisecond.
    resets
        .range(incarnations)
        .any(|(_, times)| times.len() as u64 > number || times.iter().any(|at_ms| *at_ms > began_ms))
}

/// Returns the heads that the cluster's log must have, and the size of the largest saved checkpoint.
fn checkpoints(signer: &Key, export_note: &str, saved: &[SavedCheckpoint]) -> Result<(Heads, u64), VerifyError> {
    let mut heads = Heads::new();
    let mut add = |source: String, note: &str| {
        let result = signer.open_checkpoint(note);
        let Checkpoint { size, root, .. } = result.map_err(|error| VerifyError::Note(source.clone(), error))?;
        let root = STANDARD.encode(root);
        heads.entry(size).or_default().push(Head { root, source });
        Ok::<u64, VerifyError>(size)
    };
    let size = add("the export's checkpoint".into(), export_note)?;
    let mut saved_size = 0;
    for SavedCheckpoint { name, note } in saved {
        saved_size = add(format!("the saved checkpoint {name}"), note)?.max(saved_size);
        if saved_size > size {
            return Err(VerifyError::Behind { name: name.clone(), size, kept_size: saved_size });
        }
    }
    Ok((heads, saved_size))
}

struct Reader<R> {
    input: R,
    /// The next line without its line ending, or `None` at the end of the file.
    line: Option<Vec<u8>>,
    /// The number of that line, starting at 1.
    number: u64,
}

impl<R: BufRead> Reader<R> {
    fn new(input: R) -> Result<Self, VerifyError> {
        let mut reader = Reader { input, line: None, number: 0 };
        reader.take()?;
        Ok(reader)
    }

    /// Returns the next line, and reads ahead by one. An empty last line is ignored.
    fn take(&mut self) -> Result<Option<Vec<u8>>, VerifyError> {
        let mut next = Vec::new();
        let mut input = (&mut self.input).take(LINE_BYTES_MAX);
        let mut is_eof = input.read_until(b'\n', &mut next)? == 0;
        if next.pop_if(|end| *end == b'\n').is_some() {
            next.pop_if(|end| *end == b'\r');
            is_eof = next.is_empty() && self.input.fill_buf()?.is_empty();
        }
        self.number += 1;
        let next = (!is_eof).then_some(next);
        Ok(std::mem::replace(&mut self.line, next))
    }

    fn text(&mut self) -> Result<String, VerifyError> {
        Ok(String::from_utf8_lossy(&self.take()?.unwrap_or_default()).into_owned())
    }

    fn in_section(&self) -> bool {
        (self.line.as_ref()).is_some_and(|line| !line.starts_with(LOG_PREFIX.as_bytes()))
    }

    fn preamble(&mut self) -> Result<(Key, String), VerifyError> {
        let first = self.take()?.unwrap_or_default();
        if first.contains(&0) {
            return Err(VerifyError::Utf16);
        } else if onsale_units::file::decode(&first).as_deref() != Ok(FIRST_LINE) {
            return Err(VerifyError::NoExport);
        }
        let second = self.text()?;
        let key = second.strip_prefix(KEY_PREFIX).map(str::parse);
        let key = key.and_then(Result::ok).ok_or(VerifyError::NoKey)?;
        let mut note = String::new();
        for _ in 0..NOTE_LINES_MAX {
            if self.in_section() {
                note += &(self.text()? + "\n");
            }
        }
        Ok((key, note))
    }

    fn heading(&mut self) -> Result<Option<String>, VerifyError> {
        if self.line.is_none() {
            return Ok(None);
        }
        Ok(self.text()?.strip_prefix(LOG_PREFIX).map(str::to_owned))
    }

    /// Verifies the records of one log, and returns how many there are.
    fn verify_log(&mut self, name: &str, heads: &Heads, mut on_record: impl FnMut(Line)) -> Result<u64, VerifyError> {
        let size = heads.keys().next_back().copied().unwrap_or(0);
        let (mut tree, mut verified) = (Tree::default(), 0);
        let log_name = || name.to_owned();
        while self.in_section() {
            let (line, number) = (self.number, tree.len() + 1);
            if number > size {
                return Err(VerifyError::Added { log: log_name(), number, line });
            }
            let bytes = self.take()?.unwrap_or_default();
            let parse = || {
                let (claimed, json) = bytes.split_at(bytes.iter().position(|byte| *byte == b' ')?);
                let leaf = leaf_hash(&json[1..]);
                let record: Line = serde_json::from_slice(json).ok()?;
                (claimed == STANDARD.encode(leaf).as_bytes()).then_some((leaf, record))
            };
            let (leaf, record) = parse().ok_or_else(|| VerifyError::Changed { log: log_name(), number, line })?;
            if record.trail != name || record.number != number {
                let found = format!("record {} of {}", record.number, record.trail);
                return Err(VerifyError::Misplaced { log: log_name(), number, line, found });
            }
            tree.push(leaf);
            if let Some(heads) = heads.get(&number) {
                let root = STANDARD.encode(tree.root());
                if let Some(head) = heads.iter().find(|head| head.root != root) {
                    let (first, source) = (verified + 1, head.source.clone());
                    return Err(VerifyError::Rewritten { log: log_name(), first, last: number, said_by: source });
                }
                verified = number;
            }
            on_record(record);
        }
        if tree.len() < size {
            return Err(VerifyError::Cut { log: log_name(), number: tree.len() + 1, size });
        }
        Ok(size)
    }
}
