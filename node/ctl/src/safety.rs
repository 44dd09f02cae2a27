//! `onsale ctl safety`: lists the unsafe settings, and fixes them.

use anyhow::{Context as _, ensure};
use clap::Subcommand;
use onsale_api::safety::{UnsafeSetting, UnsafeSettings};
use onsale_api::sets::set_of;
use onsale_core::ids::SaleId;

use crate::client::Client;
use crate::{Output, api, tables};

#[derive(Subcommand, Debug)]
pub enum Safety {
    /// List the unsafe settings, with what their fixes do. This is the default.
    List,
    /// Fix all settings of one kind, or only an event's.
    Fix {
        /// The kind, as the list shows it.
        kind: String,
        /// Event ID or unique name.
        #[arg(long, value_name = "EVENT")]
        event: Option<SaleId>,
        /// Only the key or organiser that the list shows under this subject.
        #[arg(long)]
        subject: Option<String>,
    },
}

pub fn run(client: &Client, verb: Option<Safety>) -> anyhow::Result<Output> {
    let (mut settings, unread) = list(client)?;
    let Some(Safety::Fix { kind, event, subject }) = verb else {
        return show(settings, unread);
    };
    let kinds = set_of(settings.iter().map(|it| it.kind.clone()));
    settings.retain(|it| {
        it.kind.eq_ignore_ascii_case(&kind.replace('-', "_"))
            && event.is_none_or(|id| it.event_id == Some(id.0))
            && subject.as_ref().is_none_or(|subject| it.subject == *subject)
    });
    let kinds = if kinds.is_empty() { "none".to_owned() } else { Vec::from_iter(kinds).join(", ") };
    ensure!(!settings.is_empty(), "no unsafe setting matches {kind:?}. The kinds that you have are: {kinds}");
    // One setting that cannot be fixed must not hold up the others.
    let mut failures = Vec::new();
    for UnsafeSetting { fix, remedy, subject, .. } in &settings {
        let fix = fix.as_ref().with_context(|| format!("no request can fix this setting: {remedy}"))?;
        if let Err(error) = client.call(&fix.method, &fix.path, &fix.body) {
            failures.push(format!("\n  {subject}: {error:#}"));
        }
    }
    let fixed = settings.len() - failures.len();
    ensure!(failures.is_empty(), "fixed {fixed} of {}. These failed:{}", settings.len(), failures.concat());
    Ok(Output::done(&format!("fixed {}", tables::pluralise(settings.len(), "setting"))))
}

/// Also returns the events that cannot be read.
fn list(client: &Client) -> anyhow::Result<(Vec<UnsafeSetting>, Vec<u64>)> {
    let UnsafeSettings { settings, events_elsewhere } = client.send(&api::ListUnsafeSettings {})?;
    for event_id in &events_elsewhere {
        eprintln!("warning: cannot check event {event_id}: it is frozen, or its group is unavailable");
    }
    Ok((settings, events_elsewhere))
}

fn show(mut settings: Vec<UnsafeSetting>, unread: Vec<u64>) -> anyhow::Result<Output> {
    settings.sort_by(|a, b| a.kind.cmp(&b.kind));
    let sections = settings.chunk_by(|a, b| a.kind == b.kind).map(|same| {
        let UnsafeSetting { kind, risk, remedy, fix, .. } = &same[0];
        let subjects = same.iter().filter(|it| !it.subject.is_empty()).map(|it| format!("\n  {}", it.subject));
        let how = if fix.is_some() { format!("`onsale ctl safety fix {kind}` will") } else { "To fix it,".to_owned() };
        format!("{kind}: {risk}{}\n  {how} {remedy}", String::from_iter(subjects))
    });
    let text = Vec::from_iter(sections).join("\n\n");
    let text = if text.is_empty() { "no setting is unsafe".to_owned() } else { text };
    Output::new(&UnsafeSettings { settings, events_elsewhere: unread }, text)
}
