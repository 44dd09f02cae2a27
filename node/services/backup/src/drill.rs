//! `onsale backup-drill`: restores the latest state into a temporary directory, starts a one-node cluster on it, counts
//! its orders, and verifies the rest of the backup. A successful drill records its time in the store, where the nodes
//! read it.
//!
//! It is a separate process, to be run on a schedule, because it needs as much memory as a node, which a selling node
//! must not risk. Its cluster has no partners, payment providers or notification destinations, and knows no other node.

use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result, ensure};
use bytes::Bytes;
use onsale_actors::SaleMachines;
use onsale_auth::secret::random;
use onsale_cluster::Cluster;
use onsale_log::v1::BackupDrill;
use prometheus::Registry;

use crate::encrypted::EncryptedSamples;
use crate::playback::{archiving_sales, block_on};
use crate::restore::{Options, Restored, restore_in_detail};
use crate::scratch::Scratch;
use crate::verify::verify;
use crate::{Backup, layout, now_ms, print};

const READY_TIMEOUT: Duration = Duration::from_secs(600);

/// Runs a drill in a temporary directory below `scratch`, and prints its result. Its time includes opening the backup.
pub fn drill(open: impl FnOnce() -> Result<Backup>, scratch: &Path, max_loss_s: u64) -> Result<()> {
    drill_with(open, scratch, max_loss_s, |_| Ok(()))
}

/// Works like [`drill`], and also requires `test_key` to succeed on samples of the backup's encrypted data.
pub fn drill_with(
    open: impl FnOnce() -> Result<Backup>,
    scratch: &Path,
    max_loss_s: u64,
    test_key: impl FnOnce(&EncryptedSamples) -> Result<()>,
) -> Result<()> {
    let (start, at_ms) = (Instant::now(), now_ms());
    let mut backup = open()?;
    backup.scratch = Scratch(Some(scratch.to_owned()));
    let temporary = tempfile::Builder::new().prefix("onsale-drill-").tempdir_in(scratch);
    let temporary =
        temporary.with_context(|| format!("cannot create a temporary directory in {} (--in)", scratch.display()))?;
    let dir = temporary.path().join("data");
    block_on(async {
        let restored = async {
            let outcome = restore_in_detail(&backup, &Options::default(), &dir).await?;
            start_and_check(&dir, &outcome.restored).await.context("the check of the restored directory failed")?;
            anyhow::Ok((outcome.restored, outcome.encrypted))
        };
        let (restored, elapsed) = (restored.await, start.elapsed());
        // Verify the backup and request repairs even if the restore has failed.
        let verdict = verify(&backup).await?;
        crate::uploads::request_repairs(&backup.store, &verdict.holes)?;
        for group in &verdict.repairs {
            backup.store.put(&format!("{}/{group}", layout::REPAIRS), Bytes::new())?;
            print(format_args!("group {group}: requested a new snapshot from its leader"))?;
        }
        let (restored, encrypted) = restored?;
        let drill = BackupDrill {
            at_ms,
            orders: restored.orders() as u64,
            taken_ms: elapsed.as_millis() as u64,
            lost_ms: at_ms.saturating_sub(restored.at_ms),
        };
        print(format_args!(
            "{} orders restored in {:.1} s; {:.1} s would have been lost",
            drill.orders,
            drill.taken_ms as f64 / 1e3,
            drill.lost_ms as f64 / 1e3
        ))?;
        print(verdict)?;
        test_key(&encrypted)?;
        ensure!(
            drill.lost_ms <= max_loss_s.saturating_mul(1_000),
            "the backup is more than {} s behind (--max-loss-s). Check that every node has \
             the same backup.to and can reach it, and that `onsale ctl clock` shows a confirmed time",
            max_loss_s
        );
        backup.store.put(layout::DRILL, layout::encode(layout::DRILL, &drill))
    })
}

/// Starts the replicas of a restored directory, and checks that they have the orders.
async fn start_and_check(dir: &Path, restored: &Restored) -> Result<()> {
    let config = onsale_cluster::Config {
        node_id: restored.node.id,
        listen_address: "127.0.0.1:0".into(),
        secret: format!("{:032x}", u128::from_le_bytes(random()?)),
        sale_groups: 0,
        election_min_ms: 300,
        election_max_ms: 500,
        heartbeat_ms: 50,
        sync_max_ms: 600_000,
        ..Default::default()
    };
    let (components, registry) = (crate::open_directory(dir).await?, Registry::new());
    let sales = archiving_sales(Scratch(Some(dir.to_owned())).archive()?).await?;
    let machines = Arc::new(SaleMachines(Arc::clone(&sales)));
    let cluster = Cluster::start(config, components, machines, Default::default(), &registry).await?;
    let check = async {
        let deadline = Instant::now() + READY_TIMEOUT;
        while !cluster.is_caught_up() {
            ensure!(Instant::now() < deadline, "the node did not become ready in time");
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        // The restore's report has the expected number of orders for each event.
        for (event, orders) in &restored.carried_over.orders {
            let sale = sales.get(*event);
            // At the restore point, the sale was moving between Raft groups. Its data is complete, but only a real node
            // would reactivate it, so its orders cannot be counted.
            if sale.is_none() && sales.has_whole_copy(*event).await {
                continue;
            }
            let sale = sale.with_context(|| format!("event {event} is missing"))?;
            let summary = sale.summary().await?;
            let count = summary.counts.orders;
            ensure!(
                count == *orders || summary.frozen.is_some(),
                "event {event} has {count} orders, but should have {orders}"
            );
        }
        Ok(())
    };
    let result = check.await;
    cluster.shutdown().await;
    result
}
