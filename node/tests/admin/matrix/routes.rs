//! The HTTP routes as rows of the permission matrix, each with a sample request that succeeds.

use onsale_actors::codec::snapshot;
use onsale_api::operation::Policy;
use onsale_backup::reapply::Recording;
use onsale_log::v1::SaleSnapshot;
use onsale_mocks::smtp::Smtp;
use prost::Message as _;
use serde_json::{Value, json};

use super::credentials::Credential;
use super::fixture::{CIRCUS, OPERA, POLICY, PRICES, ROOM, TestNode, best_hold, id, id_text, unique_number};
use super::openapi::assert_documented;
use super::{DONE, Row, Sample};
use crate::admin::HALL;
use crate::admin::client::ApiCall;

/// The route that replaces the keys that sign the cluster's tokens. It runs last, because it invalidates them.
pub const ROTATE_KEYS: &str = "POST /v1/pass-keys";

/// Every route that an agent may use. `E` stands for an event's path, and `O` for an order's.
pub(super) const AGENT_ROUTES: &str = "GET /v1/session, GET /v1/events, GET /v1/live, GET /v1/profile, \
    GET /v1/uploads/{upload_id}, GET /v1/reports/orders, GET /v1/reports/tickets, GET /v1/statement, \
    GET E, GET E/listing, GET E/layout, GET E/tariff, GET E/products, GET E/slots, GET E/questions, \
    POST E/counter/holds, POST E/counter/orders, POST E/holds/{hold_id}/release, \
    GET O, GET O/tickets, GET O/receipt, GET O/products, GET O/contact, PATCH O/contact, GET O/answers, \
    GET O/invoices, GET O/invoices/{invoice_id}/pdf, GET O/invoices/{invoice_id}/xml, \
    GET O/season, PATCH O/answers, POST O/resend, POST O/tickets/{place}/reissue, PUT O/tickets/{place}/holder";

const SEAT: &str = r#"{"seats": [{"section": 0, "seat": 3}]}"#;
const LEASE: &str = r#"{"partner_id": 1, "until": "2099-01-01", "seats": ["0:1-2"]}"#;
const CART: &str = r#"{"lines": [{"quantity": 1}]}"#;
const SCANNER: &str = r#"{"role": "scanner", "organiser": "Opera"}"#;

struct Route {
    method: &'static str,
    path: &'static str,
    policy: Policy,
}

/// Returns the method, path and policy of each operation that needs a key, in the order of their paths.
pub fn policies() -> Vec<(&'static str, &'static str, Policy)> {
    let guarded = onsale_api::operations::all().filter_map(|it| Some((it.method, it.path, it.policy?)));
    let mut policies = Vec::from_iter(guarded);
    policies.sort_by_key(|(_, path, _)| *path);
    policies
}

/// Creates what a GET operation reads, and returns a request for it that succeeds.
pub fn sample_read(node: &TestNode, path: &'static str, policy: Policy) -> String {
    Route { method: "GET", path, policy }.filled_path(node)
}

pub(super) fn rows() -> impl Iterator<Item = Box<dyn Row>> {
    let route = |(method, path, policy)| Route { method, path, policy };
    let mut routes: Vec<_> = policies().into_iter().map(route).collect();
    // Node routes run late, because nodes that are added but never start would block an upgrade.
    routes.sort_by_key(|route| {
        let is_about_nodes = route.path.starts_with("/v1/nodes");
        (route.name() == ROTATE_KEYS, is_about_nodes)
    });
    routes.into_iter().map(|route| Box::new(route) as _)
}

impl Row for Route {
    fn name(&self) -> String {
        format!("{} {}", self.method, self.path)
    }

