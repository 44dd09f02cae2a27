//! `AttachReferral`: gives a hold a referral code. An unknown or unchanged code costs no log entry. Without a hold,
//! it only checks the codes.

use onsale_actors::normalization::find_referral;
use onsale_core::ids::{HoldId, SaleId};
use onsale_domain::administration::policy_query::GetPolicy;
use onsale_domain::command::Service;
use onsale_domain::money::referrals::GetReferralCodes;
use onsale_domain::sale::after_sale::TEXT_MAX;
use onsale_engine::exchanges;
use onsale_engine::input::Violations;
use onsale_proto::channel::v1 as pb;
use tonic::{Request, Status};

use crate::privacy::SubjectCall;
use crate::{Port, status};

const CODES_MAX: usize = 8;

pub(crate) async fn attach(
    port: &Port,
    request: Request<pb::AttachReferralRequest>,
) -> Result<pb::AttachReferralResponse, Status> {
    let partners = port.partners()?;
    let call = SubjectCall::admit(partners, &request)?;
    let (message, router) = (request.into_inner(), &*partners.router);
    let (event, partner) = (SaleId(message.event_id), call.caller.partner);
    partners.check_visible(&call.caller, event)?;
    let mut violations = Violations::default();
    let is_check = message.hold_id.is_empty() && !message.codes.is_empty();
    let hold = (!is_check).then(|| HoldId(violations.uuid("hold_id", &message.hold_id)));
    if message.codes.len() > CODES_MAX {
        violations.add("codes", "must have at most 8 entries");
    }
    violations.finish(()).map_err(status::bad_request)?;
    let read = if let Some(hold) = hold {
        exchanges::read(router, event, GetReferralCodes { hold, partner }).await
    } else {
        exchanges::read(router, event, GetPolicy).await.map(|answer| {
            let (_, policy) = answer?;
            Ok((Vec::from_iter(policy.referrals.iter().map(|it| it.code.clone())), None))
        })
    };
    let (known, current) = read
        .map_err(|reason| status::failed(reason, 0))?
        .map_err(|rejection| status::rejected(rejection, partners.clock.now_ms()))?;
    let found = (message.codes.iter())
        .filter(|it| it.len() <= TEXT_MAX)
        .find_map(|typed| known.get(find_referral(&known, typed.trim())?));
    if let Some(hold) = hold
        && let Some(code) = found.cloned().filter(|it| Some(it) != current.as_ref())
    {
        call.send(vec![(event, Service::AttachReferral { hold, code })]).await?;
    }
    Ok(pb::AttachReferralResponse { code: found.cloned().unwrap_or_default() })
}
