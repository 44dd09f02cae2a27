//! The program's allocator is mimalloc. It suits cross-thread frees: a command is allocated on one thread, stored by a
//! second and freed by a third.
//!
//! The crate `mimalloc` always calls the aligned functions. They are slower, and pad most sizes into a larger class.

use std::alloc::{GlobalAlloc, Layout};

use libmimalloc_sys::{
    mi_free, mi_malloc, mi_malloc_aligned, mi_option_allow_thp, mi_option_disable, mi_realloc_aligned, mi_zalloc,
    mi_zalloc_aligned,
};

/// Every block has at least this alignment.
const WORD_BYTES: usize = size_of::<usize>();

struct Mimalloc;

#[global_allocator]
static ALLOCATOR: Mimalloc = Mimalloc;

// SAFETY: Each function returns null or a block of the layout's size and alignment, and none unwinds. The caller
// guarantees that a block that it passes came from this allocator.
unsafe impl GlobalAlloc for Mimalloc {
    #[inline]
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        if layout.align() <= WORD_BYTES {
            unsafe { mi_malloc(layout.size()).cast() }
        } else {
            unsafe { mi_malloc_aligned(layout.size(), layout.align()).cast() }
        }
    }

    #[inline]
    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        if layout.align() <= WORD_BYTES {
            unsafe { mi_zalloc(layout.size()).cast() }
        } else {
            unsafe { mi_zalloc_aligned(layout.size(), layout.align()).cast() }
        }
    }

    #[inline]
    unsafe fn realloc(&self, block: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        unsafe { mi_realloc_aligned(block.cast(), size, layout.align()).cast() }
    }

    #[inline]
    unsafe fn dealloc(&self, block: *mut u8, _: Layout) {
        unsafe { mi_free(block.cast()) }
    }
}

/// Disables transparent huge pages. The small allocations of a thousand sales would use little of each 2 MiB page.
pub(crate) fn disable_huge_pages() {
    // SAFETY: The calls take only integers, and mimalloc's options are atomic. If the first call fails, the node merely
    // uses more memory.
    unsafe {
        libc::prctl(libc::PR_SET_THP_DISABLE, 1, 0, 0, 0);
        // To keep huge pages whole, mimalloc would otherwise return free memory only in aligned runs of 2 MiB.
        mi_option_disable(mi_option_allow_thp);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn blocks_have_their_alignment() {
        for align in [1, 8, 16, 128, 4096] {
            for size in (1..200).chain([1_025, 70_000]) {
                let layout = Layout::from_size_align(size, align).unwrap();
                let byte = Layout::from_size_align(1, align).unwrap();
                // SAFETY: No size is zero, and each block is freed once, with its layout.
                unsafe {
                    let grown = Mimalloc.realloc(Mimalloc.alloc(byte), byte, size);
                    for block in [Mimalloc.alloc(layout), Mimalloc.alloc_zeroed(layout), grown] {
                        assert!(!block.is_null() && block.addr().is_multiple_of(align));
                        Mimalloc.dealloc(block, layout);
                    }
                }
            }
        }
    }
}
