//! Lists subscribers for campaigns and exports, and lets staff see and withdraw consents. Staff cannot give one.

use futures::future::BoxFuture;
use onsale_admin::refusals::internal;
use onsale_admin::routes::{Call, Routes};
use onsale_api::call::{Answer, Caller};
use onsale_api::marketing::{ConsentRecord, CustomerMarketing};
use onsale_api::operation::{Id, Reply};
use onsale_api::operations::customers::marketing::{ExportSubscribers, UnsubscribeCustomer};
use onsale_api::problem::Problem;
use onsale_api::reports::{CSV, Format};
use onsale_api::responses::Applied;
use onsale_api::table::{Cell, Column, Kind, Provenance};
use onsale_api::text::{id_text, time_text};
use onsale_core::ids::{IdempotencyKey, SaleId};
use onsale_domain::command::Service;
use onsale_domain::customers::consents::{ListSubscribers, Reach};
use onsale_domain::customers::tags::{CountCustomers, ListTags, Segment, TagId};
use onsale_domain::customers::{Customer, Key, Lookup};
use onsale_domain::orders::vault::DisclosureKind;
use onsale_engine::customers::marketing::{Record, Records, Subscriber, withdrawal_token};
use onsale_engine::routing::Router as _;
use onsale_reports::export::Export;

use crate::CustomerAdmin;
use crate::directory::{Loaded, unavailable, unknown};
use crate::tags::organiser_of;

const EXPORT_PAGE: u32 = 500;
const COLUMNS: [&str; 10] = [
    "name",
    "email",
    "language",
    "wording",
    "shop",
    "event_id",
    "order_id",
    "requested_at",
    "confirmed_at",
    "unsubscribe_url",
];

pub(crate) fn routes(routes: &mut Routes<'_, CustomerAdmin>) {
    routes.add(CustomerAdmin::unsubscribe_customer);
    routes.add(CustomerAdmin::export_subscribers);
}

impl CustomerAdmin {
    pub fn count_subscribers<'a>(&'a self, organiser: &'a str, tag: Option<TagId>) -> BoxFuture<'a, Answer<u32>> {
        Box::pin(async move {
            let segment = self.segment(organiser, tag, false).await?;
            let (_, subscribers) = self.node.query_organiser(organiser, &CountCustomers { segment }).await?;
            Ok(subscribers)
        })
    }

