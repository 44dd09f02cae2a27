//! `onsale ctl plan check`: what a seating plan has, or where its fault is. Also how `ctl` reads a
//! plan's file.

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
    }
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

/// The file, or that it is longer than a plan may be: no more of it is read. A sketch comes back drawn.
pub(crate) fn read(file: &Path) -> anyhow::Result<Vec<u8>> {
    let name = file.display();
    let bytes = files::bytes(file, plan::BYTES_MAX)?;
    plan::drawn(bytes).map_err(|fault| anyhow!("{name}: {fault}"))
}
