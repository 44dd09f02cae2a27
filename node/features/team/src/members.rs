//! Invites and changes team members. A member is a key of the cluster map that has a username instead of a secret.
//!
//! A member belongs to an organiser's team or, if the organiser is empty, to the platform's own staff. In its `Access`,
//! `until_ms` is 0 if the access never ends, and `invited_until_ms` is 0 once the invitation is accepted.
//! `ApiKey::partner` is 0 unless the member sells for a partner.

use std::collections::BTreeSet;

use futures::future::BoxFuture;
use onsale_admin::accounts::{member, roles_of};
use onsale_admin::refusals::{conflict, internal};
use onsale_admin::routes::{Call, Routes};
use onsale_admin::staff_email::StaffEmail;
use onsale_api::call::{Answer, Caller, Refusal};
use onsale_api::operations::team::members::{InviteTeamMember, ListTeam, RenewMemberLink, UpdateMember};
use onsale_api::operations::team::partners::KeyId;
use onsale_api::problem::{Problem, Reason};
use onsale_api::team::{EditMember, InviteMember, MemberLink, Team, TeamMember};
use onsale_api::text::time_text;
use onsale_api::{requests, team};
use onsale_auth::role::{Role, Roles};
use onsale_auth::secret::random;
use onsale_auth::{password, password_link, username};
use onsale_core::ids::IdempotencyKey;
use onsale_core::rejection::Rejection;
use onsale_log::v1::map_change::Change;
use onsale_log::v1::{Access, PutKey, ReplaceKey};
use onsale_map::{ApiKey, KeptDefault, Map};
use onsale_units::message;

use crate::login::no_signing_key;
use crate::usernames::organiser_of;
use crate::{TeamAdmin, usernames};

const INVITATION_MS: u64 = 7 * 24 * 3_600_000;
const RESET_MS: u64 = 3_600_000;
/// The cluster map is copied on every change, so one organiser must not be able to bloat it.
const MEMBERS_MAX: usize = 1_000;
const NAME_BYTES_MAX: usize = 255;
const LANGUAGE_CHARS_MAX: usize = 35;

pub(crate) fn routes(routes: &mut Routes<'_, TeamAdmin>) {
    routes.add(TeamAdmin::list_team);
    routes.add(TeamAdmin::invite);
    routes.add(TeamAdmin::edit_member);
    routes.add(TeamAdmin::renew_link);
}

pub(crate) fn is_agent(key: &ApiKey) -> bool {
    key.access.as_ref().is_some_and(|it| it.is_agent)
}

pub(crate) fn find_member<'a>(map: &'a Map, caller: &Caller, key_id: &str) -> Result<&'a ApiKey, Problem> {
    let key = usernames::find_for(map, key_id, caller);
    key.filter(|key| member(key).is_some()).ok_or_else(|| Problem::new(Reason::UnknownKey, message!("team.unknown")))
}

/// Returns the organiser whose mail server and identity provider serve a member. Both give access to the account, so
/// a member whom an organiser could not have invited uses those of the platform.
pub(crate) fn serving_organiser(key: &ApiKey) -> &str {
    if (key.partner == 0 || is_agent(key)) && Roles::from(Role::Organiser).may_manage(roles_of(key)) {
        organiser_of(key)
    } else {
        ""
    }
}

pub fn organisers(map: &Map) -> BTreeSet<&str> {
    let from_events = map.sales.values().map(|sale| sale.organiser.as_str());
    let names = from_events.chain(map.keys.values().map(organiser_of)).chain(map.profiles.keys().map(String::as_str));
    names.filter(|name| !name.is_empty()).collect()
}

pub(crate) fn exceeds_own_access() -> Problem {
    Problem::new(Reason::Forbidden, "this member has more or longer access than you can give. Ask an operator")
}

pub(crate) fn replacement(before: &ApiKey, after: &ApiKey) -> Change {
    Change::ReplaceKey(ReplaceKey { before: Some(before.to_proto().into()), after: Some(after.to_proto().into()) })
}

