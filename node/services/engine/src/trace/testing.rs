//! A tracer for tests, which has a fixed clock and records its spans in memory.

use std::sync::{Arc, Mutex};

use onsale_cluster::components::WallClock;
use prometheus::Registry;

use super::{Settings, Sink, TraceMetrics, TracePart, Tracer};

pub const NOW_MS: u64 = 1_795_000_000_000;

struct FixedClock;

impl WallClock for FixedClock {
    fn now_ms(&self) -> u64 {
        NOW_MS
    }
}

#[derive(Default)]
pub struct Recorder(Mutex<Vec<TracePart>>);

impl Sink for Recorder {
    fn export(&self, part: TracePart, metrics: &TraceMetrics) {
        metrics.observe_exported(part.spans.len());
        self.0.lock().unwrap().push(part);
    }
}

impl Recorder {
    pub fn parts(&self) -> Vec<TracePart> {
        self.0.lock().unwrap().clone()
    }
}

pub fn tracer(ratio: f64, calls_per_s: u32) -> (Tracer, Arc<Recorder>) {
    let settings = Settings { ratio, calls_per_s };
    let tracer = Tracer::new(1, Arc::new(FixedClock), 7, &settings, &Registry::new());
    let (tracer, sink) = (tracer.unwrap(), Arc::new(Recorder::default()));
    tracer.send_to(Arc::clone(&sink) as _);
    (tracer, sink)
}
