"""Inverts the waiting room's published draw, to find the visitor at each position.

See `node/interfaces/assets/place/draw.js`.
"""

import struct
from functools import cache
from hashlib import sha256

ROUNDS = 10
WORD = (1 << 64) - 1


def siphash(key: bytes, message: bytes) -> int:
    """Returns SipHash-2-4 of fewer than eight bytes."""
    constants = struct.unpack(">4Q", b"somepseudorandomlygeneratedbytes")
    v: list[int] = [a ^ b for a, b in zip(constants, 2 * struct.unpack("<2Q", key), strict=True)]

    def rotated(word: int, bits: int) -> int:
        return (word << bits | word >> 64 - bits) & WORD

    def mix(rounds: int) -> None:
        for a, b, b_bits, a_bits in rounds * [(0, 1, 13, 32), (2, 3, 16, 0), (0, 3, 21, 0), (2, 1, 17, 32)]:
            total = v[a] + v[b] & WORD
            v[a], v[b] = rotated(total, a_bits), rotated(v[b], b_bits) ^ total

    block = int.from_bytes(message, "little") | len(message) << 56
    v[3] ^= block
    mix(2)
    v[0] ^= block
    v[2] ^= 0xFF
    mix(4)
    return v[0] ^ v[1] ^ v[2] ^ v[3]


@cache
def round_value(key: bytes, step: int, half: int) -> int:
    return siphash(key, struct.pack("<BI", step, half))


def rank_at(seed: bytes, lane: int, lobby_len: int, position: int) -> int:
    """Returns the arrival rank of the visitor at a position of a lane, in a room without a beacon."""
    key = sha256(b"onsale lobby lane" + seed + struct.pack("<BI", lane, lobby_len)).digest()[:16]
    bits = max((lobby_len - 1).bit_length(), 2)
    lows, highs = 1 << bits // 2, 1 << bits - bits // 2
    number = position
    while True:
        high, low = divmod(number, lows)
        for step in reversed(range(0, ROUNDS, 2)):
            high ^= round_value(key, step + 1, low) % highs
            low ^= round_value(key, step, high) % lows
        number = high * lows + low
        if number < lobby_len:
            return number
