//! Openraft's runtime in production: Tokio, with the ticks of all groups aligned.
//!
//! Each group ticks five times in a heartbeat, at a random phase, and waking a thread costs more than the tick.

use std::cell::OnceCell;
use std::time::Duration;

use openraft::impls::TokioRuntime as Tokio;
use openraft::{AsyncRuntime, Instant as _, OptionalSend};

type Instant = <Tokio as AsyncRuntime>::Instant;

/// Deadlines are rounded up to multiples of this interval.
const GRID: Duration = Duration::from_millis(25);
/// Shorter waits stay exact, so that a short heartbeat is not stretched.
const EXACT_WAIT_MAX: Duration = Duration::from_millis(20);

thread_local! {
    /// The first deadline. It is random, so different nodes do not start elections together.
    static ORIGIN: OnceCell<Instant> = const { OnceCell::new() };
}

fn align(deadline: Instant, now: Instant) -> Instant {
    if deadline <= now + EXACT_WAIT_MAX {
        return deadline;
    }
    let origin = ORIGIN.with(|origin| *origin.get_or_init(|| deadline));
    if deadline <= origin {
        return deadline;
    }
    let nanos = (deadline - origin).as_nanos();
    origin + Duration::from_nanos(nanos.next_multiple_of(GRID.as_nanos()) as u64)
}

#[derive(Debug)]
pub(crate) struct AlignedRuntime(Tokio);

impl AsyncRuntime for AlignedRuntime {
    type JoinError = tokio::task::JoinError;
    type JoinHandle<T: OptionalSend + 'static> = tokio::task::JoinHandle<T>;
    type Sleep = tokio::time::Sleep;
    type Instant = Instant;
    type TimeoutError = tokio::time::error::Elapsed;
    type Timeout<R, T: Future<Output = R> + OptionalSend> = tokio::time::Timeout<T>;
    type ThreadLocalRng = <Tokio as AsyncRuntime>::ThreadLocalRng;
    type Mpsc = <Tokio as AsyncRuntime>::Mpsc;
    type Watch = <Tokio as AsyncRuntime>::Watch;
    type Oneshot = <Tokio as AsyncRuntime>::Oneshot;
    type Mutex<T: OptionalSend + 'static> = <Tokio as AsyncRuntime>::Mutex<T>;

    /// Openraft's only long waits of this kind are its ticks.
    fn sleep_until(deadline: Instant) -> Self::Sleep {
        Tokio::sleep_until(align(deadline, Instant::now()))
    }

    fn sleep(duration: Duration) -> Self::Sleep {
        Tokio::sleep(duration)
    }

    fn spawn<T>(future: T) -> Self::JoinHandle<T::Output>
    where
        T: Future + OptionalSend + 'static,
        T::Output: OptionalSend + 'static,
    {
        Tokio::spawn(future)
    }

    fn timeout<R, F: Future<Output = R> + OptionalSend>(duration: Duration, future: F) -> Self::Timeout<R, F> {
        Tokio::timeout(duration, future)
    }

    fn timeout_at<R, F: Future<Output = R> + OptionalSend>(deadline: Instant, future: F) -> Self::Timeout<R, F> {
        Tokio::timeout_at(deadline, future)
    }

    fn is_panic(error: &Self::JoinError) -> bool {
        Tokio::is_panic(error)
    }

    fn thread_rng() -> Self::ThreadLocalRng {
        Tokio::thread_rng()
    }

    fn new(threads: usize) -> Self {
        AlignedRuntime(Tokio::new(threads))
    }

    fn block_on<F, T>(&mut self, future: F) -> T
    where
        F: Future<Output = T>,
    {
        self.0.block_on(future)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_waits_end_together_and_never_early() {
        let now = Instant::now();
        let aligned = |ms| (align(now + Duration::from_millis(ms), now) - now).as_millis();
        let waits = [30, 8, 22, 31, 49, 55, 56];
        assert_eq!(waits.map(aligned), [30, 8, 22, 55, 55, 55, 80]);
    }
}
