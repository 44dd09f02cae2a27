//! A sample of every occasion. With `EMAIL_SAMPLES=DIRECTORY`, the first test also writes them to files.

use std::path::Path;
use std::sync::Arc;

use domain::Ticket;
use domain::after_sale::{Reversal, ReversalReason};
use domain::ids::{OrderId, SeatRef};
use domain::policy::RefundTier;
use onsale_api::time_zone::Zone;
use onsale_engine::performance::{Move, Performance};
use onsale_engine::profile::Profile;
use post::{Email, IssueReason};
use proto::channel::v1::{Row, Seat, SeatMap, Section};
use tickets::EventKey;

use super::facts::{Bill, Purchase, Terms, TicketFacts};
use super::*;
use crate::notifications::letterhead::Stationery;

const HOUR_MS: u64 = 3_600_000;
const DAY_MS: u64 = 24 * HOUR_MS;
/// 1 March 2031, 19:30 in Berlin. Nothing here reads the clock.
const START_MS: u64 = 1_930_156_200_000;
const NOW_MS: u64 = START_MS - 30 * DAY_MS;
const ORDER: OrderId = OrderId(0x01a2_b710_7ad6_7e8e_b64b_5400_ee5c_be77);

fn head() -> Letterhead {
    let seats = (18..50).map(|number| Seat {
        number: format!("{number}"),
        ..Seat::default()
    });
    let rows = vec![Row {
        label: "6".into(),
        seats: seats.collect(),
    }];
    let sections = vec![Section {
        name: "Stalls".into(),
        rows,
        ..Section::default()
    }];
    let mut profile = Profile::default();
    profile.name = "Riverside Company".into();
    profile.email = "tickets@riverside.example".into();
    Letterhead {
        event_id: 7,
        trials: 0,
        test_mode: false,
        map: Arc::new(SeatMap {
            sections,
            ..SeatMap::default()
        }),
        tables: Vec::new(),
        key: Some(EventKey::new(7, [7; 32])),
        calendar_id: 7,
        performance: Performance {
            name: "Twelfth Night".into(),
            venue: "The Playhouse".into(),
            address: "Uferstraße 8, 13357 Berlin".into(),
            zone: Zone::find("Europe/Berlin").unwrap(),
            starts_at_ms: Some(START_MS as i64),
            ..Performance::default()
        },
        profile,
        stationery: Arc::new(Stationery::new(&post::Config::default()).unwrap()),
    }
}

fn facts(occasion: Occasion, count: u16) -> Facts {
    let names = [("en", "Adult"), ("zh", "成人票"), ("", "adult")];
    let names = names
        .map(|(tag, name)| (tag.to_owned(), name.to_owned()))
        .to_vec();
    let tier = |before_ms: u64, share_ppm, fee| {
        (
            START_MS - before_ms,
            RefundTier {
                before_ms,
                share_ppm,
                fee,
            },
        )
    };
    let terms = Arc::new(Terms {
        names: names.clone(),
        refunds: vec![
            tier(60 * DAY_MS, 1_000_000, 0),
            tier(7 * DAY_MS, 800_000, 0),
            tier(DAY_MS, 500_000, 100),
        ],
        ..Terms::default()
    });
    let tickets = (0..count).map(|place| TicketFacts {
        ticket: Ticket {
            number: TicketNumber { order: 41, place },
            order: ORDER,
            generation: 0,
            kind: Some(0),
            place: SeatRef {
                section: 0,
                seat: place.into(),
            },
            trip: None,
            last_section: 0,
        },
        terms: Arc::clone(&terms),
        price: Some(4_500),
        sealed_holder: None,
        holder: String::new(),
    });
    let count = i64::from(count);
    let bill = Bill {
        currency: "EUR".into(),
        tickets: [((names, 4_500), count)].into(),
        fees: vec![("Booking fee".into(), 200 * count)],
        tax: 326 * count,
        total: 4_700 * count,
        ..Bill::default()
    };
    let purchase = Purchase {
        id: ORDER,
        number: 41,
        bill: Some(bill),
        is_season: matches!(occasion, Occasion::Issued(IssueReason::Season)),
        is_refunded: matches!(occasion, Occasion::Cancelled),
        has_hidden_tickets: false,
        refund_until_ms: matches!(occasion, Occasion::Moved).then_some(NOW_MS + 14 * DAY_MS),
    };
    Facts {
        occasion,
        at_ms: NOW_MS,
        purchase: Some(purchase),
        tickets: tickets.collect(),
        ..Facts::default()
    }
}