pub(crate) fn salt() -> Result<[u8; 16], Problem> {
    random().map_err(internal)
}

pub(crate) fn console_url(input: &str) -> Result<&str, Problem> {
    team::console_url(input).map_err(|reason| Problem::bad_request(format!("console_url: {reason}")))
}

impl TeamAdmin {
    async fn list_team(&self, call: &Call, _: ListTeam) -> Answer<Team> {
        let caller = &call.caller;
        let map = self.node.map();
        let members = map
            .keys
            .values()
            .filter(|key| member(key).is_some() && !is_agent(key) && caller.can_access(organiser_of(key)));
        let roles =
            Role::ALL.into_iter().filter(|role| *role != Role::Partner && caller.role.may_manage((*role).into()));
        Ok(Team {
            members: members.map(|key| self.member_view(key, Some(caller))).collect(),
            grantable_roles: roles.map(Role::name).collect(),
            organisers: organisers(&map).into_iter().filter(|name| caller.can_access(name)).map(String::from).collect(),
        })
    }

    /// Adds a member and returns the invitation link. A retry finds the member that the first attempt added.
    async fn invite(&self, call: &Call, InviteTeamMember { body }: InviteTeamMember) -> Answer<MemberLink> {
        let as_agent = false;
        let (_, link) = self.invite_as(&call.caller, call.key, body, as_agent).await?;
        Ok(link)
    }

    /// Also returns the member's partner. With `as_agent`, that is the agent with the request's name.
    pub(crate) async fn invite_as(
        &self,
        caller: &Caller,
        request_key: IdempotencyKey,
        request: InviteMember,
        as_agent: bool,
    ) -> Answer<(u32, MemberLink)> {
        let owner = request.organiser.map(|name| name.trim().to_owned());
        let organiser = onsale_admin::caller::organiser(owner, caller)?.unwrap_or_default();
        let name = team::username(&request.email)?;
        let mut access = Access {
            organiser: organiser.clone(),
            password_hash: password::placeholder_hash(salt()?),
            console_url: console_url(&request.console_url)?.into(),
            invited_until_ms: self.node.now_ms() + INVITATION_MS,
            link_source: self.link_source(caller)?,
            language: request.language.chars().take(LANGUAGE_CHARS_MAX).collect(),
            is_agent: as_agent,
            all_orders: as_agent.then_some(false),
            ..Access::default()
        };
        let settings = EditMember { name: request.name, roles: request.roles, until: Some(request.until) };
        self.grant(caller, &settings, &mut access)?;
        self.ensure_signing_key().await?;
        let key_id = if let Some(earlier) = self.key_added_with(caller, request_key).await? {
            earlier
        } else {
            let map = self.node.map();
            let key_id = usernames::new_id(&map, &name, &organiser)
                .map_err(|problem| problem.with_explanation(message!("team.exists", name)))?;
            let members = map.keys.values().filter(|key| member(key).is_some());
            if members.filter(|key| organiser_of(key) == organiser).count() >= MEMBERS_MAX {
                return Err(Problem::bad_request("a team has at most 1,000 members. Remove some first").into());
            }
            let partner_id = if as_agent { Box::pin(self.agent_named(&organiser, &access.holder)).await? } else { 0 };
            let put = PutKey { partner_id, key_id: key_id.clone(), access: Some(access), ..PutKey::default() };
            self.node.change_for_organiser(&organiser, Change::PutKey(put)).await?;
            key_id
        };
        let key = self.editable_member(caller, &key_id)?;
        // This is not a true retry if the idempotency key added another person, one who has already joined, or one whom
        // somebody else has invited since.
        let source = self.link_source(caller)?;
        if username::without_suffix(&key_id) != name
            || is_agent(&key) != as_agent
            || member(&key).is_some_and(|it| it.invited_until_ms == 0 || it.link_source != source)
        {
            return Err(Problem::rejected(Rejection::KeyReused).into());
        }
        let link = self.send_link(&key, Some(caller), request.console_url.trim(), &request.language);
        Ok((key.partner, link.await?))
    }

