//! `onsale ctl events relocate`: moves an event and its buyers to another hall.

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
    if let Some(file) = args.plan {
        let json = serde_json::from_slice(&plans::read(&file)?);
        request.plan = Some(json.with_context(|| format!("{} is not valid JSON", file.display()))?);
    }
    if let Some(hall) = args.hall {
        request.hall_id = Some(crate::revision::hall_id(client, &hall)?);
    }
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
            let (to, note) =
                (ticket.to_name.clone().unwrap_or_default(), Vec::from_iter(notes.into_iter().flatten()).join(", "));
            table.add_row(vec![name.clone(), ticket.from_name.clone(), to, note]);
        }
    }
    let mut text = format!("{table}\n");
    for (new, own) in proposal.categories.iter().filter(|(new, own)| new != own) {
        writeln!(text, "the new category {new} is sold as {own}")?;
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
