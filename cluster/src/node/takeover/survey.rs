//! Evaluates the reports of a site's nodes for a takeover: which copy of each group is best, how much may be lost, and
//! which nodes must be expelled. This module does no I/O.
//!
//! In a *takeover*, a standby site replaces the active one. A forced takeover *fences* the old nodes off: it expels
//! their data directories.

use std::collections::BTreeMap;

use onsale_log::peer::v1 as pb;
use onsale_map::{AcceptedLoss, ExpelledDir, Fencing, GroupId, Map, NodeId, ROOT_GROUP, Term};

use super::endangered;

pub(super) type Reports = BTreeMap<NodeId, pb::TakeOverResponse>;

#[derive(Clone, Debug, Default, PartialEq)]
pub struct SiteProgress {
    pub site: String,
    pub nodes: Vec<NodeId>,
    /// The nodes among them that did not answer.
    pub silent: Vec<NodeId>,
    /// The most advanced copy of each group.
    pub copies: BTreeMap<GroupId, BestCopy>,
    /// The groups of which no node has a copy.
    pub missing: Vec<GroupId>,
    pub is_unfinished: bool,
    /// For each responding node, the `(complete_until_ms, group)` of its least current copy.
    oldest: BTreeMap<NodeId, (u64, GroupId)>,
}

#[derive(Clone, Debug, PartialEq)]
pub struct BestCopy {
    pub node: NodeId,
    pub last_index: u64,
    /// The copy has everything that was committed before this Unix time. 0 means unknown.
    pub complete_until_ms: u64,
    pub(super) last_term: Term,
    /// The last entry that the copy knows to be committed, as its term and index.
    pub(super) committed: (Term, u64),
    inventory: Option<pb::Inventory>,
}

impl SiteProgress {
    pub(super) fn new(map: &Map, site: &str, nodes: &[NodeId], reports: &Reports) -> SiteProgress {
        let mut survey = SiteProgress {
            site: site.into(),
            nodes: nodes.to_vec(),
            silent: (nodes.iter().copied()).filter(|node| !reports.contains_key(node)).collect(),
            is_unfinished: reports.values().any(|report| report.unfinished.is_some()),
            ..SiteProgress::default()
        };
        // Collect the copies by group. Every group gets an entry, so that one without copies is noticed.
        let mut groups = BTreeMap::<GroupId, Vec<_>>::new();
        if !nodes.is_empty() {
            groups.extend(map.groups.keys().chain([&ROOT_GROUP]).map(|group| (*group, Vec::new())));
        }
        for (node, report) in reports {
            for copy in &report.copies {
                groups.entry(copy.group_id).or_default().push((*node, copy));
            }
        }
        // Find each node's slowest group, and each group's best copy.
        for (group, copies) in groups {
            for node in reports.keys() {
                let own = copies.iter().find(|(holder, _)| holder == node);
                let until = (own.map_or(0, |(_, copy)| copy.complete_until_ms), group);
                let oldest = survey.oldest.entry(*node).or_insert(until);
                *oldest = until.min(*oldest);
            }
            match best(&copies) {
                Some(copy) => drop(survey.copies.insert(group, copy)),
                None => survey.missing.push(group),
            }
        }
        survey
    }

    /// Returns the sales that the best copies lack, or that may be missing orders from before `since_ms`. The error is
    /// a group whose best copy cannot list its sales yet.
    pub fn endangered_sales(&self, since_ms: u64) -> Result<Vec<u64>, GroupId> {
        let mut inventories = BTreeMap::new();
        for (group, copy) in &self.copies {
            inventories.insert(*group, copy.inventory.as_ref().ok_or(*group)?);
        }
        Ok(endangered(&inventories, since_ms))
    }

    /// Checks that the operator has accepted the loss of every endangered sale. Once fenced, the old site cannot
    /// return.
    pub(super) fn check_sales(&self, loss: &AcceptedLoss, is_fenced: bool) -> Result<(), String> {
        let mut sales = self.endangered_sales(loss.since_ms).map_err(|group| {
            format!(
                "the best copy of group {group} is still applying its log and cannot list its \
                 events yet"
            )
        })?;
        sales.retain(|sale| !loss.sales.contains(sale));
        if sales.is_empty() {
            return Ok(());
        }
        let ids: Vec<String> = sales.iter().map(u64::to_string).collect();
        let remedy = if is_fenced { "restore a backup" } else { "bring the other site back or restore a backup" };
        Err(format!(
            "these events may be lost, including orders from before the --lose-since time: \
             {}. They were being moved, created or deleted, and no remaining group is known \
             to have a complete copy. To keep their orders, {remedy} instead. To accept \
             the loss, add --lose-event for each",
            ids.join(", ")
        ))
    }

    /// Checks that every node responds, and has everything that was committed before `since_ms`.
    pub(super) fn check_caught_up(&self, since_ms: u64) -> Result<(), String> {
        if let Some(node) = self.silent.first() {
            return Err(format!("node {node} does not answer: start it, or drain it"));
        }
        match self.oldest.iter().find(|(_, (ms, _))| *ms < since_ms) {
            None => Ok(()),
            Some((node, (_, group))) => Err(format!(
                "node {node} has not caught up with group {group}, or cannot reach its \
                 leader. Nothing was changed. If the other site is lost, take over with \
                 --force"
            )),
        }
    }

