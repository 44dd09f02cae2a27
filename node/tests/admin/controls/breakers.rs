//! Open circuit breakers defer payments and notifications without losing them, and skip a CAPTCHA service that is down.

use std::path::Path;

use onsale_tools::local::ports;
use onsale_tools::local::provider::{Provider, pay_on_page};

use super::*;
use crate::support::program::ONSALE;

const PRICES: &str = "currency = \"EUR\"\ntype = { id = \"adult\" }\nprices = { Any = 50 }\n";

impl Shop {
    fn breaker(&self, node: usize, name: &str) -> Value {
        let list = self.get(node, "/v1/breakers");
        let mut breakers = list["breakers"].as_array().unwrap().iter();
        breakers.find(|it| it["name"] == name).unwrap().clone()
    }

    /// Runs `onsale ctl breakers ARGS`, and waits until the breaker has this state on the shop's node (index 1).
    fn set_breaker(&self, args: &str, state: &str) {
        self.ctl(&format!("breakers {args}")).unwrap();
        let name = args.split(' ').nth(1).unwrap();
        until(args, || (self.breaker(1, name)["state"] == state).then_some(()));
    }

    fn start_payment(&self) -> Result<pb::Payment, Status> {
        let start = pb::StartPaymentRequest {
            event_id: self.event,
            idempotency_key: id(),
            hold_id: self.hold(&best_hold(self.event, 1))?.hold_id,
            ..Default::default()
        };
        let response: pb::StartPaymentResponse = self.call("start_payment", &start)?;
        Ok(response.payment.unwrap())
    }
}

#[test]
fn open_breakers_defer_and_lose_nothing() {
    let (dir, provider) = (tempfile::tempdir().unwrap(), Provider::new().unwrap());
    let [closed_port, ..] = ports::reserve(|_| false).unwrap();
    let config = format!(
        "[[notifications.destinations]]\nname = 'orders'\ncarries = 'orders'\nto = 'file:{}'\n\
         [[access.captchas]]\nservice = 'turnstile'\nsite_key = 'site'\nsecret = 'secret'\nasks = 'everybody'\n\
         address = 'http://127.0.0.1:{closed_port}/'\n",
        dir.path().display()
    );
    let mut base: Config = toml::from_str(&config).unwrap();
    provider.configure(&mut base);
    let shop = Shop::open(base);
    let _provider = provider.start(Path::new(ONSALE), &shop.local, 0.0).unwrap();
    let api = shop.local.api();
    api.set_prices(shop.event, PRICES).unwrap();
    api.set_policy(shop.event, "notifications = 'orders'").unwrap();
    let unknown = shop.ctl("breakers close stripe").unwrap_err();
    assert!(unknown.contains("payment:sandbox, post:orders"), "{unknown}");

    // An open breaker refuses new payments, but one that has already started can be paid.
    let payment = shop.start_payment().unwrap();
    shop.set_breaker("open post:orders --for 10m", "held-open");
    shop.set_breaker("open payment:sandbox --for 10m", "held-open");
    let refused = shop.start_payment().unwrap_err();
    assert_eq!(metadata(&refused, "breaker").as_deref(), Some("sandbox"));
    pay_on_page(&payment.url).unwrap();
    let order = pb::GetOrderRequest { event_id: shop.event, order_id: payment.order_id, name_seats: false };
    until("the webhook is processed despite the breaker", || shop.call::<_, ()>("get_order", &order).ok());
    shop.assert_top_shows("node 2 has an open circuit breaker");
    let messages = || std::fs::read_dir(dir.path()).unwrap().count();
    assert_eq!(messages(), 0);
    shop.set_breaker("close post:orders", "closed");
    until("the message arrives", || (messages() > 0).then_some(()));
    // A manual override expires by itself.
    shop.set_breaker("open payment:sandbox --for 1s", "closed");
    shop.start_payment().unwrap();
    shop.assert_audited("breaker post:orders open for 600 s");

    // Failures open the CAPTCHA breaker, on the shop's node only. Visitors then get a proof-of-work challenge.
    let lobby = shop.open_lobby();
    until("joins skip the unreachable service", || {
        let join =
            pb::JoinRequest { event_id: lobby, visitor: id(), captcha_token: "token".into(), ..Default::default() };
        let before = shop.breaker(1, "captcha:turnstile")["deferred"].as_u64();
        let work = metadata(&shop.call::<_, ()>("join", &join).err()?, "hardness");
        work.filter(|_| shop.breaker(1, "captcha:turnstile")["deferred"].as_u64() > before)
    });
    assert_eq!(shop.breaker(0, "captcha:turnstile")["state"], "closed");
    shop.set_breaker("close captcha:turnstile", "closed");
}
