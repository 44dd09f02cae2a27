"""The messages of etcd's `rpc.proto` that the comparison needs, in protobuf's wire format."""

from contextlib import closing

from grpc_client import Connection

TXN = "/etcdserverpb.KV/Txn"
VARINT, DELIMITED = 0, 2
TARGET_CREATE, TARGET_VALUE = 1, 3


def varint(value: int) -> bytes:
    return b"%c" % value if value < 0x80 else b"%c" % (value & 0x7F | 0x80) + varint(value >> 7)


def integer(number: int, value: int) -> bytes:
    return b"%c%b" % (number << 3 | VARINT, varint(value))


def delimited(number: int, value: bytes) -> bytes:
    return b"%c%b%b" % (number << 3 | DELIMITED, varint(len(value)), value)


def read_varint(data: bytes, offset: int) -> tuple[int, int]:
    """Returns the value at `offset` and the offset behind it."""
    value = shift = 0
    while data[offset] & 0x80:
        value |= (data[offset] & 0x7F) << shift
        shift += 7
        offset += 1
    return value | data[offset] << shift, offset + 1


def read_integer(message: bytes, number: int, *nested: int) -> int:
    """Returns the integer at a path of field numbers, or 0 if it is absent."""
    offset = 0
    while offset < len(message):
        tag, offset = read_varint(message, offset)
        value, offset = read_varint(message, offset)
        if tag >> 3 == number:
            return read_integer(message[offset : offset + value], *nested) if nested else value
        if tag & 7 == DELIMITED:
            offset += value
    return 0


def if_absent(key: bytes) -> bytes:
    """Encodes a `TxnRequest.compare` that requires a creation revision of 0."""
    return delimited(1, integer(2, TARGET_CREATE) + delimited(3, key) + integer(5, 0))


def if_equal(key: bytes, value: bytes) -> bytes:
    """Encodes a `TxnRequest.compare` that requires a value."""
    return delimited(1, integer(2, TARGET_VALUE) + delimited(3, key) + delimited(7, value))


def then_put(key: bytes, value: bytes) -> bytes:
    """Encodes a `TxnRequest.success` that writes a key."""
    return delimited(2, delimited(2, delimited(1, key) + delimited(2, value)))


def else_get(key: bytes) -> bytes:
    """Encodes a `TxnRequest.failure` that reads a key."""
    return delimited(3, delimited(1, delimited(1, key)))


def succeeded(response: bytes) -> bool:
    """Returns `TxnResponse.succeeded`."""
    return read_integer(response, 2) == 1


def call(port: int, method: str, request: bytes) -> bytes:
    with closing(Connection(port, method)) as connection:
        stream = connection.start(request)
        return connection.exchange()[stream]


def is_leader(port: int) -> bool:
    status = call(port, "/etcdserverpb.Maintenance/Status", b"")
    member, leader = read_integer(status, 1, 2), read_integer(status, 4)
    return member == leader


def count_keys(port: int, prefix: bytes) -> int:
    """Counts the keys under a prefix by a linearizable read."""
    key, range_end, count_only = delimited(1, prefix), delimited(2, prefix + b"\xff"), integer(9, 1)
    return read_integer(call(port, "/etcdserverpb.KV/Range", key + range_end + count_only), 4)
