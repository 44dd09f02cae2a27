//! Tests the fee that a platform takes through Stripe Connect.

use onsale_payments::account::{AccountConfig, Connect};
use onsale_proto::channel::v1::{Payment, PaymentState};
use onsale_server::config::Config;
use serde_json::Value::Null;
use serde_json::{Value, json};

use super::site::{Organiser, Site};
use super::{SAVE_ACCOUNT, TEST_ACCOUNT, form};
use crate::providers::mock_apis::{PUBLIC_URL, now_s};
use crate::providers::test_env::{TIMEOUT, TestEnv, wait_for};
use crate::released::fixture::Fixture;
use crate::released::release::{D47903F1, V0_4};
use crate::support::program::ONSALE;

/// Stores a Stripe Connect platform whose mock has one connected account.
fn add_platform(site: &Site) -> TestEnv {
    let env = TestEnv::new("stripe");
    env.server.store().connected = "acct_1";
    let mut platform = form(&env);
    platform["kind"] = json!("stripe_platform");
    site.ok(&site.operator, "PUT /v1/payment-accounts/platform", platform);
    env
}

/// Returns the form of the connected account, with a fee of 2.4% plus 0.30.
fn connected(organiser: &str) -> Value {
    let settings = json!({ "platform": "platform", "account_id": "acct_1", "fee_percent": 2.4, "fee_fixed": 30 });
    json!({ "kind": "stripe_connect", "organiser": organiser, "public_url": PUBLIC_URL, "settings": settings })
}

fn fees_sent(env: &TestEnv) -> Vec<String> {
    Vec::from_iter(env.server.store().trades.iter().map(|trade| {
        let mut fields = trade.request.split('&');
        let found = fields.find_map(|it| it.split_once("application_fee_amount%5D="));
        found.unwrap().1.to_owned()
    }))
}

/// Puts the Opera's connected account into the configuration file.
fn set_fee(config: &mut Config, env: &TestEnv, fee_fixed: i64) {
    let mut provider = env.config.clone();
    provider.organiser = Some("Opera".into());
    if let Some(AccountConfig::Stripe { connect, .. }) = &mut provider.account {
        *connect = Some(Connect { account: "acct_1".into(), fee_basis_points: 0, fee_fixed });
    }
    config.payment.providers = vec![provider];
}

/// Creates an event of the Opera that the first node does not lead, and returns it with the index of its leader.
fn event_elsewhere(site: &Site) -> (u64, usize) {
    wait_for("another node hosts an event", || {
        let event = site.organiser("Opera").event;
        let route = format!("GET /v1/events/{event}");
        let leader = site.ok(&site.operator, &route, Null)["leader"].as_u64()?;
        Some((event, site.local.index_of(leader).filter(|it| *it != 0)?))
    })
}

#[test]
fn node_without_a_replica_sends_the_fee_of_an_open_payment() {
    let env = TestEnv::new("stripe");
    env.server.store().connected = "acct_1";
    let mut base = Config::default();
    base.cluster.replicas = 1;
    set_fee(&mut base, &env, 100);
    let local = crate::support::nodes::start(3, base);
    let (mut site, opera, _) = Site::on(local, TestEnv::new("sandbox"));
    let (event, _) = event_elsewhere(&site);
    let open = site.start_payment(event, "").unwrap();

    for node in 0..3 {
        site.local.kill(node);
        let change = |it: &mut Config| set_fee(it, &env, 300);
        site.local.reconfigure(node, change).unwrap();
        site.local.restart(node).unwrap();
    }
    (0..3).for_each(|node| site.local.wait_ready(node, TIMEOUT).unwrap());
    site.pay(&env, &open);
    site.deliver(&env, &["stripe"]);
    assert_eq!(fees_sent(&env), ["100"]);
    let settlement = format!("GET /v1/events/{event}/ledger/settlement");
    let settlement = site.ok(&opera.key, &settlement, Null);
    assert_eq!(settlement["payouts"][0]["owed"], 2_500 - 100);
}

#[test]
fn open_payments_keep_their_fees_through_a_change_in_the_configuration() {
    let env = TestEnv::new("stripe");
    env.server.store().connected = "acct_1";
    let mut base = Config::default();
    set_fee(&mut base, &env, 100);
    let local = crate::support::nodes::start(1, base);
    let (mut site, opera, _) = Site::on(local, TestEnv::new("sandbox"));
    let start = |site: &Site| site.start_payment(opera.event, "").unwrap();
    let older = start(&site);
    site.buy(opera.event, &env, "stripe");
    let (newer, unreported) = (start(&site), start(&site));
    site.pay(&env, &unreported);

    site.local.kill(0);
    site.local.reconfigure(0, |it| set_fee(it, &env, 300)).unwrap();
    site.local.restart(0).unwrap();
    site.local.wait_ready(0, TIMEOUT).unwrap();
    for payment in [older, newer, start(&site)] {
        site.pay(&env, &payment);
    }
    site.deliver(&env, &["stripe"]);
    assert_eq!(fees_sent(&env), ["100", "100", "100", "100", "300"]);
    let settlement = format!("GET /v1/events/{}/ledger/settlement", opera.event);
    let settlement = site.ok(&opera.key, &settlement, Null);
    assert_eq!(settlement["payouts"][0]["owed"], 12_500 - 700);
}