fn ada(language: &str) -> Person {
    Person {
        name: "Ada".into(),
        language: language.into(),
        order_url: "https://shop.example/o/k3Jd9".into(),
        ..Person::default()
    }
}

/// Returns each sample's name, its facts, and words that its English email and SMS must have.
fn samples() -> Vec<(&'static str, Facts, &'static str)> {
    let issued = |reason| facts(Occasion::Issued(reason), 1);
    let guest = |occasion, count| Facts {
        purchase: None,
        ..facts(occasion, count)
    };
    let reversal = |left, change: fn(&mut Reversal)| {
        let mut reversal = Reversal {
            reason: ReversalReason::Requested,
            tickets: 1,
            ..Reversal::default()
        };
        change(&mut reversal);
        facts(Occasion::Reversal(reversal, EventStatus::AsPlanned), left)
    };
    let stranded = Reversal {
        to_voucher: 4_500,
        ..Reversal::default()
    };
    let (ticket, until_ms) = (
        TicketNumber {
            order: 41,
            place: 0,
        },
        NOW_MS + HOUR_MS / 4,
    );
    vec![
        (
            "confirmation",
            facts(Occasion::Confirmation, 2),
            "The total is 94.00 EUR",
        ),
        ("named", issued(IssueReason::Named), "now has a name"),
        ("season", issued(IssueReason::Season), "season ticket"),
        ("exchange", issued(IssueReason::Exchange), "Your exchange"),
        (
            "reissue",
            issued(IssueReason::Replaced),
            "old code no longer works",
        ),
        (
            "gift-given",
            facts(Occasion::Given(ticket), 1),
            "(Stalls, Row 6, Seat 18)",
        ),
        (
            "gift-received",
            guest(Occasion::Issued(IssueReason::Gift), 1),
            "been given a ticket",
        ),
        (
            "resale-offered",
            facts(Occasion::Offered(ticket, 4_000), 1),
            "at 40.00 EUR",
        ),
        (
            "resale-withdrawn",
            issued(IssueReason::Withdrawn),
            "no longer for sale",
        ),
        (
            "resale-bought",
            issued(IssueReason::Resale),
            "bought a resale ticket",
        ),
        (
            "resale-sold",
            reversal(0, |it| {
                (it.by_partner, it.resale_profit) = (4_500, Some(500))
            }),
            "profit of 5.00",
        ),
        (
            "refund-provider",
            reversal(1, |it| it.to_provider = 4_500),
            "on its way",
        ),
        (
            "refund-transfer",
            Facts {
                is_bank_transfer: true,
                ..reversal(1, |it| it.to_provider = 4_500)
            },
            "by bank transfer",
        ),
        (
            "refund-disputed",
            reversal(0, |it| (it.to_provider, it.on_hold) = (4_500, 4_500)),
            "on hold",
        ),
        (
            "refund-cash",
            reversal(0, |it| it.by_partner = 4_500),
            "where you paid",
        ),
        (
            "refund-voucher",
            reversal(0, |it| it.to_voucher = 4_500),
            "credited to your voucher",
        ),
        (
            "refund-payout",
            facts(Occasion::Reversal(stranded, EventStatus::Cancelled), 0),
            "balance paid out",
        ),
        (
            "refund-exchange",
            reversal(0, |it| (it.by_partner, it.credit) = (500, 4_000)),
            "difference",
        ),
        (
            "refund-goodwill",
            reversal(1, |it| {
                (it.reason, it.tickets, it.by_partner) = (ReversalReason::Goodwill, 0, 500)
            }),
            "does not cancel",
        ),
        (
            "voided",
            reversal(1, |it| it.reason = ReversalReason::Voided),
            "without a refund",
        ),
        (
            "chargeback",
            reversal(0, |it| it.reason = ReversalReason::Dispute),
            "after a chargeback",
        ),
        (
            "reminder",
            guest(
                Occasion::Reminder {
                    opens_at_ms: until_ms,
                },
                0,
            ),
            "19:45",
        ),
        (
            "your-turn",
            guest(Occasion::YourTurn { until_ms }, 0),
            "until 19:45 (Europe/Berlin)",
        ),
        (
            "waiting-list",
            guest(Occasion::WaitingList { until_ms }, 0),
            "available again",
        ),
        ("new-date", facts(Occasion::Moved, 1), "ask for a refund by"),
        (
            "new-venue",
            facts(Occasion::Moved, 1),
            "moved to The Playhouse",
        ),
        (
            "cancellation",
            facts(Occasion::Cancelled, 0),
            "has been cancelled",
        ),
    ]
}

