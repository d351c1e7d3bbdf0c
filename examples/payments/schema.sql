-- schema.sql: the tables of the payments example. The card is the shard key of all three, so the
-- transaction of a payment stays within one shard.
DROP DATABASE IF EXISTS example_payments;
CREATE DATABASE example_payments;
USE example_payments;

CREATE TABLE cards (
    card INT PRIMARY KEY,
    usual_cents INT NOT NULL,  -- This is a stored feature, which a nightly job would compute.
    spent_cents BIGINT NOT NULL DEFAULT 0
);

-- Tessera numbers the events of each card in ring_idx, and keeps only the last 20.
CREATE TABLE events (
    card INT,
    ring_idx BIGINT DEFAULT 0,
    at TIMESTAMP NOT NULL DEFAULT NOW(),
    cents INT NOT NULL,
    PRIMARY KEY (card, ring_idx)
) SHARD_KEY = (card) COMMENT 'NDB_TABLE=MAX_ROWS_PER_PK=20';

CREATE TABLE payments (
    card INT,
    id BIGINT,
    cents INT NOT NULL,
    embedding VECTOR(4) NOT NULL,
    is_approved BOOL NOT NULL,
    was_fraud BOOL,  -- This is NULL until the bank has settled the payment, weeks later.
    PRIMARY KEY (card, id)
) SHARD_KEY = (card);
