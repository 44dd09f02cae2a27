//! Single sign-on, with two kinds of provider. One in the node's configuration decides people's roles. One that was set
//! up in the console only proves the email address of somebody who is in that organiser's team.

use std::time::Duration;

use domain::Feature;
use onsale_api::operation::{Answer, Operator};
use onsale_api::problem::{Problem, Reason};
use onsale_api::sso::{
    FinishSignOn, IdentityProvider, SetIdentityProvider, SignOnOption, SignOnOptions,
    SignOnStarted, StartSignOn,
};
use onsale_api::{requests, team};
use onsale_auth::issuer::flow::{self, Attempt, Client};
use onsale_auth::issuer::{Claims, IssuerConfig};
use onsale_auth::pass::PassKeys as _;
use onsale_auth::password;
use onsale_auth::role::Right;
use onsale_engine::master_key::sign_on_context;
use proto::log::v1::PutIdentityProvider;
use proto::log::v1::map_change::Change;
use units::message;

use crate::erased::apart;
use crate::team::login::Token;
use crate::team::members::{console_url, member, organisers, salt, served_by};
use crate::team::usernames;
use crate::{Admin, organiser};

const LOG_TARGET: &str = "onsale::access::issuer";
/// Precedes the organiser in the ID of a stored provider. The ID of a configured one is its issuer URL.
const STORED: &str = "team:";
const SECRET_BYTES_MAX: usize = 1_024;

fn no_master(why: anyhow::Error) -> Problem {
    Problem::new(
        Reason::Conflict,
        format!("cannot use the client secret: {why}"),
    )
}

impl Admin {
    pub fn identity_provider(
        &self,
        by: &Operator,
        named: Option<String>,
    ) -> Answer<IdentityProvider> {
        let stored = self
            .stored_provider(&organiser(named, by)?.unwrap_or_default())
            .unwrap_or_default();
        Ok(IdentityProvider {
            has_secret: !stored.sealed_secret.is_empty(),
            name: stored.name,
            issuer: stored.issuer,
            client_id: stored.client_id,
            console_url: self.parts.settings.console_url.clone(),
        })
    }

    /// Stores a provider after reading its discovery document. `None` removes it.
    pub async fn set_identity_provider(
        &self,
        by: &Operator,
        named: Option<String>,
        request: Option<SetIdentityProvider>,
    ) -> Answer<()> {
        self.require_feature(Feature::Team)?;
        let owner = organiser(named, by)?.unwrap_or_default();
        // The provider can sign in as any member, for as long as it is set up.
        self.must_not_outlive(by, 0)
            .map_err(|problem| problem.because(message!("team.temporary")))?;
        let mut put = PutIdentityProvider {
            organiser: owner.clone(),
            ..Default::default()
        };
        if let Some(request) = request {
            for (field, text) in [
                ("name", &request.name),
                ("issuer", &request.issuer),
                ("client_id", &request.client_id),
            ] {
                requests::text(field, text, true)?;
            }
            put.is_trusted = by.organiser.is_none() && by.role.may(Right::ManageNodes);
            let issuer = request.issuer.trim().trim_end_matches(flow::DISCOVERY_PATH);
            put.issuer = if issuer.contains("://") {
                issuer.into()
            } else {
                format!("https://{issuer}")
            };
            (put.name, put.client_id) =
                (request.name.trim().into(), request.client_id.trim().into());
            let (client, id) = (self.stored_client(&put), format!("{STORED}{owner}"));
            put.issuer = self
                .call_provider(&id, Reason::BadRequest, move || client.discover())
                .await?
                .issuer;
            let same = self
                .stored_provider(&owner)
                .filter(|old| old.issuer == put.issuer && old.client_id == put.client_id);
            put.sealed_secret = match request.client_secret.as_deref().map(str::trim) {
                None => same.unwrap_or_default().sealed_secret,
                Some("") => Default::default(),
                Some(secret) if secret.len() > SECRET_BYTES_MAX => {
                    return Err(Problem::bad_request(
                        "client_secret: must have at most 1,024 bytes",
                    )
                    .into());
                }
                Some(secret) => {
                    let sealed = self
                        .shop_master()
                        .await
                        .map_err(no_master)?
                        .encrypt_secret(&sign_on_context(&put), secret);
                    sealed
                        .ok_or_else(|| {
                            Problem::new(Reason::Internal, "cannot encrypt the client secret")
                        })?
                        .into()
                }
            };
        }
        self.change_for_organiser(&owner, Change::PutIdentityProvider(put))
            .await
    }

    /// Lists the sign-in buttons. Where organisers share a cluster, one's provider appears only if it is asked for.
    pub fn sign_on_options(&self, named: Option<&str>) -> SignOnOptions {
        let map = self.parts.cluster.map();
        let is_shown = |owner: &str| owner.is_empty() || named == Some(owner);
        let is_alone = !map.identity_providers.is_empty() && organisers(&map).len() <= 1;
        let stored = map
            .identity_providers
            .values()
            .filter(|one| is_alone || is_shown(&one.organiser));
        let stored = stored.map(|one| SignOnOption {
            provider: format!("{STORED}{}", one.organiser),
            name: one.name.clone(),
        });
        let configured = self.parts.door.issuers().clients().map(|one| SignOnOption {
            provider: one.issuer.clone(),
            name: one.label().into(),
        });
        SignOnOptions {
            providers: stored.chain(configured).collect(),
        }
    }

