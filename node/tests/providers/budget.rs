//! Tests the request budget, which keeps nodes within a provider's rate limits, against a rate-limited mock Stripe. The
//! slow tests print the results for the benchmarks page.

use std::thread::{scope, sleep};
use std::time::{Duration, Instant};

use onsale_payments::account::wire::Message;
use onsale_proto::channel::v1::admission_service_client::AdmissionServiceClient;
use onsale_proto::channel::v1::{JoinManyRequest, Payment};
use onsale_tools::local::api::time_in;
use serde_json::json;

use crate::providers::browser;
use crate::providers::fixture::Venue;
use crate::providers::limits::PER_ENDPOINT;
use crate::providers::mock_apis::stripe;
use crate::providers::test_env::wait_for;
use crate::support::nodes::{FAR_AHEAD, close_lobby};

/// Buyers open their links at even intervals, and each must reach the provider. Returns their sorted waiting times.
fn open_links(venue: &Venue, buyers: &[Payment], gap: Duration) -> Vec<Duration> {
    let mut waits: Vec<_> = scope(|threads| {
        let visits = buyers.iter().map(|payment| {
            sleep(gap);
            threads.spawn(move || {
                let start = Instant::now();
                assert_eq!(venue.visit(payment, &Message::default()).status, 303);
                start.elapsed()
            })
        });
        let visits: Vec<_> = visits.collect();
        visits.into_iter().map(|it| it.join().unwrap()).collect()
    });
    waits.sort();
    waits
}

#[test]
fn a_burst_of_buyers_waits_and_opens_no_breaker() {
    let venue = Venue::open("stripe", 1);
    venue.env.server.limits.enable();
    open_links(&venue, &venue.start_payments(100), Duration::ZERO);
    let refused = u64::from(venue.env.server.limits.refused());
    wait_for("every 429 is counted", || (venue.metric("onsale_provider_rate_limited_total") >= refused).then_some(()));
    let deferred = venue.metric("onsale_breaker_deferred_calls_total{kind=\"payment\"}");
    assert_eq!(deferred, 0);
    assert_eq!(venue.env.server.store().trades.len(), 100);
}

#[test]
fn waiting_rooms_on_three_nodes_share_the_accounts_budget() {
    let venue = Venue::start("stripe", 3);
    let api = venue.local.api();
    for &event_id in &venue.events {
        let (lobby, opening) = (time_in(Duration::ZERO), time_in(FAR_AHEAD));
        let times = format!("--lobby-at {lobby} --opens-at {opening}");
        venue.ctl(&format!("queue enable {event_id} {times}"));
        wait_for("the visitors join", || {
            let visitors = (1..=1_000_u128).map(|it| it.to_be_bytes().to_vec().into()).collect();
            let mut request = tonic::Request::new(JoinManyRequest { event_id, visitors, ..Default::default() });
            request.metadata_mut().insert("authorization", format!("Bearer {}", venue.partner_key).parse().unwrap());
            let node = format!("http://{}", venue.local.partner_addresses()[0]);
            let join = async {
                let mut client = AdmissionServiceClient::connect(node).await.unwrap();
                client.join_many(request).await
            };
            venue.env.runtime.block_on(join).ok()?;
            (api.queue(event_id).unwrap().joined == 1_000).then_some(())
        });
        close_lobby(&api, event_id);
    }
    // The account's budget allows 20 admissions a second in total, split among the rooms that are admitting.
    let admits = |event: &u64, per_s: f64| {
        let room = api.queue(*event).unwrap();
        room.released > 0 && (room.outflow_target_per_s - per_s).abs() < 0.1
    };
    let all_admit = |events: &[u64], per_s| events.iter().all(|it| admits(it, per_s)).then_some(());
    wait_for("each admits a third", || all_admit(&venue.events, 20.0 / 3.0));
    api.pause_queue(venue.events[0]).unwrap();
    wait_for("the others admit half", || all_admit(&venue.events[1..], 10.0));
}

#[test]
#[ignore = "slow: opens 5,000 payments, on one node and on three"]
fn benchmark_buyers_with_5000_payments_open() {
    for nodes in [1, 3] {
        let venue = Venue::open("stripe", nodes);
        for _ in 0..100 {
            open_links(&venue, &venue.start_payments(50), Duration::ZERO);
        }
        venue.env.server.limits.enable();
        let polls = || venue.metric("onsale_provider_requests_total{priority=\"poll\"}");
        let (buyers, polls_before) = (venue.start_payments(800), polls());
        // 20 buyers arrive per second.
        let waits = open_links(&venue, &buyers, Duration::from_millis(50));
        let (polls, refused) = (polls() - polls_before, venue.env.server.limits.refused());
        let (p50, p99) = (waits[waits.len() / 2], waits[waits.len() * 99 / 100]);
        println!("{nodes} nodes: no error page, p50 {p50:?}, p99 {p99:?}, {polls} polls, {refused} HTTP 429");
        let events = venue.events.iter();
        let open = events.map(|it| venue.local.api().payments(*it).unwrap().open);
        assert_eq!(open.sum::<u32>(), 5_800);
        assert!(polls > 0);
    }
}

#[test]
#[ignore = "slow: refunds 900 orders at Stripe's rate, on one node and on three"]
fn benchmark_refunds_of_cancelled_events() {
    const ORDERS: usize = 900;
    for nodes in [1, 3] {
        let venue = &Venue::open("stripe", nodes);
        let (server, api) = (&venue.env.server, venue.local.api());
        let buy = |payment: &Payment| {
            let page = venue.visit(payment, &Message::default());
            assert!(venue.env.pay(&browser::next_step(&page).unwrap()));
            assert_eq!(venue.deliver(&venue.env.webhook()), 200);
        };
        let payments = venue.start_payments(ORDERS);
        scope(|threads| {
            for part in payments.chunks(50) {
                threads.spawn(move || part.iter().for_each(buy));
            }
        });
        server.limits.enable();
        let start = Instant::now();
        for event in &venue.events {
            venue.ctl(&format!("returns cancel-event {event} --name Concert"));
        }
        scope(|threads| {
            // Stripe sends a webhook for every refunded charge, and handling it costs a request too.
            for refund in 0..ORDERS {
                let trade = wait_for("a refund is made", || Some(server.store().refunds.get(refund)?.trade));
                let webhook =
                    stripe::event(&server.store(), json!({ "object": "charge", "id": format!("ch_{trade:06}") }));
                threads.spawn(move || assert_eq!(venue.deliver(&webhook), 200));
            }
        });
        wait_for("nothing is owed", || {
            let is_settled = |event: &u64| api.payments(*event).unwrap().owing == 0;
            venue.events.iter().all(is_settled).then_some(())
        });
        let per_s = ORDERS as f64 / start.elapsed().as_secs_f64();
        println!("{nodes} nodes: {per_s:.1} refunds/s, {} HTTP 429", server.limits.refused());
        assert_eq!(server.store().refunds.len(), ORDERS);
        assert!(per_s >= 0.8 * PER_ENDPOINT);
    }
}
