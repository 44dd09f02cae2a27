//! A buyer's way to a real payment provider and back, and that provider's callbacks. Any node serves them.

use std::sync::Arc;

use domain::ids::{OrderId, SaleId};
use domain::{Payment, Stage};
use onsale_api::problem::{Problem, Reason};
use onsale_engine::providers::{self, Provider, Real};
use payments::PaymentId;
use payments::account::wire::Message;
use payments::account::{Begun, Failure, Heard, Terms};
use payments::link::Link;
use payments::sandbox::Standing;

use crate::Admin;

const LOG_TARGET: &str = "onsale::serve::admin::checkout";

/// A provider with its account.
#[derive(Clone)]
pub struct Checkout {
    pub(crate) provider: Arc<Provider>,
    pub real: Arc<Real>,
}

/// The state of a payment in this node's copy of its sale.
enum Seen {
    Awaited(Terms),
    /// A payment is never awaited again, so this is true even if the copy lags.
    Ended,
    /// The node has no copy, or one that lags.
    Not,
}

impl Admin {
    /// Finds a real provider by its name.
    pub fn checkout(&self, name: &str) -> Option<Checkout> {
        let provider = self
            .outside
            .providers
            .get(name)
            .filter(|_| !name.is_empty())?;
        Some(Checkout {
            real: Arc::clone(provider.real()?),
            provider,
        })
    }

    /// Returns where the buyer of a link pays. The error is `Busy` at a rate limit, `BadRequest` if the provider has
    /// refused the payment for good, `Conflict` if the account takes no payments at present, and `AlreadyExists` if the
    /// payment is open on another device.
    pub async fn send_on(&self, at: &Checkout, link: &Link) -> Result<Begun, Problem> {
        let is_late = self.now_ms() / 1_000 >= link.until_s;
        if is_late || matches!(self.see(link.terms.id).await, Seen::Ended) {
            return Ok(Begun::Ended);
        }
        if !link.code.is_empty() {
            return Ok(Begun::Code(link.code.clone()));
        }
        let begun = at
            .real
            .begin_for(link.terms.clone(), link.until_s, link.purchase.clone())
            .await;
        let why = match begun {
            Ok(begun) => {
                if matches!(begun, Begun::Code(_))
                    && link.purchase.phone.is_some()
                    && at.real.has_mobile_page()
                {
                    tracing::warn!(
                        target: LOG_TARGET,
                        provider = at.provider.name.as_str(), payment = %link.terms.id,
                        "a phone got a QR code because H5 was refused. Unless the payment began on a \
                         computer, check the account's H5 contract"
                    );
                }
                return Ok(begun);
            }
            Err(why @ Failure::BegunElsewhere) => {
                return Err(Problem::new(Reason::AlreadyExists, why.to_string()));
            }
            Err(why) => why,
        };
        let problem = at.failed(&why);
        match why {
            Failure::Refused(reason) => self.end_refused(at, &link.terms, reason).await,
            Failure::Blocked(_) => Err(Problem::new(Reason::Conflict, problem.detail)),
            _ => Err(problem),
        }
    }

    /// Ends a payment that the provider refuses. Its hold stays, so the buyer can choose another method.
    async fn end_refused(
        &self,
        at: &Checkout,
        terms: &Terms,
        reason: String,
    ) -> Result<Begun, Problem> {
        // An earlier visit may have opened a page, which may even be paid.
        let mut standing = match at.real.close_for_buyer(terms.clone()).await {
            Ok(standing) => standing,
            Err(Failure::Refused(_)) => Standing {
                payment: terms.id.to_string(),
                ..Standing::default()
            },
            Err(why) => return Err(at.failed(&why)),
        };
        let is_unpaid = standing.charges.is_empty() && !standing.is_processing;
        standing.refusal = is_unpaid.then(|| reason.clone());
        self.record_standing(&at.provider, standing).await?;
        if is_unpaid {
            Err(Problem::bad_request(reason))
        } else {
            Ok(Begun::Ended)
        }
    }

    /// Asks about the payment of a buyer who has come back, so that the shop finds the order paid.
    pub async fn take_back(&self, at: &Checkout, terms: Terms) -> Result<(), Problem> {
        // Asking may capture, so without a copy of the sale it is left to the sale's cashier.
        if !matches!(self.see(terms.id).await, Seen::Awaited(_)) {
            return Ok(());
        }
        let standing = at.real.ask_after_buyer(terms).await;
        let standing = standing.map_err(|why| at.failed(&why))?;
        self.record_standing(&at.provider, standing).await
    }

    /// Records a callback, and returns the status and the text that its sender wants.
    pub async fn take_callback(
        &self,
        at: &Checkout,
        news: Message,
    ) -> Result<(u16, &'static str), Problem> {
        let heard = at.real.hear(news).await;
        match &heard {
            Ok(_) => at.provider.note_accepted_webhook(),
            // The provider sends it again, and then it may pass.
            Err(Failure::Unknown(_) | Failure::Limited(_)) => {}
            Err(why) => at.provider.note_rejected_webhook(why),
        }
        let (heard, receipt) = heard.map_err(|why| match why {
            Failure::Signature(fault) => Problem::new(Reason::Unauthenticated, fault.to_string()),
            why => at.failed(&why),
        })?;
        match heard {
            Heard::Stands(standing) => self.record_standing(&at.provider, standing).await?,
            Heard::Approved(payment) => {
                // Without a copy of the sale it is left to the sale's cashier.
                if let Seen::Awaited(terms) = self.see(payment).await
                    && self.may_report(&at.provider, payment).await?
                {
                    self.take_back(at, terms).await?;
                }
            }
            Heard::Nothing => {}
        }
        Ok(receipt)
    }

    async fn see(&self, id: PaymentId) -> Seen {
        match self.local_payment(id).await {
            Some(payment) if payment.stage == Stage::Awaiting => {
                Seen::Awaited(providers::terms(id, payment.money, payment.asked_at_ms))
            }
            Some(_) => Seen::Ended,
            None => Seen::Not,
        }
    }

    /// Reads a payment from this node's replica, which may lag or be missing.
    pub(crate) async fn local_payment(&self, id: PaymentId) -> Option<Payment> {
        let copy = self.parts.place.sales.get(SaleId(id.event))?;
        let read = copy.read(move |sale| sale.payment(OrderId(id.order)).cloned());
        tokio::time::timeout(SEE_LIMIT, read).await.ok()?.ok()?
    }
}

const SEE_LIMIT: std::time::Duration = std::time::Duration::from_secs(2);

impl Checkout {
    fn failed(&self, why: &Failure) -> Problem {
        let provider = self.provider.name.as_str();
        if let Failure::Limited(_) = why {
            let detail = format!(
                "the payment provider {provider:?} is at its rate limit. Try again shortly"
            );
            return Problem::new(Reason::Busy, detail);
        }
        tracing::warn!(target: LOG_TARGET, provider, %why, "a call to a payment provider failed");
        let detail = format!(
            "the payment provider {provider:?} did not respond or refused the request. Try \
             again later"
        );
        Problem::new(Reason::NodeUnreachable, detail)
    }
}
