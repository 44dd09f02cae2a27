//! Who may call, and what they may do: API keys, tokens, certificates, roles, rate limits and bot checks.
//!
//! Both transports ask the [`Authenticator`] before anything else. [`role`] lists the rights of each role. The crate also
//! has what every caller of an outside service needs: [`breaker`] and [`trust`].

pub mod access_token;
mod authenticator;
pub mod breaker;
#[doc(hidden)]
pub mod bugs;
pub mod captcha;
pub mod challenge;
pub mod enqueue;
mod identity;
pub mod issuer;
mod joins;
pub mod key;
mod limit;
pub mod pass;
pub mod password;
pub mod password_link;
pub mod risk;
pub mod role;
pub mod secret;
pub mod shares;
pub mod token;
pub mod trust;
pub mod username;

pub use self::authenticator::{Authenticator, Keys, Verified};
pub use self::identity::{Bound, Caller, Identity, KeyRecord, PartnerRecord, Refused};
pub use self::joins::{JoinLimits, Joins};
pub use self::limit::{OverLimit, RateLimit};
