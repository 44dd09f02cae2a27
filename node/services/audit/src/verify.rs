//! Checks an export, without a cluster, against its own checkpoint and against those that somebody has kept.
//!
//! It reads line by line and stops at the first fault. A record that no longer fits the hash beside it is named exactly.
//! If the forger has computed that hash anew, only a root tells, and the fault names the records since the last good one.

mod fault;
mod verdict;

use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufRead, Read as _};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use domain::waiting_room::merkle::{Tree, leaf_hash};
use onsale_api::timestamp;

use crate::export::{FIRST_LINE, KEY_BEGINS, TRAIL_BEGINS};
use crate::line::{DONE, Line};
use crate::log::{CLUSTER, Name, read_name};
use crate::note::{Checkpoint, Key};

pub use self::fault::Fault;
pub use self::verdict::Verdict;

/// No record is nearly as long.
const LINE_BYTES_MAX: u64 = 1 << 20;
/// Lines of a checkpoint with its signatures.
const NOTE_LINES_MAX: usize = 104;

/// A checkpoint that somebody has kept.
pub struct Kept {
    /// Its name in messages.
    pub name: String,
    pub note: String,
}

/// A root that a trail must have, in base64, and the name of what says so.
struct Head {
    root: String,
    said_by: String,
}

/// The heads of one trail, by size.
type Heads = BTreeMap<u64, Vec<Head>>;

/// The times of reopenings, by event and life.
type Reopenings = BTreeMap<(u64, u64), Vec<u64>>;

pub fn verify(export: impl BufRead, kept: &[Kept], key: Option<&Key>) -> Result<Verdict, Fault> {
    let mut file = Reader::new(export)?;
    let (signer, own) = file.front()?;
    if let Some(key) = key.filter(|key| **key != signer) {
        let (wanted, found) = (key.to_string(), signer.to_string());
        return Err(Fault::AnotherSigner { wanted, found });
    }
    let (heads, kept_size) = checkpoints(&signer, &own, kept)?;

    let mut sealed: BTreeMap<String, Heads> = BTreeMap::new();
    let mut kept_sizes: BTreeMap<String, u64> = [(CLUSTER.to_owned(), kept_size)].into();
    if file.heading()?.as_deref() != Some(CLUSTER) {
        return Err(Fault::Dropped(CLUSTER.into()));
    }
    let mut records = file.trail(CLUSTER, &heads, |line| {
        let Some(seal) = line.seal else { return };
        if line.number <= kept_size {
            let size = kept_sizes.entry(seal.trail.clone()).or_default();
            *size = seal.size.max(*size);
        }
        let (root, said_by) = (
            seal.root,
            format!("the tree head in {CLUSTER} record {}", line.number),
        );
        let heads = sealed.entry(seal.trail).or_default();
        heads
            .entry(seal.size)
            .or_default()
            .push(Head { root, said_by });
    })?;

    let (mut trails, mut reopenings) = (1, Reopenings::new());
    while let Some(name) = file.heading()? {
        let line = file.number - 1;
        let heads = sealed.remove(&name);
        let heads = heads.ok_or_else(|| Fault::Unsealed {
            trail: name.clone(),
            line,
        })?;
        records += file.trail(&name, &heads, |line| {
            if let Some(change) = line.change
                && matches!(
                    change.command.as_deref(),
                    Some("reopen_sale" | "leave_test_mode")
                )
                && change.outcome == DONE
                && let Some((event_id, Name::Changes { life })) = read_name(&name)
            {
                let at_ms = timestamp::read(&line.at).unwrap_or(0).max(0) as u64;
                reopenings.entry((event_id, life)).or_default().push(at_ms);
            }
        })?;
        trails += 1;
    }

    let ended_trials: BTreeSet<String> = sealed.into_keys().collect();
    for name in &ended_trials {
        if !is_ended_trial(name, &reopenings) {
            return Err(Fault::Dropped(name.clone()));
        }
        kept_sizes.remove(name);
    }
    Ok(Verdict {
        key: signer.to_string(),
        key_is_known: key.is_some() || !kept.is_empty(),
        trails,
        records,
        kept_checkpoints: kept.len(),
        kept_records: kept_sizes.values().sum(),
        ended_trials,
    })
}

/// Returns whether a trail is the books of a trial that was reopened. That is the only way for a trail to go.
///
/// The name alone says that the books are a trial's, and a kept checkpoint fixes it. The key's holder can append
/// reopenings, but cannot make real books a trial's.
fn is_ended_trial(name: &str, reopenings: &Reopenings) -> bool {
    let Some((
        event_id,
        Name::Trial {
            number,
            life,
            began_ms,
        },
    )) = read_name(name)
    else {
        return false;
    };
    let lives = match life {
        0 => (event_id, began_ms)..=(event_id, u64::MAX),
        _ => (event_id, life)..=(event_id, life),
    };
    // The count is short after a reopening without a record. The time cannot order what happened in one millisecond.
    reopenings.range(lives).any(|(_, times)| {
        times.len() as u64 > number || times.iter().any(|at_ms| *at_ms > began_ms)
    })
}

