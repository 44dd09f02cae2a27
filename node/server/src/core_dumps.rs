//! Keeps a crash from writing the process's memory to disk, where no erasure would reach its keys and personal data.

use rustix::process::{Resource, Rlimit, setrlimit};

pub(crate) fn forbid() {
    // A sandbox may refuse the call, and the program works without it.
    _ = setrlimit(Resource::Core, Rlimit { current: Some(0), maximum: Some(0) });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn limit_cannot_be_raised_again() {
        forbid();
        assert_eq!(rustix::process::getrlimit(Resource::Core).maximum, Some(0));
    }
}
