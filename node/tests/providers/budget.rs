//! The request budget on real nodes, against the Stripe twin with rate limits. The slow tests print the benchmarks'
//! figures.

use std::thread::{scope, sleep};
use std::time::{Duration, Instant};

use payments::account::wire::Message;
use proto::channel::v1::admission_service_client::AdmissionServiceClient;
use proto::channel::v1::{JoinManyRequest, Payment};
use serde_json::json;
use tools::local::api::moment_in;

use crate::providers::browser;
use crate::providers::limits::PER_ENDPOINT;
use crate::providers::stage::until;
use crate::providers::twins::stripe;
use crate::providers::venue::Venue;
use crate::support::nodes::{FAR_AHEAD, close_lobby};

/// Buyers open their links at even intervals, and each must reach the provider. Returns their sorted waiting times.
fn arrive(venue: &Venue, buyers: &[Payment], gap: Duration) -> Vec<Duration> {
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
    venue.stage.server.limits.switch_on();
    arrive(&venue, &venue.start_payments(100), Duration::ZERO);
    let refused = u64::from(venue.stage.server.limits.refused());
    until("every 429 is counted", || {
        (venue.metric("onsale_provider_rate_limited_total") >= refused).then_some(())
    });
    assert_eq!(
        venue.metric("onsale_breaker_deferred_calls_total{kind=\"payment\"}"),
        0
    );
    assert_eq!(venue.stage.server.books().trades.len(), 100);
}

#[test]
fn waiting_rooms_on_three_nodes_share_what_the_account_can_take() {
    let venue = Venue::announce("stripe", 3);
    let api = venue.local.api();
    for &event_id in &venue.events {
        let (lobby, opening) = (moment_in(Duration::ZERO), moment_in(FAR_AHEAD));
        venue.ctl(&format!(
            "queue enable {event_id} --lobby-at {lobby} --opens-at {opening}"
        ));
        until("the visitors join", || {
            let visitors = (1..=1_000_u128)
                .map(|it| it.to_be_bytes().to_vec().into())
                .collect();
            let mut request = tonic::Request::new(JoinManyRequest {
                event_id,
                visitors,
                ..Default::default()
            });
            request.metadata_mut().insert(
                "authorization",
                format!("Bearer {}", venue.partner_key).parse().unwrap(),
            );
            let node = format!("http://{}", venue.local.partner_addresses()[0]);
            let join = async {
                AdmissionServiceClient::connect(node)
                    .await
                    .unwrap()
                    .join_many(request)
                    .await
            };
            venue.stage.runtime.block_on(join).ok()?;
            (api.queue(event_id).unwrap().joined == 1_000).then_some(())
        });
        close_lobby(&api, event_id);
    }
    let admits = |event: &u64, per_s: f64| {
        let room = api.queue(*event).unwrap();
        room.released > 0 && (room.outflow_target_per_s - per_s).abs() < 0.1
    };
    until("each admits a third", || {
        venue
            .events
            .iter()
            .all(|it| admits(it, 20.0 / 3.0))
            .then_some(())
    });
    api.pause_queue(venue.events[0]).unwrap();
    until("the others admit half", || {
        venue.events[1..]
            .iter()
            .all(|it| admits(it, 10.0))
            .then_some(())
    });
}

#[test]
#[ignore = "slow: opens 5,000 payments, on one node and on three"]
fn benchmark_buyers_with_5000_payments_open() {
    for nodes in [1, 3] {
        let venue = Venue::open("stripe", nodes);
        for _ in 0..100 {
            arrive(&venue, &venue.start_payments(50), Duration::ZERO);
        }
        venue.stage.server.limits.switch_on();
        let polls = || venue.metric("onsale_provider_requests_total{priority=\"poll\"}");
        let (buyers, polls_before) = (venue.start_payments(800), polls());
        let waits = arrive(&venue, &buyers, Duration::from_millis(50));
        let (polls, refused) = (polls() - polls_before, venue.stage.server.limits.refused());
        println!(
            "{nodes} nodes: no error page, p50 {:?}, p99 {:?}, {polls} polls, {refused} HTTP 429",
            waits[400], waits[792]
        );
        let open = venue
            .events
            .iter()
            .map(|it| venue.local.api().payments(*it).unwrap().open);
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
        let (server, api) = (&venue.stage.server, venue.local.api());
        let buy = |payment: &Payment| {
            assert!(
                venue
                    .stage
                    .pay(&browser::next(&venue.visit(payment, &Message::default())).unwrap())
            );
            assert_eq!(venue.deliver(&venue.stage.news()), 200);
        };
        let payments = venue.start_payments(ORDERS);
        scope(|threads| {
            for part in payments.chunks(50) {
                threads.spawn(move || part.iter().for_each(buy));
            }
        });
        server.limits.switch_on();
        let start = Instant::now();
        for event in &venue.events {
            venue.ctl(&format!("returns cancel-event {event} --name Concert"));
        }
        scope(|threads| {
            // Stripe reports every refunded charge, and reading it takes a request too.
            for refund in 0..ORDERS {
                let trade = until("a refund is made", || {
                    Some(server.books().refunds.get(refund)?.trade)
                });
                let webhook = stripe::event(
                    &server.books(),
                    json!({ "object": "charge", "id": format!("ch_{trade:06}") }),
                );
                threads.spawn(move || assert_eq!(venue.deliver(&webhook), 200));
            }
        });
        until("nothing is owed", || {
            venue
                .events
                .iter()
                .all(|it| api.payments(*it).unwrap().owing == 0)
                .then_some(())
        });
        let per_s = ORDERS as f64 / start.elapsed().as_secs_f64();
        println!(
            "{nodes} nodes: {per_s:.1} refunds/s, {} HTTP 429",
            server.limits.refused()
        );
        assert_eq!(server.books().refunds.len(), ORDERS);
        assert!(per_s >= 0.8 * PER_ENDPOINT);
    }
}
