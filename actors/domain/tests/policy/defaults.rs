//! What the omitted keys of a policy mean for a new event, and for one that has stored other values.

use std::sync::Arc;

use onsale_domain::command::Service;
use onsale_domain::event::options::EventOptions;
use onsale_domain::event::policy::{Policy, RefundTier};
use onsale_prices::policy::{DefaultEmail, PolicyContext, PolicyDefaults, RefundEnd, read, refunds_until_end};

use crate::policy::shop::{DAY_MS, START_MS, Shop, context};

fn safe() -> PolicyDefaults {
    let email = DefaultEmail { destination: "email".into(), alternatives: vec!["email".into()], is_added: true };
    PolicyDefaults {
        refunds_until: RefundEnd::Start,
        waitlist_reserve_ms: Some(60_000),
        shows_season_code: true,
        opening_needs_prices: true,
        hides_given_codes: true,
        refuses_entry_faults: true,
        email: Some(email),
        adds_later_email: None,
        transfer_grace_ms: 3 * DAY_MS,
        group_tickets_are_final: true,
    }
}

fn parse(text: &str, defaults: PolicyDefaults) -> Result<(Policy, EventOptions), String> {
    let cx = PolicyContext { defaults, destinations: vec!["email".into(), "accounting".into()], ..context() };
    read(text, &cx, &[], |_| None).map(|(policy, options, _)| (policy, options)).map_err(|errors| errors.to_string())
}

#[test]
fn omitted_keys_have_the_safe_values() {
    for text in ["transfer = 'gift'", "returns = { booking_fees_too = true }"] {
        let (policy, options) = parse(text, safe()).unwrap();
        let returns = policy.returns.unwrap();
        assert_eq!(returns.refund_tiers, [RefundTier::UNTIL_START]);
        assert_eq!((returns.exchange, returns.with_fees), (Some(RefundTier::UNTIL_START), true));
        assert_eq!(options.waitlist_reserve_ms, Some(60_000));
    }
}

#[test]
fn refunds_end_at_the_start_of_an_event_that_has_one() {
    for (starts_at_ms, now_ms, is_refunded) in
        [(START_MS, START_MS - 1, true), (START_MS, START_MS, false), (0, START_MS + 9 * DAY_MS, true)]
    {
        let mut shop = Shop::new("");
        let (policy, options) = safe().policy(starts_at_ms);
        shop.run(Service::for_policy(Arc::new(policy), options));
        let order = shop.buy(1, "");
        shop.now_ms = now_ms;
        assert_eq!(shop.refund(order, &[]).is_ok(), is_refunded, "{starts_at_ms} {now_ms}");
    }
}

#[test]
fn other_destinations_do_not_replace_the_email() {
    for (text, destinations, is_silent) in [
        ("notifications = 'accounting'", &["email", "accounting"][..], false),
        ("notifications = ['accounting', 'email']", &["accounting", "email"], false),
        ("notifications = 'accounting'\nbuyer_email = false", &["accounting"], false),
        ("notifications = []", &[], true),
        ("buyer_email = false", &[], true),
    ] {
        let (policy, _) = parse(text, safe()).unwrap();
        assert_eq!(
            (policy.destinations, policy.is_silent),
            (Vec::from_iter(destinations.iter().map(|it| it.to_string())), is_silent)
        );
    }
}

#[test]
fn stored_values_outlast_an_edit_unless_the_old_file_chose_them() {
    let list = "notifications = 'accounting'\n";
    let chosen = format!(
        "{list}buyer_email = false\nwaiting_list.notify_only = true\nreturns.until = 'end'\nseason_code = false"
    );
    for (old, is_kept) in [(parse(list, PolicyDefaults::default()), true), (parse(&chosen, safe()), false)] {
        let (policy, options) = old.unwrap();
        let (policy, options) = parse(list, safe().kept_by(&policy, &options)).unwrap();
        assert_eq!(refunds_until_end(&policy), is_kept);
        assert_eq!(options.waitlist_reserve_ms.is_none(), is_kept);
        assert_eq!(options.shows_season_code, !is_kept);
        assert_eq!(policy.destinations == ["accounting"], is_kept);
    }
}

#[test]
fn first_mail_server_joins_a_list_that_was_saved_without_one() {
    let list = "notifications = 'accounting'";
    let no_server = || PolicyDefaults { email: None, adds_later_email: Some(true), ..safe() };
    assert!(!parse(&format!("{list}\nbuyer_email = false"), no_server()).unwrap().1.awaits_mail_server);
    let (old_policy, old_options) = parse(list, PolicyDefaults::default()).unwrap();
    assert!(!parse(list, no_server().kept_by(&old_policy, &old_options)).unwrap().1.awaits_mail_server);

    let (policy, options) = parse(list, no_server()).unwrap();
    assert_eq!(parse(list, safe().kept_by(&policy, &options)).unwrap().0.destinations, ["email", "accounting"]);
    let mut shop = Shop::new("");
    shop.run(Service::for_policy(Arc::new(policy), options));
    shop.buy(1, "");
    for destination in ["email", "second"] {
        shop.run(Service::AddBuyerEmail { destination: destination.into(), next: 0 });
        assert_eq!(shop.sale.policy().destinations, ["email", "accounting"]);
    }
    assert!(shop.sale.position("email").unwrap().next < shop.sale.outbox_len());
}

