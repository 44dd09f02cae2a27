//! Creates operators' password links through the local node's API, with the key in its configuration.

use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::config::Config;

/// The node also emails a link, which can take half a minute.
const TIMEOUT: Duration = Duration::from_secs(60);

pub struct Node {
    agent: ureq::Agent,
    url: String,
    key: String,
}

#[derive(Deserialize)]
struct Member {
    key_id: String,
    username: String,
    organiser: String,
    roles: Vec<String>,
    status: String,
}

impl Member {
    fn encoded_id(&self) -> String {
        onsale_units::url::percent_encode(&self.key_id)
    }

    fn path(&self, action: &str) -> String {
        format!("/v1/team/{}/{action}", self.encoded_id())
    }
}

impl Node {
    pub fn new(config: &Config) -> anyhow::Result<Node> {
        let options = onsale_outbound::Options {
            // The address is this machine's own, and need not be a name in the node's certificate.
            tls: Some(onsale_auth::trust::insecure_skip_verify()),
            timeout: Some(TIMEOUT),
            ..Default::default()
        };
        let address = &config.node.http_address;
        let host = address.rsplit_once(':').unwrap_or_default().0;
        ensure!(
            std::net::TcpListener::bind(format!("{host}:0")).is_ok(),
            "{address} is not an address of this machine. Run this command on the node's server"
        );
        let scheme = if config.tls.is_on() { "https" } else { "http" };
        Ok(Node {
            agent: onsale_outbound::agent(onsale_outbound::Destination::ClusterApi, options),
            url: format!("{scheme}://{address}"),
            key: config.http.operator_key.clone(),
        })
    }

    pub fn is_ready(&self) -> bool {
        self.call("GET", "/readyz", None).is_ok()
    }

    /// Invites the named owner. Without a name, it invites the `configured` one only while no operator has joined.
    pub(crate) fn admit_owner(&self, named: Option<&str>, configured: &str) -> anyhow::Result<()> {
        let operators = self.operators()?;
        let has_joined = |it: &&Member| it.status == "active" && named.is_none_or(|name| name == it.username);
        if let Some(Member { username, .. }) = operators.iter().find(has_joined) {
            println!("Sign in as {username}. If you cannot, run `onsale reset-sign-in {username}`.");
            return Ok(());
        }
        let Ok(email) = super::username(named.unwrap_or(configured)) else {
            println!("To create your account, run `onsale setup --email ADDRESS`.");
            return Ok(());
        };
        let link = match operators.iter().find(|it| it.username == email) {
            Some(invited) => self.call("POST", &invited.path("link"), Some(json!({})))?,
            None => self.call("POST", "/v1/team", Some(json!({"email": email, "roles": ["operator"]})))?,
        };
        print_link(&email, &link);
        Ok(())
    }

    /// Withdraws the unused invitation of the `former` owner's address, which may be mistyped, and names any others.
    pub(crate) fn withdraw_invitation(&self, former: &str, current: &str) -> anyhow::Result<()> {
        for member in self.operators()? {
            let name = member.username.as_str();
            let is_invited = matches!(member.status.as_str(), "invited" | "invitation_expired");
            if !is_invited || name.eq_ignore_ascii_case(current) {
                continue;
            }
            if name == former {
                self.call("DELETE", &format!("/v1/keys/{}", member.encoded_id()), None)?;
                println!("\nThe unused invitation for {name} was withdrawn.");
            } else {
                println!("\n{name} is also invited as an operator. See Team in the console.");
            }
        }
        Ok(())
    }

    pub fn reset(&self, email: &str) -> anyhow::Result<()> {
        let operators = self.operators()?;
        let Some(member) = operators.iter().find(|it| it.username == email) else {
            let names = Vec::from_iter(operators.iter().map(|it| &it.username));
            bail!("{email} is not among the operators {names:?}. To add one, run `onsale setup --email ADDRESS`");
        };
        self.call("DELETE", &member.path("second-factor"), None)?;
        println!("The account now has no second factor.");
        println!("Its old password works until the link below is used, so open it now.");
        print_link(email, &self.call("POST", &member.path("link"), Some(json!({})))?);
        Ok(())
    }

    fn operators(&self) -> anyhow::Result<Vec<Member>> {
        let team = self.call("GET", "/v1/team", None)?;
        let mut members = Vec::<Member>::deserialize(&team["members"])?;
        members.retain(|it| it.organiser.is_empty() && it.roles.iter().any(|role| role == "operator"));
        Ok(members)
    }

    fn call(&self, method: &str, path: &str, body: Option<Value>) -> anyhow::Result<Value> {
        let request = hyper::Request::builder()
            .method(method)
            .uri(format!("{}{path}", self.url))
            .header("authorization", format!("Bearer {}", self.key))
            .header("content-type", "application/json")
            .body(body.map(|it| it.to_string()).unwrap_or_default())?;
        // The key must not leave this machine through a proxy.
        let request = self.agent.configure_request(request).proxy(None).build();
        let mut response = self
            .agent
            .run(request)
            .with_context(|| format!("cannot reach the node at {} (see `systemctl status onsale`)", self.url))?;
        let body: Value = response.body_mut().read_json().unwrap_or_default();
        let detail = body["detail"].as_str().unwrap_or_default();
        ensure!(response.status().is_success(), "the node refused {method} {path}: {detail}");
        Ok(body)
    }
}

fn print_link(email: &str, response: &Value) {
    let [link, expiry] = ["link", "expires_at"].map(|key| response[key].as_str().unwrap_or_default());
    println!("Open this link to choose a password for {email}. It works once, until {expiry}.\n\n  {link}");
}
