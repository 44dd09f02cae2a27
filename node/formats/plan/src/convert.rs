//! A read plan into the venue of a sale and the layout for partners. All checks that need more than
//! one field happen here; whatever is found, nothing leaves half.

mod categories;
mod section;
mod shapes;

use domain::venue::Venue;
use proto::channel::v1::SeatMap;

use super::fault::PlanFault;
use super::model::{Plan, Point};
use super::report::{Report, Warnings};
use super::{Imported, Options, identity, stage};
use categories::Categories;
use section::Sections;

/// Places in rows and standing areas together: what a sale can hold.
const PLACES_MAX: u32 = 10_000_000;

pub(super) fn convert(
    plan: &Plan,
    mut warnings: Warnings,
    options: &Options,
) -> Result<Imported, PlanFault> {
    let stage = stage::find(plan, options.stage.as_ref())?;
    let focal = Point {
        x: stage.x,
        y: stage.y,
    };
    let mut report = Report {
        name: plan.name.clone(),
        stage,
        ..Report::default()
    };
    let categories = Categories::of(plan, &mut warnings)?;
    let ids = identity::identify(plan, options.dedupe, &mut report)?;
    let mut sections = Sections {
        options,
        focal,
        categories: &categories,
        ids: ids.into_iter(),
        report: &mut report,
        warnings: &mut warnings,
        made: Vec::new(),
        blocked: Vec::new(),
    };
    for (index, zone) in plan.zones.iter().enumerate() {
        sections.take(index, zone)?;
    }
    let Sections { made, blocked, .. } = sections;
    if report.seats == 0 && report.standing == 0 {
        return Err(PlanFault::Empty);
    }
    let places = report.seats.saturating_add(report.standing);
    if places > PLACES_MAX {
        return Err(invalid(
            "plan",
            format!(
                "the plan has {places} seats and standing places, but the limit is {PLACES_MAX}"
            ),
        ));
    }
    report.sections = made.len() as u32;
    report.categories = categories.layout.len() as u32;
    report.blocked = blocked.len() as u32;
    let (stage, shapes) = shapes::shapes(plan, &report.stage, &mut warnings);
    report.warnings = warnings.listed();
    report.warnings_left_out = warnings.left_out;
    let (sections, plans) = made.into_iter().unzip();
    let size = Point {
        x: plan.size.width,
        y: plan.size.height,
    };
    let size = size.rounded();
    Ok(Imported {
        venue: Venue { sections: plans },
        seat_map: SeatMap {
            name: plan.name.clone(),
            categories: categories.layout,
            sections,
            width: size.x,
            height: size.y,
            stage,
            shapes,
        },
        blocked,
        report,
    })
}

fn invalid(place: impl Into<String>, what: impl Into<String>) -> PlanFault {
    PlanFault::Invalid {
        place: place.into(),
        what: what.into(),
    }
}

#[cfg(test)]
mod tests;
