//! Writes an export: a key, a checkpoint, the cluster's trail up to it, and each trail that is sealed in there.
//!
//! It is put together by the caller, page by page, so that no node holds it whole. `verify` reads it.

use std::collections::BTreeMap;
use std::io::Write;

use anyhow::Context as _;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::line::Line;
use crate::log::CLUSTER;

pub const FIRST_LINE: &str = "onsale audit export 1";
pub const KEY_BEGINS: &str = "key ";
pub const TRAIL_BEGINS: &str = "trail ";

pub const CHECKPOINTS_PATH: &str = "/v1/audit/checkpoints";
pub const LINES_PATH: &str = "/v1/audit/lines";

/// A signed checkpoint that covers all audit logs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "AuditCheckpoint")]
pub struct Signed {
    /// The text to save: a signed note in the c2sp.org/tlog-checkpoint format.
    pub checkpoint: String,
    /// The public key that verifies the checkpoint, as NAME+ID+KEY.
    pub key: String,
    /// The number of records in the cluster's audit log that the checkpoint covers.
    pub size: u64,
}

/// A range of records in one audit log.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct Lines {
    /// The name of the audit log. Defaults to the cluster's.
    pub trail: Option<String>,
    /// The group that stores the audit log, as given in its latest tree head.
    pub group: u32,
    /// Return the records after this record number.
    pub after: u64,
    /// The number of the last record to return.
    pub through: Option<u64>,
}

/// Writes the export of a checkpoint. `get` returns the body of the answer to a path.
pub fn write(
    signed: &Signed,
    get: &dyn Fn(&str) -> anyhow::Result<Vec<u8>>,
    out: &mut dyn Write,
) -> anyhow::Result<()> {
    let Signed {
        checkpoint,
        key,
        size,
    } = signed;
    write!(out, "{FIRST_LINE}\n{KEY_BEGINS}{key}\n{checkpoint}")?;
    let mut sealed: BTreeMap<String, (u32, u64)> = BTreeMap::new();
    copy((CLUSTER, 0, *size), get, out, &mut |text| {
        let (_leaf, json) = text.split_once(' ').context("a line has no hash")?;
        if let Some(seal) = serde_json::from_str::<Line>(json)?.seal {
            // The last seal names the group: the event may have moved.
            let (group, size) = sealed.entry(seal.trail).or_default();
            (*group, *size) = (seal.group, seal.size.max(*size));
        }
        Ok(())
    })?;
    for (trail, (group, size)) in &sealed {
        copy((trail, *group, *size), get, out, &mut |_| Ok(()))?;
    }
    Ok(out.flush()?)
}

/// Copies a trail as far as the cluster has it. Whether it may lack records is for `verify` to say.
fn copy(
    (trail, group, size): (&str, u32, u64),
    get: &dyn Fn(&str) -> anyhow::Result<Vec<u8>>,
    out: &mut dyn Write,
    see: &mut dyn FnMut(&str) -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    let mut after = 0;
    while after < size {
        let query = serde_urlencoded::to_string(Lines {
            trail: Some(trail.to_owned()),
            group,
            after,
            through: Some(size),
        })?;
        let page = String::from_utf8(get(&format!("{LINES_PATH}?{query}"))?)?;
        if page.is_empty() {
            break;
        }
        if after == 0 {
            writeln!(out, "{TRAIL_BEGINS}{trail}")?;
        }
        out.write_all(page.as_bytes())?;
        for line in page.lines() {
            see(line)?;
            after += 1;
        }
    }
    Ok(())
}
