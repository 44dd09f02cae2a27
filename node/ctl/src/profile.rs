//! `onsale ctl profile`: manages the organiser's name, logo, contact details and texts that buyers see.

use std::path::PathBuf;

use anyhow::{Context as _, Result};
use clap::{Args, Subcommand};
use onsale_api::profile::{LanguageChoice, OfferedLanguages, OrganiserQuery, Profile};
use onsale_api::requests;
use onsale_tickets::pdf::Logo;

use crate::client::Client;
use crate::{Output, api, tables, uploads};

#[derive(Subcommand, Debug)]
pub enum Verb {
    /// Show an organiser's profile.
    Show(Owner),
    /// Change a profile. Omitted values are kept, and an empty value clears one.
    Set(Box<Changes>),
    /// Delete a profile. Its logo remains an upload, and its languages stay chosen.
    Remove(Owner),
    /// Show or choose the languages that an organiser offers in the shop.
    Languages {
        #[command(flatten)]
        owner: Owner,
        /// The languages to offer, with the default first, such as de,en.
        #[arg(value_name = "TAG", value_delimiter = ',')]
        offered: Vec<String>,
        /// Offer every language of the shop.
        #[arg(long, conflicts_with = "offered")]
        all: bool,
    },
}

#[derive(Args, Debug)]
pub struct Owner {
    /// The organiser as events name it. Defaults to the key's organiser, or to the events without one.
    #[arg(long)]
    organiser: Option<String>,
}

#[derive(Args, Debug)]
pub struct Changes {
    #[command(flatten)]
    owner: Owner,
    /// The name that buyers see.
    #[arg(long)]
    name: Option<String>,
    /// Upload this PNG or JPEG file of at most 256 KiB, and use it as the logo.
    #[arg(long, value_name = "FILE")]
    logo: Option<PathBuf>,
    /// Stop using a logo.
    #[arg(long, conflicts_with = "logo")]
    no_logo: bool,
    /// The colour of the shop, such as "#b3123f".
    #[arg(long, visible_alias = "colour")]
    color: Option<String>,
    /// The email address to which buyers reply.
    #[arg(long)]
    email: Option<String>,
    /// The phone number for buyers.
    #[arg(long)]
    phone: Option<String>,
    /// The organiser's website.
    #[arg(long, value_name = "URL")]
    website: Option<String>,
    /// The postal address.
    #[arg(long)]
    address: Option<String>,
    /// The seller's country, such as DE. Defaults to that of the address or the VAT number.
    #[arg(long, value_name = "CODE")]
    country: Option<String>,
    /// The VAT number for invoices.
    #[arg(long)]
    vat_number: Option<String>,
    /// The language of --message, --footer and the legal texts.
    #[arg(long, default_value = "en")]
    language: String,
    /// Your own words that accompany tickets.
    #[arg(long, value_name = "TEXT")]
    message: Option<String>,
    /// Your own words at the end of every email.
    #[arg(long, value_name = "TEXT")]
    footer: Option<String>,
    /// A text file with the shop's terms of sale.
    #[arg(long, value_name = "FILE")]
    terms: Option<String>,
    /// A text file with the shop's privacy statement.
    #[arg(long, value_name = "FILE")]
    privacy: Option<String>,
    /// A text file with the shop's accessibility statement.
    #[arg(long, value_name = "FILE")]
    accessibility: Option<String>,
}

impl Owner {
    fn query(&self) -> OrganiserQuery {
        OrganiserQuery { organiser: self.organiser.clone() }
    }

    /// Warns of a profile that no event uses, as happens when `--organiser` is misspelt or forgotten.
    fn warn_if_unused(&self, client: &Client) -> Result<()> {
        let session = client.json(&api::GetSession {})?;
        let name = self.organiser.as_deref().or(session["organiser"].as_str());
        let name = name.unwrap_or_default();
        let events = client.send(&api::list_events())?.events;
        if !events.is_empty() && events.iter().all(|event| event.organiser != name) {
            eprintln!(
                "warning: no event uses this profile yet, because none has the organiser {name:?}. \
                 Pass --organiser as the events spell it, such as {:?}",
                events[0].organiser
            );
        }
        Ok(())
    }
}

