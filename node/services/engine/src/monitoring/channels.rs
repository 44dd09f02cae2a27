//! Exports the seats held and sold by each sales channel. Operators can create any number of channels, so only the
//! first ones get their own series, and the rest share one.

use std::collections::BTreeMap;

use onsale_core::ids::ChannelId;
use prometheus::{IntGauge, IntGaugeVec, Registry, register_int_gauge_vec_with_registry};

/// The number of channels that get their own series.
pub const CHANNELS_MAX: usize = 32;
/// The label that all further channels share.
pub(crate) const OTHER_CHANNELS: &str = "other";

pub struct ChannelMetrics {
    seats: IntGaugeVec,
    gauges: BTreeMap<ChannelId, IntGauge>,
}

impl ChannelMetrics {
    pub fn new(registry: &Registry) -> prometheus::Result<ChannelMetrics> {
        let seats = register_int_gauge_vec_with_registry!(
            "onsale_sale_channel_seats",
            "Seats held and sold in sales this node leads, by channel. Channels beyond the first 32 count as other.",
            &["channel"],
            registry
        )?;
        Ok(ChannelMetrics { seats, gauges: BTreeMap::new() })
    }

    pub fn update(&mut self, totals: &BTreeMap<ChannelId, u64>) {
        for gauge in self.gauges.values() {
            gauge.set(0);
        }
        let mut others = 0_u64;
        for (channel, seats) in totals {
            let has_room = self.gauges.len() < CHANNELS_MAX;
            if !self.gauges.contains_key(channel) && has_room {
                self.gauges.insert(*channel, self.seats.with_label_values(&[channel.0.to_string().as_str()]));
            }
            match self.gauges.get(channel) {
                Some(gauge) => gauge.set(i64::try_from(*seats).unwrap_or(i64::MAX)),
                None => others += seats,
            }
        }
        if others > 0 || self.gauges.len() == CHANNELS_MAX {
            let others = i64::try_from(others).unwrap_or(i64::MAX);
            self.seats.with_label_values(&[OTHER_CHANNELS]).set(others);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn number_of_series_is_bounded() {
        let registry = Registry::new();
        let mut metrics = ChannelMetrics::new(&registry).unwrap();
        let seats = |channels: std::ops::Range<u16>| -> BTreeMap<ChannelId, u64> {
            channels.map(|channel| (ChannelId(channel), 2)).collect()
        };
        metrics.update(&seats(7..8));
        metrics.update(&seats(100..1000));
        let families = registry.gather();
        let series: BTreeMap<String, i64> = families[0]
            .get_metric()
            .iter()
            .map(|metric| {
                let label = metric.get_label()[0].value().to_owned();
                (label, metric.get_gauge().get_value() as i64)
            })
            .collect();
        assert_eq!(series.len(), CHANNELS_MAX + 1);
        assert_eq!(series["7"], 0, "sells nothing any more");
        assert_eq!(series["100"], 2);
        assert_eq!(series.values().sum::<i64>(), 1800);
    }
}
