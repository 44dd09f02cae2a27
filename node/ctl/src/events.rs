//! `onsale ctl events`: creates, inspects and changes events, and controls their sales.

use std::path::Path;

use anyhow::{Context as _, Result, bail};
use onsale_api::operation::ClientOperation;
use onsale_api::performance::Details;
use onsale_api::requests::{ChangeRules, DecidePrices, MoveEvent, Note, ProposePrices, Rules, SeatList};
use onsale_api::responses::{Applied, EventSummary, Moved};
use onsale_api::section_status::NewSectionStatus;
use onsale_core::ids::SaleId;
use serde::Serialize;
use serde_json::value::RawValue;

use crate::args::{Create, Events, RuleChanges, Seats, SetRules};
use crate::catalogue::Catalogue;
use crate::client::Client;
use crate::section_status::set as set_status;
use crate::{Output, api, apply, errors, plans, problems, tables};

pub fn run(client: &Client, verb: Events, as_json: bool) -> Result<Output> {
    match verb {
        Events::List { problems: true } => Output::rendered(&problems::list(client)?, tables::problems),
        Events::List { problems: false } => {
            let list = client.send(&api::list_events())?;
            let catalogue = Catalogue::read_if(client, !as_json);
            Output::new(&list, tables::events(&list, &catalogue))
        }
        Events::Create(create) => run_create(client, create),
        Events::Copy { event, copy } => crate::series::copy(client, event, &copy),
        Events::Relocate(args) => crate::hall_move::relocate(client, *args),
        Events::Revise(args) => crate::revision::revise(client, args),
        Events::Capacity { event, section, places, dry_run } => {
            crate::revision::set_capacity(client, event, section, places, dry_run)
        }
        Events::Apply(apply) => apply::run(client, apply, as_json),
        Events::Online(args) => crate::online::run(client, args),
        Events::CloseSections(args) => set_status(client, args, NewSectionStatus::Closed, None),
        Events::ReopenSections(args) => set_status(client, args, NewSectionStatus::Open, None),
        Events::CancelSections { selection, keep_passes, refund_passes, yes: _ } => {
            let keep_passes = (keep_passes || refund_passes).then_some(keep_passes);
            set_status(client, selection, NewSectionStatus::Cancelled, keep_passes)
        }
        Events::Show { event } => {
            let summary = client.send(&api::get_event(event))?;
            let mut displayed = summary.clone();
            if !as_json && summary.phase == "closed" && is_cancelled(client, event) {
                displayed.phase = "cancelled".into();
            }
            Output::new(&summary, tables::event(&displayed))
        }
        Events::Change(change) => crate::performance::change(client, change),
        Events::Listing(edit) => crate::listing::run(client, edit),
        Events::Delete { event } => {
            client.execute(&api::DeleteEvent { event_id: event })?;
            Ok(Output::done(&format!("event {event} was deleted")))
        }
        Events::Open { event, without_prices } => {
            let open = api::OpenSale { event_id: event, query: api::OpenQuery { without_prices } };
            change_phase(client, event, "open", &open, "the sale is open")
        }
        Events::Pause { event } => {
            change_phase(client, event, "pause", &api::PauseSale { event_id: event }, "the sale is paused")
        }
        Events::Resume { event } => {
            change_phase(client, event, "resume", &api::ResumeSale { event_id: event }, "the sale is open again")
        }
        Events::Close { event } => {
            change_phase(client, event, "close", &api::CloseSale { event_id: event }, "the sale is closed")
        }
        Events::Reopen { event } => {
            change_phase(client, event, "reopen", &api::ReopenSale { event_id: event }, "the test sale was reset")
        }
        Events::Release { event } => {
            client.execute(&api::UnfreezeSale { event_id: event })?;
            Ok(Output::done(&format!("event {event} is no longer frozen")))
        }
        Events::Move { event, to } => {
            let moved = client.send(&api::MoveEvent { event_id: event, body: MoveEvent { group: to } })?;
            let is_same_group = moved.from_group == moved.to_group;
            Ok(Output::new(&moved, moved_text(&moved))?.unchanged_if(is_same_group, "no move was needed"))
        }
        Events::Seats { event } => Output::rendered(
            &client.send(&api::GetLayout { event_id: event, query: Default::default() })?,
            tables::layout,
        ),
        Events::Block { event, seats, purpose } => block(client, event, seat_list(seats, purpose)),
        Events::Unblock { event, seats, purpose } => unblock(client, event, seat_list(seats, purpose)),
        Events::Blocked { event } => {
            Output::rendered(&client.send(&api::ListBlockedSeats { event_id: event })?, tables::blocked)
        }
        Events::Note { event, note } => {
            Output::applied(&client.send(&api::SetNote { event_id: event, body: Note { note } })?, "note saved")
        }
        Events::Forecast { event } => {
            Output::rendered(&client.send(&api::GetForecast { event_id: event })?, tables::forecast)
        }
        Events::Recommendations { event } => {
            Output::rendered(&client.send(&api::ListRecommendations { event_id: event })?, tables::recommendations)
        }
        Events::ProposePrices { event, categories } => Output::rendered(
            &client.send(&api::ProposePrices { event_id: event, body: ProposePrices { categories } })?,
            tables::price_proposal,
        ),
        Events::DecidePrices { event, proposal, approve, refuse: _ } => {
            let body = DecidePrices { proposal_id: proposal, approve };
            Output::rendered(&client.send(&api::DecidePrices { event_id: event, body })?, tables::price_decision)
        }
        Events::Rules(SetRules { event, rules }) => set_rules(client, event, rules),
    }
}