/// Returns the heads that the cluster's trail must have, and the size of the largest kept one.
fn checkpoints(signer: &Key, own: &str, kept: &[Kept]) -> Result<(Heads, u64), Fault> {
    let mut heads = Heads::new();
    let mut add = |said_by: String, note: &str| {
        let opened = signer.open_checkpoint(note);
        let Checkpoint { size, root, .. } =
            opened.map_err(|why| Fault::Note(said_by.clone(), why))?;
        let root = STANDARD.encode(root);
        heads.entry(size).or_default().push(Head { root, said_by });
        Ok::<u64, Fault>(size)
    };
    let size = add("the export's checkpoint".into(), own)?;
    let mut kept_size = 0;
    for Kept { name, note } in kept {
        kept_size = add(format!("the saved checkpoint {name}"), note)?.max(kept_size);
        if kept_size > size {
            let name = name.clone();
            return Err(Fault::Behind {
                name,
                size,
                kept_size,
            });
        }
    }
    Ok((heads, kept_size))
}

struct Reader<R> {
    input: R,
    /// The line that is next to be looked at, without its end; `None` behind the last.
    line: Option<Vec<u8>>,
    /// Its number, from 1.
    number: u64,
}

impl<R: BufRead> Reader<R> {
    fn new(input: R) -> Result<Self, Fault> {
        let mut reader = Reader {
            input,
            line: None,
            number: 0,
        };
        reader.take()?;
        Ok(reader)
    }

    /// Returns the next line and reads the one behind it. Empty lines at the end of the file are none.
    fn take(&mut self) -> Result<Option<Vec<u8>>, Fault> {
        let mut next = Vec::new();
        let read = (&mut self.input)
            .take(LINE_BYTES_MAX)
            .read_until(b'\n', &mut next);
        let mut is_over = read? == 0;
        if next.pop_if(|end| *end == b'\n').is_some() {
            next.pop_if(|end| *end == b'\r');
            is_over = next.is_empty() && self.input.fill_buf()?.is_empty();
        }
        self.number += 1;
        Ok(std::mem::replace(
            &mut self.line,
            (!is_over).then_some(next),
        ))
    }

    fn text(&mut self) -> Result<String, Fault> {
        Ok(String::from_utf8_lossy(&self.take()?.unwrap_or_default()).into_owned())
    }

    /// Returns whether the next line belongs to the same part of the file as the one before.
    fn goes_on(&self) -> bool {
        (self.line.as_ref()).is_some_and(|line| !line.starts_with(TRAIL_BEGINS.as_bytes()))
    }

    /// Reads the key and the checkpoint.
    fn front(&mut self) -> Result<(Key, String), Fault> {
        let first = self.text()?;
        if first.contains('\0') {
            return Err(Fault::Utf16);
        } else if first.trim_start_matches('\u{feff}') != FIRST_LINE {
            return Err(Fault::NoExport);
        }
        let second = self.text()?;
        let key = second.strip_prefix(KEY_BEGINS).map(str::parse);
        let key = key.and_then(Result::ok).ok_or(Fault::NoKey)?;
        let mut note = String::new();
        for _ in 0..NOTE_LINES_MAX {
            if self.goes_on() {
                note += &(self.text()? + "\n");
            }
        }
        Ok((key, note))
    }

    /// Reads the name of the next trail.
    fn heading(&mut self) -> Result<Option<String>, Fault> {
        if self.line.is_none() {
            return Ok(None);
        }
        Ok(self.text()?.strip_prefix(TRAIL_BEGINS).map(str::to_owned))
    }

    /// Checks the records of a trail and returns their number.
    fn trail(
        &mut self,
        name: &str,
        heads: &Heads,
        mut see: impl FnMut(Line),
    ) -> Result<u64, Fault> {
        let size = heads.keys().next_back().copied().unwrap_or(0);
        let (mut tree, mut proved) = (Tree::default(), 0);
        let trail = || name.to_owned();
        while self.goes_on() {
            let (line, number) = (self.number, tree.len() + 1);
            if number > size {
                return Err(Fault::Added {
                    trail: trail(),
                    number,
                    line,
                });
            }
            let bytes = self.take()?.unwrap_or_default();
            let read = || {
                let (said, json) = bytes.split_at(bytes.iter().position(|byte| *byte == b' ')?);
                let leaf = leaf_hash(&json[1..]);
                let record: Line = serde_json::from_slice(json).ok()?;
                (said == STANDARD.encode(leaf).as_bytes()).then_some((leaf, record))
            };
            let (leaf, record) = read().ok_or_else(|| Fault::Changed {
                trail: trail(),
                number,
                line,
            })?;
            if record.trail != name || record.number != number {
                let found = format!("record {} of {}", record.number, record.trail);
                return Err(Fault::Misplaced {
                    trail: trail(),
                    number,
                    line,
                    found,
                });
            }
            tree.push(leaf);
            if let Some(heads) = heads.get(&number) {
                let root = STANDARD.encode(tree.root());
                if let Some(head) = heads.iter().find(|head| head.root != root) {
                    let (first, last, said_by) = (proved + 1, number, head.said_by.clone());
                    return Err(Fault::Rewritten {
                        trail: trail(),
                        first,
                        last,
                        said_by,
                    });
                }
                proved = number;
            }
            see(record);
        }
        if tree.len() < size {
            return Err(Fault::Cut {
                trail: trail(),
                number: tree.len() + 1,
                size,
            });
        }
        Ok(size)
    }
}
