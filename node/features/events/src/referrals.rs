//! Creates, changes and ends referral links. A link is a row of the policy's `referrals`, so its commission is
//! guarded like any policy change, and a new performance of the series copies it.

use onsale_actors::normalization::find_referral;
use onsale_admin::commands::step;
use onsale_admin::refusals::map_change_failed;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Caller};
use onsale_api::operations::events::promotion::ChangeReferralLink;
use onsale_api::problem::Problem;
use onsale_api::promotion::ReferralEdit;
use onsale_api::terms::{ChangeTerms, FileEdit, Saved};
use onsale_cluster::node::MapFailure;
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_core::price::ShortString;
use onsale_map::MapRejection;
use onsale_units::message;
use serde_json::{Value, json};

use crate::{EventAdmin, POLICY_STEP};

pub(crate) fn routes(routes: &mut Routes<'_, EventAdmin>) {
    routes.add(EventAdmin::change_referral);
}

impl EventAdmin {
    async fn change_referral(
        &self,
        call: &Call,
        ChangeReferralLink { event_id, query, body: edit }: ChangeReferralLink,
    ) -> Answer<()> {
        let organiser = self.organiser_of(event_id)?;
        let event_ids = self.node.events_in_scope(event_id, &organiser, query.series);
        if event_ids.len() > 1 {
            self.edit_performances(&call.caller, event_id, event_ids, call.key, json!({ "referral_link": edit })).await
        } else {
            Box::pin(self.set_referral(&call.caller, event_id, call.key, edit)).await.map(drop)
        }
    }

    /// Writes a link into one event, at its leader. Returns whether that changed anything.
    pub(crate) async fn set_referral(
        &self,
        caller: &Caller,
        event_id: SaleId,
        key: IdempotencyKey,
        edit: ReferralEdit,
    ) -> Answer<bool> {
        let _guard = self.lock_at_leader(event_id).await?;
        if let Some(id) = edit.partner_id {
            self.await_latest_map().await?;
            let (map, organiser) = (self.node.map(), self.organiser_of(event_id)?);
            if !map.partners.contains_key(&id) || !map.sellers.is_known_to(&organiser, id) {
                return Err(map_change_failed(MapFailure::Rejected(MapRejection::UnknownPartner)));
            }
        }
        let saved = self.saved_terms(event_id).await?;
        let change = with_referral(&saved, &edit)?;
        let draft = self.node.parse(event_id, move || saved.draft(&change)).await??;
        draft.check()?;
        if draft.sets_policy {
            self.put_policy(caller, event_id, step(key, POLICY_STEP), draft.policy.text).await?;
        }
        Ok(draft.sets_policy)
    }
}

/// Returns the edit of a policy's `referrals`. A code that is listed already keeps its spelling.
fn with_referral(saved: &Saved, edit: &ReferralEdit) -> Result<ChangeTerms, Problem> {
    let file = saved.terms().policy;
    let mut values = file.values.as_object().cloned().unwrap_or_default();
    let mut rows = match values.remove("referrals") {
        Some(Value::Array(rows)) => rows,
        single => Vec::from_iter(single),
    };
    let codes = Vec::from_iter(saved.policy.referrals.iter().map(|it| it.code.clone()));
    let code = edit.code.trim();
    match (find_referral(&codes, code).filter(|at| *at < rows.len()), edit.ended) {
        (Some(at), true) => drop(rows.remove(at)),
        (Some(at), false) if edit.only_new && rows[at] != row(code, edit)? => {
            return Err(Problem::bad_request(message!("referrals.exists")));
        }
        (Some(at), false) => rows[at] = row(&codes[at], edit)?,
        (None, true) => return Ok(ChangeTerms::default()),
        (None, false) if suits_link(code) => rows.push(row(code, edit)?),
        (None, false) => return Err(Problem::bad_request(message!("referrals.code"))),
    }
    if !rows.is_empty() {
        values.insert("referrals".into(), rows.into());
    }
    Ok(ChangeTerms {
        policy: Some(FileEdit { base: file.text, text: None, values: Some(values) }),
        ..ChangeTerms::default()
    })
}

fn row(code: &str, edit: &ReferralEdit) -> Result<Value, Problem> {
    let percent = edit.percent.as_deref().map(str::trim).filter(|it| !it.is_empty());
    match (edit.partner_id, percent) {
        (None, None | Some("0")) => Ok(json!({ "code": code })),
        (Some(id), Some(percent)) => Ok(json!({ "code": code, "partner": id.to_string(), "percent": percent })),
        _ => Err(Problem::bad_request(message!("referrals.commission"))),
    }
}

/// Returns whether a code stays whole when its link is pasted into a message.
fn suits_link(code: &str) -> bool {
    let is_break =
        |it: char| it.is_whitespace() || it.is_control() || (it.is_ascii_punctuation() && !matches!(it, '-' | '_'));
    code.len() <= ShortString::LEN_MAX && code.contains(char::is_alphanumeric) && !code.contains(is_break)
}
