//! Tries every operation that leads to a ticket in every situation that may forbid it.
//!
//! The expected outcomes are written as strings, with one `letter` for each of the `OPERATIONS`.
//!
//! A `level` is the version of the log's rules; older levels keep their old results so that old logs replay. A `Deal`
//! creates an order by exchange, resale or voucher. A *lease* is an order that assigns seats to a box office, which
//! sells them offline and reports its sales later. A season ticket has one *part* in each of its events.

use std::sync::Arc;

use onsale_core::hold_request::{HoldLine, PlaceHold};
use onsale_core::ids::{BuyerId, ChannelId, HoldId, IdempotencyKey, OrderId, SaleId};
use onsale_core::inventory::Slot;
use onsale_core::orders::{Deal, Dispute, DisputeStage};
use onsale_core::outcome::SeatRun;
use onsale_core::price::{PriceLocation, PurchaseOptions};
use onsale_core::rejection::{Phase, Rejection};
use onsale_core::rules::SaleRules;
use onsale_core::ticket::TicketNumber;
use onsale_core::waiting_room::shuffle::Seed;
use onsale_core::waiting_room::{LaneRules, Plan};
use onsale_domain::Sale;
use onsale_domain::command::{Command, Request, Service};
use onsale_domain::event::QuoteQuery;
use onsale_domain::exchanges::make_deal::{MakeDeal, Payer};
use onsale_domain::payments::slow::Transfer;

use crate::policy::shop::{DAY_MS, NEWEST_LEVEL, PARTNER, PRICES, Shop, charge, parse_policy};

const POLICY: &str = "transfer = 'free'\nsellers = { partner = 1, kind = 'point of sale' }\n";
const OFFERED: TicketNumber = TicketNumber { order: 0, place: 0 };
const NEW: OrderId = OrderId(900);
const BUYER: BuyerId = BuyerId(1);

/// The columns of the tables. The groups take seats, complete a hold, resell a ticket, and quote a price.
const OPERATIONS: [&[&str]; 4] = [
    &["hold", "lease", "move"],
    &["confirm", "pay", "voucher", "season", "pay season", "exchange"],
    &["offer", "list", "resale"],
    &["quote"],
];

/// A sale in a named situation. It has a hold, a voucher, and an order with one ticket offered for resale.
#[derive(Clone)]
struct Case {
    shop: Shop,
    old: OrderId,
    hold: HoldId,
}

impl Case {
    fn new(level: u32, situation: &str) -> Case {
        let mut shop = Shop::at_level(level, PRICES, POLICY);
        let (order, hold) = (shop.buy(2, ""), shop.hold(0, 1, ""));
        shop.run(Service::OfferTicket { order, place: 0, price: Some(100) });
        let transfer = Transfer::VoucherSold { key: 7, provider: None };
        shop.run(Service::RecordTransfer { reference: "gift".into(), transfer, amount: 500 });
        let mut case = Case { shop, old: order, hold };
        if situation == "waiting room" {
            // A waiting room can be added only to an announced sale. It then opens the sale 1 ms later.
            let mut state = case.shop.sale.export();
            state.phase = Phase::Announced;
            case.shop.sale = Sale::restore(state).unwrap();
        }
        case.shop.run(case.command_for(situation));
        case.shop.now_ms += 1;
        case.shop.run(Command::ExpireHolds);
        case
    }

