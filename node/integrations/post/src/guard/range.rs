//! Parses CIDR ranges, and classifies IP addresses as private or public.

use std::net::{IpAddr, Ipv6Addr};

use ipnet::Ipv6Net;

/// A CIDR range. IPv4 is kept in its mapped IPv6 form.
#[derive(Clone, Copy, Debug)]
pub struct Range(Ipv6Net);

impl Range {
    /// Reads `address` or `address/prefix`.
    pub fn parse(text: &str) -> Option<Self> {
        let (address, prefix) = match text.split_once('/') {
            Some((address, prefix)) => (address, Some(prefix.parse::<u8>().ok()?)),
            None => (text, None),
        };
        // ipnet's own parser would accept leading zeros, which other programs read as octal.
        let start: IpAddr = address.parse().ok()?;
        let width: u8 = if start.is_ipv4() { 32 } else { 128 };
        // Mapping to IPv6 keeps the number of host bits: an IPv4 /24 has 8, and so becomes a /120.
        let host_bits = width.checked_sub(prefix.unwrap_or(width))?;
        Ipv6Net::new(mapped(start), 128 - host_bits).ok().map(Self)
    }

    pub fn contains(self, address: IpAddr) -> bool {
        self.0.contains(&mapped(address))
    }
}

fn mapped(address: IpAddr) -> Ipv6Addr {
    match address {
        IpAddr::V4(address) => address.to_ipv6_mapped(),
        IpAddr::V6(address) => address,
    }
}

/// Checks whether an address is anything other than a public unicast address.
pub fn is_private(address: IpAddr) -> bool {
    match address {
        IpAddr::V4(address) => {
            address.is_loopback() || address.is_private() || address.is_link_local() || address.is_documentation()
                // In order: 0.0.0.0/8, multicast and reserved; carrier-grade NAT; protocol assignments; benchmarking.
                || matches!(address.octets(), [0 | 224.., ..] | [100, 64..=127, ..] | [192, 0, 0, _] | [198, 18 | 19, ..])
        }
        IpAddr::V6(address) => match address.segments() {
            // A NAT64 address is classified by the IPv4 target in its low 32 bits, because IPv6-only networks need it.
            [0x64, 0xff9b, 0, 0, 0, 0, ..] => is_private(IpAddr::V4((address.to_bits() as u32).into())),
            // Protocol assignments such as Teredo, documentation, and 6to4.
            [0x2001, 0..=0x1ff | 0xdb8, ..] | [0x2002 | 0x3fff, ..] => true,
            // The rest of the global unicast range. Everything outside it is private, even IPv4-mapped addresses.
            [0x2000..=0x3ffe, ..] => false,
            _ => true,
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn all_but_public_unicast_is_private() {
        let private = "0.0.0.0 10.1.2.3 100.64.0.0 100.127.255.255 127.9.9.9 169.254.1.1 172.31.0.1
            192.0.0.8 192.168.0.1 198.19.0.1 224.0.0.1 255.255.255.255 :: ::1 fd00::1 fe80::1
            ff02::1 ::10.0.0.1 ::ffff:10.0.0.1 64:ff9b::10.0.0.1 64:ff9b:1::1 2002:a00:1:: 2001::1";
        let public = "11.0.0.0 100.63.255.255 100.128.0.0 172.32.0.0 2a00::1 64:ff9b::11.0.0.1";
        for (addresses, expected) in [(private, true), (public, false)] {
            for address in addresses.split_whitespace() {
                assert_eq!(is_private(address.parse().unwrap()), expected, "{address}");
            }
        }
    }

    #[test]
    fn range_ends_at_its_prefix() {
        for (text, last, beyond) in [
            ("10.2.0.0/15", "10.3.255.255", "10.4.0.0"),
            ("10.0.0.9/24", "::ffff:10.0.0.255", "::ffff:10.0.1.0"),
            ("10.0.0.2", "10.0.0.2", "10.0.0.3"),
            ("0.0.0.0/0", "255.255.255.255", "::1"),
            ("fd00::/120", "fd00::ff", "fd00::100"),
        ] {
            let range = Range::parse(text).unwrap();
            assert!(range.contains(last.parse().unwrap()), "{text}");
            assert!(!range.contains(beyond.parse().unwrap()), "{text}");
        }
    }
}
