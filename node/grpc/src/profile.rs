//! `GetProfile` and `GetUpload`: an event's organiser and its pictures, from this node's copy of the cluster map.

use std::sync::Arc;

use cluster::map::Map;
use domain::ids::SaleId;
use onsale_engine::profile::Profile;
use proto::channel::v1::{
    FailureReason, GetProfileRequest, GetProfileResponse, GetUploadRequest, GetUploadResponse,
};
use tonic::{Request, Status};

use crate::{Entrance, Lane, reads, status};

pub fn get(
    entrance: &Entrance,
    request: &Request<GetProfileRequest>,
) -> Result<GetProfileResponse, Status> {
    let GetProfileRequest { event_id, language } = request.get_ref();
    let (map, organiser) = organiser(entrance, request, *event_id)?;
    let profile = Profile::of(&map, &organiser);
    Ok(GetProfileResponse {
        message: profile.message(language).to_owned(),
        footer: profile.footer(language).to_owned(),
        name: profile.name,
        logo_id: profile.logo.map(|logo| logo.id).unwrap_or_default(),
        email: profile.email,
        phone: profile.phone,
        website: profile.website,
        address: profile.address,
        vat_number: profile.vat_number,
    })
}

pub fn upload(
    entrance: &Entrance,
    request: &Request<GetUploadRequest>,
) -> Result<GetUploadResponse, Status> {
    let GetUploadRequest {
        event_id,
        upload_id,
    } = request.get_ref();
    let (map, organiser) = organiser(entrance, request, *event_id)?;
    let upload = map
        .upload(&upload_id.to_ascii_lowercase())
        .filter(|upload| upload.organiser == organiser);
    let upload = upload.ok_or_else(status::unknown_upload)?;
    Ok(GetUploadResponse {
        media_type: upload.media_type.clone(),
        width: upload.width,
        height: upload.height,
        content: upload.content.clone(),
    })
}

/// Admits a call, and returns the map and the organiser of an event that the caller may see.
fn organiser<T>(
    entrance: &Entrance,
    request: &Request<T>,
    event_id: u64,
) -> Result<(Arc<Map>, String), Status> {
    let (reader, _) = reads::read(entrance, Lane::Reporting, request)?;
    let router = entrance.router();
    let event = router
        .event(SaleId(event_id))
        .filter(|event| reader.bound.knows(&event.organiser));
    let event = event.ok_or_else(|| status::failed(FailureReason::UnknownEvent, 0))?;
    let map = router
        .cluster()
        .map(cluster::Cluster::map)
        .unwrap_or_default();
    Ok((map, event.organiser))
}