    /// Returns the command that creates a situation.
    fn command_for(&self, situation: &str) -> Command<'static> {
        let now_ms = self.shop.now_ms;
        let policy_with = |extra: &str| parse_policy(&format!("{POLICY}{extra}")).unwrap();
        let mut policy = policy_with("");
        match situation {
            "open" => {}
            "paused" => return Command::PauseSale,
            "closed" => return Command::CloseSale,
            "cancelled" => return Service::CancelEvent.into(),
            "slot passed" => {
                policy.inventory.slots.push(Slot { section: 0, starts_ms: now_ms - 1, sold_until_ms: now_ms })
            }
            "batch to come" => policy = policy_with("batch = { sections = 'A', from = 2026-09-01T00:00:00Z }"),
            "entry ended" | "others ended" => {
                policy = policy_with("entry = [{ types = 'child' }, { sections = 'A', types = 'adult' }]");
                // End either the adults' rule, which covers our tickets, or the children's.
                policy.entry.rules[usize::from(situation == "entry ended")].until_ms = now_ms;
            }
            "other type" => policy = policy_with("entry.types = 'child'"),
            "other section" => policy = policy_with("entry.sections = 'B'"),
            // The rule allows only Sundays (bit 6). It is Monday, and the rule ends on Friday.
            "weekday passed" => {
                policy = policy_with("entry.types = 'adult'");
                (policy.entry.rules[0].weekdays, policy.entry.rules[0].until_ms) = (1 << 6, now_ms + 4 * DAY_MS);
            }
            "a day later" => policy.starts_at_ms = now_ms - DAY_MS,
            "before window" | "after window" => {
                let at = |name: &str, at_ms: u64| (situation == name).then_some(at_ms);
                let schedule = onsale_domain::event::schedule::Schedule {
                    starts_at_ms: Some(policy.starts_at_ms),
                    sale_opens_at_ms: at("before window", now_ms + DAY_MS),
                    sale_closes_at_ms: at("after window", now_ms),
                    ..Default::default()
                };
                return Service::SetSchedule { schedule }.into();
            }
            "disputed" => {
                let dispute = Dispute { stage: DisputeStage::Open, amount: 1, fee: 0 };
                return Service::RecordDispute { order: self.old, charge: *charge(), dispute }.into();
            }
            "buyer limit" => {
                return Command::SetRules(Box::new(SaleRules { buyer_limit: 3, ..self.shop.sale.rules().clone() }));
            }
            "waiting room" => {
                return Command::OpenRoom(Box::new(Plan {
                    lobby_at_ms: now_ms,
                    open_at_ms: now_ms + 1,
                    seed: Seed([1; 32]),
                    waits_for_beacon: false,
                    pass_ttl_ms: 600_000,
                    pass_tickets: 4,
                    ceilings: Default::default(),
                    lanes: vec![LaneRules { channel: None, class: None, weight: 1 }],
                }));
            }
            _ => unreachable!("{situation}"),
        }
        Service::SetPolicy { policy: Arc::new(policy) }.into()
    }

    /// Attempts each operation on its own copy of the sale, and returns the letters of the outcomes.
    fn outcomes(&self) -> String {
        let attempt = |name: &&str| letter(self.clone().attempt(name));
        OPERATIONS.map(|group| String::from_iter(group.iter().map(attempt))).join(" ")
    }

    fn attempt(mut self, name: &str) -> Result<(), Rejection> {
        let (old, hold, order, places) = (self.old, self.hold, NEW, vec![1]);
        let (provider, payment) = (charge().provider, charge().reference);
        let seats = vec![SeatRun { section: 0, count: 1, first: 0 }];
        let deal = |deal: Deal| {
            let hold = if deal.has_hold() { hold } else { HoldId(900) };
            Service::MakeDeal {
                params: MakeDeal { order, hold, buyer: BUYER, deal, payer: Payer::Provider { provider } },
            }
        };
        let (sale, now_ms, channel) = (&self.shop.sale, self.shop.now_ms, ChannelId(1));
        let service = match name {
            "hold" => return self.place_hold(),
            "lease" => Service::LeaseSeats { order, seats, until_ms: now_ms + 1 },
            "move" => deal(Deal::Move { old, places, seats }),
            "confirm" => {
                return self.shop.apply(Command::ConfirmHold { hold, order, payment });
            }
            "pay" => {
                return self.shop.apply(Command::StartPayment { hold, order, provider });
            }
            "voucher" => deal(Deal::Voucher { key: 7 }),
            "season" => Service::BuySeason { hold, order, events: vec![SaleId(1), SaleId(2)], payment },
            "pay season" => {
                Service::PaySeason { hold, order, parts: vec![(SaleId(1), 11_000), (SaleId(2), 1)], provider }
            }
            "exchange" => deal(Deal::Exchange { old, places }),
            "offer" => Service::OfferTicket { order: old, place: 1, price: Some(100) },
            "list" => return sale.check_resellable(&sale.ticket(OFFERED)?, Some(channel), now_ms),
            "resale" => deal(Deal::Resale { ticket: OFFERED, price: 100 }),
            "quote" => {
                let enquiry = QuoteQuery {
                    now_ms,
                    partner: PARTNER,
                    channel,
                    buyer: BUYER,
                    options: &PurchaseOptions::default(),
                    spots: &[PriceLocation { category: 0, section: Some(0) }],
                };
                return sale.quote(&enquiry, &[], drop).map(drop);
            }
            _ => unreachable!("{name}"),
        };
        self.shop.apply(service)
    }

    /// Places a hold, and checks that `Sale::early_rejection`, which refuses requests before they reach the log, predicts
    /// exactly the rejections `NotOnSale`, `EntryEnded` and `NoEntry`.
    fn place_hold(&mut self) -> Result<(), Rejection> {
        let lines = &[HoldLine::General { section: 0, quantity: 1 }];
        let place = PlaceHold {
            hold: HoldId(900),
            buyer: BUYER,
            ttl_ms: 0,
            lines,
            seats: &[],
            sections: &[],
            token: None,
            options: None,
        };
        // The key has the layout of a UUIDv7: time, version, unique bits.
        let key = IdempotencyKey(u128::from(self.shop.now_ms) << 80 | 7 << 76 | 900);
        let request =
            Request { partner: PARTNER, channel: ChannelId(1), key, hash: 0, command: Command::PlaceHold(place) };
        let early = self.shop.sale.early_rejection(&request, self.shop.now_ms);
        let outcome = self.shop.apply(request.command);
        let expected = outcome.err().filter(|_| "NEG".contains(letter(outcome)));
        assert_eq!(early, expected);
        outcome
    }
}

