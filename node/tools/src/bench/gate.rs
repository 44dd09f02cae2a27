//! The workload `gate`: half of a stadium enters through all nodes, the other half at a gate without a network.

use std::time::Instant;

use anyhow::{Context as _, anyhow, ensure};
use futures::{StreamExt as _, TryStreamExt as _};
use serde::Serialize;
use serde_json::{Value, json};
use tickets::kit::{Kit, Passage, Passed};
use tickets::{Scanner, Verdict};

use super::Args;
use crate::load::{Counter, venue};
use crate::local::Local;
use crate::local::api::{self, Api, NewEvent};

const PARTY: u32 = 10;

/// The JSON object's keys are its fields.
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
    pub fn json(&self) -> String {
        // Numbers of our own: nothing that JSON cannot say.
        serde_json::to_string_pretty(self).unwrap_or_default()
    }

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

pub async fn measured(args: &Args) -> anyhow::Result<GateReport> {
    let mut settings = args.settings()?;
    settings.data.clone_from(&args.data);
    let local = Local::started(settings).await?;
    let (api, tickets) = (local.api(), args.tickets);
    let opened = api::off(move || {
        let plan = venue::plan("Stadium", tickets.div_ceil(5_000), 5_000);
        let event = NewEvent {
            name: "Gates",
            venue: "Stadium",
            test_mode: false,
            hold_ttl_s: 600,
            plan: &plan,
            dedupe: false,
        };
        Ok((api.open_event(&event)?.event_id, api.partner("Shop")?))
    });
    let (event, partner) = opened.await?;
    let counter = Counter::new(&local.partner_addresses(), &partner.key, event, args.seed)?;
    let orders = futures::stream::iter(0..tickets / PARTY).map(|_| counter.buy(PARTY));
    let orders: Vec<_> = orders.buffer_unordered(16).try_collect().await?;
    let codes: Vec<String> = orders
        .into_iter()
        .flat_map(|order| order.tickets)
        .map(|ticket| ticket.code)
        .collect();
    let nodes = local
        .nodes()
        .iter()
        .cycle()
        .take(args.concurrency.unwrap_or(32) as usize);
    let gates: Vec<Api> = nodes
        .map(|node| Api::new(vec![node.http_address.clone()], local.operator_key()))
        .collect();
    let report = api::off(move || {
        let (first, second) = codes.split_at(codes.len() / 2);
        let mut report = GateReport {
            workload: super::Workload::Gate.name(),
            tickets: codes.len(),
            gates: gates.len(),
            ..GateReport::default()
        };
        online(&gates, event, first, &mut report)?;
        offline(&gates[0], event, second, &mut report)?;
        let told: Value = serde_json::from_slice(&gates[0].read(event, "gate")?)?;
        ensure!(
            told["entered"] == codes.len() && told["conflicts"] == json!([]),
            "unexpected check-in totals: {told}"
        );
        Ok(report)
    });
    report.await
}

fn online(
    gates: &[Api],
    event: u64,
    codes: &[String],
    report: &mut GateReport,
) -> anyhow::Result<()> {
    let scan = |gate: &Api, code| {
        let began = Instant::now();
        let verdict: Verdict = gate.post(
            event,
            "gate/redeem",
            &json!({ "gate": "north", "code": code }),
        )?;
        ensure!(
            verdict.passes,
            "a valid ticket was rejected: {}",
            verdict.advice
        );
        Ok(began.elapsed().as_secs_f64() * 1e3)
    };
    let (began, mut took_ms) = (Instant::now(), Vec::new());
    std::thread::scope(|scope| {
        let queues = gates
            .iter()
            .zip(codes.chunks(codes.len().div_ceil(gates.len())));
        let threads = queues.map(|(gate, codes)| {
            scope.spawn(move || codes.iter().map(|code| scan(gate, code)).collect())
        });
        for thread in threads.collect::<Vec<_>>() {
            let times: anyhow::Result<Vec<f64>> = thread
                .join()
                .map_err(|_| anyhow!("a gate stopped unexpectedly"))?;
            took_ms.extend(times?);
        }
        anyhow::Ok(())
    })?;
    report.scans_per_s = codes.len() as f64 / began.elapsed().as_secs_f64();
    took_ms.sort_by(f64::total_cmp);
    (report.p50_ms, report.p99_ms) = (took_ms[codes.len() / 2], took_ms[codes.len() * 99 / 100]);
    Ok(())
}

fn offline(api: &Api, event: u64, codes: &[String], report: &mut GateReport) -> anyhow::Result<()> {
    let began = Instant::now();
    let kit = api.read(event, "gate/kit")?;
    (report.kit_bytes, report.kit_s) = (kit.len(), began.elapsed().as_secs_f64());
    let kit: Kit = serde_json::from_slice(&kit)?;
    let (at_ms, mut scans) = (kit.made_at_ms, Vec::new());
    let mut scanner = Scanner::new(kit).context("the offline bundle is corrupt")?;
    let began = Instant::now();
    for (scan_id, code) in (0..).zip(codes) {
        let passage = Passage {
            scan_id,
            at_ms,
            gate: "south".into(),
            exit: false,
        };
        let verdict = scanner.judge(&scanner.read(code, at_ms)?, &passage);
        ensure!(
            verdict.passes,
            "a valid ticket was rejected: {}",
            verdict.advice
        );
        let passed = Passed {
            ticket: verdict.ticket,
            passage,
        };
        scanner.note(&passed);
        scans.push(passed);
    }
    report.offline_check_us = began.elapsed().as_secs_f64() * 1e6 / codes.len() as f64;
    let began = Instant::now();
    for scans in scans.chunks(1_000) {
        api.post::<Value>(event, "gate/scans", &json!({ "scans": scans }))?;
    }
    report.uploads_per_s = codes.len() as f64 / began.elapsed().as_secs_f64();
    Ok(())
}
