//! Renders API responses as plain-text tables. Each row is one line without colours or borders, so that the output can
//! be piped into `grep`.

mod forecast;
mod orders;
pub mod payments;
mod prices;
mod seats;

use comfy_table::presets::NOTHING;
use comfy_table::{CellAlignment, ContentArrangement, Table};
pub use forecast::{forecast, recommendations};
pub(crate) use forecast::{price_decision, price_proposal};
use onsale_api::requests::Channel;
use onsale_api::responses::{
    EventEntry, EventList, EventSummary, FatalZone, GroupList, KeyList, NodeList, NodeView, PartnerList, PassKeyList,
    Queue, Upgrade,
};
use onsale_plan::Report;
pub use orders::{holds, orders};
pub use prices::{earnings, prices, quote};
pub(crate) use seats::seat_list;
pub use seats::{applied, blocked, layout};
use serde_json::Value;

use crate::catalogue::{Catalogue, local_start, start_ms};
use crate::problems::ProblemList;
use crate::venue_time;

/// Returns "1 seat" or "2 seats".
pub(crate) fn pluralise(count: impl std::fmt::Display, noun: &str) -> String {
    let count = count.to_string();
    let ending = if count == "1" { "" } else { "s" };
    format!("{count} {noun}{ending}")
}

pub(crate) fn joined(items: impl IntoIterator<Item: ToString>, separator: &str) -> String {
    Vec::from_iter(items.into_iter().map(|it| it.to_string())).join(separator)
}

pub fn events(list: &EventList, catalogue: &Catalogue) -> String {
    let mut headings = vec!["event", "name", "venue", "starts at", "state", "group", "leader"];
    if list.events.iter().any(|entry| entry.series_id.is_some()) {
        headings.push("series");
    }
    let mut table = new_table(&headings);
    let mut entries: Vec<&EventEntry> = list.events.iter().collect();
    entries.sort_by_key(|entry| (start_ms(entry), entry.event_id));
    for entry in entries {
        let test = if entry.test_mode { " (test)" } else { "" };
        let mut row = vec![
            entry.event_id.to_string(),
            format!("{}{test}", entry.name),
            entry.venue.clone(),
            catalogue.starts_at(entry),
            catalogue.state(entry).to_owned(),
            entry.group.to_string(),
            number(entry.leader),
        ];
        row.extend(entry.series_id.map(|id| id.to_string()));
        table.add_row(row);
    }
    align_right(&mut table, &[0, 5, 6]);
    table.to_string()
}

pub fn problems(list: &ProblemList) -> String {
    if list.events.is_empty() {
        return format!("no problems found in {}", pluralise(list.asked, "event"));
    }
    let mut table = new_table(&["event", "name", "starts at", "leader", "problem"]);
    for event in &list.events {
        table.add_row([
            event.event_id.to_string(),
            event.name.clone(),
            event.starts_at.clone(),
            number(event.leader),
            event.why.join("; "),
        ]);
    }
    align_right(&mut table, &[0, 3]);
    table.to_string()
}

