//! Builds the one email that confirms a *basket*, a purchase in several events. The first event sends it, and the
//! leader of each other event renders that event's section.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use anyhow::{Context as _, anyhow, ensure};
use onsale_api::rejection::explanation;
use onsale_core::ids::{OrderId, SaleId};
use onsale_domain::orders::basket_part::Basket;
use onsale_engine::performance::Performance;
use onsale_engine::privacy::Decryptor;
use onsale_engine::routing::{ClusterRouter, LeaderLocation, Router as _};
use onsale_engine::seat_names::SeatNames;
use onsale_log::peer::v1::notice_service_client::NoticeServiceClient;
use onsale_log::peer::v1::{RenderSectionRequest, RenderSectionResponse, SectionFile};
use onsale_post::{Attachment, EmailSection, Notice, NoticeKind};
use tokio::time::{Instant, sleep, timeout_at};

use super::Dispatcher;
use crate::context::{RenderContext, Resources, SaleFacts};
use crate::links::OwnShop;
use crate::messages::Draft;
use crate::notices::Format;

/// An attempt asks again for this long, because the other events commit a moment after the first.
const RETRY_WITHIN: Duration = Duration::from_secs(2);
const RETRY_PAUSE: Duration = Duration::from_millis(100);
const TIMEOUT: Duration = Duration::from_secs(20);
const SECTION_BYTES_MAX: usize = 32 << 20;

pub struct Sections {
    router: Weak<ClusterRouter>,
    names: SeatNames,
    resources: Arc<Resources>,
    own_shop: Option<OwnShop>,
}

impl Sections {
    pub fn new(dispatcher: &Dispatcher) -> Sections {
        Sections {
            router: dispatcher.router.clone(),
            names: dispatcher.names.clone(),
            resources: Arc::clone(&dispatcher.resources),
            own_shop: dispatcher.own_shop.clone(),
        }
    }

    /// Returns the sections of a basket's other orders that go to this address, and the date of each by event.
    pub async fn collect(
        &self,
        basket: &Basket,
        to: &str,
        with_files: bool,
    ) -> anyhow::Result<(Vec<EmailSection>, BTreeMap<SaleId, String>)> {
        let (started, mut sections, mut dates) = (Instant::now(), Vec::new(), BTreeMap::new());
        for part in &basket.parts[1..] {
            let request = RenderSectionRequest {
                event_id: part.event.0,
                order_id: basket.order.0.to_be_bytes().to_vec().into(),
                to: to.to_owned(),
                with_files,
            };
            let section = loop {
                let result = timeout_at(started + TIMEOUT, self.fetch(request.clone())).await;
                let result = result.unwrap_or_else(|elapsed| Err(elapsed.into()));
                if result.is_ok() || started.elapsed() >= RETRY_WITHIN {
                    break result
                        .with_context(|| format!("cannot read the basket's tickets for event {}", part.event.0))?;
                }
                sleep(RETRY_PAUSE).await;
            };
            let file = |file: SectionFile| Attachment {
                name: file.name,
                content_type: file.content_type,
                bytes: file.content[..].into(),
            };
            if !section.text.is_empty() {
                dates.insert(part.event, section.date);
                sections.push(EmailSection {
                    text: section.text,
                    html: section.html,
                    inline: section.inline.into_iter().map(file).collect(),
                    attachments: section.attachments.into_iter().map(file).collect(),
                });
            }
        }
        Ok((sections, dates))
    }

    async fn fetch(&self, request: RenderSectionRequest) -> anyhow::Result<RenderSectionResponse> {
        let (router, event) = (self.router()?, SaleId(request.event_id));
        if router.is_ready() && router.event(event).is_none() {
            return Ok(RenderSectionResponse::default());
        }
        match router.leader_location(event) {
            LeaderLocation::Here => self.render(request).await,
            LeaderLocation::There(channel) => {
                let mut client = NoticeServiceClient::new(channel).max_decoding_message_size(SECTION_BYTES_MAX);
                Ok(client.render_section(request).await?.into_inner())
            }
            LeaderLocation::Nobody => Err(anyhow!("it has no leader")),
        }
    }

