//! What follows from the answers of a site's nodes: the best copy of each group, and who is left behind. Pure.

use std::collections::BTreeMap;

use proto::cluster::v1 as pb;

use super::{Loss, endangered};
use crate::map::{Expelled, Map, Seizure};
use crate::types::{GroupId, NodeId, ROOT_GROUP, Term};

pub(super) type Answers = BTreeMap<NodeId, pb::TakeOverResponse>;

/// How far a site has come.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Survey {
    pub site: String,
    pub nodes: Vec<NodeId>,
    /// The nodes among them that did not answer.
    pub silent: Vec<NodeId>,
    /// The most advanced copy of each group.
    pub copies: BTreeMap<GroupId, Copy>,
    /// The groups of which no node has a copy.
    pub missing: Vec<GroupId>,
    /// Whether a forced takeover has begun and is not finished.
    pub is_unfinished: bool,
    /// Of each node that answered: the group that is complete for the shortest time, and until when.
    oldest: BTreeMap<NodeId, (u64, GroupId)>,
}

/// The most advanced copy of a group.
#[derive(Clone, Debug, PartialEq)]
pub struct Copy {
    pub node: NodeId,
    pub last_index: u64,
    /// It has all that was committed before this moment, Unix milliseconds; 0: not known.
    pub complete_until_ms: u64,
    inventory: Option<pb::Inventory>,
}

