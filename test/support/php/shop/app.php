<?php
$db = new PDO('pgsql:host=' . getenv('DB_HOST'), 'postgres', getenv('DB_PASSWORD'));
$version = (int) file_get_contents(__DIR__ . '/version');
