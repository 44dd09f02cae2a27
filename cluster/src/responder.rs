//! The responder that Raft receives with each proposal. It is a callback instead of a channel, so that no task has to
//! wait for each entry.

use openraft::RaftTypeConfig;
use openraft::raft::responder::Responder;

type Call<T> = Box<dyn FnOnce(Option<T>) + Send>;

/// Calls a function exactly once: with the result, or with `None` if Raft drops it, as when the replica stops.
pub struct Callback<T> {
    call: Option<Call<T>>,
}

impl<T> Callback<T> {
    /// `call` runs in Raft's tasks: it must not block.
    pub fn new(call: impl FnOnce(Option<T>) + Send + 'static) -> Self {
        Callback { call: Some(Box::new(call)) }
    }
}

impl<T> Drop for Callback<T> {
    fn drop(&mut self) {
        if let Some(call) = self.call.take() {
            call(None);
        }
    }
}

impl<C, T> Responder<C, T> for Callback<T>
where
    C: RaftTypeConfig,
    T: Send + 'static,
{
    fn on_complete(mut self, result: T) {
        if let Some(call) = self.call.take() {
            call(Some(result));
        }
    }
}
