<?php
require 'app.php';
$db->exec('CREATE TABLE IF NOT EXISTS orders (id serial, worker int)');
$db->exec("ALTER TABLE orders ADD COLUMN IF NOT EXISTS added_in_$version text");
echo "migrated to version $version\n";
