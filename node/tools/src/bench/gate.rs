//! The `gate` workload: half of a stadium's tickets are scanned online through all nodes, and the rest offline.

use std::time::Instant;

use anyhow::{Context as _, anyhow, ensure};
use futures::{StreamExt as _, TryStreamExt as _};
use onsale_tickets::bundle::{OfflineBundle, Passage, Passed};
use onsale_tickets::{Scanner, Verdict};
use serde::Serialize;
use serde_json::{Value, json};

use super::setup::live_event;
use super::{Args, Output};
use crate::load::{TicketClient, venue};
use crate::local::LocalCluster;
use crate::local::api::{self, Api};

const ORDER_SIZE: u32 = 10;

/// The results. The field names are the JSON keys, in which `kit` is the scanner's offline bundle.
#[derive(Clone, Debug, Default, Serialize)]
pub struct GateReport {
    pub workload: &'static str,
    pub tickets: usize,
    pub gates: usize,
    pub scans_per_s: f64,
    pub p50_ms: f64,
    pub p99_ms: f64,
    pub kit_bytes: usize,
    pub kit_s: f64,
    pub offline_check_us: f64,
    pub uploads_per_s: f64,
}

impl GateReport {
    pub fn text(&self) -> String {
        format!(
            "gate, {} tickets, {} gates: {:.0} scans/s, p50 {:.1} ms, p99 {:.1} ms\n  offline: {} kB bundle in {:.2} s, {:.0} us per code, {:.0} scans/s uploaded\n",
            self.tickets,
            self.gates,
            self.scans_per_s,
            self.p50_ms,
            self.p99_ms,
            self.kit_bytes / 1_000,
            self.kit_s,
            self.offline_check_us,
            self.uploads_per_s,
        )
    }
}

pub async fn run(args: &Args) -> anyhow::Result<Output> {
    let local = LocalCluster::start_async(args.settings()?).await?;
    let (api, tickets) = (local.api(), args.tickets);
    let setup = api::run_blocking(move || {
        let plan = venue::plan("Stadium", tickets.div_ceil(5_000), 5_000);
        let event_id = api.open_event(&live_event("Gates", &plan))?.event_id;
        Ok((event_id, api.create_partner("Shop")?))
    });
    let (event, partner) = setup.await?;
    let partner_client = TicketClient::new(&local.partner_addresses(), &partner.key, event, args.seed)?;
    let orders = futures::stream::iter(0..tickets / ORDER_SIZE).map(|_| partner_client.buy(ORDER_SIZE));
    let orders: Vec<_> = orders.buffer_unordered(16).try_collect().await?;
    let codes: Vec<String> = orders.into_iter().flat_map(|order| order.tickets).map(|ticket| ticket.code).collect();
    let gate_count = args.concurrency.unwrap_or(32) as usize;
    let nodes = local.nodes().iter().cycle().take(gate_count);
    let gates: Vec<Api> = nodes.map(|node| Api::new(vec![node.http_address.clone()], local.operator_key())).collect();
    api::run_blocking(move || {
        let (online, offline) = codes.split_at(codes.len() / 2);
        let mut report =
            GateReport { workload: "gate", tickets: codes.len(), gates: gates.len(), ..Default::default() };
        scan_online(&gates, event, online, &mut report)?;
        scan_offline(&gates[0], event, offline, &mut report)?;
        let totals: Value = serde_json::from_slice(&gates[0].read(event, "gate")?)?;
        ensure!(
            totals["entered"] == codes.len() && totals["conflicts"] == json!([]),
            "unexpected check-in totals: {totals}"
        );
        Output::new(report.text(), &report)
    })
    .await
}

fn scan_online(gates: &[Api], event: u64, codes: &[String], report: &mut GateReport) -> anyhow::Result<()> {
    let scan = |gate: &Api, code| {
        let start = Instant::now();
        let body = json!({ "gate": "north", "code": code });
        let verdict: Verdict = gate.post(event, "gate/redeem", &body)?;
        ensure!(verdict.passes, "a valid ticket was rejected: {}", verdict.advice);
        Ok(start.elapsed().as_secs_f64() * 1e3)
    };
    let (start, mut times_ms) = (Instant::now(), Vec::new());
    std::thread::scope(|scope| {
        let queues = gates.iter().zip(codes.chunks(codes.len().div_ceil(gates.len())));
        let threads =
            queues.map(|(gate, codes)| scope.spawn(move || codes.iter().map(|code| scan(gate, code)).collect()));
        for thread in threads.collect::<Vec<_>>() {
            let times: anyhow::Result<Vec<f64>> = thread.join().map_err(|_| anyhow!("a gate stopped unexpectedly"))?;
            times_ms.extend(times?);
        }
        anyhow::Ok(())
    })?;
    report.scans_per_s = codes.len() as f64 / start.elapsed().as_secs_f64();
    times_ms.sort_by(f64::total_cmp);
    (report.p50_ms, report.p99_ms) = (times_ms[codes.len() / 2], times_ms[codes.len() * 99 / 100]);
    Ok(())
}

fn scan_offline(api: &Api, event: u64, codes: &[String], report: &mut GateReport) -> anyhow::Result<()> {
    let start = Instant::now();
    let bundle = api.read(event, "gate/bundle")?;
    (report.kit_bytes, report.kit_s) = (bundle.len(), start.elapsed().as_secs_f64());
    let bundle: OfflineBundle = serde_json::from_slice(&bundle)?;
    let (at_ms, mut scans) = (bundle.contents.made_at_ms, Vec::new());
    let mut scanner = Scanner::new(bundle).context("the offline bundle is corrupt")?;
    let start = Instant::now();
    for (scan_id, code) in (0..).zip(codes) {
        // A `Passage` is one scan at a gate.
        let passage = Passage { scan_id, at_ms, gate: "south".into(), exit: false };
        let verdict = scanner.decide(&scanner.read(code, at_ms)?, &passage);
        ensure!(verdict.passes, "a valid ticket was rejected: {}", verdict.advice);
        let scan = Passed { ticket: verdict.ticket, passage };
        scanner.record_scan(&scan);
        scans.push(scan);
    }
    report.offline_check_us = start.elapsed().as_secs_f64() * 1e6 / codes.len() as f64;
    let start = Instant::now();
    for scans in scans.chunks(1_000) {
        api.post::<Value>(event, "gate/scans", &json!({ "scans": scans }))?;
    }
    report.uploads_per_s = codes.len() as f64 / start.elapsed().as_secs_f64();
    Ok(())
}
