//! `onsale ctl queue`: enables, inspects and controls waiting rooms.
//!
//! Visitors gather in the *lobby* and are shuffled when the sale opens, optionally with a *beacon*: a public random
//! value that keeps the operator from choosing the order. An admitted visitor gets a signed *pass* to buy tickets.

use anyhow::{Context as _, Result, bail};
use onsale_api::requests::{
    Beacon, Ceiling, EnableQueue, MoveQueue, QueueOptions, QueueSettings, RemoveVisitor, Trust, TrustPurpose,
};
use onsale_api::responses;
use onsale_core::ids::SaleId;

use crate::args::{Enable, Queue, SetQueue};
use crate::client::Client;
use crate::{Output, api, tables, terminal};

pub fn run(client: &Client, verb: Queue) -> Result<Output> {
    match verb {
        Queue::Enable(args) => enable(client, args),
        Queue::Show { event } => Output::rendered(&get_queue(client, event)?, tables::queue),
        Queue::Pause { event } => update_settings(client, event, |settings| settings.paused = true),
        Queue::Resume { event } => update_settings(client, event, |settings| settings.paused = false),
        Queue::Drain { event, undo } => update_settings(client, event, |settings| settings.closed = !undo),
        Queue::Set(set) => set_queue(client, set),
        Queue::Fair { event, off } => {
            let is_same = get_queue(client, event)?.fair != off;
            let options = QueueOptions { fair: Some(!off), ..QueueOptions::default() };
            Ok(note_if_same(client, set_options(client, event, options)?, is_same))
        }
        Queue::HighDemand { event, off } => {
            let is_same = get_queue(client, event)?.high_demand != off;
            let options = QueueOptions { high_demand: Some(!off), ..QueueOptions::default() };
            Ok(note_if_same(client, set_options(client, event, options)?, is_same))
        }
        Queue::Message { event, text, language } => {
            let mut translations = get_queue(client, event)?.message;
            if language.is_none() {
                // The text replaces the message in all languages.
                translations.clear();
            }
            translations.insert(language.as_deref().unwrap_or("en").to_lowercase(), text);
            let options = QueueOptions { message: Some(translations), ..QueueOptions::default() };
            set_options(client, event, options)
        }
        Queue::Move { event, lobby_at, opens_at } => {
            let times = describe_times(&lobby_at, &opens_at);
            let reschedule = api::RescheduleQueue { event_id: event, body: MoveQueue { lobby_at, opens_at } };
            let mut moved = Output::applied(&client.send(&reschedule)?, "waiting room times set")?;
            moved.table += &times;
            Ok(moved)
        }
        Queue::Beacon { event, beacon } => {
            let set = api::SetBeacon { event_id: event, body: Beacon { beacon } };
            Output::applied(&client.send(&set)?, "waiting room beacon set")
        }
        Queue::Remove { event, visitor, partner, reason } => {
            let removal = RemoveVisitor { visitor, partner_id: partner, reason };
            Output::applied(&client.send(&api::RemoveVisitor { event_id: event, body: removal })?, "visitor removed")
        }
        Queue::WaitingList { event } => {
            Output::rendered(&client.send(&api::GetWaitingList { event_id: event })?, tables::waiting_list)
        }
        Queue::Evidence { event, file } => {
            let bytes = evidence(client, event)?;
            std::fs::write(&file, &bytes).with_context(|| format!("cannot write {}", file.display()))?;
            Ok(Output::done(&format!(
                "wrote {} bytes. Verify them with `onsale verify-queue {}`",
                bytes.len(),
                file.display()
            )))
        }
        Queue::Trust { event, partner, public_key, purpose } => {
            let effect = match (&public_key, purpose) {
                (Some(_), Some(TrustPurpose::Room)) => "its tokens are accepted as passes",
                (Some(_), _) => "its visitors need one of its tokens to join",
                (None, _) => "its tokens are no longer accepted",
            };
            let body = Trust { partner_id: partner, public_key, purpose };
            client.execute(&api::SetTrust { event_id: event, body })?;
            Ok(Output::done(&format!("partner {partner}: {effect}")))
        }
        Queue::Keys => Output::rendered(&client.send(&api::ListPassKeys {})?, tables::pass_keys),
        Queue::RotateKey => Output::rendered(&client.send(&api::RotatePassKey {})?, tables::pass_keys),
    }
}

