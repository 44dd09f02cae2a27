//! Sends test emails, and names the cause and the remedy of a failure.

use std::sync::Arc;

use futures::future::BoxFuture;
use onsale_admin::staff_email::StaffEmail;
use onsale_api::problem::{Problem, Reason};
use onsale_post::{Adapter, COPY_REFUSAL, DeliveryError, DestinationConfig, SmtpFailure, SmtpStep};
use onsale_units::{Message, message};

use crate::MessageAdmin;

#[derive(Debug)]
pub struct MailError {
    pub cause: Message,
    pub remedy: Message,
    /// The test has no result, for example because the server did not confirm the email in time.
    pub is_unproven: bool,
}

impl MessageAdmin {
    /// Sends a test email through the server that an organiser's buyers get their emails from.
    pub fn probe_mail<'a>(
        &'a self,
        organiser: &'a str,
        to: &'a str,
        language: &'a str,
        rehearsed_event: &'a str,
    ) -> BoxFuture<'a, Result<(), MailError>> {
        Box::pin(async move {
            let adapter = self.node.dispatcher().staff_adapter(organiser, false).map_err(|cause| MailError {
                cause,
                remedy: message!("smtp.remedy.settings"),
                is_unproven: false,
            })?;
            let result = self.send_test_email(adapter, organiser, to, language, Some(rehearsed_event)).await;
            result.map_err(|problem| MailError {
                cause: problem.detail,
                remedy: message!("smtp.remedy.later"),
                is_unproven: true,
            })?
        })
    }

    /// Returns the settings of an organiser's default mail server.
    pub fn email_destination(&self, organiser: &str) -> Option<DestinationConfig> {
        Some(self.node.dispatcher().default_route(organiser).ok()?.config.clone())
    }

    /// Fails if an organiser has a mail server, but no server may carry its buyers' sign-in links.
    pub fn buyer_sign_in(&self, organiser: &str) -> Result<(), MailError> {
        match self.node.map().mail_servers.get(organiser) {
            Some(server) if self.node.dispatcher().blocks_sign_in(server) => Err(MailError {
                cause: message!("smtp.sign_in"),
                remedy: message!("smtp.remedy.sign_in"),
                is_unproven: false,
            }),
            _ => Ok(()),
        }
    }

    /// The outer error means that no attempt was made.
    pub(crate) async fn send_test_email(
        &self,
        adapter: Arc<dyn Adapter>,
        organiser: &str,
        to: &str,
        language: &str,
        rehearsed_event: Option<&str>,
    ) -> Result<Result<(), MailError>, Problem> {
        let email = StaffEmail {
            organiser: organiser.into(),
            to: to.into(),
            language: language.into(),
            occasion: if rehearsed_event.is_some() { "rehearsal_test" } else { "test" },
            values: Vec::from_iter(rehearsed_event.map(|name| ("title", name.to_owned()))),
            ..Default::default()
        };
        Ok(self.node.attempt_email(adapter, email).await?.map_err(MailError::from))
    }
}

impl From<DeliveryError> for MailError {
    fn from(error: DeliveryError) -> MailError {
        let remedy = match (error.smtp_failure(), &error) {
            _ if error.reason().contains(COPY_REFUSAL) => "No setting makes a copy send.".into(),
            (Some(failure), _) => remedy(failure),
            (None, DeliveryError::Later { .. }) => message!("smtp.remedy.destination"),
            (None, _) => message!("smtp.remedy.later"),
        };
        MailError { cause: error.reason().into(), remedy, is_unproven: error.is_unconfirmed() }
    }
}

impl From<MailError> for Problem {
    fn from(fault: MailError) -> Problem {
        let detail = message!(
            "smtp.failed",
            Message::quoting(fault.cause.trim_end_matches('.'), fault.cause.ids()),
            fault.remedy
        );
        let problem = Problem::new(Reason::Conflict, detail);
        if fault.is_unproven { problem.with("email", "unconfirmed") } else { problem }
    }
}

fn remedy(failure: &SmtpFailure) -> Message {
    // Without a reply code, the text is the node's own or that of its TLS library.
    let says = |words: &str| failure.code.is_none() && failure.text.contains(words);
    match failure.step {
        SmtpStep::Token => message!("smtp.remedy.token"),
        _ if failure.is_unconfirmed() => message!("smtp.remedy.slow"),
        _ if says("not a public address") => message!("smtp.remedy.private"),
        _ if says("certificate") => message!("smtp.remedy.certificate"),
        step if step == SmtpStep::StartTls || says("corrupt message") => message!("smtp.remedy.encryption"),
        _ if failure.is_temporary() && failure.concerns_sender() || says("are busy") => message!("smtp.remedy.busy"),
        step if step == SmtpStep::Login || matches!(failure.code, Some(530..=539)) => message!("smtp.remedy.login"),
        step if step == SmtpStep::Connection || failure.code.is_none() => message!("smtp.remedy.connection"),
        SmtpStep::Sender => message!("smtp.remedy.sender"),
        SmtpStep::Recipient if !failure.concerns_sender() => message!("smtp.remedy.recipient"),
        _ => message!("smtp.remedy.account"),
    }
}

#[cfg(test)]
mod tests {
    use onsale_post::Cause;

    use super::*;

    #[test]
    fn each_failure_has_its_remedy() {
        use SmtpStep::{Connection, Message, Recipient, Sender, StartTls, Token};
        let reply = SmtpFailure::reply;
        for (failure, advice) in [
            (SmtpFailure::timeout(Connection), "name, port and encryption"),
            (SmtpFailure::new(StartTls, "invalid peer certificate"), "not trusted"),
            (SmtpFailure::new(Token, "HTTP 401 invalid_client"), "client ID"),
            (reply(Sender, 530, "5.7.57 not authenticated"), "refused the login"),
            (reply(Recipient, 554, "5.7.1 denied"), "other domains"),
            (reply(Message, 432, "4.3.2 too many"), "busy"),
            (reply(Message, 554, "5.2.2 mailbox full"), "sender's mailbox"),
            (SmtpFailure::timeout(Message), "inbox"),
            (SmtpFailure::new(Connection, COPY_REFUSAL), "a copy"),
        ] {
            let fault = MailError::from(DeliveryError::Refused(Cause::Smtp(failure)));
            assert!(fault.remedy.contains(advice), "{fault:?}");
            assert_eq!(fault.is_unproven, advice == "inbox");
        }
    }
}
