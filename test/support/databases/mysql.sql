-- Objects that restores of skep 0.6 changed or failed on, and common ones. The init script has created shop.seeded.
CREATE ROLE readers;
GRANT SELECT ON shop.* TO readers;
CREATE USER reporter IDENTIFIED BY 'first-password';
GRANT readers TO reporter;
GRANT SELECT ON shop.* TO reporter;
CREATE DATABASE `Läden 2`;
-- With an inherited collation, MySQL 9 spells the column differently once a dump has been loaded.
CREATE TABLE `Läden 2`.`Straße` (name VARCHAR(5) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin) AS SELECT 'Grüße' AS name;
CREATE DATABASE orders_before_2020;

USE shop;
ALTER DATABASE shop CHARACTER SET latin1;
DELETE FROM seeded WHERE id = 1;
CREATE TABLE customers (id INT PRIMARY KEY, picture BLOB);
INSERT INTO customers VALUES (1, x'00ff0d0a5c27');
CREATE TABLE orders (id INT AUTO_INCREMENT PRIMARY KEY, customer INT, note TEXT, FOREIGN KEY (customer) REFERENCES customers (id));
INSERT INTO orders (customer, note) WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1000) SELECT 1, SHA2(i, 256) FROM n;
INSERT INTO orders (customer, note) VALUES (1, '\nUSE `shop`;\n');
CREATE TABLE documents (body LONGTEXT) ENGINE = MyISAM;
INSERT INTO documents VALUES (REPEAT('0123456789', 2000000));
CREATE TABLE archive (id INT) DATA DIRECTORY = '/mnt/fast';
INSERT INTO archive VALUES (1);
CREATE DEFINER = reporter VIEW totals AS SELECT COUNT(*) AS n FROM orders;
CREATE TRIGGER default_note BEFORE INSERT ON orders FOR EACH ROW SET NEW.note = COALESCE(NEW.note, 'none');

DELIMITER //
CREATE FUNCTION order_count() RETURNS INT
BEGIN
-- Not deterministic, so it requires log_bin_trust_function_creators.
RETURN (SELECT COUNT(*) FROM shop.orders);
END//
CREATE PROCEDURE open_shop()
BEGIN
CREATE DATABASE IF NOT EXISTS `shop`;
SELECT 1;
END//
CREATE EVENT tidy ON SCHEDULE EVERY 1 YEAR STARTS '2037-01-01' DO
BEGIN
DELETE FROM orders;
DELETE FROM customers;
END//
DELIMITER ;

-- The dump now switches the database's character set around each definition above.
ALTER DATABASE shop CHARACTER SET utf8mb4;
