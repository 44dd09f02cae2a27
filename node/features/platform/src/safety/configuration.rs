//! The unsafe settings in the node's configuration file, which no request can change.

use onsale_api::safety::UnsafeSetting;
use onsale_post::DestinationConfig;
use onsale_units::message;

use super::setting;

pub(super) fn unsafe_settings(allow_private: &[String], destinations: &[DestinationConfig]) -> Vec<UnsafeSetting> {
    let hosts = allow_private.iter().map(|host| {
        setting("shared_private_host", host, message!("unsafe.private_host"), message!("unsafe.private_host_fix"))
    });
    let unscoped = destinations
        .iter()
        .filter(|it| it.lacks_scope())
        .map(|it| setting("unscoped_webhook", &it.name, message!("unsafe.webhook"), message!("unsafe.webhook_fix")));
    hosts.chain(unscoped).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shared_hosts_and_unscoped_webhooks_are_listed() {
        let open = DestinationConfig { name: "open".into(), to: "https://shop.example".into(), ..Default::default() };
        let scoped = DestinationConfig { name: "scoped".into(), partner: "1".into(), ..open.clone() };
        let listed = unsafe_settings(&["printer.example".into()], &[open, scoped]);
        assert_eq!(Vec::from_iter(listed.into_iter().map(|it| it.subject)), ["printer.example", "open"]);
    }
}