    async fn edit_member(
        &self,
        call: &Call,
        UpdateMember { key_id: KeyId(key_id), body: request }: UpdateMember,
    ) -> Answer<TeamMember> {
        let caller = &call.caller;
        let before = self.editable_member(caller, &key_id)?;
        if is_agent(&before) {
            let reason =
                "this person sells for an agent, and cannot have roles. Remove them, and invite them to the team";
            return Err(Problem::bad_request(reason).into());
        }
        let mut after = before.clone();
        let access = after.access.get_or_insert_default();
        let until_ms = access.until_ms;
        let roles = self.grant(caller, &request, access)?;
        // Members cannot demote themselves, or change when their own access ends.
        if before.key_id == caller.key_id && (!roles.may_manage(caller.role) || access.until_ms != until_ms) {
            return Err(Problem::new(Reason::Forbidden, message!("team.self")).into());
        }
        if !roles.has(Role::BoxOffice) {
            access.all_orders = None;
            after.partner = 0;
        }
        if !serving_organiser(&before).is_empty() && serving_organiser(&after).is_empty() {
            // The member moves from the organiser's control to the platform's. The organiser may know the password or a
            // link, so the member has to join again.
            let access = after.access.get_or_insert_default();
            access.password_hash = password::placeholder_hash(salt()?);
            access.invited_until_ms = self.node.now_ms() + INVITATION_MS;
            access.console_url.clear();
            access.source.clear();
            access.link_source = self.link_source(caller)?;
        }
        self.replace_key(&before, &after).await?;
        Box::pin(self.end_indirect_access()).await?;
        // The change may have ended the member's invitation.
        let map = self.node.map();
        Ok(self.member_view(map.keys.get(&after.key_id).unwrap_or(&after), Some(caller)))
    }

    /// Sends another invitation, or a reset link to a member who has joined. Earlier links stop working.
    async fn renew_link(
        &self,
        call: &Call,
        RenewMemberLink { key_id: KeyId(key_id), body: request }: RenewMemberLink,
    ) -> Answer<MemberLink> {
        let caller = &call.caller;
        let before = self.editable_member(caller, &key_id)?;
        if self.member_view(&before, None).status == "expired" {
            return Err(Problem::bad_request("this member's access has ended. Extend it first").into());
        }
        self.node.require_confirmation()?;
        let mut after = ApiKey { salt: salt()?.into(), ..before.clone() };
        let access = after.access.get_or_insert_default();
        access.link_source = self.link_source(caller)?;
        if !request.console_url.is_empty() {
            access.console_url = console_url(&request.console_url)?.into();
        }
        if access.invited_until_ms != 0 {
            access.invited_until_ms = self.node.now_ms() + INVITATION_MS;
        }
        self.ensure_signing_key().await?;
        self.replace_key(&before, &after).await?;
        Ok(self.send_link(&after, Some(caller), request.console_url.trim(), &request.language).await?)
    }

    /// Checks that the caller may give these settings, and writes them to `access`.
    fn grant(&self, caller: &Caller, settings: &EditMember, access: &mut Access) -> Result<Roles, Problem> {
        let roles = team::roles(&settings.roles, &access.organiser)?;
        if !caller.role.may_manage(roles) {
            let reason = "only an operator can give the roles operator, auditor and sre";
            return Err(Problem::new(Reason::Forbidden, reason));
        }
        requests::validate_text("name", &settings.name)?;
        if settings.name.len() > NAME_BYTES_MAX {
            return Err(Problem::bad_request("name: must have at most 255 bytes"));
        }
        let until = settings.until.as_ref().and_then(Option::as_deref);
        let until_ms = until.map(|it| requests::parse_unix_ms("until", it)).transpose()?;
        // A new end must be in the future, but an unchanged one may have passed, so that an expired member can still be
        // edited. 0 would be stored as "never".
        if until_ms
            .is_some_and(|until_ms| until_ms == 0 || (until_ms != access.until_ms && until_ms <= self.node.now_ms()))
        {
            return Err(Problem::bad_request(message!("team.past")));
        }
        if settings.until.is_some() {
            access.until_ms = until_ms.unwrap_or(0);
        }
        self.node.must_not_outlive(caller, access.until_ms)?;
        self.node.require_confirmation()?;
        access.holder = settings.name.trim().into();
        roles.write(access);
        Ok(roles)
    }

