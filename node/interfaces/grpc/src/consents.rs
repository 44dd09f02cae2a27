//! Serves the rpcs with which buyers confirm, list and withdraw their consent to marketing. The tokens
//! in the links of emails are verified with the master keys. An invalid token gets an empty response.

use std::sync::Arc;

use onsale_api::privacy::{Criterion, Field};
use onsale_core::ids::SaleId;
use onsale_domain::command::Service;
use onsale_domain::customers::consents::Reach;
use onsale_engine::customers::Customers;
use onsale_engine::customers::marketing::{Record, read_withdrawal_token, withdrawal_token};
use onsale_engine::privacy::MasterKeys;
use onsale_engine::privacy_search::Findings;
use onsale_engine::profile::Profile;
use onsale_proto::channel::v1 as pb;
use tonic::{Request, Status};

use crate::call::RequestHead;
use crate::privacy::{self, SubjectCall};
use crate::status::unavailable;
use crate::{Port, status};

fn admit<'a>(port: &'a Port, request: &dyn RequestHead) -> Result<(SubjectCall<'a>, Arc<Customers>), Status> {
    let partners = port.partners()?;
    let call = SubjectCall::admit(partners, request)?;
    // A stale map would make a valid link look invalid.
    if !partners.router.is_ready() {
        return Err(status::no_leader());
    }
    Ok((call, Customers::of(&*partners.router).ok_or_else(status::no_leader)?))
}

fn master_keys(call: &SubjectCall<'_>) -> Option<Arc<MasterKeys>> {
    call.partners.router.master_file().open().ok()
}

fn describe(call: &SubjectCall<'_>, organiser: &str, event: SaleId, state: pb::ConsentState) -> pb::Consent {
    let router = &call.partners.router;
    let profile = router.cluster().map(|it| Profile::listed(&it.map(), organiser));
    pb::Consent {
        organiser_name: profile.map(|it| it.name).unwrap_or_default(),
        event_id: router.event(event).filter(|it| it.organiser == organiser).map_or(0, |_| event.0),
        state: state.into(),
        ..Default::default()
    }
}

fn active_consent(call: &SubjectCall<'_>, master: &MasterKeys, organiser: &str, record: &Record) -> pb::Consent {
    pb::Consent {
        wording: record.wording().to_owned(),
        confirmed_at_ms: record.consent.confirmed_ms,
        withdrawal_token: withdrawal_token(master, SaleId::of_organiser(organiser), record.key),
        ..describe(call, organiser, record.consent.source.event, pb::ConsentState::Active)
    }
}

pub(crate) async fn confirm(
    port: &Port,
    request: Request<pb::ConfirmConsentRequest>,
) -> Result<pb::ConfirmConsentResponse, Status> {
    let (call, customers) = admit(port, &request)?;
    let message = request.into_inner();
    let Some(master) = master_keys(&call) else {
        return Ok(Default::default());
    };
    let opt_in = customers.opt_in(&master, &message.token).await.map_err(unavailable)?;
    let Some(opt_in) = opt_in.filter(|it| call.caller.organiser_scope().can_access(&it.organiser)) else {
        return Ok(Default::default());
    };
    let organiser = opt_in.organiser.as_str();
    let read = || customers.consents(organiser, vec![opt_in.key], Reach::Never);
    let (mut records, mut state) = (read().await.map_err(unavailable)?, pb::ConsentState::Ended);
    let can_confirm =
        !records.consents.iter().any(|it| it.consent.covers(opt_in.source) || it.consent.cancels(opt_in.source));
    if can_confirm && message.dry_run {
        state = pb::ConsentState::Unconfirmed;
    } else if can_confirm {
        Box::pin(customers.confirm(&master, &opt_in)).await.map_err(unavailable)?;
        records = read().await.map_err(unavailable)?;
    }
    let consent = match records.active().find(|it| it.consent.covers(opt_in.source)) {
        Some(record) => active_consent(&call, &master, organiser, record),
        None => pb::Consent {
            wording: opt_in.person.opt_in.as_ref().map(|it| it.wording.clone()).unwrap_or_default(),
            ..describe(&call, organiser, opt_in.source.event, state)
        },
    };
    Ok(pb::ConfirmConsentResponse { consent: Some(consent) })
}

/// The token alone authorises this, so that a link keeps working when its shop gets another key.
pub(crate) async fn withdraw(
    port: &Port,
    request: Request<pb::WithdrawConsentRequest>,
) -> Result<pb::WithdrawConsentResponse, Status> {
    let (call, customers) = admit(port, &request)?;
    let message = request.into_inner();
    let target = master_keys(&call).and_then(|master| {
        let (actor, key) = read_withdrawal_token(&master, &message.token)?;
        let map = call.partners.router.cluster()?.map();
        Some((map.organisers.get(&actor.0)?.organiser.clone(), key))
    });
    let Some((organiser, key)) = target else {
        return Ok(Default::default());
    };
    let records = customers.consents(&organiser, vec![key], Reach::Never).await.map_err(unavailable)?;
    let newest = records.consents.first().map(|it| it.consent);
    let (is_active, mut state) = (newest.is_some_and(|it| it.is_active()), pb::ConsentState::Ended);
    if is_active && message.dry_run {
        state = pb::ConsentState::Active;
    } else if is_active {
        let command = Service::WithdrawConsents { keys: vec![key], by_staff: false };
        customers.run(&organiser, command).await.map_err(unavailable)?;
    }
    let event = newest.map_or(SaleId(0), |it| it.source.event);
    Ok(pb::WithdrawConsentResponse { consent: Some(describe(&call, &organiser, event, state)) })
}

pub(crate) async fn list(
    port: &Port,
    request: Request<pb::ListConsentsRequest>,
) -> Result<pb::ListConsentsResponse, Status> {
    let call = SubjectCall::admit(port.partners()?, &request)?;
    let wanted = Criterion::Text(Field::Mail, request.into_inner().mail);
    let (search, mut findings) = (call.search(), Findings::default());
    search.add_marketing(&wanted, Reach::Never, &mut findings).await.map_err(privacy::search_error)?;
    let mut consents = Vec::new();
    if let Some(master) = master_keys(&call) {
        for (organiser, records) in &findings.marketing {
            consents.extend(records.active().map(|it| active_consent(&call, &master, organiser, it)));
        }
    }
    Ok(pb::ListConsentsResponse { consents })
}
