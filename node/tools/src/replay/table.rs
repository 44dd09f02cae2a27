//! The figures of all nights side by side, for the terminal and for the page.

use super::study::Study;
use super::tally::{Figures, Share};
use super::words::{duration, grouped, money};

pub struct Row {
    pub label: String,
    /// The row is a part of the one above, or belongs to the channel above.
    pub is_part: bool,
    /// One for each night; none in a channel's heading.
    pub cells: Vec<String>,
}

/// Returns a night's short name: the others are A, B, C.
pub fn letter(night: usize) -> String {
    match night {
        0 => "Real".to_owned(),
        _ => char::from(b'A' + night as u8 - 1).to_string(),
    }
}

pub fn rows(study: &Study) -> Vec<Row> {
    let mut table = Table {
        study,
        rows: Vec::new(),
    };
    table.count("Seats sold", |of| of.all.seats_sold);
    table.part("assumed purchases", |of| of.all.seats_sold_assumed);
    table.money("Revenue with fees and taxes", false, |of| of.all.money);
    if table.any(|of| of.all.money_assumed != 0) {
        table.money("assumed purchases", true, |of| of.all.money_assumed);
    }
    table.time("90 % sold after", false, |of| of.sold_90_percent_ms);
    table.time("Sold out (99 %) after", false, |of| of.sold_99_percent_ms);
    table.time("Last seat sold after", false, |of| of.sold_out_ms);
    table.count("Holds", |of| of.holds);
    table.count("Holds expired", |of| of.holds_lapsed);
    table.part("payment was too late", |of| of.too_late_to_pay);
    table.count("Buyers turned away", |of| of.all.turned_away);
    table.part("assumed", |of| of.all.turned_away_assumed);
    table.part("by a channel allocation", |of| of.turned_away_by_allotment);
    table.part("by the price list", |of| of.turned_away_by_price_list);
    table.part("by a pause or a limit", |of| of.turned_away_otherwise);
    if table.any(|of| of.visitors > 0) {
        table.count("Visitors admitted", |of| of.let_in);
        table.count("Visitors never admitted", |of| of.visitors - of.let_in);
    }
    table.time("Wait, median", false, |of| of.all.wait_median_ms);
    table.time("Wait, 90th percentile", false, |of| of.all.wait_p90_ms);
    let channels = study.busy_channels();
    for channel in channels.iter().filter(|_| channels.len() > 1) {
        table.channel(*channel);
    }
    table.rows
}

struct Table<'a> {
    study: &'a Study,
    rows: Vec<Row>,
}

impl Table<'_> {
    fn channel(&mut self, channel: u16) {
        let share =
            |of: &Figures| -> Share { of.channels.get(&channel).cloned().unwrap_or_default() };
        self.rows.push(Row {
            label: self.study.channel_name(channel),
            is_part: false,
            cells: Vec::new(),
        });
        self.add("seats sold", true, |of| grouped(share(of).seats_sold));
        self.money("revenue", true, |of| share(of).money);
        self.add("turned away", true, |of| grouped(share(of).turned_away));
        self.time("wait, median", true, |of| share(of).wait_median_ms);
        self.time("wait, 90th percentile", true, |of| share(of).wait_p90_ms);
    }

    fn any(&self, of: impl Fn(&Figures) -> bool) -> bool {
        self.study.nights.iter().any(|one| of(&one.night.figures))
    }

    fn add(&mut self, label: &str, is_part: bool, of: impl Fn(&Figures) -> String) {
        let nights = self.study.nights.iter();
        self.rows.push(Row {
            label: label.to_owned(),
            is_part,
            cells: nights.map(|one| of(&one.night.figures)).collect(),
        });
    }

    fn count(&mut self, label: &str, of: impl Fn(&Figures) -> u64) {
        self.add(label, false, |figures| grouped(of(figures)));
    }

    /// Leaves out a part that is nothing on all nights.
    fn part(&mut self, label: &str, of: impl Fn(&Figures) -> u64) {
        if self.any(|figures| of(figures) > 0) {
            self.add(label, true, |figures| grouped(of(figures)));
        }
    }

    fn money(&mut self, label: &str, is_part: bool, of: impl Fn(&Figures) -> i64) {
        if self.study.currency.is_none() {
            return;
        }
        let cells = self.study.nights.iter().map(|one| {
            let (amount, code) = (of(&one.night.figures), one.night.currency.as_deref());
            code.map_or("–".to_owned(), |code| money(amount.unsigned_abs(), code))
        });
        self.rows.push(Row {
            label: label.to_owned(),
            is_part,
            cells: cells.collect(),
        });
    }

    fn time(&mut self, label: &str, is_part: bool, of: impl Fn(&Figures) -> Option<u64>) {
        self.add(label, is_part, |it| of(it).map_or("–".to_owned(), duration));
    }
}
