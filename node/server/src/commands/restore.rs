//! `onsale restore`: makes one node's data directory from a backup.

use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::time::Instant;

use anyhow::{Context as _, ensure};
use onsale_backup::encrypted::EncryptedSamples;
use onsale_backup::playback::block_on;
use onsale_backup::restore::{Options, Outcome, restore_in_detail};
use onsale_backup::{Backup, Store, generations, in_place, now_ms, print, restore_point};
use onsale_engine::privacy::MasterKeyFile;
use onsale_map::{NodeEntry, NodeState};

use super::backup_source::Source;
use super::key_test::try_keys;
use super::recovery::Recovery;
use crate::config::Config;

/// Restore one node's data directory from a backup. Start that node, then let the others join with empty directories.
#[derive(clap::Args, Debug)]
pub struct Args {
    #[command(flatten)]
    pub source: Source,
    /// The restore point, such as 2026-09-01T10:15:00+02:00 or "10 minutes ago". Settings return to that
    /// time, and the later orders are reinstated [default: the end of the backup]
    #[arg(long, value_name = "T", value_parser = parse_restore_point)]
    pub at: Option<u64>,
    /// Do not reinstate the later orders. Sales and doors stay closed until you have reviewed gap.json, and run
    /// `onsale ctl orders reinstate` with it.
    #[arg(long, requires = "at", conflicts_with = "no_fence")]
    pub review: bool,
    /// Restore a copy for testing and leave the original cluster running. It sends no money or messages.
    #[arg(long)]
    pub no_fence: bool,
    /// Restore a stopped cluster by running the same command on each node. It moves the old data aside, and restores the
    /// first active node. The others rejoin and are promoted when they start.
    #[arg(long, requires = "config", conflicts_with = "no_fence")]
    pub in_place: bool,
    /// Move the backup to this empty location, by replacing backup.to in the configuration file [default: it
    /// continues in a new generation]
    #[arg(long, value_name = "BACKUP", requires = "in_place", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    pub backup_to: Option<String>,
    /// Restore this backup although the cluster has another, newer one. Orders that only that one has are lost.
    #[arg(long)]
    pub accept_data_loss: bool,
    /// The data directory, which must be empty or absent without --in-place. It is for the node in --config, or by
    /// default for the original cluster's first node.
    #[arg(value_name = "DIR")]
    pub data_dir: PathBuf,
}

fn parse_restore_point(text: &str) -> Result<u64, &'static str> {
    restore_point::parse(text, now_ms())
        .ok_or("expected a timestamp with its offset or Z, such as 2026-09-01T10:15:00+02:00, or \"10 minutes ago\"")
}

pub fn run(args: Args) -> anyhow::Result<()> {
    let start = Instant::now();
    let recovery = args.source.recovery()?;
    let (backup, config) = args.source.open(recovery.as_ref()).map_err(|error| {
        if args.in_place && args.source.from.is_none() && recovery.is_none() {
            error.context(
                "cannot open backup.to. If this command has already changed it, start the node, or pass the old \
                 location with --from to restore again",
            )
        } else {
            error
        }
    })?;
    let key_file = match &recovery {
        Some(recovery) => check_recovery(&args, recovery, &backup, config.as_ref())?,
        None => None,
    };
    if let Some(number) = args.source.generation.filter(|_| !args.accept_data_loss && !args.no_fence) {
        let newest = Source { generation: None, ..args.source.clone() }.open(recovery.as_ref())?.0.location();
        let (_, newest_number) = generations::split(&newest);
        ensure!(
            newest_number <= number,
            "the cluster has run since generation {number}, and its later orders are in {newest}. They would be lost, \
             and their seats sold again. Nothing was changed. Omit --generation, or pass --accept-data-loss"
        );
    }
    if let Some((recovery, config)) = recovery.as_ref().zip(config.as_ref()) {
        recovery.install_backup_key(&config.backup, &args.data_dir).context("cannot write backup.key_file")?;
    }
    let options = Options {
        at_ms: args.at,
        node: config.as_ref().map(|Config { node, .. }| NodeEntry {
            id: node.id,
            peer_address: node.peer_address.clone(),
            partner_address: node.partner_address.clone(),
            http_address: node.http_address.clone(),
            state: NodeState::Active,
        }),
        segment_mib: config.clone().unwrap_or_default().log.segment_mib,
        // Fencing permanently stops the original cluster's nodes, so that two clusters never sell the same seats.
        fences: !args.no_fence,
        is_reviewed: args.review,
    };
    let outcome = match (&config, &args.source.config) {
        (Some(config), Some(file)) if args.in_place => restore_in_place(&args, &backup, &options, config, file)?,
        _ => Some(block_on(restore_in_detail(&backup, &options, &args.data_dir))?),
    };
    if let Some((recovery, path)) = recovery.as_ref().zip(key_file) {
        recovery.install_master_key(&path, &args.data_dir).with_context(|| {
            format!(
                "the data was restored, but {} cannot be written. Put the recovery file's master_keys into it, one \
                 on each line",
                path.display()
            )
        })?;
    }
    if let Some(outcome) = outcome {
        print(&outcome)?;
        args.source.master_key.after_restore(config.as_ref(), recovery.as_ref(), &outcome.encrypted)?;
    }
    print(format_args!("took {:.1} s", start.elapsed().as_secs_f64()))
}

