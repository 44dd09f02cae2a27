//! A sample of each after-sale command, in an order in which a sale accepts them.
//!
//! The domain calls these commands `Service`. An `Envelope` is a person's encrypted data, and `place` is a ticket's
//! position in its order. Most numbers are arbitrary, but golden tests pin their encoding, so they must not change.

use std::sync::Arc;

use onsale_core::check_in::Scan;
use onsale_core::ids::{BuyerId, HoldId, OrderId, PartnerId, VisitorId};
use onsale_core::orders::{ChargeName, Deal, Dispute, DisputeStage};
use onsale_core::outcome::SeatRun;
use onsale_core::payment_reference::PaymentReference;
use onsale_core::price::ShortString;
use onsale_core::promo_codes::{Target, TargetKind};
use onsale_core::ticket::TicketNumber;
use onsale_domain::command::Service;
use onsale_domain::event::policy::Policy;
use onsale_domain::exchanges::make_deal::Payer;
use onsale_domain::money::Creditor;
use onsale_domain::orders::outbox::Delivery;
use onsale_domain::orders::saved_passes::{Keeper, PassId};
use onsale_domain::orders::vault::{DisclosureKind, Envelope, Tags, Terms};
use onsale_domain::payments::slow::Transfer;
use onsale_prices::policy::PolicyContext;

use super::START_MS;

const SAVED_PASS: PassId = PassId {
    order: OrderId(31),
    ticket: TicketNumber { order: 0, place: 1 },
    generation: 0,
    keeper: Keeper::Device { id: 2 },
};

pub(crate) const POLICY: &str = r#"transfer = "free"
notifications = "shop"
time_zone = "UTC"
entry = { types = "adult", sections = "Stalls", doors = "north", times = 2, times_a_day = 3, pause = "4 min" }
returns = { refund_tiers = { before = "1 h", percent = 80, fee = 1 }, exchange = { before = 0 } }
sellers = { partner = 1, kind = "point of sale", percent = 5, per_ticket = 2 }
referrals = { code = "radio", partner = 1, percent = 2 }
suppliers = { partner = 1, sections = "Floor", percent = 50 }
reminder = { at = "2026-01-01T00:00Z", sale_opens = "2036-01-01T00:00Z" }
unusual = { paying_longer_than = "1 h", unfinished_payments = 3, orders_per_address = 1 }
"#;

pub(crate) const INVENTORY_POLICY: &str = r#"groups = { types = "adult", buyers = 2, within = "1 h" }
batch = { sections = "Floor", channels = 1, from = "2026-01-01T00:00Z", until = "2036-01-01T00:00Z", up_to = 9 }
corporate = { channel = 2, hold = "3 days", tickets = 50 }
"#;

/// Reads a policy for the sample sale, which starts a day after its first command.
pub fn policy(text: &str) -> Result<Policy, onsale_prices::ParseErrors> {
    let context = PolicyContext {
        currency: onsale_prices::Currency::from_code("EUR"),
        types: vec!["adult".into()],
        rules: Vec::new(),
        sections: vec!["Stalls".into(), "Floor".into()],
        seats: vec![Some(1), None],
        partners: vec![(PartnerId(1), "Shop".into())],
        destinations: vec!["shop".into()],
        starts_at_ms: START_MS + 86_400_000,
        time_zone: String::new(),
        defaults: Default::default(),
    };
    onsale_prices::policy::read(text, &context, &[], onsale_api::timestamp::parse).map(|(policy, ..)| policy)
}

#[rustfmt::skip] // One command a line.
pub(super) fn plan() -> [Service; 3] {
    let online = onsale_domain::event::online::OnlineChange { url: Some("https://a.example".into()), sections: Some([1].into()), ..Default::default() };
    let revision = onsale_domain::administration::plan::PlanRevision {
        venue: super::venue(), layout: Arc::new(vec![1, 2]), retired_seats: vec![super::seat(9)],
        prices: Some(onsale_domain::administration::plan::NewPrices { replaces: 1, list: super::prices::list(1, 2) }),
        ..Default::default()
    };
    [
        Service::RevisePlan { revision: Arc::new(revision) },
        Service::SetSectionStatus { sections: vec![1], status: onsale_domain::event::sections::SectionStatus::Cancelled, keeps_passes: true },
        Service::SetOnlineAccess { change: Some(Box::new(online)) },
    ]
}

