//! Carts and sales at the counter. Before log level 3, they are the commands that a partner would send.

use actors::codec::command::Scratch;
use actors::codec::record;
use domain::command::{Command, CommandKind, CounterCart, Service};
use domain::hold::Hold;
use domain::ids::{HoldId, IdempotencyKey, OrderId, PartnerId, SeatRef};
use domain::outcome::SeatRuns;
use domain::rejection::Rejection;
use domain::sale::{HoldNow, Priced};
use domain::till::{Method, Tender};
use domain::{Feature, Sale};
use onsale_api::operation::{Answer, Operator, Refusal};
use onsale_api::prices::price_message;
use onsale_api::privacy::Person;
use onsale_api::problem::{Problem, Reason};
use onsale_api::requests::{self, CounterHold, CounterOrder};
use onsale_api::responses::{Cart, CartPlace, PrintedOrder, VoucherBalance};
use onsale_api::text::{id_text, moment_text};
use onsale_engine::input::{Stamp, ToRecord as _};
use onsale_engine::seat_names::place_name;
use proto::channel::v1::SeatMap;

use crate::money::till::{self, PaymentMethod};
use crate::{Admin, Subject, seller, step, unknown, unknown_unless_gone, with_name};

fn has_counter_commands(admin: &Admin) -> bool {
    admin
        .must_have_reached(CommandKind::SellAtCounter.about().level)
        .is_ok()
}

/// Returns whether the caller works for the venue, and not for an outside point of sale.
pub(crate) async fn is_in_house(admin: &Admin, by: &Operator, event_id: u64) -> Answer<bool> {
    Ok(admin
        .confined_to(admin.order_scope(by), Some(event_id))
        .await?
        .is_none())
}

pub(crate) fn only_in_house() -> Refusal {
    let why = units::message!("sell.outside");
    Problem::new(Reason::Forbidden, why).into()
}

fn must_print(sale: &Sale, seller: PartnerId) -> Result<(), Problem> {
    if sale.policy().is_rotating_only_for(seller) {
        let why = "this partner cannot print tickets, because the event accepts only rotating codes. \
                   Make it a point of sale in the event's policy";
        return Err(Problem::bad_request(why));
    }
    Ok(())
}

pub async fn hold(
    admin: &Admin,
    by: &Operator,
    event_id: u64,
    key: IdempotencyKey,
    asked: CounterHold,
) -> Answer<Cart> {
    let ((partner, channel), hold) = (seller(by), HoldId(key.0));
    let (takes_house_seats, is_complimentary) = (asked.house_seats, asked.complimentary);
    let replaces = asked
        .replaces
        .as_deref()
        .map(|id| requests::id("replaces", id).map(HoldId))
        .transpose()?;
    let mut record = Vec::new();
    asked
        .into_request(event_id, key)?
        .to_record(Stamp { partner, channel }, &mut record)
        .map_err(|faults| {
            let faults = faults
                .iter()
                .map(|fault| format!("{}: {}", fault.field, fault.description));
            Problem::bad_request(Vec::from_iter(faults).join("; "))
        })?;

    let replica = admin.leading_replica(event_id)?;
    admin.require_feature(Feature::Prices)?;
    let has_room = admin
        .look(&replica, move |sale, _| {
            must_print(sale, partner).map(|()| sale.room().is_some())
        })
        .await??;
    let is_in_house = is_in_house(admin, by, event_id).await?;
    let is_special = takes_house_seats || is_complimentary;
    if is_special && !is_in_house {
        return Err(only_in_house());
    }
    if let Some(old) = replaces {
        admin.must_handle(by, event_id, Subject::Hold(old)).await?;
    }
    admin.add_house_box_office(by).await?;
    let map = admin.seat_names(&replica).await?;

    let decided = if is_special || (has_counter_commands(admin) && (has_room || replaces.is_some()))
    {
        let cart = Box::new(CounterCart {
            replaces,
            takes_house_seats,
            is_complimentary,
            is_in_house,
            ..contents(&record)?
        });
        admin
            .command_as(
                seller(by),
                event_id,
                key,
                Service::HoldAtCounter { hold, cart }.into(),
            )
            .await
    } else {
        if let Some(hold) = replaces {
            // A hold that is not released ends by itself.
            let _refusal = admin
                .command_as(
                    seller(by),
                    event_id,
                    step(key, 1),
                    Command::ReleaseHold { hold },
                )
                .await;
        }
        admin
            .decide(event_id, key, record.into())
            .await
            .map_err(Refusal::from)
    };
    decided.map_err(|refusal| match refusal {
        Refusal::Problem(problem) => Refusal::from(with_name(problem, &map)),
        other => other,
    })?;

    let held = admin.look(&replica, move |sale, now_ms| {
        let id = replaces
            .filter(|_| sale.hold(hold).is_none())
            .unwrap_or(hold);
        match sale.hold_now(id) {
            HoldNow::Held(held) => Ok(Held::of(sale, &held, now_ms)),
            HoldNow::Ordered(_) => Err(Rejection::HoldConfirmed),
            HoldNow::Gone(why) => Err(why),
        }
    });
    let held = held.await.map_err(unknown(key))?;
    Ok(held.map_err(Problem::rejected)?.cart(&map))
}