impl Survey {
    pub(super) fn of(map: &Map, site: &str, nodes: &[NodeId], answers: &Answers) -> Survey {
        let mut survey = Survey {
            site: site.into(),
            nodes: nodes.to_vec(),
            silent: (nodes.iter().copied())
                .filter(|node| !answers.contains_key(node))
                .collect(),
            is_unfinished: answers.values().any(|answer| answer.unfinished.is_some()),
            ..Survey::default()
        };
        let mut groups = BTreeMap::<GroupId, Vec<_>>::new();
        if !nodes.is_empty() {
            groups.extend(
                map.groups
                    .keys()
                    .chain([&ROOT_GROUP])
                    .map(|group| (*group, Vec::new())),
            );
        }
        for (node, answer) in answers {
            for copy in &answer.copies {
                groups.entry(copy.group_id).or_default().push((*node, copy));
            }
        }
        for (group, copies) in groups {
            for node in answers.keys() {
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

    /// Returns the sales that the best copies lack, or may have without all that was sold before a moment. The error is a
    /// group whose best copy cannot tell yet.
    pub fn endangered_sales(&self, since_ms: u64) -> Result<Vec<u64>, GroupId> {
        let mut inventories = BTreeMap::new();
        for (group, copy) in &self.copies {
            inventories.insert(*group, copy.inventory.as_ref().ok_or(*group)?);
        }
        Ok(endangered(&inventories, since_ms))
    }

    /// Checks that no sale is endangered but those whose loss is accepted. A site that is fenced off cannot come back.
    pub(super) fn must_keep_sales(&self, loss: &Loss, is_fenced: bool) -> Result<(), String> {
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
        let way_out = match is_fenced {
            true => "restore a backup",
            false => "bring the other site back or restore a backup",
        };
        Err(format!(
            "these events may be lost, including orders from before the --lose-since time: \
             {}. They were being moved, created or deleted, and no remaining group is known \
             to have a complete copy. To keep their orders, {way_out} instead. To accept \
             the loss, add --lose-event for each",
            ids.join(", ")
        ))
    }

    /// Checks that every node answers and has all that was committed before a moment.
    pub(super) fn must_be_whole(&self, since_ms: u64) -> Result<(), String> {
        if let Some(node) = self.silent.first() {
            return Err(format!(
                "node {node} does not answer: start it, or drain it"
            ));
        }
        match self
            .oldest
            .iter()
            .find(|(_, (until_ms, _))| *until_ms < since_ms)
        {
            None => Ok(()),
            Some((node, (_, group))) => Err(format!(
                "node {node} has not caught up with group {group}, or cannot reach its \
                 leader. Nothing was changed. If the other site is lost, take over with \
                 --force"
            )),
        }
    }

    /// Checks that the best copies have all that was committed before a moment.
    pub(super) fn must_reach(&self, since_ms: u64) -> Result<(), String> {
        if let Some(group) = self.missing.first() {
            return Err(format!(
                "none of the remaining nodes has a copy of group {group}: restore a backup"
            ));
        }
        match self
            .copies
            .iter()
            .find(|(_, copy)| copy.complete_until_ms < since_ms)
        {
            None => Ok(()),
            Some((group, _)) => Err(format!(
                "group {group} may lack orders from before the --lose-since time. Nothing \
                 was changed. Run the command without --lose-since to see how current each \
                 group is"
            )),
        }
    }
}

/// Chooses the longest log of the latest term, among those that contain all that any copy knows to be committed.
fn best(copies: &[(NodeId, &pb::GroupCopy)]) -> Option<Copy> {
    let committed = copies.iter().filter_map(|(_, copy)| copy.committed);
    let committed = committed.max_by_key(|id| id.index);
    let whole = copies.iter().filter(|(_, copy)| {
        committed.is_none_or(|id| {
            let mut ends = copy.term_ends.iter();
            ends.find(|end| end.index >= id.index)
                .is_some_and(|end| end.term == id.term)
        })
    });
    let ends = whole.filter_map(|(node, copy)| Some((*node, copy.term_ends.last()?, copy)));
    // Logs that end alike are equal, so any of their inventories will do.
    let (node, last, copy) =
        ends.max_by_key(|(_, last, copy)| (last.term, last.index, copy.inventory.is_some()))?;
    Some(Copy {
        node,
        last_index: last.index,
        inventory: copy.inventory.clone(),
        // What is complete on any copy was committed, so the best one has it too.
        complete_until_ms: copies
            .iter()
            .map(|(_, copy)| copy.complete_until_ms)
            .max()?,
    })
}

/// Divides the root group's members, as any node knows them, into the site's nodes and those to be expelled.
pub(super) fn divide(
    answers: &Answers,
    nodes: &[NodeId],
) -> Result<(Vec<pb::Member>, Seizure), String> {
    let (mut voters, mut seizure) = (Vec::new(), Seizure::default());
    for (node, answer) in answers {
        let this = answer.members.iter().find(|member| member.node_id == *node);
        voters.push(
            this.ok_or_else(|| {
                format!("node {node} is not a member yet: exclude it with --without")
            })?
            .clone(),
        );
        let others = answer
            .members
            .iter()
            .filter(|member| !nodes.contains(&member.node_id));
        let expelled = others.map(|member| Expelled {
            node: member.node_id,
            life: member.life,
            peer_address: member.peer_address.clone(),
        });
        seizure.merge(&Seizure {
            term: 0,
            expelled: expelled.collect(),
        });
        seizure.merge(
            &answer
                .unfinished
                .as_ref()
                .map(Seizure::read)
                .unwrap_or_default(),
        );
    }
    match voters
        .iter()
        .find(|voter| seizure.expels(voter.node_id, voter.life))
    {
        Some(voter) => Err(format!(
            "an earlier attempt has expelled node {}: stop it, and exclude it with \
             --without",
            voter.node_id
        )),
        None => Ok((voters, seizure)),
    }
}

/// Returns a group with the nodes as its voters that have a copy: one without could not vote.
pub(super) fn forced(answers: &Answers, group_id: GroupId) -> pb::ForcedGroup {
    let has_copy =
        |answer: &pb::TakeOverResponse| answer.copies.iter().any(|copy| copy.group_id == group_id);
    let holders = answers.iter().filter(|(_, answer)| has_copy(answer));
    pb::ForcedGroup {
        group_id,
        voters: holders.map(|(node, _)| *node).collect(),
    }
}

/// Returns the highest term that any replica or any fence has.
pub(super) fn highest_term(answers: &Answers) -> Term {
    let copies = answers.values().flat_map(|answer| &answer.copies);
    let fences = answers
        .values()
        .filter_map(|answer| answer.unfinished.as_ref());
    let terms = copies
        .map(|copy| copy.term)
        .chain(fences.map(|fence| fence.term));
    terms.max().unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a copy from the term and index of its committed entry and of its terms' ends.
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
        let chosen = |four, five| best(&[(4, &four), (5, &five)]).map(|copy| copy.node);
        assert_eq!(
            chosen(copy((1, 9), &[(1, 12)]), copy((1, 10), &[(1, 10)])),
            Some(4)
        );
        assert_eq!(
            chosen(copy((1, 9), &[(1, 20)]), copy((1, 9), &[(1, 10), (2, 11)])),
            Some(5)
        );
        // Figure 8 of the Raft paper: an entry of term 2 was committed where node 5 has one of term 3.
        assert_eq!(
            chosen(copy((2, 10), &[(2, 10)]), copy((1, 9), &[(1, 9), (3, 10)])),
            Some(4)
        );
    }
}
