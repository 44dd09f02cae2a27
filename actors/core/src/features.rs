//! The table of features: every behaviour that depends on the log level.
//!
//! Old log entries must replay as they were decided, and a node must write nothing that the others cannot read. A new
//! format or a changed decision therefore gets a row here, and code asks for it by name. A released row keeps its level.
//! A new command needs no row, because the command table has its level.

macro_rules! features {
    ($($level:literal $name:ident $description:literal;)*) => {
        /// A behaviour that is active from a log level on.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Feature {
            $(#[doc = $description] $name,)*
        }

        impl Feature {
            /// Every feature, in the order of their levels.
            pub const ALL: &[Feature] = &[$(Feature::$name),*];

            /// Returns the first log level that has the feature.
            #[inline(always)]
            pub const fn level(self) -> u32 {
                match self {
                    $(Feature::$name => $level,)*
                }
            }

            /// Returns a sentence that says what the feature does.
            pub const fn description(self) -> &'static str {
                match self {
                    $(Feature::$name => $description,)*
                }
            }
        }
    };
}

features! {
    // Release 0.2: formats and operations.
    2 SnapshotChapters "A sale's snapshot consists of versioned chapters.";
    2 RecordMarks "A command record can mark a hold time that the node filled in.";
    2 AuditLog "Log entries name the person who asked for them.";
    2 Moves "An event can move to another group.";
    2 Sites "Nodes have a site and a zone, and can be standbys.";

    // Release 0.2: selling.
    2 Prices "An event can have a price list, and its orders have tickets.";
    2 PurchaseOptions "A hold can name ticket types and codes, and a payment reference can be long.";
    2 Payments "Buyers can pay through a payment provider.";
    2 PersonalData "An event can store encrypted personal data.";
    2 OrderFeed "Changes to orders are recorded in a feed, which restarts when a test sale is reopened.";
    2 BuyersPerPartner "Each partner has its own buyer keys, unless the rules share them.";
    2 OldKeysStayUsable "A forgotten rejection expires no idempotency keys, and any key can confirm a live hold.";
    2 NearbySplits "Best available seats the parts of a split party near each other.";
    2 NoSuchSeats "A request for a kind of seat that the venue lacks is not reported as sold out.";
    2 PassFaults "The refusal of a waiting-room pass says why it is invalid.";

    // Release 0.3: organisers and events.
    3 OrderScope "A box office's key states whether it handles other partners' orders.";
    3 HouseBoxOffice "The console sells through a built-in box office.";
    3 PairedPhones "A phone can be paired for check-in.";
    3 Schedules "An event has a time zone, an end and a sales window, which its sale follows.";
    3 LeavingTestMode "An event can leave test mode for good, and sandbox payments need test mode.";

    // Release 0.3: selling.
    3 SalesGuard "Nothing is sold once the event is cancelled, or its sales window, time slot or entry has ended.";
    3 MisdatedEntryStopsSales "Nothing is sold while the entry rules miss the event's date.";
    3 LeaseLimits "An offline box office sells only an unrestricted ticket type, and only while it is on sale.";
    3 HouseSeats "The box office can sell house seats, and reserve seats until a date.";
    3 CompanionSeats "Best available seats the companions of a wheelchair user in ordinary seats.";
    3 LatestHoldEnding "A hold ID that was used twice reports how its latest hold ended.";
    3 RejoiningQueue "A visitor who left the waiting room can join it again.";
    3 AnySpelling "Names and codes match in any spelling, and a new voucher is stored under its folded code.";

    // Release 0.3: prices and payments.
    3 CorrectedPrices "New price lists use corrected discounts and rounding, and can have more kinds of fee.";
    3 AbridgedPriceLists "Old versions of a price list are abridged to make room for new ones.";
    3 PromoCodeUses "Holds and orders record their promo codes, so the uses of each code can be limited.";
    3 QuotesFindSections "A quote for a category applies the rules that hold in all of its sections.";
    3 AllInPrices "The catalogue reports prices that include fees and taxes.";
    3 ChargeableAmounts "Refunds, resale prices and vouchers are multiples of the price list's step.";
    3 VoucherSales "The sale of a voucher records its reference, and is refused for a cancelled event.";
    3 FreeCheckout "An order that costs nothing needs no payment provider.";
    3 SlowPayments "Seats stay held while a bank transfer or a debit is on its way.";
    3 LateMoneyIsRefunded "Money that arrives for a closed payment is refunded instead of buying the seats again.";
    3 PaymentDescriptions "The provider's page names the event and the purchase.";
    3 PaymentRefusals "A provider's refusal to start a payment is recorded.";

    // Release 0.3: after the sale.
    3 Reversals "A refund reverses what was posted for its order, and the order records the money that is kept.";
    3 NetOrderPrices "Prices and earnings show the money that still pays for an order's tickets.";
    3 GoodwillRefunds "Staff can refund an amount without taking tickets back.";
    3 TicketRefundDeadlines "Refund deadlines follow each ticket's own dates, and end with the event by default.";
    3 ExcusedReturns "A return after a postponement keeps the other tickets' discounts, and can split a season ticket.";
    3 RefundFailures "A failed refund is counted, and is dropped if its charge was lost in a dispute.";
    3 OccupiedPlaces "A place whose holder has entered is not sold again after a refund.";
    3 UnsoldLeaseTickets "Nobody is owed a refund for the tickets that an offline box office did not sell.";
    3 ExchangesKeepTerms "An exchange carries the old tickets' discounts, fees and refund terms to the new order.";
    3 QuotedDeals "An exchange can be bound to the amount that was quoted.";
    3 ResaleLimits "A resale respects high demand, restricted ticket types and what the seller paid.";
    3 ResalePremiums "What a buyer paid above face value is refunded with the ticket.";
    3 DisputeSettlement "An open dispute blocks refunds by staff, and its result settles all money of the charge.";
    3 SeasonDisputes "A dispute about a season ticket reaches all of its events.";
    3 StoredInvoices "Invoices and credit notes are stored as they were issued.";
    3 OrderHistory "An order reports its refunds and exchanges.";
    3 OrderDetails "Partners can list a buyer's orders and read their details.";

    // Release 0.3: contacts and notifications.
    3 ContactDetails "A contact can have more fields.";
    3 EmailChanges "Changes of an order's email address are counted, which ends the links sent to the old one.";
    3 TicketNotifications "Notifications say which ticket was named or got a new code.";
    3 DefaultReminders "An event with a waiting room or a sales window accepts requests for a reminder.";
    3 RetryLists "A message that failed is stored and retried without delaying other orders.";

    // Release 0.4.
    4 LedgerDigest "Replica digests cover the ledger.";
    4 AccountHolders "The ledger knows who holds each account, and posts the fee of Stripe Connect.";
    4 ProvisionalTime "Callers' idempotency keys are accepted while the clock awaits confirmation.";
    4 PastPeriods "Past money keeps its organiser and time zone, and an event that records any cannot be deleted.";
    4 PracticeTransfers "Bank transfers that were recorded in test mode are deleted when the event leaves it.";
    4 DisputeSequence "A refund before a dispute is not its settlement, and a won dispute undoes a late reversal.";
    4 DisputedPremiums "A lost dispute settles the whole resale premium of an order that has already ended.";
    4 StableMessageIds "A message keeps its ID in a restore or a recovery, and the ID of a lost one is not reused.";
    4 UploadFiles "Uploads are files, their quota is a setting, and replaced pictures are freed.";
    4 OpenEndedEvents "An event from before schedules does not end a day after its start.";
    4 OffStepAmounts "Refunds, exchanges and face values are not rounded to the step if a fee or discount is off it.";
    4 CounterSections "The counter can ask for the best seats of a section, such as a coach or a time slot.";
    4 CounterGroups "The counter sells group-buying tickets only to a whole group, and they admit at once.";
    4 AwaitedBuyers "A buyer whose payment is awaited keeps the terms of the checkout, and is notified of a new date.";
    4 PlanRevisions "A plan, and its passes, add-ons, tables and coaches, can change during the sale.";
    4 ImportedPasses "Imported guests and orders can have passes.";
    4 Protocol "Work that spans events uses one protocol of messages and transactions.";
    4 AddOnsFollowSlots "An add-on's refund and exchange deadlines count back from the time slot of its tickets.";
    4 LongCalendars "An event can have more than 1,000 time slots.";
    4 SeasonCards "Reissuing a season ticket, or linking a card to it, reaches all of its events.";
    4 NewTicketNumbers "A ticket that is transferred or reissued gets new letters in its number.";
    4 PartnerFeed "Refunds, date changes and check-ins are recorded for each partner's feed.";
    4 PartnerReferences "A partner's own reference can replace an idempotency key, and finds its order.";
    4 Organisers "Each organiser has an actor, which owns its series, shared codes, halls and cash sessions.";
    4 Customers "An organiser has a record of each customer, across events.";

    // Release 0.5.
    5 SafeDefaults "A setting that a new event omits has its safe value.";
    5 KeptStandingPlaces "Standing places are kept for the renewal of season tickets.";
    5 KeyedTicketNumbers "The letters of a new or reissued ticket's number depend on the event's secret.";
    5 LateSales "If an event's end is only assumed, only the counter sells from 15 minutes after its start.";
    5 DepartedTrips "Only the counter sells a trip after its scheduled departure.";
    5 LocalStopTimes "A line's stops keep their clock times on the nights when the clocks change, and can have time zones.";
    5 ChangedTickets "Buyers are told of their tickets' new times and seat labels, a complete group, a failed exchange and a cancelled reservation.";
    5 Presale "A price list can have a presale, which holds back every public ticket type and season tickets.";
    5 AddOnDoors "An add-on's own door admits only the tickets whose entry rules name it.";
    5 EmptyConditions "An empty condition in a stored price list, such as `codes = []`, matches nobody.";
    5 PartialDisputes "A dispute that is lost in part leaves used and final tickets valid, and the rest of their payment is kept.";
    5 ProviderComparison "Payments are compared with their providers, which supply lost refunds and Connect fees.";
    5 StructuredInvoices "A new invoice names its products, their days and discounts, and leaves the number to an invoicing service.";
    5 OrganiserTax "The tax on an organiser's sales is part of its payout, and closed periods keep theirs.";
    5 OrganiserCountry "An organiser's profile can name its country.";
    5 AcceptedTerms "A profile keeps its earlier terms of sale, for the confirmations of those who accepted them.";
    5 Withdrawals "In the European Economic Area, the online buyer of a membership or a gift card can withdraw for 14 days.";
    5 GiftOrResale "A ticket is not resold while it is offered as a gift, and offering it as one withdraws its resale.";
    5 RepeatedGoodwill "A goodwill refund is refused if its order got the same amount within a day, unless that is meant.";
    5 ExchangeAtPublicPrice "An exchange for named seats gets the discounts that are open to every new buyer.";
    5 SeasonReturns "A season ticket can be returned for less than its price, under the refund tiers of each date.";
    5 PlatformIbans "An IBAN that an operator has named as the platform's is that in later events too.";
    5 CheaperPlaces "A ticket that moves to a cheaper category in another hall gets the difference back.";
    5 LostSeasonParts "If a loss of data reverses a season ticket from the counter, its lost dates are owed too.";
    5 RestatedEdits "An edit of a series that a loss of data has left on some of its dates reaches the others.";
    5 ImportMappings "Undoing an import forgets the saved mapping of its columns.";
    5 UnverifiedOrders "An order under a typed address does not use up the limits of the inbox's verified owner.";
    5 PartnersAwaitedCap "The event's cap on awaited payments applies to every partner except the box office.";
    5 ResalesWithinLimit "Resales that a buyer starts at the same time cannot exceed the ticket limit.";
    5 FairRooms "A new waiting room has a slow lane, one limit for each inbox, and aliases in its evidence.";
    5 BuyersAcrossEvents "A buyer's limits count merged addresses together, and a shared code's in all its events.";
    5 ResaleTurns "A new resale offer is reserved for those on the waiting list or in the queue, one after another.";
    5 KeptPasses "A waiting room's passes do not expire while a node sheds the calls that their visitors need.";
    5 NamedVisitors "With high demand, every partner's visitors give their names, and buy only for those people.";
    5 QueueQuotas "A waiting room refuses a channel whose quota is zero, and admits only for what its visitors' quotas allow.";
    5 CardPlaces "A yearly card takes a place when it enters, and that of a new membership needs one.";
    5 UndoneCardDates "Undoing an import of members restores the dates that it changed on older cards.";
    5 ConsecutiveRenewals "A membership can be renewed at any time, and the new card starts when the old one ends.";
    5 MembershipReminders "A member gets one email with a link to renew, 30 days before their card ends.";
    5 ChosenAmounts "The buyer of a pay-what-you-want ticket type chooses its price.";
    5 Donations "A sale can take donations, and a contact can carry a tax declaration.";
    5 Goods "A sale can sell goods, which are collected at the counter.";
    5 BookingDays "A bank transfer that was booked in time buys its seats although it is recorded later.";
    5 RefundPayees "A payment records which order each refund is for, so a lost dispute takes it off that order.";
    5 UnconfirmedRefunds "A refund is paid by hand only once, and only after a final refusal unless that is forced.";
    5 FinalClosings "A till's closing records the payments that it covers, so later ones do not change it.";
    5 MovedReservations "A counter's reservation that is due around the start follows a change of date.";
    5 ImportedRefunds "The refund of an imported order that is marked as paid counts as paid by the organiser.";
    5 BlockedReservations "Blocking a gift card also ends its reservations for unpaid orders.";
    5 AbandonedTransfers "A buyer can give up a bank transfer and keep the seats, to pay in another way.";
    5 ReservedVouchers "A voucher's part of an order is reserved while a bank transfer or a debit is awaited for the rest.";
    5 SuppressedAddresses "An address that a mail server refuses for good gets no more campaigns.";
    5 RetriedWebhooks "An entry that a partner's webhook refuses is sent again for three days.";
    5 AllLateRecipients "A message reaches everybody who buys while it is sent.";
    5 ProvisionalDates "While the clock awaits confirmation, orders, invoices and books are dated by the system clock, and discounts end by it.";
    5 ExpiringTexts "Notes, references, receipts and the names of groups are erased when the retention of contacts ends.";
    5 RetentionByOrder "The retention of personal data counts from each order's own time slot or membership card.";
    5 AwaitedMailServer "The first mail server joins the destinations that a policy listed while there was none.";
    5 VerifiedSignOn "A new single sign-on provider must say that it has verified a member's address.";
    5 TransfersOutlastDowntime "A bank transfer whose grace period ends while the server is down keeps its seats for a day.";
    5 SuspendedTickets "Tickets do not admit while their bank transfer or their gift card's payment is taken back.";
    5 SeveralGiftCards "Several gift cards can pay for one order.";
    5 GiftCardRecipients "A sold gift card is emailed to its recipient at the time that its buyer has chosen.";
    5 TicketsPerUse "A discount can be limited to a number of tickets in an order, and a single-use code is by default.";
    5 OpeningNeedsPrices "A new real sale of an organiser opens by itself only once it has prices.";
    5 HiddenGiftCodes "A new event returns the codes of a given ticket only to a call that names it.";
    5 DailyQuotas "A mail server has a daily quota, of which messages and campaigns leave a part for tickets.";
}

impl Feature {
    /// The highest log level that this version knows.
    pub const HIGHEST_LEVEL: u32 = match Feature::ALL.last() {
        Some(newest) => newest.level(),
        None => crate::bounds::FIRST_LEVEL,
    };

    /// Returns whether a log level has the feature. For a named feature, this compiles to one comparison.
    #[inline(always)]
    pub const fn is_active_at(self, level: u32) -> bool {
        level >= self.level()
    }
}
