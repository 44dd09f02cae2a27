//! The auditor of the evening: keeps a checkpoint from before the first kill, and checks the night's export against it.

use std::path::Path;

use onsale_audit::export::Signed;
use onsale_audit::verify::Verdict;

use crate::local::api::Api;

/// Leaves both files in the cluster's folder, and returns what `onsale verify-audit` says of them.
pub fn verify(
    api: &Api,
    folder: &Path,
    kept: Option<&Signed>,
) -> anyhow::Result<Result<Verdict, String>> {
    let export = folder.join("night.audit");
    std::fs::write(&export, api.audit_export()?)?;
    let mut checkpoints = Vec::new();
    if let Some(kept) = kept {
        let file = folder.join("kept.checkpoint");
        std::fs::write(&file, &kept.checkpoint)?;
        checkpoints.push(file);
    }
    let verdict = onsale_audit::command::check(&export, &checkpoints, kept.map(|kept| &*kept.key));
    Ok(verdict.map_err(|fault| format!("{fault:#}")))
}