pub(super) fn charge() -> ChargeName {
    ChargeName {
        provider: ShortString::new("sandbox").unwrap_or_default(),
        reference: PaymentReference::new(b"ch_1").unwrap_or_default(),
    }
}

#[rustfmt::skip] // A table.
pub(super) fn all() -> Vec<Service> {
    use Service::*;
    let (order, lease, text) = (OrderId(31), OrderId(32), String::from);
    let inventory = Policy { source: text("#"), ..policy(INVENTORY_POLICY).expect("a valid policy") };
    let policy = Policy { source: text("#"), ..policy(POLICY).expect("a valid policy") };
    let tags = Tags { subject: 5, name: 6, mail: 7, mailbox: 8, phone: 9, paper_to: 10, invoice_to: 11, document: 12, answers_at: None, sends_at_ms: None, words: vec![13] };
    let contact = Arc::new(Envelope { master: 1, key: vec![2], sealed: vec![3], fingerprint: 4, tags });
    let ticket = |place| TicketNumber { order: 0, place };
    let (deal, provider) = (Deal::Resale { ticket: ticket(1), price: 900 }, charge().provider);
    let ask = onsale_domain::exchanges::make_deal::MakeDeal { order: OrderId(33), hold: HoldId(34), buyer: BuyerId(35), deal, payer: Payer::Provider { provider } };
    let scan = Scan { id: 7, at_ms: 8, gate: text("north"), is_offline: true, ..Scan::default() };
    let message = onsale_domain::orders::outbox::UndeliveredMessage { sequence: 3, previous: 2, order: Some(order), attempts: 1, due_ms: 4, cause: Arc::new(text("450")) };
    let delivery = Delivery { destination: text("shop"), resets: 0, from: 0, next: 3, previous: 2, set_aside: vec![1] };
    vec![
        SetPolicy { policy: Arc::new(policy) },
        SetPolicyWithOptions { policy: Arc::default(), options: Arc::default() },
        AskReminder { contact: contact.clone() },
        DescribeOrder { order, contact: Some(contact.clone()), referral: text("radio") },
        GiveTicket { order, place: 0, holder: Some(contact) },
        DescribeTicket { order, place: 0, holder: None, medium: Some(text("04A2")), by_staff: false },
        RecordScan { ticket: ticket(0), generation: 1, scan },
        OfferTicket { order, place: 1, price: Some(900) },
        MakeDeal { params: ask },
        ReturnTickets { order, places: vec![2], refund_least: 1 },
        WithdrawOrder { order, until_ms: 2, balances: vec![(3, 4)], refund_least: 1 },
        SetDonationTerms { terms: std::sync::Arc::new(onsale_domain::event::donations::DonationTerms { suggested: vec![5], declaration: text("a") }) },
        SavePass { pass: SAVED_PASS, push_token: text("0a"), language: text("de") },
        RecordPassUpdates { updated: vec![(SAVED_PASS, 3)], gone: Vec::new() },
        ForgetPass { pass: SAVED_PASS },
        SetGoodsTerms { terms: std::sync::Arc::new(onsale_domain::event::goods::GoodsTerms { instructions: text("a"), articles: Vec::new() }) },
        CollectGoods { order, places: vec![2] },
        LeaseSeats { order: lease, seats: vec![SeatRun { section: 1, count: 4, first: 0 }], until_ms: 9 },
        ReportLease { order: lease, sold: vec![1, 2], is_last: false },
        EndLease { order: lease, unreported: 2 },
        TakeBack { order: lease, places: vec![1] },
        RecordTransfer { reference: text("r"), transfer: Transfer::VoucherSold { key: 5, provider: None }, amount: 6 },
        ClosePeriod { until_ms: 10 },
        ReviewUnusual { up_to: 1 },
        RecordDelivery { delivery },
        RewindPost { destination: text("shop"), next: 2 },
        RecordReceipt { order, destination: text("shop"), text: text("T") },
        RecordDispute { order, charge: charge(), dispute: Dispute { stage: DisputeStage::Open, amount: 11, fee: 12 } },
        SetPolicy { policy: Arc::new(inventory) },
        JoinGroup { order: OrderId(36), name: text("G") },
        PostponeEvent { starts_at_ms: 14, answer_until_ms: 13 },
        SweepOrders,
        SkipGap { since_ms: 16, to_ms: 17 },
        AddBuyerEmail { destination: text("shop"), next: 2 },
        SetClockOffset { last_ms: 16, offset_ms: 0 },
        AppendToTill { change: Box::new(onsale_domain::box_office::tills::Session { steps: vec![Default::default()], ..Default::default() }) },
        PutHall { hall: Box::default() },
        RemoveHall { id: "studio".into() },
        WriteBookings { version: 0, bookings: vec![Default::default()], texts: [(1, Arc::default())].into() },
        AttachReferral { hold: HoldId(57), code: text("radio") },
        CountVisits { shop: onsale_core::ids::PartnerId(1), report: 7, events: vec![Default::default()] },
        CreateMailing { content: Box::new(onsale_domain::customers::mailings::Content {
            id: 1,
            audience: onsale_domain::customers::mailings::Audience::Subscribers { tag: Some((1, "Opera".into())) },
            texts: vec![Default::default()],
            send_at_ms: 2,
            expected: 3,
        }) },
        CheckMailing { id: 1, events: Default::default() },
        CancelMailing { id: 1 },
        ResumeMailing { id: 1 },
        RecordMailing { progress: Box::default() },
        SaveMapping { layout: "statement/1".into(), mapping: "{}".into() },
        UpdateCustomers { update: Box::new(onsale_domain::customers::Update { blocks: vec![Default::default()], ..Default::default() }) },
        EraseCustomers { update: Box::default() },
        MergeCustomers { customer: 1, duplicate: 2 },
        SeparateCustomer { customer: 1 },
        ConfirmConsent {
            key: 1,
            source: Box::new(onsale_domain::customers::consents::Source {
                event: onsale_core::ids::SaleId(2), order: onsale_core::ids::OrderId(3), partner: onsale_core::ids::PartnerId(4), at_ms: 5,
            }),
            envelope: Default::default(),
        },
        WithdrawConsents { keys: vec![1], by_staff: true },
        EraseConsents { keys: vec![1] },
        SuppressAddresses { keys: vec![1] },
        ChangeTags { change: Box::new(onsale_domain::customers::tags::TagChange::Delete { id: 1 }) },
        AdoptRecords { sessions: vec![Default::default()], halls: vec![Default::default()], is_last: true },
        CancelEvent,
        SetPrivacy { terms: Arc::new(Terms { real_names: true, ..Terms::default() }) },
        RecordCheck { envelope: 2, is_match: false },
        NoteReading { reading: DisclosureKind::Export, numbers: vec![1] },
        EraseEnvelopes { numbers: vec![1] },
        ExpireEnvelopes { starts_at_ms: 15 },
        ExpireTexts { starts_at_ms: 15 },
        SetDefaultEmail { destination: text("shop") },
        DeliverMessages { batch: onsale_domain::protocol::Batch { from: onsale_core::ids::SaleId(2), to: onsale_core::ids::SaleId(1), packets: Vec::new() } },
        AcknowledgeMessages { peer: onsale_core::ids::SaleId(2), up_to: Default::default(), is_gone: false },
        ExpireTransactions,
        Resolve { epoch: 1, since_ms: 0 },
        DismissDiscrepancy { serial: Default::default() },
        ResolveTakeover { epoch: 2, term: 3, events: vec![onsale_core::ids::SaleId(4)] },
        RewrapEnvelopes { keys: vec![((0, 5), vec![7])] },
        RecordAttempts { attempts: onsale_domain::orders::outbox::Attempts { destination: text("shop"), from: 2, next: 3, retrying: vec![message], ..Default::default() } },
        ResendOrder { order: OrderId(31) },
        CorrectContact { correction: onsale_domain::customers::Correction {
            order: OrderId(31), replaces: 5, contact: Arc::default(), email_changes: 1, keeps_codes: false, by_staff: true, is_dry_run: false,
        } },
        DisownOrder { order: OrderId(31), contact: 5, is_disowned: true },
        SetAnswers { order: OrderId(31), answers: vec![(1, Arc::default())] },
        ListOfferEvents { map_version: 1, events: [(onsale_core::ids::SaleId(2), 2)].into() },
        ShareOffer { offer: None, terms: onsale_core::promo_codes::shared::Terms {
            target: onsale_core::promo_codes::Target::new(onsale_core::promo_codes::TargetKind::Rule, "r"), series: Some(2), uses: Some(3), uses_per_code: None,
            budget: Some(4), currency: (text("EUR"), 2),
        } },
        ChangeOfferCodes { offer: Default::default(), add: Arc::new([(text("a"), text("A"))].into()), remove: None },
        EndOffer { offer: Default::default() },
        ResolveMessages { resolution: onsale_domain::tickets::Resolution { destination: text("shop"), sequence: Some(3), ..Default::default() } },
        ChangeSeries { change: Box::new(onsale_domain::administration::series::SeriesChange { dates: [onsale_core::ids::SaleId(2)].into(), set: [("name".into(), "Gala".into())].into(), ..Default::default() }) },
        LeaveSeries { date: onsale_core::ids::SaleId(2) },
        FinishSeriesUpdate { number: 0, report: vec![1] },
        Reschedule { new: Box::new(onsale_domain::event::directory::NewSchedule { price_slots: vec![Default::default()], ..Default::default() }) },
        SetSchedule { schedule: onsale_domain::event::schedule::Schedule { starts_at_ms: Some(16), sale_closes_at_ms: Some(u64::MAX), ..Default::default() } },
    ]
}

