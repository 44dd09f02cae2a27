//! Firewall rules, which `nft` applies in each node's network namespace. Only incoming packets are filtered, so each
//! direction between two nodes has its own rule.

use std::collections::BTreeMap;
use std::net::Ipv4Addr;

use super::BoxError;
use super::namespace::Namespace;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rule {
    /// Drops all packets from this address.
    Drop(Ipv4Addr),
    /// Answers TCP packets from this address with a reset.
    Reset(Ipv4Addr),
    /// Drops this percentage of all packets.
    Loss(u32),
}

/// The rules of all nodes, by node index.
#[derive(Default)]
pub(crate) struct Filter {
    rules: BTreeMap<usize, Vec<Rule>>,
}

const TABLE: &str = "onsale_chaos";

impl Filter {
    pub fn add(&mut self, node: usize, rule: Rule) {
        self.rules.entry(node).or_default().push(rule);
    }

    /// Returns the nodes that have rules.
    pub fn nodes(&self) -> Vec<usize> {
        self.rules.keys().copied().collect()
    }

    /// Installs a node's rules, replacing any earlier ones.
    pub fn apply(&self, node: usize, namespace: &Namespace) -> Result<(), BoxError> {
        let rules = self.rules.get(&node).map_or(&[][..], Vec::as_slice);
        namespace.run("nft", &["-f", "-"], &script(rules))?;
        Ok(())
    }

    /// Removes a node's rules, and returns the number of packets that they matched.
    pub fn remove(&mut self, node: usize, namespace: &Namespace) -> Result<u64, BoxError> {
        self.rules.remove(&node);
        let matched = packets(&namespace.run("nft", &["list", "table", "inet", TABLE], "")?);
        namespace.run("nft", &["delete", "table", "inet", TABLE], "")?;
        Ok(matched)
    }
}

fn script(rules: &[Rule]) -> String {
    // Deleting a table that does not exist is an error, so it is added first.
    let mut script = format!("add table inet {TABLE}\ndelete table inet {TABLE}\n");
    script
        .push_str(&format!("table inet {TABLE} {{\nchain in {{\ntype filter hook input priority 0; policy accept;\n"));
    for rule in rules {
        let line = match rule {
            Rule::Drop(from) => format!("ip saddr {from} counter drop\n"),
            Rule::Reset(from) => {
                format!("ip saddr {from} meta l4proto tcp counter reject with tcp reset\n")
            }
            Rule::Loss(percent) => format!("numgen random mod 100 < {percent} counter drop\n"),
        };
        script.push_str(&line);
    }
    script.push_str("}\n}\n");
    script
}

/// Sums the packet counters in the output of `nft list`.
fn packets(listing: &str) -> u64 {
    let counted = listing.split("counter packets ").skip(1);
    counted.filter_map(|rest| rest.split(' ').next()?.parse::<u64>().ok()).sum()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counters_are_added() {
        let listing = "chain in {\n ip saddr 10.0.0.1 counter packets 12 bytes 720 drop\n \
                       numgen random mod 100 < 20 counter packets 30 bytes 1 drop\n }";
        assert_eq!(packets(listing), 42);
        assert_eq!(packets("chain in { }"), 0);
    }
}
