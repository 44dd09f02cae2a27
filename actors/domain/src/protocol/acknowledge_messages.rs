//! `AcknowledgeMessages`: drops the packets that a peer has applied, or whose peer no longer exists.

use onsale_core::bugs::{Bug, planted};
use onsale_core::change::Change;
use onsale_core::ids::SaleId;

use crate::command::service::{CommandResult, success};
use crate::protocol::Serial;
use crate::sale::Sale;

impl Sale {
    pub(crate) fn acknowledge_messages(
        &mut self,
        peer: SaleId,
        up_to: Serial,
        is_gone: bool,
        changes: &mut Vec<Change>,
    ) -> CommandResult {
        let outgoing = &mut self.protocol_mut().outgoing;
        // A repeated acknowledgement does not find its packet.
        if let Some(queue) = outgoing.get_mut(&peer)
            && let Some(last) = queue.iter().position(|it| it.serial == up_to)
        {
            queue.drain(..=last);
            if queue.is_empty() || planted(Bug::AcknowledgesTooMuch) {
                outgoing.remove(&peer);
            }
            if is_gone {
                self.forget_peer(peer, changes);
            }
        }
        success()
    }
}