/// Downloads the signed evidence of an event's shuffle, byte for byte.
pub fn evidence(client: &Client, event: SaleId) -> Result<Vec<u8>> {
    client.bytes(&api::GetQueueEvidence { event_id: event })
}

fn get_queue(client: &Client, event: SaleId) -> Result<responses::Queue> {
    client.send(&api::GetQueue { event_id: event })
}

fn enable(client: &Client, args: Enable) -> Result<Output> {
    let times = describe_times(&args.lobby_at, &args.opens_at);
    let body = EnableQueue {
        lobby_at: args.lobby_at,
        opens_at: args.opens_at,
        beacon: args.beacon,
        pass_ttl_s: args.pass_ttl_s,
        pass_tickets: args.pass_tickets,
        per_minute: args.per_minute,
        max_active: args.max_active,
        hold_ms: args.hold_ms,
        lanes: args.lanes,
        fair: args.no_fairness.then_some(false),
        high_demand: args.high_demand,
    };
    let applied = client.send(&api::EnableQueue { event_id: args.event, body })?;
    terminal::warn(&applied.warnings);
    let text = tables::applied(&applied, "waiting room enabled") + &times;
    Output::new(&applied, text)
}

/// Echoes the times in the venue's zone, so that a forgotten offset is noticed while it can still be fixed.
fn describe_times(lobby_at: &str, opens_at: &str) -> String {
    let [lobby_at, opens_at] = [lobby_at, opens_at].map(crate::venue_time::show);
    format!("\nlobby opens at {lobby_at}\nsale starts at {opens_at}")
}

fn set_queue(client: &Client, set: SetQueue) -> Result<Output> {
    let SetQueue { event, per_minute, max_active, hold_ms, weights } = set;
    if per_minute.is_none() && max_active.is_none() && hold_ms.is_none() && weights.is_empty() {
        bail!("nothing was changed: specify at least one setting (see --help)");
    }
    update_settings(client, event, |settings| {
        settings.per_minute = per_minute.or(settings.per_minute);
        settings.max_active = max_active.or(settings.max_active);
        settings.hold_ms = hold_ms.unwrap_or(settings.hold_ms);
        settings.weights = weights;
    })
}

/// Returns the settings that leave a waiting room as it is.
pub(crate) fn settings_of(queue: &responses::Queue) -> QueueSettings {
    QueueSettings {
        paused: queue.paused,
        closed: queue.closed,
        per_minute: Some(Ceiling(queue.per_minute)),
        max_active: Some(Ceiling(queue.at_the_desk_max)),
        hold_ms: queue.hold_ms,
        // An empty list keeps the lanes' current weights.
        weights: Vec::new(),
    }
}

/// Reads the waiting room's settings, applies `edit`, and writes them back.
fn update_settings(client: &Client, event: SaleId, edit: impl FnOnce(&mut QueueSettings)) -> Result<Output> {
    let queue = get_queue(client, event)?;
    let mut settings = settings_of(&queue);
    edit(&mut settings);
    let applied = client.send(&api::SetQueue { event_id: event, body: settings.clone() })?;
    terminal::warn(&applied.warnings);
    // Repeating the current weights is no change either, so treat it like an empty list.
    let current_weights = queue.lanes.iter().map(|lane| &lane.rules.weight);
    if current_weights.eq(&settings.weights) {
        settings.weights.clear();
    }
    Ok(note_if_same(client, Output::applied(&applied, "waiting room updated")?, settings == settings_of(&queue)))
}

fn set_options(client: &Client, event_id: SaleId, body: QueueOptions) -> Result<Output> {
    Output::applied(&client.send(&api::SetQueueOptions { event_id, body })?, "waiting room options set")
}

fn note_if_same(client: &Client, output: Output, is_same: bool) -> Output {
    // With an idempotency key, this may be a retry whose first attempt made the change.
    output.unchanged_if(is_same && !client.has_idempotency_key(), "the waiting room is already in this state")
}
