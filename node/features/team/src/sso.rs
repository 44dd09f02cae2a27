//! Single sign-on, with two kinds of provider. One in the node's configuration decides people's roles. One that was set
//! up in the console (a *stored* provider) only proves the email address of somebody who is in that organiser's team.
//!
//! A stored provider's `owner` is that organiser, or empty for the platform. Its client secret is encrypted (*sealed*)
//! with the cluster's master key, which `shop_master` returns.

use std::time::Duration;

use futures::future::BoxFuture;
use onsale_admin::accounts::member;
use onsale_admin::caller::organiser;
use onsale_admin::refusals::internal;
use onsale_admin::routes::{Call, Routes};
use onsale_admin::type_erased::blocking;
use onsale_api::call::{Answer, Caller};
use onsale_api::operations::team::sso::{ConfigureIdentityProvider, GetIdentityProvider, RemoveIdentityProvider};
use onsale_api::problem::{Problem, Reason};
use onsale_api::sso::{
    FinishSignOn, IdentityProvider, SetIdentityProvider, SignOnOption, SignOnOptions, SignOnStarted, StartSignOn,
};
use onsale_api::{requests, team};
use onsale_auth::issuer::flow::{Attempt, Client};
use onsale_auth::issuer::{Claims, IssuerConfig, flow};
use onsale_auth::pass::PassKeys as _;
use onsale_auth::role::Right;
use onsale_auth::{Refused, password};
use onsale_core::features::Feature;
use onsale_engine::master_key::sign_on_context;
use onsale_log::v1::PutIdentityProvider;
use onsale_log::v1::map_change::Change;
use onsale_units::{Message, message};

use crate::login::Token;
use crate::members::{console_url, organisers, salt, serving_organiser};
use crate::{TeamAdmin, usernames};

/// Precedes the organiser in the ID of a stored provider. The ID of a configured one is its issuer URL.
const STORED: &str = "team:";
const SECRET_BYTES_MAX: usize = 1_024;

pub(crate) fn routes(routes: &mut Routes<'_, TeamAdmin>) {
    routes.add(TeamAdmin::identity_provider);
    routes.add(TeamAdmin::configure_identity_provider);
    routes.add(TeamAdmin::remove_identity_provider);
}

fn no_master_key(error: anyhow::Error) -> Problem {
    Problem::new(Reason::Conflict, format!("cannot use the client secret: {error}"))
}

/// Returns an error with its context, and with the ID of its cause.
fn describe(error: anyhow::Error) -> Message {
    let text = format!("{error:#}");
    let cause = match error.downcast::<Refused>() {
        Ok(refused) => refused.into(),
        Err(other) => other.downcast::<Message>().unwrap_or_default(),
    };
    Message::quoting(text, cause.ids())
}

impl TeamAdmin {
    async fn identity_provider(
        &self,
        call: &Call,
        GetIdentityProvider { query }: GetIdentityProvider,
    ) -> Answer<IdentityProvider> {
        let stored =
            self.stored_provider(&organiser(query.organiser, &call.caller)?.unwrap_or_default()).unwrap_or_default();
        Ok(IdentityProvider {
            has_secret: !stored.sealed_secret.is_empty(),
            trust_unverified_email: !stored.issuer.is_empty() && !stored.requires_verified_email,
            name: stored.name,
            issuer: stored.issuer,
            client_id: stored.client_id,
            console_url: self.node.parts.settings.console_url.clone(),
        })
    }

    async fn configure_identity_provider(
        &self,
        call: &Call,
        ConfigureIdentityProvider { query, body }: ConfigureIdentityProvider,
    ) -> Answer<()> {
        self.set_identity_provider(&call.caller, query.organiser, Some(body)).await
    }

    async fn remove_identity_provider(
        &self,
        call: &Call,
        RemoveIdentityProvider { query }: RemoveIdentityProvider,
    ) -> Answer<()> {
        self.set_identity_provider(&call.caller, query.organiser, None).await
    }

