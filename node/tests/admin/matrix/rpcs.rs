//! The partners' rpcs as rows of the matrix, each with a request that succeeds.

use onsale_grpc::policy::{ALL_POLICIES, Policy, Scope};
use proto::channel::v1 as pb;
use tonic::Code;
use tonic_types::StatusExt as _;

use super::credentials::Credential;
use super::house::{House, OTHERS, OURS, ROOM, VISITOR, best, id};
use super::{DONE, Row, Sample};

struct Rpc {
    method: proto::Method,
    policy: Policy,
}

pub fn rows() -> impl Iterator<Item = Box<dyn Row>> {
    let rpcs = proto::ALL_PARTNER_METHODS.into_iter().zip(ALL_POLICIES);
    rpcs.map(|(method, policy)| Box::new(Rpc { method, policy }) as _)
}

fn sending<'a>(
    house: &'a House,
    label: &'static str,
    message: impl prost::Message + Clone + 'static,
) -> Sample<'a> {
    Box::new(move |credential| {
        let Err(status) = house.rpc::<_, ()>(credential.shows.as_deref(), label, message.clone())
        else {
            return DONE.into();
        };
        house.has_no_secret(&format!("{status:?}"));
        let reason = status
            .get_details_error_info()
            .expect("has a reason")
            .reason;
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
            _ if !credential.may(self.policy.right.name()) => Some("Unauthenticated"),
            (Scope::Cluster, Some(_)) => Some("PermissionDenied FORBIDDEN"),
            (Scope::Event, Some(OTHERS)) => Some("NotFound UNKNOWN_EVENT"),
            _ => None,
        }
    }

    fn is_repeatable(&self) -> bool {
        false
    }

    #[allow(clippy::needless_update)] // the macro cannot know which messages have further fields
    fn sample<'a>(&self, house: &'a House) -> Sample<'a> {
        let (label, event_id) = (self.method.label, house.event(OURS));
        if self.method.path.contains("AdmissionService") && label != "join_waitlist" {
            house.fill_lobby(event_id, ROOM);
        } else {
            house.put_on_sale(event_id);
        }
        if matches!(label, "claim" | "proof") {
            house.close_lobby(event_id);
        }
        if self.method.path.contains("AfterSaleService") {
            house.set_policy(event_id);
        }
        let hold = || house.hold(best(event_id, 1)).hold_id;
        let order = || house.order(best(event_id, 1));
        let payment = || pb::StartPaymentRequest {
            event_id,
            idempotency_key: id(),
            hold_id: hold(),
            order_id: id(),
            ..Default::default()
        };
        macro_rules! of_event {
            ($message:ident $(, $field:ident: $value:expr)*) => {
                sending(house, label, pb::$message { event_id, $($field: $value,)* ..Default::default() })
            };
        }
        match label {
            "list_events" | "search_events" | "list_pass_keys" | "session" => {
                sending(house, label, ())
            }
            "join" => of_event!(JoinRequest, visitor: id()),
            "get_room" => of_event!(GetRoomRequest),
            "join_waitlist" => {
                let contact = pb::Contact {
                    mail: "ada@example.org".into(),
                    ..Default::default()
                };
                of_event!(JoinWaitlistRequest, contact: Some(contact))
            }
            "join_many" => of_event!(JoinManyRequest, visitors: vec![id()]),
            "status" => of_event!(StatusRequest, visitor: VISITOR),
            "status_many" => of_event!(StatusManyRequest, visitors: vec![VISITOR]),
            "watch_place" => of_event!(WatchPlaceRequest, visitor: VISITOR),
            "leave" => of_event!(LeaveRequest, visitor: VISITOR),
            "claim" => of_event!(ClaimRequest, visitor: VISITOR),
            "proof" => of_event!(ProofRequest, visitor: VISITOR),
            "get_event" => of_event!(GetEventRequest),
            "get_seat_map" => of_event!(GetSeatMapRequest),
            "get_flags" => of_event!(GetFlagsRequest, buyer: VISITOR),
            "get_offer" => of_event!(GetOfferRequest),
            "get_profile" => of_event!(GetProfileRequest),
            "get_upload" => {
                of_event!(GetUploadRequest, upload_id: crate::admin::profile::upload(house))
            }
            "get_seats" => of_event!(GetSeatsRequest),
            "get_inventory" => of_event!(GetInventoryRequest),
            "watch_seats" => of_event!(WatchSeatsRequest),
            "watch_orders" => of_event!(WatchOrdersRequest),
            "get_price_list" => of_event!(GetPriceListRequest),
            "quote_tickets" => {
                let tickets = Some(pb::TicketCount {
                    ticket_type: "adult".into(),
                    count: 1,
                });
                of_event!(QuoteTicketsRequest, lines: vec![pb::QuoteLine { tickets, ..Default::default() }])
            }
            "place_hold" => sending(house, label, best(event_id, 1)),
            "get_hold" => of_event!(GetHoldRequest, hold_id: hold()),
            "extend_hold" => {
                of_event!(ExtendHoldRequest, idempotency_key: id(), hold_id: hold(), ttl_s: 600)
            }
            "release_hold" => of_event!(ReleaseHoldRequest, idempotency_key: id(), hold_id: hold()),
            "change_hold" => {
                of_event!(ChangeHoldRequest, idempotency_key: id(), hold_id: hold(), lines: best(event_id, 1).lines)
            }
            "release_seats" => {
                let held = house.hold(best(event_id, 2));
                let one = pb::SeatRun {
                    count: 1,
                    ..held.seats[0]
                };
                of_event!(ReleaseSeatsRequest, idempotency_key: id(), hold_id: held.hold_id, seats: vec![one])
            }
            "confirm_hold" => {
                of_event!(ConfirmHoldRequest, idempotency_key: id(), hold_id: hold(), payment_reference: "cash".into())
            }
            "get_order" => of_event!(GetOrderRequest, order_id: order()),
            "cancel_order" => {
                of_event!(CancelOrderRequest, idempotency_key: id(), order_id: order())
            }
            "get_tickets" => of_event!(GetTicketsRequest, order_id: order()),
            "get_google_pass" => {
                of_event!(GetGooglePassRequest, order_id: order(), place: 1, issuer_id: "33".into())
            }
            "get_apple_pass" => {
                of_event!(GetApplePassRequest, order_id: order(), place: 1, pass_type_id: "pass.shop".into(), team_id: "EXAMPLE123".into())
            }
            "reissue_ticket" => {
                of_event!(ReissueTicketRequest, idempotency_key: id(), order_id: order(), place: 1)
            }
            "buy_tickets" => {
                let buy = pb::BuyTicketsRequest {
                    hold: Some(best(event_id, 1)),
                    payment_reference: "cash".into(),
                    draw: false,
                };
                sending(house, label, buy)
            }
            "start_payment" => sending(house, label, payment()),
            "finish_test_payment" => {
                let payment = pb::StartPaymentRequest {
                    provider: "onsale-test".into(),
                    ..payment()
                };
                house
                    .as_shop("start_payment", payment.clone())
                    .expect("begins");
                of_event!(FinishTestPaymentRequest, order_id: payment.order_id)
            }
            // Their requests have the same fields.
            "get_payment" | "abandon_payment" => {
                let payment = payment();
                house
                    .as_shop("start_payment", payment.clone())
                    .expect("begins");
                of_event!(GetPaymentRequest, order_id: payment.order_id)
            }
            "quote_return" => of_event!(QuoteReturnRequest, order_id: order()),
            "get_terms" => of_event!(GetTermsRequest, order_id: order()),
            "quote_resale" => of_event!(QuoteResaleRequest, order_id: order(), place: 1),
            "quote_deal" => {
                let old = pb::Exchange {
                    order_id: order(),
                    ..Default::default()
                };
                let deal = Some(pb::quote_deal_request::Deal::Exchange(old));
                of_event!(QuoteDealRequest, hold_id: payment().hold_id, deal: deal)
            }
            "get_case" => of_event!(GetCaseRequest, order_id: order()),
            "join_group" | "get_group" => {
                let policy = "groups = { types = 'adult', buyers = 2, within = '1 h' }";
                house.done("PUT", &format!("/v1/events/{event_id}/policy"), policy);
                let join = pb::JoinGroupRequest {
                    event_id,
                    idempotency_key: id(),
                    order_id: house.order(pb::PlaceHoldRequest {
                        buyer: VISITOR,
                        ..best(event_id, 1)
                    }),
                    group: "friends".into(),
                };
                if label == "join_group" {
                    return sending(house, label, join);
                }
                house.as_shop("join_group", join).expect("joins");
                of_event!(GetGroupRequest, group: "friends".into())
            }
            "list_offers" => of_event!(ListOffersRequest),
            "return_tickets" => {
                of_event!(ReturnTicketsRequest, idempotency_key: id(), order_id: order())
            }
            "describe_order" => {
                of_event!(DescribeOrderRequest, idempotency_key: id(), order_id: order())
            }
            "give_ticket" => {
                of_event!(GiveTicketRequest, idempotency_key: id(), order_id: order(), place: 1)
            }
            "describe_ticket" => {
                of_event!(DescribeTicketRequest, idempotency_key: id(), order_id: order(), place: 1)
            }
            "offer_ticket" => {
                of_event!(OfferTicketRequest, idempotency_key: id(), order_id: order(), place: 1, price: Some(1))
            }
            "ask_reminder" => {
                let contact = pb::Contact {
                    phone: "+44 7700 900123".into(),
                    ..Default::default()
                };
                of_event!(AskReminderRequest, contact: Some(contact))
            }
            "export_subject" | "erase_subject" | "list_orders" => {
                let known_by = Some(pb::person::KnownBy::Phone("1".into()));
                let person = Some(pb::Person { known_by });
                // These requests have this one field.
                sending(house, label, pb::ExportSubjectRequest { person })
            }
            "get_order_details" => of_event!(GetOrderDetailsRequest, order_id: order()),
            "announce_shop" => {
                let request = pb::AnnounceShopRequest {
                    url: "https://shop.example".into(),
                    is_public_url: false,
                    secrets: vec![id()],
                };
                sending(house, label, request)
            }
            "send_link" => {
                of_event!(SendLinkRequest, idempotency_key: id(), mail: format!("{event_id}@example.org"), url: "https://shop.example".into(), valid_minutes: 15)
            }
            "probe_sales" => {
                let idempotency_key = id();
                sending(house, label, pb::ProbeSalesRequest { idempotency_key })
            }
            "get_erasure" => {
                let receipt = "1.1".into();
                sending(house, label, pb::GetErasureRequest { receipt })
            }
            "make_deal" => {
                let old = pb::Exchange {
                    order_id: order(),
                    ..Default::default()
                };
                let deal = Some(pb::make_deal_request::Deal::Exchange(old));
                sending(
                    house,
                    label,
                    pb::MakeDealRequest {
                        order: Some(payment()),
                        deal,
                        ..Default::default()
                    },
                )
            }
            _ if self.method.path.contains("SeasonService") => season(house, label, event_id),
            other => panic!("{other} needs a sample"),
        }
    }
}

