//! Runs an account's probes, and adds the results that are alike for all providers: the credentials and the mode.

use onsale_core::ids::SaleId;
use onsale_payments::account::Failure;
use onsale_payments::account::probe::{Probe, Subject};

use super::{Provider, Providers};

const GO_LIVE: &str =
    "Enter the live credentials, API address and webhook under Payment accounts before you sell real tickets.";

impl Provider {
    /// Returns one result for each subject, or only that of the credentials if they do not work. A sandbox has none.
    pub async fn probe(&self) -> Vec<Probe> {
        let Some(account) = self.live_account() else {
            return Vec::new();
        };
        let mut probes = match account.probe().await {
            Ok(probes) => probes,
            Err(failure) => return vec![explain(&failure)],
        };
        probes.push(Subject::Credentials.passed("The provider accepts the credentials."));
        probes.push(if self.is_test_mode() {
            Subject::Mode.not_proven("The account is in test mode, and takes no real money.", GO_LIVE)
        } else {
            Subject::Mode.passed("The account is in live mode.")
        });
        probes.sort_by_key(|it| it.subject);
        probes
    }
}

impl Providers {
    /// Like [`Provider::probe`], but test mode is a failure if it bars the account from this event.
    pub async fn probe(&self, provider: &Provider, sale: SaleId) -> Vec<Probe> {
        let mut probes = provider.probe().await;
        if self.is_barred(provider, sale)
            && let Some(mode) = probes.iter_mut().find(|it| it.subject == Subject::Mode)
        {
            *mode = Subject::Mode.failed("The account is in test mode, so this real event does not offer it.", GO_LIVE);
        }
        probes
    }
}

fn explain(failure: &Failure) -> Probe {
    let subject = Subject::Credentials;
    match failure {
        Failure::Limited(_) => subject.not_proven("The account is at its rate limit.", "Try again in a minute."),
        Failure::Unknown(reason) => subject.failed(
            &format!("The provider gave no usable response [{reason}]."),
            "Check the account's API address, this server's connection and the provider's status page.",
        ),
        Failure::Signature(reason) => subject.failed(
            &format!("The provider's response could not be verified [{reason}]."),
            "Enter the provider's current public key or certificate, and check this server's clock.",
        ),
        other => subject.failed(
            &format!("The provider does not accept the credentials [{other}]."),
            "Enter current credentials that belong to the account's API address.",
        ),
    }
}
