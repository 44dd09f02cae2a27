//! Fuzzes every request message of the partner API. Each must survive a round trip. A command is also converted to a
//! command record, which the sale's leader must be able to decode.

use std::fmt::Debug;

use onsale_actors::codec::command::Scratch;
use onsale_actors::codec::record::{self, Records};
use onsale_core::ids::{ChannelId, PartnerId};
use onsale_domain::command::{CallerKind, Request, Retry};
use onsale_grpc::records::{CallerIdentity, ToRecord};
use onsale_proto::channel::v1 as pb;
use onsale_proto::channel::v1::hold_line::Line;
use onsale_proto::channel::v1::session_call::Call;
use prost::Message;

/// The authenticated caller, which the gateway writes into every record.
pub(crate) const STAMP: CallerIdentity = CallerIdentity { partner: PartnerId(3), channel: ChannelId(4) };

/// Defines `MESSAGES` and `run` from a table with each message's index, name and check.
macro_rules! messages {
    ($($number:literal $message:ident => $read:expr;)*) => {
        /// The message names, as in the service definitions.
        pub const MESSAGES: &[&str] = &[$(stringify!($message)),*];

        /// The first byte selects the message type.
        pub fn run(data: &[u8]) {
            let Some((kind, bytes)) = data.split_first() else {
                return;
            };
            match usize::from(*kind) % MESSAGES.len() {
                $($number => {
                    let read: fn(&[u8]) = $read;
                    read(bytes);
                })*
                _ => {}
            }
        }
    };
}

