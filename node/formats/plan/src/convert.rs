//! Converts a parsed plan into a sale's venue and the seat map for partners. All checks that involve more than one
//! field happen here. Any error fails the whole conversion.

mod categories;
mod section;
mod shapes;

use categories::Categories;
use onsale_core::venue::Venue;
use onsale_proto::channel::v1::SeatMap;
use section::SectionBuilder;

use super::error::{PlanError, invalid};
use super::model::{Plan, Point};
use super::report::{Report, Warnings};
use super::{Imported, Options, identity, stage};

/// The capacity limit of a sale, counting both seats and standing places.
const PLACES_MAX: u32 = 10_000_000;

pub(super) fn convert(plan: &Plan, mut warnings: Warnings, options: &Options) -> Result<Imported, PlanError> {
    let stage = stage::find(plan, options.stage.as_ref())?;
    let focal = Point::new(stage.x, stage.y);
    let mut report = Report { name: plan.name.clone(), stage, ..Report::default() };
    let categories = Categories::from_plan(plan, &mut warnings)?;
    let ids = identity::assign_ids(plan, options.dedupe, &mut report)?;
    let mut sections = SectionBuilder {
        options,
        focal,
        categories: &categories,
        ids: ids.into_iter(),
        report: &mut report,
        warnings: &mut warnings,
        built: Vec::new(),
        blocked: Vec::new(),
    };
    for (index, zone) in plan.zones.iter().enumerate() {
        sections.add_zone(index, zone)?;
    }
    let SectionBuilder { built, blocked, .. } = sections;
    if report.seats == 0 && report.standing == 0 {
        return Err(PlanError::Empty);
    }
    let places = report.seats.saturating_add(report.standing);
    if places > PLACES_MAX {
        return Err(invalid(
            "plan",
            format!("the plan has {places} seats and standing places, but the limit is {PLACES_MAX}"),
        ));
    }
    report.sections = built.len() as u32;
    report.categories = categories.list.len() as u32;
    report.blocked = blocked.len() as u32;
    let (stage, shapes) = shapes::shapes(plan, &report.stage, &mut warnings);
    report.warnings = warnings.messages();
    report.warnings_left_out = warnings.left_out;
    let (mut sections, plans): (Vec<_>, _) = built.into_iter().unzip();
    crate::products::read_names(&mut sections);
    let size = Point::new(plan.size.width, plan.size.height).rounded();
    Ok(Imported {
        venue: Venue { sections: plans },
        seat_map: SeatMap {
            name: plan.name.clone(),
            categories: categories.list,
            sections,
            width: size.x,
            height: size.y,
            stage,
            shapes,
            version: 0,
        },
        blocked,
        report,
    })
}

#[cfg(test)]
mod tests;