    /// Renders an order of an event that this node leads.
    pub async fn render(&self, request: RenderSectionRequest) -> anyhow::Result<RenderSectionResponse> {
        let (router, event_id) = (self.router()?, SaleId(request.event_id));
        let order = OrderId(u128::from_be_bytes(request.order_id[..].try_into()?));
        let replica = router.replica(event_id).context("it is not on this node")?;
        replica.read_barrier().await?;
        let read = replica.read(move |sale| {
            let (is_settling, has_secret) = (sale.is_basket_settling(order), sale.ticket_secret().is_some());
            (is_settling, Draft::basket_section(sale, order), SaleFacts::read(sale), has_secret)
        });
        let (is_settling, draft, facts, has_secret) = read.await?;
        ensure!(!is_settling, "its order has not been placed yet");
        let Some(mut draft) = draft else {
            return Ok(RenderSectionResponse::default());
        };
        // The event's own delivery makes the secret when it first reads the outbox.
        ensure!(has_secret, "it has no ticket codes yet");
        let decrypted = draft.decrypt(&Decryptor::unmasked(router.master_file(), event_id));
        decrypted.map_err(|reason| anyhow!(explanation(reason)))?;
        if draft.to.mail != request.to {
            return Ok(RenderSectionResponse::default());
        }
        draft.renew_link(self.own_shop.as_ref(), &router, event_id);
        let (names, resources, layout) = (self.names.clone(), Arc::clone(&self.resources), replica.layout().await?);
        let render = move || -> anyhow::Result<Option<Notice>> {
            let map = router.map().context("the node is shutting down")?;
            let event = map.sales.get(&event_id.0).context("it was deleted")?;
            let context = RenderContext::new(&resources, &map, event, facts, names.map(&layout)?);
            Ok(draft.notice(&context.with_logo(router.cluster()), request.with_files))
        };
        let notice = tokio::task::spawn_blocking(render).await??;
        let date = notice.as_ref().map(|it| it.details.short_date.clone()).unwrap_or_default();
        let section = notice.map(Notice::into_section).unwrap_or_default();
        let file = |file: Attachment| SectionFile {
            name: file.name,
            content_type: file.content_type,
            content: file.bytes.to_vec().into(),
        };
        Ok(RenderSectionResponse {
            date,
            text: section.text,
            html: section.html,
            inline: section.inline.into_iter().map(file).collect(),
            attachments: section.attachments.into_iter().map(file).collect(),
        })
    }

    fn router(&self) -> anyhow::Result<Arc<ClusterRouter>> {
        self.router.upgrade().context("the node is shutting down")
    }
}

/// Names a basket's other events in an email of its first, and gives a confirmation the total of all.
pub fn describe(
    notice: &mut Notice,
    basket: &Basket,
    dates: &BTreeMap<SaleId, String>,
    router: &ClusterRouter,
    format: Format,
) {
    let language = notice.details.languages.find(&notice.language);
    // For a confirmation, `dates` has the tickets' own times, which for a trip or a time slot differ from the event's start.
    let is_unpaid = matches!(notice.about, NoticeKind::SlowPayment { .. });
    let events = basket.others().filter_map(|part| {
        let event = Performance::of(&router.event(part.event)?);
        let date =
            event.starts_at_ms.filter(|_| is_unpaid).map(|at_ms| language.date("date.short", event.zone.civil(at_ms)));
        let date = date.or_else(|| dates.get(&part.event).cloned());
        Some(language.list(&[event.title(&notice.language), &date.unwrap_or_default()]))
    });
    let remark = language.fill("remark.basket", &[("event", &Vec::from_iter(events).join("; "))]);
    notice.details.remarks.insert(0, remark);
    if let NoticeKind::Order { total, .. } = &mut notice.about {
        let sum = basket.total();
        *total = format.money(language, sum.amount, sum.currency());
    }
}
