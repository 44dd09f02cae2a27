//! Handlers for an organiser's profile.

use onsale_api::profile::{LanguageChoice, OfferedLanguages, OrganiserQuery, Profile};
use onsale_auth::role::Right::*;

use crate::call::{Call, Response};
use crate::policy::needs;
use crate::route_table::RouteTable;

#[rustfmt::skip] // A table.
pub fn routes(routes: &mut RouteTable) {
    routes.get("/v1/profile", needs(ReadEvents).organiser_scoped(), show)
        .query::<OrganiserQuery>().response::<Profile>()
        .summary("Returns an organiser's name, logo, contact and texts for buyers.");
    routes.put("/v1/profile", needs(ManageEvents).organiser_scoped(), put)
        .query::<OrganiserQuery>().body::<Profile>().response::<Profile>()
        .summary("Replaces an organiser's name, logo, contact and texts for buyers.");
    routes.get("/v1/profile/languages", needs(ReadEvents).organiser_scoped(), show_languages)
        .query::<OrganiserQuery>().response::<OfferedLanguages>()
        .summary("Returns the languages that an organiser offers in the shop, and those that it can choose.");
    routes.put("/v1/profile/languages", needs(ManageEvents).organiser_scoped(), put_languages)
        .query::<OrganiserQuery>().body::<LanguageChoice>().response::<OfferedLanguages>()
        .summary("Replaces the languages that an organiser offers in the shop.");
}

async fn show(call: Call) -> Response {
    let (query, caller) = (call.query::<OrganiserQuery>()?, call.caller()?);
    call.reply(move |admin| async move { admin.read_profile(query.organiser, &caller) }).await
}

async fn put(call: Call) -> Response {
    let (query, caller) = (call.query::<OrganiserQuery>()?, call.caller()?);
    let profile: Profile = call.json()?;
    call.reply(move |admin| async move { admin.put_profile(query.organiser, profile, &caller).await }).await
}

async fn show_languages(call: Call) -> Response {
    let (query, caller) = (call.query::<OrganiserQuery>()?, call.caller()?);
    call.reply(move |admin| async move { admin.read_offered_languages(query.organiser, &caller) }).await
}

async fn put_languages(call: Call) -> Response {
    let (query, caller) = (call.query::<OrganiserQuery>()?, call.caller()?);
    let choice: LanguageChoice = call.json()?;
    call.reply(move |admin| async move { admin.offer_languages(query.organiser, choice, &caller).await }).await
}
