//! Which addresses tools may reach. Names are resolved first: whoever controls a name could point it at this machine or at a cloud's metadata.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use serde::Deserialize;
use serde::de::Error;

/// Networks that the operator has opened besides the public internet.
#[derive(Debug, Clone, Default)]
pub struct Networks(Vec<Network>);

#[derive(Debug, Clone, Copy)]
struct Network {
    address: IpAddr,
    bits: u32,
    /// The only port that is open, if the rule names one.
    port: Option<u16>,
}

impl<'de> Deserialize<'de> for Networks {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Networks, D::Error> {
        let texts = Vec::<String>::deserialize(deserializer)?;
        let read = |text: String| {
            network(&text).ok_or_else(|| {
                D::Error::custom(format!(
                    "{text:?} is not a network, such as 10.0.0.0/8, 10.1.2.3:443 or [fd00::/8]:443"
                ))
            })
        };
        texts.into_iter().map(read).collect::<Result<_, _>>().map(Networks)
    }
}

fn network(text: &str) -> Option<Network> {
    let (text, port) = split_port(text);
    let port = port.map(str::parse).transpose().ok()?;
    let (address, bits) = text.split_once('/').map_or((text, None), |(address, bits)| (address, Some(bits)));
    let address: IpAddr = address.parse().ok()?;
    let most = if address.is_ipv4() { 32 } else { 128 };
    let bits = bits.map_or(Some(most), |bits| bits.parse().ok())?;
    (bits <= most).then_some(Network { address, bits, port })
}

/// Splits `host:port` or `[host]:port`, where the port may be missing.
pub fn split_port(text: &str) -> (&str, Option<&str>) {
    if let Some((host, rest)) = text.strip_prefix('[').and_then(|rest| rest.split_once(']')) {
        return (host, (!rest.is_empty()).then_some(rest.strip_prefix(':').unwrap_or(rest)));
    }
    text.split_once(':').filter(|(_, port)| !port.contains(':')).map_or((text, None), |(host, port)| (host, Some(port)))
}

/// Whether a host, with or without a port, is this machine.
pub fn is_loopback(address: &str) -> bool {
    assent_platform::http::is_loopback_host(split_port(address).0)
}

impl Network {
    fn holds(&self, address: IpAddr) -> bool {
        match (self.address, address) {
            (IpAddr::V4(own), IpAddr::V4(other)) => {
                (own.to_bits() ^ other.to_bits()).checked_shr(32 - self.bits).unwrap_or(0) == 0
            }
            (IpAddr::V6(own), IpAddr::V6(other)) => {
                (own.to_bits() ^ other.to_bits()).checked_shr(128 - self.bits).unwrap_or(0) == 0
            }
            _ => false,
        }
    }
}

impl Networks {
    /// Whether a tool may connect to this address and port. Without a port, only rules for all ports count.
    pub fn admit(&self, address: IpAddr, port: Option<u16>) -> bool {
        let address = address.to_canonical();
        let opens = |network: &Network| network.holds(address) && (network.port.is_none() || network.port == port);
        is_public(address) || self.0.iter().any(opens)
    }

    /// Whether a rule names this port.
    pub fn names_port(&self, port: u16) -> bool {
        self.0.iter().any(|network| network.port == Some(port))
    }
}

fn is_public(address: IpAddr) -> bool {
    match address {
        IpAddr::V4(address) => is_public_v4(address),
        IpAddr::V6(address) => is_public_v6(address),
    }
}

fn is_public_v4(address: Ipv4Addr) -> bool {
    let [a, b, c, _] = address.octets();
    let reserved =
        matches!((a, b, c), (0 | 240..=255, ..) | (100, 64..=127, _) | (192, 0, 0) | (192, 88, 99) | (198, 18 | 19, _));
    !(reserved
        || address.is_private()
        || address.is_loopback()
        || address.is_link_local()
        || address.is_documentation()
        || address.is_multicast())
}

fn is_public_v6(address: Ipv6Addr) -> bool {
    let [a, b, c, d, _, _, g, h] = address.segments();
    let [w, x] = g.to_be_bytes();
    let [y, z] = h.to_be_bytes();
    match (a, b) {
        // Addresses of version 4 within those of version 6: what counts is where they lead.
        (0x64, 0xff9b) if (c, d) == (0, 0) => is_public_v4(Ipv4Addr::new(w, x, y, z)),
        (0x2002, _) => {
            let ([w, x], [y, z]) = (b.to_be_bytes(), c.to_be_bytes());
            is_public_v4(Ipv4Addr::new(w, x, y, z))
        }
        // Tunnels, tests and documentation.
        (0x2001, 0..=0x1ff | 0xdb8) | (0x3fff, _) => false,
        _ => a & 0xe000 == 0x2000,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn admits(networks: &[&str], address: &str) -> bool {
        let networks = Networks(networks.iter().map(|text| network(text).unwrap()).collect());
        networks.admit(address.parse().unwrap(), Some(443))
    }

    #[test]
    fn only_the_public_internet_is_open() {
        for public in
            ["1.1.1.1", "93.184.215.14", "2606:4700::1111", "::ffff:1.1.1.1", "64:ff9b::101:101", "2002:101:101::1"]
        {
            assert!(admits(&[], public), "{public}");
        }
        for closed in [
            "127.0.0.1",
            "0.0.0.0",
            "10.1.2.3",
            "172.16.0.1",
            "192.168.1.1",
            "169.254.169.254",
            "100.64.0.1",
            "100.100.100.200",
            "192.0.0.192",
            "198.18.0.1",
            "224.0.0.1",
            "255.255.255.255",
            "::1",
            "::",
            "::ffff:127.0.0.1",
            "::ffff:169.254.169.254",
            "::127.0.0.1",
            "64:ff9b::a9fe:a9fe",
            "2002:7f00:1::",
            "fe80::1",
            "fd00:ec2::254",
            "ff02::1",
            "2001::1",
            "2001:db8::1",
            "fec0::1",
        ] {
            assert!(!admits(&[], closed), "{closed}");
        }
    }

    #[test]
    fn an_operator_opens_networks() {
        assert!(admits(&["10.0.0.0/8"], "10.200.0.1") && !admits(&["10.0.0.0/8"], "192.168.0.1"));
        assert!(admits(&["127.0.0.1"], "127.0.0.1") && !admits(&["127.0.0.1"], "127.0.0.2"));
        assert!(
            admits(&["fd00::/8"], "fd12::1") && admits(&["0.0.0.0/0"], "127.0.0.1") && !admits(&["::/0"], "127.0.0.1")
        );
        assert!(admits(&["10.0.0.0/8:443"], "10.1.2.3") && !admits(&["10.0.0.0/8:80", "10.1.2.3:81"], "10.1.2.3"));
        assert!(admits(&["[fd00::/8]:443"], "fd12::1") && !admits(&["[::1]:80"], "::1") && admits(&["::1"], "::1"));
        assert!(
            ["10.0.0.0/33", "10.0.0", "x/8", "", "10.0.0.1:", "10.0.0.1:70000"]
                .iter()
                .all(|text| network(text).is_none())
        );
    }
}
