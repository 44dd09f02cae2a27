//! A sender's SPF, DKIM and DMARC records, from a DNS server on loopback.

use onsale_mocks::dns::Dns;
use onsale_post::sender_records::{Fault, Resolver};

fn resolver(records: &[(&str, &str)]) -> Resolver {
    let dns = Dns::start();
    dns.publish(records);
    Resolver::new(&[dns.address])
}

#[tokio::test]
async fn spf_must_be_single_restrictive_and_within_the_lookup_limit() {
    let dns = resolver(&[
        ("good.example", "site-verification=1"),
        ("good.example", "v=spf1 include:relay.example ~all"),
        ("relay.example", "v=spf1 ip4:192.0.2.0/24 -all"),
        ("two.example", "v=spf1 -all"),
        ("two.example", "v=spf1 mx -all"),
        ("open.example", "v=spf1 +all"),
        ("loop.example", "v=spf1 include:loop.example -all"),
        ("stale.example", "v=spf1 include:gone.example -all"),
    ]);
    assert_eq!(dns.spf("good.example").await.unwrap(), "v=spf1 include:relay.example ~all");
    for (domain, fault) in [
        ("none.example", Fault::Missing("none.example".into())),
        ("two.example", Fault::Several("two.example".into())),
        ("open.example", Fault::Invalid("v=spf1 +all".into())),
        ("loop.example", Fault::TooManyLookups),
        ("stale.example", Fault::Missing("gone.example".into())),
    ] {
        assert_eq!(dns.spf(domain).await, Err(fault));
    }
    assert!(matches!(dns.spf("broken.example").await, Err(Fault::Lookup(_))));
}

#[tokio::test]
async fn dkim_key_is_found_under_a_common_or_a_given_selector() {
    let rsa = format!("v=DKIM1; k=rsa; p=MIGf {}", "A".repeat(212));
    let dns = resolver(&[
        ("s1._domainkey.common.example", rsa.as_str()),
        ("s1._domainkey.cut.example", &rsa[..rsa.len() - 4]),
        ("s1._domainkey.word.example", "v=DKIM1; p=notakey"),
        ("x7._domainkey.rare.example", "v=DKIM1; k=ed25519; p=AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA="),
        ("google._domainkey.rare.example", "v=DKIM1; p="),
    ]);
    assert_eq!(dns.dkim("mail.common.example", "").await.unwrap(), "s1._domainkey.common.example");
    assert_eq!(dns.dkim("rare.example", "").await, Err(Fault::UnknownSelector));
    assert_eq!(dns.dkim("rare.example", "x7").await.unwrap(), "x7._domainkey.rare.example");
    assert_eq!(dns.dkim("rare.example", "x8").await, Err(Fault::Missing("x8._domainkey.rare.example".into())));
    for domain in ["cut.example", "word.example"] {
        assert_eq!(dns.dkim(domain, "").await, Err(Fault::InvalidKey(format!("s1._domainkey.{domain}"))));
    }
    assert_eq!(dns.dkim("none.example", "").await, Err(Fault::Missing("_domainkey.none.example".into())));
}

#[tokio::test]
async fn dmarc_needs_a_policy_at_the_domain_or_a_parent() {
    let dns = resolver(&[("_dmarc.good.example", "v=DMARC1; p=none"), ("_dmarc.bad.example", "v=DMARC1; p=rejct")]);
    assert_eq!(dns.dmarc("mail.good.example").await.unwrap(), "v=DMARC1; p=none");
    assert!(matches!(dns.dmarc("bad.example").await, Err(Fault::Invalid(_))));
    assert_eq!(dns.dmarc("none.example").await, Err(Fault::Missing("_dmarc.none.example".into())));
    assert!(matches!(dns.dmarc("broken.example").await, Err(Fault::Lookup(_))));
}
