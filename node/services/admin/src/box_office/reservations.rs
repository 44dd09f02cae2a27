//! Reservations: carts that are kept under a name until the buyer collects and pays for them.

use onsale_api::operation::{Answer, Operator};
use onsale_api::problem::Problem;
use onsale_api::requests::Reserve;
use onsale_api::responses::{Reservation, Reservations};
use onsale_domain::command::Service;
use onsale_domain::ids::{HoldId, IdempotencyKey};
use onsale_domain::rejection::Rejection;
use onsale_domain::vault::DisclosureKind;

use crate::box_office::collection::latest_deadline_ms;
use crate::box_office::counter::{HoldView, in_house_only_error, is_in_house};
use crate::{Admin, blocking, seller};

pub async fn reserve(
    admin: &Admin,
    caller: &Operator,
    (event_id, hold): (u64, HoldId),
    key: IdempotencyKey,
    request: Reserve,
) -> Answer<()> {
    let (person, zone) = (request.person()?, admin.zone(event_id));
    let replica = admin.leading_replica(event_id)?;
    if !is_in_house(admin, caller, event_id).await? {
        return Err(in_house_only_error());
    }
    let read = admin.read(&replica, move |sale, now_ms| {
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
    let contact = admin.encrypt_person(event_id, partner, &person).await?;
    let reserve = Service::ReserveHold { hold, until_ms, contact };
    admin.command_as(seller(caller), event_id, key, reserve.into()).await.map(drop)
}

/// Returns the reservations, sorted by name. An outside point of sale has none.
pub async fn list(admin: &Admin, caller: &Operator, event_id: u64) -> Answer<Reservations> {
    let found = admin.query(event_id, |sale, now_ms| {
        let holds = sale.reservations().into_iter();
        let open = holds.filter(|hold| hold.deadline_ms > now_ms);
        Vec::from_iter(open.map(|hold| {
            let contact = sale.reservation_contact(hold.id).cloned();
            (HoldView::new(sale, hold, now_ms), contact)
        }))
    });
    let found = found.await?;
    if found.is_empty() || !is_in_house(admin, caller, event_id).await? {
        return Ok(Reservations::default());
    }
    admin.audit_read(event_id, DisclosureKind::List).await?;
    let seat_names = admin.seat_names(&admin.replica(event_id)?).await?;
    let decryptor = admin.decryptor(event_id);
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