    /// Returns the status and reason with which this route must refuse the credential, or `None` if it must allow it.
    fn refusal(&self, credential: &Credential) -> Option<&'static str> {
        let names_event = self.path.contains("{event_id}");
        // Every sample's resources belong to `OPERA`.
        let is_foreign = credential.organiser == Some(CIRCUS);
        // A route that is not scoped to an event or an organiser is closed to keys that are bound to one organiser.
        let is_for_cluster = !names_event && !self.policy.is_organiser_scoped;
        if credential.role.is_none() {
            return Some("401 UNAUTHENTICATED");
        } else if is_foreign && names_event {
            return Some("404 UNKNOWN_EVENT");
        } else if !credential.has_permission(self.policy.right.name())
            || (is_for_cluster && credential.organiser.is_some())
        {
            return Some("403 FORBIDDEN");
        }
        // The role has the permission, but another organiser still may not find or change `OPERA`'s resources.
        match (self.method, self.path) {
            // Only operators manage partners, and only they reset a second factor.
            (_, "/v1/team/{key_id}/second-factor") if !is_foreign && !credential.has_permission("partners:manage") => {
                Some("403 FORBIDDEN")
            }
            _ if !is_foreign => None,
            (_, path) if path.starts_with("/v1/agents") => Some("403 FORBIDDEN"),
            (_, "/v1/second-factor-policy") => Some("403 FORBIDDEN"),
            ("POST", "/v1/events" | "/v1/keys") => Some("403 FORBIDDEN"),
            (_, "/v1/events-from-products") => Some("403 FORBIDDEN"),
            ("POST", "/v1/gate/pairings") => Some("404 UNKNOWN_EVENT"),
            (_, "/v1/orders/{order_id}") => Some("404 UNKNOWN_ORDER"),
            (_, "/v1/holds/{hold_id}") => Some("404 UNKNOWN_HOLD"),
            (_, path) if path.contains("{key_id}") => Some("404 UNKNOWN_KEY"),
            ("POST", "/v1/team") | (_, "/v1/identity-provider") => Some("403 FORBIDDEN"),
            (_, "/v1/profile" | "/v1/uploads" | "/v1/unused-uploads") => Some("403 FORBIDDEN"),
            (_, "/v1/profile/languages") => Some("403 FORBIDDEN"),
            (_, path) if path.starts_with("/v1/tills/") => Some("404 UNKNOWN_TILL"),
            (_, path) if path.starts_with("/v1/invoices") => Some("403 FORBIDDEN"),
            (_, path) if path.starts_with("/v1/halls/") => Some("404 UNKNOWN_HALL"),
            (_, path) if path.starts_with("/v1/gift-cards") => Some("403 FORBIDDEN"),
            (_, path) if path.starts_with("/v1/customer-tags") => Some("403 FORBIDDEN"),
            (_, "/v1/subscribers/export") => Some("403 FORBIDDEN"),
            (_, path) if path.starts_with("/v1/customers/") => Some("404 UNKNOWN_CUSTOMER"),
            (_, "/v1/mail-server" | "/v1/mail-server/test") => Some("403 FORBIDDEN"),
            (_, path) if path.starts_with("/v1/mailings") => Some("403 FORBIDDEN"),
            (_, path) if path.starts_with("/v1/bank/") => Some("403 FORBIDDEN"),
            ("PUT", "/v1/payment-accounts/{account}") => Some("403 FORBIDDEN"),
            (_, path) if path.starts_with("/v1/payment-accounts/") => Some("404 UNKNOWN_PATH"),
            (_, "/v1/uploads/{upload_id}") => Some("404 UNKNOWN_UPLOAD"),
            // These are lists, whose contents `organisers.rs` checks.
            _ => None,
        }
    }

    fn is_repeatable(&self) -> bool {
        self.method == "GET" || self.tail() == "/price-proposals"
    }

    fn sample<'a>(&self, node: &'a TestNode) -> Sample<'a> {
        let (method, path, pattern) = (self.method, self.filled_path(node), self.path);
        let body = self.body(node, &path);
        Box::new(move |credential| {
            let mut request = ApiCall::anonymous(method, &path).body(&body);
            if (method, pattern) == ("POST", "/v1/uploads") {
                request = request.bytes(&crate::admin::profile::picture());
            }
            if let Some(auth) = &credential.header {
                request = request.header("authorization", auth);
                // Only the caller who placed a hold can sell it.
                if let Some(event) = path.strip_suffix("/season/orders") {
                    let hold = ApiCall::anonymous("POST", &format!("{event}/season/holds"))
                        .header("authorization", auth)
                        .body(crate::admin::seasons::CART);
                    let hold = hold.send_to(&node.local.nodes()[0].http_address).json();
                    let order = json!({ "hold_id": hold["hold_id"], "payment_reference": "cash" });
                    request = request.body(&order.to_string());
                }
                if let Some(counter) = path.strip_suffix("/counter/orders") {
                    let hold =
                        ApiCall::anonymous("POST", &format!("{counter}/counter/holds")).header("authorization", auth);
                    let address = &node.local.nodes()[0].http_address;
                    let hold = hold.body(CART).send_to(address).json();
                    let order = json!({ "hold_id": hold["hold_id"], "payment_reference": "cash" });
                    request = request.body(&order.to_string());
                }
            }
            // Stream the response, because the body of a feed never ends.
            let mut response = request.stream(&node.local.nodes()[0].http_address);
            if response.status().is_success() {
                let content_type = response.headers().get("content-type").map(|text| text.to_str().unwrap().to_owned());
                let status = response.status().as_u16();
                let body = || response.body_mut().read_json().unwrap();
                assert_documented(method, pattern, status, content_type.as_deref(), body);
                return DONE.into();
            }
            let text = response.body_mut().read_to_string().unwrap();
            node.assert_no_secret(&text);
            let problem: Value = serde_json::from_str(&text).unwrap();
            let reason = problem["reason"].as_str().unwrap();
            format!("{} {reason}", response.status().as_u16())
        })
    }
}

