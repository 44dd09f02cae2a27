//! Arguments of `onsale ctl plan`.

use std::path::PathBuf;

use clap::Subcommand;

#[derive(Subcommand, Debug)]
pub enum Plan {
    /// Validate a seating plan, and show a summary or the location of the first error.
    Check {
        /// Seating plan: a TOML sketch, a seat list (CSV or XLSX), or JSON in the format of seats.pretix.eu.
        file: PathBuf,
        /// Assign new IDs to seats with duplicate IDs, and list them.
        #[arg(long)]
        dedupe: bool,
        /// Focal point for best-available seats: a name in the plan, or X,Y.
        #[arg(long, value_name = "NAME|X,Y")]
        stage: Option<String>,
        /// What the seats are that have another tool's mark of a wheelchair place.
        #[arg(long, value_name = "wheelchair|ordinary")]
        wheelchair_marks: Option<onsale_plan::WheelchairMarks>,
    },
    /// Print a sketch or a seat list as a seating plan in JSON.
    Convert {
        /// A TOML sketch, a seat list (CSV or XLSX), or JSON in the format of seats.pretix.eu.
        file: PathBuf,
        /// Assign new IDs to seats with duplicate IDs.
        #[arg(long)]
        dedupe: bool,
        /// Leave out the fields that only Onsale reads.
        #[arg(long)]
        pretix: bool,
        /// What the seats are that have another tool's mark of a wheelchair place.
        #[arg(long, value_name = "wheelchair|ordinary")]
        wheelchair_marks: Option<onsale_plan::WheelchairMarks>,
    },
}
