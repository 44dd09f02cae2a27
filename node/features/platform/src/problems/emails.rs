//! Emails cluster problems to the platform's operators, straight to the mail server and not through an outbox.
//!
//! Every node runs this task. To avoid duplicates, nodes share which email they last sent about each kind of problem.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::str::FromStr;
use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use onsale_admin::accounts::{member, roles_of};
use onsale_admin::staff_email::StaffEmail;
use onsale_api::platform_problems::ProblemEmails;
use onsale_auth::role::Right;
use onsale_auth::username;
use onsale_log::peer::v1::ProblemReport;
use onsale_team::members::organisers;
use onsale_units::lock;
use prost::Message as _;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep};

use super::schedule::{Occasion, Round, Schedule};
use super::{Findings, Kind, POLL_INTERVAL};
use crate::PlatformAdmin;

/// How often to save how long ago each email was sent.
const SAVE_EVERY: Duration = Duration::from_secs(600);
/// How long a delivery error is shown. If the problem goes away, there may be no later attempt to clear the error.
const ERROR_TTL: Duration = Duration::from_secs(3_600);

#[derive(Debug, PartialEq, Eq)]
pub enum Recipients {
    /// The team members who manage the nodes.
    Team,
    Named(Vec<String>),
    Off,
}

impl FromStr for Recipients {
    type Err = String;

    fn from_str(text: &str) -> Result<Recipients, String> {
        let address = |input: &str| match onsale_units::email::to_ascii(input) {
            Ok(_) => Ok(input.to_owned()),
            Err(reason) => Err(format!(
                "\"{input}\" is not a valid email address, because {reason}. List addresses with \
                 commas between them, or write `off`"
            )),
        };
        Ok(match text.trim() {
            "" => Recipients::Team,
            "off" => Recipients::Off,
            list => {
                let addresses = list.split(',').map(str::trim).map(address);
                Recipients::Named(addresses.collect::<Result<_, _>>()?)
            }
        })
    }
}