fn letter(outcome: Result<(), Rejection>) -> char {
    match outcome {
        Ok(()) => '.',
        Err(Rejection::NotOnSale { .. }) => 'N',
        Err(Rejection::EventCancelled) => 'C',
        Err(Rejection::SectionNotOnSale { .. }) => 'S',
        Err(Rejection::EntryEnded { .. }) => 'E',
        Err(Rejection::NotReturnable { .. }) => 'R',
        Err(Rejection::NoEntry) => 'G',
        Err(Rejection::OrderDisputed) => 'D',
        Err(Rejection::LimitPerBuyer { .. }) => 'L',
        Err(Rejection::QueueRequired) => 'Q',
        Err(other) => panic!("{other:?}"),
    }
}

#[test]
fn every_operation_passes_the_same_guards() {
    #[rustfmt::skip]
    let table = [
        //                 level 3              level 2
        ("open",          ["... ...... ... .", "... ...... ... ."]),
        ("paused",        ["NNN ...... NNN .", "NNN ...... ... ."]),
        ("closed",        ["NNN ...... NNN N", "NNN ...... ... ."]),
        ("cancelled",     ["NNC CCCCCC CCC N", "NNC ..CCCC C.C ."]),
        ("slot passed",   ["SSS ...... SSS S", "SSS ...... ... ."]),
        ("batch to come", ["SSS ...... SSS .", "SSS ...... ... ."]),
        ("entry ended",   ["EER EEEEER EEE E", "... ...... ... ."]),
        ("other type",    ["GGG GGGGGG GGG G", "... ...... ... ."]),
        ("other section", ["GGG GGGGGG GGG G", "... ...... ... ."]),
        ("weekday passed",["GGG GGGGGG GGG G", "... ...... ... ."]),
        ("others ended",  ["... ...... ... .", "... ...... ... ."]),
        ("a day later",   ["..R .....R EEE .", "... ...... ... ."]),
        ("disputed",      ["..D .....D DDD .", "..D .....D DDD ."]),
        ("buyer limit",   ["L.. ...... ..L .", "L.. ...... ..L ."]),
        ("waiting room",  ["Q.. ...... ... .", "Q.. ...... ... ."]),
    ];
    for (situation, expected) in table {
        let actual = [3, 2].map(|level| Case::new(level, situation).outcomes());
        assert_eq!(actual, expected, "{situation}");
    }
}

#[test]
fn an_offer_can_be_withdrawn_after_the_close() {
    let Case { mut shop, old, .. } = Case::new(NEWEST_LEVEL, "closed");
    shop.run(Service::OfferTicket { order: old, place: 0, price: None });
}

#[test]
fn money_that_arrives_after_entry_has_ended_is_refunded() {
    for (level, refund) in [(3, 11_000), (2, 0)] {
        for delay_ms in [0, DAY_MS] {
            let mut case = Case::new(level, "open");
            let order = case.shop.check_out(1, "");
            case.shop.run(case.command_for("entry ended"));
            case.shop.now_ms += delay_ms;
            case.shop.pay(order);
            assert_eq!(case.shop.owed(order), refund);
        }
    }
}