fn save(directory: &Path, email: &Email, sms: &str) {
    std::fs::create_dir_all(directory).unwrap();
    let save = |name: &str, bytes: &[u8]| std::fs::write(directory.join(name), bytes).unwrap();
    save("email.html", email.standalone_html().as_bytes());
    save(
        "email.txt",
        format!("{}\n\n{}", email.subject, email.text).as_bytes(),
    );
    save("sms.txt", sms.as_bytes());
    for file in &email.attachments {
        save(&file.name, &file.bytes);
    }
}

fn calendar(email: &Email) -> &str {
    std::str::from_utf8(&email.attachments.last().unwrap().bytes).unwrap()
}

#[test]
fn email_samples_say_what_happened_and_when() {
    let mut head = head();
    for (name, facts, words) in samples() {
        head.performance.last_move = Some(Move {
            number: 1,
            previous_starts_at_ms: (name == "new-date").then_some((START_MS - 7 * DAY_MS) as i64),
            previous_venue: (name == "new-venue").then(|| "Town Hall".into()),
        });
        let languages = [
            ("en", "1 Mar 2031 19:30", "on its way", "refund"),
            ("zh-CN", "2031年3月1日 19:30", "正在原路", "退款"),
        ];
        for (tag, date, under_way, refund) in languages {
            let email = write(&facts, &head, &ada(tag), Format::Email).email();
            let sms = write(&facts, &head, &ada(tag), Format::Sms).sms();
            if let Some(directory) = std::env::var_os("EMAIL_SAMPLES") {
                save(&Path::new(&directory).join(tag).join(name), &email, &sms);
            }
            assert!(
                email.subject.contains(date) && sms.contains(date),
                "{name}: {sms}"
            );
            for text in [&email.text, &email.html, &sms] {
                assert!(tag != "en" || text.contains(words), "{name}: {text}");
                assert_eq!(
                    text.contains(under_way),
                    name == "refund-provider",
                    "{text}"
                );
                assert!(name != "chargeback" || !text.contains(refund), "{text}");
                assert!(facts.purchase.is_some() || !text.contains("EUR"), "{text}");
            }
            let has_pdf = email
                .attachments
                .iter()
                .any(|file| file.bytes.starts_with(b"%PDF"));
            assert_eq!(
                [has_pdf, !email.inline.is_empty()],
                [facts.occasion.has_codes(); 2],
                "{name}"
            );
        }
    }
}

#[test]
fn slow_payment_notices_have_bank_details_only_while_money_is_expected() {
    use domain::after_sale::SlowStage::*;
    let account = domain::policy::BankAccount {
        holder: "Riverside <Company>".into(),
        iban: "DE89370400440532013000".into(),
        bic: String::new(),
        bank_name: "Uferbank".into(),
    };
    let (head, week_ms) = (head(), Some(NOW_MS + 7 * DAY_MS));
    for (name, stage, until_ms, words) in [
        ("transfer", Started, week_ms, "Please transfer 94.00 EUR"),
        ("transfer-reminder", Reminder, week_ms, "6 Feb"),
        ("transfer-underpaid", Underpaid, week_ms, "remaining 94.00"),
        ("transfer-lapsed", Lapsed, week_ms, "do not transfer"),
        ("transfer-cancelled", Cancelled, week_ms, "do not pay"),
        ("debit", Started, week_ms, "being processed"),
        ("debit-failed", Failed, week_ms, "pay another way by"),
        ("debit-failed-late", Failed, None, "no longer reserved"),
        ("debit-lapsed", Lapsed, week_ms, "has ended before"),
    ] {
        let is_transfer = name.starts_with("transfer");
        let payment = slow_payment::SlowPayment {
            stage,
            order: ORDER,
            due: domain::Money::new("EUR", 9_400),
            until_ms,
            transfer: is_transfer.then(|| (account.clone(), "RF18539007547034".into())),
        };
        let facts = Facts {
            occasion: Occasion::SlowPayment(Box::new(payment)),
            ..Facts::default()
        };
        let is_expected = is_transfer && !matches!(stage, Lapsed | Cancelled);
        for tag in ["en", "zh-CN"] {
            let email = write(&facts, &head, &ada(tag), Format::Email).email();
            let sms = write(&facts, &head, &ada(tag), Format::Sms).sms();
            if let Some(directory) = std::env::var_os("EMAIL_SAMPLES") {
                save(&Path::new(&directory).join(tag).join(name), &email, &sms);
            }
            for text in [&email.text, &email.html, &sms] {
                assert!(tag != "en" || text.contains(words), "{name}: {text}");
                let has = ["DE89 3704 0044 0532 0130 00", "RF18 5390 0754 7034"]
                    .map(|it| text.contains(it));
                assert_eq!(has, [is_expected, is_transfer], "{name}: {text}");
                assert!(text.contains("shop.example/o/") && !text.contains("BIC"));
            }
            assert!(email.attachments.is_empty() && !email.html.contains("<Company>"));
        }
    }
}