pub fn run(client: &Client, verb: Verb) -> Result<Output> {
    match verb {
        Verb::Show(owner) => render(&client.send(&api::GetProfile { query: owner.query() })?),
        Verb::Set(changes) => set(client, *changes),
        Verb::Languages { owner, offered, all } => {
            let query = owner.query();
            if offered.is_empty() && !all {
                return render_languages(&client.send(&api::GetOfferedLanguages { query })?);
            }
            let after = client.send(&api::SetOfferedLanguages { query, body: LanguageChoice { offered } })?;
            _ = owner.warn_if_unused(client);
            render_languages(&after)
        }
        Verb::Remove(owner) => {
            let was_empty = client.send(&api::GetProfile { query: owner.query() })? == Profile::default();
            client.execute(&api::SetProfile { query: owner.query(), body: Profile::default() })?;
            Ok(Output::done("profile deleted").unchanged_if(was_empty, "there is no profile"))
        }
    }
}

fn set(client: &Client, changes: Changes) -> Result<Output> {
    let before = client.send(&api::GetProfile { query: changes.owner.query() })?;
    let mut profile = before.clone();
    let language = requests::language("--language", &changes.language)?;
    let text = profile.texts.entry(language).or_default();
    let read = |file: Option<String>| file.as_deref().map(legal_text).transpose();
    for (field, value) in [
        (&mut profile.name, changes.name),
        (&mut profile.logo_id, changes.no_logo.then(String::new)),
        (&mut profile.email, changes.email),
        (&mut profile.phone, changes.phone),
        (&mut profile.website, changes.website),
        (&mut profile.address, changes.address),
        (&mut profile.country, changes.country),
        (&mut profile.vat_number, changes.vat_number),
        (&mut text.message, changes.message),
        (&mut text.footer, changes.footer),
        (&mut profile.color, changes.color),
        (&mut text.terms, read(changes.terms)?),
        (&mut text.privacy, read(changes.privacy)?),
        (&mut text.accessibility, read(changes.accessibility)?),
    ] {
        if let Some(value) = value {
            *field = value;
        }
    }
    if let Some(file) = &changes.logo {
        // Validate the profile before uploading, so that a refused one leaves no upload behind.
        profile.clone().into_stored(String::new())?;
        let content = uploads::read(file)?;
        Logo::decode(&content).with_context(|| file.display().to_string())?;
        profile.logo_id = uploads::add(client, file, content, changes.owner.organiser.clone())?.upload_id;
    }
    let after = client.send(&api::SetProfile { query: changes.owner.query(), body: profile })?;
    // The change has succeeded, so a failure of this check is ignored.
    _ = changes.owner.warn_if_unused(client);
    Ok(render(&after)?.unchanged_if(before == after, "the profile already has these values"))
}

/// Reads a text file. An empty name clears the text.
fn legal_text(file: &str) -> Result<String> {
    if file.is_empty() {
        return Ok(String::new());
    }
    onsale_units::file::read_to_string(file, onsale_units::file::SETTINGS_BYTES_MAX)
        .with_context(|| format!("cannot read the file {file}"))
}

fn render(profile: &Profile) -> Result<Output> {
    if *profile == Profile::default() {
        return Output::new(profile, "no profile".into());
    }
    let mut table = tables::new_table(&["field", "value"]);
    let mut row = |field: &str, value: &str| {
        for (index, line) in value.lines().enumerate() {
            let field = if index == 0 { field } else { "" };
            table.add_row([field.to_owned(), line.to_owned()]);
        }
    };
    row("name", &profile.name);
    row("logo", &profile.logo_id);
    row("colour", &profile.color);
    row("email", &profile.email);
    row("phone", &profile.phone);
    row("website", &profile.website);
    row("address", &profile.address);
    row("country", &profile.country);
    row("VAT number", &profile.vat_number);
    for (language, text) in &profile.texts {
        row(&format!("message ({language})"), &text.message);
        row(&format!("footer ({language})"), &text.footer);
        for (name, legal) in
            [("terms", &text.terms), ("privacy", &text.privacy), ("accessibility", &text.accessibility)]
        {
            if !legal.is_empty() {
                let length = format!("{} characters", legal.chars().count());
                row(&format!("{name} ({language})"), &length);
            }
        }
    }
    Output::new(profile, table.trim_fmt())
}

fn render_languages(languages: &OfferedLanguages) -> Result<Output> {
    let mut table = tables::new_table(&["tag", "language", "offered"]);
    for language in &languages.available {
        let state = match languages.offered.iter().position(|tag| *tag == language.tag) {
            Some(0) => "default",
            None if !languages.offered.is_empty() => "no",
            _ => "yes",
        };
        table.add_row([language.tag.clone(), language.name.clone(), state.to_owned()]);
    }
    Output::new(languages, table.trim_fmt())
}
