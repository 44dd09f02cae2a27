//! Authentication and authorisation: API keys, tokens, certificates, roles, rate limits and bot checks.
//!
//! The gRPC and HTTP APIs consult the [`Authenticator`] first. [`role`] lists each role's permissions. The crate also
//! has circuit breakers ([`breaker`]) and TLS trust settings ([`trust`]) for calls to external services.

pub mod access_token;
mod authenticator;
pub mod breaker;
pub mod bugs;
pub mod buyer;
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
pub use self::identity::{Caller, Identity, KeyRecord, OrganiserScope, PartnerRecord, Refused};
pub use self::joins::{JoinLimiter, JoinLimits};
pub use self::limit::{OverLimit, RateLimit};
