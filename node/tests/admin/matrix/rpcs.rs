//! The partner rpcs as rows of the permission matrix, each with a sample request that succeeds.
//!
//! The matrix sends each sample with every credential. Its events belong to the organiser `OPERA`, so the credentials
//! of `CIRCUS` must not see them.

use onsale_grpc::policy::{POLICIES, Policy, Scope};
use onsale_proto::channel::v1 as pb;
use tonic::Code;
use tonic_types::StatusExt as _;

use super::credentials::Credential;
use super::fixture::{CIRCUS, OPERA, ROOM, TestNode, VISITOR, best_hold, id};
use super::{DONE, Row, Sample};

struct Rpc {
    method: onsale_proto::Method,
    policy: Policy,
}

pub fn rows() -> impl Iterator<Item = Box<dyn Row>> {
    let rpcs = onsale_proto::PARTNER_METHODS.into_iter().zip(POLICIES);
    rpcs.map(|(method, policy)| Box::new(Rpc { method, policy }) as _)
}

fn rpc_sample<'a>(
    node: &'a TestNode,
    label: &'static str,
    message: impl prost::Message + Clone + 'static,
) -> Sample<'a> {
    Box::new(move |credential| {
        let Err(status) = node.rpc::<_, ()>(credential.header.as_deref(), label, message.clone()) else {
            return DONE.into();
        };
        node.assert_no_secret(&format!("{status:?}"));
        let reason = status.get_details_error_info().unwrap().reason;
        match status.code() {
            Code::Unauthenticated => "Unauthenticated".into(),
            code => format!("{code:?} {reason}"),
        }
    })
}

impl Row for Rpc {
    fn name(&self) -> String {
        self.method.path.into()
    }

