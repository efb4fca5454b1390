-- The tables of orders.py.
CREATE TABLE tenure_fence (scope TEXT, resource TEXT, token BIGINT NOT NULL, PRIMARY KEY (scope, resource));

CREATE TABLE orders (
  id BIGINT PRIMARY KEY,
  total BIGINT NOT NULL DEFAULT 0,
  paid BOOLEAN NOT NULL DEFAULT FALSE
);

CREATE TABLE charges (
  order_id BIGINT NOT NULL REFERENCES orders,
  amount BIGINT NOT NULL
);
