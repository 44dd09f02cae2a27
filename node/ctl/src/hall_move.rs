//! `onsale ctl events relocate`: moves an event and its buyers to another hall. A *party* is an order or a hold
//! that needs new seats. Without `--confirm`, the node only proposes them.

use std::fmt::Write as _;
use std::time::Duration;

use anyhow::Context as _;
use onsale_api::hall_move::{AssignedParty, HallMove, MoveToHall};

use crate::args::Relocate;
use crate::client::Client;
use crate::{Output, api, files, plans, tables, terminal};

const TIMEOUT: Duration = Duration::from_secs(120);

/// The part of a saved proposal that staff may have edited.
#[derive(serde::Deserialize)]
struct Proposal {
    parties: Vec<AssignedParty>,
}

pub(crate) fn relocate(client: &Client, args: Relocate) -> anyhow::Result<Output> {
    let mut request = MoveToHall {
        plan: args.plan.as_deref().map(plans::read_json).transpose()?,
        hall_id: args.hall.map(|hall| crate::revision::hall_id(client, &hall)).transpose()?,
        venue: args.venue,
        address: args.address.unwrap_or_default(),
        refund_until: args.refund_until,
        categories: args.category.into_iter().collect(),
        sections: args.section.into_iter().collect(),
        allow_worse_places: args.allow_worse_places,
        without_house_seats: args.without_house_seats,
        plan_version: args.confirm,
        preview: args.confirm.is_none(),
        ..MoveToHall::default()
    };
    if let Some(file) = args.assign {
        let text = files::read_text(&file, files::SAVED_BYTES_MAX)?;
        let saved: Proposal = serde_json::from_str(&text)
            .with_context(|| format!("{} is not a proposal. Save one with --json", file.display()))?;
        request.parties = saved.parties;
    }
    let venue = request.venue.clone();
    let result = client.with_timeout(TIMEOUT).send(&api::MoveToHall { event_id: args.event, body: request })?;
    terminal::warn(&result.warnings);
    let text = if result.applied {
        format!("the event has moved to {venue}; buyers can get a full refund until {}", result.refund_until)
    } else {
        describe(&result)?
    };
    Output::new(&result, text)
}

fn describe(proposal: &HallMove) -> anyhow::Result<String> {
    let mut table = tables::new_table(&["order", "from", "to", "note"]);
    for party in &proposal.parties {
        let name = party.order_number.map_or_else(|| format!("hold {}", party.id), |it| it.to_string());
        for ticket in &party.tickets {
            let notes = [
                ticket.is_wheelchair.then_some("wheelchair"),
                ticket.is_worse.then_some("worse place"),
                party.is_split.then_some("split"),
                party.obstacle.map(|it| it.explanation()),
            ];
            let note = tables::joined(notes.into_iter().flatten(), ", ");
            table.add_row([name.clone(), ticket.from_name.clone(), ticket.to_name.clone().unwrap_or_default(), note]);
        }
    }
    let mut text = format!("{table}\n");
    for (new, current) in proposal.categories.iter().filter(|(new, current)| new != current) {
        writeln!(text, "the new category {new} is sold as {current}")?;
    }
    if proposal.house_seats_lost > 0 {
        writeln!(text, "the new hall has no house seats. Block some in it, or add --without-house-seats")?;
    }
    match proposal.parties.iter().filter(|it| it.obstacle.is_some()).count() {
        0 => write!(text, "nothing was changed. To move, add --confirm {}", proposal.plan_version)?,
        stuck => write!(
            text,
            "orders and holds that cannot move: {stuck}. Try --category, --section, --allow-worse-places or --assign"
        )?,
    }
    Ok(text)
}
