//! Tests fees, discounts and rounding. Totals come in pairs: with the calculation of release 0.2, and with the
//! corrected one.

use onsale_prices::{PriceList, QuoteRequest, TicketRequest};

const HEAD: &str = r#"currency = "EUR"
type = [{ id = "adult" }, { id = "child" }, { id = "baby", most = 2, channels = 0, until = 2027-01-01T00:00:00Z }]
prices = { A = { adult = 100, child = 50, baby = 0 }, B = { adult = 60, child = 30 }, C = "6.75" }
"#;
const FAMILY: &str = "kind = 'bundle', of = { adult = 2, child = 2 }, price = 150";

fn parse_time(text: &str) -> Option<i64> {
    Some(text.parse::<jiff::Timestamp>().ok()?.as_millisecond())
}

fn read(extra_toml: &str) -> Result<PriceList, onsale_prices::ParseErrors> {
    PriceList::read(&format!("{HEAD}{extra_toml}"), parse_time)
}

/// Builds the TOML array of rules from their fields, with the IDs `r0`, `r1` and so on.
pub fn rules(rules: &[impl std::fmt::Display]) -> String {
    let rules = rules.iter().enumerate();
    let rules: Vec<_> = rules.map(|(at, rule)| format!("{{ id = 'r{at}', {rule} }}")).collect();
    format!("rule = [{}]\n", rules.join(", "))
}

/// Prices a basket such as `2 A adult, 1 B child SECTION` (count, category, type, section) under `HEAD` plus
/// `extra_toml`. Returns the totals in cents, as `[release 0.2, corrected]`.
fn totals(extra_toml: &str, basket: &str) -> [i64; 2] {
    let mut request = QuoteRequest::default();
    for line in basket.split(", ") {
        let mut words = line.splitn(4, ' ');
        let count = words.next().unwrap().parse().unwrap();
        let ticket = TicketRequest { category: words.next().unwrap(), kind: words.next(), section: words.next() };
        request.tickets.extend(std::iter::repeat_n(ticket, count));
    }
    [false, true].map(|is_corrected| {
        let mut list = read(extra_toml).unwrap();
        list.allow_corrected(is_corrected);
        list.quote(&request).unwrap().total
    })
}

#[test]
fn free_tickets_and_orders_pay_no_fees() {
    let fees = "fee = [{ name = 'a', amount = 2 }, { name = 'b', amount = 3, per = 'order' }]\n";
    assert_eq!(totals(fees, "2 A baby"), [700, 0]);
    assert_eq!(totals(fees, "1 A, 1 A baby"), [10_700, 10_500]);
    let all_free = rules(&["kind = 'percent', off = 100"]) + fees;
    assert_eq!(totals(&all_free, "20 A"), [4_300, 0]);
}

/// Level 3 is the version of the replicated log that can store these fees.
#[test]
fn new_kinds_of_fee_are_charged_and_need_level_3() {
    for (fee, basket, total) in [
        ("amount = '5%'", "3 C", 2_025 + 3 * 34),
        ("amount = '5 %', per = 'order'", "3 C", 2_025 + 101),
        ("amount = '10%', per = 'order', types = 'child'", "1 A, 1 A child", 15_500),
        ("amount = 3, per = 'order', types = 'child'", "1 A", 10_000),
        ("amount = 2, types = 'adult'", "1 A, 1 A child", 15_200),
        ("amount = 2, on_free_tickets = true", "2 A baby", 400),
    ] {
        let fee = format!("fee = {{ name = 'a', {fee} }}");
        assert_eq!(totals(&fee, basket)[1], total, "{fee}");
        let mut list = read(&fee).unwrap().list;
        list.terms.set_corrected(false);
        assert_eq!(list.level(), 3);
    }
}

#[test]
fn added_tax_and_percentage_fees_are_rounded_to_the_step() {
    let tax = "step = 0.05\ntax = { rate = 7.7, included = false }";
    assert_eq!(totals(tax, "1 C"), [727, 725]);
    let fee = "step = 0.05\nfee = { name = 'a', amount = '5%' }";
    assert_eq!(totals(fee, "1 C")[1], 710);
}

