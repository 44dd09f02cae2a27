//! The end of the log that a disaster loses, and the money that moves in it.
//!
//! Survivors and the backup are usually only milliseconds behind, so killing nodes is not enough to lose anything. At
//! the *cut*, the survivors are switched off and the backup is copied. After the kill, that copy replaces the backup, as
//! if no later upload had arrived.

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, ensure};
use rand::RngExt as _;
use rand::seq::SliceRandom as _;

use super::buyer::Basket;
use super::{Operator, audit, now_ms};

#[derive(Clone, Copy, PartialEq, Eq)]
enum Step {
    Start,
    Pay,
    Refund,
    PartialRefund,
    /// The bank sets the dispute to this state.
    Dispute(&'static str),
}

/// The ways in which money moves, each with its name in the totals.
const FLOWS: [(&str, &[Step]); 5] = [
    ("payments", &[Step::Start, Step::Pay]),
    ("whole refunds", &[Step::Start, Step::Pay, Step::Refund]),
    ("partial refunds", &[Step::Start, Step::Pay, Step::PartialRefund]),
    ("lost disputes", &[Step::Start, Step::Pay, Step::Dispute("open"), Step::Dispute("lost")]),
    ("won disputes", &[Step::Start, Step::Pay, Step::Dispute("open"), Step::Dispute("won")]),
];

/// A purchase that a disaster interrupts.
pub(super) struct Flow {
    name: &'static str,
    basket: Basket,
    /// Its index among the purchases of the operator's buyer, once it has started.
    purchase: Option<usize>,
    remaining: &'static [Step],
    /// Whether its last step comes just before the kill. Otherwise the lost nodes have accepted its webhooks, so the
    /// provider does not repeat them.
    is_in_flight: bool,
}

impl Operator {
    /// Takes the steps that the disaster must not lose. Each flow occurs three times: with only its last step left,
    /// with that step in flight, and with any number of steps left.
    pub(super) fn begin_flows(&mut self) -> Result<Vec<Flow>> {
        let mut flows = Vec::new();
        for (name, steps) in FLOWS {
            let last = steps.len() - 1;
            for (taken, is_in_flight) in [(last, false), (last, true), (self.rng.random_range(0..last), false)] {
                let basket =
                    if steps.contains(&Step::PartialRefund) { Basket::Pair } else { self.buyer.any_whole_basket() };
                let mut flow = Flow { name, basket, purchase: None, remaining: steps, is_in_flight };
                (0..taken).try_for_each(|_| self.take_step(&mut flow))?;
                flows.push(flow);
            }
        }
        flows.shuffle(&mut self.rng);
        Ok(flows)
    }

    /// Finishes the flows and kills all members, during a burst. Returns the lost nodes. The first disaster of a seed
    /// always has a cut.
    pub(super) fn lose_tail(&mut self, flows: Vec<Flow>, survivors: &[u64]) -> Result<Vec<u64>> {
        let has_cut = self.cut_payments.is_empty() || self.rng.random_bool(0.7);
        self.count_case(if has_cut { "disasters with a cut" } else { "disasters without a cut" });
        let (backup, copy) = (self.fleet.backup_dir(), self.fleet.directory.join("backup-at-cut"));
        if has_cut {
            survivors.iter().for_each(|node| self.fleet.kill(*node));
            self.fleet.retry_until("the backup is copied", |_| copy_at_rest(&backup, &copy))?;
            self.cut_payments.push(self.buyer.insist_on_payment(Basket::Tickets)?);
            for flow in &flows {
                *self.tally.entry(format!("after a cut: {}", flow.name)).or_default() += 1;
            }
        }
        let (mut in_flight, mut settled): (Vec<_>, Vec<_>) = flows.into_iter().partition(|it| it.is_in_flight);
        for flow in &mut settled {
            (0..flow.remaining.len()).try_for_each(|_| self.take_step(flow))?;
        }
        for index in settled.iter().filter_map(|it| it.purchase) {
            audit::await_tickets_or_money(&self.fleet, &self.shop, &self.buyer.purchases[index])?;
        }
        self.crowd.burst()?;
        in_flight.iter_mut().try_for_each(|flow| self.take_step(flow))?;
        self.pause(30);
        let lost = std::mem::take(&mut self.fleet.members);
        lost.iter().for_each(|node| self.fleet.kill(*node));
        self.crowd.cut_off()?;
        if has_cut {
            fs::rename(&backup, backup.with_extension(now_ms().to_string()))?;
            fs::rename(&copy, &backup)?;
        }
        Ok(lost)
    }

    /// Checks that the last cut has really lost something.
    pub(super) fn check_cut(&self) -> Result<()> {
        let purchase = &self.buyer.purchases[*self.cut_payments.last().context("no disaster had a cut")?];
        // The audit pays it once it has found it lost.
        let is_lost = purchase.payment_page.is_none() || self.shop.payment(purchase)?.is_none();
        ensure!(is_lost, "a payment from after the cut has survived: {purchase:?}");
        Ok(())
    }

    fn take_step(&mut self, flow: &mut Flow) -> Result<()> {
        let step = flow.remaining.split_off_first().context("the flow has ended")?;
        let index = || flow.purchase.context("the flow has not started");
        match step {
            Step::Start => flow.purchase = Some(self.buyer.insist_on_payment(flow.basket)?),
            Step::Pay if flow.is_in_flight && flow.remaining.is_empty() => self.buyer.submit_payment(index()?)?,
            Step::Pay => self.buyer.insist_on_order(index()?)?,
            Step::Refund | Step::PartialRefund => {
                ensure!(
                    self.buyer.refund_order(index()?)?,
                    "a refund is rejected: {:?}",
                    self.buyer.purchases[index()?]
                );
            }
            Step::Dispute(state) => self.buyer.dispute(index()?, &self.fleet.provider, state)?,
        }
        Ok(())
    }
}

/// Copies a store with hard links, which is enough because its objects are replaced but never edited. Fails if it has
/// changed meanwhile.
fn copy_at_rest(from: &Path, to: &Path) -> Result<()> {
    if to.exists() {
        fs::remove_dir_all(to)?;
    }
    let before = inodes(from)?;
    for file in before.keys() {
        let link = to.join(file.strip_prefix(from)?);
        fs::create_dir_all(link.parent().context("a file has no directory")?)?;
        fs::hard_link(file, link)?;
    }
    ensure!(inodes(from)? == before, "a node has written to it");
    Ok(())
}

/// Returns the inode of each file below a directory.
fn inodes(directory: &Path) -> Result<BTreeMap<PathBuf, u64>> {
    let mut files = BTreeMap::new();
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        let metadata = entry.metadata()?;
        if metadata.is_dir() {
            files.append(&mut inodes(&entry.path())?);
        } else {
            files.insert(entry.path(), metadata.ino());
        }
    }
    Ok(files)
}
