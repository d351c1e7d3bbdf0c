-- A shop database with 16 tables, 5 views, 3 functions, 4 procedures, 10 triggers, 1 event and
-- about 50,000 rows. All values are computed from row numbers, without randomness or the clock, so
-- the contents are the same on MySQL, MariaDB and Tessera.
SET NAMES utf8mb4 COLLATE utf8mb4_unicode_ci;
SET time_zone = '+00:00';

CREATE TABLE country (code CHAR(2) PRIMARY KEY, name VARCHAR(50) NOT NULL UNIQUE, vat DECIMAL(4,2) NOT NULL DEFAULT 19.00);
CREATE TABLE address (
    id INT UNSIGNED AUTO_INCREMENT PRIMARY KEY, street VARCHAR(100) NOT NULL, city VARCHAR(50) NOT NULL, postcode VARCHAR(10),
    country CHAR(2) NOT NULL, KEY by_place (country, city),
    CONSTRAINT address_country FOREIGN KEY (country) REFERENCES country (code) ON UPDATE CASCADE);
CREATE TABLE customer (
    id INT UNSIGNED AUTO_INCREMENT PRIMARY KEY, email VARCHAR(100) NOT NULL, first_name VARCHAR(45) NOT NULL, last_name VARCHAR(45),
    full_name VARCHAR(91) GENERATED ALWAYS AS (CONCAT_WS(' ', first_name, last_name)) STORED, address_id INT UNSIGNED,
    joined DATE NOT NULL, wants SET('news', 'offers', 'calls') NOT NULL DEFAULT 'news', credit DECIMAL(10,2) NOT NULL DEFAULT 0,
    changed TIMESTAMP NOT NULL DEFAULT '2024-01-01 00:00:00', UNIQUE KEY by_email (email), KEY by_name (last_name, first_name),
    CONSTRAINT customer_address FOREIGN KEY (address_id) REFERENCES address (id) ON DELETE SET NULL);
CREATE TABLE category (
    id SMALLINT UNSIGNED PRIMARY KEY, parent SMALLINT UNSIGNED, name VARCHAR(50) NOT NULL,
    CONSTRAINT category_parent FOREIGN KEY (parent) REFERENCES category (id) ON DELETE CASCADE);
CREATE TABLE supplier (
    id SMALLINT UNSIGNED AUTO_INCREMENT PRIMARY KEY, name VARCHAR(60) NOT NULL, address_id INT UNSIGNED NOT NULL,
    CONSTRAINT supplier_address FOREIGN KEY (address_id) REFERENCES address (id));
CREATE TABLE product (
    id INT UNSIGNED AUTO_INCREMENT PRIMARY KEY, sku CHAR(8) NOT NULL, name VARCHAR(80) NOT NULL, about TEXT,
    category_id SMALLINT UNSIGNED NOT NULL, supplier_id SMALLINT UNSIGNED NOT NULL, price DECIMAL(8,2) NOT NULL, weight DOUBLE,
    made YEAR, picture VARBINARY(64), traits JSON, sold BIT(1) NOT NULL DEFAULT b'0', UNIQUE KEY by_sku (sku),
    KEY by_price (category_id, price), FULLTEXT KEY by_words (name, about), CONSTRAINT price_is_real CHECK (price > 0),
    CONSTRAINT product_category FOREIGN KEY (category_id) REFERENCES category (id),
    CONSTRAINT product_supplier FOREIGN KEY (supplier_id) REFERENCES supplier (id));
CREATE TABLE price_change (
    id INT UNSIGNED AUTO_INCREMENT PRIMARY KEY, product_id INT UNSIGNED NOT NULL, old_price DECIMAL(8,2), new_price DECIMAL(8,2),
    CONSTRAINT change_product FOREIGN KEY (product_id) REFERENCES product (id) ON DELETE CASCADE);
CREATE TABLE warehouse (
    id TINYINT UNSIGNED PRIMARY KEY, address_id INT UNSIGNED NOT NULL,
    CONSTRAINT warehouse_address FOREIGN KEY (address_id) REFERENCES address (id));
