-- A seat is free while no hold names it. Idempotency keys double as identifiers, as in `onsale bench`.
CREATE TABLE holds (
    key bigint PRIMARY KEY,
    seat bigint NOT NULL UNIQUE,
    buyer bigint NOT NULL,
    expires timestamptz NOT NULL,
    order_key bigint
) WITH (fillfactor = 50); -- Leaves room for a confirmation to update its row without touching the indexes.

CREATE TABLE orders (
    key bigint PRIMARY KEY,
    hold_key bigint NOT NULL,
    seat bigint NOT NULL,
    buyer bigint NOT NULL,
    payment text NOT NULL
);

-- Fills the pool of recycled WAL segments that a long-running server has, so that commits seldom wait for a new one.
SELECT pg_create_restore_point('segment'), pg_switch_wal() FROM generate_series(1, 8);
CHECKPOINT;
