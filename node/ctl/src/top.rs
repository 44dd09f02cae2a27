//! `onsale ctl top`: a live dashboard of a cluster in the terminal, built from its HTTP API and metrics.
//!
//! `poll` samples the nodes, `dashboard` computes rates from two samples, and `text` draws the result.

pub(crate) mod dashboard;
pub(crate) mod poll;
mod scrape;
mod text;

use std::io::{IsTerminal as _, Read as _, Write as _};
use std::sync::mpsc::{self, Sender};
use std::thread::{self, sleep};
use std::time::{Duration, Instant};

use crossterm::cursor::MoveTo;
use crossterm::queue;
use crossterm::style::Print;
use crossterm::terminal::{self, Clear, ClearType, DisableLineWrap, EnableLineWrap};
use onsale_core::ids::SaleId;

use self::dashboard::Dashboard;
use self::poll::{EVENTS_MAX, Poller, Sample};
use crate::Output;
use crate::client::Client;

/// Arguments of the command.
#[derive(clap::Args, Debug)]
pub struct Top {
    /// Up to 12 event IDs or unique names. Defaults to the 12 busiest events, with closed sales last.
    #[arg(value_name = "EVENT", num_args = 0..=EVENTS_MAX)]
    events: Vec<SaleId>,
    /// Refresh interval.
    #[arg(long, value_name = "SECONDS", default_value_t = 2, value_parser = clap::value_parser!(u64).range(1..=3600))]
    every: u64,
    /// Print the dashboard once and exit. This is the default with --json or when output is redirected.
    #[arg(long)]
    once: bool,
}

const CTRL_C: u8 = 3;
/// The status that a shell reports after SIGINT.
const INTERRUPTED: i32 = 130;

enum Input {
    Frame(String),
    Key(u8),
}

/// Keeps the terminal in raw mode, in which keys arrive without Enter, until it is dropped.
struct RawMode;

impl Drop for RawMode {
    fn drop(&mut self) {
        // This fails if the terminal has been closed, and then there is nothing to restore.
        let _ = terminal::disable_raw_mode();
    }
}

/// Returns one dashboard to print, or `None` after a live one has ended.
pub fn run(client: &Client, top: Top, json: bool) -> anyhow::Result<Option<Output>> {
    let interval = Duration::from_secs(top.every);
    let mut poller = Poller::new(client, top.events);
    let first = poller.poll_with_catalogue()?;
    if !top.once && !json && std::io::stdout().is_terminal() {
        return follow(poller, first, interval).map(|()| None);
    }
    sleep(interval);
    let dashboard = Dashboard::new(Some(&first), &poller.poll()?);
    Output::new(&dashboard, text::draw(&dashboard)).map(Some)
}

/// Draws until the user quits. The cluster is polled on another thread, so that a slow node does not delay a key.
fn follow(poller: Poller, first: Sample, interval: Duration) -> anyhow::Result<()> {
    let (sender, inputs) = mpsc::channel();
    let (raw_mode, quit) = if std::io::stdin().is_terminal() {
        terminal::enable_raw_mode()?;
        let sender = sender.clone();
        thread::spawn(move || {
            let mut keys = std::io::stdin().lock().bytes().map_while(Result::ok);
            keys.try_for_each(|key| sender.send(Input::Key(key)))
        });
        (Some(RawMode), "q")
    } else {
        (None, "Ctrl-C")
    };
    thread::spawn(move || send_frames(poller, first, interval, &sender));
    for input in inputs {
        match input {
            Input::Frame(text) => show(&text.replacen('\n', &format!("  ({quit} to quit)\n"), 1))?,
            Input::Key(b'q' | b'Q') => break,
            Input::Key(CTRL_C) => {
                drop(raw_mode);
                std::process::exit(INTERRUPTED);
            }
            Input::Key(_) => {}
        }
    }
    Ok(())
}

/// Sends a frame per interval. While the cluster does not respond, the last dashboard is repeated and marked stale.
fn send_frames(mut poller: Poller, mut last: Sample, interval: Duration, sender: &Sender<Input>) {
    let mut drawn = text::draw(&Dashboard::new(None, &last));
    let (mut frame, mut began) = (drawn.clone(), last.at);
    while sender.send(Input::Frame(frame)).is_ok() {
        sleep(interval.saturating_sub(began.elapsed()));
        began = Instant::now();
        frame = match poller.poll_with_catalogue() {
            Ok(sample) => {
                drawn = text::draw(&Dashboard::new(Some(&last), &sample));
                last = sample;
                drawn.clone()
            }
            Err(error) => {
                let age_s = last.at.elapsed().as_secs();
                let reason = text::sanitise(&error.to_string());
                format!("STALE ({age_s} s old): {reason}\n{drawn}")
            }
        };
    }
}

/// Replaces the screen in one write, which leaves the terminal's modes as they were.
fn show(text: &str) -> std::io::Result<()> {
    let rows = terminal::size().map_or(usize::MAX, |(_, rows)| rows.into());
    let mut frame = Vec::new();
    queue!(frame, DisableLineWrap, MoveTo(0, 0))?;
    for line in text.lines().take(rows.saturating_sub(1).max(1)) {
        let clear = Clear(ClearType::UntilNewLine);
        queue!(frame, clear, Print(line), Print("\r\n"))?;
    }
    queue!(frame, Clear(ClearType::FromCursorDown), EnableLineWrap)?;
    let mut out = std::io::stdout().lock();
    out.write_all(&frame)?;
    out.flush()
}
