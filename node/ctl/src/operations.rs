//! The `orders`, `holds`, `partners`, `keys`, `nodes`, `groups` and `observe` commands of `onsale ctl`.

use anyhow::Result;
use onsale_api::invitation;
use onsale_api::requests::{
    AddKey, AddPartner, Invite, Join, Recover, RevokeKeyQuery, SearchQuery, SetAddresses, Transfer,
};
use onsale_api::responses::{HoldPage, LogFilter, OrderPage, PartnerList, Sampling};
use onsale_core::ids::SaleId;

use crate::args::{Groups, Holds, Keys, Nodes, OrderOrHold, Orders, Partners, Search};
use crate::catalogue::Catalogue;
use crate::client::{Client, parameter};
use crate::{Output, api, nodes, order_details, replacement, tables};

pub fn orders(client: &Client, verb: Orders, json: bool) -> Result<Output> {
    let table = |page: &OrderPage| {
        if json {
            return String::new();
        }
        let details = order_details::read(client, &page.orders);
        tables::orders(page, &Catalogue::read(client), &details)
    };
    match verb {
        Orders::List(search) => Output::rendered(&client.send(&api::SearchOrders { query: query(search) })?, table),
        Orders::Show { order } => {
            let row = client.send(&api::FindOrder { order_id: parameter("order_id", &order)? })?;
            let page = OrderPage { orders: vec![row.clone()], ..OrderPage::default() };
            Output::new(&row, table(&page) + &tables::seat_list(&row.places))
        }
        Orders::Answers(args) => crate::answers::run(client, &args),
        Orders::Reinstate(args) => super::reinstate::run(client, &args, json),
        Orders::Cancel(OrderOrHold { id, event }) => {
            let order_id = parameter("order_id", &id)?;
            let look_up = || client.send(&api::FindOrder { order_id }).map(|row| SaleId(row.event_id));
            let event = event.map_or_else(look_up, Ok)?;
            Output::applied(&client.send(&api::CancelOrder { event_id: event, order_id })?, "order cancelled")
        }
    }
}

pub fn holds(client: &Client, verb: Holds, json: bool) -> Result<Output> {
    let table = |page: &HoldPage| tables::holds(page, &Catalogue::read_if(client, !json));
    match verb {
        Holds::List(search) => Output::rendered(&client.send(&api::SearchHolds { query: query(search) })?, table),
        Holds::Show { hold } => {
            let row = client.send(&api::FindHold { hold_id: parameter("hold_id", &hold)? })?;
            let page = HoldPage { holds: vec![row.clone()], ..HoldPage::default() };
            Output::new(&row, table(&page) + &tables::seat_list(&row.places))
        }
        Holds::Release(OrderOrHold { id, event }) => {
            let hold_id = parameter("hold_id", &id)?;
            let look_up = || client.send(&api::FindHold { hold_id }).map(|row| SaleId(row.event_id));
            let event = event.map_or_else(look_up, Ok)?;
            Output::applied(&client.send(&api::ReleaseHold { event_id: event, hold_id })?, "hold released")
        }
    }
}

pub fn partners(client: &Client, verb: Partners) -> Result<Output> {
    match verb {
        Partners::List => Output::rendered(&client.send(&api::ListPartners {})?, tables::partners),
        Partners::Webhooks => {
            let list = client.send(&api::ListPartnerWebhooks {})?;
            let mut table = tables::new_table(&["webhook", "partner", "key", "receiver", "refused", "status"]);
            for webhook in &list.webhooks {
                let status = webhook.error.as_deref().unwrap_or("active");
                table.add_row([
                    webhook.webhook_id.clone(),
                    webhook.partner_id.to_string(),
                    webhook.key_id.clone(),
                    webhook.origin.clone(),
                    webhook.failure_count.to_string(),
                    String::from(if webhook.paused { "paused" } else { status }),
                ]);
            }
            Output::new(&list, table.to_string())
        }
        Partners::RemoveWebhook { webhook_id } => {
            client.execute(&api::RemovePartnerWebhook { webhook_id: webhook_id.clone() })?;
            Ok(Output::done(&format!("webhook {webhook_id} is removed")))
        }
        Partners::Add { name, id, channel } => {
            let body = AddPartner { partner_id: id, name, channel };
            let partner = client.send(&api::CreatePartner { body })?;
            let list = PartnerList { partners: vec![partner.clone()] };
            Output::new(&partner, tables::partners(&list))
        }
    }
}

