//! Verifies the demo's exported audit log against a checkpoint that was saved before the first node was killed.

use std::path::Path;

use onsale_api::audit::SignedCheckpoint;
use onsale_audit::verify::Verdict;

use crate::local::api::Api;

/// Writes the export and the checkpoint to `dir`, and checks them as `onsale verify-audit` does.
pub fn verify(api: &Api, dir: &Path, saved: Option<&SignedCheckpoint>) -> anyhow::Result<Result<Verdict, String>> {
    let export = dir.join("night.audit");
    std::fs::write(&export, api.audit_export()?)?;
    let mut checkpoints = Vec::new();
    if let Some(saved) = saved {
        let file = dir.join("kept.checkpoint");
        std::fs::write(&file, &saved.checkpoint)?;
        checkpoints.push(file);
    }
    let verdict = onsale_audit::command::check(&export, &checkpoints, saved.map(|it| &*it.key));
    Ok(verdict.map_err(|error| format!("{error:#}")))
}
