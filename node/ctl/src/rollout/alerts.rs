//! Asks a Prometheus which of Onsale's alarms fire.

use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use onsale_auth::trust::Trust;
use serde::Deserialize;
use ureq::Agent;

/// Groups of rules in `grafana/alerts` begin with this.
const OURS: &str = "onsale-";
/// This alarm always fires, to show that alarms get through.
const WATCHDOG: &str = "Watchdog";
const CALL_LIMIT: Duration = Duration::from_secs(5);

pub struct Alarms {
    agent: Agent,
    url: String,
    despite: Vec<String>,
}

#[derive(Deserialize)]
struct Answer {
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

impl Alarms {
    pub fn new(url: &str, despite: &[String]) -> anyhow::Result<Alarms> {
        let tls = match url.split_once("://") {
            Some(("https", _)) => Some(Trust::default().config()?),
            Some(("http", _)) => None,
            _ => bail!("--prometheus: {url:?} is not a valid URL, such as http://127.0.0.1:9090"),
        };
        let options = outbound::Options {
            tls,
            timeout: Some(CALL_LIMIT),
            ..Default::default()
        };
        Ok(Alarms {
            agent: outbound::agent(outbound::Destination::Prometheus, options),
            url: format!("{}/api/v1/rules?type=alert", url.trim_end_matches('/')),
            despite: despite.iter().map(|name| name.trim().to_owned()).collect(),
        })
    }

    /// Returns a sentence for each alarm that fires and is not excused.
    pub fn firing(&self) -> anyhow::Result<Vec<String>> {
        let answer = self.agent.get(&self.url).call();
        let answer = answer.and_then(|mut answer| answer.body_mut().read_json());
        self.judge(answer.context("cannot read alerts from Prometheus")?)
    }

    fn judge(&self, answer: Answer) -> anyhow::Result<Vec<String>> {
        let groups = answer.data.groups.into_iter();
        let ours = groups.filter(|group| group.name.starts_with(OURS));
        let rules: Vec<Rule> = ours.flat_map(|group| group.rules).collect();
        ensure!(
            !rules.is_empty(),
            "this Prometheus server has none of Onsale's alerts. Load the rules in \
             grafana/alerts"
        );
        let is_named = |rule: &Rule, name: &str| rule.name.eq_ignore_ascii_case(name);
        for name in &self.despite {
            ensure!(
                rules.iter().any(|rule| is_named(rule, name)),
                "--ignore-alert: there is no alert {name:?}"
            );
        }
        let stops = |rule: &&Rule| {
            let is_excused = self.despite.iter().any(|name| is_named(rule, name));
            rule.state == "firing" && rule.name != WATCHDOG && !is_excused
        };
        let firing = rules.iter().filter(stops);
        Ok(firing
            .map(|rule| format!("the alert {} is firing", rule.name))
            .collect())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn judged(group: &str, despite: &[&str]) -> Result<Vec<String>, String> {
        let rule = |name, state| json!({ "name": name, "state": state });
        let groups = json!([
            { "name": "printers", "rules": [rule("PaperOut", "firing")] },
            { "name": group, "rules": [rule("Watchdog", "firing")] },
            { "name": group, "rules": [rule("NodeDown", "pending"), rule("IndexLag", "firing")] },
        ]);
        let answer = serde_json::from_value(json!({ "data": { "groups": groups } })).unwrap();
        let despite: Vec<String> = despite.iter().map(|name| (*name).to_owned()).collect();
        let alarms = Alarms::new("http://127.0.0.1:9090", &despite).unwrap();
        alarms.judge(answer).map_err(|why| why.to_string())
    }

    #[test]
    fn only_our_own_firing_alarms_stop_a_rollout() {
        assert_eq!(
            judged("onsale-nodes", &[]).unwrap(),
            ["the alert IndexLag is firing"]
        );
        assert_eq!(judged("onsale-nodes", &["indexlag"]), Ok(Vec::new()));
        assert!(
            judged("onsale-nodes", &["IndexLack"])
                .unwrap_err()
                .contains("no alert")
        );
        assert!(
            judged("other", &[])
                .unwrap_err()
                .contains("none of Onsale's")
        );
    }
}
