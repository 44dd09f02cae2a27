//! The `orders`, `holds`, `partners`, `keys`, `nodes`, `groups` and `observe` commands of `onsale ctl`.

use onsale_api::invitation;
use onsale_api::partner_webhooks::PartnerWebhookList;
use onsale_api::requests::{AddKey, AddPartner, Invite, Join, Recover, SetAddresses, Transfer};
use onsale_api::responses::{
    Applied, GroupList, HoldPage, HoldRow, KeyList, LogFilter, NewKey, NodeList, OrderPage, OrderRow, PartnerList,
    PartnerView, Sampling,
};
use onsale_units::url::percent_encode;
use serde_json::{Value, json};

use super::args::{Groups, Holds, Keys, Nodes, OrderOrHold, Orders, Partners, Search};
use super::{Output, replacement, tables};
use crate::catalogue::Catalogue;
use crate::client::Client;
use crate::{nodes, order_details};

pub fn orders(client: &Client, verb: Orders, json: bool) -> anyhow::Result<Output> {
    let table = |page: &OrderPage| {
        if json {
            return String::new();
        }
        let details = order_details::read(client, &page.orders);
        tables::orders(page, &Catalogue::read(client), &details)
    };
    match verb {
        Orders::List(search) => {
            let page: OrderPage = client.get(&format!("/v1/orders{}", query(&search)))?;
            Output::new(&page, table(&page))
        }
        Orders::Show { order } => {
            let row: OrderRow = client.get(&format!("/v1/orders/{}", percent_encode(&order)))?;
            let page = OrderPage { orders: vec![row.clone()], ..OrderPage::default() };
            Output::new(&row, table(&page) + &tables::seat_list(&row.places))
        }
        Orders::Answers(args) => crate::answers::run(client, &args),
        Orders::Reinstate(args) => super::reinstate::run(client, &args, json),
        Orders::Cancel(OrderOrHold { id, event }) => {
            let path = format!("/v1/orders/{}", percent_encode(&id));
            let look_up = || client.get::<OrderRow>(&path).map(|row| row.event_id);
            let event = event.map_or_else(look_up, Ok)?;
            let path = format!("/v1/events/{event}/orders/{}/cancel", percent_encode(&id));
            let applied: Applied = client.post(&path, &json!({}))?;
            Output::new(&applied, tables::applied(&applied, "order cancelled"))
        }
    }
}

pub fn holds(client: &Client, verb: Holds, json: bool) -> anyhow::Result<Output> {
    let table = |page: &HoldPage| tables::holds(page, &Catalogue::read_if(client, !json));
    match verb {
        Holds::List(search) => {
            let page: HoldPage = client.get(&format!("/v1/holds{}", query(&search)))?;
            Output::new(&page, table(&page))
        }
        Holds::Show { hold } => {
            let row: HoldRow = client.get(&format!("/v1/holds/{}", percent_encode(&hold)))?;
            let page = HoldPage { holds: vec![row.clone()], ..HoldPage::default() };
            Output::new(&row, table(&page) + &tables::seat_list(&row.places))
        }
        Holds::Release(OrderOrHold { id, event }) => {
            let path = format!("/v1/holds/{}", percent_encode(&id));
            let look_up = || client.get::<HoldRow>(&path).map(|row| row.event_id);
            let event = event.map_or_else(look_up, Ok)?;
            let path = format!("/v1/events/{event}/holds/{}/release", percent_encode(&id));
            let applied: Applied = client.post(&path, &json!({}))?;
            Output::new(&applied, tables::applied(&applied, "hold released"))
        }
    }
}