CREATE TABLE stock (
    warehouse_id TINYINT UNSIGNED NOT NULL, product_id INT UNSIGNED NOT NULL, quantity INT NOT NULL,
    PRIMARY KEY (warehouse_id, product_id), CONSTRAINT stock_is_there CHECK (quantity >= 0),
    CONSTRAINT stock_warehouse FOREIGN KEY (warehouse_id) REFERENCES warehouse (id),
    CONSTRAINT stock_product FOREIGN KEY (product_id) REFERENCES product (id) ON DELETE CASCADE);
CREATE TABLE movement (
    id BIGINT UNSIGNED AUTO_INCREMENT PRIMARY KEY, warehouse_id TINYINT UNSIGNED NOT NULL, product_id INT UNSIGNED NOT NULL,
    quantity INT NOT NULL, reason VARCHAR(40) NOT NULL, KEY by_product (product_id, warehouse_id));
CREATE TABLE orders (
    id INT UNSIGNED AUTO_INCREMENT PRIMARY KEY, customer_id INT UNSIGNED NOT NULL, placed DATETIME(3) NOT NULL,
    state ENUM('open', 'paid', 'sent', 'returned') NOT NULL DEFAULT 'open', total DECIMAL(12,2) NOT NULL DEFAULT 0, remark TEXT,
    KEY by_state (state, placed), CONSTRAINT order_customer FOREIGN KEY (customer_id) REFERENCES customer (id));
CREATE TABLE order_line (
    order_id INT UNSIGNED NOT NULL, line SMALLINT UNSIGNED NOT NULL, product_id INT UNSIGNED NOT NULL, quantity INT NOT NULL,
    price DECIMAL(8,2) NOT NULL, amount DECIMAL(12,2) GENERATED ALWAYS AS (quantity * price) STORED, PRIMARY KEY (order_id, line),
    CONSTRAINT line_order FOREIGN KEY (order_id) REFERENCES orders (id) ON DELETE CASCADE,
    CONSTRAINT line_product FOREIGN KEY (product_id) REFERENCES product (id));
CREATE TABLE payment (
    id INT UNSIGNED AUTO_INCREMENT PRIMARY KEY, order_id INT UNSIGNED NOT NULL, amount DECIMAL(12,2) NOT NULL,
    CONSTRAINT payment_order FOREIGN KEY (order_id) REFERENCES orders (id) ON DELETE CASCADE);
CREATE TABLE review (
    customer_id INT UNSIGNED NOT NULL, product_id INT UNSIGNED NOT NULL, stars TINYINT NOT NULL CHECK (stars BETWEEN 1 AND 5), words TEXT,
    PRIMARY KEY (product_id, customer_id), FULLTEXT KEY by_words (words),
    CONSTRAINT review_customer FOREIGN KEY (customer_id) REFERENCES customer (id) ON DELETE CASCADE,
    CONSTRAINT review_product FOREIGN KEY (product_id) REFERENCES product (id) ON DELETE CASCADE);
CREATE TABLE coupon (code BINARY(4) PRIMARY KEY, percent FLOAT NOT NULL, ends DATE, spent TIME(2), note VARCHAR(20) CHARACTER SET latin1);
CREATE TABLE daily_total (day DATE PRIMARY KEY, orders INT NOT NULL, total DECIMAL(14,2) NOT NULL);

-- The numbers from 1 to 1,000, from which the other tables are filled.
CREATE TABLE number (i INT PRIMARY KEY);
INSERT INTO number WITH RECURSIVE n AS (SELECT 1 AS i UNION ALL SELECT i + 1 FROM n WHERE i < 1000) SELECT i FROM n;

INSERT INTO country VALUES ('AT', 'Österreich', 20), ('DE', 'Deutschland', 19), ('FR', 'France', 20), ('IS', 'Ísland', 24), ('PL', 'Polska', 23);
INSERT INTO address (street, city, postcode, country)
    SELECT CONCAT('Käsegasse ', i), ELT(i % 7 + 1, 'Wien', 'Köln', 'Nîmes', 'Akureyri', 'Łódź', 'Ulm', 'Graz'), LPAD(i * 37 % 99999, 5, '0'),
        ELT(i % 5 + 1, 'AT', 'DE', 'FR', 'IS', 'PL') FROM number ORDER BY i;