/// Reads the lines of a partner's hold, which were validated when its record was written.
fn contents(hold: &[u8]) -> Result<CounterCart, Problem> {
    let mut scratch = Scratch::default();
    let Ok(Command::PlaceHold(ask)) =
        record::decode(hold, &mut scratch).map(|request| request.command)
    else {
        return Err(Problem::new(
            Reason::Internal,
            "the hold could not be encoded",
        ));
    };
    Ok(CounterCart {
        lines: ask.lines.to_vec(),
        seats: ask.seats.to_vec(),
        options: ask.wishes.cloned().unwrap_or_default(),
        ..CounterCart::default()
    })
}

pub async fn sell(
    admin: &Admin,
    by: &Operator,
    event_id: u64,
    key: IdempotencyKey,
    asked: CounterOrder,
) -> Answer<PrintedOrder> {
    let method: Method = PaymentMethod::of_reference(&asked.payment_reference).into();
    let (expected, tendered) = (asked.total, asked.tendered);
    let code = asked.voucher.clone();
    let (hold, payment, contact) = asked.into_domain()?;
    let (partner, order) = (seller(by).0, OrderId(key.0));
    if tendered.is_some() && !matches!(method, Method::Cash) {
        return Err(Problem::bad_request("tendered: applies only to cash. Leave it out").into());
    }
    // First what could refuse the tickets, so that nothing is sold without them.
    admin.require_feature(Feature::Prices)?;
    let replica = admin.leading_replica(event_id)?;
    admin.venue(&replica, key).await?;
    admin.must_handle(by, event_id, Subject::Hold(hold)).await?;
    let voucher = match (code, expected) {
        (None, _) => None,
        (Some(_), None) => {
            return Err(Problem::bad_request(
                "total: is required with a voucher. Give the amount that is left to pay",
            )
            .into());
        }
        (Some(code), Some(rest)) => Some((
            admin
                .look(&replica, move |sale, _| voucher_key(sale, &code))
                .await?,
            rest,
        )),
    };
    // A retry finds no hold, and gets the first answer.
    let check = move |sale: &Sale, _| {
        sale.hold(hold).map_or(Ok(()), |_| {
            must_print(sale, partner)?;
            let total = sale
                .price_of_hold(hold)
                .map_or(0, |priced| priced.price.total);
            let credit = voucher.map_or(0, |(key, _)| sale.spendable(key).min(total));
            must_cover(total - credit, expected, tendered)
        })
    };
    admin.look(&replica, check).await??;
    admin.add_house_box_office(by).await?;
    let contact = if contact == Person::default() {
        None
    } else {
        Some(admin.seal(event_id, partner, &contact).await?)
    };

    if voucher.is_some() || has_counter_commands(admin) {
        let tender = Tender {
            tendered: tendered.unwrap_or(0),
            ..till::tender(admin, by, event_id, method)
        };
        let sell = Service::SellAtCounter {
            hold,
            order,
            payment,
            contact,
            tender,
            voucher,
        };
        admin
            .command_as(seller(by), event_id, key, sell.into())
            .await?;
    } else {
        admin
            .command_as(
                seller(by),
                event_id,
                key,
                Command::ConfirmHold {
                    hold,
                    order,
                    payment,
                },
            )
            .await?;
        if contact.is_some() {
            let describe = Service::DescribeOrder {
                order,
                contact,
                referral: String::new(),
            };
            admin
                .command_as(seller(by), event_id, step(key, 4), describe.into())
                .await
                .map_err(unknown_unless_gone(key))?;
        }
    }
    Ok(admin
        .print_order(event_id, key, order)
        .await
        .map_err(unknown_unless_gone(key))?)
}