#[test]
fn contradictions_are_refused() {
    for (text, error) in [
        ("returns = { until = 'end', refund_tiers = [{ before = '1 h' }] }", "cannot be combined"),
        ("waiting_list = { notify_only = true, reserve_for = '1 h' }", "reserves nothing"),
        ("notifications = 'email'\nbuyer_email = false", "lists email"),
    ] {
        assert!(parse(text, safe()).unwrap_err().contains(error), "{text}");
    }
}

#[test]
fn grace_period_is_on_unless_it_is_turned_off() {
    for (terms, days) in [("'7 days'", 3), ("'2 days'", 2), ("'44 days'", 1), ("'7 days', grace = '0 s'", 0)] {
        let text = format!("bank_transfer = {{ account_holder = 'A', iban = '12345678', pay_within = {terms} }}");
        assert_eq!(parse(&text, safe()).unwrap().0.bank_transfer.unwrap().grace_ms, days * DAY_MS);
    }
}

#[test]
fn group_tickets_cannot_be_returned_unless_that_is_chosen() {
    let text = |rest: &str| format!("groups = {{ types = 'adult', buyers = 2, within = '1 h'{rest} }}");
    let (old, old_options) = parse(&text(""), PolicyDefaults::default()).unwrap();
    let (chosen, chosen_options) = parse(&text(", returnable = true"), safe()).unwrap();
    for (rest, defaults, is_refunded) in [
        ("", safe(), false),
        (", returnable = true", safe(), true),
        ("", safe().kept_by(&old, &old_options), true),
        (", returnable = false", safe().kept_by(&old, &old_options), false),
        ("", safe().kept_by(&chosen, &chosen_options), false),
    ] {
        let mut shop = Shop::new("");
        let (policy, options) = parse(&text(rest), defaults).unwrap();
        shop.run(Service::for_policy(Arc::new(policy), options));
        let order = shop.buy(1, "");
        assert_eq!(shop.refund(order, &[]).is_ok(), is_refunded, "{rest}");
    }
}

#[test]
fn scheduled_sale_waits_for_its_prices_unless_partners_set_them() {
    use onsale_core::rejection::Phase;
    use onsale_core::venue::{SectionPlan, Venue};
    use onsale_domain::command::Command;

    for (text, phase) in [("transfer = 'gift'", Phase::Announced), ("open_without_prices = true", Phase::Open)] {
        let venue = Venue { sections: vec![SectionPlan::General { capacity: 10, category: 0 }] };
        let mut shop = Shop::new("");
        shop.sale = onsale_domain::Sale::new(&venue, Default::default(), 1, super::shop::NEWEST_LEVEL).unwrap();
        let mut phase_after = |after_ms: u64, command: Command<'static>| {
            shop.now_ms = START_MS - DAY_MS + after_ms;
            shop.run(command);
            shop.sale.phase()
        };
        let (policy, options) = parse(text, safe()).unwrap();
        phase_after(1, Service::for_policy(Arc::new(policy), options).into());
        let schedule = onsale_domain::event::schedule::Schedule {
            sale_opens_at_ms: Some(START_MS - DAY_MS + 10),
            ..Default::default()
        };
        assert_eq!(phase_after(2, Service::SetSchedule { schedule }.into()), Phase::Announced);
        assert_eq!(phase_after(20, Command::ExpireHolds), phase);
        let prices =
            onsale_core::orders::PriceList { list: onsale_core::price::List::plain(&[10]), source: String::new() };
        assert_eq!(phase_after(30, Command::SetPrices(Arc::new(prices))), Phase::Open);
    }
}

#[test]
fn earlier_event_keeps_its_openings_and_the_codes_of_its_gifts() {
    let read = |text, defaults| {
        let (_, options) = parse(text, defaults).unwrap();
        [options.opening_needs_prices, options.hides_given_codes]
    };
    let earlier = || safe().kept_by(&Policy::default(), &EventOptions::default());
    assert_eq!([read("transfer = 'gift'", safe()), read("transfer = 'gift'", earlier())], [[true; 2], [false; 2]]);
    assert_eq!(read("open_without_prices = false\ngiver_sees_codes = false", earlier()), [true; 2]);
}
