//! Derives the settings of a node's parts from its configuration.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, anyhow};
use onsale_actors::faults::Faults;
use onsale_auth::breaker::Breakers;
use onsale_auth::captcha::Captchas;
use onsale_engine::archive::DirectoryArchive;
use onsale_engine::privacy::MasterKeyFile;
use onsale_engine::providers::Providers;
use onsale_engine::wallets::Wallets;
use onsale_engine::{gateway, trace};
use prometheus::Registry;

use super::DRAIN_TIMEOUT;
use crate::config::{Config, Founder};
use crate::services::Settings;

pub(super) fn admin_settings(
    config: &Config,
    providers: Providers,
    apple_expires_s: Option<i64>,
) -> onsale_admin::Settings {
    let console_url = onsale_api::team::console_url(&config.http.public_url);
    onsale_admin::Settings {
        operator_key: config.http.operator_key.clone(),
        partner_calls_per_s: config.partner.calls_per_s,
        metrics_need_key: config.http.metrics_need_key,
        metrics_key: config.http.metrics_key.clone(),
        has_local_console: config.has_local_console(),
        console_url: console_url.unwrap_or_default().into(),
        allow_private: config.notifications.allow_private.clone(),
        dns_servers: config.notifications.dns_servers.clone(),
        cluster_secret: config.cluster.secret.clone(),
        has_tls: config.tls.is_on(),
        serves_plaintext: !config.tls.is_on() && !config.is_loopback_only(),
        has_shared_host: config.has_shared_host(),
        apple_expires_s,
        pending_audit_dir: config.node.data_dir.join("pending-audit"),
        retention_every_s: config.privacy.retention_every_s,
        providers,
        destinations: config.notifications.destinations.clone(),
    }
}

/// Returns the settings for emailing operators about operational problems.
pub(super) fn problem_settings(
    config: &Config,
    registry: &Registry,
) -> anyhow::Result<onsale_platform::problems::Settings> {
    let variable = |name: &str| std::env::var(name).unwrap_or_default();
    let recipients = variable("ONSALE_PROBLEM_EMAILS").parse();
    Ok(onsale_platform::problems::Settings {
        registry: registry.clone(),
        recipients: recipients.map_err(|it: String| anyhow!("ONSALE_PROBLEM_EMAILS: {it}"))?,
        language: variable("ONSALE_PROBLEM_LANGUAGE"),
        file: config.node.data_dir.join("problem-emails"),
    })
}

/// Returns the configured founders. A node with none, and with no cluster to join, is its own sole founder.
pub(super) fn founders(config: &Config) -> Vec<Founder> {
    if !config.cluster.founders.is_empty() || !config.cluster.join.is_empty() {
        return config.cluster.founders.clone();
    }
    vec![config.node.as_founder()]
}

pub(super) fn engine_settings(config: &Config, seed: u64, breakers: &Breakers) -> anyhow::Result<Settings> {
    // Whether all nodes run on this machine, and so can share one master key file.
    let is_shared = config.cluster.is_single_node() || config.has_loopback_peers();
    let master = MasterKeyFile::new(&config.privacy, &config.node.data_dir, is_shared)?;
    // The directory of archived events.
    let dir = config.node.data_dir.join("resting");
    if config.sale.archive_after_s == 0 {
        DirectoryArchive::remove(&dir).with_context(|| dir.display().to_string())?;
    }
    let archive = DirectoryArchive::open(&dir).with_context(|| dir.display().to_string())?;
    let master = Arc::new(master);
    let archive = archive.with_master_key(Arc::clone(&master));
    Ok(Settings {
        archive: (config.sale.archive_after_s > 0).then(|| Arc::new(archive) as _),
        master,
        cluster: cluster_config(config, seed),
        sales: actors_config(config),
        partners: onsale_grpc::Config {
            drain: DRAIN_TIMEOUT,
            providers: Providers::with_breakers(&config.payment, breakers)
                .allowing(config.notifications.allow_private.clone())
                .for_partners(config.has_remote_partners())
                .for_shop(&config.shop.public_url, config.payment.allow_test_payments),
            captchas: Captchas::open(&config.access.captchas, breakers)?,
            wallets: Arc::new(Wallets::open(&config.wallet)?),
            ..onsale_grpc::Config::from(&config.partner)
        },
        partner_address: config.node.partner_address.clone(),
        budgets: Some(crate::budgets::Budgets::of_process()),
        tracing: trace::Settings::from(&config.trace),
        faults: Faults::default(),
        gateway: gateway::Config {
            slow_call: Duration::from_millis(config.partner.slow_call_ms),
            ..gateway::Config::default()
        },
        ..Settings::default()
    })
}