/// Returns the sample of an rpc of season tickets, over this event and a new one.
fn season<'a>(house: &'a House, label: &'static str, event_id: u64) -> Sample<'a> {
    let other_event_ids = vec![house.event(OURS)];
    house.put_on_sale(other_event_ids[0]);
    let hold = best(event_id, 1);
    let (hold_id, order_id, idempotency_key) = (hold.idempotency_key.clone(), id(), id());
    let hold = pb::HoldSeasonRequest {
        hold: Some(hold),
        other_event_ids: other_event_ids.clone(),
    };
    if label == "hold_season" {
        return sending(house, label, hold);
    }
    let held: pb::HoldSeasonResponse = house.ask_as_shop("hold_season", hold).expect("holds");
    if label == "release_season" {
        let release = pb::ReleaseSeasonRequest {
            event_id,
            idempotency_key,
            hold_id,
            other_event_ids,
        };
        return sending(house, label, release);
    }
    if label == "start_season_payment" {
        let prices = held.prices.iter().flat_map(|known| &known.price);
        let pay = pb::StartSeasonPaymentRequest {
            payment: Some(pb::StartPaymentRequest {
                event_id,
                idempotency_key,
                hold_id,
                ..Default::default()
            }),
            other_event_ids,
            totals: prices.map(|price| price.total).collect(),
        };
        return sending(house, label, pay);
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
        return sending(house, label, confirm);
    }
    house.as_shop("confirm_season", confirm).expect("buys");
    match label {
        "cancel_season" => sending(
            house,
            label,
            pb::CancelSeasonRequest {
                event_id,
                idempotency_key,
                order_id,
            },
        ),
        "get_season" => sending(
            house,
            label,
            pb::GetSeasonRequest {
                event_id,
                order_id,
                with_orders: true,
            },
        ),
        other => panic!("{other} needs a sample"),
    }
}