    fn refusal(&self, credential: &Credential) -> Option<&'static str> {
        match (self.policy.scope, credential.organiser) {
            _ if !credential.has_permission(self.policy.right.name()) => Some("Unauthenticated"),
            (Scope::Cluster, Some(_)) => Some("PermissionDenied FORBIDDEN"),
            (Scope::Event, Some(CIRCUS)) => Some("NotFound UNKNOWN_EVENT"),
            _ => None,
        }
    }

    fn is_repeatable(&self) -> bool {
        false
    }

    #[allow(clippy::needless_update)] // the macro cannot know which messages have further fields
    fn sample<'a>(&self, node: &'a TestNode) -> Sample<'a> {
        // Each sample gets a new event, in the state that its service needs.
        let (label, event_id) = (self.method.label, node.add_event(OPERA));
        if self.method.path.contains("AdmissionService") && label != "join_waitlist" {
            node.fill_lobby(event_id, ROOM);
        } else {
            node.put_on_sale(event_id);
        }
        if matches!(label, "claim" | "proof") {
            node.close_lobby(event_id);
        }
        if self.method.path.contains("AfterSaleService") {
            node.set_policy(event_id);
        }
        let hold = || node.hold(best_hold(event_id, 1)).hold_id;
        let order = || node.order(best_hold(event_id, 1));
        let payment = || pb::StartPaymentRequest {
            event_id,
            idempotency_key: id(),
            hold_id: hold(),
            order_id: id(),
            ..Default::default()
        };
        // Builds a sample from a request for this event, with defaults for the fields that are not given.
        macro_rules! for_event {
            ($message:ident $(, $field:ident: $value:expr)*) => {
                rpc_sample(node, label, pb::$message { event_id, $($field: $value,)* ..Default::default() })
            };
        }
        match label {
            "list_events" | "search_events" | "list_pass_keys" | "session" | "multiplex" => rpc_sample(node, label, ()),
            "read_feed" | "watch_feed" | "get_statement" => rpc_sample(node, label, ()),
            // The waiting room.
            "join" => for_event!(JoinRequest, visitor: id()),
            "get_room" => for_event!(GetRoomRequest),
            "join_waitlist" => {
                let contact = pb::Contact { mail: "ada@example.org".into(), ..Default::default() };
                for_event!(JoinWaitlistRequest, contact: Some(contact))
            }
            "join_many" => for_event!(JoinManyRequest, visitors: vec![id()]),
            "join_batch" => {
                let join = pb::JoinRequest { visitor: id(), ..Default::default() };
                for_event!(JoinBatchRequest, joins: vec![join])
            }
            "status" => for_event!(StatusRequest, visitor: VISITOR),
            "status_many" => for_event!(StatusManyRequest, visitors: vec![VISITOR]),
            "watch_place" => for_event!(WatchPlaceRequest, visitor: VISITOR),
            "leave" => for_event!(LeaveRequest, visitor: VISITOR),
            "claim" => for_event!(ClaimRequest, visitor: VISITOR),
            "proof" => for_event!(ProofRequest, visitor: VISITOR),
            // The catalogue.
            "get_event" => for_event!(GetEventRequest),
            "get_seat_map" => for_event!(GetSeatMapRequest),
            "get_flags" => for_event!(GetFlagsRequest, buyer: VISITOR),
            "get_offer" => for_event!(GetOfferRequest),
            "get_profile" => for_event!(GetProfileRequest),
            "get_upload" => {
                for_event!(GetUploadRequest, upload_id: crate::admin::profile::upload(node))
            }
            "get_seats" => for_event!(GetSeatsRequest),
            "get_inventory" => for_event!(GetInventoryRequest),
            "watch_seats" => for_event!(WatchSeatsRequest),
            "watch_orders" => for_event!(WatchOrdersRequest),
            "get_price_list" => for_event!(GetPriceListRequest),
            "quote_tickets" => {
                let tickets = Some(pb::TicketCount { ticket_type: "adult".into(), count: 1, amount: None });
                for_event!(QuoteTicketsRequest, lines: vec![pb::QuoteLine { tickets, ..Default::default() }])
            }
            // Holds, orders and tickets.
            "place_hold" => rpc_sample(node, label, best_hold(event_id, 1)),
            "get_hold" => for_event!(GetHoldRequest, hold_id: hold()),
            "extend_hold" => {
                for_event!(ExtendHoldRequest, idempotency_key: id(), hold_id: hold(), ttl_s: 600)
            }
            "release_hold" => {
                for_event!(ReleaseHoldRequest, idempotency_key: id(), hold_id: hold())
            }
            "change_hold" => {
                for_event!(ChangeHoldRequest, idempotency_key: id(), hold_id: hold(), lines: best_hold(event_id, 1).lines)
            }
            "hold_add_ons" => rpc_sample(node, label, crate::admin::counter::later_parking(node)),
            "release_seats" => {
                let held = node.hold(best_hold(event_id, 2));
                let seat = pb::SeatRun { count: 1, ..held.seats[0] };
                for_event!(ReleaseSeatsRequest, idempotency_key: id(), hold_id: held.hold_id, seats: vec![seat])
            }
            "confirm_hold" => {
                for_event!(ConfirmHoldRequest, idempotency_key: id(), hold_id: hold(), payment_reference: "cash".into())
            }
            "get_order" => for_event!(GetOrderRequest, order_id: order()),
            "cancel_order" => {
                for_event!(CancelOrderRequest, idempotency_key: id(), order_id: order())
            }
            "get_tickets" => for_event!(GetTicketsRequest, order_id: order()),
            "get_google_pass" => {
                for_event!(GetGooglePassRequest, order_id: order(), place: 1, issuer_id: "33".into())
            }
            "get_apple_pass" => {
                for_event!(GetApplePassRequest, order_id: order(), place: 1, pass_type_id: "pass.shop".into(), team_id: "EXAMPLE123".into())
            }
            "sync_apple_pass" => {
                for_event!(SyncApplePassRequest, action: pb::ApplePassAction::List.into(), device_id: "phone".into())
            }
            "reissue_ticket" => {
                for_event!(ReissueTicketRequest, idempotency_key: id(), order_id: order(), place: 1)
            }
            "buy_tickets" => {
                let buy = pb::BuyTicketsRequest {
                    hold: Some(best_hold(event_id, 1)),
                    payment_reference: "cash".into(),
                    draw: false,
                };
                rpc_sample(node, label, buy)
            }
            // Payments.
            "start_payment" => rpc_sample(node, label, payment()),
            "finish_test_payment" => {
                let payment = pb::StartPaymentRequest { provider: "onsale-test".into(), ..payment() };
                node.shop_send("start_payment", payment.clone()).unwrap();
                for_event!(FinishTestPaymentRequest, order_id: payment.order_id)
            }
            // These two requests have the same fields.
            "get_payment" | "abandon_payment" => {
                let payment = payment();
                node.shop_send("start_payment", payment.clone()).unwrap();
                for_event!(GetPaymentRequest, order_id: payment.order_id)
            }
            // After-sale service and personal data.
            "quote_return" => for_event!(QuoteReturnRequest, order_id: order()),
            "get_terms" => for_event!(GetTermsRequest, order_id: order()),
            "quote_resale" => for_event!(QuoteResaleRequest, order_id: order(), place: 1),
            "quote_deal" => {
                let old = pb::Exchange { order_id: order(), ..Default::default() };
                let deal = Some(pb::quote_deal_request::Deal::Exchange(old));
                for_event!(QuoteDealRequest, hold_id: payment().hold_id, deal: deal)
            }
            "get_case" => for_event!(GetCaseRequest, order_id: order()),
            "join_group" | "get_group" => {
                let policy = "groups = { types = 'adult', buyers = 2, within = '1 h' }";
                node.put(&format!("/v1/events/{event_id}/policy"), policy);
                let join = pb::JoinGroupRequest {
                    event_id,
                    idempotency_key: id(),
                    order_id: node.order(pb::PlaceHoldRequest { buyer: VISITOR, ..best_hold(event_id, 1) }),
                    group: "friends".into(),
                    ..Default::default()
                };
                if label == "join_group" {
                    return rpc_sample(node, label, join);
                }
                node.shop_send("join_group", join).unwrap();
                for_event!(GetGroupRequest, group: "friends".into())
            }
            "list_offers" => for_event!(ListOffersRequest),
            "return_tickets" => {
                for_event!(ReturnTicketsRequest, idempotency_key: id(), order_id: order())
            }
            "withdraw_order" => {
                let event_id = crate::admin::members::add_plan(node);
                let order_id = crate::admin::withdrawal::buy(node, event_id);
                rpc_sample(node, label, pb::WithdrawOrderRequest { event_id, order_id, ..Default::default() })
            }
            "describe_order" => {
                for_event!(DescribeOrderRequest, idempotency_key: id(), order_id: order())
            }
            "offer_gift" | "accept_gift" | "recall_gift" | "give_back_gift" => {
                let order_id = order();
                let recipient = Some(pb::Contact { mail: "ada@example.org".into(), ..Default::default() });
                let offer = pb::OfferGiftRequest {
                    event_id,
                    idempotency_key: id(),
                    order_id: order_id.clone(),
                    place: 1,
                    recipient,
                    ..Default::default()
                };
                if label == "offer_gift" {
                    return rpc_sample(node, label, offer);
                }
                node.shop_send("offer_gift", offer).unwrap();
                // The other three requests begin with the same fields.
                for_event!(RecallGiftRequest, idempotency_key: id(), order_id: order_id, place: 1, gift_id: 1)
            }
            "get_waitlist_place" => {
                let path = format!("/v1/events/{event_id}");
                node.put(&format!("{path}/policy"), "waiting_list.reserve_for = '1 h'");
                node.post(&format!("{path}/pause"), "");
                let contact = Some(pb::Contact { mail: "ada@example.org".into(), ..Default::default() });
                let join = pb::JoinWaitlistRequest { event_id, contact, hold_id: id(), ..Default::default() };
                node.shop_send("join_waitlist", join.clone()).unwrap();
                for_event!(GetWaitlistPlaceRequest, hold_id: join.hold_id)
            }
            "change_waitlist_place" => {
                for_event!(ChangeWaitlistPlaceRequest, hold_id: id(), leave: true)
            }
            "give_ticket" => {
                for_event!(GiveTicketRequest, idempotency_key: id(), order_id: order(), place: 1)
            }
            "describe_ticket" => {
                for_event!(DescribeTicketRequest, idempotency_key: id(), order_id: order(), place: 1)
            }
            "offer_ticket" => {
                for_event!(OfferTicketRequest, idempotency_key: id(), order_id: order(), place: 1, price: Some(1))
            }
            "ask_reminder" => {
                let contact = pb::Contact { phone: "+44 7700 900123".into(), ..Default::default() };
                for_event!(AskReminderRequest, contact: Some(contact))
            }
            "export_subject" | "erase_subject" | "list_orders" => {
                let known_by = Some(pb::person::KnownBy::Phone("1".into()));
                let person = Some(pb::Person { known_by, is_verified: true });
                // These requests have this one field.
                rpc_sample(node, label, pb::ExportSubjectRequest { person })
            }
            "set_answers" => {
                for_event!(SetAnswersRequest, idempotency_key: id(), order_id: order())
            }
            "get_order_details" => for_event!(GetOrderDetailsRequest, order_id: order()),
            "attach_referral" => for_event!(AttachReferralRequest, hold_id: hold()),
            "report_visits" => {
                let (report_id, events) = (id(), Vec::new());
                rpc_sample(node, label, pb::ReportVisitsRequest { report_id, events })
            }
            "confirm_consent" | "withdraw_consent" | "list_consents" => rpc_sample(node, label, ()),
            "check_member" => for_event!(CheckMemberRequest, mail: "ada@example.org".into()),
            "get_invoices" => for_event!(GetInvoicesRequest, order_id: order()),
            "get_contact" => for_event!(GetContactRequest, order_id: order()),
            "correct_contact" | "disown_order" => {
                let contact = pb::Contact { mail: "ada@example.org".into(), ..Default::default() };
                let order_id = order();
                let describe = pb::DescribeOrderRequest {
                    event_id,
                    idempotency_key: id(),
                    order_id: order_id.clone(),
                    contact: Some(contact.clone()),
                    ..Default::default()
                };
                node.shop_send("describe_order", describe).unwrap();
                if label == "disown_order" {
                    return for_event!(DisownOrderRequest, order_id: order_id, mail: contact.mail);
                }
                for_event!(CorrectContactRequest, order_id: order_id, contact: Some(contact))
            }
            "announce_shop" => {
                let request = pb::AnnounceShopRequest {
                    url: "https://shop.example".into(),
                    is_public_url: false,
                    secrets: vec![id()],
                };
                rpc_sample(node, label, request)
            }
            "revoke_token" => {
                let (kind, token) = (pb::BuyerTokenKind::Session.into(), Some(pb::BuyerToken::default()));
                rpc_sample(node, label, pb::RevokeTokenRequest { kind, token, remaining_s: 60, claim: 1 })
            }
            "list_revoked_tokens" => {
                let kind = pb::BuyerTokenKind::Session.into();
                rpc_sample(node, label, pb::ListRevokedTokensRequest { kind, ..Default::default() })
            }
            "send_link" => {
                for_event!(SendLinkRequest, idempotency_key: id(), mail: format!("{event_id}@example.org"), url: "https://shop.example".into(), valid_minutes: 15)
            }
            "find_orders" => {
                let request = pb::FindOrdersRequest { reference: "ORD-1".into(), ..Default::default() };
                rpc_sample(node, label, request)
            }
            "probe_sales" => {
                let idempotency_key = id();
                rpc_sample(node, label, pb::ProbeSalesRequest { idempotency_key })
            }
            "get_erasure" => {
                let receipt = "1.1".into();
                rpc_sample(node, label, pb::GetErasureRequest { receipt })
            }
            "quote_date_exchange" | "exchange_date" => {
                let old = node.add_event(OPERA);
                node.put_on_sale(old);
                let tickets =
                    Some(pb::OldTickets { event_id: old, order_id: node.order(best_hold(old, 1)), places: Vec::new() });
                if label == "quote_date_exchange" {
                    return for_event!(QuoteDateExchangeRequest, hold_id: hold(), tickets: tickets);
                }
                let request = pb::ExchangeDateRequest { order: Some(payment()), tickets, ..Default::default() };
                rpc_sample(node, label, request)
            }
            "make_deal" => {
                let old = pb::Exchange { order_id: order(), ..Default::default() };
                let deal = Some(pb::make_deal_request::Deal::Exchange(old));
                let request = pb::MakeDealRequest { order: Some(payment()), deal, ..Default::default() };
                rpc_sample(node, label, request)
            }
            "start_basket_payment" | "get_basket" => basket_sample(node, label, event_id),
            _ if self.method.path.contains("WebhookService") => webhook_sample(node, label),
            "get_renewal" => rpc_sample(node, label, crate::admin::seasons::renewal(node)),
            _ if self.method.path.contains("SeasonService") => season_sample(node, label, event_id),
            other => panic!("{other} needs a sample"),
        }
    }
}

