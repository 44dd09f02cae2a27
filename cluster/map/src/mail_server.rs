//! The mail servers that organisers have entered. The node that proposes one checks it and encrypts its password.

use onsale_log::v1::PutMailServer;

use super::{Map, MapRejection};

impl Map {
    pub(super) fn put_mail_server(&mut self, put: &PutMailServer) -> Result<(), MapRejection> {
        if put.port > u32::from(u16::MAX) {
            return Err(MapRejection::BadValue);
        }
        if put.host.is_empty() {
            self.mail_servers.remove(&put.organiser);
        } else {
            self.mail_servers.insert(put.organiser.clone(), put.clone());
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn mail_server_survives_a_snapshot_until_it_is_removed() {
        let mut map = Map::default();
        let mut put = PutMailServer { organiser: "Opera".into(), host: "mail.example".into(), ..Default::default() };
        map.put_mail_server(&put).unwrap();
        assert_eq!(Map::decode(map.encode()).unwrap().mail_servers["Opera"], put);
        put.host.clear();
        map.put_mail_server(&put).unwrap();
        assert_eq!(map, Map::default());
    }
}