messages! {
    0 PlaceHoldRequest => command::<pb::PlaceHoldRequest>;
    1 ExtendHoldRequest => command::<pb::ExtendHoldRequest>;
    2 ReleaseHoldRequest => command::<pb::ReleaseHoldRequest>;
    3 ConfirmHoldRequest => command::<pb::ConfirmHoldRequest>;
    4 CancelOrderRequest => command::<pb::CancelOrderRequest>;
    5 SessionRequest => session;
    6 GetHoldRequest => query::<pb::GetHoldRequest>;
    7 GetOrderRequest => query::<pb::GetOrderRequest>;
    8 GetSeatsRequest => query::<pb::GetSeatsRequest>;
    9 WatchSeatsRequest => query::<pb::WatchSeatsRequest>;
    10 ListEventsRequest => query::<pb::ListEventsRequest>;
    11 GetEventRequest => query::<pb::GetEventRequest>;
    12 GetSeatMapRequest => query::<pb::GetSeatMapRequest>;
    13 JoinRequest => command::<pb::JoinRequest>;
    14 JoinManyRequest => query::<pb::JoinManyRequest>;
    15 StatusRequest => query::<pb::StatusRequest>;
    16 StatusManyRequest => query::<pb::StatusManyRequest>;
    17 WatchPlaceRequest => query::<pb::WatchPlaceRequest>;
    18 LeaveRequest => command::<pb::LeaveRequest>;
    19 ClaimRequest => query::<pb::ClaimRequest>;
    20 ProofRequest => query::<pb::ProofRequest>;
    21 ListPassKeysRequest => query::<pb::ListPassKeysRequest>;
    22 ReleaseSeatsRequest => command::<pb::ReleaseSeatsRequest>;
    23 GetPriceListRequest => query::<pb::GetPriceListRequest>;
    24 QuoteTicketsRequest => query::<pb::QuoteTicketsRequest>;
    25 GetTicketsRequest => query::<pb::GetTicketsRequest>;
    26 ReissueTicketRequest => command::<pb::ReissueTicketRequest>;
    27 BuyTicketsRequest => query::<pb::BuyTicketsRequest>;
    28 StartPaymentRequest => command::<pb::StartPaymentRequest>;
    29 GetPaymentRequest => query::<pb::GetPaymentRequest>;
    30 WatchOrdersRequest => query::<pb::WatchOrdersRequest>;
    31 QuoteReturnRequest => query::<pb::QuoteReturnRequest>;
    32 ReturnTicketsRequest => command::<pb::ReturnTicketsRequest>;
    33 MakeDealRequest => command::<pb::MakeDealRequest>;
    34 GiveTicketRequest => command::<pb::GiveTicketRequest>;
    35 OfferTicketRequest => command::<pb::OfferTicketRequest>;
    36 ListOffersRequest => query::<pb::ListOffersRequest>;
    37 DescribeTicketRequest => command::<pb::DescribeTicketRequest>;
    38 DescribeOrderRequest => command::<pb::DescribeOrderRequest>;
    39 GetCaseRequest => query::<pb::GetCaseRequest>;
    40 AskReminderRequest => command::<pb::AskReminderRequest>;
    41 SearchEventsRequest => query::<pb::SearchEventsRequest>;
    42 GetInventoryRequest => query::<pb::GetInventoryRequest>;
    43 JoinGroupRequest => command::<pb::JoinGroupRequest>;
    44 GetGroupRequest => query::<pb::GetGroupRequest>;
    45 GetGooglePassRequest => query::<pb::GetGooglePassRequest>;
    46 GetApplePassRequest => query::<pb::GetApplePassRequest>;
    47 HoldSeasonRequest => query::<pb::HoldSeasonRequest>;
    48 ReleaseSeasonRequest => query::<pb::ReleaseSeasonRequest>;
    49 ConfirmSeasonRequest => command::<pb::ConfirmSeasonRequest>;
    50 CancelSeasonRequest => command::<pb::CancelSeasonRequest>;
    51 GetSeasonRequest => query::<pb::GetSeasonRequest>;
    52 StartSeasonPaymentRequest => command::<pb::StartSeasonPaymentRequest>;
    53 ExportSubjectRequest => query::<pb::ExportSubjectRequest>;
    54 EraseSubjectRequest => query::<pb::EraseSubjectRequest>;
    55 GetErasureRequest => query::<pb::GetErasureRequest>;
    56 GetFlagsRequest => query::<pb::GetFlagsRequest>;
    57 GetProfileRequest => query::<pb::GetProfileRequest>;
    58 GetUploadRequest => query::<pb::GetUploadRequest>;
    59 GetTermsRequest => query::<pb::GetTermsRequest>;
    60 QuoteDealRequest => query::<pb::QuoteDealRequest>;
    61 QuoteResaleRequest => query::<pb::QuoteResaleRequest>;
    62 ChangeHoldRequest => command::<pb::ChangeHoldRequest>;
    63 ListOrdersRequest => query::<pb::ListOrdersRequest>;
    64 GetOrderDetailsRequest => query::<pb::GetOrderDetailsRequest>;
    65 SendLinkRequest => query::<pb::SendLinkRequest>;
    66 GetRoomRequest => query::<pb::GetRoomRequest>;
    67 JoinWaitlistRequest => query::<pb::JoinWaitlistRequest>;
    68 GetOfferRequest => query::<pb::GetOfferRequest>;
    69 FinishTestPaymentRequest => query::<pb::FinishTestPaymentRequest>;
    70 AbandonPaymentRequest => query::<pb::AbandonPaymentRequest>;
    71 ProbeSalesRequest => query::<pb::ProbeSalesRequest>;
    72 AnnounceShopRequest => query::<pb::AnnounceShopRequest>;
    73 OfferGiftRequest => query::<pb::OfferGiftRequest>;
    74 AcceptGiftRequest => query::<pb::AcceptGiftRequest>;
    75 RecallGiftRequest => command::<pb::RecallGiftRequest>;
    76 GiveBackGiftRequest => command::<pb::GiveBackGiftRequest>;
    77 GetWaitlistPlaceRequest => query::<pb::GetWaitlistPlaceRequest>;
    78 ChangeWaitlistPlaceRequest => query::<pb::ChangeWaitlistPlaceRequest>;
    79 SetAnswersRequest => query::<pb::SetAnswersRequest>;
    80 GetContactRequest => query::<pb::GetContactRequest>;
    81 CorrectContactRequest => query::<pb::CorrectContactRequest>;
    82 DisownOrderRequest => query::<pb::DisownOrderRequest>;
    83 QuoteDateExchangeRequest => query::<pb::QuoteDateExchangeRequest>;
    84 ExchangeDateRequest => query::<pb::ExchangeDateRequest>;
    85 StartBasketPaymentRequest => query::<pb::StartBasketPaymentRequest>;
    86 GetBasketRequest => query::<pb::GetBasketRequest>;
    87 HoldAddOnsRequest => command::<pb::HoldAddOnsRequest>;
    88 GetRenewalRequest => query::<pb::GetRenewalRequest>;
    89 CheckMemberRequest => query::<pb::CheckMemberRequest>;
    90 GetInvoicesRequest => query::<pb::GetInvoicesRequest>;
    91 CreateWebhookRequest => query::<pb::CreateWebhookRequest>;
    92 ListWebhooksRequest => query::<pb::ListWebhooksRequest>;
    93 UpdateWebhookRequest => query::<pb::UpdateWebhookRequest>;
    94 DeleteWebhookRequest => query::<pb::DeleteWebhookRequest>;
    95 RotateWebhookSecretRequest => query::<pb::RotateWebhookSecretRequest>;
    96 TestWebhookRequest => query::<pb::TestWebhookRequest>;
    97 RedeliverWebhookRequest => query::<pb::RedeliverWebhookRequest>;
    98 FindOrdersRequest => query::<pb::FindOrdersRequest>;
    99 ReadFeedRequest => query::<pb::ReadFeedRequest>;
    100 WatchFeedRequest => query::<pb::WatchFeedRequest>;
    101 GetStatementRequest => query::<pb::GetStatementRequest>;
    102 ConfirmConsentRequest => query::<pb::ConfirmConsentRequest>;
    103 WithdrawConsentRequest => query::<pb::WithdrawConsentRequest>;
    104 ListConsentsRequest => query::<pb::ListConsentsRequest>;
    105 AttachReferralRequest => query::<pb::AttachReferralRequest>;
    106 ReportVisitsRequest => query::<pb::ReportVisitsRequest>;
    107 JoinBatchRequest => query::<pb::JoinBatchRequest>;
    108 MultiplexRequest => query::<pb::MultiplexRequest>;
    109 RevokeTokenRequest => query::<pb::RevokeTokenRequest>;
    110 ListRevokedTokensRequest => query::<pb::ListRevokedTokensRequest>;
    111 WithdrawOrderRequest => query::<pb::WithdrawOrderRequest>;
    112 SyncApplePassRequest => query::<pb::SyncApplePassRequest>;
}