fn moved_text(moved: &Moved) -> String {
    let Moved { event_id, from_group, to_group, pause_ms, copied_bytes, .. } = moved;
    let done = format!("event {event_id} has moved from group {from_group} to group {to_group}");
    match pause_ms {
        _ if from_group == to_group => format!("event {event_id} is already in group {to_group}"),
        Some(pause_ms) => format!("{done}. Copied {copied_bytes} bytes, and paused sales for {pause_ms} ms"),
        None => format!("{done}. Sales resume as soon as that group has a leader"),
    }
}

#[derive(Serialize)]
pub(crate) struct NewEvent<'a> {
    pub name: &'a str,
    pub venue: &'a str,
    pub organiser: &'a str,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub starts_at: Option<&'a str>,
    #[serde(flatten)]
    pub details: Details,
    pub test_mode: bool,
    pub dedupe: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stage: Option<&'a str>,
    pub rules: Rules,
    #[serde(skip)]
    pub plan: &'a Path,
}

/// The request body for creating an event. The plan's JSON is embedded unchanged.
#[derive(Serialize)]
struct Body<'a> {
    #[serde(flatten)]
    event: &'a NewEvent<'a>,
    plan: &'a RawValue,
}

pub(crate) fn create(client: &Client, new: &NewEvent<'_>) -> Result<EventSummary> {
    let file = new.plan.display();
    let text = plans::read(new.plan)?;
    let plan: &RawValue = serde_json::from_slice(&text).with_context(|| format!("{file} is not valid JSON"))?;
    let body = serde_json::to_vec(&Body { event: new, plan })?;
    let created = client.send(&api::CreateEvent { query: Default::default(), file: body.into() })?;
    for warning in &created.plan_warnings {
        eprintln!("warning: {file}: {warning}");
    }
    warn_of_closed_channels(&new.rules);
    Ok(created)
}

/// Points out a cap of 0, which closes a channel although 0 means "no limit" in other rules.
pub(crate) fn warn_of_closed_channels(rules: &Rules) {
    for closed in rules.channels.iter().filter(|it| it.cap == Some(0)) {
        eprintln!(
            "warning: channel {} has a cap of 0, so nobody can buy through it. For no limit, set it to `none`",
            closed.channel
        );
    }
}

fn run_create(client: &Client, new: Create) -> Result<Output> {
    let event = NewEvent {
        name: &new.name,
        venue: &new.venue,
        organiser: &new.organiser,
        starts_at: new.starts_at.as_deref(),
        details: new.details,
        test_mode: new.test_mode,
        dedupe: new.dedupe,
        stage: new.stage.as_deref(),
        rules: merge_rules(&Rules::default(), new.rules),
        plan: &new.plan,
    };
    Output::rendered(&create(client, &event)?, tables::event)
}

