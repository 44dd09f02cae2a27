//! Requires a working backup before a public installation opens its first real sale.
//!
//! The check precedes every command that opens a sale or schedules its opening. The cluster map records that it has
//! passed (sales are then *cleared*), so no later failure of the backup stops a sale.

use futures::future::BoxFuture;
use onsale_api::backup::BackupStatus;
use onsale_api::call::Answer;
use onsale_core::ids::SaleId;
use onsale_domain::command::{Command, Service};
use onsale_engine::providers::Providers;
use onsale_engine::shops::is_public;
use onsale_log::v1::SalesClearance;
use onsale_log::v1::map_change::Change;
use onsale_units::{Message, message};

use crate::LocalNode;
use crate::refusals::conflict;

/// Returns what the backup lacks to survive the loss of the server.
pub(crate) fn obstacle(status: &BackupStatus) -> Option<Message> {
    match status.state.as_str() {
        "off" => Some(message!("backup.sale_needs_backup")),
        _ if status.is_on_data_disk => Some(message!("backup.sale_needs_disk")),
        _ if status.needs_recovery_file => Some(message!("backup.sale_needs_file")),
        "working" => None,
        _ => Some(message!("backup.sale_needs_working")),
    }
}

/// Returns whether a public shop or a remote partner can sell. The built-in HTTPS always serves a shop. A public
/// console alone does not count, because only the counter sells there.
fn sells_in_public(providers: &Providers, console_url: &str) -> bool {
    providers.has_any_public_shop() || providers.has_remote_partners() && is_public(console_url)
}

impl LocalNode {
    /// Returns whether other people reach this installation, as opposed to a trial on loopback.
    pub fn has_public_url(&self) -> bool {
        is_public(self.public_url()) || self.providers().has_any_public_shop()
    }

    pub(crate) fn guards_first_sale(&self) -> bool {
        let map = self.map();
        !map.has_cleared_sales() && !map.is_copy() && sells_in_public(self.providers(), self.public_url())
    }

    pub async fn sales_await_backup(&self) -> bool {
        self.guards_first_sale() && self.backup_status().await.blocks_sales
    }

    /// Returns whether a command needs [`LocalNode::clear_first_sale`].
    pub(crate) fn would_open_first_sale(&self, event_id: SaleId, command: &Command<'_>) -> bool {
        let guarded_event = || self.guards_first_sale().then(|| self.event_entry(event_id).ok()).flatten();
        match command {
            Command::OpenSale | Command::OpenRoom(_) => guarded_event().is_some_and(|event| !event.test_mode),
            Command::Service(service) => match &**service {
                // The event may have an opening time or a waiting room.
                Service::LeaveTestMode { .. } => guarded_event().is_some(),
                Service::Reschedule { new } => guarded_event().is_some_and(|event| {
                    let opens_at_ms = new.schedule.sale_opens_at_ms;
                    !event.test_mode && opens_at_ms.is_some_and(|it| it as i64 != event.details.sale_opens_at_ms)
                }),
                _ => false,
            },
            _ => false,
        }
    }

    /// Fails unless a real sale may open.
    pub fn clear_first_sale(&self) -> BoxFuture<'_, Answer<()>> {
        Box::pin(async move {
            if !self.guards_first_sale() {
                return Ok(());
            }
            if let Some(reason) = obstacle(&self.backup_status().await) {
                return Err(conflict(reason));
            }
            self.change_map(Change::ClearSales(SalesClearance::BackedUp.into())).await
        })
    }

    /// Lets real sales open without a backup, for good.
    pub async fn waive_backup(&self) -> Answer<()> {
        self.require_owner()?;
        if self.map().has_cleared_sales() {
            return Ok(());
        }
        let waive = self.change_map(Change::ClearSales(SalesClearance::Waived.into()));
        self.choose_unsafely("", &["real sales without a backup"], waive).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn public_console_is_guarded_once_partners_can_reach_the_node() {
        let (public, local) = ("https://office.tickets.invalid", "http://127.0.0.1:7200");
        let partners = |are_remote| Providers::default().for_partners(are_remote);
        assert!(sells_in_public(&partners(true), public));
        assert!(!sells_in_public(&partners(false), public));
        assert!(!sells_in_public(&partners(true), local));
        assert!(sells_in_public(&partners(false).for_shop("https://tickets.invalid", false), local));
    }

    #[test]
    fn only_a_working_backup_elsewhere_with_a_recovery_file_is_enough() {
        let is_enough = |state: &str, is_on_data_disk, needs_recovery_file| {
            let status =
                BackupStatus { state: state.into(), is_on_data_disk, needs_recovery_file, ..Default::default() };
            obstacle(&status).is_none()
        };
        assert!(is_enough("working", false, false));
        assert!(!is_enough("working", true, false) && !is_enough("working", false, true));
        assert!(["off", "starting", "failing"].iter().all(|state| !is_enough(state, false, false)));
    }
}
