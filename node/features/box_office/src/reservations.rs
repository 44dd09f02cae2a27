//! Reservations: carts that are kept under a name until the buyer collects and pays for them.

use onsale_admin::commands::seller;
use onsale_admin::routes::{Call, Routes};
use onsale_admin::type_erased::blocking;
use onsale_api::call::Answer;
use onsale_api::operations::box_office::counter::{ListReservations, ReserveHold};
use onsale_api::problem::Problem;
use onsale_api::responses::{Reservation, Reservations};
use onsale_core::rejection::Rejection;
use onsale_domain::command::Service;
use onsale_domain::orders::vault::DisclosureKind;

use crate::BoxOfficeAdmin;
use crate::collection::latest_deadline_ms;
use crate::counter::{HoldView, in_house_only_error, is_in_house};

pub(crate) fn routes(routes: &mut Routes<'_, BoxOfficeAdmin>) {
    routes.add(BoxOfficeAdmin::reserve_hold);
    routes.add(BoxOfficeAdmin::list_reservations);
}

impl BoxOfficeAdmin {
    async fn reserve_hold(
        &self,
        call: &Call,
        ReserveHold { event_id, hold_id: hold, body: request }: ReserveHold,
    ) -> Answer<()> {
        let caller = &call.caller;
        let (person, zone) = (request.person()?, self.node.zone(event_id));
        let replica = self.node.leading_replica(event_id)?;
        if !is_in_house(&self.node, caller, event_id).await? {
            return Err(in_house_only_error());
        }
        let read = self.node.read(&replica, move |sale, now_ms| {
            let default_ms = sale.hold(hold).map(|hold| HoldView::new(sale, hold, now_ms).collect_by_ms);
            (default_ms, latest_deadline_ms(sale, now_ms), now_ms)
        });
        let (default_ms, latest_ms, now_ms) = read.await?;
        let until_ms = match &request.until {
            Some(text) => {
                let invalid = || Problem::bad_request("until: must be a time such as 2027-02-01T19:00");
                u64::try_from(zone.parse_time(text.trim()).ok_or_else(invalid)?).unwrap_or(0)
            }
            None => default_ms.ok_or_else(|| Problem::rejected(Rejection::UnknownHold))?,
        };
        if until_ms <= now_ms || until_ms > latest_ms {
            let reason = onsale_units::message!("sell.until", zone.format_time(latest_ms as i64));
            return Err(Problem::bad_request(reason).into());
        }
        let (partner, _) = seller(caller);
        let contact = self.node.encrypt_person(event_id, partner, &person).await?;
        let reserve = Service::ReserveHold { hold, until_ms, contact };
        self.node.command_as(seller(caller), event_id, call.key, reserve.into()).await.map(drop)
    }

    /// Returns the reservations, sorted by name. An outside point of sale has none.
    async fn list_reservations(
        &self,
        call: &Call,
        ListReservations { event_id }: ListReservations,
    ) -> Answer<Reservations> {
        let found = self.node.query(event_id, |sale, now_ms| {
            let open = sale.reservations().into_iter().filter(|hold| hold.deadline_ms > now_ms);
            Vec::from_iter(open.map(|hold| {
                let contact = sale.reservation_contact(hold.id).cloned();
                (HoldView::new(sale, hold, now_ms), contact)
            }))
        });
        let found = found.await?;
        if found.is_empty() || !is_in_house(&self.node, &call.caller, event_id).await? {
            return Ok(Reservations::default());
        }
        self.node.audit_read(event_id, DisclosureKind::List).await?;
        let seat_names = self.node.seat_names(&self.node.replica(event_id)?).await?;
        let decryptor = self.node.decryptor(event_id);
        let describe = move || -> Result<Reservations, Problem> {
            let mut reservations = Vec::new();
            for (held, contact) in found {
                let person = decryptor.decrypt(contact.as_ref()).map_err(Problem::rejected)?;
                reservations.push(Reservation {
                    name: person.name,
                    email: person.mail,
                    phone: person.phone,
                    codes: held.codes(),
                    cart: held.cart(&seat_names),
                });
            }
            reservations.sort_by_cached_key(|reservation| onsale_units::text::fold(&reservation.name));
            Ok(Reservations { reservations })
        };
        Ok(blocking(describe).await??)
    }
}
