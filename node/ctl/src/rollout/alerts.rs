//! Queries Prometheus for Onsale's firing alerts.

use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use onsale_auth::trust::Trust;
use serde::Deserialize;
use ureq::Agent;

/// The prefix of the rule groups in `grafana/alerts`.
const GROUP_PREFIX: &str = "onsale-";
/// This alert always fires, to prove that alerting works.
const WATCHDOG: &str = "Watchdog";
const TIMEOUT: Duration = Duration::from_secs(5);

pub struct Alerts {
    agent: Agent,
    url: String,
    ignored: Vec<String>,
}

#[derive(Deserialize)]
struct Response {
    data: Groups,
}

#[derive(Deserialize)]
struct Groups {
    groups: Vec<Group>,
}

#[derive(Deserialize)]
struct Group {
    name: String,
    rules: Vec<Rule>,
}

#[derive(Deserialize)]
struct Rule {
    name: String,
    state: String,
}

impl Alerts {
    pub fn new(url: &str, ignored: &[String]) -> anyhow::Result<Alerts> {
        let tls = match url.split_once("://") {
            Some(("https", _)) => Some(Trust::default().config()?),
            Some(("http", _)) => None,
            _ => bail!("--prometheus: {url:?} is not a valid URL, such as http://127.0.0.1:9090"),
        };
        let options = onsale_outbound::Options { tls, timeout: Some(TIMEOUT), ..Default::default() };
        Ok(Alerts {
            agent: onsale_outbound::agent(onsale_outbound::Destination::Prometheus, options),
            url: format!("{}/api/v1/rules?type=alert", url.trim_end_matches('/')),
            ignored: ignored.iter().map(|name| name.trim().to_owned()).collect(),
        })
    }

    /// Returns a message for each firing alert that is not ignored.
    pub(crate) fn firing(&self) -> anyhow::Result<Vec<String>> {
        let response = self.agent.get(&self.url).call();
        let response = response.and_then(|mut response| response.body_mut().read_json());
        self.evaluate(response.context("cannot read alerts from Prometheus")?)
    }

    fn evaluate(&self, response: Response) -> anyhow::Result<Vec<String>> {
        let ours = response.data.groups.into_iter().filter(|group| group.name.starts_with(GROUP_PREFIX));
        let rules: Vec<Rule> = ours.flat_map(|group| group.rules).collect();
        ensure!(
            !rules.is_empty(),
            "this Prometheus server has none of Onsale's alerts. Load the rules in grafana/alerts"
        );
        let is_named = |rule: &Rule, name: &str| rule.name.eq_ignore_ascii_case(name);
        for name in &self.ignored {
            ensure!(rules.iter().any(|rule| is_named(rule, name)), "--ignore-alert: there is no alert {name:?}");
        }
        let stops_rollout = |rule: &&Rule| {
            let is_ignored = self.ignored.iter().any(|name| is_named(rule, name));
            rule.state == "firing" && rule.name != WATCHDOG && !is_ignored
        };
        Ok(rules.iter().filter(stops_rollout).map(|rule| format!("the alert {} is firing", rule.name)).collect())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn firing(group: &str, ignored: &[&str]) -> Result<Vec<String>, String> {
        let rule = |name, state| json!({ "name": name, "state": state });
        let groups = json!([
            { "name": "printers", "rules": [rule("PaperOut", "firing")] },
            { "name": group, "rules": [rule("Watchdog", "firing")] },
            { "name": group, "rules": [rule("NodeDown", "pending"), rule("IndexLag", "firing")] },
        ]);
        let response = serde_json::from_value(json!({ "data": { "groups": groups } })).unwrap();
        let ignored: Vec<String> = ignored.iter().map(|name| (*name).to_owned()).collect();
        let alerts = Alerts::new("http://127.0.0.1:9090", &ignored).unwrap();
        alerts.evaluate(response).map_err(|error| error.to_string())
    }

    #[test]
    fn only_onsale_alerts_that_fire_stop_a_rollout() {
        let messages = firing("onsale-nodes", &[]).unwrap();
        assert_eq!(messages, ["the alert IndexLag is firing"]);
        assert_eq!(firing("onsale-nodes", &["indexlag"]), Ok(Vec::new()));
        let error = firing("onsale-nodes", &["IndexLack"]).unwrap_err();
        assert!(error.contains("no alert"));
        let error = firing("other", &[]).unwrap_err();
        assert!(error.contains("none of Onsale's"));
    }
}