INSERT INTO customer (email, first_name, last_name, address_id, joined, wants, credit)
    SELECT CONCAT('c', a.i * 3 + b.i, '@example.com'), ELT(a.i % 6 + 1, 'Änn', 'Bob', 'Çem', 'Dóra', 'Eve', 'Ómar'), MD5(a.i * 3 + b.i),
        a.i, '2015-01-01' + INTERVAL (a.i * 7 + b.i) % 3000 DAY, a.i % 8, a.i % 100 FROM number a JOIN number b ON b.i <= 3 ORDER BY a.i, b.i;
INSERT INTO category SELECT i, NULLIF(i DIV 3, 0), CONCAT('Category ', i) FROM number WHERE i <= 40 ORDER BY i;
INSERT INTO supplier (name, address_id) SELECT CONCAT('Supplier ', i), i * 9 FROM number WHERE i <= 50 ORDER BY i;
INSERT INTO product (sku, name, about, category_id, supplier_id, price, weight, made, picture, traits)
    SELECT CONCAT('P', LPAD(a.i + b.i * 1000, 7, '0')), CONCAT(ELT(a.i % 5 + 1, 'Red', 'Blue', 'Green', 'Soft', 'Old'), ' ',
            ELT(b.i, 'hedgehog', 'lantern'), ' ', a.i), CONCAT('Made of ', ELT(a.i % 3 + 1, 'wood', 'wool', 'iron'), ' for ',
            ELT(a.i % 7 + 1, 'gardens', 'cellars', 'children', 'sailors', 'cooks', 'giants', 'nobody'), '.'),
        a.i % 40 + 1, a.i % 50 + 1, a.i % 90 + b.i + 0.95, a.i / 7, 1990 + a.i % 35, UNHEX(MD5(a.i)),
        JSON_OBJECT('size', a.i % 10, 'tags', JSON_ARRAY('t1', b.i)) FROM number a JOIN number b ON b.i <= 2 ORDER BY b.i, a.i;
INSERT INTO warehouse SELECT i, i * 100 FROM number WHERE i <= 3;
INSERT INTO stock SELECT w.id, p.id, p.id % 50 + 10 FROM warehouse w JOIN product p;
INSERT INTO orders (customer_id, placed, state, remark)
    SELECT (a.i * 7 + b.i * 13) % 3000 + 1, '2023-01-01 08:00:00.125' + INTERVAL a.i * 5 + b.i HOUR, a.i % 4 + 1, IF(a.i % 9 = 0, 'it''s\na "gift"\\', NULL)
    FROM number a JOIN number b ON b.i <= 5 ORDER BY b.i, a.i;
INSERT INTO order_line (order_id, line, product_id, quantity, price)
    SELECT o.id, n.i, p.id, n.i * 2 % 5 + 1, p.price FROM orders o JOIN number n ON n.i <= o.id % 5 + 1 JOIN product p ON p.id = (o.id * 11 + n.i * 101) % 2000 + 1;
UPDATE orders JOIN (SELECT order_id, SUM(amount) AS total FROM order_line GROUP BY order_id) sums ON order_id = id SET orders.total = sums.total;
INSERT INTO payment (order_id, amount) SELECT id, total FROM orders WHERE state <> 'open' ORDER BY id;
INSERT INTO review SELECT p.id % 3000 + n.i, p.id, (p.id + n.i) % 5 + 1, CONCAT(ELT(n.i, 'Wonderful', 'Terrible', 'Fine'), ' thing, ', ELT(p.id % 3 + 1, 'it squeaks', 'my cat loves it', 'never again'))
    FROM product p JOIN number n ON n.i <= 3 AND p.id % 4 > 0;
INSERT INTO coupon SELECT UNHEX(LPAD(HEX(i * 65521), 8, '0')), i / 8, '2024-02-29' + INTERVAL i MONTH, SEC_TO_TIME(i * 100.25), 'für Käse' FROM number WHERE i <= 200;

