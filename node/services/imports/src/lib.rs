//! Checks spreadsheets, and imports their rows into events. `docs/organiser/import.md` is the manual.
//!
//! ```text
//!   request ─► file ─► orders, lists ─► changes ─► commit
//!               │           │              │          sends them to the events, in one transaction
//!               │           │              └─ tried on copies of the sales
//!               │           └─ read `cells`, and find `seats` and `corrections`
//!               └─ gives the `columns` their `fields`, and finds each row's performance by its `dates`
//!   report: the preview, the counts and the errors of all these steps
//! ```

mod cells;
mod changes;
mod columns;
mod commit;
mod corrections;
mod dates;
mod fields;
mod file;
mod lists;
pub mod members;
mod orders;
mod seats;
mod status;
#[cfg(test)]
mod tests;

use onsale_api::imports::{ImportKind, ImportReport};
use onsale_api::problem::Problem;

pub use self::changes::{Changes, Event, Seller};
pub use self::file::{File, Performance};
pub use self::lists::{promo_codes, refuse_voucher_keys, screen_codes, seat_list};

/// Validates a file and returns the changes that it would make. `events` must be those of [`File::events`].
pub fn check(mut file: File, events: Vec<Event>, seller: Seller) -> Result<(ImportReport, Changes), Problem> {
    let mut changes = Changes::new(seller);
    let mut report = std::mem::take(&mut file.report);
    for event in &events {
        event.sale.check_no_import().map_err(Problem::rejected)?;
    }
    match file.query.kind {
        ImportKind::HouseSeats => lists::house_seats(&file, &events, &mut changes, &mut report),
        ImportKind::Vouchers => lists::vouchers(&file, &events, &mut changes, &mut report),
        ImportKind::Guests | ImportKind::Orders | ImportKind::SeasonTickets => {
            orders::read(&file, &events, &mut changes, &mut report)
        }
        ImportKind::PromoCodes => {}
    }
    changes.dry_run(events, &mut report);
    Ok((report.finish(), changes))
}