pub(super) fn promo_codes() -> [Service; 2] {
    let target = || Target::new(TargetKind::Rule, "r");
    [
        Service::AddCodes { target: target(), codes: [("a1".into(), "A-1".into())].into() },
        Service::RemoveCodes { target: target(), keys: Some(vec!["a1".into()]) },
    ]
}

pub(super) fn pay_out() -> Service {
    let tender =
        onsale_domain::orders::till::Tender { clerk: "a".into(), session: 2, tendered: 4, ..Default::default() };
    Service::PayOut { order: OrderId(31), amount: 3, tender }
}

/// The refunds by staff, which need log level 3.
#[rustfmt::skip] // A table.
pub(super) fn refunds() -> [Service; 4] {
    let order = OrderId(31);
    [
        Service::RefundAmount { order, amount: 1, refuses_repeat: false },
        Service::VoidTickets { order, places: vec![2] },
        Service::NoteReversal { order, index: Some(1), note: None },
        Service::SettleDebts { debts: vec![(Creditor::Buyer { order }, 3), (Creditor::Voucher { key: 5 }, 6)] },
    ]
}

#[rustfmt::skip] // A table.
pub(super) fn contacts() -> [Service; 8] {
    let order = OrderId(31);
    let person =
        || Arc::new(Envelope { master: 1, key: vec![2], sealed: vec![3], fingerprint: 4, tags: Tags::default() });
    [
        Service::DescribeBuyer {
            order, hold: Some(HoldId(2)), contact: person(), holders: vec![(1, person())], group: 7,
            check: onsale_domain::holds::buyer_limits::BuyerCheck::ReplaceUnpaid, is_transfer: true,
        },
        Service::HoldAddOns { order: OrderId(4), hold: HoldId(53), buyer: BuyerId(1), lines: vec![onsale_core::hold_request::HoldLine::General { section: 1, quantity: 1 }], options: Box::default() },
        Service::HoldForOrder { order: OrderId(4), hold: HoldId(54), cart: Box::default() },
        Service::DropUsedDiscounts { hold: HoldId(2), email: onsale_domain::holds::buyer_limits::EmailTags { mailbox: 8, mail: 7 }, used_elsewhere: Vec::new() },
        Service::DescribeCheckout { order, hold: Some(HoldId(2)), contact: None, holders: vec![(1, person())], group: 7 },
        Service::SendTicket { order, place: 1, holder: None, recipient: person() },
        Service::DescribeVisitor { visitor: VisitorId(5), contact: person() },
        Service::DropCheckouts { orders: vec![order] },
    ]
}

