<?php
// Plays the statements of lib/driver_steps.py with PDO or mysqli. Arguments: pdo or mysqli, and the port.
// Both drivers send every value of execute()'s array as text.
[, $driver, $port] = $argv;
mysqli_report(MYSQLI_REPORT_ERROR | MYSQLI_REPORT_STRICT);
if ($driver == "pdo") {
    $connection = new PDO("mysql:host=127.0.0.1;port=$port;dbname=live;charset=utf8mb4", "root", "",
                          [PDO::ATTR_EMULATE_PREPARES => false]);
} else {
    $connection = new mysqli("127.0.0.1", "root", "", "live", (int)$port);
    $connection->set_charset("utf8mb4");
}

function parameter($field) {
    [$kind, $text] = explode(":", $field, 2);
    return match ($kind) { "null" => null, "bytes" => hex2bin($text), default => $text };
}

function rows($statement) {
    if ($statement instanceof PDOStatement) return $statement->fetchAll(PDO::FETCH_NUM);
    return $statement->field_count > 0 ? $statement->get_result()->fetch_all() : [];
}

$statements = [];
while (($line = fgets(STDIN)) !== false) {
    $fields = explode("\t", rtrim($line, "\n"));
    $sql = array_shift($fields);
    try {
        $statement = $statements[$sql] ??= $connection->prepare($sql);
        $statement->execute(array_map("parameter", $fields));
        $spell = fn($value) => $value === null ? "NULL" : bin2hex((string)$value);
        echo implode(" ", array_map(fn($row) => implode(",", array_map($spell, $row)), rows($statement))), "\n";
    } catch (PDOException | mysqli_sql_exception $error) {
        echo "ERROR ", $error->getMessage(), "\n";
    }
}