/// Sells a ticket to an email address, and returns the email's sequence number.
fn send_order_email(node: &TestNode, event: u64) -> String {
    let path = format!("/v1/events/{event}");
    let hold = node.post(&format!("{path}/counter/holds"), CART);
    let order = json!({ "hold_id": hold["hold_id"], "payment_reference": "cash", "email": "ada@buyer.example" });
    node.post(&format!("{path}/counter/orders"), &order.to_string());
    node.get(&format!("{path}/emails"))["emails"][0]["sequence"].to_string()
}

fn invitation() -> Value {
    json!({ "email": format!("usher{}@opera.example", unique_number()), "roles": ["scanner"], "organiser": OPERA })
}

/// Describes a node that never starts.
fn absent_node(id: u64) -> Value {
    let [peer, partner, http] = [1, 2, 3].map(|port| format!("127.1.{}.{}:{port}", id / 250, id % 250 + 1));
    json!({ "node_id": id, "peer_address": peer, "partner_address": partner, "http_address": http })
}

/// Returns a recording of changes to reapply, in which the event in `path` does not change.
fn empty_recording(node: &TestNode, path: &str) -> String {
    let dump = ApiCall::new(&node.local, "POST", &path.replace("/reapply", "/dump"));
    let dump = dump.send_to(&node.local.nodes()[0].http_address).body;
    let stored = SaleSnapshot::decode(dump.as_slice()).unwrap();
    let state = snapshot::read(stored.contents.as_ref(), &[]).unwrap().export();
    let recording = Recording::new(state.clone(), state).unwrap();
    recording.encode().unwrap()
}

