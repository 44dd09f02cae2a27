//! Sets and reads the link of an online event.

use onsale_admin::routes::{Call, Routes};
use onsale_api::call::Answer;
use onsale_api::online::{OnlineLink, OnlineStatus};
use onsale_api::operations::events::online::{ChangeOnline, GetOnline, GetOnlineLink, RemoveOnline};
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses::Applied;
use onsale_domain::command::Service;
use onsale_domain::event::online::{OnlineAccess, OnlineChange};
use onsale_proto::channel::v1::SeatMap;

use crate::EventAdmin;

pub(crate) fn routes(routes: &mut Routes<'_, EventAdmin>) {
    routes.add(EventAdmin::get_online);
    routes.add(EventAdmin::get_online_link);
    routes.add(EventAdmin::change_online);
    routes.add(EventAdmin::remove_online);
}

impl EventAdmin {
    async fn get_online(&self, _: &Call, GetOnline { event_id }: GetOnline) -> Answer<OnlineStatus> {
        let replica = self.node.fresh_replica(event_id).await?;
        let read = self.node.read(&replica, |sale, _| (sale.attendance(), sale.online_access().cloned()));
        let (attendance, online) = read.await?;
        let online = online.unwrap_or_default();
        let map = self.node.seat_names(&replica).await?;
        let sections = online.sections.iter().filter_map(|it| map.sections.get(usize::from(*it)));
        Ok(OnlineStatus {
            attendance: attendance.into(),
            has_url: !online.url.is_empty(),
            section_names: sections.filter(|it| !it.retired).map(|it| it.name.clone()).collect(),
            sections: online.sections.iter().copied().collect(),
            admits_at_venue: online.admits_at_venue,
        })
    }

    async fn get_online_link(&self, _: &Call, GetOnlineLink { event_id }: GetOnlineLink) -> Answer<OnlineLink> {
        let online = self.node.query(event_id, |sale, _| sale.online_access().cloned()).await?;
        Ok(online.map(|it| OnlineLink { url: it.url, note: it.note }).unwrap_or_default())
    }

    async fn change_online(&self, call: &Call, ChangeOnline { event_id, body }: ChangeOnline) -> Answer<Applied> {
        let replica = self.node.fresh_replica(event_id).await?;
        if !self.node.read(&replica, |sale, _| sale.kind().is_event()).await? {
            let reason = "only an event can be attended online, and this sale is not one";
            return Err(Problem::new(Reason::Conflict, reason).permanent().into());
        }
        let map = self.node.seat_names(&replica).await?;
        let change = Some(Box::new(body.to_change(&map)?));
        self.node.run_service(event_id, call.key, Service::SetOnlineAccess { change }).await
    }

    async fn remove_online(&self, call: &Call, RemoveOnline { event_id }: RemoveOnline) -> Answer<Applied> {
        self.node.run_service(event_id, call.key, Service::SetOnlineAccess { change: None }).await
    }
}

/// Returns the settings for a copy of an event, which has no retired sections. It gets neither the link nor the note,
/// because they would admit its buyers to the original.
pub(crate) fn for_copy(online: &OnlineAccess, map: &SeatMap) -> Option<OnlineChange> {
    let is_copied = |section| map.version == 0 || onsale_plan::revision::is_live(section);
    let copied = (0..=u16::MAX).zip(&map.sections).filter(|&(_, section)| is_copied(section));
    let sections = (0..=u16::MAX).zip(copied).filter(|(_, (old, _))| online.sections.contains(old));
    let sections = std::collections::BTreeSet::from_iter(sections.map(|(new, _)| new));
    // An empty list would stand for the whole event.
    (online.sections.is_empty() || !sections.is_empty()).then(|| OnlineChange {
        sections: Some(sections),
        admits_at_venue: Some(online.admits_at_venue),
        ..OnlineChange::default()
    })
}
