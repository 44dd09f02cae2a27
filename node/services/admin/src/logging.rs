//! Writes the node's logs to standard error, as text or JSON.
//!
//! The filter can be changed at run time, until the next restart. Each call site is rate limited (see `limit`).
//! The same subscriber passes spans to the node's tracer, and the filter does not apply to those.

mod limit;
mod safe;

use std::io::IsTerminal as _;
use std::sync::{Arc, Mutex};

use anyhow::Context as _;
use onsale_engine::trace::{Bridge, Tracer};
use onsale_units::lock;
use tracing::Subscriber;
use tracing::level_filters::LevelFilter;
use tracing_subscriber::filter::{FilterExt as _, filter_fn};
use tracing_subscriber::fmt::writer::BoxMakeWriter;
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::util::SubscriberInitExt as _;
use tracing_subscriber::{EnvFilter, Layer as _, reload};

use self::limit::{CallSites, Limit};
use self::safe::{SafeFields, SafeJson};

type Reload = Box<dyn Fn(EnvFilter) -> Result<(), reload::Error> + Send + Sync>;

/// `node.log_filter`, `node.log_format` and `node.log_lines_per_s`.
pub struct Settings {
    pub filter: String,
    pub format: String,
    pub lines_per_s: u32,
}

pub struct Logs {
    /// The current filter's source text.
    filter: Mutex<String>,
    reload: Reload,
    call_sites: Arc<CallSites>,
    spans: Bridge,
}

impl Logs {
    /// Installs the global subscriber. Standard output is left to the node's few status lines.
    pub fn start(config: &Settings) -> anyhow::Result<Logs> {
        let is_terminal = std::io::stderr().is_terminal();
        let writer = BoxMakeWriter::new(std::io::stderr);
        let (logs, subscriber) = Logs::with_writer(writer, is_terminal, config)?;
        subscriber.try_init().context("cannot initialise logging")?;
        Ok(logs)
    }

    /// Installs nothing, for a node that shares its process with others, as in the simulation.
    pub fn detached() -> Logs {
        let call_sites = Limit::new(0).call_sites();
        Logs { filter: Mutex::default(), reload: Box::new(|_| Ok(())), call_sites, spans: Bridge::default() }
    }

    fn with_writer(
        writer: BoxMakeWriter,
        is_terminal: bool,
        config: &Settings,
    ) -> anyhow::Result<(Logs, Box<dyn Subscriber + Send + Sync>)> {
        let filter = EnvFilter::try_new(&config.filter).context("node.log_filter")?;
        let limit = Limit::new(config.lines_per_s);
        let call_sites = limit.call_sites();
        let lines =
            tracing_subscriber::fmt::layer().log_internal_errors(true).with_ansi(is_terminal).with_writer(writer);
        let lines = match config.format.as_str() {
            "json" => lines.json().map_writer(SafeJson).boxed(),
            _ => lines.fmt_fields(SafeFields).boxed(),
        };
        let (filter, handle) = reload::Layer::new(filter);
        let filter = filter.and(filter_fn(|it| !Bridge::handles(it)).with_max_level_hint(LevelFilter::TRACE));
        let spans = Bridge::default();
        let subscriber =
            tracing_subscriber::registry().with(lines.and_then(limit).with_filter(filter)).with(spans.layer());
        let reload = Box::new(move |filter: EnvFilter| handle.reload(filter));
        Ok((Logs { filter: Mutex::new(config.filter.clone()), reload, call_sites, spans }, Box::new(subscriber)))
    }

    /// Starts to export the process's `tracing` spans through the tracer of its node.
    pub fn export_spans_to(&self, tracer: &Tracer) {
        self.spans.connect(tracer);
    }

    pub fn report_dropped_lines(&self) -> impl Future<Output = ()> + Send + 'static {
        limit::report(Arc::clone(&self.call_sites))
    }

    pub fn filter(&self) -> String {
        lock(&self.filter).clone()
    }

    /// Replaces the filter. An invalid one changes nothing.
    pub fn set_filter(&self, text: &str) -> Result<(), String> {
        let filter = EnvFilter::try_new(text).map_err(|error| error.to_string())?;
        let mut current = lock(&self.filter);
        (self.reload)(filter).map_err(|error| error.to_string())?;
        text.clone_into(&mut current);
        Ok(())
    }
}

