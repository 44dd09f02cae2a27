//! `onsale ctl` for everything but events and plans: one call, one table each.

use onsale_api::invitation;
use onsale_api::requests::{AddKey, AddPartner, Invite, Join, Recover, SetAddresses, Transfer};
use onsale_api::responses::{
    Applied, GroupList, HoldPage, HoldRow, KeyList, LogFilter, NewKey, NodeList, OrderPage,
    OrderRow, PartnerList, PartnerView, Sampling,
};
use serde_json::{Value, json};

use super::args::{Groups, Holds, InItsPartnersName, Keys, Nodes, Orders, Partners, Search};
use super::{Shown, replacement, tables};
use crate::catalogue::Catalogue;
use crate::client::Client;
use crate::{nodes, order_details};

pub fn orders(client: &Client, verb: Orders, json: bool) -> anyhow::Result<Shown> {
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
            Shown::new(&page, table(&page))
        }
        Orders::Show { order } => {
            let row: OrderRow = client.get(&format!("/v1/orders/{}", escape(&order)))?;
            let page = OrderPage {
                orders: vec![row.clone()],
                ..OrderPage::default()
            };
            Shown::new(&row, table(&page) + &tables::which(&row.places))
        }
        Orders::Reinstate(args) => super::reinstate::run(client, &args, json),
        Orders::Cancel(InItsPartnersName { id, event }) => {
            let path = format!("/v1/orders/{}", escape(&id));
            let known = || client.get::<OrderRow>(&path).map(|row| row.event_id);
            let event = event.map_or_else(known, Ok)?;
            let path = format!("/v1/events/{event}/orders/{}/cancel", escape(&id));
            let applied: Applied = client.post(&path, &json!({}))?;
            Shown::new(&applied, tables::applied(&applied, "order cancelled"))
        }
    }
}

pub fn holds(client: &Client, verb: Holds, json: bool) -> anyhow::Result<Shown> {
    let table = |page: &HoldPage| tables::holds(page, &Catalogue::read_if(client, !json));
    match verb {
        Holds::List(search) => {
            let page: HoldPage = client.get(&format!("/v1/holds{}", query(&search)))?;
            Shown::new(&page, table(&page))
        }
        Holds::Show { hold } => {
            let row: HoldRow = client.get(&format!("/v1/holds/{}", escape(&hold)))?;
            let page = HoldPage {
                holds: vec![row.clone()],
                ..HoldPage::default()
            };
            Shown::new(&row, table(&page) + &tables::which(&row.places))
        }
        Holds::Release(InItsPartnersName { id, event }) => {
            let path = format!("/v1/holds/{}", escape(&id));
            let known = || client.get::<HoldRow>(&path).map(|row| row.event_id);
            let event = event.map_or_else(known, Ok)?;
            let path = format!("/v1/events/{event}/holds/{}/release", escape(&id));
            let applied: Applied = client.post(&path, &json!({}))?;
            Shown::new(&applied, tables::applied(&applied, "hold released"))
        }
    }
}

pub fn partners(client: &Client, verb: Partners) -> anyhow::Result<Shown> {
    match verb {
        Partners::List => {
            let list: PartnerList = client.get("/v1/partners")?;
            Shown::new(&list, tables::partners(&list))
        }
        Partners::Add { name, id, channel } => {
            let body = AddPartner {
                partner_id: id,
                name,
                channel,
            };
            let partner: PartnerView = client.post("/v1/partners", &body)?;
            let list = PartnerList {
                partners: vec![partner.clone()],
            };
            Shown::new(&partner, tables::partners(&list))
        }
    }
}

pub fn keys(client: &Client, verb: Keys) -> anyhow::Result<Shown> {
    match verb {
        Keys::List => {
            let list: KeyList = client.get("/v1/keys")?;
            Shown::new(&list, tables::keys(&list))
        }
        Keys::Add {
            partner,
            operator,
            role,
            organiser,
            from,
            until,
            holder,
            log_in,
            all_orders,
            own_orders,
        } => {
            let password = std::env::var("ONSALE_PASSWORD")
                .ok()
                .filter(|_| log_in.is_some());
            let is_chosen = password.is_some();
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
                all_orders: (all_orders || own_orders).then_some(all_orders),
            };
            let key: NewKey = client.post("/v1/keys", &body)?;
            crate::terminal::warn(&key.warnings);
            let name = &key.view.key_id;
            let table = match is_chosen {
                true => format!("{name} can now sign in"),
                false => format!(
                    "{}\nSave this secret now. It will not be shown again.",
                    key.key
                ),
            };
            Shown::new(&key, table)
        }
        Keys::Revoke {
            key_id,
            with_created,
        } => {
            let path = format!("/v1/keys/{}?with_created={with_created}", escape(&key_id));
            client.order("DELETE", &path, &json!({}))?;
            // The list is not available to a caller who has revoked their own key.
            let mut left: KeyList = client.get("/v1/keys").unwrap_or_default();
            left.keys
                .retain(|key| key.created_by.as_ref() == Some(&key_id));
            let mut message = format!("key {key_id} is revoked");
            if !left.keys.is_empty() {
                message += &format!(
                    "\nIt created these keys, which remain valid:\n{}",
                    tables::keys(&left)
                );
                if !with_created {
                    message += "\nTo revoke them too, repeat the command with --with-created.";
                }
            } else if with_created {
                message += ", and so are the keys that it created";
            }
            Ok(Shown::done(&message))
        }
    }
}

