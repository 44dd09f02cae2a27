//! Shows the API's UTC timestamps in the venue's time. `--json` keeps them as they are.

use std::sync::OnceLock;
use std::time::Duration;

use onsale_api::time_zone::Zone;
use onsale_api::timestamp;
use onsale_core::ids::SaleId;

use crate::api;
use crate::client::Client;

const READ_TIMEOUT: Duration = Duration::from_secs(2);

/// The event that the command line names. A process runs one command.
static EVENT: OnceLock<(Client, SaleId)> = OnceLock::new();
/// Its time zone, which is read only if the command shows a timestamp.
static ZONE: OnceLock<String> = OnceLock::new();

pub(crate) fn use_event(client: &Client, event: SaleId) {
    EVENT.get_or_init(|| (client.with_timeout(READ_TIMEOUT), event));
}

/// Returns a timestamp in the time zone of the event on the command line, if there is one.
pub fn show(text: &str) -> String {
    let read = || {
        let (client, event) = EVENT.get()?;
        client.send(&api::GetListing { event_id: *event }).ok()
    };
    in_zone(text, ZONE.get_or_init(|| read().unwrap_or_default().zone))
}

/// Returns RFC 3339, so that the result can be passed to another command. Other text is unchanged.
pub(crate) fn in_zone(text: &str, zone: &str) -> String {
    match timestamp::parse(text).zip(Zone::find(zone)) {
        Some((at_ms, zone)) if zone.name() != "UTC" => zone.local(at_ms).to_string(),
        _ => text.to_owned(),
    }
}
