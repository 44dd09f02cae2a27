//! The platform walk's fixture: one node, three Stripe accounts, two organisers with a till each, and two partners.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Result, ensure};
use onsale_payments::account::wire::Message;
use onsale_proto::channel::v1 as pb;
use onsale_server::config::Config;
use onsale_tools::load::TicketClient;
use onsale_tools::local::LocalCluster;
use onsale_tools::local::api::time_in;
use serde_json::{Value, json};
use tokio::runtime::Runtime;

use super::{CLUB, Event, GIFT_SHOPS, OPERA, PLATFORM, Party, Seller};
use crate::admin::client::ApiCall;
use crate::providers::accounts::form;
use crate::providers::browser;
use crate::providers::mock_apis::PUBLIC_URL;
use crate::providers::test_env::TestEnv;

const PRICES: &str = "currency = 'EUR'
tax = 7
type = { id = 'adult' }
prices = { Any = 107 }
fee = { name = 'Service', amount = 3, tax = 0 }";
const GIFT_PRICES: &str = "currency = 'EUR'\ntype = { id = 'card' }\nprices = { Any = 150 }";

pub(super) struct Site {
    local: LocalCluster,
    keys: BTreeMap<Party, String>,
    /// The shop, and the reseller.
    partners: [Partner; 2],
    /// By holder. The club's account is connected to the platform, which takes a fee.
    pub stripe: BTreeMap<Party, TestEnv>,
    pub tills: BTreeMap<Party, String>,
}

pub(super) struct Partner {
    pub shop: TicketClient,
    pub runtime: Runtime,
}

pub(super) fn text(value: &Value) -> String {
    value.as_str().unwrap().to_owned()
}

/// Returns the name of a party's payment account.
pub(super) fn account(holder: Party) -> &'static str {
    match holder {
        OPERA => "opera",
        CLUB => "club",
        _ => "stripe",
    }
}

fn iban(holder: Party) -> &'static str {
    match holder {
        OPERA => "DE89370400440532013000",
        CLUB => "NL91ABNA0417164300",
        _ => "GB82WEST12345698765432",
    }
}

fn standing_plan() -> Value {
    let (position, size) = (json!({ "x": 0, "y": 0 }), json!({ "width": 600, "height": 400 }));
    let text = json!({ "position": position, "text": "Floor [standing 5000: Any]" });
    let area = json!({ "shape": "rectangle", "rectangle": size, "rotation": 0, "position": position, "text": text });
    let zone = json!({ "name": "Floor", "position": position, "rows": [], "areas": [area] });
    json!({ "name": "Hall", "size": size, "categories": [{ "name": "Any" }], "zones": [zone] })
}

impl Site {
    pub fn start() -> Site {
        let stripe = BTreeMap::from([PLATFORM, OPERA, CLUB].map(|it| (it, TestEnv::new("stripe"))));
        stripe[CLUB].server.store().connected = "acct_1";
        let mut config = Config::default();
        config.payment.providers = vec![stripe[PLATFORM].config.clone()];
        config.notifications.allow_private = vec!["127.0.0.1".into()];
        let local = crate::support::nodes::start(1, config);
        let partners = ["Shop", "Reseller"].map(|name| {
            let (key, runtime) = (local.api().create_partner(name).unwrap().key, Runtime::new().unwrap());
            let shop = runtime.block_on(async { TicketClient::new(&local.partner_addresses(), &key, 0, 1).unwrap() });
            Partner { shop, runtime }
        });
        let mut site = Site {
            keys: BTreeMap::from([(PLATFORM, local.operator_key().to_owned())]),
            tills: BTreeMap::new(),
            local,
            partners,
            stripe,
        };
        for organiser in [OPERA, CLUB] {
            let access = json!({ "role": "organiser", "organiser": organiser });
            let key = site.ok(PLATFORM, "POST", "keys", access);
            site.keys.insert(organiser, text(&key["key"]));
            let opening = json!({ "name": "Window", "currency": "EUR", "float": 0 });
            let till = site.ok(organiser, "POST", "tills", opening);
            site.tills.insert(organiser, text(&till["till_id"]));
        }
        site.ok(OPERA, "PUT", "payment-accounts/opera", form(&site.stripe[OPERA]));
        let mut connect = form(&site.stripe[CLUB]);
        connect["kind"] = json!("stripe_platform");
        site.ok(PLATFORM, "PUT", "payment-accounts/connect", connect);
        let settings = json!({ "platform": "connect", "account_id": "acct_1", "fee_percent": 5 });
        let club =
            json!({ "kind": "stripe_connect", "organiser": CLUB, "public_url": PUBLIC_URL, "settings": settings });
        site.ok(PLATFORM, "PUT", "payment-accounts/club", club);
        site
    }