#[rustfmt::skip] // A table.
pub(super) fn waiting() -> [Service; 11] {
    let person =
        || Arc::new(Envelope { master: 1, key: vec![2], sealed: vec![3], fingerprint: 4, tags: Tags::default() });
    [
        Service::SetRoomOptions { high_demand: Some(true), message: Some(vec![("en".into(), "Hi".into())]), alias_secret: [6; 32] },
        Service::SetRoomFairness { is_fair: true, scarce_pass_tickets: Some(4), alias_secret: [7; 32] },
        Service::KeepPasses { for_ms: 9 },
        Service::EndTurn { visitor: VisitorId(5) },
        Service::JoinWithNames { visitor: VisitorId(5), class: 2, holders: vec![person()] },
        Service::JoinWaitlist { contact: person(), party: 3 },
        Service::OfferGift { order: OrderId(4), place: 1, recipient: person() },
        Service::AcceptGift { order: OrderId(4), place: 1, gift: 2, holder: Some(person()), recipient: None },
        Service::EndGift { order: OrderId(4), place: 1, gift: 2, by_giver: true },
        Service::WaitForTickets {
            hold: onsale_core::ids::HoldId(5), buyer: BuyerId(6), contact: person(), is_verified: true,
            wanted: onsale_domain::exchanges::waitlist::Wanted { tickets: 2, section: Some(1), trip: None },
        },
        Service::ChangeWaitlistPlace { hold: onsale_core::ids::HoldId(5), tickets: 1, new_hold: None },
    ]
}