/// Checks a recovery file before anything changes. Returns the node's master key file, if that has to be written.
fn check_recovery(
    args: &Args,
    recovery: &Recovery,
    backup: &Backup,
    config: Option<&Config>,
) -> anyhow::Result<Option<PathBuf>> {
    let data = EncryptedSamples { map: backup.last_map()?, ..Default::default() };
    // A copy replaces nothing, so it loses nothing.
    if !args.accept_data_loss && !args.no_fence {
        recovery.ensure_latest(&data.map)?;
    }
    if let Some(config) = config.filter(|_| !args.no_fence) {
        recovery.ensure_continued(&data.map, &config.backup)?;
    }
    let path = MasterKeyFile::locate(&config.cloned().unwrap_or_default().privacy, &args.data_dir);
    // Until a rotation, the map may have nothing that tells one key from another.
    let is_own = |keys: &[[u8; 32]]| data.map.keyring.is_some() || keys.first() == recovery.master_keys.first();
    let has_key = MasterKeyFile::read_keys(&path).is_ok_and(|keys| is_own(&keys) && try_keys(&keys, &data).is_ok());
    if has_key || try_keys(&recovery.master_keys, &data).is_err() {
        return Ok(None);
    }
    ensure!(
        args.in_place || !path.exists(),
        "{} has another master key, which a node may still need. Nothing was changed. Move it away, or pass --in-place",
        path.display()
    );
    Ok(Some(path))
}