pub fn event(event: &EventSummary) -> String {
    let (entry, seats, rules) = (&event.entry, &event.seats, &event.rules);
    let limit = match rules.buyer_limit {
        0 => "none".to_owned(),
        limit => limit.to_string(),
    };
    let mut rows = vec![
        ("event", entry.event_id.to_string()),
        ("name", entry.name.clone()),
        ("venue", entry.venue.clone()),
        ("organiser", entry.organiser.clone()),
        ("starts at", local_start(entry).unwrap_or_default()),
        ("test mode", entry.test_mode.to_string()),
        ("phase", event.phase.clone()),
        ("seats", seats.total.to_string()),
        ("available", seats.free.to_string()),
        ("held", seats.held.to_string()),
        ("sold", seats.sold.to_string()),
        ("blocked", seats.blocked.to_string()),
        ("holds", event.holds.to_string()),
        ("orders", event.orders.to_string()),
        ("hold time", format!("{} s", rules.hold_ttl_s)),
        ("limit per buyer", limit),
        ("group", entry.group.to_string()),
        ("leader", number(entry.leader)),
        ("revision", event.revision.to_string()),
        ("applied index", event.applied_index.to_string()),
        ("digest", event.digest.clone()),
    ];
    let series = entry.series_id.map(|id| ("series", id.to_string()));
    // Insert these rows after "starts at".
    rows.splice(5..5, crate::performance::rows(entry).chain(series));
    if let Some(moving) = &entry.moving {
        let (from, to, stage) = (moving.from_group, moving.to_group, &moving.stage);
        rows.push(("move", format!("from group {from} to {to}: {stage}")));
    }
    rows.extend(rules.channels.iter().map(|it| ("quota", quota_text(it))));
    rows.extend(event.stage.clone().map(|stage| ("focal point", stage)));
    rows.extend(event.frozen.clone().map(|reason| ("frozen", reason)));
    rows.extend(event.note.lines().map(|line| ("note", line.to_owned())));
    key_values(&rows)
}

fn quota_text(quota: &Channel) -> String {
    let reserved = pluralise(quota.floor, "seat");
    let mut text = format!("channel {}: {reserved} reserved", quota.channel);
    if let Some(cap) = quota.cap {
        text += &format!(", {cap} at most");
    }
    if quota.hold_ttl_s > 0 {
        text += &format!(", hold time {} s", quota.hold_ttl_s);
    }
    text
}

pub fn partners(list: &PartnerList) -> String {
    let mut table = new_table(&["partner", "name", "channel"]);
    for partner in &list.partners {
        table.add_row([partner.partner_id.to_string(), partner.name.clone(), partner.channel.to_string()]);
    }
    align_right(&mut table, &[0, 2]);
    table.to_string()
}

pub fn keys(list: &KeyList) -> String {
    let mut table = new_table(&["key", "role", "organiser", "from", "until", "holder", "created", "created by"]);
    for key in &list.keys {
        let roles = [std::slice::from_ref(&key.role), key.more_roles.as_slice()].concat().join("+");
        // Partner 0 means that the key belongs to no partner.
        let role = match (roles.as_str(), key.partner_id) {
            ("partner", partner) => format!("partner {partner}"),
            (role, 0) => role.to_owned(),
            (role, partner) => format!("{role}, as partner {partner}"),
        };
        let scope = match key.all_orders {
            Some(true) => ", all orders",
            Some(false) => ", own orders",
            None => "",
        };
        let revoked = if key.creator_revoked { " (revoked)" } else { "" };
        let organiser = if key.organiser.is_empty() { "all" } else { key.organiser.as_str() };
        let at = |time: &Option<String>| time.clone().unwrap_or_default();
        table.add_row([
            key.key_id.clone(),
            role + scope,
            organiser.to_owned(),
            at(&key.from),
            at(&key.until),
            key.holder.clone(),
            at(&key.created_at),
            key.created_by.clone().unwrap_or_default() + revoked,
        ]);
    }
    table.to_string()
}

pub fn nodes(list: &NodeList) -> String {
    let mut header = vec!["node", "state", "groups", "leads", "peers", "partners", "http", "log level"];
    let has_location = |node: &NodeView| !node.site.is_empty() || !node.zone.is_empty();
    if list.nodes.iter().any(has_location) {
        header.extend(["site", "zone"]);
    }
    let mut table = new_table(&header);
    for node in &list.nodes {
        let row = [
            node.node_id.to_string(),
            match &node.state {
                state if node.has_lost_data_dir => format!("{state}, new data directory"),
                state if node.absent => format!("{state}, absent"),
                state if node.silent => format!("{state}, unreachable"),
                state => state.clone(),
            },
            node.groups.to_string(),
            node.leads.to_string(),
            node.peer_address.clone(),
            node.partner_address.clone(),
            node.http_address.clone(),
            match node.knows_log_level {
                Some(supported) if supported > list.log_level => {
                    format!("{} (supports {supported})", list.log_level)
                }
                Some(_) => list.log_level.to_string(),
                None => String::new(),
            },
            node.site.clone(),
            node.zone.clone(),
        ];
        // Drop the site and zone cells if the header has no such columns.
        table.add_row(row.into_iter().take(header.len()));
    }
    align_right(&mut table, &[0, 2, 3]);
    table.to_string() + &zones(list) + &redundancy(list)
}