#[test]
fn payments_keep_their_fees_through_changes_in_quick_succession() {
    let (site, opera, _) = Site::start(1, &[]);
    let env = add_platform(&site);
    site.ok(&site.operator, SAVE_ACCOUNT, connected("Opera"));
    // While a payment is open, an event looks at its accounts only once a second.
    let unopened = site.start_payment(opera.event, "").unwrap();
    let pay = |payment: &Payment| {
        site.pay(&env, payment);
        site.deliver(&env, &["platform"]);
        assert_eq!(site.state(opera.event, payment), PaymentState::Paid);
    };
    for next_percent in [4, 8, 0] {
        pay(&site.start_payment(opera.event, "").unwrap());
        let change = json!({ "settings": { "fee_percent": next_percent } });
        site.ok(&site.operator, SAVE_ACCOUNT, change);
    }
    pay(&unopened);

    assert_eq!(fees_sent(&env), ["90", "130", "230", "90"]);
    let settlement = format!("GET /v1/events/{}/ledger/settlement", opera.event);
    let settlement = site.ok(&opera.key, &settlement, Null);
    assert_eq!(settlement["payouts"][0]["owed"], 10_000 - 540);
}

#[test]
fn connected_account_pays_the_fee_that_the_operator_sets() {
    let (site, opera, club) = Site::start(1, &[]);
    let env = add_platform(&site);
    site.fails(&opera.key, SAVE_ACCOUNT, connected("Opera"), "only an operator");
    let account = site.ok(&site.operator, SAVE_ACCOUNT, connected("Opera"));
    assert_eq!(account["webhook_url"], format!("{PUBLIC_URL}/payments/platform/webhook"));
    site.fails(&opera.key, SAVE_ACCOUNT, json!({ "settings": { "fee_percent": 0 } }), "only an operator");
    site.fails(&site.operator, "PUT /v1/payment-accounts/club", connected("Club"), "already connected");
    site.fails(&site.operator, "DELETE /v1/payment-accounts/platform", Null, "connected accounts");
    site.ok(&opera.key, TEST_ACCOUNT, json!({}));
    assert!(site.start_payment(club.event, "platform").is_err());

    let payment = site.start_payment(opera.event, "").unwrap();
    site.pay(&env, &payment);
    site.deliver(&env, &["platform"]);
    assert_eq!(site.state(opera.event, &payment), PaymentState::Paid);
    // The fee is 2.4% of 25.00, plus 0.30.
    let request = env.server.store().trades[0].request.clone();
    assert!(request.contains("application_fee_amount%5D=90"), "{request}");

    site.fails(&site.operator, SAVE_ACCOUNT, json!({ "settings": { "account_id": "acct_2" } }), "another merchant");

    // The fee is posted, and the money stays the organiser's when the account is changed and deleted.
    let no_fee = json!({ "settings": { "fee_percent": 0 } });
    site.ok(&site.operator, SAVE_ACCOUNT, no_fee);
    let delete = "DELETE /v1/payment-accounts/opera?force=true&use_shared_accounts=true";
    assert_eq!(site.ok(&site.operator, delete, Null)["is_deleted"], true);
    let ledger = format!("/v1/events/{}/ledger", opera.event);
    let payout = || {
        let settlement = site.ok(&opera.key, &format!("GET {ledger}/settlement"), Null);
        ["owed", "in_own_accounts", "net"].map(|field| settlement["payouts"][0][field].clone())
    };
    assert_eq!(payout(), [2_410, 2_410, 0]);
    let holder = json!({ "account": "Opera", "holder": "platform" });
    site.ok(&site.operator, &format!("POST {ledger}/holders"), holder);
    assert_eq!(payout(), [2_410, 0, 2_410]);
}

#[test]
fn first_comparison_reads_the_fees_of_earlier_payments_from_stripe() {
    let (site, opera, _) = Site::start(1, &[]);
    let env = add_platform(&site);
    site.ok(&site.operator, SAVE_ACCOUNT, connected("Opera"));
    site.pay(&env, &site.start_payment(opera.event, "").unwrap());
    site.deliver(&env, &["platform"]);
    let charged_at_s = now_s();
    {
        let mut store = env.server.store();
        store.trades[0].request = store.trades[0].request.replace("fee_amount%5D=90", "fee_amount%5D=150");
        store.charged_at_s = Some(charged_at_s);
    }
    // The comparison itself begins after the payment.
    wait_for("a second passes", || (now_s() > charged_at_s + 1).then_some(()));
    let since = jiff::Timestamp::from_second(charged_at_s as i64 + 1).unwrap().to_string();
    site.ok(&opera.key, "POST /v1/payment-accounts/opera/compare", json!({ "since": since }));
    let settlement = format!("GET /v1/events/{}/ledger/settlement", opera.event);
    let owed = || site.ok(&opera.key, &settlement, Null)["payouts"][0]["owed"].take();
    wait_for("the ledger has Stripe's fee", || (owed() == 2_500 - 150).then_some(()));
}