#[rustfmt::skip] // A table.
pub(super) fn counter_sales() -> [Service; 3] {
    use onsale_core::hold_request::CategoryChoice;
    use onsale_domain::holds::cart::CounterCart;
    use onsale_core::hold_request::HoldLine;

    let contact =
        Arc::new(Envelope { master: 1, key: vec![2], sealed: vec![3], fingerprint: 4, tags: Tags::default() });
    let lines = vec![
        HoldLine::Seats { count: 1 },
        HoldLine::BestAvailable { quantity: 2, category: CategoryChoice::Exactly(1), section_count: 0, accessible: false, split: true },
        HoldLine::General { section: 1, quantity: 3 },
    ];
    let (hold, seats) = (HoldId(51), vec![onsale_core::ids::SeatRef { section: 0, seat: 12 }]);
    [
        Service::HoldAtCounter { hold, cart: Box::new(CounterCart { lines, seats, takes_house_seats: true, ..Default::default() }) },
        Service::ReserveHold { hold, until_ms: 1 << 47, contact },
        Service::SellAtCounter { hold, order: OrderId(52), payment: Default::default(), contact: None, tender: Default::default(), voucher: None },
    ]
}

#[rustfmt::skip] // A table.
pub(super) fn imports() -> [Service; 5] {
    use onsale_core::ids::ChannelId;
    use onsale_core::ids::PartnerId;
    use onsale_core::ids::SaleId;
    use onsale_domain::administration::import::ImportedOrder;
    use onsale_domain::administration::import::ImportedTicket;
    use onsale_domain::administration::import::Item;
    use onsale_domain::administration::import::Places;
    use onsale_domain::administration::import::Step;

    let holder = Arc::new(Envelope { master: 1, key: vec![2], sealed: vec![3], fingerprint: 4, tags: Tags::default() });
    let order = ImportedOrder {
        id: OrderId(77), partner: PartnerId(1), channel: ChannelId(2), reference: Default::default(),
        places: Places::Best { section: None }, price_version: 1, tickets: vec![ImportedTicket { kind: 0, price: 5, barcode: 6 }],
        contact: None, is_announced: true, season: vec![SaleId(1), SaleId(2)],
    };
    let items = Arc::new(vec![
        Item::Order { order: Box::new(order) },
        Item::Holder { order: OrderId(77), place: 0, holder },
        Item::Voucher { key: 8, amount: 9 },
        Item::Block { purpose: "p".into(), seats: vec![onsale_core::outcome::SeatRun { section: 0, count: 1, first: 3 }] },
    ]);
    let begin = Step::Begin { event: SaleId(1), home: SaleId(2) };
    [begin, Step::Stage { batch: 0, items }, Step::Decide { is_committed: true }, Step::Check, Step::Apply]
        .map(|step| Service::Import { id: 7, step })
}

