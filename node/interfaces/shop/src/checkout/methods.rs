//! Renders the choice of payment method, and builds the options for the provider's payment page.

use crate::prelude::*;
use crate::sandbox;

pub const BANK_TRANSFER: &str = "bank_transfer";
const OPTION_BYTES_MAX: usize = 200;

/// Returns a radio button for each provider. The first is selected unless another is `chosen`.
pub(crate) fn provider_choices(cx: &Context, providers: &[api::ProviderOffer], chosen: &str) -> Markup {
    let chosen = providers.iter().position(|it| it.name == chosen).unwrap_or(0);
    let label = |provider: &api::ProviderOffer| {
        let title = if provider.name == sandbox::PROVIDER {
            Some(cx.t("sandbox.name"))
        } else {
            cx.text(&format!("checkout.provider.{}", provider.kind))
        };
        let same_kind = providers.iter().filter(|other| other.kind == provider.kind);
        let is_ambiguous = same_kind.count() > 1;
        html! {
            span.grow {
                b { (title.unwrap_or(&provider.name)) }
                @if is_ambiguous { small { (provider.name) } }
                @if provider.name == BANK_TRANSFER {
                    small { (cx.tf("pending.transfer.choice", &[("period", &period(cx, provider.pay_within_ms))])) }
                }
            }
        }
    };
    html! {
        @for (at, provider) in providers.iter().enumerate() {
            (ui::choice("radio", "provider", &provider.name, at == chosen, label(provider)))
        }
    }
}

/// Rounds down, so that the buyer has at least this long.
fn period(cx: &Context, ms: u64) -> String {
    match ms / 3_600_000 {
        0 => cx.tn("checkout.minutes", ms / 60_000),
        hours @ 1..48 => cx.tn("pending.hours", hours),
        hours => cx.tn("pending.days", hours / 24),
    }
}

/// Returns the options that open the provider's page in the buyer's language, with the email address filled in.
pub(crate) fn page_options<T: FromIterator<(String, String)>>(cx: &Context, email: &str) -> T {
    let language = cx.reader_tag();
    [("language", language.as_str()), ("email", email)]
        .into_iter()
        .filter(|(_, value)| (1..=OPTION_BYTES_MAX).contains(&value.len()))
        .map(|(name, value)| (name.into(), value.into()))
        .collect()
}