pub(super) fn merge_rules(rules: &Rules, changes: RuleChanges) -> Rules {
    let RuleChanges { hold_ttl_s, hold_lifetime_max_s, buyer_limit, shared_buyers, hold_seats_max, channels } = changes;
    let channels = Some(channels);
    let change = ChangeRules { hold_ttl_s, hold_lifetime_max_s, buyer_limit, hold_seats_max, shared_buyers, channels };
    change.apply_to(rules, |_| true)
}

/// Asks the sale, and falls back on the catalogue, which lags but is readable by more roles.
pub(crate) fn is_cancelled(client: &Client, event: SaleId) -> bool {
    match client.json(&api::GetReturns { event_id: event }) {
        Ok(returns) => returns["fate"] == "cancelled",
        Err(_) => Catalogue::read(client).phase(event) == "cancelled",
    }
}

fn change_phase(
    client: &Client,
    event: SaleId,
    verb: &str,
    change: &impl ClientOperation<Response = Applied>,
    outcome: &str,
) -> Result<Output> {
    let applied = client.send(change).map_err(|error| errors::wrong_state(client, event, verb, error))?;
    // A summary with an older revision predates this change, and says nothing about its effect.
    let is_off_sale = || {
        let summary = client.send(&api::get_event(event));
        summary.is_ok_and(|it| it.revision >= applied.revision && ["announced", "closed"].contains(&it.phase.as_str()))
    };
    if ["open", "resume", "reopen"].contains(&verb) && is_off_sale() {
        eprintln!(
            "warning: nothing is sold, because the event is outside its sales window. Change its times with `onsale ctl events change`"
        );
    }
    Output::new(&applied, format!("event {event}: {outcome}"))
}

fn seat_list(seats: Vec<Seats>, purpose: Option<String>) -> SeatList {
    let mut list = SeatList { purpose, ..SeatList::default() };
    for seats in seats {
        match seats {
            Seats::Named(name) => list.names.push(name),
            Seats::Numbered(span) => list.seats.push(span),
        }
    }
    list
}

fn block(client: &Client, event_id: SaleId, body: SeatList) -> Result<Output> {
    let blocked = || client.json(&api::ListBlockedSeats { event_id }).ok();
    let purpose = body.purpose.clone();
    let before = purpose.as_ref().and_then(|_| blocked());
    let applied = client.send(&api::BlockSeats { event_id, body })?;
    let mut output = Output::applied(&applied, "blocked")?;
    // Even if no seat changed state, the reason of seats that were already blocked may have changed.
    if let Some(purpose) = purpose
        && applied.seats == 0
    {
        output.table = format!("The seats were already blocked. Their reason was changed to {purpose:?}.");
        let is_same = before.is_some() && before == blocked();
        output = output.unchanged_if(is_same, &format!("the seats are already blocked for {purpose:?}"));
    }
    Ok(output)
}

fn unblock(client: &Client, event_id: SaleId, body: SeatList) -> Result<Output> {
    let purpose = body.purpose.clone();
    let applied = client.send(&api::UnblockSeats { event_id, body })?;
    let output = Output::applied(&applied, "unblocked")?;
    Ok(match (purpose, applied.seats) {
        (Some(purpose), 0) => output.unchanged(&format!("no seat is blocked for {purpose:?}")),
        _ => output,
    })
}

fn set_rules(client: &Client, event: SaleId, changes: RuleChanges) -> Result<Output> {
    if changes == RuleChanges::default() {
        bail!("nothing was changed: specify at least one rule (see --help)");
    }
    let summary = client.send(&api::get_event(event))?;
    let rules = merge_rules(&summary.rules, changes);
    let change = ChangeRules::between(&summary.rules, &rules);
    let applied = client.send(&api::SetRules { event_id: event, body: change })?;
    warn_of_closed_channels(&rules);
    Output::applied(&applied, "rules changed")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn move_reports_the_copied_bytes_and_the_pause() {
        let moved =
            Moved { event_id: 1, from_group: 1, to_group: 2, pause_ms: Some(9), copied_bytes: 500, paused_bytes: 0 };
        assert!(moved_text(&moved).ends_with("Copied 500 bytes, and paused sales for 9 ms"));
    }
}