    /// Checks that the best copies have everything that was committed before `since_ms`.
    pub(super) fn check_complete(&self, since_ms: u64) -> Result<(), String> {
        if let Some(group) = self.missing.first() {
            return Err(format!("none of the remaining nodes has a copy of group {group}: restore a backup"));
        }
        match self.copies.iter().find(|(_, copy)| copy.complete_until_ms < since_ms) {
            None => Ok(()),
            Some((group, _)) => Err(format!(
                "group {group} may lack orders from before the --lose-since time. Nothing \
                 was changed. Run the command without --lose-since to see how current each \
                 group is"
            )),
        }
    }
}

/// Chooses the log with the highest last term and index, among those that contain the highest entry that any copy knows
/// to be committed.
fn best(copies: &[(NodeId, &pb::GroupCopy)]) -> Option<BestCopy> {
    let committed = copies.iter().filter_map(|(_, copy)| copy.committed).max_by_key(|id| id.index);
    // `term_ends` lists the last entry of each term, so the first one at or after an index gives that index's term.
    let consistent = copies.iter().filter(|(_, copy)| {
        committed.is_none_or(|id| {
            copy.term_ends.iter().find(|end| end.index >= id.index).is_some_and(|end| end.term == id.term)
        })
    });
    let ends = consistent.filter_map(|(node, copy)| Some((*node, copy.term_ends.last()?, copy)));
    // Logs with the same last entry are equal, so any of their inventories will do.
    let (node, last, copy) = ends.max_by_key(|(_, last, copy)| (last.term, last.index, copy.inventory.is_some()))?;
    Some(BestCopy {
        node,
        last_index: last.index,
        last_term: last.term,
        committed: committed.map_or((0, 0), |id| (id.term, id.index)),
        inventory: copy.inventory.clone(),
        // Completeness covers only committed entries, all of which the best copy has.
        complete_until_ms: copies.iter().map(|(_, it)| it.complete_until_ms).max()?,
    })
}

/// Divides the root group's members, as any node knows them, into the site's nodes and those to be expelled.
pub(super) fn partition_members(reports: &Reports, nodes: &[NodeId]) -> Result<(Vec<pb::Member>, Fencing), String> {
    let (mut voters, mut fencing) = (Vec::new(), Fencing::default());
    for (node, report) in reports {
        let members = &report.members;
        let Some(this) = members.iter().find(|it| it.node_id == *node) else {
            return Err(format!("node {node} is not a member yet: exclude it with --without"));
        };
        voters.push(this.clone());
        let others = members.iter().filter(|it| !nodes.contains(&it.node_id));
        let expelled = others.map(|member| ExpelledDir {
            node: member.node_id,
            incarnation: member.incarnation,
            peer_address: member.peer_address.clone(),
        });
        fencing.merge(&Fencing { term: 0, expelled: expelled.collect() });
        if let Some(unfinished) = &report.unfinished {
            fencing.merge(&Fencing::from_proto(unfinished));
        }
    }
    let is_expelled = |voter: &&pb::Member| fencing.is_expelled(voter.node_id, voter.incarnation);
    match voters.iter().find(is_expelled) {
        Some(voter) => Err(format!(
            "an earlier attempt has expelled node {}: stop it, and exclude it with \
             --without",
            voter.node_id
        )),
        None => Ok((voters, fencing)),
    }
}

/// Returns a group's forced membership. Only nodes with a copy become voters, because the others could not vote.
pub(super) fn forced_membership(reports: &Reports, group_id: GroupId) -> pb::ForcedGroup {
    let has_copy = |report: &pb::TakeOverResponse| report.copies.iter().any(|copy| copy.group_id == group_id);
    let holders = reports.iter().filter(|(_, report)| has_copy(report));
    pb::ForcedGroup { group_id, voters: holders.map(|(node, _)| *node).collect() }
}

pub(super) fn highest_term(reports: &Reports) -> Term {
    let copies = reports.values().flat_map(|report| &report.copies);
    let fences = reports.values().flat_map(|it| &it.unfinished);
    let terms = copies.map(|it| it.term).chain(fences.map(|it| it.term));
    terms.max().unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Builds a copy from the `(term, index)` of its committed entry and of each term's last entry.
    fn copy(committed: (u64, u64), ends: &[(u64, u64)]) -> pb::GroupCopy {
        let id = |(term, index): (u64, u64)| pb::LogId { term, index };
        pb::GroupCopy {
            committed: Some(id(committed)),
            term_ends: ends.iter().copied().map(id).collect(),
            ..pb::GroupCopy::default()
        }
    }

    #[test]
    fn the_best_copy_is_the_longest_that_contradicts_no_commit() {
        let chosen = |on_node_4, on_node_5| best(&[(4, &on_node_4), (5, &on_node_5)]).map(|copy| copy.node);
        let (longer, shorter) = (copy((1, 9), &[(1, 12)]), copy((1, 10), &[(1, 10)]));
        assert_eq!(chosen(longer, shorter), Some(4));
        let (longer, later_term) = (copy((1, 9), &[(1, 20)]), copy((1, 9), &[(1, 10), (2, 11)]));
        assert_eq!(chosen(longer, later_term), Some(5));
        // Figure 8 of the Raft paper: an entry of term 2 was committed where node 5 has one of term 3.
        let committed = copy((2, 10), &[(2, 10)]);
        let conflicting = copy((1, 9), &[(1, 9), (3, 10)]);
        assert_eq!(chosen(committed, conflicting), Some(4));
    }
}
