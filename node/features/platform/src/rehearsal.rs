//! Checks from outside that an event can be sold: its shop, payment accounts, email and backup. Such a *rehearsal*
//! runs at the event's leader, moves no money and holds no seat.
//!
//! ```text
//! a request ──┬─► run ─┬─► shop, console, accounts ──► proxy ──► browser ──► the public URLs
//! schedule ───┘    │   └─► the event, email, its sender, the backup
//!                  └─► steps ──► the cluster map ──► report
//! ```
//!
//! A step passes only on evidence. Its texts are in the `rehearsal_*` tables of the language files.

mod accounts;
mod browser;
mod console;
mod hold;
mod proxy;
mod report;
mod run;
mod schedule;
mod sender;
mod shop;
mod steps;

use std::collections::BTreeSet;
use std::sync::{Mutex, OnceLock};

use onsale_admin::routes::Routes;
use onsale_auth::shares::TenantSemaphore;
use onsale_core::ids::SaleId;

use crate::PlatformAdmin;

pub(crate) fn routes(routes: &mut Routes<'_, PlatformAdmin>) {
    report::routes(routes);
    run::routes(routes);
}

pub(crate) struct State {
    permits: TenantSemaphore,
    /// The node's own settings, in any encoding. A change makes results stale.
    configuration: OnceLock<String>,
    /// The events that this node leads and that are around their on-sale, each with its opening.
    on_sales: Mutex<BTreeSet<(SaleId, i64)>>,
}

impl Default for State {
    fn default() -> State {
        State { permits: TenantSemaphore::new(8), configuration: OnceLock::new(), on_sales: Mutex::default() }
    }
}