/// Names the groups that have lost their majority, and then those that could lose it too easily.
fn redundancy(list: &NodeList) -> String {
    let stopped = &list.stopped_groups;
    let reduced = Vec::from_iter(list.underreplicated_groups.iter().copied().filter(|id| !stopped.contains(id)));
    let mut text = String::new();
    if !stopped.is_empty() {
        let stopped = joined(stopped, ", ");
        text += &format!("\nThese groups have lost their majority and have stopped: {stopped}.");
        text += " Bring unreachable nodes back.";
    }
    if !reduced.is_empty() {
        let reduced = joined(&reduced, ", ");
        text += &format!("\nRedundancy is reduced in groups {reduced}.");
        text += " Bring unreachable nodes back, or join and promote others.";
    }
    text
}

/// Describes the effect of losing a zone, if any active node has one.
fn zones(list: &NodeList) -> String {
    let active = || list.nodes.iter().filter(|node| node.state == "active");
    if active().all(|node| node.zone.is_empty()) {
        return String::new();
    }
    let mut text = String::new();
    for FatalZone { site, zone, groups } in &list.fatal_zones {
        let name = format!("{site}/{zone}");
        let (name, groups) = (name.trim_start_matches('/'), joined(groups, ", "));
        text += &format!("\nWithout zone {name} these groups have no majority: {groups}.");
    }
    if text.is_empty() {
        text += "\nEvery group keeps a majority if any one zone fails.";
    }
    for node in active().filter(|node| node.zone.is_empty()) {
        text += &format!("\nNode {} has no zone, so it counts as a zone of its own.", node.node_id);
    }
    text
}

/// Renders the progress of an upgrade. The *log level* is the version of the replicated log's format.
pub fn upgrade(upgrade: &Upgrade) -> String {
    let Upgrade { log_level, highest_log_level, finished, nodes, .. } = upgrade;
    let mut table = new_table(&["node", "supported log level", "blocked by"]);
    for node in nodes {
        let supported = node.knows_log_level.map(|level| level.to_string()).unwrap_or_default();
        table.add_row([node.node_id.to_string(), supported, node.missing.clone()]);
    }
    align_right(&mut table, &[0, 1]);
    let is_ready = nodes.iter().all(|node| node.missing.is_empty());
    let next = match (finished, is_ready) {
        (true, _) => "the upgrade is finished".to_owned(),
        (false, false) if *log_level < onsale_map::level::SERVED => {
            "nothing is served until the data is migrated. Start the new version on the remaining nodes, or name lost \
             ones in `onsale ctl upgrade finish --without`"
                .to_owned()
        }
        (false, _) if *log_level < onsale_map::level::SERVED || log_level == highest_log_level => {
            "the data is being migrated".to_owned()
        }
        (false, true) => format!(
            "`onsale ctl upgrade finish` raises it to {highest_log_level}. You can \
             downgrade nodes until then, but not afterwards"
        ),
        (false, false) => format!(
            "it can be raised to {highest_log_level} when every node is ready. Start the \
             new version on the remaining nodes, or remove them from the cluster"
        ),
    };
    format!("{table}\nThe cluster's log level is {log_level}: {next}.")
}