impl Route {
    /// Returns the path pattern without the prefix that all routes of an event share.
    fn tail(&self) -> &'static str {
        self.path.strip_prefix("/v1/events/{event_id}").unwrap_or(self.path)
    }

    /// Creates the resources that the path's parameters refer to, and returns the path with their IDs.
    fn filled_path(&self, node: &TestNode) -> String {
        if self.path.contains("{invoice_id}") {
            return self.invoice_path(node);
        }
        // The event is created only if one of the path's parameters needs it.
        let event = std::cell::LazyCell::new(|| self.prepare_event(node));
        let parts = self.path.split('/').map(|part| match part {
            "{event_id}" => event.to_string(),
            "{destination}" => "mail".into(),
            "{order_id}" if self.path.ends_with("/membership") => crate::admin::members::join(node, *event).0,
            "{order_id}" if self.path.ends_with("/collection") => id_text(&crate::admin::withdrawal::buy(node, *event)),
            "{order_id}" if self.path.contains("/leases/") => {
                let leases = format!("/v1/events/{}/leases", *event);
                let created = node.post(&leases, LEASE);
                let lease = created["lease_id"].as_str().unwrap().to_owned();
                // After its last report, a lease can be ended before it expires.
                let last_report = r#"{"sold": [], "is_last": true}"#;
                node.post(&format!("{leases}/{lease}/report"), last_report);
                lease
            }
            // These routes need an order that is owed a refund.
            "{order_id}" | "{debt_id}"
                if self.path.ends_with("/payout")
                    || self.path.ends_with("paid")
                    || self.path.contains("/reversals/") =>
            {
                let order = id_text(&node.order(best_hold(*event, 1)));
                let refund = format!("/v1/events/{}/orders/{order}/refund", *event);
                node.post(&refund, r#"{"reason": "ill"}"#);
                order
            }
            "{order_id}" if self.path.ends_with("/resend") => {
                let order = id_text(&node.order(best_hold(*event, 1)));
                let contact = format!("/v1/events/{}/orders/{order}/contact", *event);
                node.call_ok("PATCH", &contact, r#"{"email": "ada@buyer.example"}"#);
                order
            }
            // These need an order that was paid by bank transfer and then cancelled.
            "{order_id}" if self.path.ends_with("/retry-refund") || self.path.ends_with("/record-refund") => {
                let order = node.start_transfer(*event);
                let path = format!("/v1/events/{}", *event);
                node.post(&format!("{path}/bank-transfers/{order}/receipts"), "{}");
                node.post(&format!("{path}/orders/{order}/cancel"), "");
                order
            }
            "{order_id}" if self.tail() == "/payments/{order_id}" || self.path.contains("/bank-transfers/") => {
                node.start_transfer(*event)
            }
            "{order_id}" => id_text(&node.order(best_hold(*event, 1))),
            "{hold_id}" if self.path.ends_with("/reservation") => crate::admin::counter::reserve(node, *event),
            "{hold_id}" => id_text(&node.hold(best_hold(*event, 1)).hold_id),
            "{key_id}" if self.path.starts_with("/v1/team") => {
                let invitation = invitation();
                node.post("/v1/team", &invitation.to_string());
                invitation["email"].as_str().unwrap().into()
            }
            "{key_id}" if self.path.ends_with("/all-orders") => {
                let key = json!({ "role": "box-office", "organiser": OPERA, "partner_id": 1, "all_orders": true });
                node.post("/v1/keys", &key.to_string())["key_id"].as_str().unwrap().into()
            }
            "{default}" => "open_metrics".into(),
            "{key_id}" => node.post("/v1/keys", SCANNER)["key_id"].as_str().unwrap().into(),
            "{node_id}" if self.method == "DELETE" || self.path.ends_with("/drain") => {
                let node_id = unique_number();
                node.post("/v1/nodes", &absent_node(node_id).to_string());
                if self.method == "DELETE" {
                    node.post(&format!("/v1/nodes/{node_id}/drain"), "");
                }
                node_id.to_string()
            }
            "{node_id}" if self.path.ends_with("/standby") => "2".into(),
            "{node_id}" | "{group_id}" | "{partner_id}" | "{place}" => "1".into(),
            "{sequence}" => send_order_email(node, *event),
            "{discrepancy_id}" => format!("{}-0-0", node.add_event(OPERA)),
            "{index}" => "0".into(),
            "{card_number}" => crate::admin::gift_cards::add_card(node).number.to_string(),
            "{import_id}" => {
                let path = format!("/v1/events/{}/imports?kind=guests", *event);
                let report = node.post(&path, "Name\nAda Byron\n");
                report["import_id"].as_str().unwrap().into()
            }
            "{report}" => "sections".into(),
            "{account}" => {
                let mut form = crate::providers::accounts::sample();
                form["organiser"] = OPERA.into();
                node.put("/v1/payment-accounts/opera", &form.to_string());
                "opera".into()
            }
            "{actor_id}" => {
                crate::admin::halls::save(node);
                node.get("/v1/organiser-actors")["organisers"][0]["actor_id"].to_string()
            }
            "{tag_id}" => {
                let tag = json!({ "name": unique_number().to_string() }).to_string();
                node.post("/v1/customer-tags?organiser=Opera", &tag)["tag_id"].to_string()
            }
            "{customer_id}" => crate::admin::customers::add(node),
            "{mailing_id}" => crate::admin::mailings::schedule(node),
            "{booking_id}" => {
                let text = unique_number();
                let file = format!("Date,Amount (EUR),Reference\n2026-09-04,5,Gift {text}");
                node.post("/v1/bank/statements?organiser=Opera", &file);
                let list = node.get("/v1/bank/bookings?organiser=Opera&all=true");
                list["bookings"][0]["booking_id"].as_str().unwrap().into()
            }
            "{webhook_id}" => crate::admin::partner_webhooks::add_only(node, None).unwrap(),
            "{till_id}" => crate::admin::till::open(node),
            "{hall_id}" => crate::admin::halls::save(node),
            "{upload_id}" => crate::admin::profile::upload(node),
            word => word.into(),
        });
        let query = match (self.method, self.tail()) {
            ("POST", "/v1/events") => "?name=New&test_mode=true&dedupe=true&organiser=Opera",
            (_, "/v1/bank/statements" | "/v1/bank/bookings") => "?organiser=Opera",
            ("POST", "/v1/prices/explain" | "/prices/explain") => "?ticket=Front",
            ("POST", "/imports" | "/imports/check") => "?kind=guests",
            ("POST", "/codes/import") => "?rule=guests",
            (_, "/v1/mail-server" | "/v1/mail-server/test") => "?organiser=Opera",
            ("GET", "/v1/mailings") => "?organiser=Opera",
            (_, path) if path.contains("{mailing_id}") => "?organiser=Opera",
            ("GET", "/changes") => "?from=0",
            (_, path) if path.starts_with("/v1/gift-cards") => "?organiser=Opera&test_mode=true",
            (_, path) if path.starts_with("/v1/customer-tags") => "?organiser=Opera",
            (_, "/v1/subscribers/export") => "?organiser=Opera",
            (_, path) if path.starts_with("/v1/invoices") => "?organiser=Opera",
            (_, path) if path.starts_with("/v1/agents") => "?organiser=Opera",
            (_, "/v1/identity-provider" | "/v1/second-factor-policy") => "?organiser=Opera",
            (_, "/v1/profile" | "/v1/uploads" | "/v1/unused-uploads") => "?organiser=Opera",
            (_, "/v1/profile/languages") => "?organiser=Opera",
            _ => "",
        };
        parts.collect::<Vec<_>>().join("/") + query
    }

    /// Invoices an order of a real event, because an organiser does not keep test documents.
    fn invoice_path(&self, node: &TestNode) -> String {
        let event = node.post("/v1/events?name=Aida&dedupe=true&organiser=Opera", HALL);
        let event = event["event_id"].as_u64().unwrap();
        node.put_on_sale(event);
        let extension = if self.path.ends_with("/xml") { "xml" } else { "pdf" };
        if extension == "xml" {
            let seller = r#"{"name": "Opera", "address": "1 Old Street", "vat_number": "DE111111111"}"#;
            node.put("/v1/profile?organiser=Opera", seller);
        }
        let order = id_text(&node.order(best_hold(event, 1)));
        let path = format!("/v1/events/{event}/orders/{order}");
        let contact = r#"{"email": "ada@buyer.example", "billing_address": "Firm"}"#;
        node.call_ok("PATCH", &format!("{path}/contact"), contact);
        let list = node.get(&format!("{path}/invoices"));
        let id = list["invoices"][0]["invoice_id"].as_str().unwrap();
        if self.path.contains("{event_id}") {
            format!("{path}/invoices/{id}/{extension}")
        } else {
            format!("/v1/invoices/{id}/{extension}?organiser=Opera")
        }
    }

    /// Creates an event in the state that the request needs.
    fn prepare_event(&self, node: &TestNode) -> u64 {
        if self.tail() == "/donation-terms" {
            return crate::admin::donations::add_fund(node);
        }
        if self.tail() == "/goods-terms" || self.path.contains("/collection") {
            return crate::admin::goods::add_stall(node);
        }
        if self.tail() == "/gift-card-sales" {
            return crate::admin::gift_cards::add_seller(node);
        }
        if self.path.contains("/members") {
            return crate::admin::members::add_plan(node);
        }
        let event = node.add_event(OPERA);
        let post = |verb, body| drop(node.post(&format!("/v1/events/{event}/{verb}"), body));
        if self.tail().starts_with("/season/") {
            crate::admin::seasons::link_new_date(node, event);
        }
        // First leave the event as it is, give it a waiting room with one visitor, or put it on sale.
        match (self.method, self.tail()) {
            (_, "" | "/open") | ("POST", "/queue") => {}
            (_, "/queue" | "/queue/times" | "/queue/options" | "/queue/removals") => node.fill_lobby(event, ROOM),
            (_, "/queue/evidence") => node.fill_lobby(event, ROOM),
            (_, "/queue/beacon") => node.fill_lobby(event, &ROOM.replace('}', r#", "beacon": true}"#)),
            _ => node.put_on_sale(event),
        }
        // Then add what particular routes need.
        match self.tail() {
            tail if ["/leases", "/{destination}/", "/receipts"].iter().any(|word| tail.contains(word)) => {
                node.set_policy(event)
            }
            tail if tail.starts_with("/codes") => {
                let rule = "rule = { id = 'guests', kind = 'percent', off = 50, uses_per_code = 1 }";
                let prices = format!("{PRICES}{rule}");
                node.put(&format!("/v1/events/{event}/prices"), &prices);
            }
            "/badges" => drop(node.order(best_hold(event, 1))),
            "/series" | "/series/details" | "/series/edits" => {
                let date = r#"{"starts_at": "2099-01-01"}"#;
                node.call_ok("PATCH", &format!("/v1/events/{event}"), date);
                if self.method == "PATCH" || self.tail() != "/series" {
                    post("series", r#"{"every": "day", "count": 2}"#);
                }
            }
            "/gate/undo" | "/gate/search" => drop(node.order(best_hold(event, 1))),
            "/resume" => post("pause", ""),
            "/reopen" => post("close", ""),
            "/unblock" => post("block", SEAT),
            "/queue/evidence" | "/queue/beacon" => node.close_lobby(event),
            _ => {}
        }
        event
    }

    /// Returns a request body that the route accepts. `path` is the result of `filled_path`.
    fn body(&self, node: &TestNode, path: &str) -> String {
        if path.starts_with("/v1/backup") && self.method != "GET" {
            let destination = json!({ "location": node.local.directory().join("backup") });
            let put = ApiCall::new(&node.local, "PUT", "/v1/backup").body(&destination.to_string());
            assert_eq!(put.send_to(&node.local.nodes()[0].http_address).status, 200);
            return match path {
                "/v1/backup/test" => json!({ "destination": destination }).to_string(),
                _ => destination.to_string(),
            };
        }
        let body = match (self.method, self.tail()) {
            ("GET" | "DELETE", _) => return String::new(),
            (_, "/v1/events" | "/v1/plans/convert") => return HALL.into(),
            (_, "/v1/customer-tags" | "/v1/customer-tags/{tag_id}") => {
                json!({ "name": unique_number().to_string() })
            }
            (_, "/v1/customers/{customer_id}/tags") => json!({ "add": ["Press"] }),
            (_, "/v1/customers/{customer_id}/merge") => {
                json!({ "duplicate_id": crate::admin::customers::add(node) })
            }
            (_, "/v1/customers/{customer_id}/correct-email") => {
                json!({ "email": format!("new{}@buyer.example", unique_number()) })
            }
            (_, "/v1/mailings" | "/v1/mailings/preview") => crate::admin::mailings::campaign(node),
            (_, "/v1/mailings/test") => {
                json!({ "mailing": crate::admin::mailings::campaign(node), "to": "box@opera.example" })
            }
            (_, "/season/holds") => return crate::admin::seasons::CART.into(),
            (_, "/season/orders") => json!({}),
            (_, "/v1/invoices/settings") => json!({ "zero_rate_reason": "Exempt" }),
            (_, "/season/renewals") => {
                let name = crate::admin::seasons::link_new_date(node, node.add_event(OPERA));
                json!({ "previous_season": name, "until": "2098-01-01T12:00", "preview": true })
            }
            (_, "/v1/tills") => crate::admin::till::open_request(),
            (_, "/v1/tills/{till_id}/movements") => json!({ "amount": 1, "note": "Change" }),
            (_, "/v1/tills/{till_id}/close") => json!({ "counted": 1 }),
            (_, "/orders/{order_id}/payout") => {
                json!({ "amount": node.get(path)["amount"], "method": "cash", "instead_of_partner": true })
            }
            (_, "/v1/halls/{hall_id}") => crate::admin::halls::empty_plan_request(1),
            (_, "/block" | "/unblock") => return SEAT.into(),
            (_, "/queue/options") => return r#"{"message": {"en": "Welcome"}}"#.into(),
            ("POST", "/queue") | (_, "/queue/times") => return ROOM.into(),
            (_, "/prices" | "/prices/check" | "/prices/explain" | "/v1/prices/check" | "/v1/prices/explain") => {
                return PRICES.into();
            }
            (_, "/v1/keys") => return SCANNER.into(),
            (_, "/v1/second-factor-policy") => json!({ "required": false }),
            (_, "/v1/agents") => json!({ "name": "Kiosk", "email": invitation()["email"] }),
            (_, "/v1/agents/{partner_id}/exclusion") => json!({ "is_excluded": false }),
            (_, "/v1/partners/{partner_id}/shop") => json!({ "is_shop": false }),
            (_, "/agent-payments") => {
                let person = json!({ "name": "Kiosk", "email": invitation()["email"] });
                let agent = node.post("/v1/agents?organiser=Opera", &person.to_string());
                json!({ "partner_id": agent["partner_id"], "amount": "1", "reference": "r" })
            }
            (_, "/referral-links") => json!({ "code": "radio" }),
            (_, "/sellers") => json!({ "invited_only": true }),
            (_, "/sellers/{partner_id}") => json!({ "allotment": 5 }),
            (_, "/v1/team") => invitation(),
            (_, "/v1/team/{key_id}") => json!({ "roles": ["box-office"] }),
            (_, "/v1/team/{key_id}/link") => json!({}),
            (_, "/v1/identity-provider") => {
                json!({ "name": "Work", "issuer": super::credentials::start_issuer(), "client_id": "console" })
            }
            (_, "/counter/voucher") => json!({ "code": "GIFT-2345-6789" }),
            (_, "/counter/holds") => return CART.into(),
            (_, "/holds/{hold_id}/reservation") => crate::admin::counter::reservation(),
            (_, "/orders/{order_id}/tickets/{place}/holder") => json!({ "holder": "Ada" }),
            ("PATCH", "/orders/{order_id}/answers") => json!({ "answers": [] }),
            ("PATCH", "/orders/{order_id}/contact") => json!({ "name": "Ada" }),
            (_, "/orders/{order_id}/tickets/{place}/transfer") => {
                json!({ "holder": "Bo", "email": "bo@buyer.example" })
            }
            (_, "/orders/{order_id}/tickets/{place}/medium") => {
                json!({ "medium": format!("band{}", unique_number()) })
            }
            (_, "/v1/master-key/rotate") => {
                // This creates the first key if there is none.
                node.post("/v1/master-key/revoke-links", "");
                let file = node.local.directory().join("master.key");
                let keys = std::fs::read_to_string(&file).unwrap();
                // Append a new 64-digit key. The file's length makes it differ from the earlier ones.
                std::fs::write(file, format!("{keys}{:064}\n", keys.len())).unwrap();
                json!({ "key_id": node.get("/v1/master-key")["nodes"][0]["new_key_id"] })
            }
            (_, "/privacy") => json!({ "contact": { "keep_days": 30 } }),
            (_, "/v1/subjects/search" | "/v1/subjects/export" | "/v1/subjects/erase") => {
                json!({ "phone": "1" })
            }
            (_, "/reinstatements") => {
                json!({ "told": "released", "partner_id": 1, "channel": 1, "hold_id": id_text(&id()), "buyer": "1001" })
            }
            (_, "/reapply") => json!({ "recording": empty_recording(node, path) }),
            (_, "/terms" | "/terms/check" | "/terms/preview") => {
                json!({ "policy": { "base": "", "values": { "transfer": "none" } }, "example": { "category": "Front", "tickets": ["adult"] } })
            }
            ("POST", "/products") => {
                json!({ "products": [{ "name": "Parking", "kind": "add_on", "capacity": 5, "prices": { "adult": "5" } }], "preview": true })
            }
            (_, "/v1/events-from-products") => {
                json!({ "event": { "name": "Fair", "organiser": "Opera" }, "edits": { "products": [{ "name": "Day", "capacity": 5 }] } })
            }
            (_, "/plan/moves") => {
                json!({ "plan": node.get(path.trim_end_matches("/moves"))["plan"], "venue": "Annex", "preview": true })
            }
            (_, "/plan/revisions") => {
                json!({ "plan": node.get(path.trim_end_matches("/revisions"))["plan"] })
            }
            (_, "/codes/generate") => json!({ "rule": "guests", "count": 2 }),
            (_, "/donation-terms") => json!({ "suggested": [500] }),
            (_, "/goods-terms") => json!({ "instructions": "In the foyer", "articles": [] }),
            (_, "/orders/{order_id}/collection") => json!({}),
            (_, "/membership-plan") => return crate::admin::members::TERMS.into(),
            (_, "/members/import") => return "Name\nAda Byron\n".into(),
            (_, "/v1/gift-cards/lookup") => {
                json!({ "code": crate::admin::gift_cards::add_card(node).code })
            }
            (_, "/v1/gift-cards/{card_number}/status") => json!({ "is_blocked": true }),
            (_, "/orders/{order_id}/gift-card-refund") => json!({ "reason": "ill" }),
            (_, "/counter/members") => json!({ "q": "Ada" }),
            (_, tail) if tail.ends_with("/membership") => json!({ "is_ended": true }),
            ("POST", "/imports" | "/imports/check") => return "Name\nAda Byron\n".into(),
            (_, "/v1/plans/seat-list") => return "Row,Seat\nA,1-4\n".into(),
            (_, "/codes/import") => return "code\nAB-12\n".into(),
            ("PUT", "/codes/shared") => json!({ "rule": "guests", "scope": "series" }),
            (_, "/codes/remove") => json!({ "rule": "guests", "all": true }),
            (_, "/checklist/rehearsal") => json!({}),
            (_, "/rehearsal") => json!({ "visitors": 1 }),
            (_, "/listing") => {
                json!({ "zone": "Europe/Berlin", "texts": { "en": {} }, "media": [{ "url": "https://example.org/a" }] })
            }
            (_, "") => json!({ "venue": "Arena" }),
            (_, "/policy") => return POLICY.into(),
            (_, "/leases") => return LEASE.into(),
            (_, "/leases/{order_id}/report") => json!({ "sold": [1] }),
            (_, "/leases/{order_id}/end") => json!({ "accept_unreported": 0 }),
            (_, "/cancel") => json!({ "name": "Aida" }),
            ("PATCH", "/online") => json!({ "url": "https://stream.example/a", "admits_at_venue": true }),
            ("POST", "/sections/status") => json!({ "status": "open", "sections": [0] }),
            (_, "/postpone") => json!({ "starts_at": "2099-06-01", "answer_until": "2099-01-01" }),
            (_, "/orders/{order_id}/refund") => json!({ "reason": "ill" }),
            (_, "/orders/{order_id}/reversals/{index}/note") => json!({ "note": "Wrong night" }),
            (_, "/orders/{order_id}/counter-refund" | "/orders/{order_id}/counter-refund/quote") => {
                json!({ "method": "cash" })
            }
            (_, "/orders/{order_id}/exchange" | "/orders/{order_id}/exchange/quote") => {
                json!({ "seats": [{ "section": 0, "seat": 0 }] })
            }
            (_, "/orders/{order_id}/void") => json!({ "reason": "fraud" }),
            (_, "/orders/{order_id}/goodwill") => json!({ "amount": "1", "reason": "late", "repeat": true }),
            (_, "/v1/bank/bookings/{booking_id}/decision") => {
                json!({ "action": "dismiss", "organiser": OPERA })
            }
            (_, "/bank-transfers/statement" | "/v1/bank/statements") => {
                return "Date,Amount,Reference\n2026-09-04,5,Rent\n".into();
            }
            (_, "/bank-transfers/{order_id}/receipts") => json!({}),
            (_, "/orders/{order_id}/refund-paid") => json!({ "amount": "1" }),
            (_, "/debts/{debt_id}/paid") => json!({ "kind": "refund", "amount": "1" }),
            (_, "/orders/{order_id}/receipts") => json!({ "destination": "mail", "text": "sent" }),
            (_, "/notifications/{destination}/redeliver" | "/unusual/review") => {
                json!({ "through": 0 })
            }
            (_, "/notifications/{destination}/resend" | "/notifications/{destination}/dismiss") => {
                json!({ "all": true })
            }
            (_, "/gate/redeem") => json!({ "gate": "north", "code": "x" }),
            (_, "/gate/undo") => json!({ "ticket": "1-1" }),
            (_, "/gate/search") => json!({ "q": "1-1" }),
            (_, "/v1/gate/pairings") => {
                json!({ "name": "Phone", "events": [node.add_event(OPERA)] })
            }
            (_, "/gate/scans") => json!({ "scans": [] }),
            (_, "/ledger/holders") => json!({ "account": "sandbox", "holder": "platform" }),
            (_, "/ledger/close") => json!({}),
            (_, "/ledger/transfers") => {
                json!({ "kind": "organiser_paid", "amount": "1", "reference": "r" })
            }
            ("POST", "/series") => json!({ "every": "day", "count": 2 }),
            (_, "/series") => json!({ "state": "open" }),
            (_, "/move" | "/v1/organiser-actors/{actor_id}/move") => json!({ "group": 1 }),
            (_, "/series/details" | "/copy") => json!({ "name": "Encore" }),
            (_, "/series/edits") => json!({ "edits": [{ "edit": { "terms": {} } }] }),
            (_, "/note") => json!({ "note": "Doors at seven" }),
            (_, "/rules") => json!({ "buyer_limit": 6 }),
            (_, "/queue") => json!({ "paused": true, "closed": false, "hold_ms": 0 }),
            (_, "/queue/beacon") => json!({ "beacon": "ab".repeat(32) }),
            (_, "/queue/trust") => json!({ "partner_id": 1 }),
            (_, "/queue/removals") => json!({ "visitor": "1001", "reason": 1 }),
            (_, "/tickets/check") => json!({ "code": "x" }),
            (_, "/price-proposals") => {
                json!({ "categories": [{ "name": "Front", "price": 30, "floor": 20, "cap": 40, "step": 1 }] })
            }
            (_, "/price-decisions") => json!({ "proposal_id": id_text(&id()), "approve": true }),
            (_, "/payments/{order_id}/retry-refund") => json!({}),
            (_, "/payments/{order_id}/record-refund") => json!({ "method": "bank" }),
            (_, "/payments/{order_id}/refund") => json!({ "charge": "ch_1" }),
            (_, "/v1/partners") => json!({ "name": "Shop" }),
            ("PATCH", "/v1/upload-settings") => json!({ "organiser_mib": 500 }),
            (_, "/v1/profile/languages") => json!({ "offered": ["de", "en"] }),
            (_, "/v1/profile") => {
                json!({ "name": "City Opera", "texts": { "en": { "message": "Welcome" } } })
            }
            (_, "/v1/replicas") => json!({ "replicas": 3 }),
            (_, "/v1/nodes") => absent_node(9),
            (_, "/v1/nodes/{node_id}/replace") => json!({}),
            (_, "/v1/nodes/{node_id}/addresses") => {
                json!({ "peer_address": node.local.nodes()[0].peer_address })
            }
            (_, "/v1/cluster/recover") => json!({ "lost_nodes": [77], "accept_data_loss": true }),
            (_, "/v1/standby/take-over") => json!({ "site": "west" }),
            (_, "/v1/upgrade/lock") => json!({ "id": "matrix", "ttl_s": 45 }),
            (_, "/v1/nodes/{node_id}/log-filter") => json!({ "filter": "info,onsale=trace" }),
            (_, "/v1/nodes/{node_id}/clock/confirm") => {
                json!({ "time": onsale_tools::local::api::time_in(Default::default()) })
            }
            (_, "/v1/nodes/{node_id}/sampling") => json!({ "ratio": 1.0 }),
            (_, "/v1/notifications/test") => json!({ "to": "ada@buyer.example" }),
            (_, "/v1/payment-accounts/{account}") => json!({ "organiser": OPERA, "label": "Main" }),
            (_, "/v1/payment-accounts/{account}/test" | "/v1/payment-accounts/{account}/compare") => json!({}),
            (_, "/v1/payment-accounts/{account}/dismiss") => json!({ "charge": "ch_1" }),
            (_, "/payment-accounts") => json!({ "accounts": [] }),
            (_, "/v1/mail-server") => Smtp::start().settings(),
            (_, "/v1/mail-server/test") => {
                json!({ "server": Smtp::start().settings(), "to": "eve@opera.example" })
            }
            (_, "/v1/recovery/continue" | "/v1/shedding") => json!({}),
            (_, "/v1/breakers") => json!({ "name": "post:mail" }),
            (_, "/v1/feature-flags") => json!({ "name": "shop-cart", "tolerance": 100 }),
            (_, "/v1/groups/{group_id}/transfer") => json!({ "to": 1 }),
            (_, "/v1/invitations") => {
                json!({ "id": format!("{:032x}", unique_number()), "sealed": "AAAA" })
            }
            _ => return String::new(),
        };
        body.to_string()
    }
}
