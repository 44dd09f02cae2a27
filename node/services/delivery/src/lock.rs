//! Locks a mutex without regard to poisoning.

use std::sync::PoisonError;

/// Locks a mutex, even if it is poisoned.
pub fn lock<T>(mutex: &std::sync::Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
