//! Who gets another price, or earlier access: promo codes, codes that several events share, and memberships.

mod codes;
pub mod memberships;
pub mod shared_codes;
