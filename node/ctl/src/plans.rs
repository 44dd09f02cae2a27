//! `onsale ctl plan`: checks and converts seating plans. Other commands read their plan files here too.

use std::path::Path;

use anyhow::{Context as _, Result, anyhow};
use onsale_plan::{Options, StageChoice};

use crate::args::Plan;
use crate::{Output, files, tables};

pub fn run(verb: Plan) -> Result<Output> {
    let strict = Options { requires_wheelchair_choice: true, ..Options::default() };
    match verb {
        Plan::Check { file, dedupe, stage, wheelchair_marks } => {
            let stage = stage.as_deref().map(StageChoice::from);
            check(&file, &Options { dedupe, stage, wheelchair_marks, ..strict })
        }
        Plan::Convert { file, dedupe, pretix, wheelchair_marks } => {
            convert(&file, &Options { dedupe, wheelchair_marks, ..strict }, pretix)
        }
    }
}

fn convert(file: &Path, options: &Options, is_for_pretix: bool) -> Result<Output> {
    let parsed =
        onsale_plan::normalise(&read(file)?, options).map_err(|error| anyhow!("{}: {error}", file.display()))?;
    crate::terminal::warn(&parsed.report.warnings);
    let plan = if is_for_pretix { parsed.plan.for_pretix() } else { parsed.plan };
    let json = serde_json::to_string(&plan)?;
    Output::new(&plan, onsale_units::text::safe_json(&json).to_string())
}

fn check(file: &Path, options: &Options) -> Result<Output> {
    let imported = onsale_plan::read(&read(file)?, options).map_err(|error| anyhow!("{}: {error}", file.display()))?;
    Output::new(&imported.report, tables::plan(&imported.report))
}

/// Reads a plan file as the value of a request's field.
pub(crate) fn read_json<T: serde::de::DeserializeOwned>(file: &Path) -> Result<T> {
    serde_json::from_slice(&read(file)?).with_context(|| format!("{} is not valid JSON", file.display()))
}

/// Reads a plan file up to the size limit. A sketch or a seat list is converted to a JSON plan.
pub(crate) fn read(file: &Path) -> Result<Vec<u8>> {
    let name = file.display();
    let bytes = files::read_bytes(file, onsale_plan::BYTES_MAX)?;
    onsale_plan::to_plan_json(bytes).map_err(|error| anyhow!("{name}: {error}"))
}