#[rustfmt::skip] // One command a line.
pub(super) fn invoices() -> [Service; 4] {
    use onsale_domain::money::invoicing::Draft;
    use onsale_domain::money::invoicing::Filed;
    use onsale_domain::money::invoicing::Source;
    use onsale_domain::money::invoicing::archive::Filing;
    use onsale_domain::money::invoicing::archive::Record;
    let draft = Draft { source: Source::Void, is_credit_note: true, is_legacy: false, issued_at_ms: 1, service_at_ms: None, customer: None, amounts: Default::default() };
    let document = Arc::new(draft.document(onsale_core::ids::SaleId(1), OrderId(31)));
    let filed = Filed { organiser: "Opera".into(), documents: vec![Arc::clone(&document)] };
    let orders = vec![(0, vec![Record { document, refers_to: String::new(), customer: None }])];
    [
        Service::FileInvoices { filing: Box::new(Filing { history: (0, 0), series: String::new(), orders }) },
        Service::RecordInvoices { resets: 0, orders: [(OrderId(31), Arc::new(filed))].into() },
        Service::ExpireInvoices { before_day: 20_270_000 },
        Service::SetZeroRateReason { reason: "Exempt".into() },
    ]
}

#[rustfmt::skip] // One command a line.
pub(super) fn gift_cards() -> [Service; 5] {
    let (organiser, order) = (onsale_core::ids::SaleId::of_organiser("opera"), onsale_core::ids::OrderId(1));
    [
        Service::IssueGiftCards { organiser, secret: [7; 32], issue: onsale_domain::money::gift_cards::Issue::Convert { vouchers: vec![5] } },
        Service::ReserveGiftCard { hold: onsale_core::ids::HoldId(1), order, organiser, card: 5, amount_max: 500, further: Vec::new() },
        Service::RefundToGiftCard { order, places: vec![0] },
        Service::BlockGiftCard { is_test: false, number: 1, is_blocked: true },
        Service::HonourGiftCard { is_test: false, number: 1, is_honoured: true },
    ]
}

#[rustfmt::skip] // A table.
pub(super) fn memberships() -> [Service; 4] {
    use onsale_domain::promotions::memberships::Member;
    use onsale_domain::promotions::memberships::MembershipChange;
    use onsale_domain::promotions::memberships::Plan;
    use onsale_domain::promotions::memberships::Term;
    use onsale_domain::promotions::memberships::Visit;
    let class = onsale_core::price::ShortString::new("club").expect("a short word");
    let plan = Plan { class, term: Term::FromPurchase { months: 12 }, tickets_per_event: 2, needs_place: false, entry: None, offsets: vec![(0, 3_600_000)] };
    [
        Service::ChangeMemberships { change: MembershipChange::Plan { plan: Arc::new(plan) } },
        Service::AttachMember { hold: HoldId(57), member: Some(Box::new(Member { class, cards: [7].into(), tickets_max: 2 })) },
        Service::RecordVisit { card: 7, visit: Visit { day: 20_000, scan_id: 1, is_exit: false }, needs_place: false },
        Service::ListMembershipPlan { event: onsale_core::ids::SaleId(1) },
    ]
}

pub(super) fn holders() -> [Service; 3] {
    let holdings =
        vec![onsale_domain::money::ledger::holders::Holding { organiser: "Opera".into(), ..Default::default() }];
    let sellers = std::sync::Arc::new(onsale_domain::event::sellers::Sellers {
        exceptions: [onsale_core::ids::PartnerId(9)].into(),
        history: 3,
        map_version: 4,
        ..Default::default()
    });
    [Service::RecordHolders { holdings }, Service::SetSellers { sellers }, Service::AdmitLostHold { hold_key: 5 }]
}