impl PlatformAdmin {
    /// Sends the emails that are due until the node stops. `file` remembers the latest ones across restarts.
    pub(super) async fn email_problems(self: Arc<Self>, language: String, file: PathBuf) {
        let cluster = &self.node.parts.cluster;
        // Without the file, as on a full disk, a restart at worst repeats an email or omits a resolution.
        let bytes = std::fs::read(&file).unwrap_or_default();
        let mut saved = ProblemReport::decode(bytes.as_slice()).unwrap_or_default();
        let mut saved_at = Instant::now();
        let mut schedules = Vec::from_iter(Kind::ALL.iter().map(|kind| Schedule::new(*kind, saved_at)));
        for schedule in &mut schedules {
            schedule.adopt(&saved.emails, saved_at);
        }
        // Each kind of problem counts its emails in `sequence`, so the sum grows whenever any email is sent.
        let emails_sent = |report: &ProblemReport| report.emails.iter().map(|it| it.sequence).sum::<u64>();
        while !*self.node.parts.leaving.borrow() && !cluster.is_removed() {
            let mut current = ProblemReport::default();
            for schedule in &mut schedules {
                self.email_if_due(schedule, &language).await;
                current.emails.extend(schedule.last_email(Instant::now()));
            }
            cluster.update_problem_report(|report| report.emails.clone_from(&current.emails));
            // Save at once after a new email, and only occasionally if just the ages have changed.
            if emails_sent(&current) != emails_sent(&saved) || (current != saved && saved_at.elapsed() > SAVE_EVERY) {
                let (file, bytes) = (file.clone(), current.encode_to_vec());
                spawn_blocking(move || std::fs::write(file, bytes));
                (saved, saved_at) = (current, Instant::now());
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    async fn email_if_due(&self, schedule: &mut Schedule, language: &str) {
        let (cluster, kind) = (&self.node.parts.cluster, schedule.kind);
        let reports = cluster.problem_reports();
        // Nodes take turns to send in the order of their IDs. The reports are complete only if no node is down.
        let round = Round {
            now: Instant::now(),
            rank: reports.range(..cluster.node_id()).count() as u32,
            is_complete: Kind::NODE_DOWN.find(&reports).nodes.is_empty(),
        };
        for report in reports.values() {
            schedule.adopt(&report.emails, round.now);
        }
        let found = kind.find(&reports);
        if let Some(occasion) = schedule.poll(&found.subjects, &round)
            && self.email_problem(kind, &found, occasion, language).await
        {
            schedule.mark_sent(occasion, found.subjects, round.now);
        }
    }

    /// Returns whether any recipient was reached. One dead address must not make the others get the email again.
    async fn email_problem(&self, kind: Kind, found: &Findings, occasion: Occasion, language: &str) -> bool {
        if kind == Kind::SIGN_IN_OFF && occasion != Occasion::Resolved {
            // There is no shared server, so each organiser's own carries the email about it, also to the operators.
            let emails = self.organisers_without_sign_in().into_iter().map(|organiser| async move {
                let found = Findings { subjects: [organiser.clone()].into(), ..Findings::default() };
                let mut recipients = self.node.owner_addresses(&organiser);
                recipients.extend(self.problem_recipients());
                let email = StaffEmail {
                    link: format!("{}/#/settings/mail?organiser=", self.node.console_url("")),
                    ..self.problem_email(organiser, kind, &found, occasion, language)
                };
                self.send_problem(kind, email, recipients).await
            });
            return join_all(emails).await.contains(&true);
        }
        let Some(organiser) = self.problem_mail_server() else { return false };
        let email = self.problem_email(organiser, kind, found, occasion, language);
        self.send_problem(kind, email, self.problem_recipients()).await
    }

    fn problem_email(
        &self,
        organiser: String,
        kind: Kind,
        found: &Findings,
        occasion: Occasion,
        language: &str,
    ) -> StaffEmail {
        let languages = &self.node.dispatcher().resources().languages;
        let problem = self.describe_problem(kind, found, languages.find(language));
        StaffEmail {
            organiser,
            language: language.into(),
            occasion: match occasion {
                Occasion::Began => "problem",
                Occasion::Reminder => "problem_reminder",
                Occasion::Resolved => "problem_resolved",
            },
            values: vec![("title", problem.title), ("cause", problem.cause), ("remedy", problem.remedy)],
            link: format!("{}/#/cluster", self.node.console_url("")),
            ..StaffEmail::default()
        }
    }

    async fn send_problem(&self, kind: Kind, mut email: StaffEmail, recipients: BTreeSet<String>) -> bool {
        let (mut is_sent, mut error) = (false, None);
        for to in recipients {
            email.to = to;
            match self.node.send_staff_email(email.clone()).await {
                Ok(()) => is_sent = true,
                Err(failure) => {
                    tracing::warn!(
                        kind = kind.name,
                        why = failure.detail.as_str(),
                        "cannot email a problem to an operator"
                    );
                    error = Some((failure.detail.into_text(), Instant::now()));
                }
            }
        }
        *lock(&self.problems.email_error) = error;
        is_sent
    }

    /// Returns the organiser whose mail server to use: the platform (an empty name), or else the only organiser.
    fn problem_mail_server(&self) -> Option<String> {
        if self.node.sends_email("") {
            return Some(String::new());
        }
        let map = self.node.map();
        let all = organisers(&map);
        let only = all.first().filter(|it| all.len() == 1 && self.node.sends_email(it))?;
        Some((*only).to_owned())
    }

    fn problem_recipients(&self) -> BTreeSet<String> {
        match self.problems.recipients.get() {
            Some(Recipients::Team) => {
                let map = self.node.map();
                // `invited_until_ms` is 0 once the invitation is accepted.
                let operators = map.keys.values().filter(|key| {
                    member(key).is_some_and(|it| it.organiser.is_empty() && it.invited_until_ms == 0)
                        && roles_of(key).may(Right::ManageNodes)
                        && self.node.authenticator().identify_certified(&key.key_id).is_ok()
                });
                operators
                    .map(|key| username::without_suffix(&key.key_id).to_owned())
                    .filter(|name| onsale_units::email::to_ascii(name).is_ok())
                    .collect()
            }
            Some(Recipients::Named(addresses)) => addresses.iter().cloned().collect(),
            Some(Recipients::Off) | None => BTreeSet::new(),
        }
    }

    pub(super) fn problem_emails(&self) -> ProblemEmails {
        let recipients = Vec::from_iter(self.problem_recipients());
        let error = lock(&self.problems.email_error).clone();
        let error = error.filter(|(_, at)| at.elapsed() < ERROR_TTL).map(|(reason, _)| reason);
        let state = if self.problems.recipients.get() == Some(&Recipients::Off) {
            "off"
        } else if recipients.is_empty() {
            "no_recipient"
        } else if self.problem_mail_server().is_none() {
            "no_server"
        } else if error.is_some() {
            "failing"
        } else {
            "on"
        };
        ProblemEmails { state: state.into(), recipients, error }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recipients_are_addresses_or_off() {
        let named = Recipients::Named(vec!["a@example.org".into(), "b@example.org".into()]);
        assert_eq!(" a@example.org, b@example.org".parse(), Ok(named));
        assert_eq!("off".parse(), Ok(Recipients::Off));
        assert!("a@example.org b@example.org".parse::<Recipients>().is_err());
    }
}
