<?php
// Runs the examples for Laravel of docs/developing/frameworks.md. clients/test_retries.py describes the dialogue.
require 'Illuminate/Database/autoload.php';

function ask(string $prompt): string
{
    echo "$prompt\n";
    return trim(fgets(STDIN) ?: exit(1));
}

$capsule = new Illuminate\Database\Capsule\Manager();
$connections = eval('return [' . file_get_contents('database.php') . '];');
$capsule->addConnection($connections['mysql']);
Illuminate\Support\Facades\DB::swap($capsule->getDatabaseManager());
class_alias(Illuminate\Support\Facades\DB::class, 'DB');
eval(file_get_contents('retrying.php'));

// Laravel chooses a host at random, so one connection might never meet a dead one.
for ($i = 0; $i < 10; $i++) {
    DB::purge();
    DB::getPdo();
}
while (true) {
    retryingTransaction(function () {
        for ($statement = ask('begun'); $statement !== ''; $statement = ask('executed')) DB::statement($statement);
    });
    echo "committed\n";
}
