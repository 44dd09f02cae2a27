//! Makes any panic in a simulation fail the run, although Tokio catches the panics of tasks. The deliberate panics of
//! poison pills are exempt.

use std::cell::RefCell;
use std::sync::Once;

use turmoil::Sim;

/// The prefix of the panic messages that `onsale_actors::Faults` injects.
const INJECTED_PREFIX: &str = "fault switch:";

thread_local! {
    static FIRST_PANIC: RefCell<Option<String>> = const { RefCell::new(None) };
}

/// Runs all hosts for one tick. Fails if anything on this thread has panicked since the last one.
pub fn step(sim: &mut Sim<'_>) -> Result<(), String> {
    static HOOK: Once = Once::new();
    HOOK.call_once(install_hook);
    sim.step().map_err(|error| error.to_string())?;
    FIRST_PANIC.take().map_or(Ok(()), Err)
}

fn install_hook() {
    let previous_hook = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        let text = panic.payload().downcast_ref::<String>().map(String::as_str);
        let text = text.or_else(|| panic.payload().downcast_ref::<&str>().copied());
        if !text.is_some_and(|text| text.starts_with(INJECTED_PREFIX)) {
            // The thread-local is gone while a thread exits, but its simulation is over by then.
            let _ = FIRST_PANIC.try_with(|first| {
                first.borrow_mut().get_or_insert_with(|| panic.to_string());
            });
        }
        previous_hook(panic);
    }));
}

#[cfg(test)]
mod tests {
    use super::*;

    fn step_with_panic(message: &'static str) -> Result<(), String> {
        let mut sim = turmoil::Builder::new().build();
        sim.host("node", move || async move {
            tokio::spawn(async move { panic!("{message}") });
            std::future::pending().await
        });
        step(&mut sim)
    }

    #[test]
    fn panic_in_detached_task_ends_the_run() {
        let error = step_with_panic("out of bounds").unwrap_err();
        assert!(error.contains("out of bounds"), "{error}");
    }

    #[test]
    fn poison_pill_does_not_end_the_run() {
        let result = step_with_panic("fault switch: change half");
        assert_eq!(result, Ok(()));
    }
}
