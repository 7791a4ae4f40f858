CREATE TABLESPACE shared ADD DATAFILE 'shared.ibd';
CREATE TABLE shop.in_tablespace (id INT) TABLESPACE shared;
INSERT INTO shop.in_tablespace VALUES (1);
