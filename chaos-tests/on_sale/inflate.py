"""Decompresses pages, with libdeflate if it is installed. With zlib, this is the generator's largest cost."""

import ctypes
import zlib
from collections.abc import Callable

PAGE_BYTES_MAX = 1 << 20


def with_zlib(body: bytes) -> bytes:
    return zlib.decompress(body, 31)


def fastest() -> Callable[[bytes], bytes]:
    try:
        library = ctypes.PyDLL("libdeflate.so.0")
    except OSError:
        return with_zlib
    library.libdeflate_alloc_decompressor.restype = ctypes.c_void_p
    state, decompress = ctypes.c_void_p(library.libdeflate_alloc_decompressor()), library.libdeflate_gzip_decompress
    output, capacity = ctypes.create_string_buffer(PAGE_BYTES_MAX), ctypes.c_size_t(PAGE_BYTES_MAX)
    length = ctypes.c_size_t()
    view, length_pointer = memoryview(output), ctypes.byref(length)

    def with_libdeflate(body: bytes) -> bytes:
        if decompress(state, body, ctypes.c_size_t(len(body)), output, capacity, length_pointer):
            # The page is too large or damaged. In that case, zlib says how.
            return with_zlib(body)
        return view[: length.value].tobytes()

    return with_libdeflate


gunzip = fastest()
