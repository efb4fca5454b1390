-- The tables of orders.py.
CREATE TABLE orders (
  id BIGINT PRIMARY KEY,
  total BIGINT NOT NULL DEFAULT 0,
  paid BOOLEAN NOT NULL DEFAULT FALSE,
  token BIGINT NOT NULL
);

CREATE TABLE charges (
  order_id BIGINT NOT NULL REFERENCES orders,
  amount BIGINT NOT NULL
);
