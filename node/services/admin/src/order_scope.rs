//! Decides which orders a box-office key may handle. The venue's own box office handles all orders, while an outside
//! point of sale is *confined* to those of its partner.
//!
//! The HTTP layer calls `check_in_scope` for every path that refers to orders. Lists filter by `confined_to` and
//! `hides_lease`. A lease is stored as an order.

use futures::future::BoxFuture;
use onsale_api::call::{Answer, Caller};
use onsale_api::problem::{Problem, Reason};
use onsale_core::ids::{HoldId, OrderId, PartnerId, SaleId};
use onsale_core::rejection::Rejection;
use onsale_domain::Sale;
use onsale_domain::customers::Viewer;

use crate::LocalNode;
use crate::commands::OPERATOR;

/// The object that a request reads or changes.
#[derive(Clone, Copy, Debug)]
pub enum Subject {
    Order(OrderId),
    Hold(HoldId),
    AllOrders,
}

#[derive(Clone, Copy)]
pub struct OrderScope {
    pub partner: PartnerId,
    /// `None` if each event's policy decides.
    all_orders: Option<bool>,
}

impl From<Viewer> for OrderScope {
    fn from(Viewer { partner, all_orders }: Viewer) -> OrderScope {
        OrderScope { partner, all_orders }
    }
}

impl OrderScope {
    pub fn is_confined(self, sale: &Sale) -> bool {
        self.viewer().is_confined(sale)
    }

    pub fn viewer(self) -> Viewer {
        Viewer { partner: self.partner, all_orders: self.all_orders }
    }

    /// Returns whether an order is another partner's lease. It contains the codes of unsold tickets, so it is hidden
    /// even from a key that may handle all orders.
    pub fn hides_lease(self, sale: &Sale, id: OrderId) -> bool {
        sale.lease(id).is_ok() && sale.order(id).is_some_and(|it| it.partner != self.partner)
    }

    fn check(self, sale: &Sale, subject: Subject) -> Result<(), Problem> {
        let is_confined = self.is_confined(sale);
        let (owner, unknown) = match subject {
            Subject::Order(id) if is_confined || self.hides_lease(sale, id) => {
                (sale.seller_of(id), Rejection::UnknownOrder)
            }
            Subject::Hold(id) if is_confined => (sale.hold(id).map(|hold| hold.partner), Rejection::UnknownHold),
            Subject::AllOrders if is_confined => {
                let reason = "this request covers the orders of all partners, but the key belongs to an outside \
                     point of sale. For a venue's own box office, create a key with `--all-orders`";
                return Err(Problem::new(Reason::Forbidden, reason));
            }
            _ => return Ok(()),
        };
        match owner {
            Some(owner) if owner != self.partner => Err(Problem::rejected(unknown)),
            _ => Ok(()),
        }
    }
}

impl LocalNode {
    /// Returns `None` for roles whose permissions apply to all partners.
    pub fn order_scope(&self, caller: &Caller) -> Option<OrderScope> {
        caller.role.is_clerk().then(|| {
            let map = self.map();
            let key = map.keys.get(&caller.key_id);
            let explicit = key.and_then(|key| key.access.as_ref()?.all_orders);
            let partner = caller.sells_as.map_or(OPERATOR, |(partner, _)| partner);
            // A box-office key always belongs to one organiser.
            let entry = map.sellers.agent(caller.tenant(), partner.0);
            // An agent or an excluded partner is always confined. Otherwise the key's setting decides. Without one, the
            // venue's own box office handles all orders, and each event's policy decides for the others.
            let is_outsider = entry.is_some_and(|it| it.is_excluded) || self.agent_of(caller).is_some();
            let explicit = if is_outsider { Some(false) } else { explicit };
            let is_venue_box_office = caller.sells_as == Some(crate::house_box_office::SELLER);
            OrderScope { partner, all_orders: explicit.or(is_venue_box_office.then_some(true)) }
        })
    }

    /// Reports an order or hold outside the caller's scope as unknown.
    pub fn check_in_scope<'a>(
        &'a self,
        caller: &'a Caller,
        event_id: SaleId,
        subject: Subject,
    ) -> BoxFuture<'a, Answer<()>> {
        Box::pin(async move {
            if let Some(scope) = self.order_scope(caller) {
                self.query(event_id, move |sale, _| scope.check(sale, subject)).await??;
            }
            Ok(())
        })
    }

    /// Returns the only partner whose orders the caller may list in an event or, without one, in every event.
    pub fn confined_to(
        &self,
        scope: Option<OrderScope>,
        event_id: Option<SaleId>,
    ) -> BoxFuture<'_, Answer<Option<PartnerId>>> {
        Box::pin(async move {
            let Some(scope) = scope else {
                return Ok(None);
            };
            let is_confined = match (scope.all_orders, event_id) {
                (None, Some(event_id)) => {
                    let read = move |sale: &Sale, _| scope.is_confined(sale);
                    self.read(&self.replica(event_id)?, read).await?
                }
                (all_orders, _) => all_orders == Some(false),
            };
            Ok(is_confined.then_some(scope.partner))
        })
    }
}
