//! The tokens in invitations and password reset links: `USER.EXPIRY.SIGNATURE`.
//!
//! No token is stored, so an anonymous reset request writes nothing to the log. The signature covers the user's
//! password hash and salt, and the source of the link, so changing any of them invalidates all links.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use onsale_map::ApiKey;
use ring::hmac;
use subtle::ConstantTimeEq as _;

use crate::pass::PassKey;

pub fn sign(key: &PassKey, user: &ApiKey, expires_ms: u64) -> String {
    let head = format!("{}.{expires_ms}", URL_SAFE_NO_PAD.encode(&user.key_id));
    let password = user.access.as_ref().map_or("", |access| &access.password_hash);
    let salt = hex::encode(&user.salt);
    let source = user.access.as_ref().map_or("", |it| &it.link_source);
    let message = format!("password link {head} {salt} {password}{source}");
    let key = hmac::Key::new(hmac::HMAC_SHA256, &key.secret);
    let tag = hmac::sign(&key, message.as_bytes());
    // Mail programs drop a final hyphen or underscore from a link, so this part is hexadecimal.
    format!("{head}.{}", hex::encode(&tag.as_ref()[..16]))
}

/// Returns the user whose password the token may set.
pub fn verify<'a>(
    keys: &[PassKey],
    token: &str,
    now_ms: u64,
    find: impl Fn(&str) -> Option<&'a ApiKey>,
) -> Option<&'a ApiKey> {
    let mut parts = token.split('.');
    let key_id = String::from_utf8(URL_SAFE_NO_PAD.decode(parts.next()?).ok()?).ok()?;
    let expires_ms: u64 = parts.next()?.parse().ok()?;
    let user = find(&key_id)?;
    let has_signed = |key: &PassKey| {
        let expected = sign(key, user, expires_ms);
        bool::from(expected.as_bytes().ct_eq(token.as_bytes()))
    };
    (now_ms < expires_ms && keys.iter().any(has_signed)).then_some(user)
}

#[cfg(test)]
mod tests {
    use onsale_log::v1::Access;

    use super::*;

    fn user(name: &str, password: &str, salt: u8) -> ApiKey {
        let access = Access { password_hash: password.into(), ..Access::default() };
        ApiKey {
            key_id: name.into(),
            partner: 0,
            salt: vec![salt],
            hash: Vec::new(),
            operator: false,
            access: Some(access),
        }
    }

    #[test]
    fn link_works_for_one_user_and_password_until_it_expires() {
        let (keys, anna) = ([PassKey::new([1; 32], 0)], user("anna", "old", 1));
        let token = sign(&keys[0], &anna, 100);
        let works = |token: &str, now_ms, user: &ApiKey| verify(&keys, token, now_ms, |_| Some(user)).is_some();
        assert!(works(&token, 99, &anna));
        assert!(!works(&token, 100, &anna));
        for other in [user("ben", "old", 1), user("anna", "new", 1), user("anna", "old", 2)] {
            assert!(!works(&token, 99, &other));
        }
        let foreign = sign(&PassKey::new([2; 32], 0), &anna, 100);
        for wrong in [String::new(), token.replace(".100.", ".200."), foreign] {
            assert!(!works(&wrong, 99, &anna), "{wrong}");
        }
    }
}