pub fn groups(list: &GroupList) -> String {
    let mut table = new_table(&[
        "group",
        "sales",
        "leader",
        "term",
        "node",
        "state",
        "committed",
        "applied",
        "snapshot",
        "lag",
        "digest",
    ]);
    for group in &list.groups {
        let head = [group.group_id.to_string(), group.sales.to_string(), number(group.leader), group.term.to_string()];
        if group.members.is_empty() {
            let tail = [joined(&group.replicas, ","), "no response".to_owned()];
            table.add_row(head.iter().chain(&tail).cloned());
        }
        for (position, member) in group.members.iter().enumerate() {
            // The group is named only on its first line.
            let head = if position == 0 { head.clone() } else { Default::default() };
            let tail = [
                member.node_id.to_string(),
                member.state.clone(),
                member.committed.to_string(),
                member.applied.to_string(),
                member.snapshot.to_string(),
                number(member.lag),
                member.digest.clone(),
            ];
            table.add_row(head.into_iter().chain(tail));
        }
    }
    align_right(&mut table, &[0, 1, 2, 3, 4, 6, 7, 8, 9]);
    let mut text = table.to_string();
    for group in list.groups.iter().filter(|group| group.members_changing) {
        text += &format!("\ngroup {}: its members are changing", group.group_id);
    }
    if !list.silent_nodes.is_empty() {
        text += &format!("\nno response from node {}", joined(&list.silent_nodes, ", "));
    }
    text
}

/// Lists the fields of a sale actor's internal state, one per line.
pub(crate) fn sale_state(state: &Value) -> String {
    let mut table = new_table(&["", ""]);
    for (name, value) in state.as_object().into_iter().flatten() {
        let text = match value {
            Value::String(text) => text.clone(),
            Value::Null => "-".to_owned(),
            value => value.to_string(),
        };
        table.add_row([name.replace('_', " "), text]);
    }
    table.to_string()
}

pub fn plan(report: &Report) -> String {
    let rows = [
        ("name", report.name.clone()),
        ("sections", report.sections.to_string()),
        ("rows", report.rows.to_string()),
        ("seats", report.seats.to_string()),
        ("standing", report.standing.to_string()),
        ("focal point", report.stage.to_string()),
        ("categories", report.categories.to_string()),
        ("aisles", report.aisles.to_string()),
        ("accessible", report.accessible.to_string()),
        ("companion", report.companion.to_string()),
        ("restricted view", report.restricted_view.to_string()),
        ("blocked", report.blocked.to_string()),
        ("seats with duplicate IDs", report.duplicate_seats.to_string()),
        ("seats given new IDs", report.renamed_seats.to_string()),
    ];
    let mut text = key_values(&rows);
    for duplicate in &report.duplicates {
        text += &format!("\nduplicate: {duplicate}");
    }
    for renamed in &report.renamed {
        text += &format!("\nrenamed: {} from {:?} to {:?}", renamed.place, renamed.from, renamed.to);
    }
    for warning in &report.warnings {
        text += &format!("\nwarning: {warning}");
    }
    if report.warnings_left_out > 0 {
        text += &format!("\nand {} more warnings", report.warnings_left_out);
    }
    text
}

