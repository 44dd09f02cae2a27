//! A toy state machine for tests. It records the numbers in the delivered entries, and every leadership change.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use async_trait::async_trait;
use bytes::{Buf, BufMut, Bytes, BytesMut};
use futures::future::BoxFuture;
use onsale_cluster::group::Group;
use onsale_cluster::machine::{Committed, Encode, Machine, MachineError};
use onsale_cluster::node::Machines;
use onsale_map::{GroupId, Term};

#[derive(Default)]
pub struct TestMachines {
    toys: Mutex<BTreeMap<GroupId, Arc<Toy>>>,
}

impl TestMachines {
    pub fn get(&self, group: GroupId) -> Option<Arc<Toy>> {
        self.toys.lock().unwrap().get(&group).cloned()
    }

    /// Returns whether the group's replica has dropped its state machine.
    pub fn is_dropped(&self, group: GroupId) -> bool {
        let toys = self.toys.lock().unwrap();
        toys.get(&group).is_none_or(|toy| Arc::strong_count(toy) == 1)
    }
}

impl Machines for TestMachines {
    fn machine(&self, group: GroupId, _handle: Arc<dyn Group>) -> Arc<dyn Machine> {
        let toy = Arc::new(Toy::default());
        self.toys.lock().unwrap().insert(group, toy.clone());
        toy
    }
}

#[derive(Default)]
pub struct Toy {
    state: Mutex<State>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct State {
    pub numbers: Vec<u64>,
    pub last_index: u64,
    pub restores: usize,
    /// The arguments of all calls to `lead`.
    pub leadership_changes: Vec<Option<Term>>,
}

impl Toy {
    pub fn state(&self) -> State {
        self.state.lock().unwrap().clone()
    }

    /// Adds a number that was never committed, to simulate memory corruption.
    pub fn corrupt(&self) {
        self.state.lock().unwrap().numbers.push(666);
    }

    pub fn numbers(&self) -> Vec<u64> {
        self.state.lock().unwrap().numbers.clone()
    }
}

#[async_trait]
impl Machine for Toy {
    async fn deliver(&self, entry: Committed) -> Result<(), MachineError> {
        let mut state = self.state.lock().unwrap();
        assert!(entry.index > state.last_index, "an entry is out of order");
        state.last_index = entry.index;
        let mut payload = entry.payload;
        while payload.remaining() >= 8 {
            state.numbers.push(payload.get_u64());
        }
        Ok(())
    }

    async fn snapshot(&self) -> Result<BoxFuture<'static, Result<Encode, MachineError>>, MachineError> {
        let state = self.state();
        let mut bytes = BytesMut::new();
        bytes.put_u64(state.last_index);
        for number in state.numbers {
            bytes.put_u64(number);
        }
        let encode: Encode = Box::new(move || bytes.freeze());
        Ok(Box::pin(std::future::ready(Ok(encode))))
    }

    async fn restore(&self, mut snapshot: Bytes) -> Result<(), MachineError> {
        let mut state = self.state.lock().unwrap();
        state.last_index = snapshot.get_u64();
        state.numbers.clear();
        while snapshot.remaining() >= 8 {
            state.numbers.push(snapshot.get_u64());
        }
        state.restores += 1;
        Ok(())
    }

    async fn digest(&self) -> Result<BoxFuture<'static, Result<u64, MachineError>>, MachineError> {
        let numbers = self.state.lock().unwrap().numbers.clone();
        // Any hash will do that depends on all numbers and on their order.
        let digest = numbers
            .iter()
            .fold(1u64, |digest, number| (digest ^ number).wrapping_mul(0x9E37_79B9_7F4A_7C15).rotate_left(17));
        Ok(Box::pin(std::future::ready(Ok(digest))))
    }

    async fn lead(&self, term: Option<Term>) {
        self.state.lock().unwrap().leadership_changes.push(term);
    }
}