#[test]
fn confirmation_has_seats_price_and_open_refund_tiers() {
    let (facts, head) = (facts(Occasion::Confirmation, 2), head());
    let text = write(&facts, &head, &ada(""), Format::Text).email().text;
    for words in [
        "Twelfth Night\nSaturday, 1 March 2031, 19:30\nThe Playhouse\n",
        "2. Stalls, Row 6, Seat 19\n   Ticket type: Adult\n   Ticket number: 42-2-",
        "2 × Adult: 90.00 EUR\nBooking fee: 4.00 EUR\nTotal: 94.00 EUR\nTax included: 6.52 EUR\n",
        "Refund terms\nUntil 22 Feb 2031 19:30: refund of 80% of the ticket price.\n",
        "Booking fees are not refunded.",
    ] {
        assert!(text.contains(words), "{words} is not in {text}");
    }
    let sms = write(&facts, &head, &Person::default(), Format::Sms).sms();
    assert!(sms.is_ascii() && sms.len() <= 160, "{sms}");
}

#[test]
fn calendar_entry_keeps_its_id_through_a_move_and_a_cancellation() {
    let mut head = head();
    for (occasion, expected) in [
        (
            Occasion::Confirmation,
            ["SEQUENCE:0", "DTSTART:20310301T183000Z"],
        ),
        (Occasion::Moved, ["SEQUENCE:1", "DTSTART:20310302T183000Z"]),
        (Occasion::Cancelled, ["SEQUENCE:2", "STATUS:CANCELLED"]),
    ] {
        let email = write(&facts(occasion, 1), &head, &ada(""), Format::Email).email();
        let file = calendar(&email);
        assert!(expected.iter().all(|line| file.contains(line)), "{file}");
        assert!(
            file.contains("07-0-1\r\n") && !file.contains("shop.example"),
            "{file}"
        );
        head.performance.starts_at_ms = Some((START_MS + DAY_MS) as i64);
        head.performance.last_move = Some(Move {
            number: 1,
            ..Move::default()
        });
    }
}

#[test]
fn full_refund_after_a_move_hides_the_tiers_that_end_before_it() {
    let mut facts = facts(Occasion::Confirmation, 1);
    facts.purchase.as_mut().unwrap().refund_until_ms = Some(START_MS - 2 * DAY_MS);
    let text = write(&facts, &head(), &ada(""), Format::Text).email().text;
    assert!(text.contains("50%") && !text.contains("80%"), "{text}");
}

#[test]
fn default_terms_promise_a_refund_only_until_the_start() {
    let mut facts = facts(Occasion::Confirmation, 1);
    Arc::make_mut(&mut facts.tickets[0].terms).refunds =
        vec![(START_MS + DAY_MS, RefundTier::UNTIL_END)];
    let text = write(&facts, &head(), &ada(""), Format::Text).email().text;
    assert!(
        text.contains("Until 1 Mar 2031 19:30: full") && !text.contains("No refund"),
        "{text}"
    );
}

#[test]
fn exchange_names_what_was_charged() {
    let mut facts = facts(Occasion::Issued(IssueReason::Exchange), 1);
    facts
        .purchase
        .as_mut()
        .unwrap()
        .bill
        .as_mut()
        .unwrap()
        .for_exchange = 200;
    let text = write(&facts, &head(), &ada(""), Format::Text).email().text;
    assert!(text.contains("including any fee: 2.00 EUR"), "{text}");
}