#[test]
fn fee_cannot_change_while_an_event_is_unavailable() {
    let mut base = Config::default();
    base.cluster.replicas = 1;
    let local = crate::support::nodes::start(3, base);
    let (mut site, ..) = Site::on(local, TestEnv::new("sandbox"));
    let _env = add_platform(&site);
    site.ok(&site.operator, SAVE_ACCOUNT, connected("Opera"));
    let (_, host) = event_elsewhere(&site);
    site.local.kill(host);
    let change = json!({ "settings": { "fee_percent": 8 } });
    let reason = "the fee cannot change while event";
    site.fails(&site.operator, SAVE_ACCOUNT, change.clone(), reason);
    let list = site.ok(&site.operator, "GET /v1/payment-accounts", Null);
    assert_eq!(list["accounts"][0]["settings"]["fee_percent"], "2.4");

    site.local.restart(host).unwrap();
    wait_for("the fee changes", || (site.call(&site.operator, SAVE_ACCOUNT, change.clone()).0 == 200).then_some(()));
}

/// Runs `before` on release 0.4 at the log level of 0.3, which records no fee. Then migrates, and runs `after`.
fn through_migration<T>(
    before: impl FnOnce(&Site, &Organiser, &TestEnv) -> T,
    after: impl FnOnce(&Site, &Organiser, &TestEnv, T),
) {
    let directory = tempfile::tempdir().unwrap();
    let installed = directory.path().join("onsale");
    std::os::unix::fs::symlink(V0_4.program(), &installed).unwrap();
    let mut fixture = Fixture::start_program(D47903F1, "one-node", &installed);
    let archive_soon = |config: &mut Config| config.sale.archive_after_s = 1;
    fixture.local().reconfigure(0, archive_soon).unwrap();
    fixture.restart();
    // Stripe's adapter starts no payment that seems to be a day old.
    fixture.confirm_clock();
    let (mut site, opera, _) = Site::on(fixture.player.local, TestEnv::new("sandbox"));
    let env = add_platform(&site);
    site.ok(&site.operator, SAVE_ACCOUNT, connected("Opera"));
    let result = before(&site, &opera, &env);

    site.local.kill(0);
    std::fs::remove_file(&installed).unwrap();
    std::os::unix::fs::symlink(ONSALE, &installed).unwrap();
    site.local.restart(0).unwrap();
    site.local.wait_ready(0, TIMEOUT).unwrap();
    after(&site, &opera, &env, result);
}

#[test]
#[ignore = "upgrade: needs the programs of the releases"]
fn first_payment_of_an_event_keeps_its_fee_while_it_is_open_through_the_migration() {
    through_migration(
        |site, opera, _| site.start_payment(opera.event, "opera").unwrap(),
        |site, opera, env, payment| {
            let change = json!({ "settings": { "fee_percent": 8 } });
            site.ok(&site.operator, SAVE_ACCOUNT, change);
            site.pay(env, &payment);
            site.deliver(env, &["platform"]);
            assert_eq!(fees_sent(env), ["90"]);
            let settlement = format!("GET /v1/events/{}/ledger/settlement", opera.event);
            let settlement = site.ok(&opera.key, &settlement, Null);
            assert_eq!(settlement["payouts"][0]["owed"], 2_500 - 90);
        },
    );
}

/// An operator can change the fee of an account in the configuration file at any time, without an API call.
#[test]
#[ignore = "upgrade: needs the programs of the releases"]
fn migration_records_the_fee_of_an_archived_event() {
    let sell_and_archive = |site: &Site, opera: &Organiser, env: &TestEnv| {
        site.pay(env, &site.start_payment(opera.event, "opera").unwrap());
        site.deliver(env, &["platform"]);
        site.local.api().command(opera.event, "close").unwrap();
        let accounts = format!("GET /v1/events/{}/payment-accounts", opera.event);
        // A read would keep the event in memory, but this one does not.
        wait_for("the event is archived", || {
            (site.ok(&opera.key, &accounts, Null)["usage"] == json!({})).then_some(())
        });
    };
    through_migration(sell_and_archive, |site, opera, _, ()| {
        let postings = format!("GET /v1/events/{}/ledger/postings", opera.event);
        wait_for("the fee is posted", || {
            let postings = site.ok(&opera.key, &postings, Null).to_string();
            postings.contains("fee_income").then_some(())
        });
        let change = json!({ "settings": { "fee_percent": 8 } });
        site.ok(&site.operator, SAVE_ACCOUNT, change);
        let settlement = format!("GET /v1/events/{}/ledger/settlement", opera.event);
        let settlement = site.ok(&opera.key, &settlement, Null);
        assert_eq!(settlement["payouts"][0]["owed"], 2_500 - 90);
    });
}