CREATE VIEW customer_list AS SELECT c.id, full_name, street, postcode, city, country.name AS country FROM customer c
    LEFT JOIN address a ON a.id = address_id LEFT JOIN country ON code = country;
CREATE VIEW open_order AS SELECT id, customer_id, placed, state, remark FROM orders WHERE state = 'open' WITH CASCADED CHECK OPTION;
CREATE VIEW best_seller AS SELECT category_id, product_id, SUM(quantity) AS pieces,
    RANK() OVER (PARTITION BY category_id ORDER BY SUM(quantity) DESC) AS place FROM order_line JOIN product ON product.id = product_id GROUP BY category_id, product_id;
CREATE VIEW category_path AS WITH RECURSIVE path AS (SELECT id, CAST(name AS CHAR(500)) AS path FROM category WHERE parent IS NULL
    UNION ALL SELECT c.id, CONCAT(path, ' > ', c.name) FROM path JOIN category c ON c.parent = path.id) SELECT id, path FROM path;
CREATE SQL SECURITY INVOKER VIEW stock_value AS SELECT warehouse_id, SUM(quantity * price) AS value FROM stock JOIN product ON id = product_id GROUP BY warehouse_id;

DELIMITER //
CREATE FUNCTION vat_of(amount DECIMAL(12,2), land CHAR(2)) RETURNS DECIMAL(12,2) READS SQL DATA
BEGIN
    DECLARE percent DECIMAL(4,2) DEFAULT 0;
    SELECT vat INTO percent FROM country WHERE code = land;
    RETURN ROUND(amount * percent / 100, 2);
END//
CREATE FUNCTION stock_of(product INT UNSIGNED) RETURNS INT READS SQL DATA RETURN (SELECT SUM(quantity) FROM stock WHERE product_id = product)//
CREATE FUNCTION stars_text(stars DECIMAL(3,2)) RETURNS VARCHAR(20) CHARSET utf8mb4 DETERMINISTIC NO SQL COMMENT 'as on the page'
BEGIN
    DECLARE text VARCHAR(20) CHARSET utf8mb4 DEFAULT '';
    WHILE stars >= 1 DO SET text = CONCAT(text, '★'), stars = stars - 1; END WHILE;
    RETURN IF(stars >= 0.5, CONCAT(text, '½'), text);
END//

CREATE TRIGGER line_comes BEFORE INSERT ON order_line FOR EACH ROW
BEGIN
    IF NEW.quantity < 1 THEN SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'nothing is ordered', MYSQL_ERRNO = 30001; END IF;
    SET NEW.price = (SELECT price FROM product WHERE id = NEW.product_id);
END//
CREATE TRIGGER line_came AFTER INSERT ON order_line FOR EACH ROW UPDATE orders SET total = total + NEW.amount WHERE id = NEW.order_id//
CREATE TRIGGER line_changed AFTER UPDATE ON order_line FOR EACH ROW UPDATE orders SET total = total - OLD.amount + NEW.amount WHERE id = NEW.order_id//
CREATE TRIGGER line_left AFTER DELETE ON order_line FOR EACH ROW UPDATE orders SET total = total - OLD.amount WHERE id = OLD.order_id//
CREATE TRIGGER price_moves AFTER UPDATE ON product FOR EACH ROW
    IF NOT OLD.price <=> NEW.price THEN INSERT INTO price_change (product_id, old_price, new_price) VALUES (NEW.id, OLD.price, NEW.price); END IF//
CREATE TRIGGER stock_moves AFTER UPDATE ON stock FOR EACH ROW
    INSERT INTO movement (warehouse_id, product_id, quantity, reason) VALUES (NEW.warehouse_id, NEW.product_id, NEW.quantity - OLD.quantity, COALESCE(@reason, 'by hand'))//
CREATE TRIGGER payment_comes BEFORE INSERT ON payment FOR EACH ROW
    IF NEW.amount <= 0 THEN SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'no money'; END IF//
CREATE TRIGGER payment_came AFTER INSERT ON payment FOR EACH ROW
BEGIN
    DECLARE paid, wanted DECIMAL(12,2);
    SELECT SUM(amount) INTO paid FROM payment WHERE order_id = NEW.order_id;
    SELECT total INTO wanted FROM orders WHERE id = NEW.order_id;
    IF paid >= wanted THEN UPDATE orders SET state = 'paid' WHERE id = NEW.order_id; END IF;