fn cluster_config(config: &Config, seed: u64) -> onsale_cluster::Config {
    let raft = &config.raft;
    let convert = |Founder { id, peer_address, partner_address, http_address }| onsale_cluster::Founder {
        id,
        peer_address,
        partner_address,
        http_address,
    };
    onsale_cluster::Config {
        node_id: config.node.id,
        founders: founders(config).into_iter().map(convert).collect(),
        this: convert(config.node.as_founder()),
        listen_address: config.node.peer_address.clone(),
        secret: peer_secret(config, seed),
        sale_groups: config.cluster.sale_groups,
        replicas: config.cluster.replicas as usize,
        site: config.node.site.clone(),
        zone: config.node.zone.clone(),
        repair_after_ms: u64::from(config.cluster.repair_after_s) * 1_000,
        heartbeat_ms: raft.heartbeat_ms,
        election_min_ms: raft.election_min_ms,
        election_max_ms: raft.election_max_ms,
        sync_max_ms: config.log.sync_max_ms,
        is_always_busy: false,
        // The caller sets it after reading the data directory.
        migrates: false,
        awaits_witness: true,
        lease_ms: onsale_cluster::Config::default().lease_ms,
        keep_entries: raft.keep_entries,
        purge_delay_ms: config.backup.purge_delay_ms(),
        snapshot_after_bytes: raft.snapshot_after_mib << 20,
        // A scrub removes erased personal data from disk.
        scrub_pause_ms: u64::from(config.privacy.scrub_pause_s) * 1_000,
        in_flight_entries: raft.in_flight_entries,
        entry_bytes_max: raft.entry_bytes_max,
        digest_entries: raft.digest_entries,
        log: onsale_cluster::log::Config {
            segment_bytes: config.log.segment_mib << 20,
            cache_bytes: (config.log.cache_mib as usize) << 20,
            ..Default::default()
        },
    }
}

fn actors_config(config: &Config) -> onsale_actors::Config {
    let sale = &config.sale;
    onsale_actors::Config {
        queue_commands: sale.queue_commands,
        batch_commands: sale.batch_commands,
        batch_bytes: sale.batch_bytes,
        in_flight: sale.in_flight,
        changes_kept: sale.changes_kept,
        move_pause_max_ms: sale.move_pause_max_ms,
        move_keep_ms: u64::from(sale.move_keep_s) * 1_000,
        archive_after_ms: u64::from(sale.archive_after_s) * 1_000,
        ..Default::default()
    }
}

/// Returns the secret with which peers authenticate each other. It may be left out of the configuration in three cases.
/// Loopback peers and TLS peers then share a fixed word, and a single node uses a random one, which admits nobody.
fn peer_secret(config: &Config, seed: u64) -> String {
    match config.cluster.secret.as_str() {
        "" if config.has_loopback_peers() => "on this machine".to_owned(),
        // The certificates authenticate the peers.
        "" if config.tls.is_on() => "certified".to_owned(),
        "" => format!("{seed:016x}"),
        secret => secret.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn default_secret_is_random_unless_peers_are_local() {
        let mut config = Config::default();
        let on_this_machine = peer_secret(&config, 7);
        assert!(!on_this_machine.is_empty());
        assert_eq!(on_this_machine, peer_secret(&config, 8), "nodes of one machine");
        config.node.peer_address = "10.1.2.3:7300".into();
        assert_ne!(peer_secret(&config, 7), peer_secret(&config, 8));
        config.cluster.secret = "given".into();
        assert_eq!(peer_secret(&config, 7), "given");
    }
}
