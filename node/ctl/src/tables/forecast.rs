//! Renders forecasts, price proposals and recommendations as tables.

use onsale_api::responses::{Band, Forecast, PriceDecision, PriceProposal, RecommendationList};

use super::{align_right, new_table};

pub fn forecast(forecast: &Forecast) -> String {
    let mut table = new_table(&["", "", "low", "high"]);
    let value_row = |name: &str, value: String| [name.to_owned(), value, String::new(), String::new()];
    table.add_row(value_row("event", forecast.event_id.to_string()));
    table.add_row(value_row("size", forecast.size.clone()));
    table.add_row(value_row("phase", forecast.phase.clone()));
    table.add_row(value_row("places", forecast.seats.to_string()));
    table.add_row(value_row("sold", forecast.sold.to_string()));
    table.add_row(value_row("held", forecast.held.to_string()));
    let (model, note) = (forecast.model.as_deref().unwrap_or("none"), &forecast.note);
    table.add_row(value_row("model", format!("{model}, {note}")));
    if let Some(Band { low, likely, high }) = &forecast.sell_out_in_s {
        let [low, likely, high] = [low, likely, high].map(|seconds| duration(*seconds));
        table.add_row(["sold out in".to_owned(), likely, low, high]);
    }
    for (name, band) in [
        ("sold in 1 minute", &forecast.sold_in_1m),
        ("sold in 10 minutes", &forecast.sold_in_10m),
        ("sold by close", &forecast.sold_by_close),
    ] {
        if let Some(Band { low, likely, high }) = band {
            table.add_row([name.to_owned(), likely.to_string(), low.to_string(), high.to_string()]);
        }
    }
    table.add_row(value_row("closes in", forecast.closes_in_s.map_or("unknown".into(), |it| duration(Some(it)))));
    align_right(&mut table, &[2, 3]);
    table.to_string()
}

/// Formats a duration in its two largest units, such as `1d 2h` or `3min 20s`.
fn duration(seconds: Option<u64>) -> String {
    let Some(seconds) = seconds else {
        return "not foreseeable".into();
    };
    let (minutes, hours, days) = (seconds / 60, seconds / 3_600, seconds / 86_400);
    match (days, hours, minutes) {
        (0, 0, 0) => format!("{seconds}s"),
        (0, 0, _) => format!("{minutes}min {}s", seconds % 60),
        (0, ..) => format!("{hours}h {}min", minutes % 60),
        _ => format!("{days}d {}h", hours % 24),
    }
}

pub fn recommendations(list: &RecommendationList) -> String {
    let mut table = new_table(&["event", "name", "similarity", "starts at"]);
    for event in &list.recommendations {
        let starts_at = event.starts_at.as_deref().and_then(crate::catalogue::date);
        table.add_row([
            event.event_id.to_string(),
            event.name.clone(),
            format!("{:.2}", event.likeness),
            starts_at.unwrap_or_default(),
        ]);
    }
    align_right(&mut table, &[0, 2]);
    let mut text = format!("{table}\nfrom {}, {} s ago", super::pluralise(list.orders, "order"), list.age_s);
    if list.events_missing > 0 {
        text +=
            &format!("\nincomplete: the index is behind for {} or more events. Try again later", list.events_missing);
    }
    text
}

pub(crate) fn price_proposal(proposal: &PriceProposal) -> String {
    let (event_id, reason) = (proposal.event_id, &proposal.why);
    let Some(proposal_id) = &proposal.proposal_id else {
        return format!("no proposal: {reason}");
    };
    let mut table = new_table(&["category", "price", "proposed", "break-even"]);
    for category in &proposal.categories {
        table.add_row([
            category.name.clone(),
            category.price.to_string(),
            category.proposed.to_string(),
            format!("{:.1} % of sales", 100.0 * category.break_even),
        ]);
    }
    align_right(&mut table, &[1, 2, 3]);
    format!("{table}\nreason: {reason}\nto approve: onsale ctl events decide-prices {event_id} {proposal_id} --approve")
}

pub(crate) fn price_decision(decision: &PriceDecision) -> String {
    let PriceDecision { event_id: _, proposal_id, approved, by, note } = decision;
    let outcome = if *approved { "approved" } else { "rejected" };
    format!("{proposal_id} was {outcome} by {by}: {note}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_have_two_units() {
        let text = |seconds| duration(Some(seconds));
        assert_eq!(text(59), "59s");
        assert_eq!(text(200), "3min 20s");
        assert_eq!(text(7_260), "2h 1min");
        assert_eq!(text(90_000), "1d 1h");
        assert_eq!(duration(None), "not foreseeable");
    }
}
