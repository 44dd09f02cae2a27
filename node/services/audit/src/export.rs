//! Writes an audit export, which `verify` reads. It contains the public key, a checkpoint, the cluster's audit log up
//! to that checkpoint, and every log for which the cluster's log has a tree head.
//!
//! The client assembles the export page by page, so that no node holds all of it in memory. The format calls a log a
//! *trail* and a tree head a *seal*.

use std::collections::BTreeMap;
use std::io::Write;

use anyhow::Context as _;
use onsale_api::audit::line::Line;
use onsale_api::audit::{Lines, SignedCheckpoint};

use crate::log::CLUSTER;

pub(crate) const FIRST_LINE: &str = "onsale audit export 1";
pub(crate) const KEY_PREFIX: &str = "key ";
pub(crate) const LOG_PREFIX: &str = "trail ";

pub const CHECKPOINTS_PATH: &str = "/v1/audit/checkpoints";
pub const LINES_PATH: &str = "/v1/audit/lines";

/// Writes the export for a checkpoint. `get` requests a path and returns the response body.
pub fn write(
    signed: &SignedCheckpoint,
    get: &dyn Fn(&str) -> anyhow::Result<Vec<u8>>,
    out: &mut dyn Write,
) -> anyhow::Result<()> {
    let (key, checkpoint) = (&signed.key, &signed.checkpoint);
    write!(out, "{FIRST_LINE}\n{KEY_PREFIX}{key}\n{checkpoint}")?;
    // The group and size of each event log, collected from the tree heads in the cluster's log.
    let mut logs: BTreeMap<String, (u32, u64)> = BTreeMap::new();
    copy(CLUSTER, 0, signed.size, get, out, &mut |text| {
        let (_leaf, json) = text.split_once(' ').context("a line has no hash")?;
        if let Some(head) = serde_json::from_str::<Line>(json)?.seal {
            // The event may have moved, so use the group of the latest tree head.
            let (group, size) = logs.entry(head.trail).or_default();
            (*group, *size) = (head.group, head.size.max(*size));
        }
        Ok(())
    })?;
    for (log, (group, size)) in &logs {
        copy(log, *group, *size, get, out, &mut |_| Ok(()))?;
    }
    Ok(out.flush()?)
}

/// Copies up to `size` records of a log, or as many as the cluster has. `verify` decides whether any may be missing.
fn copy(
    log: &str,
    group: u32,
    size: u64,
    get: &dyn Fn(&str) -> anyhow::Result<Vec<u8>>,
    out: &mut dyn Write,
    on_line: &mut dyn FnMut(&str) -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    let mut after = 0;
    while after < size {
        let query =
            serde_urlencoded::to_string(Lines { trail: Some(log.to_owned()), group, after, through: Some(size) })?;
        let page = String::from_utf8(get(&format!("{LINES_PATH}?{query}"))?)?;
        if page.is_empty() {
            break;
        }
        if after == 0 {
            writeln!(out, "{LOG_PREFIX}{log}")?;
        }
        out.write_all(page.as_bytes())?;
        for line in page.lines() {
            on_line(line)?;
            after += 1;
        }
    }
    Ok(())
}
