//! The cookie that lists a browser's unpaid holds, so that they can be found without their links.

use super::basket::{Appendix, Basket, BasketId};
use crate::billing::Billing;
use crate::page::BASKET_COOKIE;
use crate::prelude::*;
use crate::questions::Answers;

/// The most holds that a browser can have at once.
pub(crate) const PARTS_MAX: usize = 12;
const PURPOSE: &str = "basket cookie";
const LIFETIME: Duration = Duration::from_secs(2 * 3_600);
/// Browsers drop a cookie of over 4 kB, and proxies often allow no more for all headers of a response.
const BYTES_MAX: usize = 1_500;

/// Returns the parts, oldest first.
pub fn read(cx: &Context) -> Vec<Basket> {
    let Some(token) = cx.cookie(BASKET_COOKIE) else {
        return Vec::new();
    };
    type Sealed = (BasketId, Vec<(Basket, Answers, Billing, Option<String>)>);
    let sealed = cx.unseal::<(Sealed, Vec<Appendix>)>(PURPOSE, token);
    let sealed = sealed.or_else(|_| cx.unseal::<Sealed>(PURPOSE, token).map(|it| (it, Vec::new())));
    if let Ok(((_, parts), appendices)) = sealed {
        let mut appendices = appendices.into_iter();
        return Vec::from_iter(parts.into_iter().map(|(mut part, answers, billing, opt_in)| {
            (part.answers, part.details.billing, part.details.opt_in) = (answers, billing, opt_in);
            part.with(appendices.next().unwrap_or_default())
        }));
    }
    // A cookie may have only the ID. `overview` rebuilds a part that has no browser.
    Vec::from_iter(cx.unseal(PURPOSE, token).ok().map(|id| Basket { id, ..Basket::default() }))
}

/// Returns the parts of the cookie and of a link. The link's are newer.
pub fn with(cx: &Context, basket: &Basket) -> Vec<Basket> {
    let mut parts = read(cx);
    for part in basket.split() {
        match parts.iter_mut().find(|it| it.id == part.id) {
            Some(known) => *known = part,
            None => parts.push(part),
        }
    }
    parts
}

/// Stores the parts without what the buyer has typed, which must not reach the next user of a shared computer.
pub fn write(cx: &Context, mut parts: Vec<Basket>) {
    for part in &mut parts {
        (part.details, part.answers) = Default::default();
    }
    write_with_details(cx, parts);
}

/// Also stores what the buyer has typed, as far as it fits, for one who leaves the form to choose another event.
pub(crate) fn write_with_details(cx: &Context, mut parts: Vec<Basket>) {
    parts.drain(..parts.len().saturating_sub(PARTS_MAX));
    let Some(latest) = parts.last().map(|part| part.id.clone()) else {
        if cx.cookie(BASKET_COOKIE).is_some() {
            cx.delete_cookie(BASKET_COOKIE);
        }
        return;
    };
    // Drop more and more data, until the cookie fits.
    let cuts: [fn(&mut Basket); 3] = [
        // The waiting room's cookie has these names too.
        |part| part.registered = part.registered.as_ref().map(|_| Vec::new()),
        |part| (part.details, part.answers) = Default::default(),
        |part| (part.tickets, part.codes, part.trip) = Default::default(),
    ];
    let mut token = String::new();
    for cut in cuts {
        parts.iter_mut().for_each(cut);
        let appendices = Vec::from_iter(parts.iter().map(Basket::appendix));
        let parts = parts.iter();
        let parts = Vec::from_iter(parts.map(|it| (it, &it.answers, &it.details.billing, &it.details.opt_in)));
        token = cx.seal(PURPOSE, &(&latest, &parts, &appendices));
        if token.len() <= BYTES_MAX {
            break;
        }
    }
    cx.set_cookie(BASKET_COOKIE, &token, Some(LIFETIME));
}

/// Records the changes to those parts of a basket that are this browser's.
pub fn update(cx: &Context, basket: &Basket) {
    let mut parts = with(cx, basket);
    // `with` appends the parts that the cookie does not list.
    parts.truncate(read(cx).len());
    write(cx, parts);
}

pub fn without(cx: &Context, is_removed: impl Fn(&BasketId) -> bool) -> Vec<Basket> {
    Vec::from_iter(read(cx).into_iter().filter(|part| !is_removed(&part.id)))
}
