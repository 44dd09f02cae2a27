"""Samples the nodes and the shop with `perf`, and attributes their CPU time to causes by the running function."""

import re
import subprocess
from collections import Counter
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from functools import cache
from pathlib import Path

from processes import started

# The first match counts. The patterns fit both of Rust's encodings of symbols. Inlined code counts for its caller.
CAUSES = {
    "allocation and copying": r"^_?mi_|mem(move|cpy|set|cmp)|rust_.*alloc|alloc_shim|raw_vec",
    "compression": r"miniz|flate|zlib|(?i:zstd)|HUF_|FSE_|adler|gzip",
    "signatures, encryption and hashes": r"dalek|ring_core|4ring|sha2|aes|chacha|crc32|xxhash",
    "QR codes": r"qrcode|2qr\d|\.qr\.",
    "emails and PDFs": r"pdf|font|harfrust|ttf_|subsetter|lettre|mail_|smtp|4post|\$post\.|notifications",
    "pages and texts": r"onsale_shop|maud|onsale_locale|icu_|fluent|jiff",
    "HTTP and gRPC": r"2h2|h2\.\.|hyper|http|tonic|tower|axum|actix|onsale_(grpc|client)",
    "encoding and formatting": r"prost|5proto|proto\.\.|serde|base64|3fmt|fmt\.\.|5bytes|bytes\.\.",
    "consensus and the log": r"openraft|cluster",
    "selling": r"domain|actors|onsale_|sled|payments",
    "tasks and timers": r"tokio|futures|mio|parking_lot|ractor|clock_gettime|epoll|syscall",
}


@cache
def cause(symbol: str) -> str:
    return next((name for name, pattern in CAUSES.items() if re.search(pattern, symbol)), "other")


@contextmanager
def sampled(directory: Path) -> Iterator[None]:
    """Samples the whole machine, so that a restarted node is included."""
    command = ["perf", "record", "-aqBN", "--event=cpu-clock", "--freq=499", "--clockid=monotonic", "-o", "perf.data"]
    with started(command, directory) as perf:
        yield
        perf.check_running()


def by_cause(directory: Path, pids: set[int], lobby_end: float, end: float) -> Mapping[str, Counter[str]]:
    """Counts the samples of these processes, for the `visitor` of the lobby and for the `order` after it."""
    command = ["perf", "script", "--input=perf.data", "--no-demangle", "--fields=pid,time,ip,sym"]
    samples = {"order": Counter[str](), "visitor": Counter[str]()}
    for line in subprocess.check_output(command, cwd=directory, text=True).splitlines():
        pid, time, address, symbol = line.split(maxsplit=3)
        if int(pid) in pids and (at := float(time.rstrip(":"))) <= end:
            name = "kernel" if int(address, 16) >> 63 else cause(symbol)
            samples["visitor" if at < lobby_end else "order"][name] += 1
    return samples
