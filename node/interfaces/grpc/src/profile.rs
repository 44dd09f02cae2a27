//! `GetProfile` and `GetUpload`: an event's organiser and its pictures. Neither needs a leader.

use std::sync::Arc;

use onsale_auth::Caller;
use onsale_core::ids::SaleId;
use onsale_engine::customers::Customers;
use onsale_engine::profile::Profile;
use onsale_map::Map;
use onsale_proto::channel::v1::{GetProfileRequest, GetProfileResponse, GetUploadRequest, GetUploadResponse};
use tonic::{Request, Status};

use crate::call::RequestHead;
use crate::{CallCategory, Port, reads, status};

pub async fn get(port: &Port, request: Request<GetProfileRequest>) -> Result<GetProfileResponse, Status> {
    let GetProfileRequest { event_id, language } = request.get_ref();
    let (map, organiser) = organiser(port, &request, SaleId(*event_id))?;
    let plans = match Customers::of(port.router().as_ref()) {
        Some(customers) => Box::pin(customers.published_plans(&organiser)).await,
        None => Vec::new(),
    };
    let profile = Profile::listed(&map, &organiser);
    Ok(GetProfileResponse {
        message: profile.message(language).to_owned(),
        footer: profile.footer(language).to_owned(),
        terms: profile.text(language, |it| &it.terms).to_owned(),
        privacy: profile.text(language, |it| &it.privacy).to_owned(),
        accessibility: profile.text(language, |it| &it.accessibility).to_owned(),
        languages: map.offered_languages(&organiser),
        is_test_copy: map.is_copy(),
        membership_event_ids: plans.into_iter().map(|it| it.0).collect(),
        extra_event_ids: Vec::from_iter(onsale_api::sale_kind::extras(&map, &organiser).map(|it| it.sale_id)),
        name: profile.name,
        color: profile.color,
        logo_id: profile.logo.map(|logo| logo.id).unwrap_or_default(),
        email: profile.email,
        phone: profile.phone,
        website: profile.website,
        address: profile.address,
        country: profile.country.map(|country| country.code().to_owned()).unwrap_or_default(),
        vat_number: profile.vat_number,
    })
}

pub async fn upload(port: &Port, request: Request<GetUploadRequest>) -> Result<GetUploadResponse, Status> {
    let GetUploadRequest { event_id, upload_id } = request.get_ref();
    let (map, organiser) = organiser(port, &request, SaleId(*event_id))?;
    // An event keeps its pictures when it changes organiser.
    let listing = map.listings.get(event_id);
    let is_shown = |id: &str| listing.is_some_and(|it| it.0.media.iter().any(|medium| medium.upload_id == id));
    let upload = map
        .upload_entry(&upload_id.to_ascii_lowercase())
        .filter(|upload| upload.organiser == organiser || is_shown(&upload.id));
    let upload = upload.ok_or_else(status::unknown_upload)?;
    let cluster = port.router().cluster().cloned().ok_or_else(status::unknown_upload)?;
    let content = cluster.read_upload(upload).await;
    Ok(GetUploadResponse {
        media_type: upload.media_type.clone(),
        width: upload.width,
        height: upload.height,
        content: content.ok_or_else(status::missing_upload)?,
    })
}

/// Admits a call, and returns the map and the organiser of an event that the caller may see. An `event_id` of 0 selects
/// the organiser that the caller is restricted to, or else the default one.
fn organiser(port: &Port, request: &dyn RequestHead, event_id: SaleId) -> Result<(Arc<Map>, String), Status> {
    let (reader, _) = reads::admit(port, CallCategory::Reporting, request)?;
    let router = port.router();
    let cluster = router.cluster();
    let map = cluster.map(onsale_cluster::Cluster::map).unwrap_or_default();
    if event_id == SaleId(0) {
        let caller = request.extensions().get::<Caller>();
        let own = caller.and_then(|caller| caller.organiser.as_deref());
        let organiser = own.unwrap_or_else(|| default_organiser(&map)).to_owned();
        return Ok((map, organiser));
    }
    let event = router.event(event_id).filter(|event| reader.bound.can_access(&event.organiser));
    let event = event.ok_or_else(status::unknown_event)?;
    reads::check_draft(port, reader, event_id)?;
    Ok((map, event.organiser))
}

/// Returns the cluster's only organiser, or an empty name if there are several or none.
pub(crate) fn default_organiser(map: &Map) -> &str {
    let organisers = map.sales.values().map(|sale| &sale.organiser).filter(|name| !name.is_empty());
    let mut names = map.profiles.keys().chain(organisers);
    let first = names.next().map_or("", String::as_str);
    let is_only_one = names.all(|name| name == first);
    if is_only_one { first } else { "" }
}