#[test]
fn offers_repeat_as_far_as_tickets_and_budget_go() {
    let three_for_two = "kind = 'cheapest', group = 3";
    for (rule, basket, expected) in [
        (FAMILY, "4 B, 4 B child", [33_000, 30_000]),
        (FAMILY, "500 B, 500 B child", [4_497_000, 3_750_000]),
        (FAMILY, "2 A, 2 A child, 2 C, 2 C child", [17_700, 17_700]),
        (&format!("{FAMILY}, budget = 70"), "6 B, 6 B child", [51_000, 48_000]),
        (three_for_two, "3 A, 1 A baby", [30_000, 20_000]),
        (three_for_two, "3 A, 3 B", [36_000, 32_000]),
        (&format!("{three_for_two}, budget = 150"), "6 A", [60_000, 50_000]),
        ("kind = 'amount', off = 20, min_count = 5", "11 A", [108_000, 106_000]),
        ("kind = 'amount', off = 20, min_count = 5, uses = 9", "11 A", [108_000, 108_000]),
        ("kind = 'amount', off = 20", "11 A", [108_000, 108_000]),
    ] {
        let list = rules(&[rule]);
        assert_eq!(totals(&list, basket), expected, "{rule}: {basket}");
    }
}

#[test]
fn discount_blocked_by_the_floor_moves_to_other_tickets() {
    let total = |list: &[&str]| totals(&(rules(list) + "floor = 50"), "1 A, 1 A child");
    assert_eq!(total(&["kind = 'amount', off = 30"]), [13_000, 12_000]);
    let bundle = "kind = 'bundle', of = { adult = 1, child = 1 }, price = 120";
    assert_eq!(total(&[bundle]), [13_000, 12_000]);
    let free = "kind = 'set', price = 0, budget = 50";
    assert_eq!(total(&[free]), [15_000, 10_000]);
    let rivals =
        ["kind = 'set', price = 0, types = 'child', best_of = 'x'", "kind = 'percent', off = 10, best_of = 'x'"];
    assert_eq!(total(&rivals), [15_000, 14_000]);
}

#[test]
fn early_price_goes_to_the_most_expensive_ticket_after_earlier_rules() {
    let list = rules(&["kind = 'set', price = 40, types = 'adult'", "kind = 'first', until_sold = 1, price = 30"]);
    assert_eq!(totals(&list, "1 A, 1 A child"), [8_000, 7_000]);
}

#[test]
fn ticket_is_in_one_bundle_and_the_best_mix_wins() {
    let pair = "kind = 'bundle', of = { adult = 2 }, price = 95";
    let list = rules(&[FAMILY, pair]);
    assert_eq!(totals(&list, "2 B, 2 B child"), [14_500, 15_000]);
    let list = rules(&[pair, FAMILY]);
    assert_eq!(totals(&list, "400 B, 200 B child")[1], 100 * 24_500);
}

#[test]
fn order_wide_discount_is_given_once_when_an_order_is_split() {
    let family = format!("{FAMILY}, best_of = 'x'");
    let list =
        rules(&[&*family, "kind = 'percent', off = 10, min_count = 10, best_of = 'x'", "kind = 'amount', off = 5"]);
    assert_eq!(totals(&list, "12 B, 2 B child"), [69_700, 15_000 + 54_000 - 500]);
}

#[test]
fn best_of_alternative_applies_to_tickets_outside_the_bundle() {
    let family = format!("{FAMILY}, best_of = 'x'");
    let list = rules(&["kind = 'percent', off = 15, best_of = 'x'", &family]);
    assert_eq!(totals(&list, "4 A, 2 A child"), [35_000, 32_000]);
    let list = rules(&[&*family, "kind = 'percent', off = 15, min_count = 10, best_of = 'x'"]);
    let basket = "30 A, 20 A child, 38 B, 10 B child, 2 A baby";
    assert_eq!(totals(&list, basket)[1], 15 * 15_000 + 38 * 5_100);
}