fn voucher_key(sale: &Sale, code: &str) -> u128 {
    onsale_api::voucher::key_in(sale, code, CommandKind::SellAtCounter.about().level)
}

pub async fn voucher_balance(admin: &Admin, event_id: u64, code: String) -> Answer<VoucherBalance> {
    admin
        .report(event_id, move |sale, _| VoucherBalance {
            balance: sale.spendable(voucher_key(sale, &code)),
        })
        .await
}

fn must_cover(total: i64, expected: Option<i64>, tendered: Option<i64>) -> Result<(), Problem> {
    if expected.is_some_and(|expected| expected != total) {
        let why = units::message!("sell.changed");
        return Err(Problem::new(Reason::Conflict, why));
    }
    if tendered.is_some_and(|tendered| tendered < total) {
        return Err(Problem::bad_request(format!(
            "tendered: must be at least the total, which is {total} in minor units"
        )));
    }
    Ok(())
}

/// A hold as it is read on the sale's actor. Its seats are named elsewhere.
pub(crate) struct Held {
    hold: Hold,
    /// One place for each ticket. The cart asks for these again when it changes.
    heads: SeatRuns,
    priced: Option<Priced>,
    now_ms: u64,
}

impl Held {
    pub(crate) fn of(sale: &Sale, hold: &Hold, now_ms: u64) -> Held {
        Held {
            hold: hold.clone(),
            heads: sale.heads(&hold.seats),
            priced: sale.price_of_hold(hold.id),
            now_ms,
        }
    }

    /// Returns the promo codes that its price depends on.
    pub(crate) fn codes(&self) -> Vec<String> {
        let entered = self
            .priced
            .iter()
            .flat_map(|priced| priced.price.codes.all());
        let mut codes = Vec::from_iter(
            entered
                .filter(|code| code.is_counted())
                .map(|code| code.code.clone()),
        );
        codes.sort_unstable();
        codes.dedup();
        codes
    }

    pub(crate) fn cart(&self, map: &SeatMap) -> Cart {
        let Held {
            hold,
            heads,
            priced,
            now_ms,
        } = self;
        let places = heads.as_slice().iter().flat_map(|run| {
            let is_seated = map
                .sections
                .get(usize::from(run.section))
                .is_some_and(|section| !section.rows.is_empty());
            (0..u32::from(run.count)).map(move |at| SeatRef {
                section: run.section,
                seat: if is_seated { run.first + at } else { 0 },
            })
        });
        let places = places.map(|place| CartPlace {
            section: place.section,
            seat: place.seat,
            name: place_name(map, place),
        });
        let price = priced
            .as_ref()
            .map(|priced| price_message(priced, hold.channel));
        let unused = price.iter().flat_map(|price| &price.unused_codes);
        Cart {
            hold_id: id_text(hold.id.0),
            deadline: moment_text(hold.deadline_ms),
            left_ms: hold.deadline_ms.saturating_sub(*now_ms),
            places: places.collect(),
            unused_codes: unused.cloned().map(Into::into).collect(),
            price: price.map(Into::into),
        }
    }
}
