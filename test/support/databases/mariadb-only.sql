USE shop;
CREATE SEQUENCE invoice_numbers START WITH 5000 NOCACHE;
CREATE TABLE invoices (number INT DEFAULT NEXTVAL(shop.invoice_numbers));
INSERT INTO invoices VALUES (), ();
CREATE TABLE prices (cents INT) WITH SYSTEM VERSIONING;
INSERT INTO prices VALUES (100);
UPDATE prices SET cents = 200;
UPDATE prices SET cents = 300;
