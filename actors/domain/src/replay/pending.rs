//! Lists the work that old log entries have left unfinished, for operators.

use onsale_core::ids::{OrderId, SaleId};

use crate::protocol::{Pending, PendingKind};
use crate::sale::Sale;

impl Sale {
    pub(crate) fn pending_legacy_work(&self, actor: SaleId) -> impl Iterator<Item = Pending> {
        let header = self.after_sale_header();
        let exchanges = header.rebookings.iter().map(move |it| {
            let (old, new) = (it.trade_in.order, it.trade_in.new_order);
            let since_ms = self.order(new).map(|order| order.placed_at_ms);
            Pending {
                peers: vec![it.old_event],
                orders: vec![(it.old_event, old), (actor, new)],
                ..Pending::new(PendingKind::Legacy, "exchange", since_ms)
            }
        });
        let import = header.imports.current.iter().map(|it| Pending {
            peers: vec![it.home],
            ..Pending::new(PendingKind::Legacy, "import", Some(it.heard_at_ms))
        });
        let steps = self.seasons_due(OrderId(0)).filter_map(|order| self.next_season_step(order));
        let seasons = steps.map(move |step| Pending {
            peers: step.commands.iter().map(|(event, _)| *event).collect(),
            orders: vec![(actor, step.order)],
            ..Pending::new(PendingKind::Legacy, "season ticket", None)
        });
        exchanges.chain(import).chain(seasons)
    }
}