    /// Stores a provider after reading its discovery document. `None` removes it.
    async fn set_identity_provider(
        &self,
        caller: &Caller,
        requested: Option<String>,
        request: Option<SetIdentityProvider>,
    ) -> Answer<()> {
        let owner = organiser(requested, caller)?.unwrap_or_default();
        // The provider can sign in as any member for as long as it is set up, so the caller's own access must have no
        // end (0).
        self.node
            .must_not_outlive(caller, 0)
            .map_err(|problem| problem.with_explanation(message!("team.temporary")))?;
        self.node.require_confirmation()?;
        let mut put = PutIdentityProvider { organiser: owner.clone(), ..Default::default() };
        let mut choices = Vec::new();
        if let Some(request) = request {
            for (field, text) in
                [("name", &request.name), ("issuer", &request.issuer), ("client_id", &request.client_id)]
            {
                requests::require_text(field, text)?;
            }
            // Only a provider that the cluster's operator sets up may be on the node's private network.
            put.is_trusted = caller.organiser.is_none() && caller.role.may(Right::ManageNodes);
            let issuer = request.issuer.trim().trim_end_matches(flow::DISCOVERY_PATH);
            put.issuer = if issuer.contains("://") { issuer.into() } else { format!("https://{issuer}") };
            (put.name, put.client_id) = (request.name.trim().into(), request.client_id.trim().into());
            let (client, id) = (self.stored_client(&put), format!("{STORED}{owner}"));
            put.issuer = self.call_provider(&id, Reason::BadRequest, move || client.discover()).await?.issuer;
            let same_issuer = self.stored_provider(&owner).filter(|old| old.issuer == put.issuer);
            let trusted_before = same_issuer.is_some_and(|old| !old.requires_verified_email);
            let is_available = Feature::VerifiedSignOn.is_active_at(self.node.map().log_level());
            if request.trust_unverified_email == Some(false) && trusted_before {
                self.node.require_level(Feature::VerifiedSignOn.level())?;
            }
            put.requires_verified_email = is_available && !request.trust_unverified_email.unwrap_or(trusted_before);
            if is_available && !put.requires_verified_email && !trusted_before {
                choices.push("single sign-on with unverified addresses");
            }
            // An omitted secret keeps the stored one, but only for the same issuer and client, so that it is never sent
            // to another provider.
            let unchanged_provider =
                self.stored_provider(&owner).filter(|old| old.issuer == put.issuer && old.client_id == put.client_id);
            put.sealed_secret = match request.client_secret.as_deref().map(str::trim) {
                None => unchanged_provider.unwrap_or_default().sealed_secret,
                Some("") => Default::default(),
                Some(secret) if secret.len() > SECRET_BYTES_MAX => {
                    return Err(Problem::bad_request("client_secret: must have at most 1,024 bytes").into());
                }
                Some(secret) => {
                    let master = self.node.shop_master().await.map_err(no_master_key)?;
                    let encrypted = master.encrypt_secret(&sign_on_context(&put), secret);
                    encrypted.ok_or_else(|| internal("cannot encrypt the client secret"))?.into()
                }
            };
        }
        let change = Box::pin(self.node.change_for_organiser(&owner, Change::PutIdentityProvider(put)));
        self.node.choose_unsafely(&owner, &choices, change).await
    }

    /// Lists the sign-in buttons. If several organisers share the cluster, an organiser's provider appears only on
    /// request.
    pub fn sign_on_options(&self, requested: Option<&str>) -> SignOnOptions {
        let map = self.node.map();
        let is_shown = |owner: &str| owner.is_empty() || requested == Some(owner);
        let is_single_tenant = !map.identity_providers.is_empty() && organisers(&map).len() <= 1;
        let stored = map.identity_providers.values().filter(|it| is_single_tenant || is_shown(&it.organiser));
        let stored =
            stored.map(|it| SignOnOption { provider: format!("{STORED}{}", it.organiser), name: it.name.clone() });
        let configured = self
            .node
            .authenticator()
            .issuers()
            .clients()
            .map(|it| SignOnOption { provider: it.issuer.clone(), name: it.label().into() });
        SignOnOptions { providers: stored.chain(configured).collect() }
    }