pub fn nodes(client: &Client, verb: Nodes) -> anyhow::Result<Shown> {
    match verb {
        Nodes::List => {
            let list: NodeList = client.get("/v1/nodes")?;
            Shown::new(&list, tables::nodes(&list))
        }
        Nodes::Join {
            node,
            peer_address,
            partner_address,
            http_address,
        } => {
            let body = Join {
                node_id: node,
                peer_address,
                partner_address,
                http_address,
            };
            client.order("POST", "/v1/nodes", &body)?;
            Ok(Shown::done(&format!(
                "node {node} has joined. Next, run `onsale ctl nodes promote {node}`"
            )))
        }
        Nodes::Invite { node, certs, hosts } => {
            let (id, sealed, text) = invitation::make(&certs, node, &hosts)?;
            client.order("POST", "/v1/invitations", &Invite { id, sealed })?;
            Ok(Shown::done(&format!(
                "Run this on the new machine within one hour. It works only once:\n  onsale certs accept {text} --from {}",
                client.url()
            )))
        }
        Nodes::Promote { node } => nodes::promote(client, node),
        Nodes::Drain { node } => nodes::drain(client, node),
        Nodes::Replace { node, at } => replacement::replace(client, node, at),
        Nodes::SetAddress {
            node,
            peer_address,
            partner_address,
            http_address,
        } => {
            let body = SetAddresses {
                peer_address,
                partner_address,
                http_address,
            };
            client.order("PUT", &format!("/v1/nodes/{node}/addresses"), &body)?;
            Ok(Shown::done(&format!(
                "node {node} now has the peer address {}",
                body.peer_address
            )))
        }
        Nodes::Recover {
            lost,
            accept_data_loss,
            lose_event,
        } => {
            let asked = Recover {
                lost_nodes: lost,
                accept_data_loss,
                lose_events: lose_event,
            };
            nodes::recover(client, &asked)
        }
        Nodes::Remove {
            node,
            accept_reduced_redundancy,
        } => nodes::remove(client, node, accept_reduced_redundancy),
        Nodes::LogFilter { node, filter } => {
            let path = format!("/v1/nodes/{node}/log-filter");
            let told: LogFilter = match filter {
                Some(filter) => client.put(&path, &LogFilter { filter })?,
                None => client.get(&path)?,
            };
            Shown::new(
                &told,
                format!("node {node} uses the log filter {}\n", told.filter),
            )
        }
        Nodes::Sampling { node, ratio } => {
            let path = format!("/v1/nodes/{node}/sampling");
            let told: Sampling = match ratio {
                Some(ratio) => client.put(&path, &Sampling { ratio })?,
                None => client.get(&path)?,
            };
            // As it is said, not as it is stored.
            let share = (told.ratio * 1e6).round() / 1e4;
            let words = "of its calls, plus those whose caller requests tracing";
            Shown::new(&told, format!("node {node} traces {share} % {words}\n"))
        }
    }
}

pub fn groups(client: &Client, verb: Groups) -> anyhow::Result<Shown> {
    match verb {
        Groups::List => {
            let list: GroupList = client.get("/v1/groups")?;
            Shown::new(&list, tables::groups(&list))
        }
        Groups::Transfer { group, to } => {
            client.order(
                "POST",
                &format!("/v1/groups/{group}/transfer"),
                &Transfer { to },
            )?;
            Ok(Shown::done(&format!(
                "transferring leadership of group {group} to node {to}"
            )))
        }
        Groups::Rebuild { group } => {
            client.order("POST", &format!("/v1/groups/{group}/rebuild"), &json!({}))?;
            Ok(Shown::done(&format!(
                "rebuilding the replica of group {group}"
            )))
        }
        Groups::Snapshot { group } => {
            client.order("POST", &format!("/v1/groups/{group}/snapshot"), &json!({}))?;
            Ok(Shown::done(&format!(
                "requested a snapshot of group {group}"
            )))
        }
    }
}

pub fn observe(client: &Client, sale: u64) -> anyhow::Result<Shown> {
    let belief: Value = client.get(&format!("/v1/events/{sale}/observe"))?;
    let table = tables::belief(&belief);
    Shown::new(&belief, table)
}

fn query(search: &Search) -> String {
    let Search {
        event,
        partner,
        buyer,
        state,
        from,
        to,
        page,
        page_size,
    } = search;
    let mut pairs = Vec::new();
    let mut add = |name: &str, value: Option<String>| {
        if let Some(value) = value {
            pairs.push(format!("{name}={}", escape(&value)));
        }
    };
    add("event", event.map(|id| id.to_string()));
    add("partner", partner.map(|id| id.to_string()));
    add("buyer", buyer.clone());
    add("state", state.clone());
    add("from", from.clone());
    add("to", to.clone());
    add("page", page.clone());
    add("page_size", page_size.map(|size| size.to_string()));
    match pairs.is_empty() {
        true => String::new(),
        false => format!("?{}", pairs.join("&")),
    }
}

/// Percent-encodes all but what is never special in a URL.
pub(crate) fn escape(text: &str) -> String {
    text.bytes()
        .map(|byte| match byte {
            b'0'..=b'9' | b'a'..=b'z' | b'A'..=b'Z' | b'-' | b'_' | b'.' | b'~' => {
                char::from(byte).to_string()
            }
            byte => format!("%{byte:02X}"),
        })
        .collect()
}