    /// A password link gives access to the account, so the caller must be allowed to create one with the same access.
    fn may_edit(&self, caller: &Caller, key: &ApiKey) -> bool {
        caller.role.may_manage(roles_of(key))
            && (key.partner == 0 || is_agent(key) || caller.role.may_appoint(Role::BoxOffice))
            && member(key).is_some_and(|access| self.node.must_not_outlive(caller, access.until_ms).is_ok())
    }

    /// Temporary staff must not lock out members whose access lasts longer.
    pub(crate) fn may_remove(&self, caller: &Caller, key: &ApiKey) -> bool {
        caller.role.may_manage(roles_of(key))
            && (caller.organiser.is_none()
                || member(key).is_none_or(|access| self.node.must_not_outlive(caller, access.until_ms).is_ok()))
    }

    pub(crate) fn editable_member(&self, caller: &Caller, key_id: &str) -> Result<ApiKey, Problem> {
        let map = self.node.map();
        let key = find_member(&map, caller, key_id)?;
        if !self.may_edit(caller, key) {
            return Err(exceeds_own_access());
        }
        Ok(key.clone())
    }

    /// Stores a changed member, unless somebody else has changed it first.
    pub fn replace_key<'a>(&'a self, before: &'a ApiKey, after: &'a ApiKey) -> BoxFuture<'a, Answer<()>> {
        Box::pin(async move {
            match self.node.change_for_organiser(organiser_of(before), replacement(before, after)).await {
                Err(Refusal::Problem(problem)) if problem.is(Reason::AlreadyExists) => {
                    Err(conflict("the account was changed at the same time. Try again"))
                }
                outcome => outcome,
            }
        })
    }

    /// Creates a member's link, and emails it if possible. Without a caller, the member has asked for it.
    /// `console_url` is the one in the caller's request, which the member's key already has, or is empty.
    pub(crate) async fn send_link(
        &self,
        key: &ApiKey,
        caller: Option<&Caller>,
        console_url: &str,
        language: &str,
    ) -> Result<MemberLink, Problem> {
        let access = key.access.clone().unwrap_or_default();
        let (fragment, occasion, expires_ms) = if access.invited_until_ms == 0 {
            ("reset", "password_reset", self.node.now_ms() + RESET_MS)
        } else {
            ("invite", "invitation", access.invited_until_ms)
        };
        let signing = self.node.authenticator().signing_keys().pop().ok_or_else(no_signing_key)?;
        let token = password_link::sign(&signing, key, expires_ms);
        let link = format!("{}/#{fragment}={token}", self.node.console_url(&access.console_url));
        let is_throttled = |caller: &Caller| self.node.link_emails.check(caller.tenant().into(), 1).is_err();
        let is_operators_url = !console_url.is_empty() && caller.is_some_and(|it| it.organiser.is_none());
        let sent = match self.email_to(key, occasion) {
            None => None,
            Some(_) if !is_operators_url && !self.may_email_link(key) => Some(Err(message!("team.link_host"))),
            Some(_) if caller.is_some_and(is_throttled) => Some(Err("a team can send 200 links an hour".into())),
            Some(mut email) => {
                (email.language, email.link) = (language.into(), link.clone());
                Some(self.node.send_staff_email(email).await.map_err(|problem| problem.detail))
            }
        };
        Ok(MemberLink {
            member: self.member_view(key, caller),
            link,
            expires_at: time_text(expires_ms),
            emailed: sent == Some(Ok(())),
            email_error: sent.and_then(Result::err),
        })
    }

    /// Returns whether a member's link may be emailed. Without `http.public_url`, its inviter has chosen where it
    /// leads, and one organiser must not point the emails of a shared server at its own site.
    fn may_email_link(&self, key: &ApiKey) -> bool {
        let map = self.node.map();
        let url = key.access.as_ref().map_or("", |it| it.console_url.as_str());
        let mut staff = map.keys.values().filter_map(|it| it.access.as_ref()).filter(|it| it.organiser.is_empty());
        !self.lacks_shared_console_url()
            || map.keeps(KeptDefault::UncheckedLinks)
            || !onsale_engine::shops::is_public(url)
            || map.mail_servers.keys().any(|owner| !owner.is_empty() && owner == serving_organiser(key))
            // Only an operator can have chosen the console of the platform's own staff.
            || staff.any(|it| it.console_url == url)
    }

    /// Returns whether several organisers use a console whose address the configuration does not state.
    pub fn lacks_shared_console_url(&self) -> bool {
        self.node.parts.settings.console_url.is_empty() && organisers(&self.node.map()).len() > 1
    }

    /// Addresses an email to a member. Returns `None` if there is no mail server, or the username is not an address.
    pub(crate) fn email_to(&self, key: &ApiKey, occasion: &'static str) -> Option<StaffEmail> {
        let (access, server_owner) = (key.access.as_ref()?, serving_organiser(key));
        let to = username::without_suffix(&key.key_id);
        let team = if access.organiser.is_empty() { "Onsale" } else { &access.organiser };
        (self.node.sends_email(server_owner) && team::username(to).is_ok()).then(|| StaffEmail {
            organiser: server_owner.into(),
            to: to.into(),
            name: access.holder.clone(),
            language: access.language.clone(),
            occasion,
            values: vec![("team", team.into())],
            link: String::new(),
            is_privileged: server_owner.is_empty(),
        })
    }

    pub(crate) fn member_view(&self, key: &ApiKey, caller: Option<&Caller>) -> TeamMember {
        // `past` excludes 0, which means that there is no deadline.
        let (access, past) = (key.access.clone().unwrap_or_default(), 1..=self.node.now_ms());
        // A key ID may end with its organiser's name. That suffix is hidden from viewers in the same team.
        let viewer = caller.map_or(Some(organiser_of(key)), |caller| caller.organiser.as_deref());
        TeamMember {
            key_id: username::strip_own_suffix(&key.key_id, viewer).into(),
            username: username::without_suffix(&key.key_id).into(),
            roles: roles_of(key).iter().map(Role::name).collect(),
            status: match access.invited_until_ms {
                _ if past.contains(&access.until_ms) => "expired",
                0 => "active",
                until_ms if past.contains(&until_ms) => "invitation_expired",
                _ => "invited",
            },
            until: (access.until_ms != 0).then(|| time_text(access.until_ms)),
            can_edit: caller.is_some_and(|caller| self.may_edit(caller, key)),
            can_remove: caller.is_some_and(|caller| self.may_remove(caller, key)),
            name: access.holder,
            organiser: access.organiser,
        }
    }

    /// Returns the caller's name for display, and whether the caller has a password.
    pub fn account(&self, caller: &Caller) -> (String, bool) {
        let map = self.node.map();
        let key = map.keys.get(&caller.key_id);
        let access = key.and_then(|key| key.access.as_ref());
        let name = match access {
            Some(access) if !access.holder.is_empty() => access.holder.as_str(),
            Some(_) => username::without_suffix(&caller.key_id),
            None => username::name_and_subject(&caller.key_id)[0],
        };
        let has_password = access.is_some_and(|access| password::is_set(&access.password_hash));
        (name.into(), has_password)
    }
}