pub fn keys(client: &Client, verb: Keys) -> Result<Output> {
    match verb {
        Keys::List => Output::rendered(&client.send(&api::ListKeys {})?, tables::keys),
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
            let key = client.send(&api::CreateKey { body })?;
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
            client.execute(&api::TakeOverKeys { key_id: parameter("key_id", &key_id)? })?;
            Ok(Output::done(&format!("the keys of {key_id} no longer end with that member")))
        }
        Keys::ResetSecondFactor { key_id } => {
            client.execute(&api::ResetSecondFactor { key_id: parameter("key_id", &key_id)? })?;
            Ok(Output::done(&format!("{key_id} can sign in without a code, and set up a new second factor")))
        }
        Keys::Revoke { key_id, with_created, keep_created } => {
            let query = RevokeKeyQuery { with_created: (with_created || keep_created).then_some(with_created) };
            // Compare the lists before and after, to report the other keys that ended with this one.
            let mut ended = client.send(&api::ListKeys {}).unwrap_or_default();
            client.execute(&api::RevokeApiKey { key_id: parameter("key_id", &key_id)?, query })?;
            // The list is not available to a caller who has revoked their own key.
            let mut remaining = client.send(&api::ListKeys {}).unwrap_or_default();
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

pub fn nodes(client: &Client, verb: Nodes) -> Result<Output> {
    match verb {
        Nodes::List => nodes::list(client),
        Nodes::Join { node, peer_address, partner_address, http_address } => {
            let body = Join { node_id: node, peer_address, partner_address, http_address };
            client.execute(&api::AddNode { body })?;
            Ok(Output::done(&format!("node {node} has joined. Next, run `onsale ctl nodes promote {node}`")))
        }
        Nodes::Invite { node, certs, hosts } => {
            let invitation::Invitation { id, sealed, text } = invitation::make(&certs, node, &hosts)?;
            client.execute(&api::InviteNode { body: Invite { id, sealed } })?;
            Ok(Output::done(&format!(
                "Run this on the new machine within one hour. It works only once:\n  onsale certs accept {text} --from {}",
                client.url()
            )))
        }
        Nodes::Promote { node } => nodes::promote(client, node),
        Nodes::Drain { node } => nodes::drain(client, node),
        Nodes::Replicas { count: None, .. } => nodes::show_replicas(client),
        Nodes::Replicas { count: Some(replicas), accept_reduced_redundancy } => {
            nodes::set_replicas(client, api::ReplicasChange { replicas, accept_reduced_redundancy })
        }
        Nodes::Replace { node, at } => replacement::replace(client, node, at),
        Nodes::SetAddress { node, peer_address, partner_address, http_address } => {
            let text = format!("node {node} now has the peer address {peer_address}");
            let body = SetAddresses { peer_address, partner_address, http_address };
            client.execute(&api::SetNodeAddresses { node_id: node, body })?;
            Ok(Output::done(&text))
        }
        Nodes::Recover { lost, accept_data_loss, lose_event } => {
            let request =
                Recover { lost_nodes: lost, accept_data_loss, lose_events: lose_event.iter().map(|id| id.0).collect() };
            nodes::recover(client, request)
        }
        Nodes::Remove { node, accept_reduced_redundancy } => nodes::remove(client, node, accept_reduced_redundancy),
        Nodes::LogFilter { node, filter } => {
            let response = match filter {
                Some(filter) => client.send(&api::SetLogFilter { node_id: node, body: LogFilter { filter } })?,
                None => client.send(&api::GetLogFilter { node_id: node })?,
            };
            let text = format!("node {node} uses the log filter {}\n", response.filter);
            Output::new(&response, text)
        }
        Nodes::Sampling { node, ratio } => {
            let response = match ratio {
                Some(ratio) => client.send(&api::SetSampling { node_id: node, body: Sampling { ratio } })?,
                None => client.send(&api::GetSampling { node_id: node })?,
            };
            // Round the percentage to hide floating-point error.
            let percent = (response.ratio * 1e6).round() / 1e4;
            let words = "of its calls, plus those whose caller requests tracing";
            Output::new(&response, format!("node {node} traces {percent} % {words}\n"))
        }
    }
}

pub fn groups(client: &Client, verb: Groups) -> Result<Output> {
    match verb {
        Groups::List => Output::rendered(&client.send(&api::list_groups())?, tables::groups),
        Groups::Transfer { group, to } => {
            client.execute(&api::TransferLeadership { group_id: group, body: Transfer { to } })?;
            Ok(Output::done(&format!("transferring leadership of group {group} to node {to}")))
        }
        Groups::Rebuild { group } => {
            client.execute(&api::RebuildReplica { group_id: group })?;
            Ok(Output::done(&format!("rebuilding the replica of group {group}")))
        }
        Groups::Snapshot { group } => {
            client.execute(&api::TakeSnapshot { group_id: group })?;
            Ok(Output::done(&format!("requested a snapshot of group {group}")))
        }
    }
}

pub fn observe(client: &Client, sale: SaleId) -> Result<Output> {
    let state = client.json(&api::InspectReplica { event_id: sale })?;
    Output::rendered(&state, tables::sale_state)
}

fn query(search: Search) -> SearchQuery {
    let Search { event, partner, buyer, state, from, to, page, page_size } = search;
    let event = event.map(|id| id.0);
    SearchQuery { event, partner, buyer, state, from, to, page, page_size: page_size.map(|size| size as usize) }
}