pub fn partners(client: &Client, verb: Partners) -> anyhow::Result<Output> {
    match verb {
        Partners::List => {
            let list: PartnerList = client.get("/v1/partners")?;
            Output::new(&list, tables::partners(&list))
        }
        Partners::Webhooks => {
            let list: PartnerWebhookList = client.get("/v1/partner-webhooks")?;
            let mut table = tables::new_table(&["webhook", "partner", "key", "receiver", "refused", "status"]);
            for it in &list.webhooks {
                let status = it.error.as_deref().unwrap_or("active");
                table.add_row([
                    it.webhook_id.clone(),
                    it.partner_id.to_string(),
                    it.key_id.clone(),
                    it.origin.clone(),
                    it.failure_count.to_string(),
                    String::from(if it.paused { "paused" } else { status }),
                ]);
            }
            Output::new(&list, table.to_string())
        }
        Partners::RemoveWebhook { webhook_id } => {
            let path = format!("/v1/partner-webhooks/{}", percent_encode(&webhook_id));
            client.call("DELETE", &path, &json!({}))?;
            Ok(Output::done(&format!("webhook {webhook_id} is removed")))
        }
        Partners::Add { name, id, channel } => {
            let body = AddPartner { partner_id: id, name, channel };
            let partner: PartnerView = client.post("/v1/partners", &body)?;
            let list = PartnerList { partners: vec![partner.clone()] };
            Output::new(&partner, tables::partners(&list))
        }
    }
}

pub fn keys(client: &Client, verb: Keys) -> anyhow::Result<Output> {
    match verb {
        Keys::List => {
            let list: KeyList = client.get("/v1/keys")?;
            Output::new(&list, tables::keys(&list))
        }
        Keys::Add { partner, operator, role, organiser, from, until, holder, log_in, all_orders, own_orders } => {
            let password = std::env::var("ONSALE_PASSWORD").ok().filter(|_| log_in.is_some());
            let has_password = password.is_some();
            let body = AddKey {
                partner_id: partner,
                operator,
                role,
                organiser,
                from,
                until,
                holder,
                log_in,
                password,
                // Without either flag, the server chooses the default.
                all_orders: (all_orders || own_orders).then_some(all_orders),
            };
            let key: NewKey = client.post("/v1/keys", &body)?;
            crate::terminal::warn(&key.warnings);
            let name = &key.view.key_id;
            let table = if has_password {
                format!("{name} can now sign in")
            } else {
                format!("{}\nSave this secret now. It will not be shown again.", key.key)
            };
            Output::new(&key, table)
        }
        Keys::TakeOver { key_id } => {
            let path = format!("/v1/team/{}/take-over-keys", percent_encode(&key_id));
            client.call("POST", &path, &json!({}))?;
            Ok(Output::done(&format!("the keys of {key_id} no longer end with that member")))
        }
        Keys::ResetSecondFactor { key_id } => {
            let path = format!("/v1/team/{}/second-factor", percent_encode(&key_id));
            client.call("DELETE", &path, &json!({}))?;
            Ok(Output::done(&format!("{key_id} can sign in without a code, and set up a new second factor")))
        }
        Keys::Revoke { key_id, with_created, keep_created } => {
            let mut path = format!("/v1/keys/{}", percent_encode(&key_id));
            if with_created || keep_created {
                path += &format!("?with_created={with_created}");
            }
            let mut ended: KeyList = client.get("/v1/keys").unwrap_or_default();
            client.call("DELETE", &path, &json!({}))?;
            // The list is not available to a caller who has revoked their own key.
            let mut remaining: KeyList = client.get("/v1/keys").unwrap_or_default();
            ended.keys.retain(|key| {
                let remains = remaining.keys.iter().any(|it| it.key_id == key.key_id);
                !remains && !remaining.keys.is_empty() && key.key_id != key_id
            });
            remaining.keys.retain(|key| key.created_by.as_ref() == Some(&key_id));
            let mut message = format!("key {key_id} is revoked");
            if !remaining.keys.is_empty() {
                message += &format!("\nIt created these keys, which remain valid:\n{}", tables::keys(&remaining));
                if !with_created {
                    message += "\nTo revoke them too, repeat the command with --with-created.";
                }
            } else if with_created {
                message += ", and so are the keys that it created";
            }
            if !ended.keys.is_empty() {
                message += &format!("\nThese keys ended with it:\n{}", tables::keys(&ended));
            }
            Ok(Output::done(&message))
        }
    }
}

