//! Validates a partner's options for a provider's payment page, and builds the page's URL.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::Arc;

use onsale_core::ids::SaleId;
use onsale_core::orders::Money;
use onsale_engine::input::Violations;
use onsale_engine::performance::Performance;
use onsale_engine::providers::{self, PageOptions, Provider, built_in};
use onsale_payments::PaymentId;
use onsale_payments::account::Purchase;
use onsale_proto::channel::v1::{Payment, PaymentState, StartPaymentRequest};
use tonic::Status;
use tonic_types::FieldViolation;

use crate::{Partners, status};

const LOG_TARGET: &str = "onsale::grpc::payment_page";

const URL_BYTES_MAX: usize = 1_000;
const OPTIONS_MAX: usize = 20;
const OPTION_BYTES_MAX: usize = 200;

pub struct Page {
    /// `None` for the built-in sandbox and bank transfers, which have no page.
    provider: Option<Arc<Provider>>,
    pub(crate) event_id: SaleId,
    options: PageOptions,
    /// How far real time, which the provider uses, is ahead of the sale's log time. It is nonzero only while a jump in
    /// the host's clock is unconfirmed.
    clock_gap_ms: u64,
}

impl Page {
    /// Validates the request's page options, and sets its `provider` to the selected provider's canonical name.
    pub fn new(request: &mut StartPaymentRequest, partners: &Partners) -> Result<Page, Vec<FieldViolation>> {
        let mut violations = Violations::default();
        let mut options = page_options(request, &mut violations);
        let event_id = SaleId(request.event_id);
        let clock_gap_ms = clock_gap_ms(partners);
        let transfer = onsale_core::orders::Payment::BANK_TRANSFER;
        if request.provider.eq_ignore_ascii_case(transfer) {
            request.provider = transfer.into();
            return violations.finish(Page { provider: None, event_id, options, clock_gap_ms });
        }
        if request.provider.eq_ignore_ascii_case(built_in::NAME) {
            let event = partners.router.event(event_id);
            if !event.is_some_and(|event| event.test_mode) {
                violations.add("provider", "the built-in sandbox is only for events in test mode");
            }
            request.provider = built_in::NAME.into();
            return violations.finish(Page { provider: None, event_id, options, clock_gap_ms });
        }
        let providers = partners.config.providers.offered_by(event_id);
        // An empty name selects the event's first provider.
        let provider = providers.iter().find(|it| request.provider.is_empty() || it.name.is(&request.provider));
        if provider.is_none() {
            violations.add("provider", why_unavailable(request, partners));
        }
        let provider = violations.finish(provider)?.ok_or_else(Vec::new)?;
        provider.name.as_str().clone_into(&mut request.provider);
        // Describe the purchase on the page of a real (not sandbox) provider.
        if provider.live_account().is_some() {
            options.purchase = purchase(request, partners);
        }
        Ok(Page { provider: Some(Arc::clone(provider)), event_id, options, clock_gap_ms })
    }

    /// Says on the page that the payment covers this many other events too.
    pub(crate) fn for_basket(mut self, others: usize) -> Page {
        let purchase = &mut self.options.purchase;
        if *purchase != Purchase::default() {
            purchase.event += &format!(" (+{others})");
            purchase.date.clear();
        }
        self
    }

    /// Fails if an operator has suspended the provider by opening its circuit breaker.
    pub(crate) fn check_available(&self) -> Result<(), Status> {
        if let Some(provider) = &self.provider
            && provider.is_manually_disabled()
        {
            return Err(status::provider_suspended(provider.name.as_str()));
        }
        Ok(())
    }

    pub(crate) fn add_url(&self, mut payment: Payment) -> Payment {
        let order_id = payment.order_id.as_ref();
        let order = order_id.try_into().map(u128::from_be_bytes);
        let (PaymentState::Awaiting, Ok(order), Some(provider)) = (payment.state(), order, &self.provider) else {
            return payment;
        };
        let id = PaymentId { event: self.event_id.0, order };
        let money = Money::new(&payment.currency, payment.amount);
        let terms = providers::terms(id, money, payment.started_at_ms);
        let mut options = Cow::Borrowed(&self.options);
        // Complete the purchase description, if `new` started one.
        if options.purchase != Purchase::default() {
            let purchase = &mut options.to_mut().purchase;
            purchase.tickets = payment.ticket_count;
            purchase.is_instant_only = !payment.allows_slow_methods;
            if !payment.statement_descriptor.is_empty() {
                purchase.descriptor.clone_from(&payment.statement_descriptor);
            }
        }
        if payment.pay_until_ms > 0 {
            payment.pay_until_ms += self.clock_gap_ms;
        }
        let page = provider.checkout_url(terms, payment.pay_until_ms, &options);
        payment.url = page.unwrap_or_else(|| {
            let provider = provider.name.as_str();
            let (amount, currency) = (payment.amount, &payment.currency);
            tracing::error!(
                target: LOG_TARGET,
                provider,
                amount,
                currency,
                "cannot create a payment page: the provider does not support this amount or currency"
            );
            payment.refusal =
                format!("{provider} does not support this amount in {currency}. It may be below the minimum");
            String::new()
        });
        payment
    }
}

