//! Checks the DNS records of the domain from which an organiser's emails come.

use std::net::SocketAddr;

use onsale_post::DestinationConfig;
use onsale_post::sender_records::{Fault, Resolver};

use super::browser::{is_local, is_reserved};
use super::steps::{Finding, Steps, Verdict, failed, require, unproven};
use crate::PlatformAdmin;

pub(super) async fn rehearse(admin: &PlatformAdmin, organiser: &str, selector: &str, steps: &mut Steps) -> Option<()> {
    steps.plan(&["spf", "dkim", "dmarc"]);
    let (server, dns_servers) = (admin.messages.email_destination(organiser)?, &admin.node.parts.settings.dns_servers);
    let verdicts = match domain_to_check(&server, dns_servers) {
        Ok(domain) => {
            let dns = Resolver::new(dns_servers);
            let (spf, dkim, dmarc) = tokio::join!(dns.spf(&domain), dns.dkim(&domain, selector), dns.dmarc(&domain));
            [(spf, failed("no_spf")), (dkim, failed("no_dkim")), (dmarc, failed("no_dmarc"))]
                .map(|(result, missing)| result.map_err(|fault| explain(fault, missing)))
        }
        Err(finding) => [(); 3].map(|()| Err(finding.clone())),
    };
    // Only the operator can change the records of a shared server.
    let is_shared = !admin.node.map().mail_servers.contains_key(organiser) && server.organiser.is_empty();
    for (name, verdict) in ["spf", "dkim", "dmarc"].into_iter().zip(verdicts) {
        if let Some(record) = steps.set(name, verdict.map_err(|it| it.private_if(is_shared))) {
            steps.note(name, &record);
        }
    }
    Some(())
}

/// The system's resolver is not asked about a trial: a reserved domain, or a mail server on this machine.
fn domain_to_check(server: &DestinationConfig, dns_servers: &[SocketAddr]) -> Verdict<String> {
    let domain = server.sender_domain().ok_or_else(|| unproven("sender_unknown"))?;
    if dns_servers.is_empty() {
        let url = format!("https://{domain}");
        let is_public = domain.contains('.') && !is_reserved(&url) && !is_local(&url);
        require(is_public, unproven("sender_reserved").value(&domain))?;
        require(!server.is_on_this_machine(), unproven("local_relay").value(&domain))?;
    }
    Ok(domain)
}

fn explain(fault: Fault, missing: Finding) -> Finding {
    match fault {
        Fault::Missing(name) => missing.value(name),
        Fault::Several(name) => failed("several_records").value(name),
        Fault::Invalid(record) => failed("invalid_record").value(record),
        Fault::InvalidKey(name) => failed("invalid_dkim").value(name),
        Fault::TooManyLookups => failed("spf_lookups"),
        Fault::UnknownSelector => unproven("dkim_selector"),
        Fault::Lookup(reason) => unproven("no_dns_answer").value(reason),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn system_resolver_is_asked_only_about_a_real_sender() {
        for (to, from, cause) in [
            ("smtp://mail.example", "Opera <box@opera.example>", "sender_reserved"),
            ("smtp://mail.example", "box@localhost", "sender_reserved"),
            ("smtp://127.0.0.1:25", "box@opera.org", "local_relay"),
            ("https://mail.example", "", "sender_unknown"),
            ("smtps://mail.example", "box@opera.org", ""),
        ] {
            let server = DestinationConfig { to: to.into(), from: from.into(), ..Default::default() };
            assert_eq!(domain_to_check(&server, &[]).err().map(|it| it.0.cause).unwrap_or_default(), cause);
        }
    }
}