pub fn nodes(client: &Client, verb: Nodes) -> anyhow::Result<Output> {
    match verb {
        Nodes::List => {
            let list: NodeList = client.get("/v1/nodes")?;
            Output::new(&list, tables::nodes(&list))
        }
        Nodes::Join { node, peer_address, partner_address, http_address } => {
            let body = Join { node_id: node, peer_address, partner_address, http_address };
            client.call("POST", "/v1/nodes", &body)?;
            Ok(Output::done(&format!("node {node} has joined. Next, run `onsale ctl nodes promote {node}`")))
        }
        Nodes::Invite { node, certs, hosts } => {
            let (id, sealed, text) = invitation::make(&certs, node, &hosts)?;
            client.call("POST", "/v1/invitations", &Invite { id, sealed })?;
            Ok(Output::done(&format!(
                "Run this on the new machine within one hour. It works only once:\n  onsale certs accept {text} --from {}",
                client.url()
            )))
        }
        Nodes::Promote { node } => nodes::promote(client, node),
        Nodes::Drain { node } => nodes::drain(client, node),
        Nodes::Replace { node, at } => replacement::replace(client, node, at),
        Nodes::SetAddress { node, peer_address, partner_address, http_address } => {
            let body = SetAddresses { peer_address, partner_address, http_address };
            client.call("PUT", &format!("/v1/nodes/{node}/addresses"), &body)?;
            Ok(Output::done(&format!("node {node} now has the peer address {}", body.peer_address)))
        }
        Nodes::Recover { lost, accept_data_loss, lose_event } => {
            let request = Recover { lost_nodes: lost, accept_data_loss, lose_events: lose_event };
            nodes::recover(client, &request)
        }
        Nodes::Remove { node, accept_reduced_redundancy } => nodes::remove(client, node, accept_reduced_redundancy),
        Nodes::LogFilter { node, filter } => {
            let path = format!("/v1/nodes/{node}/log-filter");
            let response: LogFilter = match filter {
                Some(filter) => client.put(&path, &LogFilter { filter })?,
                None => client.get(&path)?,
            };
            let text = format!("node {node} uses the log filter {}\n", response.filter);
            Output::new(&response, text)
        }
        Nodes::Sampling { node, ratio } => {
            let path = format!("/v1/nodes/{node}/sampling");
            let response: Sampling = match ratio {
                Some(ratio) => client.put(&path, &Sampling { ratio })?,
                None => client.get(&path)?,
            };
            // Round the percentage to hide floating-point error.
            let percent = (response.ratio * 1e6).round() / 1e4;
            let words = "of its calls, plus those whose caller requests tracing";
            Output::new(&response, format!("node {node} traces {percent} % {words}\n"))
        }
    }
}

pub fn groups(client: &Client, verb: Groups) -> anyhow::Result<Output> {
    match verb {
        Groups::List => {
            let list: GroupList = client.get("/v1/groups")?;
            Output::new(&list, tables::groups(&list))
        }
        Groups::Transfer { group, to } => {
            let path = format!("/v1/groups/{group}/transfer");
            client.call("POST", &path, &Transfer { to })?;
            Ok(Output::done(&format!("transferring leadership of group {group} to node {to}")))
        }
        Groups::Rebuild { group } => {
            client.call("POST", &format!("/v1/groups/{group}/rebuild"), &json!({}))?;
            Ok(Output::done(&format!("rebuilding the replica of group {group}")))
        }
        Groups::Snapshot { group } => {
            client.call("POST", &format!("/v1/groups/{group}/snapshot"), &json!({}))?;
            Ok(Output::done(&format!("requested a snapshot of group {group}")))
        }
    }
}

pub fn observe(client: &Client, sale: u64) -> anyhow::Result<Output> {
    let state: Value = client.get(&format!("/v1/events/{sale}/observe"))?;
    let table = tables::sale_state(&state);
    Output::new(&state, table)
}

fn query(search: &Search) -> String {
    let mut query = String::new();
    let mut add = |name: &str, value: Option<String>| {
        if let Some(value) = value {
            let separator = if query.is_empty() { '?' } else { '&' };
            query += &format!("{separator}{name}={}", percent_encode(&value));
        }
    };
    add("event", search.event.map(|id| id.to_string()));
    add("partner", search.partner.map(|id| id.to_string()));
    add("buyer", search.buyer.clone());
    add("state", search.state.clone());
    add("from", search.from.clone());
    add("to", search.to.clone());
    add("page", search.page.clone());
    add("page_size", search.page_size.map(|size| size.to_string()));
    query
}
