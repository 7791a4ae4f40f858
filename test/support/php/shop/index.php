<?php
require 'app.php';
$isWrite = $_SERVER['REQUEST_METHOD'] === 'POST';
$id = $isWrite ? $db->query('INSERT INTO orders DEFAULT VALUES RETURNING id')->fetchColumn() : null;
echo json_encode(['version' => $version, 'id' => $id]);
