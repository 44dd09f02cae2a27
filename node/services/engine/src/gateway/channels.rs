//! Counts call outcomes by sales channel. Operators can create any number of channels, so only the first ones to call
//! get their own series, and the rest share one. All calls in a batch belong to the same channel.

use std::sync::OnceLock;

use onsale_core::ids::ChannelId;
use onsale_domain::command::MetricCategory;
use prometheus::{IntCounter, IntCounterVec, Registry, register_int_counter_vec_with_registry};

use super::commands::{Outcome, Tally};
use crate::monitoring::{CHANNELS_MAX, OTHER_CHANNELS};

const OUTCOMES: [&str; 3] = ["placed", "refused", "ordered"];

pub struct ChannelCalls {
    calls: IntCounterVec,
    /// Slots are claimed in the order in which channels first call.
    slots: [OnceLock<Slot>; CHANNELS_MAX],
    others: [IntCounter; 3],
}

struct Slot {
    channel: ChannelId,
    counters: [IntCounter; 3],
}

impl ChannelCalls {
    pub fn new(registry: &Registry) -> prometheus::Result<ChannelCalls> {
        let calls = register_int_counter_vec_with_registry!(
            "onsale_gateway_channel_calls_total",
            "Holds placed, calls rejected and orders made, by channel. Channels beyond the first 32 count as other.",
            &["channel", "outcome"],
            registry
        )?;
        Ok(ChannelCalls { others: counters(&calls, OTHER_CHANNELS), calls, slots: Default::default() })
    }

    pub fn count(&self, channel: ChannelId, tally: &Tally) {
        let counts = [
            tally.count(MetricCategory::Hold, Outcome::Done),
            tally.for_outcome(Outcome::Rejected),
            tally.count(MetricCategory::Checkout, Outcome::Done),
        ];
        if counts == [0; 3] {
            return;
        }
        for (counter, by) in self.lookup(channel).iter().zip(counts) {
            if by > 0 {
                counter.inc_by(by.into());
            }
        }
    }

    fn lookup(&self, channel: ChannelId) -> &[IntCounter; 3] {
        let claim = || Slot { channel, counters: counters(&self.calls, &channel.0.to_string()) };
        let mut slots = self.slots.iter().map(|slot| slot.get_or_init(claim));
        let slot = slots.find(|slot| slot.channel == channel);
        slot.map_or(&self.others, |slot| &slot.counters)
    }
}

fn counters(calls: &IntCounterVec, channel: &str) -> [IntCounter; 3] {
    OUTCOMES.map(|outcome| calls.with_label_values(&[channel, outcome]))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::answers::CallOutcome;

    #[test]
    fn number_of_series_is_bounded() {
        let registry = Registry::new();
        let calls = ChannelCalls::new(&registry).unwrap();
        let mut tally = Tally::default();
        tally.add(MetricCategory::Hold, CallOutcome::Done);
        tally.add(MetricCategory::Hold, CallOutcome::Rejected);
        tally.add(MetricCategory::Checkout, CallOutcome::Done);
        tally.add(MetricCategory::Checkout, CallOutcome::Unknown);
        for channel in (0..1000).chain([7, 7]) {
            calls.count(ChannelId(channel), &tally);
        }
        let families = registry.gather();
        let series = families[0].get_metric();
        assert_eq!(series.len(), OUTCOMES.len() * (CHANNELS_MAX + 1));
        let total: f64 = series.iter().map(|it| it.get_counter().get_value()).sum();
        assert_eq!(total, 3.0 * 1002.0);
        let own_counts = calls.lookup(ChannelId(7)).each_ref().map(IntCounter::get);
        assert_eq!(own_counts, [3; 3]);
        let [_, _, other_orders] = &calls.others;
        assert_eq!(other_orders.get(), 1000 - CHANNELS_MAX as u64);
    }
}
