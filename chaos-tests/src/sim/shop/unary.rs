//! Sends writes and reads as unary RPCs.

use onsale_map::NodeId;
use onsale_proto::channel::v1 as pb;
use onsale_proto::channel::v1::sales_service_client::SalesServiceClient;
use onsale_proto::channel::v1::seats_service_client::SeatsServiceClient;
use onsale_proto::channel::v1::session_call::Call;
use onsale_tools::audit::OrderView;
use onsale_tools::load::unary;
use tonic::Status;

use super::Shop;
use super::connections::Partner;
use super::history::SeatsView;
use super::request::id;
use crate::response;

impl Shop {
    pub(super) async fn send_unary(&self, node: NodeId, call: Call) -> Result<pb::SessionDone, Status> {
        let sales = SalesServiceClient::new(self.inner.connections.get(node));
        unary::send_message(sales, self.request_as(Partner::Shop, call)).await
    }

    /// Reads an order. Returns `Ok(None)` if the node answers that it does not exist.
    pub(crate) async fn read_order(
        &self,
        node: NodeId,
        event_id: u64,
        order: u128,
    ) -> Result<Option<OrderView>, Status> {
        let body = pb::GetOrderRequest { event_id, order_id: id(order), name_seats: false };
        let mut sales = SalesServiceClient::new(self.inner.connections.get(node));
        let call = sales.get_order(self.request_as(Partner::Shop, body));
        response::order(self.call_with_timeout("get_order", node, call).await)
    }

    /// Makes a linearizable read of all seats.
    pub(crate) async fn read_seats(&self, node: NodeId, event_id: u64) -> Result<SeatsView, Status> {
        let body = pb::GetSeatsRequest { event_id, linearizable: true };
        let mut seats = SeatsServiceClient::new(self.inner.connections.get(node));
        let call = seats.get_seats(self.request_as(Partner::Shop, body));
        let reply = self.call_with_timeout("get_seats", node, call).await?.into_inner();
        let mut view = SeatsView { revision: reply.revision, ..SeatsView::default() };
        for section in &reply.sections {
            let ones = |bitmap: &[u8]| bitmap.iter().map(|byte| byte.count_ones()).sum::<u32>();
            view.held += ones(&section.held) + section.held_count;
            let is_sold = |seat: &u32| section.sold[*seat as usize / 8] >> (seat % 8) & 1 == 1;
            if section.capacity > 0 {
                view.sold_standing.insert(section.section, section.sold_count);
            } else {
                let sold = (0..section.sold.len() as u32 * 8).filter(is_sold);
                view.sold_seats.extend(sold.map(|seat| (section.section, seat)));
            }
        }
        Ok(view)
    }
}