pub(super) fn late_transfer() -> [Service; 1] {
    [Service::ReopenTransfer { order: onsale_core::ids::OrderId(5), bookings: vec![(1, 2)] }]
}

pub(super) fn attendance() -> [Service; 2] {
    let (ticket, scan) = (TicketNumber { order: 1, place: 2 }, Some((7, "a".into())));
    [Service::UndoScan { ticket, scan }, Service::CheckOut { tickets: vec![ticket] }]
}

#[rustfmt::skip] // A table.
pub(super) fn counter_refunds() -> [Service; 9] {
    use onsale_domain::exchanges::make_deal::CounterExchange;
    use onsale_domain::box_office::CounterRefund;
    use onsale_domain::exchanges::RebookStep;
    use onsale_domain::box_office::RefundTerms;
    use onsale_core::ids::SaleId;
    let order = OrderId(31);
    let refund = CounterRefund { order, places: vec![2], terms: RefundTerms::Policy, difference: Some(3), note: None, tender: Default::default() };
    let exchange = CounterExchange {
        order, places: vec![2], new_order: OrderId(61), seats: vec![SeatRun { section: 0, count: 1, first: 4 }], takes_house_seats: true,
        is_overridden: false, difference: None, payment: PaymentReference::default(), note: None, tender: Default::default(),
    };
    let trade_in = onsale_domain::exchanges::TradeIn {
        order, places: vec![2], new_event: SaleId(2), new_order: OrderId(62), total: 3, credit: 2, refund: 1, is_overridden: true, note: None,
        tender: Default::default(),
    };
    let other_date = Box::new(onsale_domain::exchanges::between_events::Exchange {
        old_event: SaleId(1), trade_in, ticket_types: vec!["a".into()], hold: onsale_core::ids::HoldId(4), seller: onsale_core::ids::PartnerId(1),
        price: onsale_core::orders::Money::new("EUR", 3), payment: PaymentReference::default(), by_buyer: false,
    });
    let parts = vec![onsale_domain::administration::import::StagedPart { event: SaleId(1), batches: 1, orders: vec![OrderId(77)] }];
    [
        Service::StageExchange { exchange: other_date.clone(), contact: None, holders: vec![None] },
        Service::RequestExchange { exchange: other_date.clone().into(), provider: Default::default(), email_changes: 1, contact: None, check: None, holders: vec![None] },
        Service::BeginExchange { exchange: other_date, note: None },
        Service::CommitImport { manifest: Box::new(onsale_domain::administration::import::Manifest { id: 7, parts, card_issuer: None }) },
        Service::AbortImport { id: 7 },
        Service::UndoImport { id: 7, event: SaleId(1), deleted: vec![SaleId(2)] },
        Service::RefundAtCounter { params: Box::new(refund) },
        Service::ExchangeAtCounter { params: Box::new(exchange) },
        Service::Rebook { step: Box::new(RebookStep::Finish { order, is_agreed: true }) },
    ]
}

#[rustfmt::skip] // A table.
pub(super) fn payments() -> [Service; 8] {
    let (order, text) = (OrderId(15), String::from);
    let refund = onsale_core::orders::OutsideRefund { reference: text("r"), amount: 2, kind: onsale_core::orders::OutsideKind::Reversal, has_failed: false };
    [
        Service::NotePayment { order, provider: charge().provider, note: onsale_domain::payments::PaymentNote::refused("a") },
        Service::RecordOutsideRefund { order, charge: charge(), refund },
        Service::DelayRefund { order, charge: charge(), number: 1, reason: text("a"), request_id: text("b") },
        Service::StopRefund { order, charge: charge(), number: 1, reason: text("a"), request_id: text("b") },
        Service::RetryRefund { order, charge: charge() },
        Service::RecordManualRefund { order, charge: charge(), amount: 2, reference: text("r"), at_provider: false, force: true },
        Service::RecordLostRefund { order, charge: charge(), number: 1, amount: 2 },
        Service::RecordPlatformFee { order, charge: charge(), amount: 2 },
    ]
}
