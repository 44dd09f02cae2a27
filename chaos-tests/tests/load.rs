//! A smoke test of the load tests: each must run and report plausible numbers. Meaningful measurements need an idle
//! machine, a release build and `--bin load`.

use std::path::Path;
use std::rc::Rc;
use std::time::Duration;

use onsale_chaos_tests::load::curve;
use onsale_chaos_tests::load::fixture::Cluster;
use onsale_chaos_tests::load::soak;
use onsale_chaos_tests::load::storm::{self, Phases, Trigger};

const SEED: u64 = 1;
const CAPACITY_MIN_PER_S: f64 = 100.0;

fn seconds(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}

/// The tests share one cluster, because starting it takes longer than each of them.
#[test]
#[ignore = "slow: overloads three nodes"]
fn load_tests_run_on_three_nodes() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime");
    runtime.block_on(async {
        let executable = Path::new(env!("CARGO_BIN_EXE_load"));
        let (mut cluster, target) = Cluster::start(executable, 3).await.expect("a cluster");
        let target = Rc::new(target);

        // The load curve: offer a fifth of the measured capacity, and then four times as much.
        let factors = [0.2, 4.0];
        let mut reports = 0;
        let curve = curve::measure(&cluster, &target, SEED, seconds(1), &factors, &mut |_| reports += 1)
            .await
            .expect("a curve");
        eprintln!("{curve:?}");
        assert_eq!(reports, factors.len());
        assert!(curve.capacity_per_s > CAPACITY_MIN_PER_S);
        let [light, overload] = &curve.points[..] else {
            panic!("{} points", curve.points.len());
        };
        assert!(light.visitors.served > 0 && light.p50_ms > 0.0);
        assert!(overload.offered_per_s > 2.0 * curve.capacity_per_s);
        // Every visitor is accounted for, except for a few still in flight at the end.
        for point in &curve.points {
            let counts = point.visitors;
            let total = counts.served + counts.late + counts.refused + counts.sold_out;
            let total = total + counts.unknown + counts.not_taken;
            assert!(total <= counts.offered && total * 10 >= counts.offered * 9, "{counts:?}");
        }

        // The soak test: steady load, while the memory growth of each of the three nodes is measured.
        let soak = soak::measure(&cluster, &target, SEED, seconds(2), curve.capacity_per_s).await.expect("a soak");
        assert!(soak.slope_mib_per_h.len() == 3 && soak.goodput_per_s > 0.0, "{soak:?}");

        // The retry storm: kill the leader under load. The rate is fixed, because a share of the measured capacity
        // would overload a machine that has become busier since.
        let per_s = CAPACITY_MIN_PER_S;
        let times = Phases { base_load: storm::BASE_LOAD, before: seconds(2), trigger: seconds(3), after: seconds(12) };
        let trigger = Trigger::LeaderKilled;
        let storm = storm::measure(&mut cluster, &target, SEED, trigger, times, per_s).await.expect("a storm");
        eprintln!("{storm:?}");
        assert!(storm.visitors.retried > 0, "no call was retried: {storm:?}");
        assert!(storm.worst_per_s < storm.before_per_s);
        let counts = storm.visitors;
        assert!(counts.served * 10 >= counts.offered * 9, "{storm:?}");
    });
}
