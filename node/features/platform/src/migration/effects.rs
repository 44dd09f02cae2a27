//! Lists, for each feature of a log level, the existing events that behave differently once it is active.

use onsale_api::responses::BehaviourChange;
use onsale_core::features::Feature;
use onsale_core::rejection::Phase;
use onsale_core::venue::{Attributes, SeatPlan, SectionPlan};
use onsale_domain::Sale;
use onsale_domain::event::policy::TransferPolicy;
use onsale_domain::returns::contract::ContractKind;
use onsale_map::SaleEntry;
use onsale_map::level::Level;

type Affects = fn(&Sale, &SaleEntry) -> bool;

/// A description, and the events to which it applies.
type Effect = (&'static str, Affects);

/// Returns what changes for an event when the log level rises. Without an event, returns every possible change.
pub fn changes(from: Level, to: Level, event: Option<(&Sale, &SaleEntry)>) -> Vec<BehaviourChange> {
    let mut changes = Vec::new();
    for &feature in Feature::ALL.iter().filter(|it| !it.is_active_at(from) && it.is_active_at(to)) {
        for (description, affects) in effects(feature) {
            if event.is_none_or(|(sale, entry)| affects(sale, entry)) {
                changes.push(BehaviourChange { feature: format!("{feature:?}"), description: description.into() });
            }
        }
    }
    changes
}

#[rustfmt::skip] // A table.
fn effects(feature: Feature) -> Vec<Effect> {
    use Feature::*;
    let when = |affects: Affects| vec![(feature.description(), affects)];
    match feature {
        // Formats and operations, which no buyer or partner notices.
        SnapshotChapters | RecordMarks | AuditLog | Moves | Sites | AbridgedPriceLists | LedgerDigest | Protocol
        | Organisers | Customers | StableMessageIds | AccountHolders | OrganiserCountry | AcceptedTerms => vec![],
        // They make a difference only in a later move, deletion, dispute, change of date or jump of the clock.
        PastPeriods | DisputeSequence | DisputedPremiums | AwaitedBuyers | ProvisionalTime | ChangedTickets => vec![],
        // Additions, which do nothing until somebody uses them.
        Prices | PurchaseOptions | Payments | PersonalData | OrderFeed | PairedPhones | LeavingTestMode | PromoCodeUses
        | FreeCheckout | SlowPayments | GoodwillRefunds | QuotedDeals | OrderHistory | OrderDetails | ContactDetails
        | EmailChanges | CounterSections | ImportedPasses | PlanRevisions | PartnerFeed | PartnerReferences => vec![],
        // Existing events and price lists keep their behaviour.
        UploadFiles | LongCalendars | CorrectedPrices | OpenEndedEvents => vec![],
        // No existing event is listed for these either.
        SafeDefaults | KeptStandingPlaces | LateSales | Presale | ImportMappings | FairRooms | UndoneCardDates
        | ProvisionalDates | AwaitedMailServer | VerifiedSignOn | TransfersOutlastDowntime | DailyQuotas
        | SeveralGiftCards | GiftCardRecipients
        | SuspendedTickets | TicketsPerUse | OpeningNeedsPrices | HiddenGiftCodes | ProviderComparison | RestatedEdits
        | LostSeasonParts | SuppressedAddresses | RetriedWebhooks | AllLateRecipients | ReservedVouchers | RefundPayees
        | FinalClosings | BlockedReservations | MovedReservations | AbandonedTransfers | RepeatedGoodwill
        | PlatformIbans | CheaperPlaces | KeptPasses | ChosenAmounts | Donations | Goods => vec![],
        // It changes only the documents that are issued afterwards.
        StructuredInvoices => vec![],
        KeyedTicketNumbers => when(|sale, _| is_in_use(sale)),
        DepartedTrips => when(|sale, _| is_selling(sale) && sale.inventory().line.as_ref().is_some_and(|it| !it.minutes.is_empty())),
        LocalStopTimes => when(|sale, entry| {
            let zone = onsale_api::performance::zone_of(&entry.details, "").unwrap_or_default();
            let retimed = |starts_ms| onsale_prices::policy::retime(sale.policy(), starts_ms, zone.name());
            sale.event_starts_ms().and_then(retimed).is_some()
        }),
        AddOnDoors => when(|sale, _| is_in_use(sale) && sale.has_add_on_door()),
        EmptyConditions => when(|sale, _| {
            is_selling(sale) && sale.price_list().is_some_and(|(_, it)| super::empty_conditions::corrected(&it).is_some())
        }),
        BuyersAcrossEvents | UnverifiedOrders => when(|sale, _| is_selling(sale) && sale.has_person_limits()),
        NamedVisitors => when(|sale, _| is_selling(sale) && sale.is_high_demand()),
        QueueQuotas => when(|sale, _| {
            is_selling(sale) && sale.room().is_some() && !sale.rules().channels.is_empty()
        }),
        Withdrawals => when(|sale, _| sale.contract_kind() != ContractKind::Admission),
        CardPlaces => when(|sale, _| sale.membership_plan().is_some_and(|it| it.enters_events())),
        ConsecutiveRenewals | MembershipReminders => when(|sale, _| is_selling(sale) && sale.membership_plan().is_some()),
        ResalesWithinLimit => when(|sale, _| resells(sale) && sale.has_person_limits()),
        PartnersAwaitedCap => when(|sale, _| {
            is_selling(sale) && (sale.policy().bank_transfer.is_some() || sale.policy().slow_payment_ms > 0)
        }),
        ExpiringTexts => when(|sale, _| sale.text_terms().next().is_some()),
        RetentionByOrder => when(|sale, _| {
            (sale.membership_plan().is_some() || !sale.slots().is_empty()) && sale.vault().live_count() > 0
        }),
        UnconfirmedRefunds => when(|sale, _| sale.stopped_payments().next().is_some()),
        ImportedRefunds => when(|sale, _| sale.orders().any(|it| sale.is_imported(it.id))),
        BookingDays => when(|sale, _| is_selling(sale) && sale.policy().bank_transfer.is_some()),

        PracticeTransfers => when(|sale, _| {
            let providers = sale.ledger().providers();
            sale.rules().test_mode && providers.iter().any(|it| it.is(onsale_core::orders::Payment::BANK_TRANSFER))
        }),
        CounterGroups => when(|sale, _| sale.policy().groups.is_some()),
        AddOnsFollowSlots => when(|sale, _| !sale.slots().is_empty() && !sale.inventory().additions.is_empty()),
        Schedules => vec![
            ("Unlike a new event, it does not end a day after its start. Its sale, returns and resale continue until \
              you set `ends_at`.",
             |sale, entry| is_selling(sale) && lacks_end(sale, entry)),
            ("A new date or venue notifies the buyers and offers them a refund.", |sale, _| is_in_use(sale)),
        ],
        SalesGuard => vec![
            ("It has tickets that no entry rule admits, so every gate refuses them. They are off sale until you give \
              them a rule.",
             |sale, _| is_selling(sale) && !sale.tickets_without_entry().is_empty()),
            ("A ticket can no longer be sold once its time slot or entry rule has ended.",
             |sale, _| is_selling(sale) && sale.policy().entry.rules.iter().any(|rule| rule.until_ms > 0)),
            ("Resale needs an open sale.", |sale, _| resells(sale)),
        ],
        MisdatedEntryStopsSales => vec![
            ("Its entry rules end before the event, so every gate refuses its tickets. It sells nothing until you \
              correct their dates.",
             |sale, entry| is_selling(sale) && is_misdated(sale, entry)),
        ],
        BuyersPerPartner | OldKeysStayUsable | NoSuchSeats | LatestHoldEnding | HouseBoxOffice =>
            when(|sale, _| is_selling(sale)),
        NearbySplits => when(|sale, _| is_selling(sale) && has_seat(sale, |_| true)),
        CompanionSeats =>
            when(|sale, _| is_selling(sale) && has_seat(sale, |seat| seat.attributes.contains(Attributes::ACCESSIBLE))),
        // House seats are seats that are blocked for a named purpose.
        HouseSeats => when(|sale, _| is_selling(sale) && !sale.purposes().is_empty()),
        PassFaults | RejoiningQueue | DefaultReminders => when(|sale, _| is_selling(sale) && sale.room().is_some()),
        OrderScope => when(|sale, _| !sale.policy().sellers.is_empty()),
        AnySpelling | QuotesFindSections | AllInPrices | VoucherSales | LeaseLimits =>
            when(|sale, _| is_selling(sale) && sale.price_list().is_some()),
        ChargeableAmounts => when(|sale, _| sale.price_step(None) > 1),
        LateMoneyIsRefunded | PaymentDescriptions | PaymentRefusals | RefundFailures | DisputeSettlement
        | PartialDisputes =>
            when(|sale, _| sale.payment_slot_count() > 0),
        SeasonCards | SeasonReturns => when(|sale, _| sale.orders().any(|it| sale.season(it.id).is_some())),
        SeasonDisputes =>
            when(|sale, _| sale.payment_slot_count() > 0 && sale.orders().any(|it| sale.season(it.id).is_some())),
        Reversals | NetOrderPrices | TicketRefundDeadlines | ExcusedReturns | OccupiedPlaces | ExchangesKeepTerms
        | NewTicketNumbers | ExchangeAtPublicPrice =>
            when(|sale, _| is_in_use(sale) && sale.price_list().is_some()),
        UnsoldLeaseTickets => when(|sale, _| !sale.after_sale_header().leases.is_empty()),
        ResaleLimits | ResalePremiums | GiftOrResale | ResaleTurns => when(|sale, _| resells(sale)),
        StoredInvoices | TicketNotifications => when(|sale, _| notifies(sale)),
        RetryLists => vec![
            ("An email or SMS that failed is retried without delaying other orders.", |sale, _| notifies(sale)),
        ],
        OrganiserTax => when(|sale, entry| !entry.organiser.is_empty() && sale.price_list().is_some()),
        OffStepAmounts =>
            when(|sale, _| sale.price_list().is_some_and(|(_, prices)| prices.list.has_off_step_amount())),
    }
}

pub(super) fn is_selling(sale: &Sale) -> bool {
    sale.phase() != Phase::Closed
}

fn is_in_use(sale: &Sale) -> bool {
    is_selling(sale) || sale.orders_placed() > 0
}

fn resells(sale: &Sale) -> bool {
    matches!(sale.policy().transfer, TransferPolicy::FaceValue | TransferPolicy::Free)
}

fn notifies(sale: &Sale) -> bool {
    !sale.policy().destinations.is_empty()
}

fn has_seat(sale: &Sale, matches: fn(&SeatPlan) -> bool) -> bool {
    sale.venue().sections.iter().any(|section| match section {
        SectionPlan::Seated { rows, .. } => rows.iter().flat_map(|row| &row.seats).any(matches),
        SectionPlan::General { .. } => false,
    })
}

/// Returns when the last entry rule ends, if all have an end.
fn entry_ends_ms(sale: &Sale) -> Option<u64> {
    onsale_domain::event::schedule::Schedule::default().sale_closes_ms(sale.policy())
}

fn lacks_end(sale: &Sale, entry: &SaleEntry) -> bool {
    entry.starts_at_ms > 0 && entry_ends_ms(sale).is_none()
}

/// Returns whether all entry rules end more than a day before the event starts. This mirrors
/// `Sale::entry_misses_event`, which works only at the new log level.
fn is_misdated(sale: &Sale, entry: &SaleEntry) -> bool {
    let starts_ms = u64::try_from(entry.starts_at_ms).ok().max(sale.event_starts_ms());
    let day_before_ms = starts_ms.unwrap_or(0).saturating_sub(86_400_000);
    sale.policy().inventory.slots.is_empty() && entry_ends_ms(sale).is_some_and(|ends_ms| ends_ms < day_before_ms)
}
