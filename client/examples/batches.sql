-- The tables of batches.c and Batches.java.
CREATE TABLE users (id BIGINT PRIMARY KEY, name VARCHAR(100) NOT NULL);
CREATE TABLE scores (user_id BIGINT PRIMARY KEY, points BIGINT NOT NULL);