#[test]
fn ticket_is_in_one_group_and_an_amount_keeps_its_value() {
    let list = rules(&[FAMILY, "kind = 'cheapest', group = 3"]);
    assert_eq!(totals(&list, "2 A, 2 A child"), [12_500, 15_000]);
    assert_eq!(totals(&list, "5 A, 2 A child")[1], 35_000);
    let list = rules(&["kind = 'amount', off = 30, min_count = 2", "kind = 'set', price = 20, types = 'child'"]);
    assert_eq!(totals(&list, "2 A, 1 A child"), [19_600, 19_000]);
}

#[test]
fn largest_order_under_the_most_offers_gets_a_discount() {
    let offer = |at| {
        let (adults, children, price) = (at % 8 + 1, at / 8 + 1, 50 + 3 * at);
        format!("kind = 'bundle', of = {{ adult = {adults}, child = {children} }}, price = {price}")
    };
    let list = rules(&Vec::from_iter((0..64).map(offer)));
    let basket = "200 A, 200 A child, 200 B, 200 B child, 100 C, 100 C child";
    assert!(totals(&list, basket)[1] <= 2_135_000);
}

#[test]
fn weekday_price_follows_the_slot_of_each_ticket() {
    let list = rules(&["kind = 'percent', off = 50, slot = { weekdays = 2, until = '12:00' }"]) + "zone = 'Asia/Tokyo'";
    let basket =
        "1 A adult Entry 2027-03-02 10:00, 1 B adult Entry 2027-03-02 12:00, 1 B adult Entry 2027-03-03 10:00, 1 B";
    assert_eq!(totals(&list, basket), [28_000, 23_000]);
}

#[test]
fn empty_condition_matches_nobody() {
    for key in ["codes", "members", "types", "channels"] {
        for kind in ["'percent', off = 100", "'amount', off = 5", "'first', until_sold = 9, price = 1"] {
            assert_eq!(totals(&rules(&[format!("kind = {kind}, {key} = []")]), "1 A adult"), [10_000; 2], "{key}");
        }
    }
    for key in ["types", "channels"] {
        assert_eq!(totals(&format!("fee = {{ name = 'a', amount = 1, {key} = [] }}"), "1 A adult"), [10_000; 2]);
    }
    for key in ["codes", "members", "channels"] {
        let text = format!("currency = 'EUR'\ntype = [{{ id = 'a' }}, {{ id = 'b', {key} = [] }}]\nprices.A = 5");
        let list = PriceList::read(&text, parse_time).unwrap();
        let is_sold = |kind| {
            let tickets = vec![TicketRequest { category: "A", kind: Some(kind), section: None }];
            list.quote(&QuoteRequest { tickets, ..QuoteRequest::default() }).is_ok()
        };
        assert_eq!(["a", "b"].map(is_sold), [true, false], "{key}");
    }
}

