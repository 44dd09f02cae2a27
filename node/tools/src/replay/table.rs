//! Builds the table that compares the real sale with the scenarios, for both the text and the HTML report.

use self::Level::{Detail, Main};
use super::formatting::{duration, format_count, money};
use super::study::Study;
use super::tally::{ChannelMetrics, Metrics};

pub struct Row {
    pub label: String,
    /// Whether the row is indented, because it details the row or the channel above it.
    pub is_indented: bool,
    /// One cell for each scenario, or none in a channel's heading.
    pub cells: Vec<String>,
}

/// Returns a column's short name: "Real", and then A, B, C for the scenarios.
pub(crate) fn column_label(column: usize) -> String {
    match column {
        0 => "Real".to_owned(),
        _ => char::from(b'A' + column as u8 - 1).to_string(),
    }
}

pub fn rows(study: &Study) -> Vec<Row> {
    let mut table = Table { study, rows: Vec::new() };
    table.count("Seats sold", |it| it.all.seats_sold);
    table.detail("assumed purchases", |it| it.all.seats_sold_assumed);
    table.money("Revenue with fees and taxes", Main, |it| it.all.money);
    if table.any(|it| it.all.money_assumed != 0) {
        table.money("assumed purchases", Detail, |it| it.all.money_assumed);
    }
    table.time("90 % sold after", Main, |it| it.sold_90_percent_ms);
    table.time("Sold out (99 %) after", Main, |it| it.sold_99_percent_ms);
    table.time("Last seat sold after", Main, |it| it.sold_out_ms);
    table.count("Holds", |it| it.holds);
    table.count("Holds expired", |it| it.holds_expired);
    table.detail("payment was too late", |it| it.too_late_to_pay);
    table.count("Buyers turned away", |it| it.all.turned_away);
    table.detail("assumed", |it| it.all.turned_away_assumed);
    table.detail("by a channel allocation", |it| it.turned_away_by_allotment);
    table.detail("by the price list", |it| it.turned_away_by_price_list);
    table.detail("by a pause or a limit", |it| it.turned_away_otherwise);
    if table.any(|it| it.visitors > 0) {
        table.count("Visitors admitted", |it| it.admitted);
        table.count("Visitors never admitted", |it| it.visitors - it.admitted);
    }
    table.time("Wait, median", Main, |it| it.all.wait_median_ms);
    table.time("Wait, 90th percentile", Main, |it| it.all.wait_p90_ms);
    let channels = study.active_channels();
    for channel in channels.iter().filter(|_| channels.len() > 1) {
        table.channel(*channel);
    }
    table.rows
}

#[derive(Clone, Copy, PartialEq)]
enum Level {
    Main,
    Detail,
}

struct Table<'a> {
    study: &'a Study,
    rows: Vec<Row>,
}

impl Table<'_> {
    fn channel(&mut self, channel: u16) {
        let channel_metrics =
            |it: &Metrics| -> ChannelMetrics { it.channels.get(&channel).cloned().unwrap_or_default() };
        self.rows.push(Row { label: self.study.channel_name(channel), is_indented: false, cells: Vec::new() });
        self.add("seats sold", Detail, &|it| format_count(channel_metrics(it).seats_sold));
        self.money("revenue", Detail, |it| channel_metrics(it).money);
        self.add("turned away", Detail, &|it| format_count(channel_metrics(it).turned_away));
        self.time("wait, median", Detail, |it| channel_metrics(it).wait_median_ms);
        self.time("wait, 90th percentile", Detail, |it| channel_metrics(it).wait_p90_ms);
    }

    fn any(&self, metric: impl Fn(&Metrics) -> bool) -> bool {
        self.study.scenarios.iter().any(|it| metric(&it.result.metrics))
    }

    fn add(&mut self, label: &str, level: Level, metric: &dyn Fn(&Metrics) -> String) {
        let scenarios = self.study.scenarios.iter();
        self.rows.push(Row {
            label: label.to_owned(),
            is_indented: level == Detail,
            cells: scenarios.map(|it| metric(&it.result.metrics)).collect(),
        });
    }

    fn count(&mut self, label: &str, metric: impl Fn(&Metrics) -> u64) {
        self.add(label, Main, &|it| format_count(metric(it)));
    }

    /// Adds an indented row, unless it is zero in every column.
    fn detail(&mut self, label: &str, metric: impl Fn(&Metrics) -> u64) {
        if self.any(|it| metric(it) > 0) {
            self.add(label, Detail, &|it| format_count(metric(it)));
        }
    }

    fn money(&mut self, label: &str, level: Level, metric: impl Fn(&Metrics) -> i64) {
        if self.study.currency.is_none() {
            return;
        }
        let cells = self.study.scenarios.iter().map(|it| {
            let (amount, code) = (metric(&it.result.metrics), it.result.currency.as_deref());
            code.map_or("–".to_owned(), |code| money(amount.unsigned_abs(), code))
        });
        self.rows.push(Row { label: label.to_owned(), is_indented: level == Detail, cells: cells.collect() });
    }

    fn time(&mut self, label: &str, level: Level, metric: impl Fn(&Metrics) -> Option<u64>) {
        self.add(label, level, &|it| metric(it).map_or("–".to_owned(), duration));
    }
}
