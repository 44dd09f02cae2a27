//! Lets the counter hold house seats.

use actors::codec::command::Scratch;
use actors::codec::record;
use domain::command::{Command, CommandKind, HoldLine, Request, Service};
use domain::outcome::SeatRun;
use onsale_api::operation::{Answer, Operator};
use onsale_api::problem::{Problem, Reason};

use crate::Admin;
use crate::commands::too_long;

impl Admin {
    /// Turns the record of a hold into one that may take house seats.
    pub(crate) async fn allow_house_seats(
        &self,
        by: &Operator,
        event_id: u64,
        hold: &[u8],
    ) -> Answer<Vec<u8>> {
        self.must_have_reached(CommandKind::HoldHouseSeats.about().level)?;
        if self
            .confined_to(self.order_scope(by), Some(event_id))
            .await?
            .is_some()
        {
            let why =
                "only the venue's own box office can sell house seats. Choose available seats";
            return Err(Problem::new(Reason::Forbidden, why).into());
        }
        Ok(convert(hold)?)
    }
}

fn convert(hold: &[u8]) -> Result<Vec<u8>, Problem> {
    let mut scratch = Scratch::default();
    let Ok(Request {
        partner,
        channel,
        key,
        hash,
        command: Command::PlaceHold(ask),
    }) = record::decode(hold, &mut scratch)
    else {
        return Err(Problem::new(
            Reason::Internal,
            "the hold could not be encoded",
        ));
    };
    let mut seats = ask.seats.iter().map(|seat| SeatRun {
        section: seat.section,
        count: 1,
        first: seat.seat,
    });
    let mut places = Vec::new();
    for line in ask.lines {
        match *line {
            HoldLine::Seats { count } => places.extend(seats.by_ref().take(count.into())),
            HoldLine::General { section, quantity } => places.push(SeatRun {
                section,
                count: quantity,
                first: 0,
            }),
            HoldLine::BestAvailable { .. } => {
                return Err(Problem::bad_request(
                    "house_seats: cannot be combined with best available seats. Name each seat",
                ));
            }
        }
    }
    let command = Service::HoldHouseSeats {
        hold: ask.hold,
        places,
        options: Box::new(ask.wishes.cloned().unwrap_or_default()),
    }
    .into();
    let mut converted = Vec::new();
    record::encode(
        &Request {
            partner,
            channel,
            key,
            hash,
            command,
        },
        &mut converted,
    )
    .map_err(|_| too_long())?;
    Ok(converted)
}