    pub fn start_sign_on(&self, request: StartSignOn) -> BoxFuture<'_, Result<SignOnStarted, Problem>> {
        Box::pin(async move {
            let secret = hex::encode([salt()?, salt()?].concat());
            let (client, attempt) = self.prepare_sign_on(&request, secret.clone()).await?;
            let start = move || client.start(&attempt);
            let url = self.call_provider(&request.provider, Reason::Unauthenticated, start).await?;
            Ok(SignOnStarted { url, secret })
        })
    }

    pub fn finish_sign_on(&self, request: FinishSignOn, lifetime: Duration) -> BoxFuture<'_, Result<Token, Problem>> {
        Box::pin(async move {
            let (start, response) = (request.start, request.response);
            let (client, attempt) = self.prepare_sign_on(&start, request.secret).await?;
            let (config, now_ms) = (client.config.clone(), self.node.now_ms());
            let finish = move || client.finish(&attempt, &response, now_ms);
            let claims = self.call_provider(&start.provider, Reason::Unauthenticated, finish).await?;
            if let Some(owner) = start.provider.strip_prefix(STORED) {
                return self.member_session(owner, &claims, lifetime).await;
            }
            self.ensure_signing_key().await?;
            let session = config.session(&claims, &self.node.authenticator().signing_keys(), lifetime, now_ms);
            session.map_err(|error| Problem::new(Reason::Unauthenticated, describe(error)))
        })
    }

    async fn member_session(&self, owner: &str, claims: &Claims, lifetime: Duration) -> Result<Token, Problem> {
        let refuse = |reason: Message| Problem::new(Reason::Unauthenticated, reason);
        let trusts_any = self.stored_provider(owner).is_some_and(|it| !it.requires_verified_email);
        let email = if trusts_any { claims.email() } else { claims.verified_email() };
        // Normalising the local part could turn a look-alike address into a member's.
        let email = email.filter(|email| email.split('@').next().is_some_and(str::is_ascii));
        let name = email.and_then(|email| team::username(email).ok());
        let name = name.ok_or_else(|| refuse(message!("team.unverified")))?;
        let map = self.node.map();
        let members =
            usernames::all_named(&map, &name).filter(|key| member(key).is_some() && serving_organiser(key) == owner);
        // The platform's provider may find the address in several teams. Prefer an unexpired account, then one of the
        // platform's own staff.
        let key = members.min_by_key(|key| {
            let is_expired = self.member_view(key, None).status.ends_with("expired");
            (is_expired, !usernames::organiser_of(key).is_empty())
        });
        let key = key.ok_or_else(|| refuse(message!("team.stranger", name)))?;
        match self.member_view(key, None).status {
            "active" => {}
            // Signing in through the provider accepts the invitation, without setting a usable password.
            "invited" => {
                self.activate(key, password::placeholder_hash(salt()?), "/v1/sso-session").await?;
            }
            _ => return Err(refuse(message!("team.expired"))),
        }
        let authenticated_ms = claims.authenticated_ms(self.node.router().latest_ms());
        self.session_or_challenge(&key.key_id, lifetime, authenticated_ms).await
    }

    async fn prepare_sign_on(&self, request: &StartSignOn, secret: String) -> Result<(Client, Attempt), Problem> {
        let base = self.node.console_url(console_url(&request.console_url)?);
        let redirect_uri = format!("{base}/sso/callback");
        let unknown = || Problem::bad_request("provider: is not set up. Reload the sign-in page");
        let client = if let Some(owner) = request.provider.strip_prefix(STORED) {
            let stored = self.stored_provider(owner).ok_or_else(unknown)?;
            let mut client = self.stored_client(&stored);
            if !stored.sealed_secret.is_empty() {
                let master = self.node.shop_master().await.map_err(no_master_key)?;
                let secret = master.decrypt_secret(&sign_on_context(&stored), &stored.sealed_secret);
                let reason = "the client secret was saved under another master key. Enter it again on the Team page";
                client.config.client_secret =
                    secret.ok_or_else(|| Problem::new(Reason::Conflict, reason).permanent())?;
            }
            client
        } else {
            let config = self.node.authenticator().issuers().clients().find(|it| it.issuer == request.provider);
            Client { config: config.ok_or_else(unknown)?.clone(), connect: Box::new(flow::connect_configured) }
        };
        Ok((client, Attempt { secret, redirect_uri }))
    }

    fn stored_provider(&self, owner: &str) -> Option<PutIdentityProvider> {
        self.node.map().identity_providers.get(owner).cloned()
    }

    /// Returns a client without its secret. A provider that an organiser set up cannot reach the node's private
    /// network.
    fn stored_client(&self, stored: &PutIdentityProvider) -> Client {
        let allowed = self.node.parts.settings.allow_private.clone();
        Client {
            config: IssuerConfig {
                issuer: stored.issuer.clone(),
                client_id: stored.client_id.clone(),
                ..Default::default()
            },
            connect: if stored.is_trusted {
                Box::new(flow::connect_configured)
            } else {
                Box::new(move |url: &str| onsale_post::guarded_agent(url, &allowed, flow::CALL_TIMEOUT))
            },
        }
    }

    /// Runs a blocking call to a provider. Each provider has its own share of threads, so a slow one cannot starve
    /// others.
    async fn call_provider<T: Send + 'static>(
        &self,
        provider: &str,
        reason: Reason,
        call: impl FnOnce() -> anyhow::Result<T> + Send + 'static,
    ) -> Result<T, Problem> {
        let busy = || Problem::new(Reason::Busy, "too many people are signing in at once. Try again shortly");
        self.provider_calls.check(provider.into(), 1).map_err(|_| busy())?;
        let permit = self.sign_ons.take(provider, provider).map_err(|_| busy())?;
        let outcome = blocking(move || {
            // The thread owns the permit, so the call counts until it ends, even if the request is cancelled.
            let _permit = permit;
            call()
        });
        outcome.await?.map_err(|error| {
            let detail = describe(error);
            tracing::warn!(provider, why = detail.as_str(), "single sign-on failed");
            Problem::new(reason, detail)
        })
    }
}
