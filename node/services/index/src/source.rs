//! The interface through which the index reads whole sales, and its implementation for this node's sale actors.

use std::sync::Arc;

use async_trait::async_trait;
use onsale_actors::sale::Bookings;
use onsale_core::ids::{Revision, SaleId};

/// The sales of this node. The returned futures must work without a Tokio runtime.
#[async_trait]
pub trait Source: Send + Sync + 'static {
    /// Returns the sales with a local replica, or `None` until the node has applied all entries that it knows to be
    /// committed.
    fn sales(&self) -> Option<Vec<SaleId>>;
    /// Returns `None` if the sale is frozen or not on this node.
    async fn revision(&self, sale: SaleId) -> Option<Revision>;
    async fn bookings(&self, sale: SaleId) -> Option<Bookings>;

    /// Returns whether the sales are under heavy load. The index then pauses its writes to leave them the CPU.
    fn is_rushed(&self) -> bool {
        false
    }
}

/// The sale actors, and whether the node has caught up.
pub struct SaleActors<F> {
    pub sales: Arc<onsale_actors::Sales>,
    pub ready: F,
}

#[async_trait]
impl<F: Fn() -> bool + Send + Sync + 'static> Source for SaleActors<F> {
    fn sales(&self) -> Option<Vec<SaleId>> {
        (self.ready)().then(|| self.sales.ids())
    }

    async fn revision(&self, sale: SaleId) -> Option<Revision> {
        self.sales.get(sale)?.revision().await.ok()
    }

    async fn bookings(&self, sale: SaleId) -> Option<Bookings> {
        self.sales.get(sale)?.bookings().await.ok()
    }

    fn is_rushed(&self) -> bool {
        self.sales.peak_load().is_on()
    }
}