END//
CREATE TRIGGER customer_changes BEFORE UPDATE ON customer FOR EACH ROW SET NEW.email = LOWER(NEW.email)//
CREATE TRIGGER customer_names BEFORE UPDATE ON customer FOR EACH ROW FOLLOWS customer_changes SET NEW.last_name = TRIM(NEW.last_name)//

-- Places an order and takes its quantity from the warehouses, fullest first. If the stock is too
-- small, it rolls back and raises an error.
CREATE PROCEDURE place_order(IN customer INT UNSIGNED, IN product INT UNSIGNED, IN wanted INT, OUT order_made INT UNSIGNED)
BEGIN
    DECLARE house TINYINT UNSIGNED;
    DECLARE there, missing INT DEFAULT wanted;
    DECLARE is_over BOOL DEFAULT FALSE;
    DECLARE houses CURSOR FOR SELECT warehouse_id, quantity FROM stock WHERE product_id = product AND quantity > 0 ORDER BY quantity DESC, warehouse_id FOR UPDATE;
    DECLARE CONTINUE HANDLER FOR NOT FOUND SET is_over = TRUE;
    DECLARE EXIT HANDLER FOR SQLEXCEPTION BEGIN ROLLBACK; SET order_made = NULL, @reason = NULL; RESIGNAL; END;
    START TRANSACTION;
    INSERT INTO orders (customer_id, placed) VALUES (customer, '2024-06-01 12:00:00');
    SET order_made = LAST_INSERT_ID(), @reason = CONCAT('order ', order_made);
    INSERT INTO order_line (order_id, line, product_id, quantity, price) VALUES (order_made, 1, product, wanted, 0);
    OPEN houses;
    taking: LOOP
        FETCH houses INTO house, there;
        IF is_over OR missing = 0 THEN LEAVE taking; END IF;
        UPDATE stock SET quantity = quantity - LEAST(there, missing) WHERE warehouse_id = house AND product_id = product;
        SET missing = missing - LEAST(there, missing);
    END LOOP;
    CLOSE houses;
    IF missing > 0 THEN SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'sold out', MYSQL_ERRNO = 30002; END IF;
    COMMIT;
    SET @reason = NULL;
END//
CREATE PROCEDURE sell_many(IN first INT, IN last INT, OUT sold INT, OUT refused INT)
BEGIN
    DECLARE made INT UNSIGNED;
    DECLARE CONTINUE HANDLER FOR 30001, 30002 SET refused = refused + 1;
    SET sold = 0, refused = 0;
    WHILE first <= last DO
        SET made = NULL;
        CALL place_order(first * 17 % 3000 + 1, first * 29 % 100 + 1, first % 60, made);
        SET sold = sold + (made IS NOT NULL), first = first + 1;
    END WHILE;
END//
CREATE PROCEDURE close_days(IN until DATE)
BEGIN
    REPLACE INTO daily_total SELECT DATE(placed), COUNT(*), SUM(total) FROM orders WHERE placed < until GROUP BY DATE(placed);
    SELECT COUNT(*) AS days, SUM(orders) AS orders, SUM(total) AS total FROM daily_total;
END//
CREATE PROCEDURE report(INOUT year_wanted INT) SQL SECURITY INVOKER
BEGIN
    SELECT state, COUNT(*) AS orders, SUM(total) AS total FROM orders WHERE YEAR(placed) = year_wanted GROUP BY state ORDER BY state;
    SELECT path, pieces FROM best_seller JOIN category_path ON category_id = id WHERE place = 1 ORDER BY path, pieces, product_id LIMIT 10;
    SET year_wanted = year_wanted + 1;
END//
CREATE EVENT close_the_day ON SCHEDULE EVERY 1 DAY STARTS '2030-01-01 03:00:00' ON COMPLETION PRESERVE DISABLE COMMENT 'at night' DO CALL close_days(CURRENT_DATE)//
DELIMITER ;
DROP TABLE number;