fn clock_gap_ms(partners: &Partners) -> u64 {
    // The gap is rounded down, so that a retry gets the same page.
    const STEP_MS: u64 = 10_000;
    if partners.clock.is_confirmed() {
        return 0;
    }
    let confirmed_ms = partners.clock.confirmed_ms();
    partners.clock.now_ms().saturating_sub(confirmed_ms) / STEP_MS * STEP_MS
}

/// Explains why the event does not offer the requested provider.
fn why_unavailable(request: &StartPaymentRequest, partners: &Partners) -> String {
    let (all, event) = (&partners.config.providers, SaleId(request.event_id));
    let (offered, named) = (all.offered_by(event), all.named_by_event(event));
    let names: Vec<&str> = offered.iter().map(|it| it.name.as_str()).collect();
    let withheld = named.iter().find(|it| request.provider.is_empty() || it.name.is(&request.provider));
    match withheld {
        Some(provider) if provider.live_account().is_some() && all.is_on_copy() => {
            "this is a test copy, which calls no payment provider. Use a sandbox, or the real installation".into()
        }
        Some(provider) if !provider.is_test_mode() => {
            format!("an event in test mode takes no real money. Use {}, or leave test mode", built_in::NAME)
        }
        Some(_) => format!("{}. Use an account with live credentials", providers::Providers::BARRED),
        None if names.is_empty() => {
            "no payment provider is configured. Connect an account in the console, or add one under \
             [[payment.providers]]"
                .into()
        }
        None => format!("must be one of the configured providers: {}", names.join(", ")),
    }
}

/// Fills in the purchase details that the request and the event provide. `add_url` adds the rest.
fn purchase(request: &StartPaymentRequest, partners: &Partners) -> Purchase {
    let contact = request.contact.as_deref();
    let option =
        |name: &str, fallback: Option<&String>| request.options.get(name).or(fallback).cloned().unwrap_or_default();
    let mut purchase = Purchase {
        language: option("language", contact.map(|it| &it.language)),
        email: option("email", contact.map(|it| &it.mail)),
        descriptor: option("statement_descriptor", None),
        is_instant_only: true,
        ..Purchase::default()
    };
    if let Some(entry) = partners.router.event(SaleId(request.event_id)) {
        let event = Performance::of(&entry);
        purchase.event = event.title(&purchase.language).to_owned();
        purchase.set_fallback_descriptor(event.title("en"));
        purchase.date = event.starts_at_ms.map(|at_ms| event.zone.format_time(at_ms)).unwrap_or_default();
    }
    purchase
}

fn page_options(request: &StartPaymentRequest, violations: &mut Violations) -> PageOptions {
    let StartPaymentRequest { return_url, options, .. } = request;
    let contact = request.contact.as_deref();
    if request.group_number > 0 && contact.is_none_or(|it| *it == Default::default()) {
        violations.add("group_number", "requires a contact. Without one, call JoinGroup after the payment");
    }
    if return_url.len() > URL_BYTES_MAX {
        violations.add("return_url", format!("must be at most {URL_BYTES_MAX} bytes"));
    }
    let is_web = |url: &str| {
        let scheme = url.split_once("://").map_or("", |(scheme, _)| scheme);
        scheme.eq_ignore_ascii_case("https") || scheme.eq_ignore_ascii_case("http")
    };
    if !return_url.is_empty() && !is_web(return_url) {
        violations.add("return_url", "must begin with https:// or http://");
    }
    if return_url.chars().any(|it| it.is_control() || it.is_whitespace()) {
        violations.add("return_url", "must not contain spaces or control characters");
    }
    let is_long = |text: &String| text.len() > OPTION_BYTES_MAX;
    let mut texts = options.iter().flat_map(|(name, value)| [name, value]);
    if options.len() > OPTIONS_MAX || texts.any(is_long) {
        let reason = format!(
            "must have at most {OPTIONS_MAX} entries, with names and values of at most {OPTION_BYTES_MAX} bytes each"
        );
        violations.add("options", reason);
    }
    // Sorted, so that a retry produces the same URL.
    let sorted: BTreeMap<&str, &str> = (options.iter()).map(|(name, value)| (name.as_str(), value.as_str())).collect();
    PageOptions { back: return_url.clone(), options: providers::options(&sorted), purchase: Purchase::default() }
}
