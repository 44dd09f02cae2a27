//! Shows prices at the counter, prints tickets and changes them. Changes use the commands that a partner would send.

use onsale_admin::commands::{retry_unless_gone, retry_with_same_key};
use onsale_admin::routes::{Call, Routes};
use onsale_admin::type_erased::blocking;
use onsale_api::call::Answer;
use onsale_api::donations::DonationTerms;
use onsale_api::goods::GoodsTerms;
use onsale_api::operation::TicketIndex;
use onsale_api::operations::box_office::counter::{GetTariff, NameHolder, PrintTickets, ReissueTicket};
use onsale_api::prices::price_message;
use onsale_api::problem::{Problem, Reason};
use onsale_api::responses::{PrintedOrder, PrintedTicket, Tariff, TariffExtra, TariffType};
use onsale_api::text::{id_text, time_text};
use onsale_core::ids::{IdempotencyKey, OrderId, SaleId};
use onsale_core::rejection::Rejection;
use onsale_delivery::order_details::WholeOrder;
use onsale_domain::Sale;
use onsale_domain::command::{Command, Service};
use onsale_domain::orders::vault::DisclosureKind;
use onsale_engine::seat_names::ticket_seat_name;
use onsale_tickets::TicketId;
use onsale_units::message;

use crate::BoxOfficeAdmin;

const GIFT_CARD_PRINTABLE_MS: u64 = 30 * 60 * 1_000;

pub(crate) fn routes(routes: &mut Routes<'_, BoxOfficeAdmin>) {
    routes.add(BoxOfficeAdmin::get_tariff);
    routes.add(BoxOfficeAdmin::name_holder);
    routes.add(BoxOfficeAdmin::print_tickets);
    routes.add(BoxOfficeAdmin::reissue_ticket);
}

impl BoxOfficeAdmin {
    async fn print_tickets(
        &self,
        call: &Call,
        PrintTickets { event_id, order_id }: PrintTickets,
    ) -> Answer<PrintedOrder> {
        self.print_order(event_id, call.key, order_id).await
    }

    async fn reissue_ticket(
        &self,
        call: &Call,
        ReissueTicket { event_id, order_id: order, place: TicketIndex(place) }: ReissueTicket,
    ) -> Answer<PrintedOrder> {
        self.change_ticket(event_id, call.key, order, Command::ReissueTicket { order, place }).await
    }

    /// Returns the event's ticket types and their prices.
    async fn get_tariff(&self, call: &Call, GetTariff { event_id }: GetTariff) -> Answer<Tariff> {
        // An agent sells only the events that it was given.
        let extras = if self.node.agent_of(&call.caller).is_some() { Vec::new() } else { self.extras(event_id)? };
        let read = |sale: &Sale, _| {
            (
                sale.price_list(),
                sale.donation_terms().map(DonationTerms::from),
                sale.goods_terms().map(GoodsTerms::from),
            )
        };
        let (prices, donation, goods) = self.node.read(&self.node.replica(event_id)?, read).await?;
        let Some((_, prices)) = prices else {
            return Ok(Tariff {
                currency: String::new(),
                decimals: 0,
                types: Vec::new(),
                prices: Vec::new(),
                donation,
                goods,
                extras,
            });
        };
        let list = &prices.list;
        let types = list.types.iter().map(|kind| TariffType {
            ticket_type: kind.id.clone(),
            names: kind.names.iter().cloned().collect(),
            restricted: kind.audience != Default::default(),
            pay_up_to: kind.pay_up_to,
        });
        Ok(Tariff {
            currency: list.currency.clone(),
            decimals: list.decimals,
            types: types.collect(),
            prices: list.prices.clone(),
            donation,
            goods,
            extras,
        })
    }

    fn extras(&self, event_id: SaleId) -> Answer<Vec<TariffExtra>> {
        let (map, own) = (self.node.map(), self.node.event_entry(event_id)?);
        let others = onsale_api::sale_kind::extras(&map, &own.organiser);
        let others = others.filter(|it| it.sale_id != event_id.0 && it.test_mode == own.test_mode);
        Ok(Vec::from_iter(others.map(|it| TariffExtra { event_id: it.sale_id, name: it.name.clone() })))
    }