/// Returns the sample of a webhook rpc. Each credential that may create a webhook gets its own.
fn webhook_sample<'a>(node: &'a TestNode, label: &'static str) -> Sample<'a> {
    use crate::admin::partner_webhooks::{add_only, paused, redelivery};
    Box::new(move |credential| {
        let auth = credential.header.as_deref().filter(|_| credential.has_permission("sales:sell"));
        let webhook_id = auth.and_then(|auth| add_only(node, Some(auth))).unwrap_or_default();
        let sample = match label {
            "create_webhook" => rpc_sample(node, label, paused()),
            "list_webhooks" => rpc_sample(node, label, ()),
            "redeliver_webhook" => rpc_sample(node, label, redelivery(&webhook_id, Some("now"))),
            "rotate_webhook_secret" => {
                rpc_sample(node, label, pb::RotateWebhookSecretRequest { webhook_id, ..Default::default() })
            }
            // The other requests need only this field, which has the same number in each.
            _ => rpc_sample(node, label, pb::TestWebhookRequest { webhook_id }),
        };
        sample(credential)
    })
}

/// Returns the sample of a basket rpc. The basket has tickets for this event and a new one.
fn basket_sample<'a>(node: &'a TestNode, label: &'static str, event_id: u64) -> Sample<'a> {
    let (other, order_id) = (node.add_event(OPERA), id());
    node.put_on_sale(other);
    let part = |event_id| {
        let held = node.hold(pb::PlaceHoldRequest { tell_price: true, ..best_hold(event_id, 1) });
        pb::BasketPart {
            total: held.price.unwrap().total,
            gift_card: String::new(),
            gift_card_amount: 0,
            further_gift_cards: Vec::new(),
            payment: Some(pb::StartPaymentRequest {
                event_id,
                idempotency_key: order_id.clone(),
                hold_id: held.hold_id,
                ..Default::default()
            }),
        }
    };
    let parts = [event_id, other].map(part).into();
    let pay = pb::StartBasketPaymentRequest { parts };
    if label == "start_basket_payment" {
        return rpc_sample(node, label, pay);
    }
    let _: pb::StartBasketPaymentResponse = node.shop_rpc("start_basket_payment", pay).unwrap();
    rpc_sample(node, label, pb::GetBasketRequest { event_id, order_id })
}