/// Decodes a message, and asserts that it survives a round trip.
fn round_trip<M: Message + Default + PartialEq + Debug>(bytes: &[u8]) -> Option<M> {
    let message = M::decode(bytes).ok()?;
    let decoded = M::decode(&message.encode_to_vec()[..]);
    assert_eq!(decoded.as_ref(), Ok(&message));
    Some(message)
}

fn query<M: Message + Default + PartialEq + Debug>(bytes: &[u8]) {
    round_trip::<M>(bytes);
}

fn command<M: Message + Default + PartialEq + Debug + ToRecord>(bytes: &[u8]) {
    if let Some(message) = round_trip::<M>(bytes) {
        to_record(&message);
    }
}

fn session(bytes: &[u8]) {
    let Some(request) = round_trip::<pb::SessionRequest>(bytes) else {
        return;
    };
    for call in request.calls {
        match call.call {
            Some(Call::PlaceHold(request)) => to_record(&request),
            Some(Call::ExtendHold(request)) => to_record(&request),
            Some(Call::ReleaseHold(request)) => to_record(&request),
            Some(Call::ConfirmHold(request)) => to_record(&request),
            Some(Call::CancelOrder(request)) => to_record(&request),
            Some(Call::Join(request)) => to_record(&request),
            Some(Call::Leave(request)) => to_record(&request),
            Some(Call::StartPayment(request)) => to_record(&request),
            Some(Call::Status(_)) | None => {}
        }
    }
}

/// Asserts that the conversion either reports the invalid fields and writes nothing, or appends exactly one record.
fn to_record(request: &dyn ToRecord) {
    const BEFORE: &[u8] = b"existing content";
    let mut out = BEFORE.to_vec();
    match request.to_record(STAMP, &mut out) {
        Err(violations) => {
            assert!(!violations.is_empty(), "refused without a reason");
            assert_eq!(out, BEFORE, "a refused request wrote output");
        }
        Ok(()) => {
            let bytes = &out[BEFORE.len()..];
            let mut records = Records::new(bytes);
            let only = records.next().expect("a record");
            assert_eq!(only, bytes, "one record and nothing else");
            check(only);
        }
    }
}

/// Asserts that a record is attributed to the calling partner, decodes, and encodes to the same bytes.
fn check(record: &[u8]) {
    let (header, _) = record::split(record).expect("a header");
    let about = header.kind.about();
    assert_eq!(about.asked_by, CallerKind::Partner, "{:?}", header.kind);
    assert_eq!(header.partner, STAMP.partner);
    assert_eq!(header.channel, STAMP.channel);
    let needs_key = about.retry == Retry::Remembered;
    assert_eq!(header.key.0 != 0, needs_key, "idempotency key");
    let mut scratch = Scratch::default();
    let request: Request<'_> = record::decode(record, &mut scratch).expect("a command");
    let mut encoded = Vec::new();
    record::encode(&request, &mut encoded).expect("fits");
    assert_eq!(encoded, record);
}

