//! The geometry of a venue: sections, rows, seats and aisles. Names and labels are stored outside the domain.

/// A seat's attributes as bit flags.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Attributes(pub u8);

impl Attributes {
    /// A wheelchair place.
    pub const ACCESSIBLE: Attributes = Attributes(1);
    /// A seat for a wheelchair user's companion.
    pub const COMPANION: Attributes = Attributes(2);
    pub const RESTRICTED_VIEW: Attributes = Attributes(4);

    pub fn contains(self, other: Attributes) -> bool {
        self.0 & other.0 == other.0
    }
}

/// One seat. Positions are in tenths of the plan's unit, so that the domain needs no floats.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SeatPlan {
    pub x: i32,
    pub y: i32,
    /// The index of the price category, where 0 is the most expensive.
    pub category: u16,
    pub attributes: Attributes,
    /// An aisle (or the row's end) follows: the next seat of the row is not adjacent.
    pub aisle_after: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RowPlan {
    /// In physical order along the row.
    pub seats: Vec<SeatPlan>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SectionPlan {
    /// Rows of seats. Seat indexes continue from one row to the next.
    Seated {
        /// The point that the best seats are closest to, such as the stage.
        focal_x: i32,
        focal_y: i32,
        rows: Vec<RowPlan>,
    },
    /// General admission: a capacity, no seats.
    General { capacity: u32, category: u16 },
}

/// All sections of a sale. At most 65,535 sections, 10,000,000 seats in all.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Venue {
    pub sections: Vec<SectionPlan>,
}

impl Venue {
    /// Returns the number of price categories: the highest index in use, plus one.
    pub fn categories(&self) -> usize {
        let of_section = |section: &SectionPlan| match section {
            SectionPlan::General { category, .. } => Some(*category),
            SectionPlan::Seated { rows, .. } => rows.iter().flat_map(|row| &row.seats).map(|seat| seat.category).max(),
        };
        let last = self.sections.iter().filter_map(of_section).max();
        last.map_or(0, |last| usize::from(last).saturating_add(1))
    }
}

/// The maximum number of seats and standing places in a venue.
pub const SEATS_MAX: u32 = 10_000_000;

/// The reason why a sale cannot be created for a venue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum VenueError {
    TooManySections {
        sections: usize,
    },
    TooManySeats {
        max: u32,
    },
    /// A row has more than 65,535 seats.
    RowTooLong {
        section: u16,
        row: usize,
        seats: usize,
    },
    /// The sale's rules contradict themselves or the venue.
    RulesInvalid,
}

impl core::fmt::Display for VenueError {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        match self {
            VenueError::TooManySections { sections } => {
                write!(f, "the venue has {sections} sections, but the limit is 65,535")
            }
            VenueError::TooManySeats { max } => write!(f, "the venue has more than {max} seats"),
            VenueError::RowTooLong { section, row, seats } => {
                write!(f, "row {row} of section {section} has {seats} seats, more than 65,535")
            }
            VenueError::RulesInvalid => write!(f, "the rules of the sale are not valid"),
        }
    }
}

impl core::error::Error for VenueError {}

stored!(Venue: sections);
stored!(SectionPlan: 1 Seated { focal_x focal_y rows }, 2 General { capacity category });
stored!(RowPlan: seats);
stored!(SeatPlan: x y category attributes aisle_after);