#[test]
fn slot_ticket_has_its_own_time() {
    let (mut facts, slot_ms) = (facts(Occasion::Confirmation, 1), START_MS + 100 * DAY_MS);
    facts.own_starts_ms.insert((0, slot_ms));
    let terms = Arc::make_mut(&mut facts.tickets[0].terms);
    (terms.own_start_ms, terms.entry_ms) = (Some(slot_ms), [(slot_ms, slot_ms + HOUR_MS)].into());
    let email = write(&facts, &head(), &ada(""), Format::Email).email();
    assert_eq!(email.subject, "Your order: Twelfth Night, 9 Jun 2031 20:30");
    assert!(
        email.text.contains("Entry: 9 Jun 2031 20:30 – 21:30") && !email.text.contains("March")
    );
    assert!(calendar(&email).contains("DTSTART:20310609T183000Z"));

    (facts.occasion, facts.has_slots) = (Occasion::Moved, true);
    let sms = write(&facts, &head(), &ada(""), Format::Sms).sms();
    assert!(sms.contains("9 Jun") && !sms.contains("has moved"), "{sms}");
}

#[test]
fn pass_keeps_the_first_day_beside_a_later_day_ticket() {
    let mut facts = facts(Occasion::Confirmation, 2);
    facts.own_starts_ms.insert((0, START_MS + DAY_MS));
    Arc::make_mut(&mut facts.tickets[0].terms).is_pass = true;
    Arc::make_mut(&mut facts.tickets[1].terms).own_start_ms = Some(START_MS + DAY_MS);
    let email = write(&facts, &head(), &ada(""), Format::Text).email();
    assert_eq!(email.subject, "Your order: Twelfth Night, 1 Mar 2031 19:30");
}

#[test]
fn season_ticket_promises_no_partial_refund() {
    let facts = facts(Occasion::Issued(IssueReason::Season), 1);
    let text = write(&facts, &head(), &ada(""), Format::Text).email().text;
    assert!(
        text.contains("as a whole") && !text.contains("80%"),
        "{text}"
    );
}

#[test]
fn typed_text_stays_text() {
    let (mut head, mut to, mut facts) = (head(), ada(""), facts(Occasion::Confirmation, 1));
    let (performance, profile) = (&mut head.performance, &mut head.profile);
    let holder = &mut facts.tickets[0].holder;
    for field in [
        &mut performance.name,
        &mut performance.venue,
        &mut profile.name,
        &mut profile.address,
        &mut to.name,
        holder,
    ] {
        *field = "\"><script>{amount}\r\nBcc: x".into();
    }
    to.order_url = "javascript://%0Aalert(1)".into();
    let email = write(&facts, &head, &to, Format::Email).email();
    assert!(!email.html.contains("<script") && !email.html.contains("javascript"));
    assert!(
        email
            .html
            .contains("order for &quot;&gt;&lt;script&gt;{amount}")
    );
    assert!(!email.subject.contains('\n') && !email.from_name.contains('\n'));
}

#[test]
fn large_order_leaves_further_tickets_to_the_pdf() {
    let email = write(
        &facts(Occasion::Confirmation, 23),
        &head(),
        &ada(""),
        Format::Email,
    )
    .email();
    assert_eq!(email.inline.len(), NoticeTicket::SHOWN_MAX);
    assert!(email.html.contains("attached PDF: 3.") && email.html.len() < 50_000);
}

#[test]
fn closed_sale_sends_no_reminder() {
    use domain::after_sale::{OutboxEntry, OutboxTopic};
    use domain::command::{Command, Request};
    use domain::ids::{ChannelId, IdempotencyKey, PartnerId};
    use domain::venue::{SectionPlan, Venue};

    let sections = vec![SectionPlan::General {
        capacity: 1,
        category: 0,
    }];
    let mut sale = domain::Sale::new(&Venue { sections }, Default::default(), 1).unwrap();
    let reminder = OutboxEntry {
        at_ms: NOW_MS,
        subject: 0,
        what: OutboxTopic::Reminder,
        delivered: 0,
    };
    assert!(Facts::of(&sale, reminder, None).is_some());
    let close = Request {
        partner: PartnerId(0),
        channel: ChannelId(0),
        key: IdempotencyKey(u128::from(NOW_MS) << 80 | 7 << 76 | 1),
        hash: 0,
        command: Command::CloseSale,
    };
    let outcome = sale.apply(NOW_MS, &close, &mut Vec::new());
    assert!(Facts::of(&sale, reminder, None).is_none(), "{outcome:?}");
}
