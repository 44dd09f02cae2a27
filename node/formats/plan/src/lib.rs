//! Reads, validates, writes and generates seating plans in the JSON format of seats.pretix.eu.
//!
//! An import produces a sale's inventory (`onsale_core::venue::Venue`) and the `SeatMap` that partners draw, or fails as a
//! whole with the location of the error. The crate does no I/O and knows nothing about events: callers pass it bytes.
//!
//! **Plans without extensions work unchanged.** A zone's rows form one section, however far apart they are. Rows with
//! the same label stay separate. Categories are listed from most to least expensive. Naming conventions express the
//! features that the format lacks:
//!
//! - *Attributes* go in brackets after a category's name, separated by commas: `Category I [wheelchair]`,
//!   `[companion]`, `[restricted view]` or `[blocked]`. The rest of the name is the price category. A category called
//!   `blocked` or `not available` blocks its seats.
//! - A *standing area* is an area of any shape with a text like `Standing West [standing 1650: Category V]`. The
//!   category defaults to the cheapest. The area becomes a separate section, after its zone's seats.
//! - The *stage* is the point that the best seats are closest to. Unless the caller sets it, it is the centre of the
//!   area whose text or zone name best matches a word for stage, pitch or screen in about twenty languages. The
//!   fallback is the middle of the plan. The report states which was used.
//!
//! Three fields extend the format for cases where inference would be wrong: a seat's `aisle_after`, an area's `stage`
//! and the plan's `wheelchair_marks`. `Plan::for_pretix` removes them. `to_plan_json` converts sketches and seat lists to plans.
//!
//! **A seat's ID** is its `uuid`, or else its `seat_guid`. Duplicates of either are rejected, even if the uuids are
//! unique, because people and other systems look seats up by guid. With `dedupe`, a seat uses the first of the two that
//! is unique, or else an ID that is derived from its position and labels instead of from file order.

mod adjacency;
mod auditorium;
mod bands;
mod bowl;
mod convention;
mod convert;
mod error;
mod export;
mod identity;
pub mod labels;
mod layout;
mod model;
pub mod names;
mod normalise;
mod parse;
pub mod products;
mod report;
pub mod revision;
pub mod seat_list;
mod sketch;
pub mod slots;
mod stage;
mod theatre;
mod wheelchairs;

use std::collections::BTreeMap;

pub use bowl::{BOWL_SEATS_MAX, bowl};
pub use error::{PlanError, toml_error};
pub use layout::{LayoutError, layout_bytes, layout_from_bytes, pack, unpack, unpack_with_products};
pub use model::{Area, Category, Plan, Point, Row, Seat, Shape, Size, Zone};
pub use normalise::{Normalised, normalise};
use onsale_core::ids::SeatRef;
use onsale_core::venue::Venue;
use onsale_proto::channel::v1::SeatMap;
pub use report::{Duplicate, Renamed, Report};
pub use sketch::{non_empty, to_plan_json};
pub use stage::{Stage, StageChoice};
pub use theatre::theatre;
pub use wheelchairs::WheelchairMarks;

/// The size limit of a plan file.
pub const BYTES_MAX: usize = 64 << 20;

/// A stadium of 20,000 places; equals `bowl(20_000)`.
pub const BOWL: &[u8] = include_bytes!("../assets/plans/bowl.json");

/// A theatre of some 600 seats; equals `theatre()`.
pub const THEATRE: &[u8] = include_bytes!("../assets/plans/theatre.json");

#[derive(Clone, Debug)]
pub struct Options {
    /// Whether to replace duplicate seat IDs instead of rejecting the plan.
    pub dedupe: bool,
    /// The focal point, which the best seats are closest to.
    pub stage: Option<StageChoice>,
    /// Focal points that override `stage`, by section name.
    pub section_focals: BTreeMap<String, Point>,
    /// The limit on the number of seats, and on the number of rows. Parsing stops as soon as it is exceeded.
    pub seats_max: u32,
    /// Whether to reject a standing area that names no category, if the plan has several.
    pub requires_category: bool,
    /// Whether to reject other tools' marks of wheelchair places, unless the plan or the next option says what they are.
    pub requires_wheelchair_choice: bool,
    pub wheelchair_marks: Option<WheelchairMarks>,
}

impl Default for Options {
    fn default() -> Self {
        Options {
            dedupe: false,
            stage: None,
            section_focals: BTreeMap::new(),
            seats_max: 200_000,
            requires_category: false,
            requires_wheelchair_choice: false,
            wheelchair_marks: None,
        }
    }
}

#[derive(Clone, Debug)]
pub struct Imported {
    pub venue: Venue,
    pub seat_map: SeatMap,
    /// Seats that the plan marks as not for sale. The caller must block them before the sale opens.
    pub blocked: Vec<SeatRef>,
    pub report: Report,
}

pub fn read(bytes: &[u8], options: &Options) -> Result<Imported, PlanError> {
    let (mut plan, mut warnings) = parse::parse(bytes, options.seats_max)?;
    wheelchairs::resolve(&mut plan, &mut warnings, options)?;
    convert::convert(&plan, warnings, options)
}

/// Returns the JSON of a plan that imports as this seat map, without its retired seats and sections.
pub fn write(seat_map: &SeatMap) -> Vec<u8> {
    export::export(&revision::compact(seat_map)).to_json()
}
