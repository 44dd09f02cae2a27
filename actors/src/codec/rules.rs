//! Converts a sale's rules to and from their stored Protobuf message.

use onsale_core::ids::ChannelId;
use onsale_core::rules::{ChannelRules, SaleRules};
use onsale_log::v1 as log;

pub fn to_proto(rules: &SaleRules) -> log::SaleRules {
    let SaleRules {
        hold_ttl_ms,
        hold_lifetime_max_ms,
        buyer_limit,
        hold_seats_max,
        shared_buyers,
        test_mode,
        ref channels,
    } = *rules;
    let channels = channels
        .iter()
        .map(|&ChannelRules { channel, floor, cap, hold_ttl_ms }| log::ChannelRules {
            channel: u32::from(channel.0),
            floor,
            cap,
            hold_ttl_ms,
        })
        .collect();
    log::SaleRules {
        hold_ttl_ms,
        hold_lifetime_max_ms,
        buyer_limit,
        hold_seats_max,
        test_mode,
        channels,
        shared_buyers,
    }
}

/// `None` when a channel's number does not fit.
pub fn from_proto(rules: &log::SaleRules) -> Option<SaleRules> {
    let log::SaleRules {
        hold_ttl_ms,
        hold_lifetime_max_ms,
        buyer_limit,
        hold_seats_max,
        test_mode,
        ref channels,
        shared_buyers,
    } = *rules;
    let channels = channels
        .iter()
        .map(|&log::ChannelRules { channel, floor, cap, hold_ttl_ms }| {
            let channel = ChannelId(u16::try_from(channel).ok()?);
            Some(ChannelRules { channel, floor, cap, hold_ttl_ms })
        })
        .collect::<Option<Vec<_>>>()?;
    Some(SaleRules {
        hold_ttl_ms,
        hold_lifetime_max_ms,
        buyer_limit,
        hold_seats_max,
        shared_buyers,
        test_mode,
        channels,
    })
}
