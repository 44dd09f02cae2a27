"""A network namespace whose loopback interface delays packets, also on kernels without netem.

Traffic control redirects packets to a TUN device, and a relay process writes each one back when it is due. The delay is
below TCP, so acknowledgements, congestion control and socket buffers all see it.
"""

import ctypes
import fcntl
import multiprocessing
import os
import select
import socket
import struct
import subprocess
import time
from collections import deque
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from processes import LOOPBACK, TIMEOUT_S, RunError

DEVICE = "delay"
PACKET_BYTES_MAX = 66_000
# From <linux/sched.h> and <linux/if_tun.h>.
CLONE_NEWNET = 0x40000000
TUNSETIFF, TUNSETOFFLOAD = 0x400454CA, 0x400454D0
IFF_TUN, IFF_NO_PI, IFF_VNET_HDR = 0x1, 0x1000, 0x4000
TUN_F_CSUM, TUN_F_TSO4 = 0x1, 0x2


def configure(program: str, *commands: str) -> None:
    script = "".join(f"{command}\n" for command in commands)
    done = subprocess.run([program, "-batch", "-"], input=script, capture_output=True, text=True, check=False)
    if done.returncode:
        raise RunError(f"{program} cannot configure the network namespace:\n{script}{done.stderr}")


@contextmanager
def namespace() -> Iterator[None]:
    """Moves this thread, and the processes that it starts, to a new network namespace."""
    libc = ctypes.CDLL(None, use_errno=True)
    with open("/proc/thread-self/ns/net", "rb") as original:
        if libc.unshare(CLONE_NEWNET):
            raise RunError(f"cannot create a network namespace: {os.strerror(ctypes.get_errno())}. Run as root.")
        try:
            configure("ip", "link set lo up")
            yield
        finally:
            if libc.setns(original.fileno(), CLONE_NEWNET):
                raise RunError(f"cannot leave the network namespace: {os.strerror(ctypes.get_errno())}. Run as root.")


@contextmanager
def real_time() -> Iterator[None]:
    """Keeps waits for a core out of the delay. Where this is refused, the measured round trip shows the effect."""
    policy, priority = os.sched_getscheduler(0), os.sched_getparam(0)
    with suppress(PermissionError):
        os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(1))
    try:
        yield
    finally:
        os.sched_setscheduler(0, policy, priority)


@real_time()
def relay(device: int, delay_s: float, parent: int) -> None:
    packets: deque[tuple[float, bytes]] = deque()
    while packets or os.getppid() == parent:
        wait_s = packets[0][0] - time.monotonic() if packets else 1
        if wait_s <= 0:
            os.write(device, packets.popleft()[1])
        elif select.select([device], [], [], wait_s)[0]:
            packets.append((time.monotonic() + delay_s, os.read(device, PACKET_BYTES_MAX)))


class Link:
    """The loopback interface of a namespace that `delayed` has created."""

    def __init__(self, relay_pid: int | None) -> None:
        self.relay_pid = relay_pid

    def exempt(self, ports: Iterable[int]) -> None:
        """Stops delaying the packets to and from these ports."""
        if self.relay_pid:
            rule = "filter add dev lo egress protocol ip priority 1 u32 match ip {} {} 0xffff classid 1:1"
            configure("tc", *(rule.format(end, port) for port in ports for end in ("sport", "dport")))

    def round_trip_ms(self) -> float:
        """Times a datagram that crosses the link twice."""
        with real_time(), socket.socket(type=socket.SOCK_DGRAM) as probe:
            probe.bind((LOOPBACK, 0))
            probe.connect(probe.getsockname())
            probe.settimeout(TIMEOUT_S)
            begun = time.monotonic()
            for _ in range(2):
                probe.send(b"?")
                probe.recv(1)
            return (time.monotonic() - begun) * 1e3


@contextmanager
def delayed(round_trip_ms: int) -> Iterator[Link]:
    """Enters a new namespace with this round trip. With 0, its loopback interface is left as it is."""
    if round_trip_ms == 0:
        with namespace():
            yield Link(None)
        return
    with namespace(), open("/dev/net/tun", "r+b", buffering=0) as device:
        # As on loopback, packets are neither segmented nor checksummed.
        fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", DEVICE.encode(), IFF_TUN | IFF_NO_PI | IFF_VNET_HDR))
        fcntl.ioctl(device, TUNSETOFFLOAD, TUN_F_CSUM | TUN_F_TSO4)
        for setting in (f"{DEVICE}/accept_local", f"{DEVICE}/route_localnet"):
            Path("/proc/sys/net/ipv4/conf", setting).write_text("1")
        for setting in (f"{DEVICE}/rp_filter", "all/rp_filter"):
            Path("/proc/sys/net/ipv4/conf", setting).write_text("0")
        configure("ip", f"link set {DEVICE} mtu 65535 txqueuelen 10000 up")
        redirect = f"u32 match u32 0 0 action mirred egress redirect dev {DEVICE}"
        configure("tc", "qdisc add dev lo clsact", f"filter add dev lo egress protocol ip priority 2 {redirect}")
        arguments = (device.fileno(), round_trip_ms / 2e3, os.getpid())
        process = multiprocessing.get_context("fork").Process(target=relay, args=arguments)
        process.start()
        try:
            yield Link(process.pid)
        finally:
            process.kill()
            process.join()
