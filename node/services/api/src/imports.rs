//! The options and reports of imports from spreadsheets. `onsale_imports` carries them out.

mod history;
mod report;
mod request;

pub use self::history::*;
pub use self::report::*;
pub use self::request::*;
