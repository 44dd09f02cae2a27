//! Lists the handler of each rpc that takes one request message, and routes calls to them.
//!
//! The handlers do not implement tonic's generated traits. `async_trait` adds lifetime bounds to each method, under which
//! the compiler cannot reuse its proof that the node's state is `Sync`, and repeats it for every rpc.

use std::sync::Arc;

use bytes::Bytes;
use hyper::body::Body as HttpBody;
use tonic::body::Body;
use tonic::service::Routes;
use tower::Service as _;

use crate::account::Accounts;
use crate::after_sale::{AfterSale, other_date, quotes, withdrawal};
use crate::basket::Baskets;
use crate::catalogue::Catalogue;
use crate::handlers::{Handlers, ResponseFuture, streaming, unary};
use crate::metrics::Method;
use crate::payments::Payments;
use crate::prices::Prices;
use crate::sales::Sales;
use crate::season::Seasons;
use crate::seats::Seats;
use crate::tickets::Tickets;
use crate::waiting_room::Admission;
use crate::webhooks::Webhooks;
use crate::{
    Port, answers, consents, corrections, direct, feature_flags, members, order_list, privacy, probe, profile,
    referrals, revoked_tokens, shops, sign_in, visits,
};

/// Adds the methods of each service that is `Some`, and the functions that need only the port. It fails to compile unless
/// it lists as many rpcs as the API has.
macro_rules! add_handlers {
    (
        $handlers:ident;
        methods { $($service:expr => $($unary:ident)+ $(, streams $stream:ident)?;)+ }
        functions of $port:ident { $($function:path,)+ }
        synchronous { $($immediate:path,)+ }
    ) => {
        $(if let Some(service) = $service {
            let service = Arc::new(service);
            $($handlers.add(&service, |service, request| Box::pin(service.$unary(request)), unary);)+
            $($handlers.add(&service, |service, request| Box::pin(service.$stream(request)), streaming);)?
        })+
        let port = Arc::new($port.clone());
        $($handlers.add(&port, |it, request| Box::pin($function(it, request)), unary);)+
        $($handlers.add(&port, |it, request| Box::pin(async move { $immediate(it, &request) }), unary);)+
        const LISTED: &[&str] = &[
            $($(stringify!($unary),)+ $(stringify!($stream),)?)+ $(stringify!($function),)+ $(stringify!($immediate),)+
        ];
        // `Session` and `Multiplex` take a stream of requests, and keep their generated servers.
        const _: () = assert!(LISTED.len() + 2 == onsale_proto::PARTNER_METHODS.len(), "list each rpc once");
    };
}

fn handlers(port: &Port, sales: &Sales, admission: Admission, bytes_max: usize) -> Handlers {
    let (mut handlers, partners) = (Handlers::new(bytes_max), port.partners().ok());
    add_handlers! { handlers; methods {
        Some(admission) =>
            join join_many join_batch status status_many leave claim proof get_room join_waitlist list_pass_keys,
            streams watch_place;
        Some(AfterSale::new(port.clone())) =>
            quote_return get_terms quote_resale list_offers get_case
            get_group join_group return_tickets make_deal give_ticket offer_gift accept_gift recall_gift give_back_gift
            change_waitlist_place get_waitlist_place offer_ticket describe_ticket describe_order
            ask_reminder get_order_details;
        Some(Baskets::new(port.clone())) =>
            start_basket_payment get_basket;
        Some(Catalogue::new(port.clone())) =>
            get_offer list_events search_events get_event get_seat_map;
        Some(Payments::new(port.clone())) =>
            start_payment abandon_payment finish_test_payment get_payment;
        Some(Prices { port: port.clone() }) =>
            get_price_list quote_tickets;
        Some(sales.clone()) =>
            place_hold find_orders change_hold hold_add_ons extend_hold release_hold release_seats
            confirm_hold cancel_order get_hold get_order, streams watch_orders;
        Some(Seasons::new(port.clone())) =>
            hold_season release_season confirm_season start_season_payment cancel_season get_renewal get_season;
        Some(Seats::new(port.clone())) =>
            get_inventory get_seats, streams watch_seats;
        Some(Tickets::new(port.clone())) =>
            get_tickets buy_tickets get_google_pass get_apple_pass sync_apple_pass reissue_ticket;
        partners.cloned().map(|partners| Accounts { partners }) =>
            read_feed get_statement, streams watch_feed;
        partners.cloned().map(Webhooks) =>
            create_webhook list_webhooks update_webhook delete_webhook rotate_webhook_secret test_webhook
            redeliver_webhook;
    } functions of port {
        answers::set, consents::confirm, consents::list, consents::withdraw,
        corrections::correct, corrections::disown, corrections::get, corrections::get_invoices,
        members::check, order_list::list, privacy::erase, privacy::export, referrals::attach, revoked_tokens::revoke,
        other_date::exchange, other_date::quote, probe::run, profile::upload, quotes::deal_or_gift_card,
        profile::get, shops::announce, visits::report, withdrawal::withdraw,
    } synchronous {
        feature_flags::get, privacy::erasure, revoked_tokens::list, sign_in::send_link,
    }}
    handlers
}

/// The services of one port.
pub(crate) struct Services {
    handlers: Handlers,
    sales: Sales,
}

impl Services {
    pub fn new(port: Port, admission: Admission, bytes_max: usize) -> Arc<Services> {
        let sales = Sales::new(port.clone());
        Arc::new(Services { handlers: handlers(&port, &sales, admission, bytes_max), sales })
    }

    /// Serves a call on the peer port.
    pub fn serve_peer(&self, request: hyper::Request<Body>) -> ResponseFuture {
        self.handlers.serve(Method::from_path(request.uri().path()), request)
    }

    /// Serves a call on the partner port, or passes it to `others` if it has no handler. Holds and confirmations are
    /// the most frequent calls, so they bypass tonic if they can.
    pub fn serve_partner<B>(self: &Arc<Self>, request: hyper::Request<B>, others: &mut Routes) -> ResponseFuture
    where
        B: HttpBody<Data = Bytes> + Send + Unpin + 'static,
        B::Error: std::error::Error + Send + Sync,
    {
        match Method::from_path(request.uri().path()) {
            method @ Method::PLACE_HOLD => {
                let services = Arc::clone(self);
                Box::pin(async move {
                    match direct::read(request, services.handlers.bytes_max).await {
                        Ok(request) => Ok(direct::respond(services.sales.place_hold(request).await)),
                        Err(request) => services.handlers.serve(method, request).await,
                    }
                })
            }
            method @ Method::CONFIRM_HOLD => {
                let services = Arc::clone(self);
                Box::pin(async move {
                    match direct::read(request, services.handlers.bytes_max).await {
                        Ok(request) => Ok(direct::respond(services.sales.confirm_hold(request).await)),
                        Err(request) => services.handlers.serve(method, request).await,
                    }
                })
            }
            method if self.handlers.contains(method) => self.handlers.serve(method, request.map(Body::new)),
            _ => Box::pin(others.call(request)),
        }
    }
}
