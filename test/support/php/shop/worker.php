<?php
// Exits with 0 after five orders, which take three seconds if the queue is busy.
require 'app.php';
for ($done = 0; $done < 5; usleep(600_000)) {
    $done += $db->exec("UPDATE orders SET worker = $version WHERE id = (SELECT min(id) FROM orders WHERE worker IS NULL)");
}