    pub async fn start_sign_on(&self, request: StartSignOn) -> Result<SignOnStarted, Problem> {
        let secret = hex::encode([salt()?, salt()?].concat());
        let (client, attempt) = self.sign_on(&request, secret.clone()).await?;
        let url = self
            .call_provider(&request.provider, Reason::Unauthenticated, move || {
                client.start(&attempt)
            })
            .await?;
        Ok(SignOnStarted { url, secret })
    }

    pub async fn finish_sign_on(
        &self,
        request: FinishSignOn,
        lifetime: Duration,
    ) -> Result<Token, Problem> {
        let FinishSignOn {
            start,
            secret,
            response,
        } = request;
        let (client, attempt) = self.sign_on(&start, secret).await?;
        let (config, now_ms) = (client.config.clone(), self.now_ms());
        let claims = self
            .call_provider(&start.provider, Reason::Unauthenticated, move || {
                client.finish(&attempt, &response, now_ms)
            })
            .await?;
        if let Some(owner) = start.provider.strip_prefix(STORED) {
            return self.member_session(owner, &claims, lifetime).await;
        }
        self.must_have_signing_key().await?;
        let session = config.session(&claims, &self.parts.place.pass_keys(), lifetime, now_ms);
        session.map_err(|why| Problem::new(Reason::Unauthenticated, why.to_string()))
    }

    async fn member_session(
        &self,
        owner: &str,
        claims: &Claims,
        lifetime: Duration,
    ) -> Result<Token, Problem> {
        let refused = |why: String| Problem::new(Reason::Unauthenticated, why);
        // Normalising the local part could turn a look-alike address into a member's.
        let email = claims
            .email()
            .filter(|email| email.split('@').next().is_some_and(str::is_ascii));
        let name = email.and_then(|email| team::username(email).ok());
        let name = name.ok_or_else(|| refused(message!("team.unverified").into()))?;
        let map = self.parts.cluster.map();
        let own = usernames::named(&map, &name)
            .filter(|key| member(key).is_some() && served_by(key) == owner);
        // The platform's provider may find the address in several teams.
        let key = own.min_by_key(|key| {
            (
                self.member_view(key, None).status.ends_with("expired"),
                !usernames::organiser_of(key).is_empty(),
            )
        });
        let key = key.ok_or_else(|| refused(message!("team.stranger", name)))?;
        match self.member_view(key, None).status {
            "active" => {}
            "invited" => {
                self.activate(key, password::unset(salt()?), "/v1/sso-session")
                    .await?
            }
            _ => {
                return Err(refused(message!("team.expired").into()));
            }
        }
        self.stand_in(&key.key_id, lifetime).await
    }

    async fn sign_on(
        &self,
        request: &StartSignOn,
        secret: String,
    ) -> Result<(Client, Attempt), Problem> {
        self.require_feature(Feature::Team)?;
        let redirect_uri = format!(
            "{}/sso/callback",
            self.console_url(console_url(&request.console_url)?)
        );
        let unknown = || Problem::bad_request("provider: is not set up. Reload the sign-in page");
        let client = if let Some(owner) = request.provider.strip_prefix(STORED) {
            let stored = self.stored_provider(owner).ok_or_else(unknown)?;
            let mut client = self.stored_client(&stored);
            if !stored.sealed_secret.is_empty() {
                let secret = self
                    .shop_master()
                    .await
                    .map_err(no_master)?
                    .decrypt_secret(&sign_on_context(&stored), &stored.sealed_secret);
                let why = "the client secret was saved under another master key. Enter it again on the Team page";
                client.config.client_secret =
                    secret.ok_or_else(|| Problem::new(Reason::Conflict, why))?;
            }
            client
        } else {
            let config = self
                .parts
                .door
                .issuers()
                .clients()
                .find(|one| one.issuer == request.provider);
            Client {
                config: config.ok_or_else(unknown)?.clone(),
                connect: Box::new(flow::connect_configured),
            }
        };
        Ok((
            client,
            Attempt {
                secret,
                redirect_uri,
            },
        ))
    }

    fn stored_provider(&self, owner: &str) -> Option<PutIdentityProvider> {
        self.parts
            .cluster
            .map()
            .identity_providers
            .get(owner)
            .cloned()
    }

    /// Returns a client without its secret. An organiser's cannot reach the node's private network.
    fn stored_client(&self, stored: &PutIdentityProvider) -> Client {
        let allowed = self.parts.settings.allow_private.clone();
        Client {
            config: IssuerConfig {
                issuer: stored.issuer.clone(),
                client_id: stored.client_id.clone(),
                ..Default::default()
            },
            connect: if stored.is_trusted {
                Box::new(flow::connect_configured)
            } else {
                Box::new(move |url: &str| post::guarded_agent(url, &allowed, flow::CALL_LIMIT))
            },
        }
    }

    /// Runs blocking calls to a provider. A slow provider cannot take the turns of the others.
    async fn call_provider<T: Send + 'static>(
        &self,
        provider: &str,
        reason: Reason,
        call: impl FnOnce() -> anyhow::Result<T> + Send + 'static,
    ) -> Result<T, Problem> {
        let busy = || {
            Problem::new(
                Reason::Busy,
                "too many people are signing in at once. Try again shortly",
            )
        };
        self.provider_calls
            .check(provider.into(), 1)
            .map_err(|_| busy())?;
        let turn = self.sign_ons.take(provider, provider).map_err(|_| busy())?;
        let outcome = apart(move || {
            let _turn = turn;
            call()
        });
        outcome.await?.map_err(|error| {
            let why = format!("{error:#}");
            tracing::warn!(target: LOG_TARGET, provider, why, "single sign-on failed");
            Problem::new(reason, why)
        })
    }
}
