//! The commands for saved wallet passes, and the reads that decide what such a pass may show.

mod forget_pass;
mod record_pass_updates;
mod save_pass;

use onsale_core::check_in::Reason;
use onsale_core::ids::{OrderId, PartnerId};
use onsale_core::rejection::Rejection;
use onsale_core::stored;
use onsale_core::ticket::TicketNumber;

use crate::event::queries::EventQuery;
use crate::orders::saved_passes::{Keeper, PassId, SavedPass, Wallet};
use crate::orders::season_part::SeasonStatus;
use crate::sale::Sale;

/// The most passes that are updated at once.
const BATCH_MAX: usize = 64;
/// How long after a change a node waits for its directory to have the event's new date.
const DIRECTORY_LAG_MS: u64 = 60_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PassStatus {
    /// The pass shows its ticket, which this partner sold.
    Valid {
        seller: PartnerId,
    },
    Void,
    /// The pass has a season code and must stay as it is. Either the ticket has ended and the code still admits to the
    /// other dates, or the next code is not this holder's.
    SeasonOnly,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DuePass {
    pub id: PassId,
    pub saved: SavedPass,
    pub status: PassStatus,
    /// The number of reschedulings that the directory must know of before the pass is made.
    pub awaited_moves: u32,
}

/// Returns what a node needs to answer an Apple device about a ticket.
pub struct GetDevicePasses {
    pub ticket: TicketNumber,
    pub generation: u16,
    pub device: u128,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DevicePasses {
    /// The order that has the ticket's number now.
    pub order: Option<OrderId>,
    pub secret: Option<[u8; 32]>,
    pub status: PassStatus,
    /// The passes of the whole order that the device has registered.
    pub registered: Vec<(PassId, SavedPass)>,
    /// As in `DuePass`.
    pub awaited_moves: u32,
}

stored!(PassStatus: 1 Valid { seller }, 2 Void, 3 SeasonOnly);
stored!(GetDevicePasses: ticket generation device);
stored!(DevicePasses: order secret status registered awaited_moves);

impl EventQuery for GetDevicePasses {
    const NUMBER: u32 = 510;
    type Output = DevicePasses;

    fn run(&self, sale: &Sale, now_ms: u64) -> Result<DevicePasses, Rejection> {
        let (order, keeper) = (sale.nth_order(self.ticket.order), Keeper::Device { id: self.device });
        let saved = sale.extensions.saved_passes.as_deref().zip(order);
        let saved = Vec::from_iter(saved.into_iter().flat_map(|(passes, order)| passes.of_order(order)));
        let changed_ms = saved.iter().map(|(_, pass)| pass.changed_ms).max().unwrap_or(0);
        let id = order.map(|order| PassId { order, ticket: self.ticket, generation: self.generation, keeper });
        let registered = saved.into_iter().filter(|(id, _)| id.keeper == keeper);
        Ok(DevicePasses {
            order,
            secret: sale.ticket_secret(),
            status: id.map_or(PassStatus::Void, |id| sale.pass_status(id)),
            registered: registered.map(|(id, pass)| (id, pass.clone())).collect(),
            awaited_moves: sale.after_sale_header().schedule.map_or(0, |it| awaited(it.moves, changed_ms, now_ms)),
        })
    }
}

/// The wait is limited, because a restore can leave the directory's count behind for good.
fn awaited(moves: u32, changed_ms: u64, now_ms: u64) -> u32 {
    if now_ms.saturating_sub(changed_ms) < DIRECTORY_LAG_MS { moves } else { 0 }
}

impl Sale {
    /// Returns the next passes to update in a wallet.
    pub fn due_passes(&self, wallet: Wallet, now_ms: u64) -> Vec<DuePass> {
        let moves = self.after_sale_header().schedule.map_or(0, |it| it.moves);
        let due = self.extensions.saved_passes.iter().flat_map(|it| it.due(wallet)).take(BATCH_MAX);
        due.map(|(id, saved)| DuePass {
            id,
            saved: saved.clone(),
            status: self.pass_status(id),
            awaited_moves: awaited(moves, saved.changed_ms, now_ms),
        })
        .collect()
    }

    fn pass_status(&self, id: PassId) -> PassStatus {
        let Some(order) = self.order(id.order).filter(|_| self.nth_order(id.ticket.order) == Some(id.order)) else {
            return PassStatus::Void;
        };
        let has_season_code = || {
            id.wallet() == Wallet::Apple
                && self.options().shows_season_code
                && self.season(id.order).is_some_and(|it| it.standing == SeasonStatus::Sold)
                && self.ticket_codes.generation(id.ticket) == id.generation
                && !self.is_given_away(id.ticket)
        };
        match self.valid_ticket(id.ticket, id.generation) {
            Ok(_) | Err(Reason::Blocked) if has_season_code() && self.awaits_new_address(id.ticket) => {
                PassStatus::SeasonOnly
            }
            // A dispute or an incomplete group bars the ticket only for a while.
            Ok(_) | Err(Reason::Blocked) => PassStatus::Valid { seller: order.partner },
            Err(Reason::Canceled) if has_season_code() => PassStatus::SeasonOnly,
            Err(_) => PassStatus::Void,
        }
    }
}