    pub fn open_events(&self) -> Vec<Event> {
        let plan = standing_plan();
        let mut events = Vec::new();
        for organiser in [OPERA, OPERA, CLUB, CLUB, OPERA, OPERA, CLUB] {
            let sells_cards = GIFT_SHOPS.contains(&events.len());
            let start = (!sells_cards).then(|| time_in(Duration::from_secs(30 * 86_400)));
            let body = json!({ "name": "Walk", "organiser": organiser, "starts_at": start, "plan": plan });
            let id = self.ok(PLATFORM, "POST", "events", body)["event_id"].as_u64().unwrap();
            self.ok(PLATFORM, "PUT", &format!("events/{id}/sellers"), json!({ "invited_only": false }));
            // The club's dates collect transfers in the platform's bank account.
            let bank = if organiser == CLUB { PLATFORM } else { OPERA };
            let event = Event { id, organiser, bank };
            if sells_cards {
                self.local.api().set_prices(id, GIFT_PRICES).unwrap();
                self.ok(organiser, "PUT", &format!("events/{id}/gift-card-sales"), Value::Null);
            } else {
                self.local.api().set_prices(id, PRICES).unwrap();
                self.set_policy(event);
            }
            self.offer_accounts(event);
            self.local.api().command(id, "open").unwrap();
            events.push(event);
        }
        events
    }

    pub fn set_policy(&self, event: Event) {
        let iban = iban(event.bank);
        let policy = format!(
            "slow_payments = {{ keep_seats = '14 days' }}
            bank_transfer = {{ account_holder = 'Hall', iban = '{iban}', pay_within = '7 days' }}
            sellers = [{{ partner = 2, kind = 'reseller', percent = 10 }}]"
        );
        self.local.api().set_policy(event.id, &policy).unwrap();
        if event.bank == PLATFORM {
            self.post(event, "ledger/holders", json!({ "account": iban, "holder": "platform" }));
        }
    }

    pub fn offer_accounts(&self, event: Event) {
        let body = json!({ "accounts": [account(event.organiser), account(PLATFORM)] });
        self.ok(PLATFORM, "PUT", &format!("events/{}/payment-accounts", event.id), body);
    }

    pub fn partner(&self, seller: Seller) -> &Partner {
        &self.partners[usize::from(seller == Seller::Reseller)]
    }

    pub fn next_id(&self) -> bytes::Bytes {
        self.partners[0].shop.next_key()
    }

    pub fn call(&self, by: Party, method: &'static str, route: &str, body: Value) -> Result<Value> {
        let body = if body.is_null() { String::new() } else { body.to_string() };
        let reply = ApiCall::anonymous(method, &format!("/v1/{route}"))
            .header("authorization", &format!("Bearer {}", self.keys[by]))
            .body(&body)
            .send_to(&self.local.nodes()[0].http_address);
        ensure!(reply.status < 300, "{method} {route}: {}", reply.text());
        Ok(serde_json::from_str(&reply.text()).unwrap_or_default())
    }

    #[track_caller]
    pub fn ok(&self, by: Party, method: &'static str, route: &str, body: Value) -> Value {
        self.call(by, method, route, body).unwrap()
    }

    #[track_caller]
    pub fn get(&self, event: Event, route: &str) -> Value {
        self.ok(PLATFORM, "GET", &format!("events/{}/{route}", event.id), Value::Null)
    }

    #[track_caller]
    pub fn post(&self, event: Event, route: &str, body: Value) -> Value {
        self.ok(PLATFORM, "POST", &format!("events/{}/{route}", event.id), body)
    }

    pub fn gift_card_balance(&self, organiser: Party, code: &str) -> Result<i64> {
        let card = self.call(organiser, "POST", "gift-cards/lookup", json!({ "code": code }))?;
        Ok(card["balance"].as_i64().unwrap())
    }

    fn url(&self, path: &str) -> String {
        format!("http://{}{path}", self.local.nodes()[0].http_address)
    }

    /// Pays by card into a party's account.
    pub fn pay(&self, holder: Party, payment: &pb::Payment) {
        print!("{} to {holder}: ", payment.amount);
        let url = self.url(payment.url.trim_start_matches(PUBLIC_URL));
        let page = browser::send("GET", &url, &Message::default());
        assert!(self.stripe[holder].pay(&browser::next_step(&page).unwrap()));
        self.deliver_webhooks(holder);
    }

    pub fn deliver_webhooks(&self, holder: Party) {
        let name = if holder == CLUB { "connect" } else { account(holder) };
        let url = self.url(&format!("/payments/{name}/webhook"));
        let webhooks = std::mem::take(&mut self.stripe[holder].server.store().webhooks);
        for webhook in webhooks {
            assert!(browser::send("POST", &url, &webhook).status < 300);
        }
    }
}