pub fn queue(queue: &Queue) -> String {
    let ceiling = |ceiling: Option<u32>| ceiling.map_or("none".to_owned(), |max| max.to_string());
    let per_s = |rate: f64| format!("{rate:.1}/s");
    let share = |share: Option<f64>| share.map_or("unknown".to_owned(), |share| format!("{:.1} %", share * 100.0));
    let mut rows = vec![
        ("event", queue.event_id.to_string()),
        ("phase", queue.phase.clone()),
        ("paused", queue.paused.to_string()),
        ("closed to new visitors", queue.closed.to_string()),
        ("lobby at", venue_time::show(&queue.lobby_at)),
        ("opens at", venue_time::show(&queue.opens_at)),
        ("joined", queue.joined.to_string()),
        ("waiting", queue.waiting.to_string()),
        ("admitted", queue.released.to_string()),
        ("active", queue.at_the_desk.to_string()),
        ("served", queue.served.to_string()),
        ("no-shows", queue.no_shows.to_string()),
        ("left", queue.left.to_string()),
        ("removed", queue.removed.to_string()),
        ("inflow", per_s(queue.inflow_per_s)),
        ("outflow", per_s(queue.outflow_per_s)),
        ("outflow target", per_s(queue.outflow_target_per_s)),
        ("capacity", queue.capacity_per_s.map_or("unknown".into(), per_s)),
        ("abandonment", share(queue.abandonment)),
        ("conversion", share(queue.conversion)),
        ("available", queue.free.to_string()),
        ("held", queue.held.to_string()),
        ("sold", queue.sold.to_string()),
        ("sold out in", queue.sell_out_in_s.map_or("unknown".into(), |seconds| format!("{seconds} s"))),
        ("max per minute", ceiling(queue.per_minute)),
        ("max active", ceiling(queue.at_the_desk_max)),
        ("hold latency limit", format!("{} ms", queue.hold_ms)),
        ("pass", format!("{} s, {}", queue.pass_life_s, pluralise(queue.pass_tickets, "ticket"))),
        ("commitment", queue.commitment.clone()),
        ("fair", queue.fair.to_string()),
        ("high demand", queue.high_demand.to_string()),
    ];
    for (language, text) in &queue.message {
        rows.push(("message", format!("{language}: {text}")));
    }
    let any = |part: Option<String>| part.unwrap_or_else(|| "any".into());
    rows.extend(queue.lanes.iter().map(|lane| {
        let rules = lane.rules;
        let text = format!(
            "channel {}, class {}, weight {}: {} waiting",
            any(rules.channel.map(|channel| channel.to_string())),
            any(rules.class.map(|class| class.to_string())),
            rules.weight,
            lane.waiting
        );
        ("lane", text)
    }));
    rows.extend(queue.slow_lane_waiting.map(|waiting| ("slow lane", format!("{waiting} waiting"))));
    key_values(&rows)
}

pub(crate) fn waiting_list(list: &onsale_api::waitlist::WaitingList) -> String {
    let mut table = new_table(&["contact", "tickets", "for", "joined at", "reserved until"]);
    for party in &list.parties {
        let until = party.reserved_until.clone().unwrap_or_default();
        table.add_row([&party.contact, &party.tickets.to_string(), &party.wants, &party.joined_at, &until]);
    }
    format!("{table}\n{} on the list, for {}", list.party_count, pluralise(list.ticket_count, "ticket"))
}

pub fn pass_keys(list: &PassKeyList) -> String {
    let mut table = new_table(&["key", "created at", "public key"]);
    for key in &list.keys {
        table.add_row([&key.key_id, &key.made_at, &key.public_key]);
    }
    table.to_string()
}

fn key_values(rows: &[(&str, String)]) -> String {
    let mut table = new_table(&["", ""]);
    for (name, value) in rows {
        table.add_row([*name, value.as_str()]);
    }
    table.to_string()
}

/// Creates a table. A header of only empty names is omitted.
pub(crate) fn new_table(header: &[&str]) -> Table {
    let mut table = Table::new();
    table.load_style(NOTHING).set_content_arrangement(ContentArrangement::Disabled);
    if header.iter().any(|name| !name.is_empty()) {
        table.set_header(header);
    }
    table
}

pub(crate) fn align_right(table: &mut Table, columns: &[usize]) {
    for column in columns {
        if let Some(column) = table.column_mut(*column) {
            column.set_cell_alignment(CellAlignment::Right);
        }
    }
}

pub(crate) fn number(value: Option<u64>) -> String {
    value.map_or_else(|| "-".to_owned(), |value| value.to_string())
}

/// Renders one page of search results, with notes on missing events and on the next page.
fn paged(table: Table, next_page: Option<&str>, events_missing: usize, events_elsewhere: usize) -> String {
    let mut text = table.to_string();
    if events_missing > 0 {
        text += &format!("\nincomplete: the index is behind for {events_missing} or more events. Try again later");
    }
    if events_elsewhere > 0 {
        text += &format!("\nincomplete: {events_elsewhere} events are unavailable at the moment. Try again shortly");
    }
    if let Some(page) = next_page {
        text += &format!("\nmore: --page {page}");
    }
    text
}
