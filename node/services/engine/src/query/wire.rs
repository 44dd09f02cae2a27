//! Encodes the fields of queries and parts whose types do not implement serde's traits. Name a module in
//! `#[serde(with = "wire::stored")]`.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde::de::Error as _;
use serde::{Deserialize as _, Deserializer, Serializer};

fn write_bytes<S: Serializer>(bytes: &[u8], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(&STANDARD.encode(bytes))
}

fn read_bytes<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<u8>, D::Error> {
    STANDARD.decode(String::deserialize(deserializer)?).map_err(D::Error::custom)
}

/// A type of the core or the domain, in its stored form.
pub mod stored {
    use onsale_core::stored::Stored;
    use serde::de::Error as _;
    use serde::{Deserializer, Serializer};

    pub fn serialize<T: Stored, S: Serializer>(value: &T, serializer: S) -> Result<S::Ok, S::Error> {
        super::write_bytes(&value.to_bytes(), serializer)
    }

    pub fn deserialize<'de, T: Stored, D: Deserializer<'de>>(deserializer: D) -> Result<T, D::Error> {
        T::from_bytes(&super::read_bytes(deserializer)?).ok_or_else(|| D::Error::custom("not a valid stored value"))
    }
}

/// A protobuf message.
pub mod proto {
    use prost::Message;
    use serde::de::Error as _;
    use serde::{Deserializer, Serializer};

    pub fn serialize<T: Message, S: Serializer>(value: &T, serializer: S) -> Result<S::Ok, S::Error> {
        super::write_bytes(&value.encode_to_vec(), serializer)
    }

    pub fn deserialize<'de, T: Message + Default, D: Deserializer<'de>>(deserializer: D) -> Result<T, D::Error> {
        T::decode(super::read_bytes(deserializer)?.as_slice()).map_err(D::Error::custom)
    }
}

/// A list of protobuf messages.
pub mod protos {
    use prost::Message;
    use serde::de::Error as _;
    use serde::{Deserializer, Serializer};

    pub fn serialize<T: Message, S: Serializer>(values: &[T], serializer: S) -> Result<S::Ok, S::Error> {
        let bytes = Vec::from_iter(values.iter().flat_map(|it| it.encode_length_delimited_to_vec()));
        super::write_bytes(&bytes, serializer)
    }

    pub fn deserialize<'de, T: Message + Default, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<T>, D::Error> {
        let bytes = super::read_bytes(deserializer)?;
        let (mut rest, mut values) = (bytes.as_slice(), Vec::new());
        while !rest.is_empty() {
            values.push(T::decode_length_delimited(&mut rest).map_err(D::Error::custom)?);
        }
        Ok(values)
    }
}

/// A member of staff whom the asking node has authenticated.
pub mod caller {
    use onsale_api::call::Caller;
    use onsale_auth::role::{Role, Roles};
    use onsale_core::ids::{ChannelId, PartnerId};
    use serde::de::Error as _;
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    #[derive(Serialize, Deserialize)]
    struct Fields {
        key_id: String,
        roles: Vec<String>,
        organiser: Option<String>,
        sells_as: Option<(u32, u16)>,
    }

    pub fn serialize<S: Serializer>(caller: &Caller, serializer: S) -> Result<S::Ok, S::Error> {
        let Caller { key_id, role, organiser, sells_as } = caller;
        let fields = Fields {
            key_id: key_id.clone(),
            roles: role.iter().map(|it| it.name().to_owned()).collect(),
            organiser: organiser.as_deref().map(str::to_owned),
            sells_as: sells_as.map(|(partner, channel)| (partner.0, channel.0)),
        };
        fields.serialize(serializer)
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Caller, D::Error> {
        let Fields { key_id, roles, organiser, sells_as } = Fields::deserialize(deserializer)?;
        let role = Roles::new(Role::ALL.into_iter().filter(|role| roles.iter().any(|name| name == role.name())));
        Ok(Caller {
            key_id,
            role: role.ok_or_else(|| D::Error::custom("the caller has no known role"))?,
            organiser: organiser.map(Into::into),
            sells_as: sells_as.map(|(partner, channel)| (PartnerId(partner), ChannelId(channel))),
        })
    }
}

#[cfg(test)]
mod tests {
    use onsale_api::call::Caller;
    use onsale_auth::role::{Role, Roles};
    use onsale_core::ids::{ChannelId, PartnerId, SaleId};
    use onsale_proto::channel::v1::StatementLine;

    #[derive(Debug, PartialEq, serde::Serialize, serde::Deserialize)]
    struct Sample {
        #[serde(with = "super::caller")]
        caller: Caller,
        #[serde(with = "super::stored")]
        events: Vec<SaleId>,
        #[serde(with = "super::proto")]
        line: StatementLine,
        #[serde(with = "super::protos")]
        lines: Vec<StatementLine>,
    }

    #[test]
    fn fields_reach_another_node_unchanged() {
        let line = StatementLine { event_id: 7, ..StatementLine::default() };
        let sample = Sample {
            caller: Caller {
                key_id: "key".into(),
                role: Roles::new([Role::BoxOffice, Role::Scanner]).unwrap(),
                organiser: Some("Opera".into()),
                sells_as: Some((PartnerId(3), ChannelId(4))),
            },
            events: vec![SaleId(1), SaleId(2)],
            lines: vec![StatementLine::default(), line.clone()],
            line,
        };
        let json = serde_json::to_vec(&sample).unwrap();
        assert_eq!(serde_json::from_slice::<Sample>(&json).unwrap(), sample);
    }
}