#[test]
fn likely_mistakes_are_errors_in_forms_and_warnings_in_files() {
    let percent = |more| rules(&[format!("kind = 'percent', off = 5, {more}")]);
    for (text, cause) in [
        (percent("codes = []"), "empty"),
        (percent("members = []"), "empty"),
        (percent("types = []"), "empty"),
        (percent("channels = []"), "empty"),
        (percent("codes = 'A1, B2'"), "several entries"),
        (percent("from = 2027-02-01T00:00:00Z, until = 2027-01-01T00:00:00Z"), "never"),
        (percent("types = 'baby', from = 2027-01-01T00:00:00Z"), "during its period"),
        (percent("types = 'baby', channels = 1"), "in its channels"),
        (percent("types = 'baby', min_count = 3"), "only 2"),
        (percent("budget = 5, give_rest = true"), "works only with"),
        (rules(&[format!("{FAMILY}, types = 'adult'")]), "leaves out"),
        (rules(&["kind = 'bundle', of = { baby = 3 }, price = 1"]), "only 2"),
        (rules(&["kind = 'cheapest', group = 2, take = 3"]), "cannot exceed"),
        (rules(&["kind = 'amount', off = 0.99"]) + "step = 0.05", "multiple"),
        ("fee = { name = 'a', amount = 0.99 }\nstep = 0.05".into(), "multiple"),
        ("fee = { name = 'a', amount = 1, channels = [] }".into(), "empty"),
    ] {
        let error = PriceList::read_strictly(&format!("{HEAD}{text}"), parse_time).expect_err(&text).to_string();
        assert!(error.starts_with("line 4,") && error.contains(cause), "{text}: {error}");
        let warnings = read(&text).expect(&text).rule_warnings(None, &[]);
        assert!(warnings[0].starts_with("line 4:") && warnings[0].contains(cause), "{warnings:?}");
        // Despite the warning, the list can price a basket.
        totals(&text, "3 A adult, 2 A child");
    }
    let fee = "fee = { name = 'a', amount = '150%' }";
    assert!(read(fee).unwrap_err().to_string().contains("percentage"));
    PriceList::read_stored(&format!("{HEAD}{fee}"), parse_time).unwrap();
}

#[test]
fn amounts_off_the_step_apply_as_written() {
    for (text, total) in [
        ("fee = { name = 'a', amount = 0.99 }\n".into(), 10_099),
        (rules(&["kind = 'amount', off = 0.99"]), 9_901),
        (rules(&["kind = 'set', price = 9.99"]), 999),
        (rules(&["kind = 'percent', off = 100"]) + "floor = 0.01\n", 1),
    ] {
        assert_eq!(totals(&(text + "step = 0.05"), "1 A adult"), [total; 2]);
    }
}

#[test]
fn fees_and_rules_are_described() {
    let text = rules(&[FAMILY, "kind = 'amount', off = 5, codes = ['A', 'B'], budget = 0"]);
    let list = read(&(text + "fee = { name = 'a', amount = '2,5 %', types = 'adult' }")).unwrap();
    assert_eq!(list.describe_fees(), ["2.5% of the discounted price per ticket; only for adult; not on free tickets"]);
    assert_eq!(
        list.describe_rules(),
        [
            "150.00 EUR for every 2 adult + 2 child; no promo code needed",
            "5.00 EUR off, once per order; needs one of 2 promo codes; never applies, because its budget is zero",
        ]
    );
}

#[test]
fn rules_that_give_no_discount_get_a_warning() {
    let event = onsale_prices::Event {
        categories: &["A", "B", "C"],
        sections: &["Card", "Entry 2027-03-02 10:00"],
        starts_at_ms: parse_time("2027-03-01T10:00:00Z"),
    };
    // Each case has the start of a rule, a value that makes it useless, a value that works, and a part of the warning.
    for (rule, useless, useful, cause) in [
        ("kind = 'amount', off = 10, budget =", "5", "10", "`budget`"),
        ("kind = 'percent', off = 50, budget =", "3", "0", "`budget`"),
        ("kind = 'set', price =", "100", "99", "`price`"),
        ("kind = 'bundle', of = { child = 2 }, price =", "100", "99", "`price`"),
        ("kind = 'percent', off =", "0", "1", "`off`"),
        ("kind = 'percent', off = 5, codes =", "'A1 B2'", "['A1', 'B2']", "spaces"),
        ("kind = 'percent', off = 5, slot.weekdays =", "1", "2", "time slots"),
    ] {
        let [useless, useful] = [useless, useful].map(|value| {
            read(&(rules(&[format!("{rule} {value}")]) + "zone = 'UTC'"))
                .unwrap()
                .rule_warnings(Some(&event), &onsale_prices::SlotStart::from_names(event.sections))
                .concat()
        });
        assert!(useless.contains(cause) && useful.is_empty(), "{rule}: {useless}{useful}");
    }
}