pub fn corpus() -> Vec<Vec<u8>> {
    let id = |byte: u8| bytes::Bytes::from(vec![byte; 16]);
    let line = |line| pb::HoldLine { line: Some(line), tickets: Vec::new() };
    let mut place = pb::PlaceHoldRequest {
        trip: None,
        pass_token: String::new(),
        event_id: 1,
        idempotency_key: id(1),
        hold_id: id(2),
        buyer: id(3),
        ttl_s: 600,
        lines: vec![
            line(Line::Seats(pb::ChosenSeats {
                seats: vec![pb::SeatRef { section: 1, seat: 2 }],
                ..Default::default()
            })),
            line(Line::BestAvailable(pb::BestAvailable {
                quantity: 4,
                category: Some(2),
                or_cheaper: true,
                sections: vec![0, 7],
                accessible: true,
                allow_split: true,
            })),
            line(Line::GeneralAdmission(pb::GeneralAdmission { section: 3, quantity: 9 })),
        ],
        codes: vec!["FRIENDS".into()],
        member: "gold".into(),
        total_max: Some(12_000),
        tell_price: true,
        ..Default::default()
    };
    place.lines[2].tickets = vec![pb::TicketCount { ticket_type: "child".into(), count: 9, amount: None }];
    let extend =
        pb::ExtendHoldRequest { event_id: 1, idempotency_key: id(1), hold_id: id(2), ttl_s: 60, ..Default::default() };
    let release = pb::ReleaseHoldRequest { event_id: 1, idempotency_key: id(1), hold_id: id(2), ..Default::default() };
    let confirm = pb::ConfirmHoldRequest {
        event_id: 1,
        idempotency_key: id(1),
        hold_id: id(2),
        order_id: id(4),
        payment_reference: "pay".to_owned(),
        ..Default::default()
    };
    let cancel = pb::CancelOrderRequest { event_id: 1, idempotency_key: id(1), order_id: id(4), ..Default::default() };
    let calls = [
        Call::PlaceHold(place.clone()),
        Call::ExtendHold(extend.clone()),
        Call::ReleaseHold(release.clone()),
        Call::ConfirmHold(confirm.clone()),
        Call::CancelOrder(cancel.clone()),
    ];
    let session = pb::SessionRequest {
        calls: (7..).zip(calls).map(|(call_id, call)| pb::SessionCall { call_id, call: Some(call) }).collect(),
        packed: bytes::Bytes::new(),
    };
    let get_hold = pb::GetHoldRequest { event_id: 1, hold_id: id(2), name_seats: false };
    let join = pb::JoinRequest {
        event_id: 1,
        visitor: id(5),
        priority_class: 2,
        address_hash: id(6),
        proof_of_work: vec![7; 9].into(),
        party_size: 3,
        ..pb::JoinRequest::default()
    };
    let join_many = pb::JoinManyRequest {
        event_id: 1,
        visitors: vec![id(5), id(6)],
        party_sizes: vec![1, 2],
        ..pb::JoinManyRequest::default()
    };
    let leave = pb::LeaveRequest { event_id: 1, visitor: id(5) };
    let status_many = pb::StatusManyRequest { event_id: 1, visitors: vec![id(5), id(6)], linearizable: true };
    let release_seats = pb::ReleaseSeatsRequest {
        event_id: 1,
        idempotency_key: id(1),
        hold_id: id(2),
        seats: vec![pb::SeatRun { section: 1, first: 5, count: 2 }],
        ..Default::default()
    };
    let list = pb::ListEventsRequest { page_size: 10, page_token: "1f".to_owned(), ..Default::default() };
    let seat_map = pb::GetSeatMapRequest {
        event_id: 1,
        if_none_match: "etag".to_owned(),
        page_bytes: 1 << 20,
        page_token: "etag.1.2".to_owned(),
    };
    let old = pb::Exchange { order_id: id(3), places: vec![1, 2], seats: release_seats.seats.clone() };
    let deal = pb::MakeDealRequest {
        order: Some(pb::StartPaymentRequest { idempotency_key: id(1), ..Default::default() }),
        deal: Some(pb::make_deal_request::Deal::Exchange(old)),
        ..Default::default()
    };
    vec![
        tagged(33, &deal),
        tagged(0, &place),
        tagged(1, &extend),
        tagged(2, &release),
        tagged(3, &confirm),
        tagged(4, &cancel),
        tagged(5, &session),
        tagged(6, &get_hold),
        tagged(10, &list),
        tagged(12, &seat_map),
        tagged(13, &join),
        tagged(14, &join_many),
        tagged(16, &status_many),
        tagged(18, &leave),
        tagged(22, &release_seats),
    ]
}

/// Encodes a message, prefixed with the byte that selects its type.
pub(crate) fn tagged(kind: u8, message: &impl Message) -> Vec<u8> {
    let mut input = vec![kind];
    input.extend(message.encode_to_vec());
    input
}
