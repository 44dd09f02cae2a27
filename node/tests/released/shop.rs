//! A channel partner that sells: the calls that released programs make, one after the other.

use std::sync::Arc;
use std::time::{Duration, Instant};

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use cluster::components::{Net, WallClock};
use ed25519_dalek::{Signer as _, SigningKey};
use onsale::evidence::hex;
use proto::channel::v1::{RejectionReason, VisitorPhase};
use tools::load::call::Id;
use tools::load::connect::{Bearer, MachineClock, Tcp};
use tools::load::keys::Keys;
use tools::load::{Answer, Call, Client, Line, Run, Visitors};

use crate::support::partner::confirm_call;

const LIMIT: Duration = Duration::from_secs(60);

pub struct Shop {
    client: Client,
    pub visitors: Visitors,
    keys: Keys,
}

/// What a buyer has in the end.
#[derive(Debug)]
pub struct Bought {
    pub order: Id,
    pub seats: Vec<Run>,
}

pub type Decided<T> = Result<T, RejectionReason>;

impl Shop {
    pub fn new(nodes: &[String], key: &str) -> Shop {
        let net: Arc<dyn Net> = Arc::new(Tcp);
        let wall: Arc<dyn WallClock> = Arc::new(MachineClock);
        let bearer = Bearer::new(key).expect("a key is text");
        Shop {
            client: Client::unary(&net, nodes, bearer.clone()).expect("addresses"),
            visitors: Visitors::new(&net, nodes, bearer).expect("addresses"),
            keys: Keys::new(wall.now_ms(), &wall),
        }
    }

    pub fn id(&mut self) -> Id {
        self.keys.tick(tokio::time::Instant::now());
        self.keys.make()
    }

    /// One call, repeated until the sale has decided it.
    pub async fn act(&mut self, event: u64, call: Call) -> Decided<Vec<Run>> {
        let key = self.id();
        match self.client.call(event, key, call, LIMIT).await {
            Ok(Answer::Done { seats, .. }) => Ok(seats),
            Ok(Answer::Rejected { why, .. }) => {
                Err(RejectionReason::try_from(i32::from(why.reason)).expect("is known"))
            }
            Err(gave_up) => panic!("no answer: {gave_up}"),
        }
    }

    pub async fn hold(
        &mut self,
        event: u64,
        (buyer, pass): (Id, &str),
        line: Line,
    ) -> Decided<(Id, Vec<Run>)> {
        let hold = self.id();
        let place = Call::PlaceHold {
            pass: pass.to_owned(),
            hold,
            buyer,
            ttl_s: 0,
            lines: vec![line],
        };
        Ok((hold, self.act(event, place).await?))
    }

    pub async fn buy(&mut self, event: u64, who: (Id, &str), line: Line) -> Decided<Bought> {
        let (hold, seats) = self.hold(event, who, line).await?;
        let order = self.id();
        let confirm = confirm_call(hold, order, "card".to_owned());
        self.act(event, confirm).await?;
        Ok(Bought { order, seats })
    }

    /// One buyer after the other with the same wish, until there is nothing of that kind for this partner.
    pub async fn buy_all(&mut self, event: u64, line: &Line) -> Vec<Run> {
        use RejectionReason::{ChannelQuota, NotEnoughAdjacent, SeatTaken, SoldOut};
        let mut all = Vec::new();
        loop {
            let buyer = self.id();
            match self.buy(event, (buyer, ""), line.clone()).await {
                Ok(bought) => all.extend(bought.seats),
                Err(SoldOut | ChannelQuota | SeatTaken | NotEnoughAdjacent) => return all,
                Err(reason) => panic!("{reason:?} for {line:?} after {} seats", all.len()),
            }
        }
    }

    /// Waits until `count` of these visitors have a pass.
    pub async fn passes(&self, event: u64, visitors: &[Id], count: usize) -> Vec<(Id, String)> {
        let until = Instant::now() + LIMIT;
        loop {
            let places = self.visitors.places(event, visitors).await.expect("told");
            let mut passes = Vec::new();
            for (visitor, place) in visitors.iter().zip(&places) {
                if place.phase() != VisitorPhase::Admitted || passes.len() == count {
                    continue;
                }
                let pass = self.visitors.claim(event, visitor).await.expect("answered");
                // It may have ended since.
                passes.extend(pass.map(|pass| (*visitor, pass.text)));
            }
            if passes.len() == count {
                return passes;
            }
            assert!(Instant::now() < until, "few are let in: {places:?}");
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    }
}

/// The key of a partner that lets its visitors in by itself.
pub fn own_room() -> SigningKey {
    SigningKey::from_bytes(&[5; 32])
}

/// What such a partner signs for a visitor: three tickets.
pub fn own_pass(event: u64, visitor: &Id) -> String {
    let ends_s = MachineClock.now_ms() / 1000 + 600;
    let sub = hex(visitor);
    let body = format!(r#"{{"evt":{event},"sub":"{sub}","exp":{ends_s},"max":3}}"#);
    let part = |text: &str| URL_SAFE_NO_PAD.encode(text);
    let signed = format!("{}.{}", part(r#"{"alg":"EdDSA","typ":"JWT"}"#), part(&body));
    let signature = own_room().sign(signed.as_bytes()).to_bytes();
    format!("{signed}.{}", URL_SAFE_NO_PAD.encode(signature))
}