    async fn name_holder(
        &self,
        call: &Call,
        NameHolder { event_id, order_id: order, place: TicketIndex(place), body }: NameHolder,
    ) -> Answer<PrintedOrder> {
        let (key, person) = (call.key, body.into_person()?);
        let partner = self.whole_order(event_id, order).await?.order.partner;
        let holder = Some(self.node.encrypt_person(event_id, partner, &person).await?);
        let describe = Service::DescribeTicket { order, place, holder, medium: None, by_staff: true };
        let printed = self.change_ticket(event_id, key, order, describe.into()).await?;
        self.node.name_other_parts(event_id, key, order, place, &person).await.map_err(retry_with_same_key(key))?;
        Ok(printed)
    }

    /// Runs a command on a ticket on behalf of the partner that sold it, and returns the order for printing.
    pub(crate) async fn change_ticket(
        &self,
        event_id: SaleId,
        key: IdempotencyKey,
        order: OrderId,
        command: Command<'_>,
    ) -> Answer<PrintedOrder> {
        let stored = self.whole_order(event_id, order).await?;
        if stored.tickets.iter().any(|it| it.gift_card_code.is_some()) {
            self.check_card_change(event_id, &stored, &command).await?;
        }
        let sold = stored.order;
        self.node.command_as((sold.partner, sold.channel), event_id, key, command).await?;
        Ok(self.print_order(event_id, key, order).await.map_err(retry_unless_gone(key))?)
    }

    /// A gift card has no holder, and can only get a new code. The counter or an email must be able to show it.
    async fn check_card_change(&self, event_id: SaleId, stored: &WholeOrder, command: &Command<'_>) -> Answer<()> {
        if !matches!(command, Command::ReissueTicket { .. }) {
            return Err(Problem::rejected(Rejection::NotForGiftCards).into());
        }
        // A missing address has the search tag 0.
        let reason = if self.shows_gift_cards(stored) {
            return Ok(());
        } else if stored.contact.as_ref().is_none_or(|it| it.tags.mail == 0) {
            message!("order.card_no_address")
        } else if !self.message_channels(event_id).await?.has_email() {
            message!("order.card_no_email")
        } else {
            return Ok(());
        };
        Err(Problem::new(Reason::Conflict, reason).permanent().into())
    }

    /// A gift card's code is money, so the counter shows it only just after selling it.
    fn shows_gift_cards(&self, stored: &WholeOrder) -> bool {
        self.node.now_ms() < stored.after_sale.till.first().map_or(0, |it| it.at_ms) + GIFT_CARD_PRINTABLE_MS
    }

    pub(crate) async fn print_order(
        &self,
        event_id: SaleId,
        key: IdempotencyKey,
        order: OrderId,
    ) -> Answer<PrintedOrder> {
        let mut stored = self.whole_order(event_id, order).await?;
        if stored.decrypt_printed_names(&self.node.decryptor(event_id)).map_err(Problem::rejected)? {
            self.node.audit_read(event_id, DisclosureKind::Order).await?;
        }
        let first = stored.tickets.first().ok_or_else(|| Problem::rejected(Rejection::OrderCancelled))?;
        let number = first.ticket.number.order + 1;
        let venue = self.venue(&self.node.leading_replica(event_id)?, key).await?;
        let shows_gift_cards = self.shows_gift_cards(&stored);
        let has_tickets = self.node.query(event_id, |sale, _| !sale.kind().is_extra()).await?;
        let print = move || {
            let tickets = stored.tickets.iter().filter(|_| has_tickets).map(|item| {
                let gift_card = item.gift_card_code.clone().filter(|_| shows_gift_cards);
                let is_printable = item.is_printable() && item.gift_card_code.is_none();
                let code = gift_card.clone().or_else(|| is_printable.then(|| item.code(&venue.key)));
                let (ticket, times) = (&item.ticket, &item.description.times);
                PrintedTicket {
                    number: TicketId::short(ticket.number),
                    typed_number: gift_card.unwrap_or_else(|| item.typed_number(event_id)),
                    ticket_type: item.listed.kind.clone(),
                    place: ticket_seat_name(&venue.map, ticket.place, ticket.last_section),
                    starts_at: times.starts_ms.map(time_text),
                    time_zone: times.own_zone().map(str::to_owned),
                    is_undated: times.is_undated,
                    holder: item.listed.holder.clone(),
                    drawn: code.as_deref().and_then(onsale_tickets::svg),
                    code,
                    is_gift_card: item.gift_card_code.is_some(),
                }
            });
            PrintedOrder {
                order_id: id_text(order.0),
                number,
                price: stored.priced.as_ref().map(|priced| price_message(priced, stored.order.channel).into()),
                tickets: tickets.collect(),
            }
        };
        Ok(blocking(print).await?)
    }
}
