<?php
// session.php PORT USER PASSWORD STOP: counts in one locked session until the file STOP exists.
// tests/long/clients/redis_libraries.py runs several copies, and checks the numbers that they print.
[, $port, $user, $password, $stop] = $argv;
set_error_handler(fn($level, $message) => throw new ErrorException($message));
ini_set('session.save_handler', 'redis');
ini_set('session.save_path', "tcp://127.0.0.1:$port?auth[user]=$user&auth[pass]=$password");
ini_set('session.use_cookies', '0');
ini_set('session.cache_limiter', '');
ini_set('redis.session.locking_enabled', '1');
ini_set('redis.session.lock_expire', '300');
ini_set('redis.session.lock_retries', '-1');
ini_set('redis.session.lock_wait_time', '10000');

while (!file_exists($stop)) {
    session_id('visitor');
    session_start();
    $number = $_SESSION['count'] = ($_SESSION['count'] ?? 0) + 1;
    session_write_close();
    fwrite(STDOUT, "$number\n");
}
