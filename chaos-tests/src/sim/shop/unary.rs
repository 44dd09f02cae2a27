//! Sends writes and reads as unary RPCs.

use onsale_cluster::types::NodeId;
use onsale_proto::channel::v1 as pb;
use onsale_proto::channel::v1::sales_service_client::SalesServiceClient;
use onsale_proto::channel::v1::seats_service_client::SeatsServiceClient;
use tonic::Status;

use super::Shop;
use super::call::reason;
use super::connections::Partner;
use super::history::{OrderView, Receipt, Run, SeatsView};
use super::request::{Request, id};

impl Shop {
    pub(super) async fn send_unary(&self, node: NodeId, call: Request) -> Result<Receipt, Status> {
        let connections = &self.inner.connections;
        let mut sales = SalesServiceClient::new(connections.get(node));
        let timeout = self.inner.plan.call_timeout;
        Ok(match call {
            Request::Place(body) => {
                let call = sales.place_hold(connections.request(body, timeout));
                let reply = call.await?.into_inner();
                Receipt {
                    seats: runs(&reply.seats),
                    deadline_ms: reply.deadline_ms,
                    revision: reply.revision,
                    log_index: reply.log_index,
                    total: reply.price.map(|price| price.total),
                }
            }
            Request::Extend(body) => {
                let call = sales.extend_hold(connections.request(body, timeout));
                let reply = call.await?.into_inner();
                Receipt {
                    deadline_ms: reply.deadline_ms,
                    revision: reply.revision,
                    log_index: reply.log_index,
                    ..Receipt::default()
                }
            }
            Request::Release(body) => {
                let call = sales.release_hold(connections.request(body, timeout));
                let reply = call.await?.into_inner();
                receipt(&reply.seats, reply.revision, reply.log_index)
            }
            Request::Confirm(body) => {
                let call = sales.confirm_hold(connections.request(body, timeout));
                let reply = call.await?.into_inner();
                receipt(&reply.seats, reply.revision, reply.log_index)
            }
            Request::Cancel(body) => {
                let call = sales.cancel_order(connections.request(body, timeout));
                let reply = call.await?.into_inner();
                receipt(&reply.seats, reply.revision, reply.log_index)
            }
        })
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
        match self.call_with_timeout("get_order", node, call).await {
            Ok(view) => {
                let view = view.into_inner();
                Ok(Some(OrderView { is_paid: view.state == i32::from(pb::OrderState::Paid), seats: runs(&view.seats) }))
            }
            Err(status) if reason(&status).as_deref() == Some("UNKNOWN_ORDER") => Ok(None),
            Err(status) => Err(status),
        }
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

fn receipt(seats: &[pb::SeatRun], revision: u64, log_index: u64) -> Receipt {
    Receipt { seats: runs(seats), deadline_ms: 0, revision, log_index, total: None }
}

pub(super) fn runs(seats: &[pb::SeatRun]) -> Vec<Run> {
    let run = |run: &pb::SeatRun| Run { section: run.section, first: run.first, count: run.count };
    seats.iter().map(run).collect()
}
