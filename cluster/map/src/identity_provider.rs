//! The OpenID Connect providers that were set up in the console, one for each organiser.

use onsale_log::v1::PutIdentityProvider;

use super::{Map, MapRejection};

impl Map {
    pub(super) fn put_identity_provider(&mut self, put: &PutIdentityProvider) -> Result<(), MapRejection> {
        if put.issuer.is_empty() {
            self.identity_providers.remove(&put.organiser);
        } else if put.client_id.is_empty() {
            return Err(MapRejection::BadValue);
        } else {
            self.identity_providers.insert(put.organiser.clone(), put.clone());
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn provider_survives_a_snapshot_until_it_is_removed() {
        let mut map = Map::default();
        let put = PutIdentityProvider { issuer: "idp".into(), client_id: "console".into(), ..Default::default() };
        map.put_identity_provider(&put).unwrap();
        assert_eq!(Map::decode(map.encode()).unwrap().identity_providers[""], put);
        map.put_identity_provider(&PutIdentityProvider::default()).unwrap();
        assert_eq!(map, Map::default());
    }
}