/// Replaces this node's data. Only the first node is restored: the others return `None`, and join it when they start.
fn restore_in_place(
    args: &Args,
    backup: &Backup,
    options: &Options,
    config: &Config,
    file: &Path,
) -> anyhow::Result<Option<Outcome>> {
    let resolve = |path: &Path| path.canonicalize().or_else(|_| std::path::absolute(path));
    ensure!(
        resolve(&args.data_dir)? == resolve(&config.node.data_dir)?,
        "--in-place replaces the node's own data. Pass its node.data_dir, {}",
        config.node.data_dir.display()
    );
    ensure!(
        args.backup_to.is_none() || config.backup.is_on() || args.source.from.is_some(),
        "--backup-to changes backup.to, which {} does not set. Nothing was changed. Omit it, and choose the new \
         location in the console afterwards",
        file.display()
    );
    // Work out where the restored cluster will back up to, and validate everything before changing any data.
    let mut target = config.backup.clone();
    match &args.backup_to {
        Some(to) if to.contains("://") => target.to.clone_from(to),
        // The node may have another working directory.
        Some(to) => target.to = std::path::absolute(to)?.display().to_string(),
        None => {}
    }
    let generation = backup.location();
    let (from, _) = generations::split(&generation);
    // Restoring from elsewhere would abandon the cluster's own, possibly newer, backup.
    if let Some(own) = Store::configured(&config.backup)?
        && resolve(from.as_ref())? != resolve(config.backup.to.as_ref())?
    {
        ensure!(
            args.accept_data_loss || !in_place::has_backup(&own).unwrap_or(false),
            "this cluster has its own backup at {own}, which may have orders that {from} lacks. They would be lost, \
             and their seats sold again. Nothing was changed. Omit --from, or pass --accept-data-loss"
        );
    }
    let cannot_edit = || {
        format!("cannot change backup.to in {}. Set it yourself, and pass the old location with --from", file.display())
    };
    // Open the file now, to detect that it is read-only before anything has changed.
    let edit = (target.to != config.backup.to).then(|| {
        let text = with_backup_to(&fs::read_to_string(file)?, &target.to)?;
        anyhow::Ok((text, fs::OpenOptions::new().write(true).open(file)?))
    });
    let edit = edit.transpose().with_context(cannot_edit)?;
    target.check(&config.node.data_dir).map_err(|(key, reason)| anyhow::anyhow!("{key} {reason}"))?;
    let is_moved = edit.is_some() && resolve(target.to.as_ref())? != resolve(from.as_ref())?;
    let store = Store::configured(&target)?.filter(|_| is_moved);

    // Move the old data aside. Only the first node gets restored data in its place.
    let first = in_place::first_node(backup)?;
    let (set_aside, outcome) = if first.id == config.node.id {
        let outcome = block_on(in_place::restore(backup, options, &args.data_dir, store))?;
        (outcome.set_aside.clone(), Some(outcome))
    } else {
        let knows_first = config.cluster.founders.iter().any(|it| it.id == first.id);
        ensure!(
            knows_first || !config.cluster.join.is_empty(),
            "this node would not find the restored node {}. Nothing was changed. Remove cluster.founders, \
             and set cluster.join = {:?}",
            first.id,
            first.http_address
        );
        let set_aside = in_place::vacate(&args.data_dir, &first)?;
        print(format_args!(
            "node {} gets the restored data, and this node will join it. Start the nodes once this command \
             has run on all of them",
            first.id
        ))?;
        (set_aside, None)
    };
    if let Some(old) = set_aside {
        print(format_args!("the old data is in {}", old.display()))?;
        warn_of_earlier_gap(&old)?;
    }
    // Update the configuration file last, once the restore has succeeded.
    if let Some((text, mut handle)) = edit {
        handle
            .write_all(text.as_bytes())
            .and_then(|()| handle.set_len(text.len() as u64))
            .and_then(|()| handle.sync_all())
            .with_context(cannot_edit)?;
        print(format_args!("backup.to is now {} instead of {}", target.to, config.backup.to))?;
    }
    Ok(outcome)
}

/// Warns if the old data directory has a gap file, which lists the orders that an earlier restore dropped. They remain
/// lost until an operator reinstates them.
fn warn_of_earlier_gap(old_dir: &Path) -> anyhow::Result<()> {
    let path = old_dir.join(onsale_backup::gap::GAP_FILE);
    let gap = serde_json::from_slice::<onsale_api::gap::Gap>(&fs::read(&path).unwrap_or_default());
    if gap.is_ok_and(|it| !it.channels.is_empty()) {
        print(format_args!(
            "{} is from an earlier restore. Reinstate it too, if that had left any orders to you",
            path.display()
        ))?;
    }
    Ok(())
}

/// Replaces `backup.to` in a configuration file, and keeps the rest of its text.
fn with_backup_to(text: &str, to: &str) -> anyhow::Result<String> {
    #[derive(serde::Deserialize)]
    struct File {
        backup: Section,
    }
    #[derive(serde::Deserialize)]
    struct Section {
        to: toml::Spanned<String>,
    }
    // The parser's error would quote the file, which has secrets.
    let file: File = toml::from_str(text).ok().context("the file does not set it")?;
    let mut text = text.to_owned();
    text.replace_range(file.backup.to.span(), &toml::Value::from(to).to_string());
    Ok(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_backup_to_changes_in_the_file() {
        for form in ["# to = 'old'\n[backup]\nto = ? # é\nkeep_days = 3", "backup.to = ?", "backup = { to = ? }"] {
            let changed = with_backup_to(&form.replace('?', "'old'"), "s3://b/new").unwrap();
            assert_eq!(changed, form.replace('?', "\"s3://b/new\""));
        }
        assert!(with_backup_to("[backup]", "new").is_err());
    }
}
