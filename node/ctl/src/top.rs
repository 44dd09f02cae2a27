//! `onsale ctl top`: a live board of a cluster in the terminal, from its public routes and metrics.
//!
//! `lookout` asks the nodes, `board` makes figures of two looks, and `text` draws them.

pub(crate) mod dashboard;
pub(crate) mod poll;
mod scrape;
mod text;

use std::io::{IsTerminal as _, Write as _};
use std::thread::sleep;
use std::time::{Duration, Instant};

use crossterm::cursor::MoveTo;
use crossterm::queue;
use crossterm::style::Print;
use crossterm::terminal::{self, Clear, ClearType, DisableLineWrap, EnableLineWrap};

use self::dashboard::Board;
use self::poll::{EVENTS_MAX, Look, Lookout};
use super::Shown;
use super::client::Client;

/// Arguments of the command.
#[derive(clap::Args, Debug)]
pub struct Top {
    /// Up to 12 event IDs or unique names. Defaults to the 12 busiest events, with closed sales last.
    #[arg(value_name = "EVENT", num_args = 0..=EVENTS_MAX)]
    events: Vec<u64>,
    /// Refresh interval.
    #[arg(long, value_name = "SECONDS", default_value_t = 2, value_parser = clap::value_parser!(u64).range(1..=3600))]
    every: u64,
    /// Print the dashboard once and exit. This is the default with --json or when output is redirected.
    #[arg(long)]
    once: bool,
}

pub fn run(client: &Client, top: Top, json: bool) -> anyhow::Result<Shown> {
    let every = Duration::from_secs(top.every);
    let mut lookout = Lookout::new(client, top.events);
    let first = lookout.look()?;
    if !top.once && !json && std::io::stdout().is_terminal() {
        match follow(lookout, first, every)? {}
    }
    sleep(every);
    let board = Board::new(Some(&first), &lookout.look()?);
    Shown::new(&board, text::draw(&board))
}

/// Draws until the process is interrupted. A cluster that stops answering leaves its last board, marked as old.
fn follow(
    mut lookout: Lookout,
    mut last: Look,
    every: Duration,
) -> anyhow::Result<std::convert::Infallible> {
    let mut drawn = text::draw(&Board::new(None, &last));
    show(&drawn)?;
    let mut began = last.at;
    loop {
        sleep(every.saturating_sub(began.elapsed()));
        began = Instant::now();
        match lookout.look() {
            Ok(look) => {
                drawn = text::draw(&Board::new(Some(&last), &look));
                last = look;
                show(&drawn)?;
            }
            Err(error) => {
                let (age_s, why) = (last.at.elapsed().as_secs(), text::plain(&error.to_string()));
                show(&format!("STALE ({age_s} s old): {why}\n{drawn}"))?;
            }
        }
    }
}

/// Replaces the screen in one write, which leaves the terminal's modes as they were.
fn show(text: &str) -> std::io::Result<()> {
    let rows = terminal::size().map_or(usize::MAX, |(_, rows)| rows.into());
    let mut frame = Vec::new();
    queue!(frame, DisableLineWrap, MoveTo(0, 0))?;
    for line in text.lines().take(rows.saturating_sub(1).max(1)) {
        let clear = Clear(ClearType::UntilNewLine);
        queue!(frame, clear, Print(line), Print("\n"))?;
    }
    queue!(frame, Clear(ClearType::FromCursorDown), EnableLineWrap)?;
    let mut out = std::io::stdout().lock();
    out.write_all(&frame)?;
    out.flush()
}