    /// Returns a page of subscribers, which may be short or empty, and the `after` of the next.
    pub fn subscribers<'a>(
        &'a self,
        organiser: &'a str,
        tag: Option<TagId>,
        after: Option<Key>,
        count: u32,
    ) -> BoxFuture<'a, Answer<(Vec<Subscriber>, Option<Key>)>> {
        Box::pin(async move {
            let segment = self.segment(organiser, tag, after.is_some()).await?;
            let (records, next) = self.consent_page(organiser, ListSubscribers { segment, after, count }).await?;
            let page: Result<Vec<_>, Problem> = records.iter().map(|it| self.as_subscriber(organiser, it)).collect();
            Ok((page?, next))
        })
    }

    /// Returns `None` once a withdrawal, a suppression or an erasure has been acknowledged.
    pub fn subscriber<'a>(&'a self, organiser: &'a str, key: Key) -> BoxFuture<'a, Answer<Option<Subscriber>>> {
        Box::pin(async move {
            let client = self.customer_client()?;
            let records = client.consents(organiser, vec![key], Reach::Never).await.map_err(unavailable)?;
            let found =
                records.active().find(|it| it.consent.gets_campaigns()).map(|it| self.as_subscriber(organiser, it));
            Ok(found.transpose()?)
        })
    }

    async fn export_subscribers(&self, call: &Call, ExportSubscribers { query }: ExportSubscribers) -> Answer<Reply> {
        let organiser = &organiser_of(call, query.organiser)?;
        let mut tag = None;
        if let Some(name) = query.tag {
            tag = Some(self.marketing_tag(organiser, &name).await?);
        }
        let (client, segment) = (self.customer_client()?, self.segment(organiser, tag, false).await?);
        let (mut rows, mut after) = (Vec::new(), None);
        loop {
            let query = ListSubscribers { segment: segment.clone(), after, count: EXPORT_PAGE };
            let (records, next) = self.consent_page(organiser, query).await?;
            for record in records {
                let (consent, subscriber) = (view(&record), self.as_subscriber(organiser, &record)?);
                let cells = [
                    subscriber.person.name,
                    consent.email,
                    consent.language,
                    consent.wording,
                    consent.shop,
                    consent.event_id.to_string(),
                    consent.order_id,
                    consent.requested_at,
                    consent.confirmed_at,
                    subscriber.unsubscribe_url,
                ];
                rows.push(Vec::from(cells.map(Cell::Text)));
            }
            after = next;
            if after.is_none() {
                break;
            }
        }
        if !rows.is_empty() {
            client.audit_consents(organiser, DisclosureKind::Export).await.map_err(unavailable)?;
        }
        let write = move || {
            let columns = COLUMNS.map(|name| Column::new(name, Kind::Text));
            Export::new(Format::Csv, &Provenance::default(), &columns)?.write(&rows)
        };
        Ok(Reply::file(CSV, onsale_admin::type_erased::blocking(write).await?.map_err(internal)?).uncached())
    }

    async fn unsubscribe_customer(
        &self,
        call: &Call,
        UnsubscribeCustomer { customer_id: Id(id) }: UnsubscribeCustomer,
    ) -> Answer<Applied> {
        let ((organiser, id), client) = (self.split_customer_id(&call.caller, id)?, self.customer_client()?);
        let (_, found) = client.find(&organiser, Lookup::Id { id }, 0).await.map_err(unavailable)?;
        if found.is_empty() {
            return Err(unknown().into());
        }
        self.withdraw_consents(&organiser, keys_of(&found)).await
    }

    pub(crate) async fn withdraw_consents(&self, organiser: &str, keys: Vec<Key>) -> Answer<Applied> {
        let command = Service::WithdrawConsents { keys, by_staff: true };
        self.node.run_for_organiser(organiser, IdempotencyKey::NONE, command).await
    }

    pub(crate) async fn visible_consents(
        &self,
        caller: &Caller,
        organiser: &str,
        customers: &[Customer],
    ) -> Answer<Records> {
        if self.customer_viewer(caller).is_some() {
            return Ok(Records::default());
        }
        let client = self.customer_client()?;
        Ok(client.consents(organiser, keys_of(customers), Reach::Never).await.map_err(unavailable)?)
    }

    /// Also returns whether the tags are complete.
    pub(crate) async fn customer_marketing(&self, loaded: &Loaded) -> Answer<(CustomerMarketing, bool)> {
        let consents = Vec::from_iter(loaded.marketing.consents.iter().map(view));
        if !consents.is_empty() {
            let client = self.customer_client()?;
            client.audit_consents(&loaded.organiser, DisclosureKind::Order).await.map_err(unavailable)?;
        }
        let (tags, is_complete) = self.tags_of(loaded).await?;
        Ok((CustomerMarketing { tags, consents }, is_complete))
    }

    /// Returns a tag's customers, or none for a deleted tag. An unreadable event fails it, so that nobody is missed.
    async fn segment(&self, organiser: &str, tag: Option<TagId>, may_be_stale: bool) -> Answer<Option<Segment>> {
        let Some(tag) = tag else { return Ok(None) };
        let (client, mut tags) = (self.customer_client()?, self.node.query_organiser(organiser, &ListTags).await?);
        tags.retain(|id, it| *id == tag && !it.rules.is_empty());
        if !tags.is_empty() && !may_be_stale {
            client.refresh(organiser).await.map_err(unavailable)?;
        }
        let (mut segments, read) = client.segments(organiser, &tags, None, may_be_stale).await;
        read.map_err(unavailable)?;
        Ok(Some(Segment { tag, ..segments.pop().unwrap_or_default() }))
    }

    async fn consent_page(&self, organiser: &str, query: ListSubscribers) -> Answer<(Vec<Record>, Option<Key>)> {
        let (sealed, next) = self.node.query_organiser(organiser, &query).await?;
        let records = self.customer_client()?.decrypt_consents(organiser, sealed);
        Ok((records.map_err(unavailable)?, next))
    }

    fn as_subscriber(&self, organiser: &str, record: &Record) -> Result<Subscriber, Problem> {
        let master = self.node.router().master_file().open().map_err(Problem::rejected)?;
        let token = withdrawal_token(&master, SaleId::of_organiser(organiser), record.key);
        let (stored, partner) = (&record.person.order_url, record.consent.source.partner);
        let dispatcher = self.node.dispatcher();
        let current =
            dispatcher.own_shop.as_ref().and_then(|it| it.origin(self.node.router(), stored, partner, organiser));
        Ok(Subscriber {
            key: record.key,
            person: record.person.clone(),
            unsubscribe_url: format!("{}/unsubscribe/{token}", current.as_ref().unwrap_or(stored)),
        })
    }
}

fn keys_of(customers: &[Customer]) -> Vec<Key> {
    customers.iter().flat_map(|it| &it.addresses).map(|it| it.key).collect()
}

fn view(record: &Record) -> ConsentRecord {
    let Record { consent, person, .. } = record;
    ConsentRecord {
        email: person.mail.clone(),
        wording: record.wording().to_owned(),
        language: person.language.clone(),
        shop: person.order_url.clone(),
        event_id: consent.source.event.0,
        order_id: id_text(consent.source.order.0),
        requested_at: time_text(consent.source.at_ms),
        confirmed_at: time_text(consent.confirmed_ms),
        withdrawn_at: consent.withdrawn_ms.map(time_text),
        withdrawn_by_staff: consent.is_withdrawn_by_staff,
        suppressed_at: consent.suppressed_ms.map(time_text),
    }
}