#[test]
fn a_season_part_is_returned_alone_only_after_a_postponement() {
    let refused = Err(Rejection::PartOfSeason { first_event_id: 1 });
    for (level, postponed) in [(3, Ok(11_000)), (2, refused)] {
        let Case { mut shop, hold, .. } = Case::new(level, "open");
        let (order, round, events) = (NEW, 0, vec![SaleId(1), SaleId(2)]);
        shop.run(Service::BuySeason { hold, order, events, payment: charge().reference });
        shop.run(Service::DecideSeason { order, round, refusal: None });
        shop.run(Service::FinishSeason { order, round });
        let refund = |shop: &Shop| {
            let quote = shop.sale.quote_return(order, &[], PARTNER, shop.now_ms);
            assert_eq!(shop.clone().refund(order, &[]).err(), quote.err());
            let cancelled = shop.clone().apply(Command::CancelOrder { order });
            assert_eq!(cancelled.err(), quote.err());
            quote.map(|quote| quote.refund)
        };
        assert_eq!(refund(&shop), refused);
        let answer_until_ms = shop.now_ms + DAY_MS;
        shop.run(Service::PostponeEvent { starts_at_ms: answer_until_ms + 90 * DAY_MS, answer_until_ms });
        assert_eq!(refund(&shop), postponed);
        shop.now_ms = answer_until_ms;
        assert_eq!(refund(&shop), refused);
    }
}

#[test]
fn a_change_of_prices_cannot_bypass_the_entry_rules() {
    let mut case = Case::new(NEWEST_LEVEL, "other type");
    assert_eq!(case.shop.sale.tickets_without_entry(), [("adult".to_owned(), vec![0, 1, 2])]);
    for (kind, outcome) in [("child", Ok(())), ("student", Err(Rejection::NoEntry))] {
        let (_, current) = case.shop.sale.price_list().unwrap();
        let mut list = current.list.clone();
        list.types[0].id = kind.into();
        let command = Command::SetPrices(Arc::new(onsale_core::orders::PriceList { list, source: String::new() }));
        case.shop.run(command);
        assert_eq!(case.clone().attempt("hold"), outcome);
        // The earlier hold is for an adult ticket, a type that the list no longer has.
        assert_eq!(case.clone().attempt("confirm"), Err(Rejection::NoEntry));
    }
}

#[test]
fn every_operation_respects_the_sales_window() {
    for (situation, expected) in [("before window", "NNN ...... NNN ."), ("after window", "NNN ...... NNN N")] {
        let actual = Case::new(NEWEST_LEVEL, situation).outcomes();
        assert_eq!(actual, expected, "{situation}");
    }
}

#[test]
fn an_entry_rule_that_misses_the_event_is_noticed() {
    let misses = |rule: &str| {
        let policy = format!("time_zone = 'Europe/Berlin'\n[[entry]]\n{rule}");
        Shop::at_level(NEWEST_LEVEL, PRICES, &policy).sale.has_entry_only_after_event()
    };
    assert!(misses("from = 2028-01-01T00:00:00Z"));
    assert!(!misses("from = 2028-01-01T00:00:00Z\nuntil = 2028-01-02T00:00:00Z"));
    assert!(!misses("types = 'adult'"));
    // An event without an end lasts 24 hours, here from Friday to Saturday.
    let days = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"];
    let missed = days.iter().filter(|day| misses(&format!("weekdays = ['{day}']")));
    assert_eq!(missed.count(), 5);
}

#[test]
fn nothing_is_sold_if_all_entry_rules_miss_the_event() {
    // The event is on Friday, 4 September 2026.
    for (rules, expected) in [
        ("{ until = 2026-08-01T00:00:00Z }", "GG."),
        ("{ from = 2026-09-05T00:00:00Z }", "GG."),
        ("{ weekdays = 'sat' }", "GG."),
        ("{ weekdays = 'fri' }", "..."),
        ("{ sections = 'A', until = 2026-08-01T00:00:00Z }, { sections = 'B' }", "..."),
    ] {
        let mut case = Case::new(NEWEST_LEVEL, "open");
        let starts_at_ms = case.shop.sale.event_starts_ms();
        let schedule = onsale_domain::event::schedule::Schedule {
            starts_at_ms,
            ends_at_ms: starts_at_ms.map(|at_ms| at_ms + DAY_MS / 12),
            ..Default::default()
        };
        case.shop.run(Service::SetSchedule { schedule });
        case.shop.set_policy(&format!("{POLICY}time_zone = 'Europe/Berlin'\nentry = [{rules}]"));
        let actual = ["hold", "lease", "confirm"].map(|name| letter(case.clone().attempt(name)));
        assert_eq!(String::from_iter(actual), expected, "{rules}");
    }
}
