//! The trait of an event's read-only queries, which can be encoded and sent to its leader. `command::queries` lists
//! them.

use onsale_core::rejection::Rejection;
use onsale_core::stored::Stored;

use crate::sale::Sale;

pub trait EventQuery: Stored {
    /// Differs from the numbers of the organiser's queries, which use the same call.
    const NUMBER: u32;
    type Output: Stored;

    fn run(&self, sale: &Sale, now_ms: u64) -> Result<Self::Output, Rejection>;

    /// Decodes a result of `Sale::answer`.
    fn decode(bytes: &[u8]) -> Option<Result<Self::Output, Rejection>> {
        let (output, rejection) = <(Option<Self::Output>, Option<Rejection>)>::from_bytes(bytes)?;
        output.map(Ok).or(rejection.map(Err))
    }
}
