//! `onsale ctl plan`: checks and converts seating plans. Other commands read their plan files here too.

use std::path::Path;

use anyhow::anyhow;

use super::args::Plan;
use super::{Shown, files, tables};
use plan::{self, Options, StageChoice};

pub fn run(verb: Plan) -> anyhow::Result<Shown> {
    match verb {
        Plan::Check {
            file,
            dedupe,
            stage,
        } => check(&file, dedupe, stage.as_deref()),
        Plan::Convert {
            file,
            dedupe,
            pretix,
        } => convert(&file, dedupe, pretix),
    }
}

fn convert(file: &Path, dedupe: bool, is_for_pretix: bool) -> anyhow::Result<Shown> {
    let options = Options {
        dedupe,
        ..Options::default()
    };
    let read = plan::normalise(&read(file)?, &options)
        .map_err(|fault| anyhow!("{}: {fault}", file.display()))?;
    crate::terminal::warn(&read.report.warnings);
    let plan = if is_for_pretix {
        read.plan.for_pretix()
    } else {
        read.plan
    };
    Shown::new(
        &plan,
        units::text::safe_json(&serde_json::to_string(&plan)?).to_string(),
    )
}

fn check(file: &Path, dedupe: bool, stage: Option<&str>) -> anyhow::Result<Shown> {
    let name = file.display();
    let bytes = read(file)?;
    let options = Options {
        dedupe,
        stage: stage.map(StageChoice::from),
        ..Options::default()
    };
    let imported = plan::read(&bytes, &options).map_err(|fault| anyhow!("{name}: {fault}"))?;
    Shown::new(&imported.report, tables::plan(&imported.report))
}

/// The file, or that it is longer than a plan may be: no more of it is read. A sketch or seat list comes back drawn.
pub(crate) fn read(file: &Path) -> anyhow::Result<Vec<u8>> {
    let name = file.display();
    let bytes = files::bytes(file, plan::BYTES_MAX)?;
    plan::drawn(bytes).map_err(|fault| anyhow!("{name}: {fault}"))
}
