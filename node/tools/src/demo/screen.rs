//! Displays the sale's progress: as a progress bar on a terminal, and otherwise as a line every two seconds.

use std::io::IsTerminal as _;
use std::time::Duration;

use indicatif::{MultiProgress, ProgressBar, ProgressStyle};
use tokio::time::Instant;

use super::report::format_count;

#[derive(Clone, Debug, Default)]
pub struct Progress {
    pub sold: u64,
    pub held: u64,
    pub free: u64,
    pub for_sale: u64,
    pub per_s: f64,
    pub hold_p50_ms: f64,
    pub hold_p99_ms: f64,
    pub leader: Option<u64>,
    pub leftovers: bool,
}

pub enum Screen {
    Bars { all: MultiProgress, sold: ProgressBar, status: ProgressBar },
    Lines { printed_at: Option<Instant> },
}

const LINE_EVERY: Duration = Duration::from_secs(2);

impl Screen {
    pub fn new(for_sale: u64) -> Screen {
        if !std::io::stderr().is_terminal() {
            return Screen::Lines { printed_at: None };
        }
        let all = MultiProgress::new();
        let sold = all.add(ProgressBar::new(for_sale));
        let status = all.add(ProgressBar::new_spinner());
        // If indicatif rejects a template, its default style is good enough.
        if let Ok(style) = ProgressStyle::with_template("  {bar:46.green/white.dim} {msg}") {
            sold.set_style(style.progress_chars("█▓░"));
        }
        if let Ok(style) = ProgressStyle::with_template("  {msg}") {
            status.set_style(style);
        }
        Screen::Bars { all, sold, status }
    }

    pub fn show(&mut self, progress: &Progress) {
        match self {
            Screen::Bars { sold, status, .. } => {
                sold.set_position(progress.sold);
                sold.set_message(seats(progress));
                status.set_message(rates(progress));
            }
            Screen::Lines { printed_at } => {
                if printed_at.is_none_or(|printed_at| printed_at.elapsed() >= LINE_EVERY) {
                    *printed_at = Some(Instant::now());
                    let percent = progress.sold * 100 / progress.for_sale.max(1);
                    eprintln!("  {percent:3} %  {}  |  {}", seats(progress), rates(progress));
                }
            }
        }
    }

    /// Prints a message above the progress bar.
    pub fn log(&self, text: &str) {
        match self {
            Screen::Bars { all, .. } => {
                // A display error must not stop the sale.
                let _ = all.println(format!("  {text}"));
            }
            Screen::Lines { .. } => eprintln!("  {text}"),
        }
    }

    pub fn close(self) {
        if let Screen::Bars { all, sold, status } = self {
            sold.finish_and_clear();
            status.finish_and_clear();
            let _ = all.clear();
        }
    }
}

fn seats(progress: &Progress) -> String {
    format!(
        "{} sold, {} held, {} available",
        format_count(progress.sold),
        format_count(progress.held),
        format_count(progress.free)
    )
}

fn rates(progress: &Progress) -> String {
    let leader = match progress.leader {
        Some(node) => format!("leader: node {node}"),
        None => "no leader".to_owned(),
    };
    let note = if progress.leftovers { ", only single seats left" } else { "" };
    format!(
        "{:.0} seats/s, holds p50 {:.1} ms p99 {:.1} ms, {leader}{note}",
        progress.per_s, progress.hold_p50_ms, progress.hold_p99_ms
    )
}