/// Returns the sample of a season ticket rpc. The season consists of this event and a new one.
fn season_sample<'a>(node: &'a TestNode, label: &'static str, event_id: u64) -> Sample<'a> {
    let other_event_ids = vec![node.add_event(OPERA)];
    node.put_on_sale(other_event_ids[0]);
    // Follow the purchase through hold and confirmation, and stop at the step that `label` names.
    let hold = best_hold(event_id, 1);
    let (hold_id, order_id, idempotency_key) = (hold.idempotency_key.clone(), id(), id());
    let hold = pb::HoldSeasonRequest {
        renewal_code: Default::default(),
        hold: Some(hold),
        other_event_ids: other_event_ids.clone(),
    };
    if label == "hold_season" {
        return rpc_sample(node, label, hold);
    }
    let held: pb::HoldSeasonResponse = node.shop_rpc("hold_season", hold).unwrap();
    if label == "release_season" {
        let release =
            pb::ReleaseSeasonRequest { event_id, idempotency_key, hold_id, other_event_ids, ..Default::default() };
        return rpc_sample(node, label, release);
    }
    if label == "start_season_payment" {
        let prices = held.prices.iter().flat_map(|it| &it.price);
        let pay = pb::StartSeasonPaymentRequest {
            payment: Some(pb::StartPaymentRequest { event_id, idempotency_key, hold_id, ..Default::default() }),
            other_event_ids,
            totals: prices.map(|price| price.total).collect(),
        };
        return rpc_sample(node, label, pay);
    }
    let confirm = pb::ConfirmSeasonRequest {
        event_id,
        idempotency_key: order_id.clone(),
        hold_id,
        other_event_ids,
        order_id: order_id.clone(),
        payment_reference: "cash".into(),
        ..Default::default()
    };
    if label == "confirm_season" {
        return rpc_sample(node, label, confirm);
    }
    node.shop_send("confirm_season", confirm).unwrap();
    match label {
        "cancel_season" => {
            let cancel = pb::CancelSeasonRequest { event_id, idempotency_key, order_id, ..Default::default() };
            rpc_sample(node, label, cancel)
        }
        "get_season" => {
            let get = pb::GetSeasonRequest { event_id, order_id, with_orders: true };
            rpc_sample(node, label, get)
        }
        other => panic!("{other} needs a sample"),
    }
}