/// The log target for staff actions. It is exempt from the rate limit.
pub const STAFF_ACTIONS_TARGET: &str = "onsale::operators";

#[cfg(test)]
mod tests {
    use std::io::{self, Write};

    use super::*;

    #[derive(Clone, Default)]
    struct Buffer(Arc<Mutex<Vec<u8>>>);

    impl Write for Buffer {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.0.lock().unwrap().write(bytes)
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    fn capture(filter: &str, format: &str) -> (Logs, Buffer, tracing::subscriber::DefaultGuard) {
        let config = Settings { filter: filter.into(), format: format.into(), lines_per_s: 5 };
        let buffer = Buffer::default();
        let sink = buffer.clone();
        let writer = BoxMakeWriter::new(move || sink.clone());
        let (logs, subscriber) = Logs::with_writer(writer, false, &config).unwrap();
        (logs, buffer, tracing::subscriber::set_default(subscriber))
    }

    #[test]
    fn filter_changes_at_run_time() {
        for format in ["text", "json"] {
            let (logs, buffer, _guard) = capture("warn", format);
            tracing::info!("one");
            logs.set_filter("info").unwrap();
            tracing::info!("two");
            let error = logs.set_filter("onsale=loud").unwrap_err();
            assert!(error.contains("level"), "{error}");
            tracing::info!(typed = %"a\u{202e}\u{9b}\u{1b}\nb", "three");
            let output = String::from_utf8(buffer.0.lock().unwrap().clone()).expect("text");
            assert!(!output.contains("one"), "{output}");
            assert!(output.contains("two") && output.contains("three"), "{output}");
            let controls: String = output.matches(onsale_units::text::is_unsafe).collect();
            assert_eq!(controls, "\n\n");
            assert_eq!(logs.filter(), "info");
        }
    }

    #[tokio::test]
    async fn spans_are_traced_whatever_the_filter_and_leave_other_lines_unchanged() {
        for (filter, format) in [("warn,onsale::trace=info", "text"), ("info", "text"), ("info", "json")] {
            let (logs, buffer, _guard) = capture(filter, format);
            let settings = onsale_engine::trace::Settings { ratio: 1.0, calls_per_s: 10 };
            let wall = Arc::new(onsale_cluster::production::SystemWallClock);
            logs.export_spans_to(&Tracer::new(1, wall, 7, &settings, &prometheus::Registry::new()).unwrap());
            tracing::info_span!(target: "onsale::task", "sweep").in_scope(|| tracing::warn!("inside"));
            let output = String::from_utf8(buffer.0.lock().unwrap().clone()).expect("text");
            let [inside, traced] = Vec::from_iter(output.lines())[..] else { panic!("{output}") };
            assert!(inside.contains("inside") && !inside.contains("sweep"), "{output}");
            assert!(traced.contains("traced") && traced.contains("sweep"), "{output}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn each_call_site_is_rate_limited() {
        let (logs, buffer, _guard) = capture("info", "text");
        for number in 0..100 {
            tracing::info!(number, "often");
            tracing::debug!("not asked for");
        }
        tracing::info!("elsewhere");
        for _ in 0..100 {
            tracing::info!(target: onsale_engine::trace::LOG_TARGET, "traced");
        }
        let reporter = tokio::spawn(logs.report_dropped_lines());
        tokio::time::sleep(limit::REPORT_INTERVAL * 2).await;
        reporter.abort();
        tracing::info!(number = 100, "once more");
        let output = String::from_utf8(buffer.0.lock().unwrap().clone()).expect("text");
        let lines = |text: &str| output.lines().filter(|line| line.contains(text)).count();
        assert_eq!(lines("often"), 5, "{output}");
        assert_eq!(lines("elsewhere"), 1, "{output}");
        // Traces are limited by sampling instead.
        assert_eq!(lines("traced"), 100, "{output}");
        assert_eq!(lines("lines_left_out=95"), 1, "{output}");
        assert_eq!(lines("once more"), 1, "{output}");
    }
}
