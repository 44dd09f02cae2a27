//! The records of group buying: orders that wait for other buyers, and the groups that they form.

use crate::ids::OrderId;

/// An order's state in group buying.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupMembership {
    /// The order is cancelled at this time, unless it has joined a group.
    pub until_ms: u64,
    /// The name of the order's group, or empty if it has not joined one.
    pub group: String,
    pub stage: GroupStage,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum GroupStage {
    #[default]
    Waiting,
    Complete,
    /// The deadline passed, and the money was refunded.
    LetGo,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Group {
    /// The deadline of the order that founded it.
    pub until_ms: u64,
    /// The number of buyers that it needs.
    pub buyers: u16,
    pub orders: Vec<OrderId>,
    pub stage: GroupStage,
}

stored!(GroupMembership: until_ms group stage);
stored!(GroupStage: 1 Waiting, 2 Complete, 3 LetGo);
stored!(Group: until_ms buyers orders stage);
