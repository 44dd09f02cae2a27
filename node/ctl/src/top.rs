//! `onsale ctl top`: a live board of a cluster in the terminal, from its public routes and metrics.
//!
//! `lookout` asks the nodes, `board` makes figures of two looks, and `text` draws them.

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
        // A terminal that has gone needs no restoring.
        let _ = terminal::disable_raw_mode();
    }
}

/// Returns one dashboard to print, or `None` after a live one has ended.
pub fn run(client: &Client, top: Top, json: bool) -> anyhow::Result<Option<Shown>> {
    let every = Duration::from_secs(top.every);
    let mut lookout = Lookout::new(client, top.events);
    let first = lookout.look_at_sales()?;
    if !top.once && !json && std::io::stdout().is_terminal() {
        return follow(lookout, first, every).map(|()| None);
    }
    sleep(every);
    let board = Board::new(Some(&first), &lookout.look()?);
    Shown::new(&board, text::draw(&board)).map(Some)
}

/// Draws until the user quits. The cluster is polled on another thread, so that a slow node does not delay a key.
fn follow(lookout: Lookout, first: Look, every: Duration) -> anyhow::Result<()> {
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
    thread::spawn(move || send_frames(lookout, first, every, &sender));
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

/// A cluster that stops responding leaves its last dashboard, marked as stale.
fn send_frames(mut lookout: Lookout, mut last: Look, every: Duration, to: &Sender<Input>) {
    let mut drawn = text::draw(&Board::new(None, &last));
    let (mut frame, mut began) = (drawn.clone(), last.at);
    while to.send(Input::Frame(frame)).is_ok() {
        sleep(every.saturating_sub(began.elapsed()));
        began = Instant::now();
        frame = match lookout.look_at_sales() {
            Ok(look) => {
                drawn = text::draw(&Board::new(Some(&last), &look));
                last = look;
                drawn.clone()
            }
            Err(error) => {
                let (age_s, why) = (last.at.elapsed().as_secs(), text::plain(&error.to_string()));
                format!("STALE ({age_s} s old): {why}\n{drawn}")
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
