-- One operation for pgbench. Each statement is one transaction and one round trip.
-- A repeated key returns the first answer. A refusal returns an error or no row, which fails the run.
\set turn :turn + 1
\set seat :turn * :clients + :client_id
\set hold_key 2 * :seat
\set order_key 2 * :seat + 1

INSERT INTO holds (key, seat, buyer, expires)
VALUES (:hold_key, :seat, :hold_key, now() + interval '10 minutes')
ON CONFLICT (key) DO UPDATE SET seat = holds.seat WHERE holds.seat = excluded.seat
RETURNING seat AS held \gset

WITH confirmed AS (
    UPDATE holds SET order_key = :order_key
    WHERE key = :hold_key AND (order_key = :order_key OR (order_key IS NULL AND expires > now()))
    RETURNING order_key, key, seat, buyer
)
INSERT INTO orders (key, hold_key, seat, buyer, payment)
SELECT order_key, key, seat, buyer, 'bench' FROM confirmed
-- A key reused for another hold violates NOT NULL, which also undoes the update above.
ON CONFLICT (key) DO UPDATE SET hold_key = CASE WHEN orders.hold_key = excluded.hold_key THEN orders.hold_key END
RETURNING seat AS sold \gset
